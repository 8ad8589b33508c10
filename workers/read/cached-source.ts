/**
 * A segment source that maps nothing. It keeps copies of the log's last writes, and of blocks that
 * a loader has fetched. Each kind has its own budget, so a backlog cannot push out the newest
 * messages. Records that lie far apart are read one by one, if the loader has them at hand: whole
 * blocks would mostly contain those of other queues.
 */
import { Semaphore } from '../../engine/base/semaphore.ts'
import { alignDown, alignUp, KIB, MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import { BlockCache } from '../../engine/read/block-cache.ts'
import { Block, BlockBudget } from '../../engine/read/block-memory.ts'
import type { LogRange, LogSpan } from '../../engine/read/log-span.ts'
import { VerifiedRecords } from '../../engine/read/verified-records.ts'
import { EXTENT_BYTES_MAX, GAP_BYTES_MAX } from './load-plan.ts'
import { POOL_READS_MAX } from './load-pool.ts'
import type { SegmentSource } from './segment-source.ts'

const WRITTEN_BLOCK_BYTES = 256 * KIB
const SINGLES_BLOCK_BYTES = 256 * KIB
/** A reader whose next record is this near gets a block of the following size. */
const NEAR_BYTES = 8 * KIB
const RUN_BYTES = 64 * KIB

/** Fetches ranges of the log that are written, each within one segment. */
export interface BlockLoader {
  /** Physical offset of the oldest byte that it has. */
  readonly startOffset: number
  /**
   * @param room gives the memory to fill. Call it late: thousands of loads may wait.
   * @throws as {@link SegmentSource.load}
   */
  load(range: LogRange, room: () => Buffer): Promise<void>
  /** Whether {@link readNow} is likely to be quick. @default false */
  readonly isQuick?: boolean
  /** Reads at once. @returns false when the range has to be loaded */
  readNow?(range: LogRange, target: Buffer, start: number): boolean
}

export interface CacheBudgets {
  readonly written: BlockBudget
  readonly loaded: BlockBudget
  /** For single records, which are not looked up again. */
  readonly singles: BlockBudget
}

const THREAD_BUDGETS = {
  written: new BlockBudget(32 * MIB, 'oldest'),
  loaded: new BlockBudget(56 * MIB),
  singles: new BlockBudget(8 * MIB),
}

export class CachedSource implements SegmentSource {
  readonly verified = new VerifiedRecords()
  readonly #log: Pick<CommitLog, 'segments' | 'writtenOffset'>
  readonly #loader: BlockLoader
  readonly #budgets: CacheBudgets
  readonly #cache = new BlockCache()
  /** Loads in progress, by range. */
  readonly #loads = new Map<string, Promise<Block>>()
  /** Blocks with the last writes, oldest first. Some may have been dropped. */
  readonly #written: Block[] = []
  /** Nothing from here on has come from the loader. */
  #loadedEnd = 0
  #singles: Block | undefined
  #lastMissedEnd = Number.NEGATIVE_INFINITY
  /** Grows with each {@link forget}. */
  #generation = 0

  constructor(log: CommitLog, loader: BlockLoader, budgets: CacheBudgets = THREAD_BUDGETS) {
    this.#log = log
    this.#loader = loader
    this.#budgets = budgets
    log.writeObserver = (offset, bytes, lengthBytes) => this.#keep(offset, bytes, lengthBytes)
  }

  get startOffset(): number {
    return this.#loader.startOffset
  }

  get trustedOffset(): number {
    this.#forgetDropped()
    return Math.max(this.#loadedEnd, this.#written[0]?.physicalOffset ?? this.#log.writtenOffset)
  }

  find(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    return (
      this.#cache.find(physicalOffset, lengthBytes) ?? this.#readNow(physicalOffset, lengthBytes)
    )
  }

  reachOf({ memory }: LogSpan): number {
    return memory instanceof Block && memory !== this.#singles ? memory.endOffset : 0
  }

  /** Adds all blocks at the end, so that no other load drops one before the reader has seen it. */
  async load(ranges: readonly LogRange[]): Promise<void> {
    const generation = this.#generation
    const blocks = new Set<Block>()
    const hold = (block: Block): void => {
      if (!blocks.has(block)) block.retain()
      blocks.add(block)
    }
    // A load queues only a few blocks at a time, so concurrent loads take turns.
    const semaphore = new Semaphore(POOL_READS_MAX)
    const loads = this.#blocksAround(ranges).map((range) =>
      semaphore.run(async () => {
        const { physicalOffset, lengthBytes } = range
        if (generation !== this.#generation) return
        const known = this.#cache.blockWith(physicalOffset, physicalOffset + lengthBytes)
        hold(known ?? (await this.#loadOnce(range)))
      }),
    )
    await Promise.allSettled(loads)
    if (generation === this.#generation) this.#cache.add([...blocks])
    for (const block of blocks) block.release()
    await Promise.all(loads).catch(() => this.#loadExactly(ranges))
  }

  forget(): void {
    this.#generation += 1
    this.#loads.clear()
    this.#cache.clear()
  }

  /** The unreadable part of a block may be outside of the ranges. */
  async #loadExactly(ranges: readonly LogRange[]): Promise<void> {
    const generation = this.#generation
    const blocks = await Promise.all(ranges.map((range) => this.#fetch(range, range.lengthBytes)))
    if (generation === this.#generation) this.#cache.add(blocks)
  }

  #keep(physicalOffset: number, bytes: Buffer, lengthBytes: number): void {
    const { written } = this.#budgets
    let tail = this.#written.at(-1)
    if (
      tail?.endOffset !== physicalOffset ||
      tail.lengthBytes + lengthBytes > tail.bytes.length ||
      !written.has(tail)
    ) {
      tail = written.create(physicalOffset, alignUp(lengthBytes, WRITTEN_BLOCK_BYTES))
      this.#cache.add([tail])
      this.#written.push(tail)
      this.#forgetDropped()
    }
    tail.lengthBytes += bytes.copy(tail.bytes, tail.lengthBytes, 0, lengthBytes)
  }

  /** The oldest go first, so the rest has no gap. */
  #forgetDropped(): void {
    const written = this.#written
    while (written[0] !== undefined && !written[0].budget.has(written[0])) written.shift()
  }

  #readNow(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    if (this.#loader.isQuick !== true || lengthBytes > RUN_BYTES) return undefined
    const distance = physicalOffset - this.#lastMissedEnd
    const isNear = distance >= 0 && distance <= NEAR_BYTES
    const { segmentBytes } = this.#log.segments
    const segmentEnd = alignDown(physicalOffset, segmentBytes) + segmentBytes
    const runEnd = Math.min(physicalOffset + RUN_BYTES, segmentEnd, this.trustedOffset)
    const isRun = isNear && runEnd >= physicalOffset + lengthBytes
    const range = { physicalOffset, lengthBytes: isRun ? runEnd - physicalOffset : lengthBytes }
    const memory = isRun
      ? this.#budgets.loaded.create(physicalOffset, RUN_BYTES)
      : this.#roomFor(lengthBytes)
    const start = memory.lengthBytes
    if (this.#loader.readNow?.(range, memory.bytes, start) !== true) return undefined
    // Readers join spans that adjoin in memory, so single records are a byte apart.
    memory.lengthBytes += isRun ? range.lengthBytes : lengthBytes + 1
    if (isRun) this.#cache.add([memory])
    this.#lastMissedEnd = physicalOffset + range.lengthBytes
    this.verified.clear(physicalOffset, range.lengthBytes)
    return { physicalOffset, lengthBytes, memory, start }
  }

  #roomFor(lengthBytes: number): Block {
    const { singles } = this.#budgets
    const last = this.#singles
    const fits = last !== undefined && last.lengthBytes + lengthBytes <= last.bytes.length
    if (fits && singles.has(last)) return last
    this.#singles = singles.create(0, SINGLES_BLOCK_BYTES)
    singles.add(this.#singles, ignore)
    singles.settle(1)
    return this.#singles
  }

  /** The pages of a short run. A long one takes aligned blocks, which other queues will share. */
  #blocksAround(ranges: readonly LogRange[]): LogRange[] {
    const { segments, writtenOffset } = this.#log
    const { segmentBytes } = segments
    const blocks: LogRange[] = []
    for (const { start, end } of joinNeighbours(ranges, segmentBytes)) {
      if (start < this.startOffset) continue
      const base = alignDown(start, segmentBytes)
      const limit = Math.min(base + segmentBytes, writtenOffset)
      const unit = end - start <= GAP_BYTES_MAX ? PAGE_BYTES : EXTENT_BYTES_MAX
      const until = Math.min(limit, base + alignUp(end - base, unit))
      for (let at = base + alignDown(start - base, unit); at < until; at += EXTENT_BYTES_MAX) {
        blocks.push({ physicalOffset: at, lengthBytes: Math.min(EXTENT_BYTES_MAX, until - at) })
      }
    }
    return blocks
  }

  #loadOnce(range: LogRange): Promise<Block> {
    const key = `${range.physicalOffset}+${range.lengthBytes}`
    let load = this.#loads.get(key)
    if (load === undefined) {
      const roomBytes = alignUp(range.lengthBytes, PAGE_BYTES)
      load = this.#fetch(range, roomBytes).finally(() => this.#loads.delete(key))
      this.#loads.set(key, load)
    }
    return load
  }

  async #fetch(range: LogRange, roomBytes: number): Promise<Block> {
    const { physicalOffset, lengthBytes } = range
    let block: Block | undefined
    const room = () => (block ??= this.#budgets.loaded.create(physicalOffset, roomBytes))
    await this.#loader.load(range, () => room().bytes)
    room().lengthBytes = lengthBytes
    this.#loadedEnd = Math.max(this.#loadedEnd, physicalOffset + lengthBytes)
    this.verified.clear(physicalOffset, lengthBytes)
    return room()
  }
}

function ignore(): void {}

/** Joins ranges of a segment that are close together: one large read is faster than many. */
function joinNeighbours(
  ranges: readonly LogRange[],
  segmentBytes: number,
): { start: number; end: number }[] {
  const joined: { start: number; end: number }[] = []
  for (const { physicalOffset: start, lengthBytes } of ranges) {
    const last = joined.at(-1)
    const isNear = last !== undefined && start >= last.end && start - last.end <= GAP_BYTES_MAX
    if (isNear && alignDown(start, segmentBytes) <= last.start) last.end = start + lengthBytes
    else joined.push({ start, end: start + lengthBytes })
  }
  return joined
}

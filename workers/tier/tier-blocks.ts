/**
 * The parts of history that are in memory. The reading thread downloads straight into blocks of
 * shared memory, and sockets send from them. Nothing goes to the local disk, which may be full.
 *
 *   blocks of a segment:   │ read │ read │ read │ ahead │ ahead │ ahead │ ahead │
 *   streak:                    1      2      3    ◀── a window that grows with the streak ──▶
 *
 * A single read costs one block. A replay soon has requests of several MiB in flight.
 */
import { setImmediate } from '../../engine/base/real-timers.ts'
import { Recent } from '../../engine/base/recent.ts'
import { Semaphore } from '../../engine/base/semaphore.ts'
import { alignDown, KIB, MIB } from '../../engine/base/units.ts'
import type { LogMemory, LogRange, LogSpan } from '../../engine/read/log-span.ts'

export const BLOCK_BYTES = 256 * KIB
const REQUEST_BYTES_MAX = 8 * MIB
/** Reads that download at the same time. Each keeps all its blocks until it has got them. */
const LOADS_MAX = 16
/** A reader that has skipped at most so many blocks counts as sequential. */
const GAP_COUNT_MAX = 4
/** The share of the cache that may be on its way ahead of all readers. */
const AHEAD_SHARE = 1 / 4
const UNCOUNTED = { retain: () => undefined, release: () => undefined }

export interface TierBlocksParts {
  readonly segmentBytes: number
  readonly cacheBytes: number
  /** Fills the targets with consecutive bytes of one segment. */
  readonly download: (physicalOffset: number, targets: readonly Buffer[]) => Promise<void>
}

class Block implements LogMemory {
  readonly startOffset: number
  readonly bytes: Buffer
  /** Undefined once it has its bytes. */
  loading: Promise<void> | undefined
  /** Blocks that were read in a row up to this one; 0 until it is read. */
  streak = 0
  readonly #onUnused: (block: Block) => void
  #references = 0

  constructor(startOffset: number, bytes: Buffer, onUnused: (block: Block) => void) {
    this.startOffset = startOffset
    this.bytes = bytes
    this.#onUnused = onUnused
  }

  get endOffset(): number {
    return this.startOffset + this.bytes.length
  }

  get isUnused(): boolean {
    return this.#references === 0
  }

  retain(): void {
    this.#references += 1
  }

  release(): void {
    this.#references -= 1
    if (this.isUnused) this.#onUnused(this)
  }
}

export class TierBlocks {
  readonly #parts: TierBlocksParts
  /** By physical offset. The cache, downloads, reads and sockets each retain theirs. */
  readonly #blocks = new Map<number, Block>()
  readonly #cached: Recent<Block, Block>
  /** Released in this tick, so a reader may still retain them. */
  readonly #released = new Set<Block>()
  /** Shared memory is collected late, so all of it is used again. */
  readonly #spares: ArrayBufferLike[] = []
  readonly #semaphore = new Semaphore(LOADS_MAX)
  #aheadBytes = 0

  constructor(parts: TierBlocksParts) {
    this.#parts = parts
    this.#cached = new Recent(parts.cacheBytes, (block) => block.release())
  }

  /** A range that is spread over several blocks is copied. */
  find(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    const endOffset = physicalOffset + lengthBytes
    const blocks: Block[] = []
    for (let at = physicalOffset; at < endOffset; at = blocks.at(-1)!.endOffset) {
      const block = this.#blocks.get(this.#startOf(at))
      if (block === undefined || block.loading !== undefined) return undefined
      this.#cached.get(block)
      blocks.push(block)
    }
    const memory = blocks[0]!
    const start = physicalOffset - memory.startOffset
    if (blocks.length === 1) return { physicalOffset, lengthBytes, memory, start }
    const parts = blocks.map(({ bytes }, at) => (at === 0 ? bytes.subarray(start) : bytes))
    const copy = { bytes: Buffer.concat(parts, lengthBytes), ...UNCOUNTED }
    return { physicalOffset, lengthBytes, memory: copy, start: 0 }
  }

  /** The blocks stay until the reader has seen them, even if they exceed the cache. */
  load(ranges: readonly LogRange[]): Promise<void> {
    return this.#semaphore.run(async () => {
      const starts = [...new Set(ranges.flatMap((range) => this.#startsOf(range)))]
      void this.#fetch(starts.filter((start) => !this.#blocks.has(start)))
      const blocks = starts.map((start) => this.#blocks.get(start)!)
      for (const block of blocks) block.retain()
      try {
        await Promise.all(blocks.map(async ({ loading }) => loading))
      } finally {
        for (const block of blocks) block.release()
      }
    })
  }

  /** Reads ahead of a range that a reader got, but not beyond `limitOffset`. */
  noteRead(range: LogRange, limitOffset: number): void {
    const endOffset = range.physicalOffset + range.lengthBytes
    for (let at = this.#startOf(range.physicalOffset); at < endOffset; at = this.#endOf(at)) {
      const block = this.#blocks.get(at)
      if (block === undefined || block.streak > 0) continue
      block.streak = this.#streakBefore(at) + 1
      if (block.streak > 1) this.#readAhead(block, limitOffset)
    }
  }

  /** Has the next read download a range again. */
  drop(range: LogRange): void {
    for (const start of this.#startsOf(range)) this.#blocks.delete(start)
  }

  clear(): void {
    this.#blocks.clear()
    this.#cached.clear()
    this.#spares.length = 0
  }

  #streakBefore(startOffset: number): number {
    for (let count = 0, at = startOffset; count <= GAP_COUNT_MAX && at > 0; count += 1) {
      at = this.#startOf(at - 1)
      const streak = this.#blocks.get(at)?.streak ?? 0
      if (streak > 0) return streak
    }
    return 0
  }

  #readAhead({ endOffset, streak }: Block, limitOffset: number): void {
    const bytesMax = this.#parts.cacheBytes * AHEAD_SHARE
    const windowBytes = Math.min(2 * streak * BLOCK_BYTES, bytesMax)
    const lengthBytes = Math.min(windowBytes, limitOffset - endOffset)
    const starts = this.#startsOf({ physicalOffset: endOffset, lengthBytes })
      .filter((start) => !this.#blocks.has(start))
      .slice(0, Math.floor((bytesMax - this.#aheadBytes) / BLOCK_BYTES))
    const wantedBytes = starts.length * BLOCK_BYTES
    // It waits until a request is worth its round trip.
    if (wantedBytes === 0 || wantedBytes < Math.min(lengthBytes / 4, REQUEST_BYTES_MAX)) return
    this.#aheadBytes += wantedBytes
    void this.#fetch(starts).then(() => {
      this.#aheadBytes -= wantedBytes
    })
  }

  /** Downloads adjacent blocks with one request. A failure reaches the reads that wait for them. */
  #fetch(starts: readonly number[]): Promise<unknown> {
    const runs: Block[][] = []
    for (const start of starts) {
      const run = runs.at(-1) ?? []
      const isNext = run.at(-1)?.endOffset === start && start % this.#parts.segmentBytes > 0
      if (isNext && run.length * BLOCK_BYTES < REQUEST_BYTES_MAX) run.push(this.#create(start))
      else runs.push([this.#create(start)])
    }
    const loads = runs.map((run) => {
      const loading = this.#download(run)
      for (const block of run) block.loading = loading
      return loading
    })
    return Promise.allSettled(loads)
  }

  async #download(run: readonly Block[]): Promise<void> {
    for (const block of run) block.retain()
    try {
      const targets = run.map(({ bytes }) => bytes)
      await this.#parts.download(run[0]!.startOffset, targets)
    } catch (error) {
      for (const block of run) {
        this.#remove(block)
        block.release()
      }
      throw error
    }
    for (const block of run) {
      block.loading = undefined
      // The cache takes the reference over.
      this.#cached.set(block, block, block.bytes.buffer.byteLength)
    }
  }

  #create(startOffset: number): Block {
    const roomBytes = Math.min(BLOCK_BYTES, this.#parts.segmentBytes)
    const memory = this.#spares.pop() ?? new SharedArrayBuffer(roomBytes)
    const bytes = Buffer.from(memory, 0, this.#endOf(startOffset) - startOffset)
    const block = new Block(startOffset, bytes, this.#onUnused)
    this.#blocks.set(startOffset, block)
    return block
  }

  readonly #onUnused = (block: Block): void => {
    if (this.#released.size === 0) setImmediate(() => this.#collect()).unref()
    this.#released.add(block)
  }

  #collect(): void {
    for (const block of this.#released) {
      if (!block.isUnused) continue
      this.#remove(block)
      const isWanted = this.#spares.length * BLOCK_BYTES < this.#parts.cacheBytes
      if (isWanted) this.#spares.push(block.bytes.buffer)
    }
    this.#released.clear()
  }

  #remove(block: Block): void {
    if (this.#blocks.get(block.startOffset) === block) this.#blocks.delete(block.startOffset)
  }

  #startsOf({ physicalOffset, lengthBytes }: LogRange): number[] {
    const starts: number[] = []
    const endOffset = physicalOffset + lengthBytes
    for (let at = this.#startOf(physicalOffset); at < endOffset; at = this.#endOf(at))
      starts.push(at)
    return starts
  }

  #startOf(physicalOffset: number): number {
    const segmentStart = alignDown(physicalOffset, this.#parts.segmentBytes)
    return segmentStart + alignDown(physicalOffset - segmentStart, BLOCK_BYTES)
  }

  #endOf(startOffset: number): number {
    const { segmentBytes } = this.#parts
    return Math.min(startOffset + BLOCK_BYTES, alignDown(startOffset, segmentBytes) + segmentBytes)
  }
}

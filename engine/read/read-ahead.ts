/**
 * Reads the log ahead of consumers that work through a backlog on the disk. A {@link BlockLoader}
 * reads the next blocks and verifies their checksums outside of the event loop.
 *
 *   log:  | in use | in use | loading | loading | loading |        |
 *                     ^ consumer
 *
 * Blocks are tracked, not consumers, so the consumers of all queues share one read of a block.
 * Everything else is read on demand and verified by the reader: records that are far apart, the
 * start of a backlog, and whatever a load has failed on or found damaged.
 */
import { performance } from '../base/real-timers.ts'
import { KIB, MIB } from '../base/units.ts'
import type { ColdRange } from '../file/cold-range.ts'
import type { LogSegments } from '../log/log-segments.ts'
import type { LogRange } from './log-span.ts'
import type { VerifiedRecords } from './verified-records.ts'

/** While the disk is the bottleneck, a pull waits for one block of each other consumer. */
export const LOAD_BYTES = 512 * KIB
const BLOCKS_AHEAD = 3
/** A block is in use once consumers have taken this share of it. */
const USED_SHARE = 1 / 32
/** The kernel reads ahead of the loader, by at most this many blocks with usual settings. */
const KERNEL_BLOCKS_AHEAD = (8 * MIB) / LOAD_BYTES
export const LOADS_MAX = 128
/** How long the use of a block is remembered, in ms, and for how many blocks. */
const USE_MS = 5000
const USES_MAX = 4096

/** A block of a segment, and the records that start in it. */
export interface LogBlock extends ColdRange {
  readonly physicalOffset: number
  /** Position in the file from which on nothing may be read. */
  readonly limit: number
}

export interface BlockLoader {
  /**
   * Gets ready in the background.
   * @returns whether a load would begin at once: not while it starts, nor after a failure
   */
  prepare(): boolean
  /**
   * Reads a block into memory. Never rejects.
   * @returns the positions in the block of the intact records; undefined after a failure
   */
  load(block: LogBlock): Promise<Uint32Array | undefined>
}

interface BlockUse {
  readonly untilMs: number
  takenBytes: number
  /** Blocks before this one were already considered for loading. */
  nextBlock: number
  /** Blocks before this one may be in memory only because the kernel has read ahead. */
  coldUntil: number
}

interface Load {
  readonly block: LogBlock
  /** Resolves with false after a failure. */
  readonly done: Promise<boolean>
}

export class ReadAhead {
  /** Without a loader, nothing is read ahead. */
  loader: BlockLoader | undefined
  readonly #segments: LogSegments
  readonly #verified: VerifiedRecords
  /** Both by block number, oldest first. */
  readonly #uses = new Map<number, BlockUse>()
  readonly #loads = new Map<number, Load>()

  constructor(segments: LogSegments, verified: VerifiedRecords) {
    this.#segments = segments
    this.#verified = verified
  }

  /** Whether the record at a physical offset is being loaded. */
  isLoading(physicalOffset: number): boolean {
    const block =
      this.#loads.size === 0 ? undefined : this.#loads.get(blockOf(physicalOffset))?.block
    return block !== undefined && physicalOffset < block.physicalOffset + block.lengthBytes
  }

  /**
   * Adds the loads in progress that overlap a range to `loads`.
   * @returns whether they cover all of it
   */
  collectLoads({ path, position, lengthBytes }: ColdRange, loads: Set<Promise<boolean>>): boolean {
    let missingBytes = lengthBytes
    for (const { block, done } of this.#loads.values()) {
      const end = Math.min(position + lengthBytes, block.position + block.lengthBytes)
      const commonBytes = end - Math.max(position, block.position)
      if (commonBytes <= 0 || block.path !== path) continue
      loads.add(done)
      missingBytes -= commonBytes
    }
    return missingBytes === 0
  }

  /**
   * Notes the records of a read, and starts loads when they continue a sequential one.
   * @param endOffset nothing from this physical offset on is loaded
   */
  note(records: readonly LogRange[], totalBytes: number, endOffset: number, nowMs: number): void {
    const first = records[0]
    const last = records.at(-1)
    if (this.loader === undefined || first === undefined || last === undefined) return
    const from = first.physicalOffset
    const to = last.physicalOffset + last.lengthBytes
    const share = totalBytes / (to - from)
    if (from >= endOffset || share < USED_SHARE) return
    for (let number = blockOf(from); number * LOAD_BYTES < to; number += 1) {
      const use = this.#useOf(number, nowMs)
      if (isUsed(use)) continue
      const start = number * LOAD_BYTES
      use.takenBytes += share * (Math.min(to, start + LOAD_BYTES) - Math.max(from, start))
      if (!isUsed(use)) continue
      const before = this.#uses.get(number - 1)
      if (before === undefined || before.untilMs <= nowMs || !isUsed(before)) continue
      use.coldUntil = before.coldUntil
      use.nextBlock = Math.max(number, before.nextBlock)
      this.#advance(this.loader, use, number + BLOCKS_AHEAD, endOffset)
    }
  }

  #useOf(number: number, nowMs: number): BlockUse {
    const uses = this.#uses
    const known = uses.get(number)
    if (known !== undefined && known.untilMs > nowMs) return known
    uses.delete(number)
    if (uses.size >= USES_MAX) uses.delete(uses.keys().next().value!)
    const use = { untilMs: nowMs + USE_MS, takenBytes: 0, nextBlock: 0, coldUntil: 0 }
    uses.set(number, use)
    return use
  }

  /** Loads the blocks up to `lastBlock` that come from the disk. */
  #advance(loader: BlockLoader, use: BlockUse, lastBlock: number, endOffset: number): void {
    for (; use.nextBlock <= lastBlock && this.#loads.size < LOADS_MAX; use.nextBlock += 1) {
      const number = use.nextBlock
      const block = this.#blockAt(number, endOffset)
      if (block === undefined) return
      if (!this.#isResident(block)) use.coldUntil = number + 1 + KERNEL_BLOCKS_AHEAD
      if (number >= use.coldUntil || this.#loads.has(number)) continue
      if (!loader.prepare()) return
      this.#forgetEvicted(number + 1, endOffset)
      const done = loader.load(block).then((starts) => this.#finish(block, starts))
      this.#loads.set(number, { block, done })
    }
  }

  /** The kernel may read these blocks from the disk, too. Earlier checks do not hold for that. */
  #forgetEvicted(firstBlock: number, endOffset: number): void {
    for (let number = firstBlock; number < firstBlock + KERNEL_BLOCKS_AHEAD; number += 1) {
      if (!this.#verified.hasAnyNear(number * LOAD_BYTES) || this.#loads.has(number)) continue
      const block = this.#blockAt(number, endOffset)
      if (block === undefined || this.#isResident(block)) continue
      this.#verified.clear(block.physicalOffset, block.lengthBytes)
    }
  }

  #finish({ physicalOffset, lengthBytes }: LogBlock, starts: Uint32Array | undefined): boolean {
    const nowMs = performance.now()
    this.#verified.clear(physicalOffset, lengthBytes)
    for (const start of starts ?? []) this.#verified.add(physicalOffset + start, nowMs)
    this.#loads.delete(blockOf(physicalOffset))
    return starts !== undefined
  }

  /** A block ends with its segment, or at `endOffset`. */
  #blockAt(number: number, endOffset: number): LogBlock | undefined {
    const physicalOffset = number * LOAD_BYTES
    const segment = this.#segments.find(physicalOffset)
    if (segment === undefined || physicalOffset >= endOffset) return undefined
    const position = physicalOffset - segment.startOffset
    const limit = Math.min(segment.sizeBytes, endOffset - segment.startOffset)
    const lengthBytes = Math.min(LOAD_BYTES, limit - position)
    return { path: segment.path, position, lengthBytes, physicalOffset, limit }
  }

  #isResident({ physicalOffset, position, lengthBytes }: LogBlock): boolean {
    return this.#segments.find(physicalOffset)?.region.isResident(position, lengthBytes) === true
  }
}

function blockOf(physicalOffset: number): number {
  return Math.floor(physicalOffset / LOAD_BYTES)
}

function isUsed({ takenBytes }: BlockUse): boolean {
  return takenBytes >= LOAD_BYTES * USED_SHARE
}

/**
 * Caches which blocks of the log are in memory. A mincore call costs as much as reading a record.
 * With one call per record, it would dominate reads of records that are far apart, as in a broker
 * with thousands of topics.
 *
 * Of the log's last block only the written part is looked at. The answer also holds for what is
 * written while it is cached, because a write brings its pages into memory.
 *
 * If a page leaves memory while its answer is cached, the next reader waits for the disk once.
 */
import { usableMemory } from '../base/host.ts'
import { GIB, MIB } from '../base/units.ts'
import type { LogSegment } from '../log/log-segment.ts'

/** mincore takes 1.5 to 12 µs for a block of this size, and 1 µs for one page. */
export const BLOCK_BYTES = MIB
/** Share of the memory that a fast disk can replace while an answer is cached. */
const MEMORY_SHARE = 1 / 64
const DISK_BYTES_PER_MS = GIB / 1000
/** How long it is cached that a whole block is in memory, in ms. */
export const CACHED_MS = Math.min(250, (usableMemory() * MEMORY_SHARE) / DISK_BYTES_PER_MS)

/**
 * The same for reads that touch each block of a large file only now and then. Asking about all
 * blocks four times a second would take longer than the reads.
 */
export const SCATTERED_CACHED_MS = 16 * CACHED_MS

/**
 * How long it is cached that a part of a block is missing, in ms. Mostly somebody reads that part
 * from the disk at the moment, and until this expires, every record costs a call of its own.
 */
const MISSING_MS = 4

/** Among a thousand busy queues, the 32 records of a pull spread over fewer blocks than this. */
const RUN_BLOCKS_MAX = 64

/**
 * The cached answers for the blocks of a segment. Each is the time until which it is valid:
 * positive when the whole block was in memory, otherwise negative.
 */
type Answers = Float64Array

/** A segment, or another file of a sequence. */
export type MappedFile = Pick<LogSegment, 'startOffset' | 'sizeBytes' | 'region'>

export class ResidentBlocks {
  readonly #answers = new WeakMap<MappedFile, Answers>()
  /** Consecutive calls are mostly for the same segment. */
  #latest: { readonly segment: MappedFile; readonly answers: Answers } | undefined

  readonly #cachedMs: number

  constructor(cachedMs = CACHED_MS) {
    this.#cachedMs = cachedMs
  }

  /** True when reading this part of the log will not wait for the disk. `nowMs` is monotonic. */
  has(
    segment: MappedFile,
    start: number,
    lengthBytes: number,
    writtenOffset: number,
    nowMs: number,
  ): boolean {
    const last = Math.floor((start + lengthBytes - 1) / BLOCK_BYTES)
    for (let block = Math.floor(start / BLOCK_BYTES); block <= last; block += 1) {
      if (!this.#hasBlock(segment, block, writtenOffset, nowMs))
        return segment.region.isResident(start, lengthBytes)
    }
    return true
  }

  /** The end of the blocks from `start` on that are cached as in memory; `start` without any. */
  knownEnd(segment: MappedFile, start: number, nowMs: number): number {
    const answers = this.#answersOf(segment)
    let block = Math.floor(start / BLOCK_BYTES)
    const end = Math.min(block + RUN_BLOCKS_MAX, answers.length)
    while (block < end && answers[block]! > nowMs) block += 1
    return Math.max(start, Math.min(block * BLOCK_BYTES, segment.sizeBytes))
  }

  #hasBlock(segment: MappedFile, block: number, writtenOffset: number, nowMs: number): boolean {
    const answers = this.#answersOf(segment)
    const until = answers[block] ?? 0
    if (Math.abs(until) > nowMs) return until > 0
    const start = block * BLOCK_BYTES
    const writtenBytes = Math.min(segment.sizeBytes, writtenOffset - segment.startOffset)
    const lengthBytes = Math.min(BLOCK_BYTES, writtenBytes - start)
    const isWhole = segment.region.isResident(start, lengthBytes)
    answers[block] = isWhole ? nowMs + this.#cachedMs : -(nowMs + MISSING_MS)
    return isWhole
  }

  #answersOf(segment: MappedFile): Answers {
    if (this.#latest?.segment === segment) return this.#latest.answers
    let answers = this.#answers.get(segment)
    if (answers === undefined) {
      answers = new Float64Array(Math.ceil(segment.sizeBytes / BLOCK_BYTES))
      this.#answers.set(segment, answers)
    }
    this.#latest = { segment, answers }
    return answers
  }
}

/** The segments on the local disk, read through their mappings. */
import { assert } from '../base/assert.ts'
import { usableMemory } from '../base/host.ts'
import { MIB } from '../base/units.ts'
import { loadedPages } from '../file/loaded-pages.ts'
import type { CommitLog } from '../log/commit-log.ts'
import type { LogSpan } from './log-span.ts'
import { ResidentBlocks } from './resident-blocks.ts'
import type { ResidentLog } from './resident-log.ts'
import { VerifiedRecords } from './verified-records.ts'

/**
 * Data that this process wrote this recently is still in memory, unless a read finds otherwise, so
 * the disk cannot have damaged it. A sixteenth of the memory that the process may use, or 64 MiB.
 */
const RECENT_BYTES = Math.max(64 * MIB, usableMemory() / 16)
/** Loading a range may also read data after it, up to this distance. */
const LOAD_REACH_BYTES = 64 * MIB

export class MappedLog implements ResidentLog {
  readonly verified = new VerifiedRecords()
  readonly #log: CommitLog
  readonly #resident = new ResidentBlocks()
  /** Everything before it was written by an earlier process, or may have left memory. */
  #diskOffset: number

  constructor(log: CommitLog) {
    this.#log = log
    this.#diskOffset = log.writtenOffset
  }

  get startOffset(): number {
    return this.#log.segments.startOffset
  }

  get writtenOffset(): number {
    return this.#log.writtenOffset
  }

  get trustedOffset(): number {
    return Math.max(this.#diskOffset, this.#log.writtenOffset - RECENT_BYTES)
  }

  find(physicalOffset: number, lengthBytes: number, nowMs: number): LogSpan | undefined {
    const { segments, writtenOffset } = this.#log
    const segment = segments.find(physicalOffset)
    assert(segment !== undefined, 'only ranges of the log are looked for')
    const start = physicalOffset - segment.startOffset
    if (
      this.#resident.has(segment, start, lengthBytes, writtenOffset, nowMs) ||
      loadedPages.has(segment.path, start, lengthBytes)
    ) {
      return { physicalOffset, lengthBytes, memory: segment.region, start }
    }
    this.distrust(physicalOffset, lengthBytes + LOAD_REACH_BYTES)
    return undefined
  }

  findLoaded(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    const segment = this.#log.segments.find(physicalOffset)
    if (segment === undefined) return undefined
    const start = physicalOffset - segment.startOffset
    return { physicalOffset, lengthBytes, memory: segment.region, start }
  }

  /** A range may come from the disk again, so earlier checks do not hold for it. */
  distrust(physicalOffset: number, lengthBytes: number): void {
    this.#diskOffset = Math.max(this.#diskOffset, physicalOffset + lengthBytes)
    this.verified.forget(physicalOffset, lengthBytes)
  }

  reachOf({ physicalOffset, start }: LogSpan, nowMs: number): number {
    const { segments, writtenOffset } = this.#log
    const segment = segments.find(physicalOffset)!
    const residentEnd = segment.startOffset + this.#resident.knownEnd(segment, start, nowMs)
    return Math.min(residentEnd, writtenOffset)
  }
}

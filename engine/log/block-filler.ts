/**
 * Writes zeros ahead of the log, so that its flushes change no metadata.
 *
 *   segment   …==========|0 0 0 0 0 0 0 0|. . . . . . .
 *              written    filled          only reserved
 *
 * The file system records the first write to a reserved block, so a flush takes three disk writes
 * on ext4 and two on XFS. In blocks that were written before, it takes one. The flush that reaches
 * the end of the window has to pay in any case, and takes the next window with it.
 *
 * The filler runs on the appender's thread, between two of its writes, and begins after the end of
 * the log. So it never touches a record. Like the appender, it writes only to the page cache.
 */
import { systemErrorCode } from '../base/errors.ts'
import { performance } from '../base/real-timers.ts'
import { alignUp, KIB, MIB, PAGE_BYTES } from '../base/units.ts'
import { canReserve } from '../file/disk-abilities.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import { overwritesInPlace } from '../file/mapping-guard.ts'
import type { LogSegment } from './log-segment.ts'

/** A window lasts for this many flushes, so that the slower ones stay out of the p99. */
const FLUSHES_PER_WINDOW = 256
/** Fewer flushes gain too little from a window. So a store with few writes gets none. */
const FLUSH_COUNT_MIN = 16
const WINDOW_BYTES_MIN = 256 * KIB
/** The appender serves nobody while it copies a window. */
const WINDOW_BYTES_MAX = 4 * MIB
/**
 * The flushes with zeros get at most this share of the time. On a saturated volume, they then take
 * no more of its bandwidth.
 */
const TIME_SHARE_MAX = 1 / 12
/** A write of zeros sets the size of the page cache's folios, which each flush has to walk. */
const ZEROS = Buffer.alloc(64 * KIB)

export class BlockFiller {
  readonly #files: FileSystem
  readonly #now: () => number
  /** The end of the window, as a physical offset. */
  #filledOffset = 0
  /** The flushes since the log ended at {@link #countedOffset}. */
  #flushCount = 0
  #countedOffset: number
  /** When the last window was written; undefined once it is flushed. */
  #filledMs: number | undefined
  #restUntilMs = 0

  constructor(files: FileSystem, endOffset: number, now = () => performance.now()) {
    this.#files = files
    this.#countedOffset = endOffset
    this.#now = now
  }

  /** Call it after a write to `segment` that is about to be flushed. */
  onWritten(segment: LogSegment, writtenOffset: number): void {
    if (writtenOffset <= this.#filledOffset || this.#flushCount < FLUSH_COUNT_MIN) return
    const nowMs = this.#now()
    if (this.#filledMs !== undefined || nowMs < this.#restUntilMs) return
    const flushBytes = (writtenOffset - this.#countedOffset) / this.#flushCount
    this.#flushCount = 0
    this.#countedOffset = writtenOffset
    if (flushBytes * FLUSH_COUNT_MIN > WINDOW_BYTES_MAX) return
    const wantedBytes = Math.max(Math.ceil(flushBytes * FLUSHES_PER_WINDOW), WINDOW_BYTES_MIN)
    const wantedEnd = writtenOffset + Math.min(wantedBytes, WINDOW_BYTES_MAX)
    this.#filledOffset = Math.min(alignUp(wantedEnd, ZEROS.length), segment.endOffset)
    if (this.#fill(segment, alignUp(writtenOffset, PAGE_BYTES))) this.#filledMs = nowMs
    else this.#filledOffset = segment.endOffset
  }

  onFlushed(flushedOffset: number): void {
    this.#flushCount += 1
    if (this.#filledMs === undefined || flushedOffset < this.#countedOffset) return
    this.#restUntilMs = this.#filledMs + (this.#now() - this.#filledMs) / TIME_SHARE_MAX
    this.#filledMs = undefined
  }

  /** @returns false for a segment that gains nothing from zeros, or does not take them */
  #fill({ fd, path, startOffset }: LogSegment, fromOffset: number): boolean {
    const files = this.#files
    const end = this.#filledOffset - startOffset
    try {
      if (!canReserve(files) || !overwritesInPlace(files.space(path))) return false
      for (let position = fromOffset - startOffset; position < end;) {
        const lengthBytes = Math.min(ZEROS.length - (position % ZEROS.length), end - position)
        writeFully(files, fd, ZEROS, { start: 0, lengthBytes, position })
        position += lengthBytes
      }
      return true
    } catch (error) {
      // The appender meets the fault of the disk too, and reports it.
      if (systemErrorCode(error) === undefined) throw error
      return false
    }
  }
}

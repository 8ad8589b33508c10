/**
 * Reads the local segments. Node cannot ask what is in the page cache, so this tries: it reads on
 * the event loop until reads are slow, and then through the loader for a while.
 *
 * A file is open for one load or one tick, so no descriptor is closed during another read or stays
 * open after its file was deleted.
 */

import { closeSync, openSync, readSync } from 'node:fs'
import { StoreError } from '../../engine/base/errors.ts'
import { performance, setImmediate } from '../../engine/base/real-timers.ts'
import type { LogSegment } from '../../engine/log/log-segment.ts'
import type { LogSegments } from '../../engine/log/log-segments.ts'
import type { LogRange } from '../../engine/read/log-span.ts'
import type { ReadFailures } from '../../engine/read/read-failures.ts'
import type { BlockLoader } from './cached-source.ts'
import { unreadable } from './load-pool.ts'
import { loader } from './loader.ts'

/** A read that takes longer than this has probably waited for the disk. */
const QUICK_MS = 0.25
/**
 * A slow read counts this much, and each quick one takes 1 off. A single one means little: the
 * system may have run another process.
 */
const SLOW_SCORE = 8
const SCORE_MAX = 2 * SLOW_SCORE
/** Beyond that, the event loop reads nothing for this many times as long as the read took. */
const PAUSE_FACTOR = 20

export class SegmentLoader implements BlockLoader {
  readonly #segments: LogSegments
  readonly #failures: ReadFailures
  #pausedUntilMs = 0
  #score = 0
  /** The file that the event loop has read last in this tick. */
  #open: { readonly segment: LogSegment; readonly fd: number } | undefined

  constructor(segments: LogSegments, failures: ReadFailures) {
    this.#segments = segments
    this.#failures = failures
  }

  get startOffset(): number {
    return this.#segments.startOffset
  }

  get isQuick(): boolean {
    return performance.now() >= this.#pausedUntilMs
  }

  async load({ physicalOffset, lengthBytes }: LogRange, room: () => Buffer): Promise<void> {
    const segment = this.#segments.find(physicalOffset)
    if (segment === undefined) {
      throw new StoreError('STORE_IO_FAILED', `the segment with offset ${physicalOffset} is gone`)
    }
    const position = physicalOffset - segment.startOffset
    const range = { path: segment.path, position, lengthBytes }
    try {
      const isWhole = await loader.copy(range, () => room().subarray(0, lengthBytes))
      if (!isWhole) throw unreadable(range, new Error('the file is too short'))
    } catch (error) {
      throw this.#failures.report(error)
    }
  }

  readNow({ physicalOffset, lengthBytes }: LogRange, target: Buffer, start: number): boolean {
    const startMs = performance.now()
    const segment = this.#segments.find(physicalOffset)
    if (segment === undefined) return false
    const position = physicalOffset - segment.startOffset
    try {
      return readSync(this.#fdOf(segment), target, start, lengthBytes, position) === lengthBytes
    } catch {
      // The load that follows meets the error again, and reports it.
      return false
    } finally {
      const tookMs = performance.now() - startMs
      const score = this.#score + (tookMs > QUICK_MS ? SLOW_SCORE : -1)
      if (score > SCORE_MAX) this.#pausedUntilMs = startMs + tookMs * PAUSE_FACTOR
      this.#score = Math.min(Math.max(score, 0), SCORE_MAX)
    }
  }

  #fdOf(segment: LogSegment): number {
    if (this.#open?.segment === segment) return this.#open.fd
    if (this.#open === undefined) setImmediate(() => this.#close())
    this.#close()
    this.#open = { segment, fd: openSync(segment.path, 'r') }
    return this.#open.fd
  }

  #close(): void {
    const fd = this.#open?.fd
    this.#open = undefined
    if (fd !== undefined) closeSync(fd)
  }
}

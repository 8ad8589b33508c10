import { performance } from '../../engine/base/real-timers.ts'

/** The senders, as the event loop publishes them. */
export interface Senders {
  /** Number of messages that have been written. */
  readonly writtenCount: number
  /** Sleeps until `writtenCount` has reached `count`, for at most `timeoutMs`. */
  awaitCount(count: number, timeoutMs: number): void
}

/** On a fast disk, a longer wait than the flush still pays, since each flush takes CPU time. */
const WAIT_MS_MIN = 0.6
/** Senders that take longer are not just returning. */
const WAIT_MS_MAX = 20
/** A wait has failed if more than this share of the awaited messages is missing. */
const MISSING_SHARE_MAX = 0.25
/** A failed wait raises the doubt as much as two good ones lower it. */
const DOUBT_FACTOR = 4
const DOUBT_MAX = 64
/** The weight of the last flush in the mean duration. */
const LAST_WEIGHT = 1 / 8

/**
 * Group commit. The senders of one flush return at about the same time, but not at once. A flush
 * for the first of them makes the others wait for a second one, and the two groups then alternate:
 *
 *     without a wait   | A        | B        | A        |     each sender waits for two flushes
 *     with one         | A and B  |..| A and B  |..|
 *
 * So a flush waits for as many messages as the last one has released. That pays if they return
 * within the time of a flush. Independent senders do not return, and many or distant ones take too
 * long, so waits that fail are tried less and less often.
 */
export class FlushGroup {
  readonly #senders: Senders
  readonly #now: () => number
  /** {@link Senders.writtenCount} as far as it is flushed, and the last flush's part of that. */
  #flushedCount: number
  #releasedCount = 0
  /** The group is complete at this count, and is awaited until this time. */
  #expectedCount = 0
  #untilMs = 0
  #meanFlushMs = 0
  /** The number of waits to leave out after the next one that fails, and that are left out now. */
  #doubt = 0
  #skipCount = 0

  constructor(senders: Senders, now = () => performance.now()) {
    this.#senders = senders
    this.#now = now
    this.#flushedCount = senders.writtenCount
  }

  /** Call it before a flush that was requested. */
  await(): void {
    const senders = this.#senders
    const restMs = this.#untilMs - this.#now()
    if (senders.writtenCount >= this.#expectedCount || restMs <= 0) return
    if (this.#skipCount > 0) {
      this.#skipCount -= 1
      return
    }
    senders.awaitCount(this.#expectedCount, restMs)
    if (this.#expectedCount - senders.writtenCount <= this.#releasedCount * MISSING_SHARE_MAX) {
      this.#doubt >>= 1
    } else {
      this.#skipCount = this.#doubt
      this.#doubt = Math.min(DOUBT_FACTOR * this.#doubt + 1, DOUBT_MAX)
    }
  }

  /**
   * Call it before the senders hear of the flush.
   * @param flushedCount {@link Senders.writtenCount} at its start
   */
  onFlushed(flushedCount: number, durationMs: number): void {
    this.#releasedCount = flushedCount - this.#flushedCount
    this.#flushedCount = flushedCount
    this.#expectedCount = this.#senders.writtenCount + this.#releasedCount
    this.#meanFlushMs += (durationMs - this.#meanFlushMs) * LAST_WEIGHT
    const waitMs = Math.max(WAIT_MS_MIN, Math.min(durationMs, this.#meanFlushMs, WAIT_MS_MAX))
    this.#untilMs = this.#now() + waitMs
  }
}

/**
 * The store's one policy for reads that fail:
 *
 * - A transient failure (no descriptor, no mapping, a bad sector, a time-out) is counted and
 *   logged, and the read is repeated after a growing pause.
 * - After {@link RETRY_TIMEOUT_MS} its caller gets the error, so that no request waits for ever.
 *   Nothing is skipped: a client asks again, and so does the broker for its own deliveries.
 * - Every other error, such as a corrupt record, ends the read at once.
 */

import { backoffMs } from '../../engine/base/backoff.ts'
import { describeError, StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { TimeHistogram } from '../../engine/base/time-histogram.ts'

/** Less than the 3 s that clients wait for a response. */
export const RETRY_TIMEOUT_MS = 2_000
const FIRST_PAUSE_MS = 20
const PAUSE_MS_MAX = 500

/** Whether the files or the system caused an error, so that a retry may succeed. */
export function isTransient(error: unknown): boolean {
  const code = systemErrorCode(error) ?? ''
  return /^(E[A-Z]+|STORE_(IO_FAILED|MAPPING_FAILED|NOT_READY|TIER_UNAVAILABLE))$/.test(code)
}

export class ReadRetryPolicy {
  /** Attempts that have failed. */
  failedCount = 0
  /** Durations of the reads that had to wait for the disk or the tier. */
  readonly waitTimes = new TimeHistogram()
  readonly #log: LimitedLogger
  /** Each ends a pause. */
  readonly #pauses = new Set<() => void>()
  #isClosed = false

  constructor(logger: Logger) {
    this.#log = new LimitedLogger(logger)
  }

  /** @throws {StoreError} the last failure, or `STORE_CLOSED` */
  async repeat<Result>(attempt: () => Promise<Result>): Promise<Result> {
    let deadlineMs: number | undefined
    for (let count = 1; ; count += 1) {
      const pauseMs = backoffMs(count, FIRST_PAUSE_MS, PAUSE_MS_MAX)
      try {
        return await attempt()
      } catch (error) {
        if (!isTransient(error)) throw error
        this.assertOpen()
        const failure = this.report(error)
        deadlineMs ??= performance.now() + RETRY_TIMEOUT_MS
        if (performance.now() + pauseMs > deadlineMs) throw failure
      }
      await this.#pause(pauseMs)
      this.assertOpen()
    }
  }

  /**
   * Counts and logs a failure, also for a caller that repeats by itself. @returns it, with a code
   */
  report(error: unknown): StoreError {
    const failure =
      error instanceof StoreError
        ? error
        : new StoreError('STORE_IO_FAILED', 'cannot read the store', { cause: error })
    if (this.#isClosed) return failure
    this.failedCount += 1
    this.#log.error(failure.code, `a read failed: ${describeError(failure)} (${failure.code})`)
    return failure
  }

  assertOpen(): void {
    if (this.#isClosed) throw new StoreError('STORE_CLOSED', 'the store is closed')
  }

  /** Ends all reads. The files that they wait for are closed next. */
  close(): void {
    this.#isClosed = true
    for (const end of this.#pauses) end()
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        resolve()
      }
      const timer = setTimeout(end, delayMs)
      this.#pauses.add(end)
    })
  }
}

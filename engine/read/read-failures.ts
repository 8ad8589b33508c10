import { describeError, StoreError, systemErrorCode } from '../base/errors.ts'
import { LimitedLogger } from '../base/limited-logger.ts'
import type { Logger } from '../base/logger.ts'
import { performance } from '../base/real-timers.ts'

/** Logs failed reads, at most one a minute for each error code. */
export class ReadFailures {
  /** When a read last ended at a corrupt record, by the monotonic clock. */
  corruptAtMs = Number.NEGATIVE_INFINITY
  readonly #log: LimitedLogger

  constructor(logger: Logger) {
    this.#log = new LimitedLogger(logger)
  }

  /** @returns the error, for the caller to throw */
  report(error: unknown): unknown {
    // Reading a segment that has just expired is not a failure.
    const isGone = error instanceof StoreError && systemErrorCode(error.cause) === 'ENOENT'
    const code = error instanceof StoreError ? error.code : 'STORE_IO_FAILED'
    if (code === 'STORE_RECORD_CORRUPT') this.corruptAtMs = performance.now()
    if (!isGone && code !== 'STORE_CLOSED') {
      this.#log.error(code, `a read failed: ${describeError(error)} (${code})`)
    }
    return error
  }
}

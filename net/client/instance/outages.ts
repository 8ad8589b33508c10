import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'

interface Outage {
  readonly sinceMs: number
  failedCount: number
}

/** The clients of a process mostly share a logger, and so report each outage once. */
const byLogger = new WeakMap<Logger, Outages>()

/** Servers that clients with the same logger cannot reach at the moment. */
export class Outages {
  readonly #logger: Logger
  readonly #limited: LimitedLogger
  /** By name of the server. */
  readonly #outages = new Map<string, Outage>()

  private constructor(logger: Logger) {
    this.#logger = logger
    this.#limited = new LimitedLogger(logger)
  }

  static of(logger: Logger): Outages {
    return byLogger.getOrInsertComputed(logger, () => new Outages(logger))
  }

  /** Logs the outage of `server`, or counts one more failure in it. */
  begin(server: string, error: unknown): void {
    const known = this.#outages.get(server)
    if (known !== undefined) {
      known.failedCount += 1
      return
    }
    this.#outages.set(server, { sinceMs: performance.now(), failedCount: 1 })
    const why = describeError(error)
    this.#limited.warn(server, `${server} is unreachable and will be retried: ${why}`)
  }

  /** Logs that `server` is back, if it was away. */
  end(server: string): void {
    const outage = this.#outages.get(server)
    if (outage === undefined) return
    this.#outages.delete(server)
    const seconds = ((performance.now() - outage.sinceMs) / 1_000).toFixed(1)
    this.#logger.info(`${server} is back after ${seconds} s and ${outage.failedCount} failed calls`)
  }
}

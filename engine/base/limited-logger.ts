import type { Logger } from './logger.ts'
import { performance } from './real-timers.ts'

const QUIET_MS = 60_000
const KINDS_MAX = 256

interface Kind {
  loggedAtMs: number
  unloggedCount: number
}

/**
 * Logs the first event of a kind at once, then at most one a minute with the number of events left
 * out. Beyond 256 kinds in a minute, all further ones count as one kind, so that the log is neither
 * flooded nor silent.
 */
export class LimitedLogger {
  readonly #logger: Logger
  /** In the order in which they were last logged. */
  readonly #kinds = new Map<string, Kind>()
  readonly #overflow: Kind = { loggedAtMs: Number.NEGATIVE_INFINITY, unloggedCount: 0 }

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** @param kind equal for events that repeat each other */
  warn(kind: string, message: string): void {
    const suffix = this.#suffix(kind)
    if (suffix !== undefined) this.#logger.warn(`${message}${suffix}`)
  }

  error(kind: string, message: string): void {
    const suffix = this.#suffix(kind)
    if (suffix !== undefined) this.#logger.error(`${message}${suffix}`)
  }

  /** The text to add to the message; undefined when the event is not logged. */
  #suffix(name: string): string | undefined {
    const nowMs = performance.now()
    const kind = this.#kinds.get(name) ?? this.#newKind(nowMs)
    if (nowMs - kind.loggedAtMs < QUIET_MS) {
      kind.unloggedCount += 1
      return undefined
    }
    const suffix = kind.unloggedCount === 0 ? '' : ` (and ${kind.unloggedCount} more before)`
    kind.loggedAtMs = nowMs
    kind.unloggedCount = 0
    this.#kinds.delete(name)
    if (kind !== this.#overflow) this.#kinds.set(name, kind)
    return suffix
  }

  /** Replaces the oldest kind when the table is full, unless that is less than a minute old. */
  #newKind(nowMs: number): Kind {
    const [oldest] = this.#kinds
    if (oldest !== undefined && this.#kinds.size >= KINDS_MAX) {
      if (nowMs - oldest[1].loggedAtMs < QUIET_MS) return this.#overflow
      this.#kinds.delete(oldest[0])
    }
    return { loggedAtMs: Number.NEGATIVE_INFINITY, unloggedCount: 0 }
  }
}

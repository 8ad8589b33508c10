import { SECOND_MS } from '../../../engine/base/units.ts'

/**
 * Fills at a constant rate, and holds the tokens of one second. It can be overdrawn by any amount,
 * so no request is too large for it. Times are by `performance.now()`.
 */
export class TokenBucket {
  /** Infinite without a limit. */
  readonly perSecond: number
  /** When it was empty, or when its debt will be paid. */
  #emptyMs = Number.NEGATIVE_INFINITY

  constructor(perSecond = Number.POSITIVE_INFINITY) {
    this.perSecond = perSecond
  }

  /** Its content, as the time in which that flows in. Negative for a debt. */
  balanceMs(nowMs: number): number {
    return Math.min(SECOND_MS, nowMs - this.#emptyMs)
  }

  tokens(nowMs: number): number {
    return (this.balanceMs(nowMs) * this.perSecond) / SECOND_MS
  }

  take(tokens: number, nowMs: number): void {
    this.#emptyMs = nowMs - this.balanceMs(nowMs) + (tokens * SECOND_MS) / this.perSecond
  }
}

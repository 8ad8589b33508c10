import { performance } from '../../../engine/base/real-timers.ts'
import { SEND_DELAY_MS_MAX } from '../../protocol/rate-limit.ts'
import type { Limiter, Turn } from './limiter.ts'

/** What the limits of its topic, group and user allow one request at this moment. */
export class Allowance {
  /** The first limit that does not let it pass. */
  readonly blocker: Limiter | undefined
  /** The most that a consumer may read. Both are at least 1. */
  readonly messageCountMax: number
  readonly bytesMax: number
  readonly #limiters: readonly Limiter[]

  /** @param turn of a request that has waited */
  constructor(limiters: readonly Limiter[], turn?: Turn) {
    const nowMs = performance.now()
    let messages = Number.MAX_SAFE_INTEGER
    let bytes = Number.MAX_SAFE_INTEGER
    for (const limiter of limiters) {
      if (turn?.passed.has(limiter) !== true && limiter.isBlocking(nowMs)) this.blocker ??= limiter
      messages = Math.min(messages, limiter.messages.tokens(nowMs))
      bytes = Math.min(bytes, limiter.bytes.tokens(nowMs))
    }
    this.messageCountMax = Math.max(1, Math.floor(messages))
    this.bytesMax = Math.max(1, Math.floor(bytes))
    this.#limiters = limiters
  }

  charge(messageCount: number, byteCount: number): void {
    const nowMs = performance.now()
    for (const limiter of this.#limiters) limiter.charge(messageCount, byteCount, nowMs)
  }

  /** How long the response to a send that was just charged waits, in ms. Counts it as delayed. */
  delaySend(): number {
    const nowMs = performance.now()
    let debtMs = 0
    for (const limiter of this.#limiters) {
      const balanceMs = limiter.balanceMs(nowMs)
      if (balanceMs < 0) limiter.delayedCount += 1
      debtMs = Math.max(debtMs, -balanceMs)
    }
    return Math.min(debtMs, SEND_DELAY_MS_MAX)
  }
}

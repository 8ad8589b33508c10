/**
 * Slows down producers that exceed a rate limit, by responding late. No response code does that:
 * Java's remoting producer repeats a rejected send at once or fails, and Python's gRPC producer
 * fails. The connection keeps being read, so its other requests do not wait.
 */
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Allowance } from '../limits/allowance.ts'
import type { Limiter } from '../limits/limiter.ts'
import type { SendWaiter } from './send.ts'

/** Three attempts fit into the 3 s that clients allow a send. */
const REJECTION_DELAY_MS = 500
/** Responses that are due within the same step share a timer. */
const STEP_MS = 10
/** Further responses leave at once, so that memory is bounded. */
const DELAYED_COUNT_MAX = 100_000

export class SendThrottle {
  readonly #log: LimitedLogger
  /** By the time at which they are due. */
  readonly #delayed = new Map<number, (() => void)[]>()
  readonly #errors = new WeakMap<Limiter, BrokerError>()
  #delayedCount = 0

  constructor(log: LimitedLogger) {
    this.#log = log
  }

  /** @returns a waiter that tells `waiter` of a success when the limits' debt is paid */
  pace(allowance: Allowance, waiter: SendWaiter): SendWaiter {
    const delayMs = allowance.delaySend()
    if (delayMs === 0) return waiter
    const dueMs = performance.now() + delayMs
    return {
      onStored: () => this.#respondAt(dueMs, () => waiter.onStored()),
      onLate: (answer) => waiter.onLate(answer),
      onFailed: (code, remark) => waiter.onFailed(code, remark),
    }
  }

  /** Rejects a send with SYSTEM_BUSY, after a pause. */
  reject(limiter: Limiter, respond: (error: BrokerError) => void): void {
    const { remark } = limiter
    limiter.rejectedCount += 1
    this.#log.warn(remark, `sends are rejected: ${remark}`)
    // A stack trace would be the largest cost of a rejection.
    const known = this.#errors.get(limiter)
    const error =
      known?.message === remark ? known : new BrokerError(ResponseCode.SYSTEM_BUSY, remark)
    this.#errors.set(limiter, error)
    this.#respondAt(performance.now() + REJECTION_DELAY_MS, () => respond(error))
  }

  #respondAt(dueMs: number, respond: () => void): void {
    const nowMs = performance.now()
    if (dueMs <= nowMs || this.#delayedCount === DELAYED_COUNT_MAX) {
      respond()
      return
    }
    const stepMs = Math.ceil(dueMs / STEP_MS) * STEP_MS
    const responses = this.#delayed.get(stepMs) ?? []
    if (responses.length === 0) {
      this.#delayed.set(stepMs, responses)
      setTimeout(() => this.#release(stepMs, responses), Math.ceil(stepMs - nowMs)).unref()
    }
    responses.push(respond)
    this.#delayedCount += 1
  }

  #release(stepMs: number, responses: readonly (() => void)[]): void {
    this.#delayed.delete(stepMs)
    this.#delayedCount -= responses.length
    for (const respond of responses) respond()
  }
}

import { backoffMs } from '../../../engine/base/backoff.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { isServerAway } from './remote-failure.ts'

/** First and longest pause before a call is repeated, in milliseconds. */
const PAUSE_MS_MIN = 50
const PAUSE_MS_MAX = 500

/** The pause after so many failures, in milliseconds. */
export function retryPauseMs(failureCount: number): number {
  return backoffMs(failureCount, PAUSE_MS_MIN, PAUSE_MS_MAX)
}

/**
 * Repeats `call`, which must be safe to repeat, while it fails because servers are away.
 * @throws the last of these failures after `timeoutMs`, and every other failure at once
 */
export async function retryWhileAway<T>(timeoutMs: number, call: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs
  for (let failureCount = 1; ; failureCount += 1) {
    try {
      return await call()
    } catch (error) {
      const pauseMs = retryPauseMs(failureCount)
      if (!isServerAway(error) || performance.now() + pauseMs >= deadlineMs) throw error
      await sleep(pauseMs)
    }
  }
}

import { performance } from '../../../engine/base/real-timers.ts'
import { dead, type HealthCheck, STARTING, unready } from '../../protocol/health.ts'

/** Interval at which an event loop reports its checks. */
export const REPORT_MS = 500
/** Silence after which clients have timed out, and after which only a restart is left. */
const UNREADY_AFTER_MS = 3_000
const DEAD_AFTER_MS = 15_000
const SECOND_MS = 1_000

/** The health of another thread or process, from the reports of its event loop. */
export class ReportedHealth {
  #checks: readonly HealthCheck[] = [STARTING]
  #reportedMs = 0

  report(checks: readonly HealthCheck[]): void {
    this.#checks = checks
    this.#reportedMs = performance.now()
  }

  get checks(): readonly HealthCheck[] {
    const silentMs = performance.now() - this.#reportedMs
    // Recovery blocks the event loop for as long as it takes.
    const isStarting = this.#checks.some(
      ({ name, code }) => name === STARTING.name && code === STARTING.code,
    )
    if (isStarting || silentMs < UNREADY_AFTER_MS) return this.#checks
    const failing = silentMs < DEAD_AFTER_MS ? unready : dead
    const text = `has had a blocked event loop for ${Math.floor(silentMs / SECOND_MS)} s`
    return [failing('event loop', 'EVENT_LOOP_BLOCKED', text), ...this.#checks]
  }
}

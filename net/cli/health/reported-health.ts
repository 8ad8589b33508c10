import { performance } from '../../../engine/base/real-timers.ts'
import { type HealthCheck, STARTING, stallChecks } from '../../protocol/health.ts'

/** Interval at which an event loop reports its checks. */
export const REPORT_MS = 500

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
    return isStarting ? this.#checks : [...stallChecks(silentMs), ...this.#checks]
  }
}

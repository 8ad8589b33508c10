import { backoffMs } from '../../../engine/base/backoff.ts'

/** Limits for restarts of a process. */
export interface RestartTimes {
  /** Delay before the first restart. It doubles with each further one. @default 500 */
  readonly delayMs: number
  /** Longest delay. @default 30_000 */
  readonly delayMsMax: number
  /** Most restarts in a row. @default 6 */
  readonly startsMax: number
  /** Running time after which the restarts are counted from 0 again. @default 60_000 */
  readonly steadyMs: number
}

export const RESTART_TIMES: RestartTimes = Object.freeze({
  delayMs: 500,
  delayMsMax: 30_000,
  startsMax: 6,
  steadyMs: 60_000,
})

/** Decides whether and when to restart a process that has ended. */
export class RestartPolicy {
  readonly #times: RestartTimes
  #startCount = 0

  constructor(times: RestartTimes) {
    this.#times = times
  }

  /**
   * Call it when the process has ended.
   * @param ranMs the running time since it was ready; 0 if it never was
   * @returns the delay of the restart in milliseconds; undefined for no restart
   */
  afterEnd(ranMs: number): number | undefined {
    const { delayMs, delayMsMax, startsMax, steadyMs } = this.#times
    if (ranMs >= steadyMs) this.#startCount = 0
    if (this.#startCount === startsMax) return undefined
    this.#startCount += 1
    return backoffMs(this.#startCount, delayMs, delayMsMax)
  }
}

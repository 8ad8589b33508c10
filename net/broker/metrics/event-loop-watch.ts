import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { SECOND_MS, US_PER_MS } from '../../../engine/base/units.ts'

/** Time between two samples. */
const STEP_MS = 10
/** An idle loop is woken only after so many steps. The ones before count as punctual. */
const IDLE_STEP_COUNT = 30
/** The samples themselves stay well below this share of the time. */
const BUSY_SHARE = 0.05
const WINDOW_MS = 60_000
/** A histogram has no zero. */
const PUNCTUAL_US = 1

/** How long callbacks of the event loop wait, and how busy it is. */
export class EventLoopWatch {
  /** The first began a minute before the second. */
  #windows: readonly [RecordableHistogram, RecordableHistogram] = [
    createHistogram(),
    createHistogram(),
  ]
  #turnedMs = performance.now()
  #timer = this.#await(1)
  readonly #onSample: () => void

  constructor(onSample: () => void) {
    this.#onSample = onSample
  }

  /** Time in which the event loop was busy since the start of the process. */
  get busySeconds(): number {
    return performance.eventLoopUtilization().active / SECOND_MS
  }

  /** The delay that this share of the last one to two minutes' samples had at most. */
  delaySeconds(share: number): number {
    const [longest] = this.#windows
    const delayUs = Math.max(0, longest.percentile(100 * share) - PUNCTUAL_US)
    return delayUs / US_PER_MS / SECOND_MS
  }

  /** Call it once a second. */
  sample(): void {
    const nowMs = performance.now()
    if (nowMs - this.#turnedMs < WINDOW_MS) return
    this.#turnedMs = nowMs
    const [oldest, younger] = this.#windows
    oldest.reset()
    this.#windows = [younger, oldest]
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  #await(stepCount: number): NodeJS.Timeout {
    const before = performance.eventLoopUtilization()
    const dueMs = performance.now() + stepCount * STEP_MS
    const onDue = (): void => {
      const lateMs = Math.max(0, performance.now() - dueMs)
      // A stall counts by its duration: each sample that it has prevented would have waited too.
      const lateCount = 1 + Math.floor(Math.min(lateMs, 2 * WINDOW_MS) / STEP_MS)
      for (const window of this.#windows) {
        for (let step = 1; step < stepCount; step += 1) window.record(PUNCTUAL_US)
        for (let step = 0; step < lateCount; step += 1) {
          window.record(PUNCTUAL_US + Math.round((lateMs - step * STEP_MS) * US_PER_MS))
        }
      }
      this.#onSample()
      const isBusy = performance.eventLoopUtilization(before).utilization >= BUSY_SHARE
      this.#timer = this.#await(isBusy ? 1 : IDLE_STEP_COUNT)
    }
    return setTimeout(onDue, stepCount * STEP_MS).unref()
  }
}

import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import type { ClientLog } from './client-log.ts'

/** Options of a {@link PeriodicTask}. */
export interface PeriodicTaskOptions {
  /** Names the task in the log. */
  readonly name: string
  readonly intervalMs: number
  /** Shortest time between the starts of two runs, however often `trigger` is called. @default 0 */
  readonly spacingMs?: number
  readonly log: ClientLog
  /** Runs once. May return the milliseconds until the next run. @default the interval */
  readonly run: () => Promise<void> | Promise<number>
}

/** Runs a task at an interval, and ahead of time when triggered. Two runs never overlap. */
export class PeriodicTask {
  readonly #options: PeriodicTaskOptions
  #timer: NodeJS.Timeout | undefined
  #running: Promise<void> | undefined
  #startedMs = Number.NEGATIVE_INFINITY
  #isTriggered = false
  #isStopped = false

  /** The first run comes after `firstMs`. @default the interval */
  constructor(options: PeriodicTaskOptions, firstMs = options.intervalMs) {
    this.#options = options
    this.#schedule(firstMs)
  }

  /** Runs as soon as the spacing allows, and once more when a run is in progress. */
  trigger(): void {
    if (this.#running === undefined) this.#schedule(this.#spacingLeftMs())
    else this.#isTriggered = true
  }

  /** Resolves when a run that began after this call has ended. */
  async runNow(): Promise<void> {
    await this.#running
    if (this.#isStopped) return
    if (this.#running === undefined) this.#start()
    await this.#running
  }

  /** Prevents further runs; resolves when the current run has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true
    clearTimeout(this.#timer)
    await this.#running
  }

  #schedule(ms: number): void {
    if (this.#isStopped) return
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#start(), ms).unref()
  }

  #spacingLeftMs(): number {
    const { spacingMs = 0 } = this.#options
    return Math.max(0, this.#startedMs + spacingMs - performance.now())
  }

  #start(): void {
    clearTimeout(this.#timer)
    this.#isTriggered = false
    this.#startedMs = performance.now()
    this.#running = this.#run()
  }

  async #run(): Promise<void> {
    const { name, intervalMs, log, run } = this.#options
    let nextMs = intervalMs
    try {
      nextMs = (await run()) ?? intervalMs
    } catch (error) {
      log.failed(name, `${name} failed`, error)
    }
    this.#running = undefined
    this.#schedule(this.#isTriggered ? this.#spacingLeftMs() : nextMs)
  }
}

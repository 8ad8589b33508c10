/** Work on a tier that is due now and then. It neither holds up the uploads nor fails them. */
import { describeError, type StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { within } from '../../engine/base/within.ts'

/** Longer work goes on beside the round. */
const WAIT_MS = 2_000
const RETRY_MS = 60_000

export class Upkeep {
  /** Why it has failed last time. */
  problem: StoreError | undefined
  readonly #what: string
  readonly #work: () => Promise<void>
  readonly #logger: Logger
  #begunMs = Number.NEGATIVE_INFINITY
  #isRunning = false

  /** @param what completes "cannot …" */
  constructor(what: string, work: () => Promise<void>, logger: Logger) {
    this.#what = what
    this.#work = work
    this.#logger = logger
  }

  makeDue(): void {
    this.#begunMs = Number.NEGATIVE_INFINITY
  }

  async runIfDue(intervalMs: number): Promise<void> {
    const pauseMs = this.problem === undefined ? intervalMs : Math.min(intervalMs, RETRY_MS)
    if (this.#isRunning || performance.now() < this.#begunMs + pauseMs) return
    this.#begunMs = performance.now()
    await within(WAIT_MS, this.#run())
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    try {
      await this.#work()
      this.problem = undefined
    } catch (error) {
      const failure = error as StoreError
      if (failure.code === 'STORE_CLOSED') return
      if (this.problem === undefined) {
        this.#logger.error(`cannot ${this.#what}: ${describeError(failure)} (${failure.code})`)
      }
      this.problem = failure
    } finally {
      this.#isRunning = false
    }
  }
}

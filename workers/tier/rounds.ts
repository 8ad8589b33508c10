/** Runs the rounds of a tier one after the other, repeats those that fail, and reports them. */

import { backoffMs } from '../../engine/base/backoff.ts'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout, sleep } from '../../engine/base/real-timers.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'

const FIRST_RETRY_MS = 100
const RETRY_MS_MAX = 10_000
const INSISTING_MS_MAX = 2_000

export class Rounds {
  /** Why the last round has failed. */
  problem: StoreError | undefined
  failedCount = 0
  readonly #round: () => Promise<void>
  readonly #store: { readonly config: StoreConfig }
  readonly #logger: Logger
  readonly #log: LimitedLogger
  #state: 'new' | 'started' | 'stopped' = 'new'
  #running: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  #isWanted = false
  /** For callers that wait for the next round. */
  #next: PromiseWithResolvers<void> | undefined
  #failureCount = 0

  constructor(round: () => Promise<void>, store: { readonly config: StoreConfig }, logger: Logger) {
    this.#round = round
    this.#store = store
    this.#logger = logger
    this.#log = new LimitedLogger(logger)
  }

  get isStarted(): boolean {
    return this.#state === 'started'
  }

  /** Resolves after the first round, however that has ended. */
  async start(): Promise<void> {
    this.#state = 'started'
    this.#begin()
    await this.#running
  }

  /** Asks for a round without a pause, unless they are failing. */
  wake(): void {
    this.#isWanted = true
    if (this.problem === undefined) this.#begin()
  }

  /** Ends with a round that begins after the call. @throws {StoreError} why that has failed */
  next(): Promise<void> {
    if (!this.isStarted) return Promise.reject(closed())
    this.#next ??= Promise.withResolvers()
    const { promise } = this.#next
    this.#begin()
    return promise
  }

  /**
   * Asks for rounds until one succeeds.
   * @param mayGoOn is asked after each failure
   * @throws {StoreError} the last failure, after that says no or the time is over
   */
  async insist(endMs: number, mayGoOn: (failure: StoreError) => boolean): Promise<void> {
    for (let count = 1; ; count += 1) {
      const pauseMs = backoffMs(count, FIRST_RETRY_MS, INSISTING_MS_MAX)
      try {
        return await this.next()
      } catch (error) {
        const isOver = !this.isStarted || performance.now() + pauseMs > endMs
        if (isOver || !mayGoOn(error as StoreError)) throw error
      }
      await sleep(pauseMs)
    }
  }

  /** The tier works again, although the round that catches up may still take long. */
  noteProgress(): void {
    if (this.problem !== undefined) this.#logger.info('the tier works again')
    this.problem = undefined
    this.#failureCount = 0
  }

  async stop(): Promise<void> {
    this.#state = 'stopped'
    clearTimeout(this.#timer)
    this.#next?.reject(closed())
    await this.#running
  }

  #begin(): void {
    if (this.isStarted) this.#running ??= this.#run()
  }

  async #run(): Promise<void> {
    const waiting = this.#next
    const dueMs = performance.now() + this.#store.config.tierIntervalMs
    clearTimeout(this.#timer)
    this.#next = undefined
    this.#isWanted = false
    let pauseMs: number
    try {
      await this.#round()
      this.noteProgress()
      waiting?.resolve()
      pauseMs = this.#isWanted ? 0 : Math.max(0, dueMs - performance.now())
    } catch (error) {
      const failure = this.#report(error)
      waiting?.reject(failure)
      this.#failureCount += 1
      const maxMs = Math.min(RETRY_MS_MAX, this.#store.config.tierIntervalMs)
      pauseMs = backoffMs(this.#failureCount, FIRST_RETRY_MS, maxMs)
    }
    this.#running = undefined
    if (this.#next !== undefined) this.#begin()
    else if (this.isStarted) this.#timer = setTimeout(() => this.#begin(), pauseMs).unref()
  }

  #report(cause: unknown): StoreError {
    const failure =
      cause instanceof StoreError
        ? cause
        : new StoreError('STORE_IO_FAILED', 'cannot update the tier', { cause })
    if (!this.isStarted) return failure
    const { code } = failure
    this.problem = failure
    this.failedCount += 1
    this.#log.error(code, `the tier is not up to date: ${describeError(failure)} (${code})`)
    return failure
  }
}

function closed(): StoreError {
  return new StoreError('STORE_CLOSED', 'the store is closed')
}

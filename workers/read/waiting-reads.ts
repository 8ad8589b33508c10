/** Completes reads that could not be done at once: loads what they miss, and runs them again. */

import { StoreError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import type { Missing } from '../../engine/read/log-span.ts'
import type { ReadRetryPolicy } from './read-retry-policy.ts'

/** A read needs a load for its units and one or more for its records. So many are a failure. */
const LOADS_MAX = 16
const WAITING_COUNT_MAX = 50_000

/** Reads what is in memory, and notes what is not. Its result counts only if nothing is missing. */
export type ReadStep<Result> = (missing: Missing) => Result

export class WaitingReads {
  readonly #load: (missing: Missing) => Promise<void>
  readonly #retryPolicy: ReadRetryPolicy
  #count = 0

  constructor(load: (missing: Missing) => Promise<void>, retryPolicy: ReadRetryPolicy) {
    this.#load = load
    this.#retryPolicy = retryPolicy
  }

  /**
   * @param missing what the first attempt lacked; empty if that has failed
   * @throws {StoreError} `STORE_NOT_READY` when too many reads wait, or as {@link ReadRetryPolicy}
   */
  async complete<Result>(step: ReadStep<Result>, missing: Missing): Promise<Result> {
    if (this.#count >= WAITING_COUNT_MAX) {
      const message = `${WAITING_COUNT_MAX} reads are waiting for the disk: try again`
      throw new StoreError('STORE_NOT_READY', message)
    }
    this.#count += 1
    const beganMs = performance.now()
    try {
      return await this.#retryPolicy.repeat(() => this.#attempt(step, missing))
    } finally {
      this.#count -= 1
      this.#retryPolicy.waitTimes.record(performance.now() - beganMs)
    }
  }

  async #attempt<Result>(step: ReadStep<Result>, missing: Missing): Promise<Result> {
    for (let loadCount = 0; loadCount < LOADS_MAX; loadCount += 1) {
      const [load] = await Promise.allSettled(missing.isEmpty ? [] : [this.#load(missing)])
      this.#retryPolicy.assertOpen()
      missing.clear()
      // Also after a failed load: its file may have expired, and then nothing is missing.
      const result = step(missing)
      if (missing.isEmpty) return result
      if (load?.status === 'rejected') throw load.reason
    }
    throw new StoreError('STORE_NOT_READY', 'data from the disk does not stay in memory')
  }
}

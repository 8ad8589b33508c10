/** The results of `stats()`. Counts only rise, so any number of readers can compute rates. */

/** Totals of a producer since its start. */
export interface ProducerStats {
  /** Messages whose send has succeeded, with any status or one-way. */
  readonly sentCount: number
  /** Messages whose send has failed. A call with an invalid message or option does not count. */
  readonly failedCount: number
  /** Attempts after the first one of a send or batch. */
  readonly retryCount: number
  /** Time from the start of each send or batch to its result or failure, with its retries. It
   *  excludes the wait for `autoBatch`. */
  readonly latency: DurationStats
}

/** Totals of a consumer since its start. Each delivery of a message counts. */
export interface ConsumerStats {
  /** Messages for which the listener has succeeded, or that `poll` or `receive` has returned. */
  readonly consumedCount: number
  /** Messages for which the listener has failed or timed out, or whose body was unreadable. Always
   *  0 without a listener. */
  readonly failedCount: number
  /** Pull and pop requests that have failed, for example because their broker was down. */
  readonly failedPullCount: number
  /** Duration of each call of the listener, with its hooks. */
  readonly listenerTime: DurationStats
}

/** Histogram of durations. */
export interface DurationStats {
  /** Number of durations. */
  readonly count: number
  /** Their sum, in milliseconds. */
  readonly sumMs: number
  /** Cumulative counts of the durations up to 1, 2.5, 5, 10 … 60000 ms, and up to `Infinity`. */
  readonly buckets: readonly { readonly maxMs: number; readonly count: number }[]
}

const BOUNDS_MS = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1e3, 2.5e3, 5e3, 1e4, 6e4, Infinity]

export class ClientCounters {
  succeededCount = 0
  failedCount = 0
  retryCount = 0
  #sumMs = 0
  readonly #counts = BOUNDS_MS.map(() => 0)

  /** Records a send, or a call of the listener. */
  record(messageCount: number, isSuccess: boolean, ms: number): void {
    if (isSuccess) this.succeededCount += messageCount
    else this.failedCount += messageCount
    let index = 0
    while (ms > BOUNDS_MS[index]!) index += 1
    this.#counts[index]! += 1
    this.#sumMs += ms
  }

  ofProducer(): ProducerStats {
    const { failedCount, retryCount, succeededCount } = this
    return { sentCount: succeededCount, failedCount, retryCount, latency: this.#durations() }
  }

  ofConsumer(failedPullCount: number): ConsumerStats {
    const { failedCount, succeededCount } = this
    return {
      consumedCount: succeededCount,
      failedCount,
      failedPullCount,
      listenerTime: this.#durations(),
    }
  }

  #durations(): DurationStats {
    let count = 0
    const buckets = BOUNDS_MS.map((maxMs, index) => {
      count += this.#counts[index]!
      return { maxMs, count }
    })
    return { count, sumMs: this.#sumMs, buckets }
  }
}

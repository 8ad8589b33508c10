const SECOND_MS = 1000

/** Counts times by ranges, from the start on. */
export class TimeHistogram {
  readonly #boundsMs: readonly number[]
  /** One more than there are bounds: the last range has no end. */
  readonly #counts: Float64Array
  sumSeconds = 0

  constructor(boundsSeconds: readonly number[]) {
    this.#boundsMs = boundsSeconds.map((seconds) => seconds * SECOND_MS)
    this.#counts = new Float64Array(boundsSeconds.length + 1)
  }

  /** Counts `times` events that took `elapsedMs` each. */
  record(elapsedMs: number, times: number): void {
    const bounds = this.#boundsMs
    let range = 0
    while (range < bounds.length && elapsedMs > bounds[range]!) range += 1
    this.#counts[range]! += times
    this.sumSeconds += (elapsedMs * times) / SECOND_MS
  }

  /** Calls `take` for each bound with the number of events up to it, and then with that of all. */
  cumulate(take: (count: number) => void): number {
    let total = 0
    for (const count of this.#counts) {
      total += count
      take(total)
    }
    return total
  }

  /** The cumulative counts by upper bound in milliseconds: `0.1=17,0.2=20,…,Infinity=21`. */
  text(): string {
    const buckets: string[] = []
    this.cumulate((count) => {
      buckets.push(`${this.#boundsMs[buckets.length] ?? Number.POSITIVE_INFINITY}=${count}`)
    })
    return buckets.join(',')
  }
}

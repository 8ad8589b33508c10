import { SECOND_MS } from './units.ts'

/** Upper bounds of the ranges. One more range has no end. */
export const TIME_BOUNDS_SECONDS = [
  0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5,
] as const
const BOUNDS_MS = TIME_BOUNDS_SECONDS.map((seconds) => seconds * SECOND_MS)
const RANGE_COUNT = BOUNDS_MS.length + 1
export const HISTOGRAM_BYTES = (RANGE_COUNT + 1) * Float64Array.BYTES_PER_ELEMENT

/** Counts times by ranges, from the start on. */
export class TimeHistogram {
  readonly #counts: Float64Array
  readonly #sumSeconds: Float64Array

  /** @param memory if it is shared, one thread may record while others read */
  constructor(memory: ArrayBufferLike = new ArrayBuffer(HISTOGRAM_BYTES), start = 0) {
    this.#counts = new Float64Array(memory, start, RANGE_COUNT)
    this.#sumSeconds = new Float64Array(memory, start + this.#counts.byteLength, 1)
  }

  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count)
  }

  get sumSeconds(): number {
    return this.#sumSeconds[0]!
  }

  /** Counts `times` events that took `elapsedMs` each. */
  record(elapsedMs: number, times = 1): void {
    let range = 0
    while (range < BOUNDS_MS.length && elapsedMs > BOUNDS_MS[range]!) range += 1
    this.#counts[range]! += times
    this.#sumSeconds[0]! += (elapsedMs * times) / SECOND_MS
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
      buckets.push(`${BOUNDS_MS[buckets.length] ?? Number.POSITIVE_INFINITY}=${count}`)
    })
    return buckets.join(',')
  }
}

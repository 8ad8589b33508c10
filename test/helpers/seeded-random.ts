import { firstSeed } from './rotation.ts'

/**
 * Random number generator (mulberry32) that returns the same numbers for the same seed. Tests put
 * the seed into their failure messages, so that a failed run can be repeated.
 */
export class SeededRandom {
  readonly seed: number
  #state: number

  /** @param seed @default {@link firstSeed} */
  constructor(seed: number = firstSeed()) {
    this.seed = seed
    this.#state = seed
  }

  /** An integer from 0 to `limit - 1`. */
  below(limit: number): number {
    this.#state = (this.#state + 0x6d2b_79f5) | 0
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000) * limit)
  }

  /** A buffer of random bytes. */
  bytes(count: number): Buffer {
    const buffer = Buffer.alloc(count)
    for (let index = 0; index < count; index++) buffer[index] = this.below(0x100)
    return buffer
  }

  /** One of `values`. */
  pick<T>(values: readonly T[]): T {
    return values[this.below(values.length)]!
  }
}

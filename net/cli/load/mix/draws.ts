/** A value, and how often it is drawn relative to the others in its list. */
export type Weighted<T> = readonly [weight: number, value: T]

const UINT32_RANGE = 2 ** 32

/** Random values that depend only on the seed (mulberry32). */
export class Draws {
  #state: number

  constructor(seed: number) {
    this.#state = seed | 0
  }

  /** A number from 0 up to, but not including, 1. */
  fraction(): number {
    this.#state = (this.#state + 0x6d2b_79f5) | 0
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / UINT32_RANGE
  }

  /** An integer in `min..max`, both included. */
  between(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1))
  }

  /** A number of the standard normal distribution (Box-Muller). */
  normal(): number {
    const radius = Math.sqrt(-2 * Math.log(1 - this.fraction()))
    return radius * Math.cos(2 * Math.PI * this.fraction())
  }

  pick<T>(values: ArrayLike<T>): T {
    return values[this.between(0, values.length - 1)]!
  }

  weighted<T>(choices: readonly Weighted<T>[]): T {
    return choices[this.weightedIndex(choices)]![1]
  }

  /** `count` different values. */
  several<T>(choices: readonly Weighted<T>[], count: number): T[] {
    const left = [...choices]
    return Array.from({ length: count }, () => left.splice(this.weightedIndex(left), 1)[0]![1])
  }

  weightedIndex(choices: readonly Weighted<unknown>[]): number {
    let rest = this.fraction() * choices.reduce((sum, choice) => sum + choice[0], 0)
    for (let index = 0; index < choices.length - 1; index++) {
      rest -= choices[index]![0]
      if (rest < 0) return index
    }
    return choices.length - 1
  }

  /** `count` decimal digits, the first of which is not 0. */
  digits(count: number): string {
    return this.#text('123456789', 1) + this.#text('0123456789', count - 1)
  }

  hex(count: number): string {
    return this.#text('0123456789abcdef', count)
  }

  #text(alphabet: string, count: number): string {
    let text = ''
    for (let index = 0; index < count; index++) text += this.pick(alphabet)
    return text
  }
}

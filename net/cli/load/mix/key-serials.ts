/** Digits of the serial number at the end of each key. */
export const SERIAL_DIGITS = 9
const SERIAL_FIRST = 10 ** (SERIAL_DIGITS - 1)
const SERIAL_COUNT = 9 * SERIAL_FIRST
const SERIALS_PER_MS = 1000

/**
 * Numbers that make each key of a load a new one, so that it takes another slot of the index. They
 * start from the clock, so a run does not repeat the keys of the run before.
 */
export class KeySerials {
  #count: number

  /** @param share part of the range of numbers to skip, so that processes use different ones */
  constructor(nowMs: number, share = 0) {
    this.#count = ((nowMs * SERIALS_PER_MS + share * SERIAL_COUNT) % SERIAL_COUNT) | 0
  }

  next(): number {
    this.#count = this.#count + 1 === SERIAL_COUNT ? 0 : this.#count + 1
    return SERIAL_FIRST + this.#count
  }
}

/** The value of the property KEYS, with `mark` in the place of each digit of the serial numbers. */
export function keysText(prefixes: readonly string[], mark: string): string {
  return prefixes.map((prefix) => prefix + mark.repeat(SERIAL_DIGITS)).join(' ')
}

/** Refused requests, by the name that they were for and by response code. */
export class FailureCounts {
  readonly #isKnown: (name: string) => boolean
  readonly #counts = new Map<string, Map<number, number>>()
  total = 0

  /** @param isKnown other names count as '', since clients can invent any number of them */
  constructor(isKnown: (name: string) => boolean) {
    this.#isKnown = isKnown
  }

  count(name: string, responseCode: number, times = 1): void {
    this.total += times
    const known = this.#isKnown(name) ? name : ''
    const codes = this.#counts.getOrInsertComputed(known, () => new Map())
    codes.set(responseCode, (codes.get(responseCode) ?? 0) + times)
  }

  forget(name: string): void {
    this.#counts.delete(name)
  }

  *entries(): Generator<readonly [name: string, responseCode: number, count: number]> {
    for (const [name, codes] of this.#counts) {
      for (const [code, count] of codes) yield [name, code, count]
    }
  }
}

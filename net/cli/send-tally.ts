/** The number of a message in the input, and its name for people: `line 17`. */
export interface Place {
  readonly number: number
  readonly name: string
}

interface Failure {
  readonly place: Place
  readonly error: unknown
}

/** Counts what was sent, so that the user can continue later without a gap. */
export class SendTally {
  sentCount = 0
  /** The last message whose send has begun. */
  #last: Place | undefined
  readonly #failures: Failure[] = []

  begin(place: Place): void {
    this.#last = place
  }

  succeed(): void {
    this.sentCount += 1
  }

  fail(place: Place, error: unknown): void {
    this.#failures.push({ place, error })
    this.#failures.sort((left, right) => left.place.number - right.place.number)
  }

  get firstFailure(): Failure | undefined {
    return this.#failures[0]
  }

  /** `, all up to line 48 but 17, 20-22`: the lines to continue with. */
  progress(): string {
    if (this.#last === undefined || this.sentCount === 0) return ''
    const missing = rangesOf(this.#failures.map(({ place }) => place.number))
    return `, all up to ${this.#last.name}${missing === '' ? '' : ` but ${missing}`}`
  }
}

/** `17, 20-22` for sorted numbers. */
function rangesOf(numbers: readonly number[]): string {
  const ranges: [first: number, last: number][] = []
  for (const number of numbers) {
    const range = ranges.at(-1)
    if (range !== undefined && range[1] === number - 1) range[1] = number
    else ranges.push([number, number])
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(', ')
}

import { ClientError } from '../client/message/client-error.ts'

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
  /** The last message that is stored. */
  #last: Place | undefined
  readonly #failures: Failure[] = []

  succeed(place: Place): void {
    this.sentCount += 1
    if (place.number > (this.#last?.number ?? 0)) this.#last = place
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
    const open = this.#failures.filter(
      ({ error }) => error instanceof ClientError && error.mayBeStored,
    )
    const doubt = open.length === 0 ? '' : `; perhaps stored all the same: ${rangesOf(open)}`
    const last = this.#last
    if (last === undefined) return doubt
    const missing = rangesOf(this.#failures.filter(({ place }) => place.number < last.number))
    return `, all up to ${last.name}${missing === '' ? '' : ` but ${missing}`}${doubt}`
  }
}

/** `17, 20-22` for sorted failures. */
function rangesOf(failures: readonly Failure[]): string {
  const ranges: [first: number, last: number][] = []
  for (const { number } of failures.map(({ place }) => place)) {
    const range = ranges.at(-1)
    if (range !== undefined && range[1] === number - 1) range[1] = number
    else ranges.push([number, number])
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(', ')
}

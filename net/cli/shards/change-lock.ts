import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'

/** Lets one request at a time change the shared tables, in the order of their arrival. */
export class ChangeLock<Owner> {
  readonly #limitMs: number
  /** The first one has its turn. */
  #queue: { readonly owner: Owner; readonly turn: number; readonly begin: () => void }[] = []
  #timer: NodeJS.Timeout | undefined
  #count = 0

  /** @param limitMs a turn ends after this time, so that a shard that hangs holds up no others */
  constructor(limitMs: number) {
    this.#limitMs = limitMs
  }

  /** Resolves with the number of the turn when it begins; never if its owner leaves before. */
  take(owner: Owner): Promise<number> {
    this.#count += 1
    const turn = this.#count
    return new Promise((resolve) => {
      if (this.#queue.push({ owner, turn, begin: () => resolve(turn) }) === 1) this.#beginFirst()
    })
  }

  isCurrent(turn: number | undefined): boolean {
    return turn !== undefined && this.#queue[0]?.turn === turn
  }

  end(turn: number): void {
    if (!this.isCurrent(turn)) return
    this.#queue.shift()
    this.#beginFirst()
  }

  /** Ends all turns of an owner, also those that have not begun. */
  leave(owner: Owner): void {
    const [first] = this.#queue
    this.#queue = this.#queue.filter((waiting) => waiting.owner !== owner)
    if (this.#queue[0] !== first) this.#beginFirst()
  }

  #beginFirst(): void {
    clearTimeout(this.#timer)
    const [first] = this.#queue
    if (first === undefined) return
    this.#timer = setTimeout(() => this.end(first.turn), this.#limitMs).unref()
    first.begin()
  }
}

import type { Store } from '../../../workers/store/store.ts'
import type { Durability } from '../base/durability.ts'
import type { DelayOffsets } from './delay-offsets.ts'

export interface DeliveredOffsetsParts {
  readonly store: Pick<Store, 'log'>
  readonly durability: Pick<Durability, 'irrevocableOffset' | 'onChange'>
  readonly offsets: DelayOffsets
}

/**
 * Enters how far the levels are delivered into the table, once no election can take the delivered
 * messages away. Otherwise the next master would skip messages whose deliveries it lacks.
 */
export class DeliveredOffsets {
  readonly #parts: DeliveredOffsetsParts
  /** Offsets by level that wait until the log is irrevocable up to {@link #waitingUntil}. */
  #waiting = new Map<number, number>()
  #waitingUntil = 0
  /**
   * Later offsets. They wait next, so that steady deliveries do not postpone the first for ever.
   */
  #later = new Map<number, number>()

  constructor(parts: DeliveredOffsetsParts) {
    this.#parts = parts
    parts.durability.onChange(() => this.#release())
  }

  /** The messages of a level are delivered and written up to a queue offset. */
  note(level: number, offset: number): void {
    const { durability, offsets } = this.#parts
    const isAlone = durability.irrevocableOffset === Number.POSITIVE_INFINITY
    if (isAlone) offsets.set(level, offset)
    else {
      this.#later.set(level, offset)
      this.#release()
    }
  }

  #release(): void {
    const { store, durability, offsets } = this.#parts
    while (this.#waiting.size + this.#later.size > 0) {
      if (this.#waiting.size > 0 && durability.irrevocableOffset < this.#waitingUntil) return
      for (const [level, offset] of this.#waiting) offsets.set(level, offset)
      this.#waiting = this.#later
      this.#waitingUntil = store.log.writtenOffset
      this.#later = new Map()
    }
  }
}

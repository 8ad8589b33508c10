import { nextTurn } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'

/** One request reads about this much, and then says where the next one goes on. */
const REQUEST_BYTES = 4 * MIB
/** Other work gets its turn after this much. */
const TICK_BYTES = 32 * KIB
/** Even an empty message takes time to read. */
const MESSAGE_BYTES_MIN = 256

/** Limits the work of a request that looks at many messages. */
export class ReadBudget {
  #bytesLeft = REQUEST_BYTES
  #tickBytesLeft = TICK_BYTES

  get isSpent(): boolean {
    return this.#bytesLeft <= 0
  }

  /** Counts a message that was read. */
  spendMessage(bytes: number): Promise<void> | undefined {
    return this.spend(Math.max(bytes, MESSAGE_BYTES_MIN))
  }

  /** @returns a promise when other work has to get its turn first */
  spend(bytes: number): Promise<void> | undefined {
    this.#bytesLeft -= bytes
    this.#tickBytesLeft -= bytes
    if (this.#tickBytesLeft > 0) return undefined
    this.#tickBytesLeft = TICK_BYTES
    return nextTurn()
  }
}

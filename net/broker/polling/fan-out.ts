/**
 * Wakes the members of broadcasting groups in turns. One message may be for thousands of them: all
 * at once, they would block the event loop for a second, and each would hold a copy of the message.
 */
import { setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { type Line, wake } from './poll.ts'

/** The responses of a turn are in the port's budget before the next one begins. */
export const TURN_LINES_MAX = 16
const CONGESTED_PAUSE_MS = 10

export class FanOut {
  /** In the order in which they are woken. */
  readonly #lines = new Set<Line>()
  #isScheduled = false

  add(line: Line): void {
    if (line.polls.size === 0) return
    this.#lines.add(line)
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(() => this.#takeTurn())
  }

  #takeTurn(): void {
    let countLeft = TURN_LINES_MAX
    for (const line of this.#lines) {
      if (line.polls.first?.isCongested() === true) {
        setTimeout(() => this.#takeTurn(), CONGESTED_PAUSE_MS).unref()
        return
      }
      if (countLeft-- === 0) {
        setImmediate(() => this.#takeTurn())
        return
      }
      this.#lines.delete(line)
      wake(line)
    }
    this.#isScheduled = false
  }
}

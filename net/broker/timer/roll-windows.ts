/**
 * A message that is due later than the roll window is stored again in between. A slave has to
 * choose the same slot for that as its master, or a failover would lose or double the message. So
 * the window of each part of the timer topic is replicated: it depends on settings, which can
 * change.
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { rolledSlotMs, type TimedMessage } from '../../../engine/timer/timer-slots.ts'

/**
 * Other brokers begin the window when they enter a message, a moment after its store time. With an
 * unknown window, a later slot at worst doubles a message.
 */
const UNKNOWN_MARGIN_MS = 5 * SECOND_MS

export interface RollWindow {
  /** It applies to the messages of the timer topic from here on. */
  readonly queueOffset: number
  readonly rollMs: number
}

export class RollWindows {
  readonly #ownRollMs: () => number
  /** Ascending by queue offset. */
  #windows: readonly RollWindow[] = []

  /** @param ownRollMs the window by this broker's settings */
  constructor(ownRollMs: () => number) {
    this.#ownRollMs = ownRollMs
  }

  /** Those that apply from a queue offset on. */
  from(queueOffset: number): RollWindow[] {
    return this.#windows.filter((_, at) => {
      return (this.#windows[at + 1]?.queueOffset ?? Number.POSITIVE_INFINITY) > queueOffset
    })
  }

  adopt(windows: readonly RollWindow[]): void {
    this.#windows = windows
  }

  /** This broker chooses the slots from a queue offset on. */
  decideFrom(queueOffset: number): void {
    const rollMs = this.#ownRollMs()
    const last = this.#windows.at(-1)
    if (last?.rollMs === rollMs && last.queueOffset <= queueOffset) return
    const earlier = this.#windows.filter((window) => window.queueOffset < queueOffset)
    this.#windows = [...earlier, { queueOffset, rollMs }]
  }

  /** The slot of a message, or the earlier one in which it is stored again. */
  slotMsOf(message: Readonly<TimedMessage>, queueOffset: number): number {
    for (let at = this.#windows.length - 1; at >= 0; at -= 1) {
      const window = this.#windows[at]!
      if (window.queueOffset <= queueOffset) return rolledSlotMs(message, window.rollMs)
    }
    return Math.min(message.slotMs, rolledSlotMs(message, this.#ownRollMs()) + UNKNOWN_MARGIN_MS)
  }
}

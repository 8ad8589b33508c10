/**
 * Reads the entries of the wheel in the order of their slots, to list them. Those of one slot come
 * newest first. Entries that are added behind the scan's place meanwhile are left out.
 */

import { SECOND_MS } from '../base/units.ts'
import type { MissingFiles } from '../file/cold-range.ts'
import { createTimerRecord, createTimerSlot } from '../format/timer-format.ts'
import type { TimerFiles } from './timer-files.ts'

/** The first entry of a slot has none before it. */
const NO_POSITION = -1

/** Where a scan goes on. */
export interface WheelPlace {
  /** Second of the slot. */
  readonly second: number
  /** Position of the next entry in the timer log; undefined to begin the slot. */
  readonly position?: number | undefined
}

export class WheelScan {
  readonly record = createTimerRecord()
  /** Where {@link record} is in the timer log. */
  recordPosition = NO_POSITION
  readonly #files: TimerFiles
  readonly #slot = createTimerSlot()
  #second: number
  #position: number | undefined

  constructor(files: TimerFiles, { second, position }: WheelPlace) {
    this.#files = files
    this.#second = second
    this.#position = position
  }

  /** The place after the last entry. */
  get place(): WheelPlace {
    if (this.#position === NO_POSITION) return { second: this.#second + 1 }
    return { second: this.#second, position: this.#position }
  }

  /**
   * Reads the next entry into {@link record}.
   * @returns false when there is none; undefined when it is not in memory, see `missing`
   */
  next(missing?: MissingFiles): boolean | undefined {
    const { log, wheel } = this.#files
    const { record } = this
    for (;;) {
      if (this.#position === undefined) {
        const second = wheel.nextUsed(this.#second)
        if (second === undefined) return false
        this.#second = second
        wheel.get(second, this.#slot)
        this.#position = this.#slot.last
      }
      const isRead = this.#position !== NO_POSITION && log.read(this.#position, record, missing)
      if (isRead === undefined) return undefined
      if (isRead && record.slotMs === this.#second * SECOND_MS) {
        this.recordPosition = this.#position
        this.#position = record.before
        return true
      }
      this.#second += 1
      this.#position = undefined
    }
  }
}

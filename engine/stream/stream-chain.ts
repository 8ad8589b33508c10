/**
 * The units of a stream form a chain from its newest event back to its oldest. Every 16th event is
 * a milestone. The second link of other units leads to the milestone before them, and that of a
 * milestone to an earlier one, as in a skew-binary random-access list (Myers, 1983):
 *
 *     milestone   0 ◀─ 1 ◀─ 2    3 ◀─ 4 ◀─ 5    6    7 ◀─ 8
 *                 ◀──────────────┘◀─────────────┘    │
 *                 ◀──────────────────────────────────┘
 *
 * A seek takes O(log n) reads. An append reads nothing, except two units for every 32 events.
 */
import type { ColdRange } from '../file/cold-range.ts'
import type { StreamState } from './stream-table.ts'
import { createUnit, type UnitLog } from './unit-log.ts'

const MILESTONE_EVENTS = 16

const unit = createUnit()

export function isMilestone(offset: number): boolean {
  return offset % MILESTONE_EVENTS === 0
}

/**
 * The second link for the next event of a stream; 0 when its target was deleted.
 * @throws as {@link UnitLog.read}
 */
export function skipLinkOf(units: UnitLog, id: number, state: StreamState): number {
  const { next, first } = state
  if (!isMilestone(next)) return state.milestone
  const target = skipTargetOf(next)
  if (target < first) return 0
  let number = state.milestone
  for (let at = next - MILESTONE_EVENTS; at > target && number > 0; at = skipTargetOf(at)) {
    number = units.read(number, id, at, unit).skip
  }
  return number
}

/** The offset of the event to which the second link of an event leads. */
function skipTargetOf(offset: number): number {
  if (!isMilestone(offset)) return offset - (offset % MILESTONE_EVENTS)
  // The smallest term of the milestone's number, as a sum of numbers 2^k - 1.
  let rest = offset / MILESTONE_EVENTS
  let term = 1
  while (2 * term + 1 <= rest) term = 2 * term + 1
  while (rest > term) {
    rest -= term
    while (term > rest) term = (term - 1) / 2
  }
  return offset - term * MILESTONE_EVENTS
}

/** Finds the records of the events from `from` up to `to`, of which none may be deleted. */
export class ChainWalk {
  readonly from: number
  /** In ascending order. Complete when {@link step} has returned true. */
  readonly physicalOffsets: number[]
  readonly sizes: number[]
  readonly #units: UnitLog
  readonly #id: number
  readonly #last: number
  /** The next unit to read, and its event. */
  #number: number
  #offset: number
  /** The last unit that was on the disk. It is read in any case next, so the walk gets on. */
  #coldNumber = -1

  constructor(units: UnitLog, id: number, state: StreamState, from: number, to: number) {
    this.from = from
    this.physicalOffsets = new Array<number>(to - from)
    this.sizes = new Array<number>(to - from)
    this.#units = units
    this.#id = id
    this.#last = to - 1
    this.#number = state.head
    this.#offset = to > from ? state.next - 1 : from - 1
  }

  /**
   * Continues up to the next read that may have waited for the disk.
   * @param cold gets the range to load before the next step. @default this one waits for it
   * @returns whether the walk is complete
   * @throws as {@link UnitLog.read}
   */
  step(cold?: ColdRange[]): boolean {
    const units = this.#units
    const { readCount } = units.files
    const { from } = this
    while (this.#offset >= from && units.files.readCount === readCount) {
      const offset = this.#offset
      const number = this.#number
      const mayMiss = number !== this.#coldNumber
      if (!units.tryRead(number, this.#id, offset, unit, mayMiss ? cold : undefined)) {
        this.#coldNumber = number
        return false
      }
      if (offset <= this.#last) {
        this.physicalOffsets[offset - from] = unit.physicalOffset
        this.sizes[offset - from] = unit.recordBytes
      }
      const target = offset > this.#last && unit.skip > 0 ? skipTargetOf(offset) : -1
      const isSkipping = target >= this.#last
      this.#number = isSkipping ? unit.skip : unit.previous
      this.#offset = isSkipping ? target : offset - 1
    }
    return this.#offset < from
  }
}

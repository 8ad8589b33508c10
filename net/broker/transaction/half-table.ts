/**
 * The half messages from the oldest undecided one on, in typed arrays that work as a ring, by their
 * queue offsets:
 *
 *   half topic:   decided …………… | undecided | decided | undecided | ……… |
 *                                ^start                                ^end
 *
 * A decision stays in the table until `start` passes it. So a second decision has no effect, and
 * nobody is asked about a decided message.
 */
import { assert } from '../../../engine/base/assert.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'

const CAPACITY_MIN = 1024

/** The state of a half message. */
export const HalfState = {
  /** The message was stored before the start, and its record was not read yet. */
  UNREAD: 0,
  /** It waits for commit or rollback. */
  OPEN: 1,
  /** It is decided, but that is not written yet. */
  ENDING: 2,
  /** It was committed, rolled back or moved. */
  ENDED: 3,
} as const
export type HalfState = (typeof HalfState)[keyof typeof HalfState]

/** What the table knows of an open half message. */
export interface OpenHalf {
  readonly physicalOffset: number
  readonly storedMs: number
  /** When to ask its producer, by `performance.now()`. */
  readonly dueMs: number
  /** Number of its producer group, see `ProducerGroups`. */
  readonly group: number
}

/** One array for each field: 31 bytes a message. */
class Columns {
  readonly physicalOffsets: Float64Array
  readonly dueMs: Float64Array
  readonly storedSeconds: Uint32Array
  readonly groups: Int32Array
  readonly questionCounts: Uint16Array
  readonly unknownSeconds: Uint32Array
  readonly states: Uint8Array

  constructor(capacity: number) {
    this.physicalOffsets = new Float64Array(capacity)
    this.dueMs = new Float64Array(capacity)
    this.storedSeconds = new Uint32Array(capacity)
    this.groups = new Int32Array(capacity)
    this.questionCounts = new Uint16Array(capacity)
    this.unknownSeconds = new Uint32Array(capacity)
    this.states = new Uint8Array(capacity)
  }

  copy(at: number, source: Columns, sourceAt: number): void {
    this.physicalOffsets[at] = source.physicalOffsets[sourceAt]!
    this.dueMs[at] = source.dueMs[sourceAt]!
    this.storedSeconds[at] = source.storedSeconds[sourceAt]!
    this.groups[at] = source.groups[sourceAt]!
    this.questionCounts[at] = source.questionCounts[sourceAt]!
    this.unknownSeconds[at] = source.unknownSeconds[sourceAt]!
    this.states[at] = source.states[sourceAt]!
  }
}

export class HalfTable {
  #start: number
  #end: number
  /** A power of two. */
  #capacity = CAPACITY_MIN
  #columns = new Columns(CAPACITY_MIN)
  #undecidedCount: number

  /** Begins with unread messages. @param end queue offset of the next half message */
  constructor(start: number, end: number) {
    assert(start <= end, 'the table starts within the queue')
    this.#start = start
    this.#end = start
    this.#undecidedCount = 0
    this.extendTo(end)
  }

  /** Queue offset of the oldest undecided message; {@link end} when there is none. */
  get start(): number {
    return this.#start
  }

  get end(): number {
    return this.#end
  }

  /** Number of messages that are neither committed nor rolled back. */
  get undecidedCount(): number {
    return this.#undecidedCount
  }

  /** The state of a message. All messages before {@link start} are decided. */
  state(offset: number): HalfState {
    if (offset < this.#start) return HalfState.ENDED
    assert(offset < this.#end, 'the half message is in the table')
    return this.#columns.states[this.#at(offset)] as HalfState
  }

  /** Adds a new message, or the record of an unread one. */
  open(offset: number, half: OpenHalf): void {
    this.extendTo(offset + 1)
    const at = this.#at(offset)
    const columns = this.#columns
    assert(columns.states[at] === HalfState.UNREAD, 'a half message is opened once')
    columns.physicalOffsets[at] = half.physicalOffset
    columns.storedSeconds[at] = Math.floor(half.storedMs / SECOND_MS)
    columns.dueMs[at] = half.dueMs
    columns.groups[at] = half.group
    columns.questionCounts[at] = 0
    columns.unknownSeconds[at] = 0
    columns.states[at] = HalfState.OPEN
  }

  /** Adds unread messages up to a queue offset. */
  extendTo(end: number): void {
    if (end <= this.#end) return
    if (end - this.#start > this.#capacity) this.#grow(end - this.#start)
    for (; this.#end < end; this.#end += 1) {
      this.#columns.states[this.#at(this.#end)] = HalfState.UNREAD
      this.#undecidedCount += 1
    }
  }

  /** An open message is decided. {@link ended} or {@link reopen} follows. */
  ending(offset: number): void {
    assert(this.state(offset) === HalfState.OPEN, 'a half message is decided once')
    this.#columns.states[this.#at(offset)] = HalfState.ENDING
  }

  /** The decision about a message is written. */
  ended(offset: number): void {
    if (this.state(offset) === HalfState.ENDED) return
    this.#columns.states[this.#at(offset)] = HalfState.ENDED
    this.#undecidedCount -= 1
    while (this.#start < this.#end && this.state(this.#start) === HalfState.ENDED) {
      this.#start += 1
    }
  }

  /** A decision was lost: the producer is asked at `dueMs`, by `performance.now()`. */
  reopen(offset: number, dueMs: number): void {
    const at = this.#at(offset)
    this.#columns.states[at] = HalfState.OPEN
    this.#columns.dueMs[at] = dueMs
  }

  /** Removes the messages from an offset on, because the log took them back. */
  truncate(end: number): void {
    while (this.#end > Math.max(end, this.#start)) {
      this.#end -= 1
      const at = this.#at(this.#end)
      if (this.#columns.states[at] !== HalfState.ENDED) this.#undecidedCount -= 1
    }
  }

  physicalOffsetOf(offset: number): number {
    return this.#columns.physicalOffsets[this.#at(offset)]!
  }

  /** When the message was stored, in ms since 1970, rounded down to seconds. */
  storedMsOf(offset: number): number {
    return this.#columns.storedSeconds[this.#at(offset)]! * SECOND_MS
  }

  /** When to ask the producer of the message, by `performance.now()`. */
  dueMsOf(offset: number): number {
    return this.#columns.dueMs[this.#at(offset)]!
  }

  groupOf(offset: number): number {
    return this.#columns.groups[this.#at(offset)]!
  }

  /** Number of questions that went out about the message. */
  questionCountOf(offset: number): number {
    return this.#columns.questionCounts[this.#at(offset)]!
  }

  /** Sets the time of the next question, by `performance.now()`. */
  postpone(offset: number, dueMs: number): void {
    this.#columns.dueMs[this.#at(offset)] = dueMs
  }

  countQuestion(offset: number): void {
    const at = this.#at(offset)
    this.#columns.questionCounts[at] = this.#columns.questionCounts[at]! + 1
  }

  /** A producer answered that it does not know yet how the transaction ends. */
  noteUnknown(offset: number, nowMs: number): void {
    this.#columns.unknownSeconds[this.#at(offset)] = Math.floor(nowMs / SECOND_MS)
  }

  /** When {@link noteUnknown} was last called, in ms since 1970; 0 for never. */
  unknownMsOf(offset: number): number {
    return this.#columns.unknownSeconds[this.#at(offset)]! * SECOND_MS
  }

  #at(offset: number): number {
    return offset % this.#capacity
  }

  #grow(count: number): void {
    let capacity = this.#capacity
    while (capacity < count) capacity *= 2
    const columns = new Columns(capacity)
    for (let offset = this.#start; offset < this.#end; offset += 1) {
      columns.copy(offset % capacity, this.#columns, this.#at(offset))
    }
    this.#columns = columns
    this.#capacity = capacity
  }
}

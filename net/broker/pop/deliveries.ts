/**
 * The messages of one queue that a group has popped and not acknowledged. Each is a row of four
 * numbers in one typed array, 32 bytes, in the order of the queue:
 *
 *     queue offset │ pop time │ due time │ state, or ENDED
 *     state = attempts × 64 + abandoned count × 16 + POSTPONED + PREFETCHED + MOVING + SUSPENDED
 *
 * An ended row stays as a gap until the array is rebuilt. Each block of rows has a lower bound of
 * its due times, so a search for due rows skips nearly all of them.
 */
import { assert } from '../../../engine/base/assert.ts'

const OFFSET = 0
const POP_TIME = 1
const DUE_TIME = 2
const STATE = 3
const ROW_LENGTH = 4

const ENDED = -1
const SUSPENDED = 1
const MOVING = 2
const PREFETCHED = 4
const POSTPONED = 8
const ABANDONED = 16
const ATTEMPT = 64

const BLOCK_ROWS = 64
/** V8 keeps up to 64 bytes in its heap, which is much cheaper. Many lite topics need no more. */
const FIRST_ROWS = 2
const ROWS_MIN = 16
/** An empty array of up to this many rows is kept for the next messages. */
const IDLE_ROWS_MAX = 1024
const GROWTH = 1.5
const NEVER = Number.POSITIVE_INFINITY
const NO_NUMBERS = new Float64Array(0)

/** The result of {@link Deliveries.find} for a message that is not in flight. */
export const NO_ROW = -1

export interface Delivery {
  readonly queueOffset: number
  readonly popTimeMs: number
  /** When the message becomes visible again. */
  readonly dueMs: number
  /** Failed attempts from this place in the queue. Only orderly messages have any. */
  readonly attempts: number
  /** How often in a row push consumers have abandoned the message, 0 to 3: see `attempts.ts`. */
  readonly abandonedCount: number
  /** A push consumer has the message, and has reported no outcome. */
  readonly isPrefetched: boolean
  /** Its consumer has changed the invisible time, which is how push consumers report a failure. */
  readonly isPostponed: boolean
  /** This delivery does not count as a failed attempt. */
  readonly isSuspended: boolean
}

/** Row numbers are valid until the next {@link add}. */
export class Deliveries {
  count = 0
  postponedCount = 0
  #rows: Float64Array = NO_NUMBERS
  #blockDueMs: Float64Array = NO_NUMBERS
  /** The first row that has not ended, and the row after the last. */
  #first = 0
  #end = 0

  /** Offset of the oldest message; undefined without any. */
  get firstOffset(): number | undefined {
    return this.count === 0 ? undefined : this.#get(this.#first, OFFSET)
  }

  /** Appends a message that is behind all others in the queue. */
  add(delivery: Delivery): void {
    const isLast = this.count === 0 || delivery.queueOffset > this.#get(this.#end - 1, OFFSET)
    assert(isLast, 'messages are popped in the order of their queue')
    if (this.#end * ROW_LENGTH === this.#rows.length) this.#rebuild()
    this.#end += 1
    this.count += 1
    this.#write(this.#end - 1, delivery)
  }

  /** The row of a delivery, or {@link NO_ROW}. */
  find(queueOffset: number, popTimeMs: number): number {
    if (this.count === 0) return NO_ROW
    let low = this.#first
    // Offsets grow by at least one per row. Without gaps, the row is exactly this far in.
    let high = Math.min(this.#end - 1, low + queueOffset - this.#get(low, OFFSET))
    for (let row = high; low <= high; row = (low + high) >>> 1) {
      const found = this.#get(row, OFFSET)
      if (found < queueOffset) low = row + 1
      else if (found > queueOffset) high = row - 1
      else return this.#isOpen(row) && this.#get(row, POP_TIME) === popTimeMs ? row : NO_ROW
    }
    return NO_ROW
  }

  at(row: number): Delivery {
    const state = this.#get(row, STATE)
    return {
      queueOffset: this.#get(row, OFFSET),
      popTimeMs: this.#get(row, POP_TIME),
      dueMs: this.#get(row, DUE_TIME),
      attempts: Math.floor(state / ATTEMPT),
      abandonedCount: Math.floor((state % ATTEMPT) / ABANDONED),
      isPrefetched: (state & PREFETCHED) !== 0,
      isPostponed: (state & POSTPONED) !== 0,
      isSuspended: (state & SUSPENDED) !== 0,
    }
  }

  /** Replaces a row, which is no longer moving then. */
  set(row: number, delivery: Delivery): void {
    this.#uncount(row)
    this.#write(row, delivery)
  }

  /** Adds a time, which may be negative, to each due time. */
  shiftDue(shiftMsOf: (delivery: Delivery) => number): void {
    for (let row = this.next(); row !== NO_ROW; row = this.next(row + 1)) {
      this.#rows[row * ROW_LENGTH + DUE_TIME]! += shiftMsOf(this.at(row))
      this.#noteDue(row, this.#get(row, DUE_TIME))
    }
  }

  #uncount(row: number): void {
    if ((this.#get(row, STATE) & POSTPONED) !== 0) this.postponedCount -= 1
  }

  #write(row: number, delivery: Delivery): void {
    const { queueOffset, popTimeMs, dueMs, attempts, abandonedCount, isPostponed } = delivery
    const flags =
      (isPostponed ? POSTPONED : 0) +
      (delivery.isPrefetched ? PREFETCHED : 0) +
      (delivery.isSuspended ? SUSPENDED : 0)
    if (isPostponed) this.postponedCount += 1
    const at = row * ROW_LENGTH
    this.#rows[at + OFFSET] = queueOffset
    this.#rows[at + POP_TIME] = popTimeMs
    this.#rows[at + DUE_TIME] = dueMs
    this.#rows[at + STATE] = attempts * ATTEMPT + abandonedCount * ABANDONED + flags
    this.#noteDue(row, dueMs)
  }

  /** Whether the message is being copied to a retry topic or to the dead letters. */
  isMoving(row: number): boolean {
    return (this.#get(row, STATE) & MOVING) !== 0
  }

  markMoving(row: number): void {
    this.#rows[row * ROW_LENGTH + STATE]! |= MOVING
  }

  remove(row: number): void {
    assert(this.#isOpen(row), 'a delivery ends once')
    this.#uncount(row)
    this.#rows[row * ROW_LENGTH + STATE] = ENDED
    this.count -= 1
    if (this.count === 0) this.clear()
    else while (!this.#isOpen(this.#first)) this.#first += 1
  }

  clear(): void {
    this.count = 0
    this.postponedCount = 0
    this.#first = 0
    this.#end = 0
    if (this.#rows.length <= IDLE_ROWS_MAX * ROW_LENGTH) return
    this.#rows = NO_NUMBERS
    this.#blockDueMs = NO_NUMBERS
  }

  /** The first row from `row` on that has not ended, or {@link NO_ROW}. */
  next(row = 0): number {
    for (let at = Math.max(row, this.#first); at < this.#end; at += 1) {
      if (this.#isOpen(at)) return at
    }
    return NO_ROW
  }

  /**
   * A time before which not all messages are visible; undefined when they are at `nowMs`. Moving
   * messages never become visible.
   */
  hiddenUntilMs(nowMs: number): number | undefined {
    for (let row = this.#end - 1; row >= this.#first; row -= 1) {
      if (!this.#isOpen(row)) continue
      const dueMs = this.isMoving(row) ? NEVER : this.#get(row, DUE_TIME)
      if (dueMs > nowMs) return dueMs
    }
    return undefined
  }

  /**
   * Marks due messages as moving, and appends them to `taken` until it has `countMax`.
   * @returns a time before which no other message is due
   */
  takeDue(nowMs: number, taken: Delivery[], countMax: number): number {
    let nextMs = NEVER
    const firstBlock = Math.floor(this.#first / BLOCK_ROWS)
    for (let block = firstBlock; block * BLOCK_ROWS < this.#end; block += 1) {
      if (this.#blockDueMs[block]! <= nowMs && taken.length < countMax) {
        this.#blockDueMs[block] = this.#takeDueOfBlock(block, nowMs, taken, countMax)
      }
      nextMs = Math.min(nextMs, this.#blockDueMs[block]!)
    }
    return nextMs
  }

  #takeDueOfBlock(block: number, nowMs: number, taken: Delivery[], countMax: number): number {
    let nextMs = NEVER
    const end = Math.min(this.#end, (block + 1) * BLOCK_ROWS)
    for (let row = block * BLOCK_ROWS; row < end; row += 1) {
      if (!this.#isOpen(row) || this.isMoving(row)) continue
      const dueMs = this.#get(row, DUE_TIME)
      if (dueMs <= nowMs && taken.length < countMax) {
        taken.push(this.at(row))
        this.markMoving(row)
      } else {
        nextMs = Math.min(nextMs, dueMs)
      }
    }
    return nextMs
  }

  /** Copies the rows that have not ended into an array with room for more. */
  #rebuild(): void {
    const old = this.#rows
    const oldEnd = this.#end * ROW_LENGTH
    const rowCount = Math.max(
      old.length === 0 ? FIRST_ROWS : ROWS_MIN,
      Math.ceil(this.count * GROWTH),
    )
    this.#rows = new Float64Array(rowCount * ROW_LENGTH)
    this.#blockDueMs = new Float64Array(Math.ceil(rowCount / BLOCK_ROWS)).fill(NEVER)
    let row = 0
    for (let at = this.#first * ROW_LENGTH; at < oldEnd; at += ROW_LENGTH) {
      if (old[at + STATE] === ENDED) continue
      for (let field = 0; field < ROW_LENGTH; field += 1) {
        this.#rows[row * ROW_LENGTH + field] = old[at + field]!
      }
      this.#noteDue(row, old[at + DUE_TIME]!)
      row += 1
    }
    assert(row === this.count, 'the count is that of the rows')
    this.#first = 0
    this.#end = row
  }

  #noteDue(row: number, dueMs: number): void {
    const block = Math.floor(row / BLOCK_ROWS)
    if (dueMs < this.#blockDueMs[block]!) this.#blockDueMs[block] = dueMs
  }

  #isOpen(row: number): boolean {
    return this.#get(row, STATE) !== ENDED
  }

  #get(row: number, field: number): number {
    return this.#rows[row * ROW_LENGTH + field]!
  }
}

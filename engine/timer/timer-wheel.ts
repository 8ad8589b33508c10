/**
 * The wheel in memory, in the form of RocketMQ's file. Memory that no slot used takes no room. Only
 * changed pages are written to the file: after a kill, the records that the file does not know yet
 * are entered again from the timer log.
 */
import { assert } from '../base/assert.ts'
import { StoreError } from '../base/errors.ts'
import { MIB, PAGE_BYTES, SECOND_MS } from '../base/units.ts'
import { type FileSystem, readFully, writeFully } from '../file/file-system.ts'
import {
  createTimerSlot,
  readTimerSlot,
  TIMER_SLOT_BYTES,
  TIMER_SLOT_COUNT,
  TIMER_WHEEL_BYTES,
  type TimerRecord,
  type TimerSlot,
  writeTimerSlot,
} from '../format/timer-format.ts'

const SLOTS_PER_PAGE = PAGE_BYTES / TIMER_SLOT_BYTES
const EMPTY_PAGE = Buffer.alloc(PAGE_BYTES)

export class TimerWheel {
  readonly #bytes = Buffer.alloc(TIMER_WHEEL_BYTES)
  readonly #changedPages = new Set<number>()
  /** Written, but their sync may have failed. */
  readonly #unsyncedPages = new Set<number>()
  readonly #slot = createTimerSlot()

  /**
   * Reads the wheel's file.
   * @throws {StoreError} `STORE_FORM_UNSUPPORTED` for a file of another length
   */
  load(files: FileSystem, fd: number): void {
    if (files.sizeBytes(fd) !== TIMER_WHEEL_BYTES) {
      const message = `the timer wheel has ${files.sizeBytes(fd)} bytes, not ${TIMER_WHEEL_BYTES}`
      throw new StoreError('STORE_FORM_UNSUPPORTED', message)
    }
    const window = Buffer.alloc(MIB)
    for (let position = 0; position < TIMER_WHEEL_BYTES; position += window.length) {
      const lengthBytes = Math.min(window.length, TIMER_WHEEL_BYTES - position)
      readFully(files, fd, window, { start: 0, lengthBytes, position })
      for (let at = 0; at < lengthBytes; at += PAGE_BYTES) {
        const end = Math.min(at + PAGE_BYTES, lengthBytes)
        const isEmpty = window.compare(EMPTY_PAGE, 0, end - at, at, end) === 0
        if (!isEmpty) window.copy(this.#bytes, position + at, at, end)
      }
    }
  }

  /** Reads the slot of a second. @returns false when it is empty */
  get(second: number, slot: TimerSlot): boolean {
    readTimerSlot(this.#bytes, positionOf(second), slot)
    if (slot.second === second && second > 0) return true
    slot.second = second
    slot.first = -1
    slot.last = -1
    slot.count = 0
    return false
  }

  put(slot: Readonly<TimerSlot>): void {
    const position = positionOf(slot.second)
    writeTimerSlot(this.#bytes, position, slot)
    this.#changedPages.add(Math.floor(position / PAGE_BYTES))
  }

  /**
   * Enters a record that was appended at `position` in the timer log. A record without one before
   * it begins its slot anew. Entering a record twice changes nothing.
   */
  enter(record: Readonly<TimerRecord>, position: number): void {
    const slot = this.#slot
    const isKnown = this.get(secondOf(record.slotMs), slot)
    if (isKnown && slot.last >= position) {
      // The slot may have come from the page cache, after a failed sync.
      this.put(slot)
      return
    }
    if (record.before < 0) {
      slot.first = position
      slot.count = 0
    }
    if (slot.first < 0) slot.first = position
    slot.last = position
    slot.count += record.isTombstone ? -1 : 1
    this.put(slot)
  }

  /** Whether a slot leads to a place at or after the end of the timer log. */
  leadsBeyond(endPosition: number): boolean {
    const slot = this.#slot
    for (let at = 0; at < TIMER_WHEEL_BYTES; at += TIMER_SLOT_BYTES) {
      // Most pages are empty.
      if (at % PAGE_BYTES === 0 && this.#isPageEmpty(at)) at += PAGE_BYTES - TIMER_SLOT_BYTES
      else {
        readTimerSlot(this.#bytes, at, slot)
        if (slot.second > 0 && slot.last >= endPosition) return true
      }
    }
    return false
  }

  /** The first slot that is not empty, from a second on; undefined when there is none. */
  nextUsed(fromSecond: number): number | undefined {
    const slot = this.#slot
    for (let second = fromSecond; second < fromSecond + TIMER_SLOT_COUNT; second += 1) {
      const at = positionOf(second)
      if (at % PAGE_BYTES === 0 && this.#isPageEmpty(at)) second += SLOTS_PER_PAGE - 1
      else if (this.get(second, slot)) return second
    }
    return undefined
  }

  /** Number of messages in the slots from `fromSecond` on, less the recalled ones. */
  countFrom(fromSecond: number): number {
    const slot = this.#slot
    let count = 0
    for (let at = 0; at < TIMER_WHEEL_BYTES; at += TIMER_SLOT_BYTES) {
      if (at % PAGE_BYTES === 0 && this.#isPageEmpty(at)) at += PAGE_BYTES - TIMER_SLOT_BYTES
      else {
        readTimerSlot(this.#bytes, at, slot)
        if (slot.second >= fromSecond) count += slot.count
      }
    }
    return count
  }

  /** Empties all slots, to be filled again from the timer log. */
  clear(): void {
    this.#bytes.fill(0)
    for (let page = 0; page * PAGE_BYTES < TIMER_WHEEL_BYTES; page += 1) {
      this.#changedPages.add(page)
    }
  }

  /** Writes the changed pages to the wheel's file, with each call until {@link noteSynced}. */
  write(files: FileSystem, fd: number): void {
    for (const page of this.#changedPages) this.#unsyncedPages.add(page)
    this.#changedPages.clear()
    for (const page of this.#unsyncedPages) {
      const start = page * PAGE_BYTES
      const lengthBytes = Math.min(PAGE_BYTES, TIMER_WHEEL_BYTES - start)
      writeFully(files, fd, this.#bytes, { start, lengthBytes, position: start })
    }
  }

  /** The pages of the last {@link write} are on the disk. */
  noteSynced(): void {
    this.#unsyncedPages.clear()
  }

  #isPageEmpty(start: number): boolean {
    const end = Math.min(start + PAGE_BYTES, TIMER_WHEEL_BYTES)
    return this.#bytes.compare(EMPTY_PAGE, 0, end - start, start, end) === 0
  }
}

/** The second of a time in ms, as slots count them. */
export function secondOf(timestampMs: number): number {
  return Math.floor(timestampMs / SECOND_MS)
}

function positionOf(second: number): number {
  assert(second >= 0, 'a slot is not before 1970')
  return (second % TIMER_SLOT_COUNT) * TIMER_SLOT_BYTES
}

/**
 * The messages with a delivery time, from their entry into the wheel until they are delivered.
 *
 *   slots:  done ……… | being delivered | loaded … | in the wheel only …………………………
 *                    ^next             ^now       ^load = a few seconds ahead
 *
 * The slots up to {@link TimerSlots.loadSecond} are also in a heap, ordered by the exact time. A
 * message that is entered later than its slot was loaded goes to both.
 *
 * All steps are synchronous and get the time from the caller.
 */
import { assert } from '../base/assert.ts'
import { SECOND_MS } from '../base/units.ts'
import type { MissingFiles } from '../file/cold-range.ts'
import { createTimerRecord, createTimerSlot, TIMER_SLOT_COUNT } from '../format/timer-format.ts'
import { createDueMessage, DueHeap, DueKind, type DueMessage } from './due-heap.ts'
import type { TimerFiles } from './timer-files.ts'
import { secondOf } from './timer-wheel.ts'

/** Slots are loaded this long before they are due. */
const AHEAD_SECONDS = 3
/** While more messages than this are loaded, no further slot is loaded. */
const LOADED_MAX = 100_000
/** Empty slots that are passed in one step, after the broker was down for long. */
const EMPTY_SLOTS_MAX = 100_000

/** The result of {@link TimerSlots.load}. */
export const LoadStep = {
  /** All slots of the next seconds are loaded. */
  DONE: 0,
  /** There is more to load. */
  MORE: 1,
} as const
export type LoadStep = (typeof LoadStep)[keyof typeof LoadStep]

/** A message of the timer topic. */
export interface TimedMessage {
  /** The time of its slot (`TIMER_OUT_MS`). */
  slotMs: number
  /** The exact time of its delivery. */
  dueMs: number
  /** The store time of its record. */
  storedMs: number
  physicalOffset: number
  recordBytes: number
  /** Java's hash of the topic that it is for. */
  realTopicHash: number
  isTombstone: boolean
}

/**
 * The slot of a message, or an earlier one in which it is stored again. The last part is never
 * short (TimerMessageStore.doEnqueue). It does not depend on the present time, so all replicas
 * choose the same.
 * @param rollMs messages that are due later than this are stored again in between
 */
export function rolledSlotMs({ slotMs, storedMs }: Readonly<TimedMessage>, rollMs: number): number {
  const fromMs = secondOf(storedMs) * SECOND_MS
  const beyondMs = slotMs - fromMs - rollMs
  if (beyondMs < 0) return slotMs
  return fromMs + (beyondMs < rollMs / 3 ? Math.floor(rollMs / 2) : rollMs)
}

export class TimerSlots {
  readonly #files: TimerFiles
  readonly #heap = new DueHeap()
  /** Messages that were taken, and whose copies are not written yet. */
  readonly #taken = new DueHeap()
  /** Number of messages in the heap, by slot. */
  readonly #pending = new Map<number, number>()
  /** Place in the commit log before the first message of a slot that was delivered. */
  readonly #firstDeliveries = new Map<number, number>()
  /** Tombstones, and messages that needed no copy, of the slots that are not done. */
  #dropped: DueMessage[] = []
  #nextSecond: number
  #loadSecond: number
  #changeCount = 0
  #takenCount = 0
  /** Position in the timer log of the next record to load; undefined between two slots. */
  #cursor: number | undefined
  readonly #record = createTimerRecord()
  readonly #slot = createTimerSlot()
  readonly #message = createDueMessage()
  /**
   * Number of waiting messages, less the recalled ones, by Java's hash of the topic that they are
   * for. It begins empty: the caller adds those that were there before. A number is negative while
   * there are more tombstones than messages.
   */
  readonly topicCounts = new Map<number, number>()
  /** Whether an entry is part of {@link topicCounts}. Void entries stay in the wheel until due. */
  isCounted: (topicHash: number, physicalOffset: number) => boolean = () => true

  constructor(files: TimerFiles, nowMs: number) {
    this.#files = files
    this.#nextSecond = secondOf(files.nextSlotMs(nowMs))
    this.#loadSecond = this.#nextSecond
  }

  /** All messages of the slots before this second are delivered. */
  get nextSecond(): number {
    return this.#nextSecond
  }

  /** The first second whose slot is not completely loaded. */
  get loadSecond(): number {
    return this.#loadSecond
  }

  /** Changes whenever there is something to save. */
  get changeCount(): number {
    return this.#changeCount
  }

  /** Number of messages that were delivered, or stored again to be delivered later. */
  get takenCount(): number {
    return this.#takenCount
  }

  /** Number of loaded messages. */
  get loadedCount(): number {
    return this.#heap.count
  }

  /** Number of all messages that wait in the wheel, less the recalled ones. */
  get waitingCount(): number {
    return Math.max(0, this.#files.wheel.countFrom(this.#nextSecond))
  }

  /**
   * Enters a message into the wheel. Call {@link write} when all that are there are entered.
   * @param rolledMs the slot in which it is stored again, see {@link rolledSlotMs}
   * @param isNew false when {@link topicCounts} includes it already
   * @returns false while its place in the wheel belongs to a slot that is not delivered yet, which
   *   needs a broker that was down for days
   */
  enter(
    message: Readonly<TimedMessage>,
    nowMs: number,
    rolledMs = message.slotMs,
    isNew = true,
  ): boolean {
    const { log, wheel } = this.#files
    const record = this.#record
    const writtenMs = secondOf(nowMs) * SECOND_MS
    const second = Math.max(secondOf(rolledMs), this.#nextSecond)
    if (second - this.#nextSecond >= TIMER_SLOT_COUNT) return false
    if (log.isStageFull || log.startsFile) log.write()
    wheel.get(second, this.#slot)
    record.before = this.#slot.last
    record.isRoll = rolledMs < message.slotMs
    record.isTombstone = message.isTombstone
    record.slotMs = second * SECOND_MS
    record.writtenMs = Math.min(writtenMs, record.slotMs)
    record.physicalOffset = message.physicalOffset
    record.recordBytes = message.recordBytes
    record.realTopicHash = message.realTopicHash
    record.dueMs = message.dueMs
    wheel.enter(record, log.append(record))
    this.#changeCount += 1
    const weight = message.isTombstone ? -1 : 1
    if (isNew) this.#count(message.realTopicHash, message.physicalOffset, weight, 1)
    const isLoaded = second < this.#loadSecond
    const isBeingLoaded = second === this.#loadSecond && this.#cursor !== undefined
    if (isLoaded || isBeingLoaded) this.#push(second)
    return true
  }

  /** Writes the entered messages to the timer log. Throws when the disk is full: call it again. */
  write(): void {
    this.#files.log.write()
  }

  /**
   * Loads the slots that are due soon, as far as the timer log is in memory.
   * @param countMax number of messages to load at most
   * @param missing gets a range only if not even the first of them is in memory
   */
  load(nowMs: number, countMax: number, missing?: MissingFiles): LoadStep {
    // A slot may lead to records that could not be written yet.
    this.write()
    // After the clock was set back, new messages are entered into a slot that seems far ahead.
    const earlySecond = Math.max(this.#nextSecond, secondOf(this.#files.earlySlotMs))
    const untilSecond = Math.max(secondOf(nowMs) + AHEAD_SECONDS, earlySecond)
    let emptyLeft = EMPTY_SLOTS_MAX
    for (let left = countMax; left > 0; left -= 1) {
      while (this.#cursor === undefined) {
        if (this.#loadSecond > untilSecond) return LoadStep.DONE
        const isFull = this.#heap.count >= LOADED_MAX && this.#loadSecond > earlySecond
        if (isFull) return LoadStep.DONE
        if (this.#files.wheel.get(this.#loadSecond, this.#slot)) this.#cursor = this.#slot.last
        else this.#loadSecond += 1
        emptyLeft -= 1
        if (emptyLeft === 0) return LoadStep.MORE
      }
      const noted = left === countMax ? missing : undefined
      const isRead = this.#cursor >= 0 && this.#files.log.read(this.#cursor, this.#record, noted)
      if (isRead === undefined) return LoadStep.MORE
      if (isRead && this.#record.slotMs === this.#loadSecond * SECOND_MS) {
        this.#push(this.#loadSecond)
        this.#cursor = this.#record.before
      } else {
        this.#cursor = undefined
        this.#loadSecond += 1
      }
    }
    return LoadStep.MORE
  }

  /** Passes the slots that are over and completely delivered. @returns false when there are none */
  pass(nowMs: number): boolean {
    const before = this.#nextSecond
    while (this.#nextSecond < this.#loadSecond && (this.#nextSecond + 1) * SECOND_MS <= nowMs) {
      if (this.#pending.has(this.#nextSecond)) break
      if (this.#firstDeliveries.delete(this.#nextSecond)) this.#changeCount += 1
      this.#nextSecond += 1
    }
    if (this.#nextSecond === before) return false
    this.#forgetDropped()
    return true
  }

  /** Passes all slots before a second, whose messages another broker has delivered. */
  skipTo(second: number): void {
    assert(this.#heap.count === 0 && this.#cursor === undefined, 'skipped slots are not loaded')
    if (second === this.#nextSecond) return
    this.#nextSecond = second
    this.#loadSecond = second
    this.#changeCount += 1
  }

  /**
   * Reads heap entry `index`. Entry 0 is due first.
   * @returns false when there is none
   */
  get(index: number, message: DueMessage): boolean {
    return this.#heap.get(index, message)
  }

  /** See {@link DueHeap.following}. */
  following(): Iterable<DueMessage> {
    return this.#heap.following()
  }

  /** Whether a message of the commit log is loaded and not delivered. */
  has(physicalOffset: number): boolean {
    return this.#heap.has(physicalOffset)
  }

  /**
   * The physical offsets in `[start, end)` of the messages that are loaded and not delivered.
   * @returns undefined while a delivery is not written, and may be taken back
   */
  loadedIn(start: number, end: number): Set<number> | undefined {
    return this.#taken.count > 0 ? undefined : this.#heap.offsetsIn(start, end)
  }

  /**
   * The next message was appended where it belongs. @param logOffset a place in the commit log
   * before the copy
   */
  take(logOffset: number): void {
    const message = this.#message
    this.#heap.get(0, message)
    this.#heap.pop()
    this.#taken.push(message)
    this.#count(message.topicHash, message.physicalOffset, message.weight, -1)
    this.#changeCount += 1
    this.#takenCount += 1
    if (!this.#firstDeliveries.has(message.second)) {
      this.#firstDeliveries.set(message.second, logOffset)
    }
  }

  /** The next message needs no copy. */
  drop(): void {
    const message = this.#message
    this.#heap.get(0, message)
    this.#heap.pop()
    this.#dropped.push({ ...message })
    this.#finish(message.second)
  }

  /** The copies of the messages taken so far are written. */
  onWritten(): void {
    for (let index = 0; this.#taken.get(index, this.#message); index += 1) {
      this.#finish(this.#message.second)
    }
    this.#taken.clear()
  }

  /** The copies of the messages taken since the last {@link onWritten} are lost. */
  onRolledBack(): void {
    for (let index = 0; this.#taken.get(index, this.#message); index += 1) {
      this.#heap.push(this.#message)
      this.#count(this.#message.topicHash, this.#message.physicalOffset, this.#message.weight, 1)
      this.#takenCount -= 1
    }
    this.#taken.clear()
  }

  /**
   * A place in the commit log before every copy of a message in a slot that is not done.
   * @param logOffset the end of the commit log
   */
  firstDeliveryOffset(logOffset: number): number {
    return Math.min(logOffset, ...this.#firstDeliveries.values())
  }

  /**
   * Removes the delivered messages from slots that are not done, so that RocketMQ does not deliver
   * them again. Call it when no more copies are made.
   */
  settle(): void {
    // A store that has failed may never write them.
    if (this.#taken.count > 0) return
    if (this.#firstDeliveries.size > 0) this.#changeCount += 1
    const lastSecond = Math.max(...this.#firstDeliveries.keys())
    while (this.#nextSecond <= lastSecond && !this.#pending.has(this.#nextSecond)) {
      this.#firstDeliveries.delete(this.#nextSecond)
      this.#nextSecond += 1
    }
    this.#forgetDropped()
    const { log } = this.#files
    this.write()
    const seconds = [...this.#firstDeliveries.keys()]
    if (seconds.length === 0) return
    // RocketMQ continues after the message of the last record. It never reads the slot before.
    const newest = createTimerRecord()
    const hasNewest = log.lastPosition !== undefined && log.read(log.lastPosition, newest) === true
    for (const second of seconds) this.#rewrite(second)
    if (hasNewest) {
      newest.before = -1
      newest.slotMs = (this.#nextSecond - 1) * SECOND_MS
      newest.writtenMs = newest.slotMs
      this.#append(newest)
    }
    this.write()
  }

  /** Begins the slot's list anew, with the messages that are left. */
  #rewrite(second: number): void {
    const left = this.#dropped.filter((message) => {
      return message.second === second && message.kind === DueKind.TOMBSTONE
    })
    for (let index = 0; this.#heap.get(index, this.#message); index += 1) {
      if (this.#message.second === second) left.push({ ...this.#message })
    }
    this.#files.wheel.put({ second, first: -1, last: -1, count: 0 })
    left.sort((a, b) => a.physicalOffset - b.physicalOffset)
    const record = createTimerRecord()
    record.slotMs = second * SECOND_MS
    for (const message of left) {
      const { dueMs, physicalOffset, recordBytes, kind } = message
      record.isRoll = kind === DueKind.ROLL
      record.isTombstone = message.weight < 0
      record.writtenMs = message.writtenMs
      record.realTopicHash = message.topicHash
      record.physicalOffset = physicalOffset
      record.recordBytes = recordBytes
      record.dueMs = dueMs
      record.before = this.#append(record)
    }
  }

  #append(record: Readonly<ReturnType<typeof createTimerRecord>>): number {
    const { log, wheel } = this.#files
    if (log.isStageFull || log.startsFile) log.write()
    const position = log.append(record)
    wheel.enter(record, position)
    return position
  }

  /** Adds the record that was read or entered last to the heap. */
  #push(second: number): void {
    const message = this.#message
    const record = this.#record
    const { isRoll, isTombstone, slotMs, dueMs } = record
    message.kind = DueKind.DELIVER
    message.dueMs = dueMs > 0 ? dueMs : slotMs + SECOND_MS
    if (isRoll) {
      message.kind = DueKind.ROLL
      message.dueMs = slotMs
    } else if (isTombstone) {
      // Known before any message of its slot is delivered.
      message.kind = DueKind.TOMBSTONE
      message.dueMs = 0
    }
    message.second = second
    message.physicalOffset = record.physicalOffset
    message.recordBytes = record.recordBytes
    message.weight = isTombstone ? -1 : 1
    message.writtenMs = record.writtenMs
    message.topicHash = record.realTopicHash
    this.#heap.push(message)
    this.#pending.set(second, (this.#pending.get(second) ?? 0) + 1)
  }

  /** @param direction 1 for an entry that enters the wheel, -1 for one that leaves it */
  #count(topicHash: number, physicalOffset: number, weight: number, direction: 1 | -1): void {
    if (!this.isCounted(topicHash, physicalOffset)) return
    this.topicCounts.set(topicHash, (this.topicCounts.get(topicHash) ?? 0) + weight * direction)
  }

  /** A recalled message and its tombstone leave the counts together, with their slot. */
  #forgetDropped(): void {
    if (this.#dropped.length === 0) return
    for (const { second, topicHash, physicalOffset, weight } of this.#dropped) {
      if (second < this.#nextSecond) this.#count(topicHash, physicalOffset, weight, -1)
    }
    this.#dropped = this.#dropped.filter(({ second }) => second >= this.#nextSecond)
  }

  #finish(second: number): void {
    const count = (this.#pending.get(second) ?? 0) - 1
    if (count > 0) this.#pending.set(second, count)
    else this.#pending.delete(second)
  }
}

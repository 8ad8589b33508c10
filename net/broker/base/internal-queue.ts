/**
 * Reads a queue in which the broker keeps messages for itself, such as a delay level: one message
 * after the other, on the event loop, without waiting for the disk.
 *
 *   queue:  finished ………… | appended | next ………… | not built |
 *                          ^finished  ^next
 *
 * The owner appends a new message for each one that it reads. When those are written, the messages
 * read are finished; when they are taken back, the same messages are read again.
 *
 * An owner that only reads calls {@link InternalQueue.advance} and then
 * {@link InternalQueue.onWritten} when it is done with a message.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import {
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
  isPreBlankUnit,
} from '../../../engine/format/consume-queue-format.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import {
  type Missing,
  RecordCursor,
  type RecordPlace,
  RecordStep,
  type Store,
  type UnitPage,
} from '../../../workers/store/store.ts'

/** The result of a step in a queue. */
export const QueueStep = {
  /** The unit or record can be used. */
  READY: 0,
  /** It is being read from the disk, or the read failed: `onResume` is called afterwards. */
  READING: 1,
  /** The next message is stored, but its unit is not built yet. */
  UNBUILT: 2,
  /** There is no further message. */
  EMPTY: 3,
  /** The message was skipped and logged: go on with the next. */
  SKIPPED: 4,
} as const
export type QueueStep = (typeof QueueStep)[keyof typeof QueueStep]

export interface InternalQueuePosition {
  /** For the log, as in `message 5 of delay level 3`. */
  readonly name: string
  readonly topic: string
  readonly queueId: number
  /** Queue offset of the first message that is not finished. */
  readonly offset: number
}

export interface InternalQueueParts {
  readonly store: Store
  readonly logger: Logger
  /** Called when a read that needed the disk should be tried again, after `delayMs`. */
  readonly onResume: (delayMs: number) => void
  /** Called with the queue offset up to which all messages are finished, whenever it moves. */
  readonly onFinished: (offset: number) => void
  /**
   * Whether a later message will soon be read, too. Then its record comes from the disk together
   * with that of the next message.
   */
  readonly isSoon: (unit: ConsumeQueueUnit) => boolean
  /** Whether a master has dealt with the messages before the log's start. @default false */
  readonly areExpiredDone?: () => boolean
}

export class InternalQueue {
  /** The next message's unit, after {@link find}. */
  readonly unit: ConsumeQueueUnit = createConsumeQueueUnit()
  /** The fields of the next message's record, after {@link read}. It lies in {@link bytes}. */
  readonly view: RecordView
  /** Messages that retention has deleted before they were read. */
  expiredCount = 0
  readonly #place: InternalQueuePosition
  readonly #topicBytes: Buffer
  readonly #parts: InternalQueueParts
  readonly #page: UnitPage
  readonly #records: RecordCursor
  #nextOffset: number
  #finishedOffset: number

  constructor(place: InternalQueuePosition, parts: InternalQueueParts) {
    this.#place = place
    this.#topicBytes = Buffer.from(place.topic)
    this.#parts = parts
    this.#records = new RecordCursor(parts.store.reads, {
      onResume: parts.onResume,
      following: () => this.#following(),
    })
    this.view = this.#records.view
    this.#page = parts.store.unitPage(place.topic, place.queueId)
    this.#nextOffset = place.offset
    this.#finishedOffset = place.offset
  }

  /**
   * Queue offset up to which all messages are finished, and the messages appended for them are
   * written.
   */
  get finishedOffset(): number {
    return this.#finishedOffset
  }

  /** Memory that holds the next record. Use it before the next tick. */
  get bytes(): Buffer {
    return this.#records.bytes
  }

  /** Queue offset of the next message. */
  get nextOffset(): number {
    return this.#nextOffset
  }

  /** Finds the unit of the next message. */
  find(): QueueStep {
    while (!this.#page.get(this.#nextOffset, this.unit)) {
      const step = this.#records.attempt(this.#turnPage) ?? QueueStep.READING
      if (step === QueueStep.SKIPPED) this.skipExpired()
      else if (step !== QueueStep.READY) return step
    }
    return QueueStep.READY
  }

  /** Reads the record of the message that {@link find} found. */
  read(): QueueStep {
    const records = this.#records
    let step = isPreBlankUnit(this.unit) ? RecordStep.EXPIRED : records.read(this.unit)
    if (step === RecordStep.READY && !this.#isNext()) {
      step = records.reject('the record belongs to another message')
    }
    if (step === RecordStep.READY) return QueueStep.READY
    if (step === RecordStep.WAITING) return QueueStep.READING
    if (step === RecordStep.CORRUPT) this.refuse(records.flaw)
    // Java, too, loses a record that expires before its message is due.
    else if (!this.skipExpired()) this.skip()
    return QueueStep.SKIPPED
  }

  /** Goes on with the next message. The owner has appended one for this one, or only read it. */
  advance(): void {
    this.#nextOffset += 1
  }

  /** Skips the message that was read last. @param why for the log */
  refuse(why: string): void {
    const { store, logger } = this.#parts
    const message = `message ${this.#nextOffset} of ${this.#place.name}`
    const location = store.reads.describe(this.unit.physicalOffset)
    logger.error(`${message}, at ${location}, is not delivered: ${why}`)
    this.skip()
  }

  /** Goes on with the next message without having appended one for this one. */
  skip(): void {
    this.#moveTo(this.#nextOffset + 1)
  }

  /** The messages that were appended for those read so far are written. */
  onWritten(): void {
    this.#finishedOffset = this.#nextOffset
    this.#parts.onFinished(this.#finishedOffset)
  }

  /** The messages that were appended since the last {@link onWritten} were taken back. */
  onRolledBack(): void {
    this.#nextOffset = this.#finishedOffset
  }

  /** Goes on at the oldest message that still exists. @returns false when the next one exists */
  skipExpired(): boolean {
    const { store, logger, areExpiredDone } = this.#parts
    const { name, topic, queueId } = this.#place
    const minOffset = store.reads.minOffsetSync(topic, queueId)
    if (minOffset <= this.#nextOffset) return false
    if (areExpiredDone?.() !== true) {
      const messages = `the messages ${this.#nextOffset} to ${minOffset - 1}`
      logger.error(`${name}: ${messages} expired before they were delivered`)
      this.expiredCount += minOffset - this.#nextOffset
    }
    this.#moveTo(minOffset)
    return true
  }

  /** Reads the page that begins with the next unit. @returns SKIPPED when that has expired */
  readonly #turnPage = (missing: Missing): QueueStep => {
    const { topic, queueId } = this.#place
    const { store } = this.#parts
    const offset = this.#nextOffset
    this.#page.fill(offset, missing)
    if (this.#page.get(offset, this.unit)) return QueueStep.READY
    if (store.maxQueueOffset(topic, queueId) <= offset) return QueueStep.EMPTY
    return store.reads.minOffsetSync(topic, queueId) > offset
      ? QueueStep.SKIPPED
      : QueueStep.UNBUILT
  }

  /** Moves without an append. Earlier appends may still have to be written. */
  #moveTo(offset: number): void {
    const isAllWritten = this.#finishedOffset === this.#nextOffset
    this.#nextOffset = offset
    if (isAllWritten) this.onWritten()
  }

  /** Whether the record that was read is the one that the unit names. */
  #isNext(): boolean {
    const { queueOffset, topicStart, topicEnd } = this.view
    if (queueOffset !== this.#nextOffset) return false
    return this.#topicBytes.compare(this.bytes, topicStart, topicEnd) === 0
  }

  *#following(): Generator<RecordPlace, void, undefined> {
    const unit = createConsumeQueueUnit()
    for (let offset = this.#nextOffset + 1; this.#page.get(offset, unit); offset += 1) {
      if (!this.#parts.isSoon(unit)) return
      yield unit
    }
  }
}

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
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { ColdRange } from '../../../engine/file/cold-range.ts'
import {
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
  isPreBlankUnit,
} from '../../../engine/format/consume-queue-format.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import { BuiltUnits } from '../../../engine/read/built-units.ts'
import type { LogSlice } from '../../../engine/read/get-result.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'

/** Units that are read together. */
const PAGE_UNITS = 256
/** Records that are read from the disk together. */
const COLD_RECORDS_MAX = 64
/** A record that left memory this often between a read from the disk and its use is used anyway. */
const DISK_READS_MAX = 8
/** A record that the disk fails to return more often than this is skipped. */
const DISK_FAILURES_MAX = 3
/** Pause after the disk failed, in milliseconds. */
const RETRY_MS = 500

/** The result of a step in a queue. */
export const QueueStep = {
  /** The unit or record can be used. */
  READY: 0,
  /** It is being read from the disk: `onResume` is called afterwards. */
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
  readonly store: ThreadedStore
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
  /**
   * What this process wrote this recently, in bytes, counts as in memory. For queues that are read
   * at once, because asking the operating system takes longer than reading a record.
   * @default 0
   */
  readonly freshBytes?: number
}

export class InternalQueue {
  /** The next message's unit, after {@link find}. */
  readonly unit: ConsumeQueueUnit = createConsumeQueueUnit()
  /** The fields of the next message's record, after {@link read}. It lies in {@link bytes}. */
  readonly view = createRecordView()
  /** Messages that retention has deleted before they were read. */
  expiredCount = 0
  readonly #place: InternalQueuePosition
  readonly #topicBytes: Buffer
  readonly #parts: InternalQueueParts
  readonly #units: BuiltUnits
  readonly #laterUnit = createConsumeQueueUnit()
  /** Queue offset of the first unit that was read, and how many were. */
  #pageOffset = 0
  #pageCount = 0
  #slice: LogSlice | undefined
  /** This process wrote everything after it. */
  readonly #ownOffset: number
  #nextOffset: number
  #finishedOffset: number
  /** Reads from the disk since the last message that was finished, and how many of them failed. */
  #diskReadCount = 0
  #diskFailureCount = 0

  constructor(place: InternalQueuePosition, parts: InternalQueueParts) {
    this.#place = place
    this.#topicBytes = Buffer.from(place.topic)
    this.#parts = parts
    this.#ownOffset = parts.store.log.writtenOffset
    this.#units = new BuiltUnits(PAGE_UNITS, () => parts.store.reputOffset)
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

  /**
   * Mapped memory that holds the next record. Use it before the next event-loop tick, which may
   * unmap it.
   */
  get bytes(): Buffer {
    return this.#slice!.segment.region.bytes
  }

  /** Queue offset of the next message. */
  get nextOffset(): number {
    return this.#nextOffset
  }

  /** Finds the unit of the next message. */
  find(): QueueStep {
    const { topic, queueId } = this.#place
    const { store } = this.#parts
    for (;;) {
      const index = this.#nextOffset - this.#pageOffset
      if (index >= 0 && index < this.#pageCount) {
        this.#units.get(index, this.unit)
        return QueueStep.READY
      }
      const queue = store.queue(topic, queueId)
      const count = this.#units.read(queue, this.#nextOffset, PAGE_UNITS)
      if (count < 0) {
        const range = this.#units.range(queue, this.#nextOffset, PAGE_UNITS)
        return this.#readFromDisk([range], false)
      }
      this.#pageOffset = this.#nextOffset
      this.#pageCount = count
      if (count > 0) continue
      if (store.maxQueueOffset(topic, queueId) <= this.#nextOffset) return QueueStep.EMPTY
      if (!this.skipExpired()) return QueueStep.UNBUILT
    }
  }

  /**
   * Reads the record of the message that {@link find} found, and checks its checksum: after hours
   * of waiting it comes from the disk.
   */
  read(): QueueStep {
    const { reader } = this.#parts.store
    const { physicalOffset, recordBytes } = this.unit
    const isBlank = isPreBlankUnit(this.unit)
    const slice = isBlank ? undefined : reader.slice(physicalOffset, recordBytes)
    if (slice === undefined) {
      // Java, too, loses a record that expires before its message is due.
      if (!this.skipExpired()) this.skip()
      return QueueStep.SKIPPED
    }
    const isInMemory = this.#isFresh(physicalOffset) || reader.isInMemory(slice)
    if (this.#diskReadCount < DISK_READS_MAX && !isInMemory) {
      return this.#readFromDisk(this.#coldRanges(slice), true)
    }
    this.#slice = slice
    const fault = this.#faultOf(slice)
    if (fault === undefined) return QueueStep.READY
    this.refuse(fault)
    return QueueStep.SKIPPED
  }

  /** Goes on with the next message. The owner has appended one for this one, or only read it. */
  advance(): void {
    this.#diskReadCount = 0
    this.#diskFailureCount = 0
    this.#nextOffset += 1
  }

  /** Skips the message that was read last. @param why for the log */
  refuse(why: string): void {
    const { segment, start } = this.#slice!
    this.#parts.logger.error(
      `${this.#describeNext()}, at byte ${start} of ${segment.path}, is not delivered: ${why}`,
    )
    this.skip()
  }

  /** Goes on with the next message without having appended one for this one. */
  skip(): void {
    this.#diskReadCount = 0
    this.#diskFailureCount = 0
    this.#moveTo(this.#nextOffset + 1)
  }

  /** The messages that were appended for those read so far are written. */
  onWritten(): void {
    this.#finishedOffset = this.#nextOffset
    this.#parts.onFinished(this.#finishedOffset)
  }

  /** The messages that were appended since the last {@link onWritten} were taken back. */
  onTakenBack(): void {
    this.#nextOffset = this.#finishedOffset
  }

  /** Goes on at the oldest message that still exists. @returns false when the next one exists */
  skipExpired(): boolean {
    const { store, logger } = this.#parts
    const { name, topic, queueId } = this.#place
    const minOffset = store.minQueueOffset(topic, queueId)
    if (minOffset <= this.#nextOffset) return false
    logger.error(
      `${name}: the messages ${this.#nextOffset} to ${minOffset - 1} expired before they were ` +
        'delivered',
    )
    this.expiredCount += minOffset - this.#nextOffset
    this.#moveTo(minOffset)
    return true
  }

  #isFresh(physicalOffset: number): boolean {
    const { store, freshBytes = 0 } = this.#parts
    return physicalOffset >= Math.max(this.#ownOffset, store.log.writtenOffset - freshBytes)
  }

  /** Moves without an append. Earlier appends may still have to be written. */
  #moveTo(offset: number): void {
    const isAllWritten = this.#finishedOffset === this.#nextOffset
    this.#nextOffset = offset
    if (isAllWritten) this.onWritten()
  }

  /** Describes what is wrong with a record; undefined when it is the one that the unit names. */
  #faultOf({ segment, start, lengthBytes }: LogSlice): string | undefined {
    const { bytes } = segment.region
    const { view } = this
    const verdict = readRecord(bytes, start, start + lengthBytes, view, { checkCrc: true })
    if (verdict !== RecordVerdict.WHOLE) return verdict
    const isWanted =
      view.totalBytes === lengthBytes &&
      view.physicalOffset === segment.startOffset + start &&
      view.queueOffset === this.#nextOffset &&
      this.#topicBytes.compare(bytes, view.topicStart, view.topicEnd) === 0
    return isWanted ? undefined : 'the record belongs to another message'
  }

  /** The next record, and later ones that are wanted soon and are not in memory either. */
  #coldRanges(next: LogSlice): ColdRange[] {
    const { store, isSoon } = this.#parts
    const ranges = [rangeOf(next)]
    // The disk failed on one of several: read them one by one to find out which.
    if (this.#diskFailureCount > 0) return ranges
    const unit = this.#laterUnit
    const first = this.#nextOffset + 1 - this.#pageOffset
    for (let at = first; at < this.#pageCount && ranges.length < COLD_RECORDS_MAX; at += 1) {
      this.#units.get(at, unit)
      if (!isSoon(unit)) break
      const slice = store.reader.slice(unit.physicalOffset, unit.recordBytes)
      if (slice !== undefined && !store.reader.isInMemory(slice)) ranges.push(rangeOf(slice))
    }
    return ranges
  }

  /** Reads the ranges in another thread, then lets the owner try again. */
  #readFromDisk(ranges: readonly ColdRange[], areRecords: boolean): QueueStep {
    const { store, onResume } = this.#parts
    this.#diskReadCount += 1
    store.warm(ranges).then(
      () => onResume(0),
      (error: unknown) => {
        this.#noteDiskFailure(error, areRecords)
        onResume(RETRY_MS)
      },
    )
    return QueueStep.READING
  }

  #noteDiskFailure(error: unknown, areRecords: boolean): void {
    const { logger } = this.#parts
    this.#diskFailureCount += 1
    // A mapped page that the disk cannot return is never touched: that would end the process.
    this.#diskReadCount = 0
    logger.error(`${this.#describeNext()}: ${describeError(error)}`)
    if (!areRecords || this.#diskFailureCount <= DISK_FAILURES_MAX) return
    logger.error(`${this.#describeNext()} is not delivered: the disk does not return it`)
    this.skip()
  }

  #describeNext(): string {
    return `message ${this.#nextOffset} of ${this.#place.name}`
  }
}

function rangeOf({ segment, start, lengthBytes }: LogSlice): ColdRange {
  return { path: segment.path, position: start, lengthBytes }
}

/**
 * Stores waiting messages of the oldest segment again, so that the segment can be deleted. The
 * wheel then has two entries for each, of which the one before {@link MovedMessages.offset} is
 * void.
 *
 *   commit log:  | moved, void … | waiting … delivered … |  next segment …
 *                                ^offset                 ^wanted end
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import { createTimerRecord } from '../../../engine/format/timer-format.ts'
import type { TimerFiles } from '../../../engine/timer/timer-files.ts'
import type { TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import {
  AppendOutcome,
  RecordCursor,
  RecordStep,
  type Store,
} from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import {
  DeliverOutcome,
  type DeliveryScheduler,
  type DeliverySource,
} from '../base/delivery-scheduler.ts'
import { setProperties, setQueue, sourceOfRecord } from '../base/message-source.ts'
import type { OriginalMessage } from '../base/original-message.ts'
import type { PutPlace } from '../base/put-hooks.ts'
import { DISPENSABLE_PROPERTIES, shrinkToFit } from '../base/stored-again.ts'
import { MOVED_FROM } from './timed-record.ts'
import type { TimerMetrics } from './timer-metrics.ts'

/** Pause while the next messages are about to be delivered, and after failures. */
const RETRY_MS = 200
const TOPIC_BYTES = Buffer.from(TIMER_TOPIC)

export interface MovedMessagesParts {
  readonly store: Store
  readonly scheduler: DeliveryScheduler
  readonly files: TimerFiles
  readonly slots: TimerSlots
  readonly logger: Logger
  readonly storeHost: Buffer
  /** Whether all messages of the timer topic are entered into the wheel. */
  readonly areAllEntered: () => boolean
  /** False on a slave, which waits until its master has moved the messages. */
  readonly mayCopy: () => boolean
  readonly original: Pick<OriginalMessage, 'isOrphaned'>
  readonly place: () => PutPlace
  readonly metrics: Pick<TimerMetrics, 'discount'>
}

export class MovedMessages implements DeliverySource {
  readonly #parts: MovedMessagesParts
  readonly #entry = createTimerRecord()
  readonly #records: RecordCursor
  /** Position in the timer log of the next entry to look at. */
  #position: number
  #offset: number
  /** {@link #offset} up to which all copies are written. */
  #writtenOffset: number
  #wantedEnd = 0
  /** Entries whose copies are not written yet. Each copy then counts instead of its entry. */
  #copied: (readonly [topicHash: number, weight: number])[] = []
  /** Bytes of the copies for the segment that is to be deleted. */
  #copiedBytes = 0
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param offset where an earlier process stopped */
  constructor(offset: number, parts: MovedMessagesParts) {
    this.#parts = parts
    this.#records = new RecordCursor(parts.store.reads, {
      onResume: (afterMs) => (afterMs > 0 ? this.#wait() : parts.scheduler.schedule(this)),
    })
    this.#offset = offset
    this.#writtenOffset = offset
    this.#position = parts.files.log.startPosition
  }

  /** Entries for messages before this offset are void, because there are copies. */
  get offset(): number {
    return this.#writtenOffset
  }

  /** Another master has moved the messages before an offset. */
  raise(offset: number): void {
    this.#offset = Math.max(this.#offset, offset)
    this.#writtenOffset = Math.max(this.#writtenOffset, offset)
  }

  /** Whether the copy of a message is not written yet: then it has to wait. */
  isUndecided(physicalOffset: number): boolean {
    return physicalOffset >= this.#writtenOffset && physicalOffset < this.#offset
  }

  /** Moves the messages before `endOffset`. @returns true when none waits there */
  clear(endOffset: number): boolean {
    if (this.#writtenOffset >= endOffset) return true
    if (this.#wantedEnd !== endOffset) this.#copiedBytes = 0
    this.#wantedEnd = endOffset
    if (!this.#isClosed && this.#timer === undefined) this.#parts.scheduler.schedule(this)
    return false
  }

  deliver(scheduler: DeliveryScheduler): DeliverOutcome {
    while (!scheduler.isLimitReached) {
      if (this.#isClosed || this.#offset >= this.#wantedEnd) return DeliverOutcome.IDLE
      const outcome = this.#moveNext(scheduler)
      if (outcome !== undefined) return outcome
    }
    return DeliverOutcome.MORE
  }

  onWritten(): void {
    for (const [topicHash, weight] of this.#copied) this.#parts.metrics.discount(topicHash, weight)
    this.#copied = []
    this.#writtenOffset = this.#offset
  }

  onTakenBack(): void {
    this.#copied = []
    this.#offset = this.#writtenOffset
    this.#position = this.#parts.files.log.startPosition
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  /** @returns undefined to go on with the next message */
  #moveNext(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { files, slots, areAllEntered } = this.#parts
    const { log } = files
    const entry = this.#entry
    this.#position = Math.max(this.#position, log.startPosition)
    const isEnd = this.#position >= log.writtenPosition
    const isRead =
      !isEnd && this.#records.attempt((missing) => log.read(this.#position, entry, missing))
    if (isRead === undefined) return DeliverOutcome.IDLE
    if (!isRead || entry.physicalOffset >= this.#wantedEnd) {
      // Without a later entry there may be messages that are not entered yet.
      return isRead || areAllEntered() ? this.#finish() : this.#wait()
    }
    scheduler.countSkipped()
    const second = secondOf(entry.slotMs)
    const isDone = entry.physicalOffset < this.#offset || second < slots.nextSecond
    if (!isDone) {
      // It will be delivered in a few seconds.
      if (second < slots.loadSecond || !this.#parts.mayCopy()) return this.#wait()
      const outcome = this.#copy(scheduler)
      if (outcome !== undefined) return outcome
    }
    this.#position = log.after(this.#position)
    return undefined
  }

  #copy(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { store, place, storeHost, logger } = this.#parts
    const { physicalOffset } = this.#entry
    // Copying most of a segment would free no space.
    if (this.#copiedBytes > store.log.segments.segmentBytes / 2) return this.#wait()
    const records = this.#records
    const step = records.read(this.#entry)
    if (step === RecordStep.WAITING) return DeliverOutcome.IDLE
    if (step === RecordStep.CORRUPT) {
      logger.error(`the scheduled message at offset ${physicalOffset} is corrupt: ${records.flaw}`)
    }
    if (step !== RecordStep.READY) return undefined
    const { bytes, view } = records
    if (this.#parts.original.isOrphaned(bytes, view)) return undefined
    const source = sourceOfRecord(bytes, view)
    source.storeHost = storeHost
    const properties = decodeProperties(bytes, view.propertiesStart, view.propertiesEnd)
    properties.set(MOVED_FROM, String(physicalOffset))
    setProperties(source, encodeProperties(properties))
    setQueue(source, TOPIC_BYTES, 0)
    shrinkToFit(source, store.log, DISPENSABLE_PROPERTIES)
    const outcome = scheduler.appendDespiteShortage(this, source, place().tail)
    if (outcome === AppendOutcome.NOT_READY) return DeliverOutcome.NOT_READY
    if (outcome !== AppendOutcome.APPENDED) return this.#wait()
    this.#copiedBytes += store.log.lastRecordBytes
    this.#copied.push([this.#entry.realTopicHash, this.#entry.isTombstone ? -1 : 1])
    this.#offset = physicalOffset + 1
    return undefined
  }

  #finish(): DeliverOutcome {
    const hasAllWritten = this.#offset === this.#writtenOffset
    this.#offset = this.#wantedEnd
    if (hasAllWritten) this.#writtenOffset = this.#offset
    return DeliverOutcome.IDLE
  }

  #wait(): DeliverOutcome {
    clearTimeout(this.#timer)
    if (this.#isClosed) return DeliverOutcome.IDLE
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#parts.scheduler.schedule(this)
    }, RETRY_MS).unref()
    return DeliverOutcome.IDLE
  }
}

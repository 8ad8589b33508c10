/**
 * Stores waiting messages of the oldest segment again, so that the segment can be deleted. The
 * wheel then has two entries for each, of which the one before {@link MovedMessages.offset} is
 * void.
 *
 *   commit log:  | moved, void … | waiting … delivered … |  next segment …
 *                                ^offset                 ^wanted end
 *
 * Moving more than half of a segment frees little, so the rest waits until it is delivered or
 * recalled. But while deliveries lack room, everything is moved: their originals are spread over
 * the log, and only the deletion of whole segments returns that space.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import { type StoredMessage, toStoredMessage } from '../../../engine/format/stored-message.ts'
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
import { messagesByKey } from '../base/messages-by-key.ts'
import type { OriginalMessage } from '../base/original-message.ts'
import type { PutPlace } from '../base/put-hooks.ts'
import { DISPENSABLE_PROPERTIES, shrinkToFit } from '../base/stored-again.ts'
import type { FinishedMessages } from './finished-messages.ts'
import { isTombstone, timedKeyOf } from './timed-key.ts'
import { MOVED_FROM, TimedRecord } from './timed-record.ts'
import type { TimerMetrics } from './timer-metrics.ts'

/** Pause while the next messages are about to be delivered, and after failures. */
const RETRY_MS = 200
/** The part of the log for which one search of the loaded messages is made. */
const SEARCHED_BYTES = MIB
/** Records with the unique id of a message, among which its tombstone is looked for. */
const MATCHES_MAX = 64
const TOPIC_BYTES = Buffer.from(TIMER_TOPIC)

const UNTIL_DUE =
  'scheduled messages hold the oldest segment until they are due: wait for that, cancel them ' +
  '(agena timer cancel), or add disk space'
const NO_ROOM =
  'scheduled messages hold the oldest segment, and there is no room to deliver or move them: ' +
  'add disk space'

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
  /** Whether a message that is due has found no room. */
  readonly isDeliveryBlocked: () => boolean
  readonly finished: Pick<FinishedMessages, 'has' | 'isEmpty'>
  readonly original: Pick<OriginalMessage, 'isOrphaned'>
  readonly place: () => PutPlace
  readonly metrics: Pick<TimerMetrics, 'discount'>
}

export class MovedMessages implements DeliverySource {
  /** Why messages stay in their segment; undefined while they are being moved. */
  holdReason: string | undefined
  readonly #parts: MovedMessagesParts
  readonly #log: LimitedLogger
  readonly #record = new TimedRecord()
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
  /** The loaded messages from the next one up to an offset. Valid for one {@link deliver}. */
  #loaded: { readonly offsets: Set<number> | undefined; readonly endOffset: number } | undefined
  /** Physical offset of the last message whose tombstone was found. */
  #recalledOffset = -1
  /** The search for a tombstone. */
  #search: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param offset where an earlier process stopped */
  constructor(offset: number, parts: MovedMessagesParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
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
    if (this.#search !== undefined) return DeliverOutcome.IDLE
    this.#loaded = undefined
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
    this.#noteProgress()
  }

  onRolledBack(): void {
    this.holdReason = NO_ROOM
    this.#copied = []
    this.#offset = this.#writtenOffset
    this.#position = this.#parts.files.log.startPosition
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#timer)
    await this.#search
  }

  /** @returns undefined to go on with the next message */
  #moveNext(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { files, areAllEntered } = this.#parts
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
    const isWaiting = this.#isWaiting()
    if (isWaiting === undefined) return this.#wait()
    const outcome = isWaiting ? this.#copy(scheduler) : undefined
    if (outcome !== undefined) return outcome
    this.#position = log.after(this.#position)
    return undefined
  }

  /** Whether the message of the entry has to be moved; undefined to ask again later. */
  #isWaiting(): boolean | undefined {
    const { slots, mayCopy, isDeliveryBlocked } = this.#parts
    const { physicalOffset, slotMs, isTombstone: isRecall } = this.#entry
    const second = secondOf(slotMs)
    if (physicalOffset < this.#offset || second < slots.nextSecond) return false
    if (!mayCopy()) return undefined
    if (second >= slots.loadSecond) return true
    // It will be delivered in a few seconds.
    if (!isDeliveryBlocked()) return undefined
    // After a restart, a tombstone that was read is needed again, until its slot is done.
    if (isRecall) return true
    if (this.#loaded === undefined || physicalOffset >= this.#loaded.endOffset) {
      const endOffset = physicalOffset + SEARCHED_BYTES
      this.#loaded = { offsets: slots.loadedIn(this.#offset, endOffset), endOffset }
    }
    return this.#loaded.offsets?.has(physicalOffset)
  }

  #copy(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { store, place, storeHost, logger, isDeliveryBlocked } = this.#parts
    const { physicalOffset } = this.#entry
    if (physicalOffset === this.#recalledOffset) return this.#dropRecalled()
    const records = this.#records
    const step = records.read(this.#entry)
    if (step === RecordStep.WAITING) return DeliverOutcome.IDLE
    if (step === RecordStep.CORRUPT) {
      logger.error(`the scheduled message at offset ${physicalOffset} is corrupt: ${records.flaw}`)
    }
    if (step !== RecordStep.READY) return undefined
    const { bytes, view } = records
    if (this.#parts.original.isOrphaned(bytes, view) || this.#isFinished()) return undefined
    const isHalfCopied = this.#copiedBytes > store.log.segments.segmentBytes / 2
    if (isHalfCopied && !isDeliveryBlocked()) return this.#holdUnlessRecalled(UNTIL_DUE)
    const source = sourceOfRecord(bytes, view)
    source.storeHost = storeHost
    const properties = decodeProperties(bytes, view.propertiesStart, view.propertiesEnd)
    properties.set(MOVED_FROM, String(physicalOffset))
    setProperties(source, encodeProperties(properties))
    setQueue(source, TOPIC_BYTES, 0)
    shrinkToFit(source, store.log, DISPENSABLE_PROPERTIES)
    const outcome = scheduler.appendDespiteShortage(this, source, place().tail)
    if (outcome === AppendOutcome.NOT_READY) return DeliverOutcome.NOT_READY
    if (outcome === AppendOutcome.DISK_FULL) return this.#holdUnlessRecalled(NO_ROOM)
    if (outcome !== AppendOutcome.APPENDED) return this.#wait()
    this.#copiedBytes += store.log.lastRecordBytes
    this.#copied.push([this.#entry.realTopicHash, this.#entry.isTombstone ? -1 : 1])
    this.#offset = physicalOffset + 1
    return undefined
  }

  /** Whether an earlier master has delivered the message that was read. */
  #isFinished(): boolean {
    const { finished } = this.#parts
    if (finished.isEmpty) return false
    const { bytes, view } = this.#records
    this.#record.read(bytes, view)
    return finished.has(this.#record, view)
  }

  /** The wheel learns of a tombstone only when its slot is due, so this asks the index. */
  #holdUnlessRecalled(reason: string): DeliverOutcome {
    const { scheduler, store } = this.#parts
    const message = toStoredMessage(this.#records.bytes, this.#records.view)
    const { physicalOffset } = message
    const found = isRecalled(store, message).catch((error: unknown) => {
      this.#log.error('recall', `cannot look for a recall: ${describeError(error)}`)
      return false
    })
    this.#search = found.then((isFound) => {
      this.#search = undefined
      if (isFound) {
        this.#recalledOffset = physicalOffset
        scheduler.schedule(this)
      } else {
        this.holdReason = reason
        this.#wait()
      }
    })
    return DeliverOutcome.IDLE
  }

  /** The entry becomes void, so it no longer leaves the count by itself. */
  #dropRecalled(): DeliverOutcome | undefined {
    if (this.#offset !== this.#writtenOffset) return this.#wait()
    const { physicalOffset, realTopicHash } = this.#entry
    this.#parts.metrics.discount(realTopicHash, 1)
    this.raise(physicalOffset + 1)
    return undefined
  }

  #noteProgress(): void {
    if (this.holdReason === undefined) return
    this.holdReason = undefined
    this.#parts.store.retention.checkSoon()
  }

  #finish(): DeliverOutcome {
    this.#noteProgress()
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

async function isRecalled(store: Store, message: StoredMessage): Promise<boolean> {
  const id = message.properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
  if (id === undefined || isTombstone(message) || !store.config.index) return false
  const key = timedKeyOf(message)
  return (await messagesByKey(store, TIMER_TOPIC, id, MATCHES_MAX)).some((other) => {
    const isLater = other.physicalOffset > message.physicalOffset
    return isLater && isTombstone(other) && timedKeyOf(other) === key
  })
}

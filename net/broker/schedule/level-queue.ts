/**
 * One delay level: a queue of the schedule topic whose messages become due in their order
 * (ScheduleMessageService.DeliverDelayedMessageTimerTask).
 *
 * A timer runs for the first message that is not due yet. An empty level has no timer: its next
 * message starts it.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { isExtendedAddress } from '../../../engine/format/consume-queue-format.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { SCHEDULE_TOPIC } from '../../protocol/system-topics.ts'
import {
  DeliverOutcome,
  type DeliveryScheduler,
  type DeliverySource,
} from '../base/delivery-scheduler.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import type { OriginalMessage } from '../base/original-message.ts'
import type { CancelledDelays } from './cancelled-delays.ts'
import { queueIdOf } from './delayed-messages.ts'

/**
 * Shortest time between two deliveries, in milliseconds, so that messages due in between go
 * together. A single message is delivered in the millisecond in which it is due.
 */
const SPACING_MS = 5
/**
 * Longest timer, in milliseconds. The clock is read again then, because it may have been set, and
 * timers stand still while a machine is suspended.
 */
const TIMER_MS_MAX = 1_000
/** Pause after a failure that may pass, in milliseconds. */
const RETRY_MS = 500

export interface LevelQueueParts {
  readonly store: Store
  readonly scheduler: DeliveryScheduler
  /** Shared by all levels, because its buffers are reused. */
  readonly original: OriginalMessage
  readonly cancelled: CancelledDelays
  readonly logger: Logger
  /** Called with the queue offset up to which the messages of a level are delivered and written. */
  readonly onDelivered: (level: number, offset: number) => void
}

export class LevelQueue implements DeliverySource {
  readonly level: number
  readonly #parts: LevelQueueParts
  readonly #delayMs: number
  readonly #queue: InternalQueue
  #timer: NodeJS.Timeout | undefined
  /** The level is empty: only its next message starts the timer. */
  #isEmpty = true
  /**
   * When the first message was first found to be due later than the level's delay allows, by
   * `performance.now()`.
   */
  #aheadSinceMs: number | undefined
  /** In the present call of {@link deliver}. */
  #hasDelivered = false
  #isClosed = false

  /** @param offset queue offset of the first message that is not delivered yet */
  constructor(
    { level, delayMs, offset }: { level: number; delayMs: number; offset: number },
    parts: LevelQueueParts,
  ) {
    const { store, logger } = parts
    this.level = level
    this.#parts = parts
    this.#delayMs = delayMs
    const name = `delay level ${level}`
    const place = { name, topic: SCHEDULE_TOPIC, queueId: queueIdOf(level), offset }
    this.#queue = new InternalQueue(place, {
      store,
      logger,
      onResume: (afterMs) => this.#resume(afterMs),
      onFinished: (finishedOffset) => parts.onDelivered(level, finishedOffset),
      isSoon: ({ tagsCode }) => tagsCode <= store.log.clock(),
    })
  }

  /** Queue offset of the next message to deliver. */
  get nextOffset(): number {
    return this.#queue.nextOffset
  }

  /** Messages that retention has deleted before their delivery, since the start. */
  get expiredCount(): number {
    return this.#queue.expiredCount
  }

  /**
   * Logs and counts the messages that retention has deleted, without waiting until they are due.
   */
  skipExpired(): void {
    this.#queue.skipExpired()
  }

  /** A message of this level is about to be stored. */
  noteMessage(): void {
    if (!this.#isEmpty) return
    this.#noteProgress()
    this.#arm(this.#delayMs)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  deliver(scheduler: DeliveryScheduler): DeliverOutcome {
    this.#isEmpty = false
    this.#hasDelivered = false
    while (!scheduler.isLimitReached) {
      const outcome = this.#deliverNext(scheduler)
      if (outcome !== undefined) return outcome
    }
    return DeliverOutcome.MORE
  }

  onWritten(): void {
    this.#queue.onWritten()
  }

  onRolledBack(): void {
    this.#queue.onRolledBack()
    this.#arm(RETRY_MS)
  }

  /** @returns undefined to go on with the next message */
  #deliverNext(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const queue = this.#queue
    const found = queue.find()
    if (found !== QueueStep.READY) return this.#notReady(found, scheduler)
    const { tagsCode } = queue.unit
    // The time of delivery stood in an extended unit that is lost. Compute it from the record, as
    // in ScheduleMessageService.computeDeliverTimestamp.
    const isTimeLost = isExtendedAddress(tagsCode)
    if (!isTimeLost && this.#waitsUntil(tagsCode)) return DeliverOutcome.IDLE
    const read = queue.read()
    if (read !== QueueStep.READY) return this.#notReady(read, scheduler)
    const { storeTimestampMs } = queue.view
    if (isTimeLost && this.#waitsUntil(storeTimestampMs + this.#delayMs)) {
      return DeliverOutcome.IDLE
    }
    const { cancelled, original } = this.#parts
    if (cancelled.has(this.level, queue.view) || original.isOrphaned(queue.bytes, queue.view)) {
      queue.skip()
      scheduler.countSkipped()
      return undefined
    }
    return this.#append(scheduler)
  }

  #notReady(step: QueueStep, scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    if (step === QueueStep.UNBUILT) return DeliverOutcome.UNBUILT
    if (step === QueueStep.SKIPPED) {
      scheduler.countSkipped()
      return undefined
    }
    this.#isEmpty = step === QueueStep.EMPTY
    return DeliverOutcome.IDLE
  }

  #append(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { original, store } = this.#parts
    const queue = this.#queue
    const target = original.take(queue.bytes, queue.view)
    if (target === undefined)
      return this.#refuse('it has no valid REAL_TOPIC and REAL_QID', scheduler)
    switch (scheduler.append(this, original.source, target.tail, queue.view.physicalOffset)) {
      case AppendOutcome.APPENDED:
        queue.advance()
        this.#hasDelivered = true
        target.stats.count(1, store.log.lastRecordBytes)
        return undefined
      case AppendOutcome.NOT_READY:
        return DeliverOutcome.NOT_READY
      case AppendOutcome.DISK_FULL:
        this.#arm(RETRY_MS)
        return DeliverOutcome.IDLE
      case AppendOutcome.READ_ONLY:
        return DeliverOutcome.IDLE
      default:
        // It was stored without room to grow, by RocketMQ. Keeping it would block the level.
        return this.#refuse('it does not fit into a segment', scheduler)
    }
  }

  #refuse(why: string, scheduler: DeliveryScheduler): undefined {
    this.#queue.refuse(why)
    scheduler.countSkipped()
  }

  /** Starts the timer for a message that is not due yet. @returns false when it is due */
  #waitsUntil(deliverTimestampMs: number): boolean {
    const leftMs = this.#leftMs(deliverTimestampMs)
    if (leftMs <= 0) return false
    this.#noteProgress()
    this.#arm(this.#hasDelivered ? Math.max(leftMs, SPACING_MS) : leftMs)
    return true
  }

  /**
   * The time until a message is due, in milliseconds. After the clock was set back, or the level
   * made shorter, it is the level's delay from now on, and never less; Java delivers such messages
   * at once. The time compared is the one that the delivered message would be stored with.
   */
  #leftMs(deliverTimestampMs: number): number {
    const leftMs = deliverTimestampMs - this.#parts.store.log.nextTimestampMs
    if (leftMs <= this.#delayMs) {
      this.#aheadSinceMs = undefined
      return leftMs
    }
    this.#aheadSinceMs ??= performance.now()
    return this.#aheadSinceMs + this.#delayMs - performance.now()
  }

  /**
   * Called even when nothing was delivered, because Java lists a level from its first message on.
   */
  #noteProgress(): void {
    this.#parts.onDelivered(this.level, this.#queue.finishedOffset)
  }

  #arm(afterMs: number): void {
    if (this.#isClosed) return
    this.#isEmpty = false
    clearTimeout(this.#timer)
    const timerMs = Math.min(Math.max(1, Math.ceil(afterMs)), TIMER_MS_MAX)
    this.#timer = setTimeout(() => this.#parts.scheduler.schedule(this), timerMs).unref()
  }

  #resume(afterMs: number): void {
    if (afterMs > 0) this.#arm(afterMs)
    else if (!this.#isClosed) this.#parts.scheduler.schedule(this)
  }
}

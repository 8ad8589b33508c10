/**
 * Enters the messages of the timer topic into the wheel, in their order
 * (TimerMessageStore.enqueue).
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import type { TimedMessage, TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import {
  DeliverOutcome,
  type DeliveryScheduler,
  type DeliverySource,
} from '../base/delivery-scheduler.ts'
import type { Durability } from '../base/durability.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import type { FastPut } from '../base/put-hooks.ts'
import { AnnouncedMessages } from './announced-messages.ts'
import type { CancelledMessages } from './cancelled-messages.ts'
import type { FinishedMessages } from './finished-messages.ts'
import type { RollWindows } from './roll-windows.ts'
import { TimedRecord } from './timed-record.ts'
import type { TimerMetrics } from './timer-metrics.ts'
import type { TimerProgress } from './timer-progress.ts'

/** Pause after a failure that may pass, or while the wheel has no place, in milliseconds. */
const RETRY_MS = 500
/** Messages that are due later than this are entered together, in milliseconds. */
const SOON_MS = 100
/** A stop waits no longer for messages to be entered, in milliseconds. */
const FINISH_MS_MAX = 5_000
/** Pause between two groups of such messages, in milliseconds. */
const SPACING_MS = 20

export interface TimerEntriesParts {
  readonly store: Store
  readonly scheduler: DeliveryScheduler
  readonly durability: Pick<Durability, 'irrevocableOffset'>
  readonly slots: TimerSlots
  /** Messages that an earlier process delivered. */
  readonly finished: FinishedMessages
  readonly cancelled: CancelledMessages
  readonly logger: Logger
  readonly metrics: TimerMetrics
  readonly rolls: RollWindows
  readonly moved: { readonly offset: number }
  /** Called when messages were entered. */
  readonly onEntered: () => void
}

export class TimerEntries implements DeliverySource {
  readonly #parts: TimerEntriesParts
  readonly #queue: InternalQueue
  readonly #record = new TimedRecord()
  readonly #announced = new AnnouncedMessages()
  /** Queue offset at the promotion: earlier messages may have tombstones that are not entered. */
  #startEndOffset = Number.POSITIVE_INFINITY
  /** Messages from here on are not entered yet. Infinite on a master. */
  #untilOffset = 0
  #done: Pick<TimerProgress, 'nextSlotMs' | 'queueOffset'> = { nextSlotMs: 0, queueOffset: 0 }
  #timer: NodeJS.Timeout | undefined
  /** It waits after a failure. New messages change nothing about that. */
  #isFailing = false
  /** Not later than the first delivery of a message that is not entered. */
  #firstDueMs = Number.NEGATIVE_INFINITY
  #isClosed = false

  constructor(offset: number, parts: TimerEntriesParts) {
    this.#parts = parts
    const { store, logger } = parts
    const oldest = offset === 0 ? Math.max(0, store.reads.minOffsetSync(TIMER_TOPIC, 0)) : offset
    const start = Math.min(oldest, store.maxQueueOffset(TIMER_TOPIC, 0))
    const place = { name: 'the timer topic', topic: TIMER_TOPIC, queueId: 0, offset: start }
    this.#queue = new InternalQueue(place, {
      store,
      logger,
      onResume: (afterMs) => {
        this.#isFailing = afterMs > 0
        this.#resume(afterMs)
      },
      onFinished: () => undefined,
      isSoon: () => true,
      areExpiredDone: () => parts.moved.offset >= store.log.segments.startOffset,
    })
  }

  /** Messages that a master has finished are not entered. */
  skipDone({ nextSlotMs, queueOffset }: TimerProgress): void {
    this.#done = { nextSlotMs, queueOffset }
  }

  /** Enters the messages before a queue offset, as a slave. */
  enterUntil(offset: number): void {
    this.#untilOffset = offset
    if (offset > this.offset && !this.#isFailing) this.#resume(0)
  }

  /** Enters all messages from now on, as the master. */
  enterAll(): void {
    this.#startEndOffset = this.#parts.store.maxQueueOffset(TIMER_TOPIC, 0)
    this.#untilOffset = Number.POSITIVE_INFINITY
    this.#resume(0)
  }

  /** Queue offset of the next message to enter. */
  get offset(): number {
    return this.#queue.finishedOffset
  }

  /** Whether all messages are entered that were there at the promotion. */
  get hasCaughtUp(): boolean {
    return this.offset >= this.#startEndOffset
  }

  /** A message is about to be stored in the timer topic, to be delivered at `dueMs`. */
  noteMessage(dueMs: number, nowMs = this.#parts.store.log.clock()): void {
    if (dueMs < this.#firstDueMs) this.#firstDueMs = dueMs
    if (this.#isClosed || this.#isFailing) return
    if (dueMs - nowMs < SOON_MS) this.#parts.scheduler.schedule(this)
    else if (this.#timer === undefined) this.#resume(SPACING_MS)
  }

  /** The fast path of sends has stored a message in the timer topic. */
  announce(put: FastPut): void {
    const { metrics } = this.#parts
    const topicHash = this.#announced.add(put)
    if (!metrics.hasTopic(topicHash)) {
      metrics.noteTopic(topicHash, put.bytes.toString('utf8', put.nameStart, put.nameEnd))
    }
    this.noteMessage(put.timeMs, put.storedMs)
  }

  /** The log has taken messages back. */
  forgetAnnounced(): void {
    this.#announced.clear()
  }

  deliver(scheduler: DeliveryScheduler): DeliverOutcome {
    const before = this.offset
    try {
      const outcome = this.#enterAll(scheduler)
      this.#parts.slots.write()
      return outcome
    } catch (error) {
      // The messages stay in the commit log until the timer log has room for them.
      this.#parts.logger.error(`cannot write the timer log: ${describeError(error)}`)
      this.#retry()
      return DeliverOutcome.IDLE
    } finally {
      if (this.offset > before) this.#parts.onEntered()
    }
  }

  onWritten(): void {
    // It appends nothing to the commit log.
  }

  onRolledBack(): void {
    // It appends nothing to the commit log.
  }

  /**
   * Enters all messages that are stored, and stops. RocketMQ ignores a recall that it enters itself
   * when the message is due.
   */
  async finish(): Promise<void> {
    const { store, scheduler, durability } = this.#parts
    const startMs = performance.now()
    this.#firstDueMs = Number.NEGATIVE_INFINITY
    scheduler.schedule(this)
    while (
      this.#untilOffset === Number.POSITIVE_INFINITY &&
      this.offset < store.maxQueueOffset(TIMER_TOPIC, 0) &&
      durability.irrevocableOffset >= store.log.writtenOffset &&
      store.log.refusal === undefined &&
      !this.#isFailing &&
      performance.now() - startMs < FINISH_MS_MAX
    ) {
      await new Promise((resolve) => setTimeout(resolve, 1))
    }
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  #enterAll(scheduler: DeliveryScheduler): DeliverOutcome {
    const { store, rolls } = this.#parts
    const nowMs = store.log.clock()
    const isMaster = this.#untilOffset === Number.POSITIVE_INFINITY
    if (isMaster) rolls.decideFrom(Math.max(this.offset, this.#done.queueOffset))
    while (!scheduler.isLimitReached) {
      if (this.#queue.nextOffset >= this.#untilOffset) return DeliverOutcome.IDLE
      const found = this.#queue.find()
      const announced = found === QueueStep.READY ? this.#findAnnounced() : undefined
      const step = found === QueueStep.READY && announced === undefined ? this.#queue.read() : found
      if (step === QueueStep.UNBUILT) return this.#waitForUnits()
      if (step === QueueStep.EMPTY) this.#firstDueMs = Number.POSITIVE_INFINITY
      if (step === QueueStep.EMPTY || step === QueueStep.READING) return DeliverOutcome.IDLE
      scheduler.countSkipped()
      if (step !== QueueStep.READY) continue
      if (
        !(announced === undefined ? this.#enter(nowMs) : this.#enterAnnounced(announced, nowMs))
      ) {
        this.#retry()
        return DeliverOutcome.IDLE
      }
    }
    return DeliverOutcome.MORE
  }

  /** Asking for units wakes the thread that builds them, which is worth it for urgent messages. */
  #waitForUnits(): DeliverOutcome {
    if (this.#firstDueMs - this.#parts.store.log.clock() < SOON_MS) return DeliverOutcome.UNBUILT
    this.#resume(SPACING_MS)
    return DeliverOutcome.IDLE
  }

  #retry(): void {
    this.#isFailing = true
    this.#resume(RETRY_MS)
  }

  /** Recalls and the deliveries of an earlier process are matched by the record's key. */
  #findAnnounced(): TimedMessage | undefined {
    const { cancelled, finished } = this.#parts
    if (!cancelled.isEmpty || !finished.isEmpty) return undefined
    return this.#announced.find(this.#queue.nextOffset, this.#queue.unit)
  }

  #enterAnnounced(message: TimedMessage, nowMs: number): boolean {
    const { slots, rolls } = this.#parts
    if (!slots.enter(message, nowMs, rolls.slotMsOf(message, this.#queue.nextOffset))) return false
    this.#queue.advance()
    this.#queue.onWritten()
    return true
  }

  /** @returns false while the wheel has no place for the message */
  #enter(nowMs: number): boolean {
    const { slots, finished, cancelled, metrics, rolls } = this.#parts
    const queue = this.#queue
    const record = this.#record
    record.read(queue.bytes, queue.view)
    if (!record.describe(queue.view)) {
      queue.refuse('it has no valid TIMER_OUT_MS')
      return true
    }
    const { message } = record
    const slotMs = rolls.slotMsOf(message, queue.nextOffset)
    const isKnown = queue.nextOffset < this.#done.queueOffset
    const isDone = isKnown && slotMs < this.#done.nextSlotMs
    // A slave has its master's counts.
    const isNew = !isKnown || this.#untilOffset === Number.POSITIVE_INFINITY
    metrics.noteTopic(message.realTopicHash, record.hashedTopic)
    if (!isDone && (finished.isEmpty || !finished.has(record, queue.view))) {
      if (!slots.enter(message, nowMs, slotMs, isNew)) return false
    }
    const second = Math.max(secondOf(message.slotMs), slots.nextSecond)
    if (!cancelled.isEmpty) cancelled.noteMessage(record, message.physicalOffset, second)
    if (message.isTombstone && secondOf(message.slotMs) >= slots.loadSecond) {
      cancelled.forget(record.key)
    }
    queue.advance()
    queue.onWritten()
    return true
  }

  #resume(afterMs: number): void {
    if (this.#isClosed) return
    if (afterMs === 0) {
      this.#parts.scheduler.schedule(this)
      return
    }
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#isFailing = false
      this.#parts.scheduler.schedule(this)
    }, afterMs).unref()
  }
}

/**
 * Delivers the messages of the wheel when they are due: in the order of their times, never early,
 * and in the millisecond in which they are due (TimerMessageStore.dequeue).
 *
 * No message that is due is ever dropped. While the disk has no room or cannot be read, it waits.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeProperties, encodeProperties } from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import { createDueMessage, DueKind } from '../../../engine/timer/due-heap.ts'
import { LoadStep, type TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import {
  AppendOutcome,
  type Missing,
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
import type { CancelledMessages } from './cancelled-messages.ts'
import type { FinishedMessages } from './finished-messages.ts'
import type { MovedMessages } from './moved-messages.ts'
import { TimedRecord } from './timed-record.ts'
import { WHEEL_TIMES, WheelTimes } from './wheel-times.ts'

/** Slots are loaded in steps of this many messages, so that requests are served in between. */
const LOADED_PER_TICK = 2048
/** Longest timer, in milliseconds, because the clock may be set, and slots have to be loaded. */
const TIMER_MS_MAX = 500
/** Pause after a failure that may pass, in milliseconds. */
const RETRY_MS = 100

const TOPIC_BYTES = Buffer.from(TIMER_TOPIC)
const DISPENSABLE_AT_DELIVERY = [...WHEEL_TIMES, ...DISPENSABLE_PROPERTIES]

export interface DueMessagesParts {
  readonly store: Store
  readonly scheduler: DeliveryScheduler
  readonly slots: TimerSlots
  readonly original: OriginalMessage
  readonly cancelled: CancelledMessages
  readonly finished: FinishedMessages
  readonly moved: MovedMessages
  readonly logger: Logger
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
  /** Whether tombstones from before the start may be missing. */
  readonly hasCaughtUp: () => boolean
  /** Queue offset up to which the messages of the timer topic are in the wheel. */
  readonly enteredOffset: () => number
  /** Called when slots were passed. */
  readonly onPassed: () => void
  /** Returns the queue of the timer topic, because a message is about to be stored there. */
  readonly place: () => PutPlace
}

export class DueMessages implements DeliverySource {
  readonly #parts: DueMessagesParts
  readonly #next = createDueMessage()
  readonly #records: RecordCursor
  readonly #view: RecordView
  readonly #record = new TimedRecord()
  readonly #times = new WheelTimes()
  #timer: NodeJS.Timeout | undefined
  #isClosed = false
  #isBlocked = false

  constructor(parts: DueMessagesParts) {
    this.#parts = parts
    this.#records = new RecordCursor(parts.store.reads, {
      onResume: (afterMs) => (afterMs > 0 ? this.#waitFor(afterMs) : this.wake()),
      following: () => parts.slots.following(),
    })
    this.#view = this.#records.view
  }

  /** The next message is due and has found no room. All later ones wait behind it. */
  get isBlocked(): boolean {
    return this.#isBlocked
  }

  /** Another segment is held, whose messages may use the room that was kept. */
  retry(): void {
    this.#isBlocked = false
    this.wake()
  }

  /** There are new messages, which may be due before all others. */
  wake(): void {
    if (!this.#isClosed && !this.#records.isWaiting) this.#parts.scheduler.schedule(this)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  deliver(scheduler: DeliveryScheduler): DeliverOutcome {
    const { slots } = this.#parts
    if (this.#isClosed || this.#records.isWaiting) return DeliverOutcome.IDLE
    this.#isBlocked = false
    const loaded = this.#load()
    while (!scheduler.isLimitReached) {
      const outcome = this.#deliverNext(scheduler)
      if (outcome === undefined) continue
      this.#pass()
      const isIdle = outcome === DeliverOutcome.IDLE && !this.#records.isWaiting
      return isIdle && loaded === LoadStep.MORE ? DeliverOutcome.MORE : outcome
    }
    this.#pass()
    return slots.loadedCount > 0 || loaded === LoadStep.MORE
      ? DeliverOutcome.MORE
      : this.#waitFor(TIMER_MS_MAX)
  }

  onWritten(): void {
    this.#parts.slots.onWritten()
  }

  onRolledBack(): void {
    this.#parts.slots.onRolledBack()
    this.#waitFor(RETRY_MS)
  }

  #pass(): void {
    const { store, slots, cancelled, finished, enteredOffset, hasCaughtUp, onPassed } = this.#parts
    cancelled.noteEntered(enteredOffset())
    if (!slots.pass(this.#parts.store.log.clock())) return
    cancelled.noteDone(slots.nextSecond, store.maxQueueOffset(TIMER_TOPIC, 0))
    // Messages that are not entered yet may be among the finished ones, whatever their slot.
    if (hasCaughtUp()) finished.forgetBefore(slots.nextSecond)
    onPassed()
  }

  /** Loads the slots of the next seconds. */
  #load(): LoadStep {
    const { slots, logger } = this.#parts
    try {
      slots.write()
    } catch (error) {
      logger.error(`cannot write the timer log: ${describeError(error)}`)
      return LoadStep.DONE
    }
    return this.#records.attempt(this.#loadSlots) ?? LoadStep.DONE
  }

  readonly #loadSlots = (missing: Missing): LoadStep => {
    const { slots, store } = this.#parts
    return this.#isClosed ? LoadStep.DONE : slots.load(store.log.clock(), LOADED_PER_TICK, missing)
  }

  /** @returns undefined to go on with the next message */
  #deliverNext(scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { slots, store, moved, hasCaughtUp } = this.#parts
    const next = this.#next
    if (this.#records.isWaiting) return DeliverOutcome.IDLE
    if (!slots.get(0, next) || !hasCaughtUp()) return this.#waitFor(TIMER_MS_MAX)
    const leftMs = next.dueMs - store.log.nextTimestampMs
    if (leftMs > 0) return this.#waitFor(leftMs)
    const isLoaded = next.second < slots.loadSecond
    if (!isLoaded && next.kind !== DueKind.TOMBSTONE) return this.#waitFor(1)
    if (moved.isUndecided(next.physicalOffset)) return this.#waitFor(1)
    if (next.physicalOffset < moved.offset) {
      slots.drop()
      scheduler.countSkipped()
      return undefined
    }
    const step = this.#records.read(next)
    if (step === RecordStep.WAITING) return DeliverOutcome.IDLE
    if (step === RecordStep.EXPIRED) return this.#lose('the commit log no longer has it', scheduler)
    if (step === RecordStep.CORRUPT) return this.#lose(this.#records.flaw, scheduler)
    return this.#deliverRecord(this.#records.bytes, scheduler)
  }

  #deliverRecord(bytes: Buffer, scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { slots, cancelled, finished, original } = this.#parts
    const next = this.#next
    const record = this.#record
    if (original.isOrphaned(bytes, this.#view)) {
      slots.drop()
      scheduler.countSkipped()
      return undefined
    }
    const isTombstone = next.weight < 0
    if (isTombstone || !cancelled.isEmpty || !finished.isEmpty) {
      record.read(bytes, this.#view)
      // Also one that is stored again: its message may be due before the copy is entered.
      const { kind, physicalOffset } = next
      if (isTombstone) cancelled.add(record.key, this.#lastSecond(), physicalOffset)
      const isDelivery = kind === DueKind.DELIVER
      if (isDelivery && cancelled.isUndecided(record.key)) return this.#waitFor(1)
      const isCancelled = isDelivery && cancelled.covers(record, physicalOffset)
      const isOver = kind === DueKind.TOMBSTONE || isCancelled
      if (isOver || finished.has(record, this.#view)) {
        slots.drop()
        scheduler.countSkipped()
        return undefined
      }
    }
    return next.kind === DueKind.ROLL
      ? this.#roll(bytes, scheduler)
      : this.#append(bytes, scheduler)
  }

  /** The second in which the message that was read is to be delivered. */
  #lastSecond(): number {
    const { second } = this.#next
    const isValid = this.#record.describe(this.#view)
    return isValid ? Math.max(second, secondOf(this.#record.message.slotMs)) : second
  }

  #append(bytes: Buffer, scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { original } = this.#parts
    const target = original.take(bytes, this.#view)
    if (target === undefined)
      return this.#lose('it has no valid REAL_TOPIC and REAL_QID', scheduler)
    this.#times.addTo(original.source, this.#next.writtenMs, this.#parts.store.log.clock())
    const { log } = this.#parts.store
    shrinkToFit(original.source, log, DISPENSABLE_AT_DELIVERY)
    const logOffset = log.appendedOffset
    const outcome = scheduler.append(this, original.source, target.tail, this.#next.physicalOffset)
    if (outcome !== AppendOutcome.APPENDED) return this.#refused(outcome, scheduler)
    this.#parts.slots.take(logOffset)
    target.stats.count(1, log.lastRecordBytes)
    return undefined
  }

  /** Stores the message in the timer topic again, from where it gets into a later slot. */
  #roll(bytes: Buffer, scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    const { place, storeHost, store, slots } = this.#parts
    const view = this.#view
    const source = sourceOfRecord(bytes, view)
    source.storeHost = storeHost
    const properties = decodeProperties(bytes, view.propertiesStart, view.propertiesEnd)
    const rollTimes = Number(properties.get(PropertyName.TIMER_ROLL_TIMES) ?? 0) + 1
    properties.set(PropertyName.TIMER_ROLL_TIMES, String(rollTimes))
    setProperties(source, encodeProperties(properties))
    setQueue(source, TOPIC_BYTES, 0)
    shrinkToFit(source, store.log, DISPENSABLE_PROPERTIES)
    const { tail, stats } = place()
    const logOffset = store.log.appendedOffset
    const outcome = scheduler.append(this, source, tail, view.physicalOffset)
    if (outcome !== AppendOutcome.APPENDED) return this.#refused(outcome, scheduler)
    slots.take(logOffset)
    stats.count(1, store.log.lastRecordBytes)
    return undefined
  }

  #refused(outcome: AppendOutcome, scheduler: DeliveryScheduler): DeliverOutcome | undefined {
    switch (outcome) {
      case AppendOutcome.NOT_READY:
        return DeliverOutcome.NOT_READY
      case AppendOutcome.DISK_FULL:
        this.#isBlocked = true
        return this.#waitFor(RETRY_MS)
      case AppendOutcome.READ_ONLY:
        return DeliverOutcome.IDLE
      default:
        // It was stored without room to grow, by RocketMQ. Keeping it would block all others.
        return this.#lose('it does not fit into a record or a segment', scheduler)
    }
  }

  #lose(why: string, scheduler: DeliveryScheduler): undefined {
    const { slots, logger } = this.#parts
    const { physicalOffset } = this.#next
    logger.error(`the scheduled message at offset ${physicalOffset} is not delivered: ${why}`)
    slots.drop()
    scheduler.countSkipped()
  }

  #waitFor(afterMs: number): DeliverOutcome {
    clearTimeout(this.#timer)
    if (this.#isClosed) return DeliverOutcome.IDLE
    const timerMs = Math.min(Math.max(1, Math.ceil(afterMs)), TIMER_MS_MAX)
    this.#timer = setTimeout(() => this.wake(), timerMs).unref()
    return DeliverOutcome.IDLE
  }
}

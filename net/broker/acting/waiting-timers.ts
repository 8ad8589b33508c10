/**
 * The messages with a delivery time that wait at the master. Its slave reads them as they are
 * stored, and keeps their times in memory, so that it can deliver them as soon as the master is
 * gone.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn, sleep } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { type TimerCheck } from '../../../engine/format/timer-format.ts'
import { createDueMessage, DueHeap, type DueMessage } from '../../../engine/timer/due-heap.ts'
import type { Store } from '../../../workers/store/store.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import { InternalQueue, QueueStep } from '../base/internal-queue.ts'
import {
  type DeliveredElsewhere,
  readDeliveredElsewhere,
  saveDeliveredElsewhere,
} from '../timer/delivered-elsewhere.ts'
import { slotMsOf } from '../timer/delivery-time.ts'
import { TimedRecord } from '../timer/timed-record.ts'

/** Messages that are read before other work gets its turn. */
const MESSAGES_PER_TICK = 256

/** A message that replaces or cancels earlier ones with the same key. */
interface Newer {
  readonly slotMs: number
  readonly physicalOffset: number
}

export class WaitingTimers {
  readonly #store: Store
  readonly #log: LimitedLogger
  readonly #queue: InternalQueue
  readonly #record = new TimedRecord()
  readonly #heap = new DueHeap()
  readonly #first = createDueMessage()
  /** By `TimedRecord.key`. */
  readonly #newer = new Map<string, Newer>()
  /** Messages on their way to another broker. */
  readonly #sending = new Set<DueMessage>()
  /** Undefined until the master has said how far it is. */
  #fromMs: number | undefined
  /** All messages of earlier slots are delivered. */
  #nextSlotMs = 0
  /** Queue offset up to which that is true: later messages may have been stored since. */
  #doneOffset = 0
  #saved: DeliveredElsewhere | undefined
  #resume: (afterMs: number) => void = () => undefined
  #reading: Promise<void> | undefined
  #isClosed = false

  constructor(store: Store, logger: Logger) {
    this.#store = store
    this.#log = new LimitedLogger(logger)
    this.#saved = readDeliveredElsewhere(store.layout.work)
    this.#fromMs = this.#saved?.fromMs
    this.#nextSlotMs = this.#saved?.untilMs ?? 0
    this.#doneOffset = this.#saved?.queueOffset ?? 0
    const offset = Math.max(0, store.reads.minOffsetSync(TIMER_TOPIC, 0))
    this.#queue = new InternalQueue(
      { name: 'the timer topic', topic: TIMER_TOPIC, queueId: 0, offset },
      {
        store,
        logger,
        onResume: (afterMs) => this.#resume(afterMs),
        onFinished: () => undefined,
        isSoon: () => true,
      },
    )
  }

  /** Whether it is known which messages the master has delivered. */
  get isReady(): boolean {
    return this.#fromMs !== undefined
  }

  /** What was delivered since the master was heard last; an empty range while it is there. */
  get progress(): DeliveredElsewhere {
    const untilMs = this.#nextSlotMs
    return { fromMs: this.#fromMs ?? untilMs, untilMs, queueOffset: this.#doneOffset }
  }

  /** Whether all messages are read, so that those that are due first are known. */
  get hasCaughtUp(): boolean {
    return this.#queue.finishedOffset >= this.#store.maxQueueOffset(TIMER_TOPIC, 0)
  }

  /** The master has delivered all messages of the slots before this time. */
  noteMaster({ nextSlotMs, queueOffset }: Pick<TimerCheck, 'nextSlotMs' | 'queueOffset'>): void {
    this.#nextSlotMs = Math.max(this.#nextSlotMs, nextSlotMs)
    this.#doneOffset = Math.max(this.#doneOffset, queueOffset)
    this.#fromMs = this.#nextSlotMs
    while (this.#heap.get(0, this.#first) && slotMsOf(this.#first.dueMs) < this.#nextSlotMs) {
      this.#heap.pop()
    }
    this.#forgetOld()
  }

  /** Reads the messages that are stored and not read yet, and saves the progress. */
  refresh(): void {
    this.#reading ??= this.#readAll()
      .then(() => this.#save())
      .catch((error: unknown) => {
        this.#log.warn('timers', `cannot follow the master's timer: ${describeError(error)}`)
      })
      .finally(() => {
        this.#reading = undefined
      })
  }

  /** Reads the message that is due next. @returns false when none waits */
  get(message: DueMessage): boolean {
    return this.#heap.get(0, message)
  }

  /** Whether a message was recalled, or stored again. */
  isVoid({ key }: TimedRecord, physicalOffset: number): boolean {
    const newer = this.#newer.get(key)
    return newer !== undefined && physicalOffset < newer.physicalOffset
  }

  /** The next message needs no delivery. */
  drop(): void {
    this.#heap.pop()
  }

  /** The next message is on its way. */
  take(): DueMessage {
    const message = createDueMessage()
    this.#heap.get(0, message)
    this.#heap.pop()
    this.#sending.add(message)
    return message
  }

  delivered(message: DueMessage): void {
    this.#sending.delete(message)
  }

  putBack(message: DueMessage): void {
    this.#sending.delete(message)
    this.#heap.push(message)
  }

  /** Notes how far deliveries are. */
  pass(nowMs: number): void {
    if (!this.hasCaughtUp) return
    let slotMs = Math.floor(nowMs / SECOND_MS) * SECOND_MS
    if (this.#heap.get(0, this.#first)) slotMs = Math.min(slotMs, slotMsOf(this.#first.dueMs))
    for (const { dueMs } of this.#sending) slotMs = Math.min(slotMs, slotMsOf(dueMs))
    this.#nextSlotMs = Math.max(this.#nextSlotMs, slotMs)
    this.#doneOffset = this.#queue.finishedOffset
    this.#forgetOld()
  }

  /** Saves what a restart, or the next master on this store, has to know. */
  async #save(): Promise<void> {
    const { progress } = this
    const { fromMs, untilMs, queueOffset } = this.#saved ?? { fromMs: -1 }
    const isSaved = progress.fromMs === fromMs && progress.untilMs === untilMs
    if (!this.isReady || (isSaved && progress.queueOffset === queueOffset)) return
    this.#saved = progress
    await saveDeliveredElsewhere(this.#store.layout.work, progress)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#resume(0)
    await this.#reading
    await this.#save()
  }

  async #readAll(): Promise<void> {
    const queue = this.#queue
    for (let count = 1; !this.#isClosed; count += 1) {
      const found = queue.find()
      const step = found === QueueStep.READY ? queue.read() : found
      // Units that are not built yet are read in the next second.
      if (step === QueueStep.EMPTY || step === QueueStep.UNBUILT) return
      if (step === QueueStep.READY) {
        this.#enter()
        queue.advance()
        queue.onWritten()
      }
      if (step === QueueStep.READING) {
        await sleep(await new Promise<number>((resolve) => (this.#resume = resolve)))
      }
      if (count % MESSAGES_PER_TICK === 0) await nextTurn()
    }
  }

  #enter(): void {
    const { bytes, view } = this.#queue
    const record = this.#record
    record.read(bytes, view)
    // Without a time, the master does not deliver it either.
    if (!record.describe(view)) return
    const { slotMs, dueMs, physicalOffset, recordBytes } = record.message
    if (slotMs < this.#nextSlotMs && view.queueOffset < this.#doneOffset) return
    const { isTombstone, isCopy } = record
    if (isTombstone || isCopy) this.#newer.set(record.key, { slotMs, physicalOffset })
    if (isTombstone) return
    this.#heap.push({ ...createDueMessage(), dueMs, physicalOffset, recordBytes })
  }

  #forgetOld(): void {
    for (const [key, { slotMs }] of this.#newer) {
      if (slotMs < this.#nextSlotMs) this.#newer.delete(key)
    }
  }
}

/**
 * Messages with a delivery time of their own (TimerMessageStore): stores them in the timer topic,
 * enters them into the wheel, and on a master delivers them when they are due.
 *
 * Its files are made for the first such message, so other brokers have none.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'
import { type WheelPlace, WheelScan } from '../../../engine/timer/wheel-scan.ts'
import type { Store, StoreListener } from '../../../workers/store/store.ts'
import { TIMERS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import type { TimerMetricsTable } from '../../protocol/timer-metrics.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { DeliveryScheduler } from '../base/delivery-scheduler.ts'
import type { Durability } from '../base/durability.ts'
import {
  type DeliveryContext,
  type OriginalMessage,
  originalMessageOf,
} from '../base/original-message.ts'
import type { PutPlace } from '../base/put-hooks.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { Table } from '../base/table.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import { CancelledMessages } from './cancelled-messages.ts'
import { hasTimer } from './open-timer.ts'
import { RunningTimer } from './running-timer.ts'
import { TimedMessages } from './timed-messages.ts'
import { TimerProgressTable } from './timer-progress.ts'
import { TimerRates } from './timer-rates.ts'

/** About the size of a small scheduled message. The wheel reads little more of a large one. */
const TIMED_RECORD_BYTES = 512

export interface TimerServiceParts extends DeliveryContext {
  readonly config: BrokerConfig
  readonly store: Store
  readonly stats: BrokerStats
  readonly durability: Durability
  readonly logger: Logger
  /** The broker's address as records store it. */
  readonly storeHost: Buffer
}

export class TimerService implements Capability, StoreListener {
  /** Stores messages that are to be delivered at a given time. */
  readonly timed: TimedMessages
  readonly cancelled = new CancelledMessages()
  readonly progress: TimerProgressTable
  readonly #parts: TimerServiceParts
  readonly #scheduler: DeliveryScheduler
  readonly #original: OriginalMessage
  readonly #rates = new TimerRates()
  #running: RunningTimer | undefined
  #place: PutPlace | undefined
  #isMaster = false

  constructor(parts: TimerServiceParts) {
    const { config, store, logger } = parts
    this.#parts = parts
    this.progress = new TimerProgressTable(store, logger)
    this.#scheduler = new DeliveryScheduler(store)
    this.#original = originalMessageOf(parts)
    this.timed = new TimedMessages({
      config,
      nowMs: () => store.log.nextTimestampMs,
      place: (dueMs) => this.place(dueMs),
      isRunning: () => this.#running !== undefined,
      announce: (put) => this.#running?.entries.announce(put),
    })
    if (hasTimer(store)) this.#running = this.#start()
    this.everySecond(performance.now())
    store.listen(this)
    store.holds.add('timers', {
      holds: ({ endOffset }) => this.#running?.holds(endOffset) ?? false,
      onDeleting: (cause) => {
        if (cause !== 'tier') this.#running?.noteDeleting()
      },
    })
  }

  onTablesCopied(): void {
    if (hasTimer(this.#parts.store)) this.#running ??= this.#start()
    this.#running?.follow()
  }

  onPromotion(): void {
    if (hasTimer(this.#parts.store)) this.#running ??= this.#start()
    this.#isMaster = true
    this.#running?.lead()
  }

  /**
   * The queue of the timer topic, in which a message is about to be stored. @param dueMs its
   * delivery, unless that is not near
   */
  place(dueMs = Number.POSITIVE_INFINITY): PutPlace {
    const { store, stats } = this.#parts
    this.#running ??= this.#startForSend()
    this.#running.entries.noteMessage(dueMs)
    this.#place ??= { tail: store.tail(TIMER_TOPIC, 0), stats: stats.sendStats(TIMER_TOPIC) }
    return this.#place
  }

  /** Whether a message of the timer topic is not delivered yet. */
  isWaiting(message: {
    readonly second: number
    readonly queueOffset: number
    readonly physicalOffset: number
  }): boolean {
    const running = this.#running
    if (running === undefined) return false
    const { slots, entries } = running
    const isEntered = message.queueOffset < entries.offset
    return message.second >= slots.loadSecond || !isEntered || slots.has(message.physicalOffset)
  }

  /** All messages of the slots before this second are delivered. */
  get nextSecond(): number {
    return this.#running?.slots.nextSecond ?? 0
  }

  /** Entries of the wheel for messages before this offset are void, because there are copies. */
  get movedOffset(): number {
    return this.#running?.moved.offset ?? 0
  }

  /** Queue offset up to which the messages of the timer topic are in the wheel. */
  get enteredOffset(): number {
    return this.#running?.entries.offset ?? Number.POSITIVE_INFINITY
  }

  /** Queue offset before which no message waits. It is 0 unless the wheel is empty. */
  get finishedOffset(): number {
    if (this.#running === undefined) return 0
    const { files, slots, entries } = this.#running
    const isEmpty = slots.loadedCount === 0 && files.wheel.nextUsed(slots.nextSecond) === undefined
    return isEmpty ? entries.offset : 0
  }

  /** An estimate of the bytes that the wheel has to read to catch up with the master's. */
  get backlogBytes(): number {
    const { queueOffset = 0 } = this.progress.value ?? {}
    return Math.max(0, queueOffset - this.enteredOffset) * TIMED_RECORD_BYTES
  }

  /** Reads the wheel from a place on; undefined when the broker has none. */
  scan({ second, position }: WheelPlace): WheelScan | undefined {
    const running = this.#running
    if (running === undefined) return undefined
    const { nextSecond } = running.slots
    const place = second < nextSecond ? { second: nextSecond } : { second, position }
    return new WheelScan(running.files, place)
  }

  /** The content of `config/timercheck`; undefined before the first save. */
  get savedCheck(): Buffer | undefined {
    return this.#running?.files.savedCheck
  }

  /** The number of waiting messages by topic. */
  metrics(): TimerMetricsTable {
    return this.#running?.metrics.table() ?? { dataVersion: undefined, timingCount: new Map() }
  }

  get tables(): readonly Table[] {
    return this.#running === undefined ? [this.progress] : [this.progress, this.#running.metrics]
  }

  everySecond(nowMs: number): void {
    const running = this.#running
    this.#rates.sample(nowMs, running?.entries.offset ?? 0, running?.slots.takenCount ?? 0)
  }

  writeMetrics(writer: SnapshotWriter): void {
    // A sum over all brokers counts each message once.
    if (!this.#isMaster) return
    for (const [topic, { count }] of this.metrics().timingCount) {
      if (!writer.row(TIMERS)) continue
      writer.label(topic)
      writer.value(count)
    }
  }

  runtimeRows(): RuntimeRows {
    const running = this.#running
    const { store } = this.#parts
    const nowSecond = secondOf(store.log.clock())
    // A slave hears of passed slots only while there are messages.
    const next = this.#isMaster ? (running?.slots.nextSecond ?? nowSecond) : nowSecond
    const end = store.maxQueueOffset(TIMER_TOPIC, 0)
    return [
      ['timerReadBehind', String(Math.max(0, nowSecond - next))],
      ['timerOffsetBehind', String(running === undefined ? 0 : end - running.entries.offset)],
      ['timerCongestNum', String(running?.slots.waitingCount ?? 0)],
      ...this.#rates.rows(),
    ]
  }

  onRolledBack(): void {
    this.#running?.entries.forgetAnnounced()
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    this.#original.forget(topic)
    if (isDeleted) this.#running?.metrics.forget(topic)
  }

  async close(): Promise<void> {
    await (this.#running ?? this.#scheduler).close()
  }

  #startForSend(): RunningTimer {
    try {
      const running = this.#start()
      running.lead()
      return running
    } catch (error) {
      const remark = `cannot create the timer's files: ${describeError(error)}`
      throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
    }
  }

  #start(): RunningTimer {
    return new RunningTimer({
      ...this.#parts,
      progress: this.progress,
      scheduler: this.#scheduler,
      original: this.#original,
      cancelled: this.cancelled,
      place: () => this.place(),
    })
  }
}

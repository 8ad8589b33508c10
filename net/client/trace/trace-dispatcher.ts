import { describeError } from '../../../engine/base/errors.ts'
import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { isServerAway } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'
import { packTraces, type TraceMessage } from './trace-packing.ts'
import type { TraceEvent } from './trace-record.ts'

/** Options of a {@link TraceDispatcher}. */
export interface TraceDispatcherOptions {
  /** Topic that traces are sent to. */
  readonly topic: string
  /** Connections that `send` uses. They are closed with the dispatcher. */
  readonly instance: ClientInstance
  /** Sends a message to the topic of traces. */
  readonly send: (message: TraceMessage) => Promise<void>
  readonly logger: Logger
}

/** So many waiting events are sent at once (Java: ClientConfig.traceMsgBatchNum). */
const BATCH_COUNT = 10
/** Fewer are sent so long after the last flush, in milliseconds (Java: flushTraceInterval). */
const FLUSH_INTERVAL_MS = 5_000
/** Largest number of waiting events, some tens of megabytes. Java's 2,048 (traceContextQueue) are
 *  reached within milliseconds by a burst of sends. */
const WAITING_COUNT_MAX = 100_000
/** Number of flushes at the same time (Java: the threads of traceExecutor). */
const FLUSH_COUNT_MAX = 4
/** Largest number of events in one flush. */
const FLUSH_EVENTS_MAX = 1_000
/** Time limit of a close for the last traces, in milliseconds (Java: WAIT_FOR_SHUTDOWN). */
const CLOSE_TIMEOUT_MS = 5_000

/**
 * Sends traces in the background, several events in one message, over connections of its own.
 * Traces that cannot be sent are dropped, and the log has their number. RocketMQ:
 * `AsyncTraceDispatcher`.
 */
export class TraceDispatcher extends Lifecycle {
  readonly #options: TraceDispatcherOptions
  readonly #log: LimitedLogger
  #waiting: TraceEvent[] = []
  readonly #flushes = new Set<Promise<void>>()
  /** Number of records that are being sent. */
  #sendingCount = 0
  /** Number of records that were dropped. */
  #lostCount = 0
  #lastFlushMs = performance.now()
  #timer: NodeJS.Timeout | undefined
  /** Time at which the timer fires. */
  #dueMs = 0

  constructor(options: TraceDispatcherOptions) {
    super()
    this.#options = options
    this.#log = new LimitedLogger(options.logger)
    this.attach(options.instance)
    this.markOpen()
  }

  /** Adds an event, or drops it when too many wait. Never throws. */
  readonly append = (event: TraceEvent): void => {
    if (this.status !== 'open' || this.#waiting.length >= WAITING_COUNT_MAX) {
      this.#lostCount += 1
      const why = this.status === 'open' ? `${WAITING_COUNT_MAX} wait` : 'the client is closed'
      this.#log.warn('dropped', `a trace of ${event.group} is dropped: ${why}`)
      return
    }
    this.#waiting.push(event)
    this.#arm()
  }

  protected override async drain(): Promise<void> {
    clearTimeout(this.#timer)
    await within(CLOSE_TIMEOUT_MS, Promise.allSettled([this.#sendAll()]))
    const lostCount = this.#lostCount + this.#waiting.length + this.#sendingCount
    this.#waiting = []
    if (lostCount === 0) return
    this.#log.warn('lost', `${lostCount} traces were not sent to ${this.#options.topic}`)
  }

  protected override async abort(reason: Error): Promise<void> {
    clearTimeout(this.#timer)
    this.#waiting = []
    await this.#options.instance.destroy(reason)
  }

  /** Sets the timer of the next flush, so that no message has to wait for one. */
  #arm(): void {
    const { length } = this.#waiting
    if (length === 0 || this.#flushes.size >= FLUSH_COUNT_MAX) return
    const nowMs = performance.now()
    const isFull = length >= BATCH_COUNT
    const dueMs = isFull ? nowMs : Math.max(nowMs, this.#lastFlushMs + FLUSH_INTERVAL_MS)
    if (this.#timer !== undefined && this.#dueMs <= dueMs) return
    clearTimeout(this.#timer)
    this.#dueMs = dueMs
    this.#timer = setTimeout(() => this.#wake(isFull ? BATCH_COUNT : 1), dueMs - nowMs)
    // The timer need not keep the process alive: a close sends the waiting traces.
    this.#timer.unref()
  }

  #wake(countMin: number): void {
    this.#timer = undefined
    if (this.status !== 'open') return
    this.#startFlushes(countMin)
    this.#arm()
  }

  /** Starts flushes while at least `countMin` events wait. */
  #startFlushes(countMin: number): void {
    while (this.#waiting.length >= countMin && this.#flushes.size < FLUSH_COUNT_MAX) {
      const events = this.#waiting.splice(0, FLUSH_EVENTS_MAX)
      this.#lastFlushMs = performance.now()
      const flush = this.#flush(events).finally(() => {
        this.#flushes.delete(flush)
        if (this.status === 'open') this.#arm()
      })
      this.#flushes.add(flush)
    }
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.length > 0 || this.#flushes.size > 0) {
      this.#startFlushes(1)
      await Promise.race(this.#flushes)
    }
  }

  async #flush(events: readonly TraceEvent[]): Promise<void> {
    const messages = packTraces(events)
    for (const { count } of messages) this.#sendingCount += count
    for (const message of messages) {
      const isSent = await this.#sendMessage(message)
      this.#sendingCount -= message.count
      if (!isSent) this.#lostCount += message.count
    }
  }

  /** Sends again while servers are away. Returns whether the message is stored. */
  async #sendMessage(message: TraceMessage): Promise<boolean> {
    for (;;) {
      try {
        await this.#options.send(message)
        return true
      } catch (error) {
        if (isServerAway(error) && this.status === 'open') continue
        const kind = error instanceof ClientError ? error.code : 'failed'
        this.#log.warn(kind, `traces not sent to ${this.#options.topic}: ${describeError(error)}`)
        return false
      }
    }
  }
}

import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import {
  clearInterval,
  performance,
  setInterval,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { ClientCounters } from '../instance/client-stats.ts'
import { Fifo } from '../instance/fifo.ts'
import { WorkInProgress } from '../instance/work-in-progress.ts'
import { ClientError } from '../message/client-error.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { type PulledMessage, withTries } from '../message/pulled-messages.ts'
import { hasTime, nextSlice } from '../message/time-slice.ts'
import { BatchWait } from './batch-wait.ts'
import type { BroadcastRetries } from './broadcast-retries.ts'
import { type ConsumeSource, Dispatcher, type Inbox, type MessageTarget } from './dispatcher.ts'
import type { ListenerCall, ListenerCalls } from './listener-calls.ts'
import { failedOf, isDone, type ListenerOutcome } from './listener-outcome.ts'
import {
  type PushConsumerConfig,
  reconsumeTimesMaxOf,
  SUSPEND_MS_MAX,
  SUSPEND_MS_MIN,
} from './push-options.ts'
import type { QueuePauses } from './queue-pauses.ts'
import { delayMsOf } from './retry-delays.ts'

/** Options of a {@link Consumption}. */
export interface ConsumptionOptions {
  /** For a broadcasting consumer. */
  readonly retries?: Pick<BroadcastRetries, 'noteFailure'> | undefined
  readonly config: PushConsumerConfig
  readonly calls: ListenerCalls
  readonly pauses: QueuePauses
  /** Whether this consumer holds the lock of an orderly queue. */
  readonly isHeld: (queue: MessageQueue) => boolean
  /** Hands a message back to a broker, to be delivered again or to become a dead letter. */
  readonly sendBack: (pulled: PulledMessage, delayLevel: number) => Promise<void>
  /**
   * Sends a retry of a paused topic to the end of its queue, which all topics share. Kept here, it
   * would hold back the offset, and each restart would repeat the later retries of other topics.
   */
  readonly postpone: ((pulled: PulledMessage) => Promise<void>) | undefined
}

/** A failed message that waits for a broker to take it. */
interface Failure {
  readonly pulled: PulledMessage
  readonly delayLevel: number
  /** The listener does not get it again before this time, by `performance.now`. */
  readonly dueMs: number
}

interface Call extends ListenerCall {
  readonly inbox: Inbox
  /** Its place in `#calls`; -1 when it has ended or timed out. */
  index: number
}

/** The messages that wait to be handed back to one broker. */
interface Returns {
  readonly waiting: Fifo<() => Promise<void>>
  activeCount: number
}

/** Send-backs in flight to a broker, or `consumeConcurrency` if higher. They share its flushes. */
const RETURN_COUNT_MAX = 64
/** Pause after no broker has taken a message back, in milliseconds
 *  (Java: ConsumeMessageConcurrentlyService.submitConsumeRequestLater). */
const RETRY_HERE_MS = 5_000
/** Interval at which late calls, and locks that are in doubt, are checked, in milliseconds. */
const CHECK_MS = 1_000
/** Delay level for the messages of a late call (Java: ProcessQueue.cleanExpiredMsg). */
const LATE_DELAY_LEVEL = 3

/**
 * Calls the listener with the messages of a {@link Dispatcher}, and acts on its results. RocketMQ:
 * `ConsumeMessageConcurrentlyService`, `ConsumeMessageOrderlyService`.
 *
 *                        concurrently                  orderly
 *     calls per queue    many                          one
 *     failure            handed back to the broker     repeated here, before later messages
 *     broadcast failure  repeated here, after a pause  the same
 *     timeout            handed back, the slot freed   only the signal
 *     revoked queue      results do not count          waits for the call, whose result counts
 */
export class Consumption implements MessageTarget {
  readonly counters = new ClientCounters()
  readonly #options: ConsumptionOptions
  readonly #isOrderly: boolean
  readonly #concurrency: number
  readonly #batchSizeMax: number
  readonly #log: LimitedLogger
  readonly #dispatcher: Dispatcher
  readonly #batchWait: BatchWait | undefined
  /** Calls in the listener, in any order. */
  readonly #calls: Call[] = []
  readonly #slots = new WorkInProgress()
  /** By broker. They take no slots, so a slow flush does not stop the listener. */
  readonly #returns = new Map<string, Returns>()
  readonly #returning = new WorkInProgress()
  /** Orderly queues with a call, perhaps of an earlier source, and the callbacks for its end. */
  readonly #busy = new Map<string, (() => void)[]>()
  readonly #lateTimer: NodeJS.Timeout
  #isScheduled = false
  #isPumping = false
  #isEnding = false
  /** Last reading of the clock. The end of one call is also the start of the next. */
  #nowMs = 0

  constructor(options: ConsumptionOptions) {
    const { batchSizeMax, consumeConcurrency, consumeMode, consumeTimeoutMs, logger } =
      options.config
    const { pauses, postpone } = options
    this.#options = options
    this.#isOrderly = consumeMode === 'orderly'
    this.#concurrency = consumeConcurrency
    this.#batchSizeMax = batchSizeMax
    this.#log = new LimitedLogger(logger)
    // Not at once: the next pull is sent first, so that the broker works while the listener does.
    this.#dispatcher = new Dispatcher(() => this.#pumpLater(), pauses, postpone !== undefined)
    if (options.config.batchWaitMs > 0)
      this.#batchWait = new BatchWait(options.config, this.#dispatcher)
    const checkMs = Math.min(CHECK_MS, consumeTimeoutMs)
    this.#lateTimer = setInterval(() => this.#endLateCalls(), checkMs).unref()
  }

  add(source: ConsumeSource, messages: readonly PulledMessage[]): void {
    this.#batchWait?.noteArrival(source, messages)
    this.#dispatcher.add(source, messages)
  }

  finish(source: ConsumeSource): Promise<void> | undefined {
    const key = queueKey(source.queue)
    this.#dispatcher.finish(source)
    this.#batchWait?.wake(source)
    if (!this.#isOrderly) source.processQueue.drop()
    for (const { context } of this.#calls.filter(({ inbox }) => inbox.source === source)) {
      context.abort(new ClientError('CLIENT_QUEUE_NOT_ASSIGNED', `the consumer has lost ${key}`))
    }
    const waiters = this.#busy.get(key)
    return waiters && new Promise((resolve) => waiters.push(resolve))
  }

  /** See {@link Dispatcher.truncate}. */
  truncate(source: ConsumeSource, queueOffset: number): void {
    this.#dispatcher.truncate(source, queueOffset)
  }

  /** Starts no more calls. Resolves when calls and send-backs have ended, or after `timeoutMs`. */
  async end(timeoutMs: number): Promise<void> {
    this.#isEnding = true
    const reason = new ClientError('CLIENT_CLOSED', 'the consumer is closing')
    for (const { context } of this.#calls) context.abort(reason)
    const ended = this.#slots.ended().then(() => this.#returning.ended())
    await within(timeoutMs, Promise.allSettled([ended]))
    for (const { waiting } of this.#returns.values()) while (waiting.size > 0) waiting.shift()
    clearInterval(this.#lateTimer)
  }

  /** Whether a call is in progress for an orderly queue. */
  isBusy(queue: MessageQueue): boolean {
    return this.#busy.has(queueKey(queue))
  }

  #pumpLater(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    void nextSlice().then(() => {
      this.#isScheduled = false
      this.#pump()
    })
  }

  /** Starts calls while there are slots, messages and time. One that ends at once re-enters. */
  #pump(nowMs = performance.now()): void {
    this.#nowMs = nowMs
    if (this.#isPumping) return
    this.#isPumping = true
    while (!this.#isEnding && this.#slots.count < this.#concurrency) {
      if (!hasTime(this.#nowMs)) {
        this.#pumpLater()
        break
      }
      const inbox = this.#dispatcher.next(this.#nowMs)
      if (inbox === undefined) break
      if (this.#options.pauses.has(inbox.topic)) {
        const taken = inbox.take(1)
        void this.#returnInTurn(inbox.source, () => this.#postpone(inbox, taken))
      } else if (this.#batchWait?.holds(inbox, this.#nowMs) !== true) {
        if (!this.#isOrderly || this.#acquire(inbox)) this.#start(inbox)
      }
    }
    this.#isPumping = false
  }

  /** Reserves an orderly queue for one call, or else blocks its inbox. */
  #acquire(inbox: Inbox): boolean {
    const waiters = this.#busy.get(inbox.queueKey)
    if (waiters === undefined && this.#options.isHeld(inbox.source.queue)) {
      this.#busy.set(inbox.queueKey, [])
      return true
    }
    if (waiters === undefined) this.#suspend(inbox, CHECK_MS)
    else waiters.push(this.#dispatcher.block(inbox))
    return false
  }

  #suspend(inbox: Inbox, ms: number): void {
    setTimeout(this.#dispatcher.block(inbox), ms).unref()
  }

  #start(inbox: Inbox): void {
    const { calls } = this.#options
    const call: Call = {
      inbox,
      messages: inbox.take(this.#batchSizeMax),
      context: calls.contextOf(inbox.source.queue),
      isRetried: true,
      startedMs: this.#nowMs,
      index: this.#calls.length,
      end: (outcome, endedMs) => this.#conclude(call, outcome, endedMs),
    }
    this.#calls.push(call)
    this.#slots.begin()
    inbox.source.onCall?.(call.messages, call.startedMs)
    calls.start(call)
    // The listener has used time before its first `await`, and the next call starts at once.
    if (call.index >= 0 && this.#slots.count < this.#concurrency) this.#nowMs = performance.now()
  }

  /** The messages count for their queue's limits meanwhile, which bounds the backlog. */
  async #returnInTurn(
    { queue, processQueue }: ConsumeSource,
    send: () => Promise<void>,
  ): Promise<void> {
    const returns: Returns = this.#returns.get(queue.brokerName) ?? {
      waiting: new Fifo(),
      activeCount: 0,
    }
    this.#returns.set(queue.brokerName, returns)
    returns.waiting.push(async () => (processQueue.isDropped ? undefined : send()))
    if (returns.activeCount >= Math.max(RETURN_COUNT_MAX, this.#concurrency)) return
    returns.activeCount += 1
    this.#returning.begin()
    while (returns.waiting.size > 0) await returns.waiting.shift()!()
    returns.activeCount -= 1
    this.#returning.end()
  }

  async #postpone({ source, topic }: Inbox, taken: readonly PulledMessage[]): Promise<void> {
    try {
      await this.#options.postpone!(taken[0]!)
      if (!source.processQueue.isDropped) source.complete(taken)
    } catch (error) {
      this.#log.warn('paused', `a retry of ${topic} is kept here: ${describeError(error)}`)
      setTimeout(() => this.add(source, taken), RETRY_HERE_MS).unref()
    }
  }

  #endLateCalls(): void {
    const { consumeTimeoutMs } = this.#options.config
    const nowMs = performance.now()
    const late = this.#calls.filter(({ startedMs }) => nowMs - startedMs > consumeTimeoutMs)
    for (const call of late.sort((a, b) => a.startedMs - b.startedMs)) {
      const message = `${call.messages.length} messages not consumed in ${consumeTimeoutMs} ms`
      call.context.abort(new ClientError('CLIENT_TIMEOUT', message))
      if (this.#isOrderly) continue
      this.#log.warn('late', message)
      call.context.delayLevel = LATE_DELAY_LEVEL
      this.#conclude(call, { kind: 'later' }, performance.now())
    }
  }

  #conclude(call: Call, outcome: ListenerOutcome, endedMs: number): void {
    const { context, index, inbox } = call
    if (index < 0) return
    const last = this.#calls.pop()!
    if (last !== call) {
      last.index = index
      this.#calls[index] = last
    }
    call.index = -1
    const isSuccess = isDone(outcome)
    const messages = failedOf(outcome) ?? call.messages
    if (messages !== call.messages) this.#completeOthers(call, messages, endedMs)
    this.counters.record(messages.length, isSuccess, endedMs - call.startedMs)
    const isManual = this.#isOrderly && (!context.autoCommit || inbox.uncommitted.length > 0)
    if (inbox.source.processQueue.isDropped || (!isSuccess && context.isInterrupted)) {
      // The next owner of the queue gets these messages again.
      this.#release(inbox, endedMs)
    } else if (isSuccess && !isManual) {
      inbox.source.onSuccess?.()
      inbox.source.complete(messages, endedMs)
      this.#release(inbox, endedMs)
    } else if (this.#isOrderly) {
      void this.#settleInOrder(call, outcome).finally(() => this.#release(inbox, performance.now()))
    } else {
      this.#retry({ ...call, messages }, endedMs)
      this.#release(inbox, endedMs)
    }
  }

  #completeOthers(
    { inbox: { source }, messages }: Call,
    failed: readonly PulledMessage[],
    nowMs: number,
  ): void {
    const consumed = [...new Set(messages).difference(new Set(failed))]
    this.counters.succeededCount += consumed.length
    if (!source.processQueue.isDropped) source.complete(consumed, nowMs)
  }

  #release(inbox: Inbox, nowMs: number): void {
    if (this.#isOrderly) {
      for (const wake of this.#busy.get(inbox.queueKey)!) wake()
      this.#busy.delete(inbox.queueKey)
    }
    this.#slots.end()
    this.#pump(nowMs)
  }

  /** Broadcast messages have no retry topic, so they wait here, and hold back their offset. */
  #retry({ context: { delayLevel }, inbox: { source }, messages }: Call, nowMs: number): void {
    const { config } = this.#options
    const chosenMs = delayLevel > 0 ? delayMsOf(delayLevel) : 0
    const failures: Failure[] = []
    for (const pulled of messages) {
      const { reconsumeTimes } = pulled.message
      const isSpent = delayLevel < 0 || reconsumeTimes >= reconsumeTimesMaxOf(config)
      if (isSpent || config.messageModel === 'clustering' || pulled.failure !== undefined) {
        const dueMs = isSpent ? Number.POSITIVE_INFINITY : nowMs + chosenMs
        failures.push({ pulled, delayLevel, dueMs })
      } else {
        const pauseMs = chosenMs || Math.min(config.suspendMs * 2 ** reconsumeTimes, SUSPEND_MS_MAX)
        this.#retryHere(source, withOneMoreTry(pulled), pauseMs)
      }
    }
    if (failures.length > 0) void this.#returnInTurn(source, () => this.#handBack(source, failures))
  }

  #retryHere(source: ConsumeSource, again: PulledMessage, pauseMs: number): void {
    this.#options.retries?.noteFailure(source, again)
    source.processQueue.countPaused(1)
    setTimeout(() => {
      source.processQueue.countPaused(-1)
      this.add(source, [again])
    }, pauseMs).unref()
  }

  async #handBack(source: ConsumeSource, failures: readonly Failure[]): Promise<void> {
    // Together, so that they share a flush.
    const handed = failures.map(async (failure) => {
      if (!(await this.#trySendBack(failure.pulled, failure.delayLevel))) return [failure]
      if (!source.processQueue.isDropped) source.complete([failure.pulled])
      return []
    })
    const kept = (await Promise.all(handed)).flat()
    if (kept.length > 0) setTimeout(() => this.#retryKept(source, kept), RETRY_HERE_MS).unref()
  }

  /** The listener gets the messages that are due. The others are offered to brokers again. */
  #retryKept(source: ConsumeSource, kept: readonly Failure[]): void {
    if (this.#isEnding) return
    const nowMs = performance.now()
    const { due = [], early } = Object.groupBy(kept, ({ dueMs }) =>
      dueMs <= nowMs ? 'due' : 'early',
    )
    const again = due.map(({ pulled }) => withOneMoreTry(pulled))
    this.add(source, again)
    if (early !== undefined) void this.#returnInTurn(source, () => this.#handBack(source, early))
  }

  /** Commits, or puts messages back at the head of their inbox for another call after a pause. */
  async #settleInOrder(
    { context, inbox, messages }: Call,
    { kind }: ListenerOutcome,
  ): Promise<void> {
    const { config } = this.#options
    const { processQueue, complete } = inbox.source
    // The listener was not called for an unreadable body, and could not set `autoCommit` to false.
    const autoCommit =
      context.autoCommit && !(kind === 'unreadable' && inbox.uncommitted.length > 0)
    const isFailure = kind !== 'success' && kind !== 'commit' && kind !== 'rollback'
    let retried: PulledMessage[] = []
    for (const pulled of messages) {
      const isSpent =
        kind === 'unreadable' || pulled.message.reconsumeTimes >= reconsumeTimesMaxOf(config)
      if (!isFailure || (isSpent && (await this.#trySendBack(pulled, 0))))
        inbox.uncommitted.push(pulled)
      else retried.push(kind === 'unreadable' ? pulled : withOneMoreTry(pulled))
    }
    if (processQueue.isDropped) return
    if (autoCommit ? retried.length < messages.length : kind === 'commit') {
      complete(inbox.uncommitted.splice(0))
    } else if (kind === 'rollback') retried = inbox.uncommitted.splice(0)
    if (retried.length > 0) {
      inbox.waiting.prepend(retried)
      const wantedMs = context.suspendMs < 0 ? config.suspendMs : context.suspendMs
      const pauseMs = Math.min(Math.max(wantedMs, SUSPEND_MS_MIN), SUSPEND_MS_MAX)
      this.#suspend(inbox, pauseMs)
      inbox.source.onFailure?.(retried, pauseMs)
    } else if (
      inbox.waiting.size === 0 &&
      inbox.uncommitted.length > 0 &&
      !processQueue.overdraw()
    ) {
      const held = `${inbox.uncommitted.length} messages of ${inbox.queueKey} wait for a commit`
      const remedy = 'commit earlier, or raise queueCountMax and totalCountMax'
      this.#log.warn('uncommitted', `${held}, and no more are pulled: ${remedy}`)
    }
  }

  async #trySendBack(pulled: PulledMessage, delayLevel: number): Promise<boolean> {
    try {
      await this.#options.sendBack(pulled, delayLevel)
      return true
    } catch (error) {
      this.#log.error(
        'kept',
        `${pulled.message.messageId} not handed back: ${describeError(error)}`,
      )
      return false
    }
  }
}

/** A copy of a message whose `reconsumeTimes` is higher by one. */
function withOneMoreTry(pulled: PulledMessage): PulledMessage {
  return withTries(pulled, pulled.message.reconsumeTimes + 1)
}

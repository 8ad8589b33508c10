import { setTimeout as sleep } from 'node:timers/promises'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { settledWithin } from '../instance/settled-within.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import { CallSlots } from './call-slots.ts'
import type { ConsumeSource, Consumption } from './consumption.ts'
import { type ListenerCalls, withOneMoreTry } from './listener-calls.ts'
import type { ListenerOutcome } from './listener-outcome.ts'
import { SUSPEND_MS_MAX, SUSPEND_MS_MIN } from './push-options.ts'

/** Options of an {@link OrderlyConsumption}. */
export interface OrderlyConsumptionOptions {
  readonly calls: ListenerCalls
  /** Largest number of queues with a call of the listener in progress. */
  readonly concurrency: number
  /** Largest number of messages in one call of the listener. */
  readonly batchSizeMax: number
  /** Pause of a queue after a failure, in milliseconds. */
  readonly suspendMs: number
  /** After so many tries more than the first, a message is sent to the retry topic. */
  readonly reconsumeTimesMax: number
  /** Whether this consumer holds the lock of a queue. */
  readonly isHeld: (queue: MessageQueue) => boolean
  /** Sends a message to the retry topic. */
  readonly sendAsNew: (pulled: PulledMessage) => Promise<void>
  readonly logger: Logger
}

/** The messages of one queue, for one call of the listener after the other. */
interface Lane {
  waiting: readonly PulledMessage[]
  /** Messages that the listener has got but not committed, in order (`autoCommit` is false). */
  uncommitted: readonly PulledMessage[]
  running: Promise<void> | undefined
  /** Aborted when the queue is revoked, which also ends a pause. */
  readonly ending: AbortController
}

/** Results after which no message of the call is tried again. */
const DONE: ReadonlySet<ListenerOutcome['kind']> = new Set(['success', 'commit', 'rollback'])

/**
 * Calls the listener for the messages of a queue one after the other. A message that fails is tried
 * again after a pause, before later ones. RocketMQ: `ConsumeMessageOrderlyService`.
 *
 * A queue is revoked between two calls: the result of the call in progress counts, and the next
 * owner of the queue starts after its messages. While the lock of a queue is in doubt, its
 * messages wait.
 */
export class OrderlyConsumption implements Consumption {
  readonly #options: OrderlyConsumptionOptions
  readonly #log: LimitedLogger
  readonly #slots: CallSlots
  readonly #lanes = new Map<ConsumeSource, Lane>()
  /** The call in progress for each queue, which may belong to an earlier lane. */
  readonly #calls = new Map<string, Promise<void>>()

  constructor(options: OrderlyConsumptionOptions) {
    this.#options = options
    this.#log = new LimitedLogger(options.logger)
    this.#slots = new CallSlots(options.concurrency)
  }

  add(source: ConsumeSource, messages: readonly PulledMessage[]): void {
    const lane = this.#laneOf(source)
    lane.waiting = [...lane.waiting, ...messages]
    if (lane.running !== undefined || lane.waiting.length === 0) return
    lane.running = this.#run(source, lane).finally(() => {
      lane.running = undefined
    })
  }

  finish(source: ConsumeSource): Promise<void> | undefined {
    const lane = this.#lanes.get(source)
    this.#lanes.delete(source)
    lane?.ending.abort()
    return lane?.running
  }

  async end(timeoutMs: number): Promise<void> {
    const running = [...this.#lanes.values()].map((lane) => lane.running)
    for (const source of this.#lanes.keys()) void this.finish(source)
    const calls = [...running, ...this.#calls.values()].filter((call) => call !== undefined)
    await settledWithin(calls, timeoutMs)
  }

  /** Whether a call of the listener is in progress for a queue. */
  isBusy(queue: MessageQueue): boolean {
    return this.#calls.has(queueKey(queue))
  }

  #laneOf(source: ConsumeSource): Lane {
    let lane = this.#lanes.get(source)
    if (lane === undefined) {
      lane = { waiting: [], uncommitted: [], running: undefined, ending: new AbortController() }
      this.#lanes.set(source, lane)
    }
    return lane
  }

  /** Never rejects. */
  async #run(source: ConsumeSource, lane: Lane): Promise<void> {
    const { signal } = lane.ending
    while (lane.waiting.length > 0 && !isOver(source, lane)) {
      // An earlier lane of this queue may still be in its last call.
      await this.#calls.get(queueKey(source.queue))
      if (!(await this.#slots.take(signal))) return
      let pauseMs = 0
      try {
        if (isOver(source, lane) || !this.#options.isHeld(source.queue)) return
        pauseMs = await this.#track(source.queue, this.#step(source, lane))
      } finally {
        this.#slots.free()
      }
      if (pauseMs > 0) await pause(pauseMs, signal)
    }
  }

  async #track(queue: MessageQueue, step: Promise<number>): Promise<number> {
    const key = queueKey(queue)
    const call = step.then(() => undefined)
    this.#calls.set(key, call)
    try {
      return await step
    } finally {
      this.#calls.delete(key)
    }
  }

  /** Calls the listener once. Returns the pause before the next call, in milliseconds. */
  async #step(source: ConsumeSource, lane: Lane): Promise<number> {
    const { batchSizeMax, calls, suspendMs } = this.#options
    const batch = lane.waiting.slice(0, batchSizeMax)
    const context = calls.contextOf(source.queue)
    const outcome = await calls.call(batch, context)
    // Another member has the queue now and gets these messages again.
    if (source.processQueue.isDropped) return 0
    // The listener was not called for an unreadable body, and could not set `autoCommit` to false.
    const isUncalled = outcome.kind === 'unreadable' && lane.uncommitted.length > 0
    const autoCommit = context.autoCommit && !isUncalled
    const isRolledBack = outcome.kind === 'rollback' && !autoCommit
    const retried = isRolledBack
      ? [...lane.uncommitted, ...batch]
      : await this.#retriedOf(batch, outcome)
    const retriedOffsets = new Set(retried.map(({ queueOffset }) => queueOffset))
    const passed = batch.filter(({ queueOffset }) => !retriedOffsets.has(queueOffset))
    const uncommitted = isRolledBack ? [] : [...lane.uncommitted, ...passed]
    lane.waiting = [...retried, ...lane.waiting.slice(batch.length)]
    const isCommitted = autoCommit ? passed.length > 0 : outcome.kind === 'commit'
    lane.uncommitted = isCommitted ? [] : uncommitted
    if (isCommitted) source.complete(uncommitted)
    if (retried.length === 0) return 0
    const wantedMs = context.suspendMs < 0 ? suspendMs : context.suspendMs
    return Math.min(Math.max(wantedMs, SUSPEND_MS_MIN), SUSPEND_MS_MAX)
  }

  /** Sends messages that failed too often to the retry topic; returns those to try again. */
  async #retriedOf(
    batch: readonly PulledMessage[],
    outcome: ListenerOutcome,
  ): Promise<readonly PulledMessage[]> {
    if (DONE.has(outcome.kind)) return []
    const { reconsumeTimesMax } = this.#options
    const wasDelivered = outcome.kind !== 'unreadable'
    const retried: PulledMessage[] = []
    for (const pulled of batch) {
      const isSpent = wasDelivered
        ? pulled.message.reconsumeTimes >= reconsumeTimesMax
        : pulled.failure !== undefined
      if (isSpent && (await this.#trySendAsNew(pulled))) continue
      retried.push(wasDelivered ? withOneMoreTry(pulled) : pulled)
    }
    return retried
  }

  async #trySendAsNew(pulled: PulledMessage): Promise<boolean> {
    try {
      await this.#options.sendAsNew(pulled)
      return true
    } catch (error) {
      const { messageId } = pulled.message
      this.#log.error('kept', `${messageId} not sent to the retry topic: ${describeError(error)}`)
      return false
    }
  }
}

function isOver(source: ConsumeSource, lane: Lane): boolean {
  return lane.ending.signal.aborted || source.processQueue.isDropped
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  try {
    await sleep(ms, undefined, { signal })
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

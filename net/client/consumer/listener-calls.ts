import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import { isCalledFrom } from '../instance/called-from.ts'
import { CONSUME_CHANNEL } from '../instance/channels.ts'
import type { ConsumeHooks } from '../instance/hook-calls.ts'
import type { ConsumeHookContext } from '../instance/hooks.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapMessage, unwrapQueue } from '../message/namespace.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ConsumeStats } from './consume-stats.ts'
import { ListenerContext } from './listener-context.ts'
import type { ListenerLog } from './listener-log.ts'
import {
  failedOf,
  failureTest,
  isDone,
  isPartialFailure,
  type ListenerOutcome,
  returnOf,
} from './listener-outcome.ts'
import type { MessageListener } from './push-options.ts'

/** Options of {@link ListenerCalls}. */
export interface ListenerCallsOptions {
  readonly group: string
  readonly namespace: string
  readonly onMessage: MessageListener
  /** Whether the listener may return `'commit'` and `'rollback'`. */
  readonly isOrderly: boolean
  /** Hooks are told of a timeout after so many milliseconds. */
  readonly consumeTimeoutMs: number
  readonly stats: ConsumeStats
  readonly hooks: ConsumeHooks
  readonly listenerLog: ListenerLog
  readonly logger: Logger
}

/** One call of the listener. */
export interface ListenerCall {
  /** All readable, or a single one. */
  readonly messages: readonly PulledMessage[]
  readonly context: ListenerContext
  /** Whether the messages are delivered again after a failure. */
  readonly isRetried: boolean
  /** By `performance.now`, as is `endedMs`. */
  readonly startedMs: number
  /** Gets the outcome. Must not throw. */
  end(outcome: ListenerOutcome, endedMs: number): void
}

const SUCCESS: ListenerOutcome = { kind: 'success' }

/** A call whose start the hooks have seen. Their time does not count as the listener's. */
interface HookedCall {
  readonly hookContext: ConsumeHookContext
  readonly startedMs: number
}

/** A caller of `atMost`. */
interface Waiter {
  readonly count: number
  readonly resolve: () => void
}

let instanceCount = 0

/** Calls the listener, the hooks around it, and the log after a failure. */
export class ListenerCalls {
  readonly #options: ListenerCallsOptions
  readonly #log: LimitedLogger
  /** The context of the consumer's start. */
  readonly #scope = new AsyncScope()
  /** The calls in progress. A call keeps its slot, which costs less than an entry of a set. */
  readonly #slots: (ListenerCall | undefined)[] = []
  readonly #freeSlots: number[] = []
  readonly #waiters = new Set<Waiter>()

  constructor(options: ListenerCallsOptions) {
    this.#options = options
    this.#log = new LimitedLogger(options.logger)
    // The name is unique, so that a stack shows whether this listener is being called.
    instanceCount += 1
    Object.defineProperty(this.#run, 'name', { value: `agenaListener${instanceCount}` })
  }

  /** Number of calls in progress. */
  get count(): number {
    return this.#slots.length - this.#freeSlots.length
  }

  /** The calls in progress, including those that have exceeded `consumeTimeoutMs`. */
  get inProgress(): ListenerCall[] {
    return this.#slots.filter((call) => call !== undefined)
  }

  /** Whether the caller is the listener itself, which awaits this call. */
  isCalling(): boolean {
    return this.count > 0 && isCalledFrom(this.#run.name)
  }

  /** Resolves when no more than `count` calls are in progress. */
  atMost(count: number): Promise<void> {
    if (this.count <= count) return Promise.resolve()
    return new Promise((resolve) => this.#waiters.add({ count, resolve }))
  }

  /** A new context for one call of the listener. */
  contextOf(queue: MessageQueue): ListenerContext {
    const { namespace } = this.#options
    return new ListenerContext(unwrapQueue(namespace, queue))
  }

  /** Calls the hooks and the listener. May end `call` before it returns. */
  start(call: ListenerCall): void {
    this.#scope.run(() => this.#start(call))
  }

  #start(call: ListenerCall): void {
    const { context, isRetried, messages } = call
    const error = messages[0]!.failure
    if (error !== undefined) {
      this.#log.error('unreadable', `not delivered: ${describeError(error)}`)
      call.end({ kind: 'unreadable', error }, performance.now())
      return
    }
    const { group, hooks } = this.#options
    if (hooks.isEmpty || !isRetried) {
      void this.#run(call, undefined)
      return
    }
    const hookContext = { group, queue: context.queue, messages: this.#received(messages) }
    hooks.before(hookContext)
    void this.#run(call, { hookContext, startedMs: performance.now() })
  }

  /** Calls the listener alone, with messages that are not delivered again after a failure. */
  callDirectly(
    messages: readonly PulledMessage[],
    context: ListenerContext,
  ): Promise<ListenerOutcome> {
    return new Promise((end) => {
      this.start({ messages, context, isRetried: false, startedMs: performance.now(), end })
    })
  }

  /** Never rejects. */
  readonly #run = async (call: ListenerCall, hooked: HookedCall | undefined): Promise<void> => {
    const received = this.#received(call.messages)
    let outcome: ListenerOutcome
    const slot = this.#freeSlots.pop() ?? this.#slots.length
    this.#slots[slot] = call
    try {
      const result: unknown = CONSUME_CHANNEL.hasSubscribers
        ? this.#traced(received, call.context)
        : this.#options.onMessage(received, call.context)
      outcome = this.#outcomeOf(isThenable(result) ? await result : result, call.messages)
    } catch (error) {
      outcome = { kind: 'failed', error }
    }
    this.#slots[slot] = undefined
    this.#freeSlots.push(slot)
    this.#end(call, hooked, outcome)
  }

  #traced(messages: readonly ReceivedMessage[], context: ListenerContext): Promise<unknown> {
    const { group, onMessage } = this.#options
    const trace = { group, queue: context.queue, messages }
    return CONSUME_CHANNEL.tracePromise(async () => onMessage(messages, context), trace)
  }

  #received(messages: readonly PulledMessage[]): readonly ReceivedMessage[] {
    const { namespace } = this.#options
    if (messages.length === 1) return [unwrapMessage(namespace, messages[0]!.message)]
    return messages.map(({ message }) => unwrapMessage(namespace, message))
  }

  /** Updates the statistics, logs a failure, and tells the hooks and the caller. */
  #end(call: ListenerCall, hooked: HookedCall | undefined, outcome: ListenerOutcome): void {
    const { context, isRetried } = call
    const { consumeTimeoutMs, hooks, listenerLog, stats } = this.#options
    if (this.#waiters.size > 0) this.#wakeWaiters()
    const endedMs = performance.now()
    const ms = endedMs - (hooked?.startedMs ?? call.startedMs)
    const isSuccess = isDone(outcome)
    const messages = failedOf(outcome) ?? call.messages
    const { topic } = messages[0]!.message.queue
    stats.recordCall(topic, messages.length, ms, isSuccess, endedMs)
    if (messages !== call.messages)
      stats.recordConsumed(topic, call.messages.length - messages.length, endedMs)
    if (!isSuccess && isRetried && !context.isInterrupted)
      listenerLog.note(messages, context, outcome)
    if (hooked === undefined) {
      call.end(outcome, endedMs)
      return
    }
    const returned = returnOf(outcome, ms >= consumeTimeoutMs)
    hooks.after(hooked.hookContext, { isSuccess, returned })
    call.end(outcome, performance.now())
  }

  #wakeWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.count > waiter.count) continue
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
  }

  #outcomeOf(result: unknown, messages: readonly PulledMessage[]): ListenerOutcome {
    if (result === 'success') return SUCCESS
    const isOrderlyResult = result === 'commit' || result === 'rollback'
    if (result === 'later' || (isOrderlyResult && this.#options.isOrderly)) return { kind: result }
    if (this.#options.isOrderly || !isPartialFailure(result))
      return { kind: 'nothing', returned: result }
    const hasFailed = failureTest(
      result,
      messages.map(({ message }) => message),
    )
    const failed = messages.filter(({ message }) => hasFailed(message))
    return failed.length === 0 ? SUCCESS : { kind: 'later', failed }
  }
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function'
}

import { performance } from 'node:perf_hooks'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { isCalledFrom } from '../instance/called-from.ts'
import type { ConsumeHooks } from '../instance/hook-calls.ts'
import type { ConsumeHookContext } from '../instance/hooks.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapMessage, unwrapQueue } from '../message/namespace.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ConsumeStats } from './consume-stats.ts'
import type { ListenerLog } from './listener-log.ts'
import { isDone, type ListenerOutcome, returnOf } from './listener-outcome.ts'
import type { ConsumeContext, ConsumeResult, MessageListener } from './push-options.ts'

type Outcome = ListenerOutcome | Promise<ListenerOutcome>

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

/** The valid results of a listener. True for those that need `consumeMode: 'orderly'`. */
const RESULTS: ReadonlyMap<unknown, boolean> = new Map<ConsumeResult, boolean>([
  ['success', false],
  ['later', false],
  ['commit', true],
  ['rollback', true],
])

/** One call of the listener. */
interface ListenerCall {
  readonly messages: readonly PulledMessage[]
  readonly context: ConsumeContext
  /** Whether the messages are delivered again after a failure. */
  readonly isRetried: boolean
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
  /** Number of calls in progress, whose promise is pending. */
  #count = 0
  readonly #waiters = new Set<Waiter>()

  constructor(options: ListenerCallsOptions) {
    this.#options = options
    this.#log = new LimitedLogger(options.logger)
    // The name is unique, so that a stack shows whether this listener is being called.
    instanceCount += 1
    Object.defineProperty(this.#promised, 'name', { value: `agenaListener${instanceCount}` })
  }

  /** Number of calls in progress. */
  get count(): number {
    return this.#count
  }

  /** Whether the caller is the listener itself, which awaits this call. */
  isCalling(): boolean {
    return this.#count > 0 && isCalledFrom(this.#promised.name)
  }

  /** Resolves when no more than `count` calls are in progress. */
  atMost(count: number): Promise<void> {
    if (this.#count <= count) return Promise.resolve()
    return new Promise((resolve) => this.#waiters.add({ count, resolve }))
  }

  /** A new context for one call of the listener. */
  contextOf(queue: MessageQueue): ConsumeContext {
    const { namespace } = this.#options
    return { queue: unwrapQueue(namespace, queue), delayLevel: 0, suspendMs: -1, autoCommit: true }
  }

  /** Calls the hooks and the listener. Never throws or rejects. Returns a promise only when the
   *  listener does. */
  call(messages: readonly PulledMessage[], context: ConsumeContext): Outcome {
    const { consumeTimeoutMs, group, hooks } = this.#options
    if (hooks.isEmpty || this.#isUnreadable(messages)) return this.#call(messages, context)
    const hookContext: ConsumeHookContext = {
      group,
      queue: context.queue,
      messages: this.#received(messages),
    }
    hooks.before(hookContext)
    const startedMs = performance.now()
    return whenKnown(this.#call(messages, context), (outcome) => {
      const isLate = performance.now() - startedMs >= consumeTimeoutMs
      hooks.after(hookContext, { isSuccess: isDone(outcome), returned: returnOf(outcome, isLate) })
      return outcome
    })
  }

  /** Calls the listener alone, with messages that are not delivered again after a failure. */
  callDirectly(messages: readonly PulledMessage[], context: ConsumeContext): Outcome {
    return this.#call(messages, context, false)
  }

  #call(messages: readonly PulledMessage[], context: ConsumeContext, isRetried = true): Outcome {
    const unreadable = messages.find(({ failure }) => failure !== undefined)
    if (unreadable !== undefined) {
      this.#log.error('unreadable', `not delivered: ${describeError(unreadable.failure)}`)
      return { kind: 'unreadable', error: unreadable.failure }
    }
    const call: ListenerCall = { messages, context, isRetried, startedMs: performance.now() }
    const received = this.#received(messages)
    let outcome: ListenerOutcome
    try {
      const result: unknown = this.#options.onMessage(received, context)
      if (isThenable(result)) return this.#promised(call, result)
      outcome = this.#outcomeOf(result)
    } catch (error) {
      outcome = { kind: 'failed', error }
    }
    this.#record(call, outcome)
    return outcome
  }

  #received(messages: readonly PulledMessage[]): readonly ReceivedMessage[] {
    const { namespace } = this.#options
    return messages.map(({ message }) => unwrapMessage(namespace, message))
  }

  #isUnreadable(messages: readonly PulledMessage[]): boolean {
    return messages.some(({ failure }) => failure !== undefined)
  }

  readonly #promised = async (
    call: ListenerCall,
    result: PromiseLike<unknown>,
  ): Promise<ListenerOutcome> => {
    this.#count += 1
    let outcome: ListenerOutcome
    try {
      outcome = this.#outcomeOf(await result)
    } catch (error) {
      outcome = { kind: 'failed', error }
    }
    this.#count -= 1
    if (this.#waiters.size > 0) this.#wakeWaiters()
    this.#record(call, outcome)
    return outcome
  }

  /** Updates the statistics, and logs a failure. */
  #record(call: ListenerCall, outcome: ListenerOutcome): void {
    const { context, isRetried, messages, startedMs } = call
    const { listenerLog, stats } = this.#options
    const { topic } = messages[0]!.message.queue
    const isConsumed = isDone(outcome)
    stats.recordCall(topic, messages.length, performance.now() - startedMs, isConsumed)
    if (!isConsumed && isRetried) listenerLog.note(messages, context, outcome)
  }

  #wakeWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.#count > waiter.count) continue
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
  }

  #outcomeOf(result: unknown): ListenerOutcome {
    const needsOrder = RESULTS.get(result)
    const isKnown = needsOrder !== undefined && (this.#options.isOrderly || !needsOrder)
    return isKnown ? { kind: result as ConsumeResult } : { kind: 'nothing', returned: result }
  }
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function'
}

function whenKnown(
  outcome: Outcome,
  conclude: (outcome: ListenerOutcome) => ListenerOutcome,
): Outcome {
  return outcome instanceof Promise ? outcome.then(conclude) : conclude(outcome)
}

/** A copy of a message whose `reconsumeTimes` is higher by one. */
export function withOneMoreTry(pulled: PulledMessage): PulledMessage {
  const { bodyBytes, compressionFlags, failure, message, queueOffset } = pulled
  const again = { ...message, reconsumeTimes: message.reconsumeTimes + 1 }
  return { bodyBytes, compressionFlags, failure, message: again, queueOffset }
}

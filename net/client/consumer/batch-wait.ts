import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ConsumeSource, Dispatcher, Flow, Inbox } from './dispatcher.ts'
import type { PushConsumerConfig } from './push-options.ts'

type Limits = Pick<PushConsumerConfig, 'batchSizeMax' | 'batchWaitMs'>

/**
 * Holds back an inbox until it has a full batch, its first message has waited for `batchWaitMs`, or
 * flow control lets no more messages arrive. The wait takes no slot of the listener and no lock.
 */
export class BatchWait {
  readonly #limits: Limits
  readonly #dispatcher: Dispatcher
  /** By `performance.now`. The repetition of a failed orderly call has none, and does not wait. */
  readonly #dueMs = new WeakMap<PulledMessage, number>()
  /** The functions that end the waits in progress. */
  readonly #waits = new Map<Flow, Set<() => void>>()

  constructor(limits: Limits, dispatcher: Dispatcher) {
    this.#limits = limits
    this.#dispatcher = dispatcher
  }

  noteArrival(source: ConsumeSource, messages: readonly PulledMessage[]): void {
    const dueMs = performance.now() + this.#limits.batchWaitMs
    for (const pulled of messages) this.#dueMs.set(pulled, dueMs)
    this.wake(source)
  }

  /** Blocks `inbox` if its batch has to wait. */
  holds(inbox: Inbox, nowMs: number): boolean {
    const { source, waiting } = inbox
    const flow = flowOf(source)
    const leftMs = (this.#dueMs.get(waiting.first!) ?? nowMs) - nowMs
    if (leftMs <= 0 || waiting.size >= this.#limits.batchSizeMax || flow.isFull) return false
    if (waiting.first!.failure !== undefined) return false
    const waits = this.#waits.getOrInsertComputed(flow, () => new Set())
    const unblock = this.#dispatcher.block(inbox)
    const end = (): void => {
      clearTimeout(timer)
      waits.delete(end)
      if (waits.size === 0) this.#waits.delete(flow)
      unblock()
    }
    const timer = setTimeout(end, Math.ceil(leftMs)).unref()
    waits.add(end)
    return true
  }

  /** Has the inboxes that share the limits of `source` checked again. */
  wake(source: ConsumeSource): void {
    for (const end of this.#waits.get(flowOf(source)) ?? []) end()
  }
}

function flowOf({ feed, processQueue }: ConsumeSource): Flow {
  return feed ?? processQueue
}

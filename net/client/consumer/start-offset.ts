import { systemClock } from '../../../engine/base/real-timers.ts'
import type { QueueOffsets } from '../instance/queue-offsets.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { isRetryTopic } from '../message/resource-name.ts'
import type { OffsetStore } from './offset-store.ts'

/**
 * Start in a queue for which the group has committed no offset. `'first'`: the oldest message;
 * `'last'`: the next message, or in a young queue the first one; a date: the first message that was
 * stored at that time or later.
 */
export type ConsumeFrom = 'first' | 'last' | Date

/** A broker's clock may be behind the consumer's by so much, in milliseconds. */
export const CLOCK_SKEW_MS = 60_000

/** The state of a topic when the consumer subscribed to it. */
interface Beginning {
  readonly timeMs: number
  readonly queueKeys: ReadonlySet<string>
}

/**
 * Finds out the offset to start at in a queue that was just assigned.
 *
 * RocketMQ: `RebalancePushImpl.computePullFromWhereWithException`. Unlike there, a start by date
 * does not begin at 0 in a young queue, and neither retries nor the first messages of a later queue
 * are skipped.
 */
export class StartOffsets {
  readonly #from: ConsumeFrom
  readonly #store: OffsetStore
  readonly #offsets: QueueOffsets
  readonly #beginnings = new Map<string, Beginning>()

  constructor(from: ConsumeFrom, store: OffsetStore, offsets: QueueOffsets) {
    this.#from = from
    this.#store = store
    this.#offsets = offsets
  }

  /** Call it with a topic's present queues when the consumer subscribes to it. */
  begin(topic: string, queues: readonly MessageQueue[]): void {
    if (this.#beginnings.has(topic)) return
    this.#beginnings.set(topic, { timeMs: systemClock(), queueKeys: new Set(queues.map(queueKey)) })
  }

  end(topic: string): void {
    this.#beginnings.delete(topic)
  }

  /**
   * A start that depends on the time is committed at once: otherwise a member that gets the queue
   * before the next commit would skip the messages that arrived meanwhile.
   * @throws {ClientError} as any request
   */
  async of(queue: MessageQueue): Promise<number> {
    const [from, store] = [this.#from, this.#store]
    const stored = await store.fetch(queue, from === 'last')
    if (stored !== undefined) return stored
    // The broker corrects a 0 that is too small.
    if (from === 'first' || isRetryTopic(queue.topic)) return 0
    const own = store.get(queue)
    if (own !== undefined) return own
    const timeMs = from === 'last' ? this.#timeForLater(queue) : from.getTime()
    const offsets = this.#offsets
    const start = await (timeMs === undefined ? offsets.max(queue) : offsets.atTime(queue, timeMs))
    store.set(queue, start)
    await store.persist(queue)
    return start
  }

  /**
   * For a queue that has appeared since the consumer began with its topic, that time. It is not
   * simply read from 0: the queue of a broker that was down may have days of older messages.
   */
  #timeForLater(queue: MessageQueue): number | undefined {
    const beginning = this.#beginnings.get(queue.topic)
    if (beginning === undefined) return undefined
    const resumedMs = this.#store.savedMsOf?.(queue.topic)
    if (resumedMs === undefined && beginning.queueKeys.has(queueKey(queue))) return undefined
    return (resumedMs ?? beginning.timeMs) - CLOCK_SKEW_MS
  }
}

/** The name of a start in heartbeats (Java: ConsumeFromWhere). */
export function consumeFromWhereOf(from: ConsumeFrom): string {
  if (from === 'first') return 'CONSUME_FROM_FIRST_OFFSET'
  return from === 'last' ? 'CONSUME_FROM_LAST_OFFSET' : 'CONSUME_FROM_TIMESTAMP'
}

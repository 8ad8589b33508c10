/**
 * Hides the messages of a topic that are older than its lifetime, while the log still has them. The
 * store's reader asks it, so that every read sees the same.
 *
 *    deleted │ expired, hidden │ readable
 *            ▲ start of log    ▲ minimum offset
 *
 * A search by time moves the minimum offset of a queue. A read that meets an expired message waits
 * for one; {@link TopicExpiry.sweep} does the same for queues that nobody
 * reads. Nothing is saved: it all follows from the log and the clock.
 *
 * An owner that has copied the start of a queue to its end hides the originals here too.
 */

import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import { timestampIn } from '../../engine/queue/record-time.ts'
import type { QueueRecords } from '../../engine/read/queue-records.ts'
import { offsetByTime, storeTimeAt } from '../read/queue-times.ts'
import type { QueueExpiry } from '../read/store-reader.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'

/** Few messages expire between two searches, so a search tries a short range first. */
const FIRST_RANGE_COUNT = 64
const RANGE_GROWTH = 16
/** Reads rely on a search for this long. In a busy queue, each would need another otherwise. */
const VALID_MS = 100
/** A search counts from its end, unless it took longer, or the clock has jumped meanwhile. */
const SEARCH_MS_MAX = 1_000

/** The result of the last search in a queue. */
interface Edge {
  readonly minOffset: number
  /** Store time of the message there; undefined when there was none. */
  readonly oldestMs: number | undefined
  /** Messages stored before this time had expired when it ended. */
  readonly untilMs: number
  /** The queue's built units, if all had expired. A slave may yet copy further old messages. */
  readonly exhaustedCount: number | undefined
}

interface ExpiringTopic {
  lifetimeMs: number
  /** The deletion of a topic replaces the objects of its queues, and so discards these. */
  readonly edges: WeakMap<ReadableQueue, Edge>
  readonly searches: Map<ReadableQueue, Promise<void>>
}

/** Called when the minimum offset of a queue is about to move from one offset to another. */
export type OnExpiring = (queue: QueueKey, fromOffset: number, toOffset: number) => void

export class TopicExpiry implements QueueExpiry {
  /** Grows whenever messages expire. */
  version = 0
  readonly #store: ThreadedStore
  readonly #onExpiring: OnExpiring
  readonly #topics = new Map<string, ExpiringTopic>()
  /** By topic and queue id, see {@link hideBefore}. */
  readonly #floors = new Map<string, Map<number, number>>()

  constructor(store: ThreadedStore, onExpiring: OnExpiring) {
    this.#store = store
    this.#onExpiring = onExpiring
  }

  /** A longer lifetime shows messages again. @param lifetimeMs 0 for none */
  setLifetime(topic: string, lifetimeMs: number): void {
    const known = this.#topics.get(topic)
    if (lifetimeMs === 0) this.#topics.delete(topic)
    else if (known !== undefined && lifetimeMs <= known.lifetimeMs) known.lifetimeMs = lifetimeMs
    else this.#topics.set(topic, { lifetimeMs, edges: new WeakMap(), searches: new Map() })
  }

  /** Whether it may hide any message. */
  get isActive(): boolean {
    return this.#topics.size + this.#floors.size > 0
  }

  /** Hides the messages of a queue before an offset, whatever their age. 0 shows them again. */
  hideBefore({ topic, queueId }: QueueKey, offset: number): void {
    if (offset === this.floorOf({ topic, queueId })) return
    const floors = this.#floors.getOrInsert(topic, new Map())
    if (offset > 0) floors.set(queueId, offset)
    else floors.delete(queueId)
    if (floors.size === 0) this.#floors.delete(topic)
    this.version += 1
  }

  floorOf({ topic, queueId }: QueueKey): number {
    return this.#floors.get(topic)?.get(queueId) ?? 0
  }

  concerns(topic: string): boolean {
    return this.#topics.has(topic)
  }

  lifetimeOf(topic: string): number {
    return this.#topics.get(topic)?.lifetimeMs ?? 0
  }

  hasExpired(topic: string, storeTimestampMs: number): boolean {
    const known = this.#topics.get(topic)
    return known !== undefined && storeTimestampMs < this.#store.log.clock() - known.lifetimeMs
  }

  minOffsetOf(queue: ReadableQueue): number {
    const edge = this.#topics.get(queue.topic)?.edges.get(queue)
    return Math.max(edge?.minOffset ?? 0, this.floorOf(queue))
  }

  isOutdated(queue: ReadableQueue, { spans: [first] }: QueueRecords): boolean {
    const known = this.#topics.get(queue.topic)
    if (known === undefined || first === undefined) return false
    const untilMs = this.#store.log.clock() - known.lifetimeMs
    if (timestampIn(first.memory.bytes, first.start) >= untilMs) return false
    const edge = known.edges.get(queue)
    if (edge === undefined || Math.abs(untilMs - edge.untilMs) > VALID_MS) return true
    return edge.exhaustedCount !== undefined && edge.exhaustedCount !== queue.builtCount()
  }

  async advance(queue: ReadableQueue): Promise<void> {
    const known = this.#topics.get(queue.topic)
    if (known === undefined) return
    // A search in progress has an earlier time, but all who wait for it can share the next.
    await Promise.allSettled([known.searches.get(queue)])
    let search = known.searches.get(queue)
    if (search === undefined) {
      search = this.#search(known, queue).finally(() => known.searches.delete(queue))
      known.searches.set(queue, search)
    }
    await search
  }

  /**
   * Advances a queue if one of its messages may have expired.
   * @returns when the next one expires, unless older ones are copied from a master
   * @throws {StoreError} when the disk fails
   */
  async sweep(topic: string, queueId: number): Promise<number> {
    const store = this.#store
    const known = this.#topics.get(topic)
    if (known === undefined) return Number.POSITIVE_INFINITY
    const queue = store.readableQueue(topic, queueId)
    const { minOffset = 0, oldestMs } = known.edges.get(queue) ?? {}
    const isDue = oldestMs === undefined || this.hasExpired(topic, oldestMs)
    if (isDue && minOffset < store.maxQueueOffset(topic, queueId)) await this.advance(queue)
    return (known.edges.get(queue)?.oldestMs ?? store.log.clock()) + known.lifetimeMs
  }

  /** The first message from an offset on that was stored at or after a time, or the queue's end. */
  async firstFrom(
    { topic, queueId }: QueueKey,
    fromOffset: number,
    timestampMs: number,
  ): Promise<number> {
    const queue = this.#store.readableQueue(topic, queueId)
    const maxOffset = this.#store.maxQueueOffset(topic, queueId)
    for (let minOffset = fromOffset, count = FIRST_RANGE_COUNT; ; count *= RANGE_GROWTH) {
      const endOffset = Math.min(maxOffset, minOffset + count)
      const query = { minOffset, endOffset, timestampMs, boundary: 'lower' } as const
      minOffset = await offsetByTime(this.#store, queue, query)
      if (minOffset < endOffset || endOffset === maxOffset) return minOffset
    }
  }

  async #search(known: ExpiringTopic, queue: ReadableQueue): Promise<void> {
    const store = this.#store
    const { topic, queueId } = queue
    const searching = store.reads.findMinOffset(queue)
    if (searching instanceof Promise) await searching
    const { lifetimeMs } = known
    const untilMs = store.log.clock() - lifetimeMs
    const endOffset = store.maxQueueOffset(topic, queueId)
    const builtCount = queue.builtCount()
    const minOffset = await this.firstFrom(queue, store.minQueueOffset(topic, queueId), untilMs)
    const oldestMs =
      (minOffset < endOffset && (await storeTimeAt(store, queue, minOffset))) || undefined
    if (this.#topics.get(topic) !== known || store.readableQueue(topic, queueId) !== queue) return
    const fromOffset = store.minQueueOffset(topic, queueId)
    if (minOffset > fromOffset) {
      this.#onExpiring(queue, fromOffset, minOffset)
      this.version += 1
    }
    const exhaustedCount = oldestMs === undefined || oldestMs < untilMs ? builtCount : undefined
    const endedUntilMs = Math.min(store.log.clock() - lifetimeMs, untilMs + SEARCH_MS_MAX)
    known.edges.set(queue, { minOffset, oldestMs, untilMs: endedUntilMs, exhaustedCount })
  }
}

/** Finds and counts the messages that groups have not consumed. */
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import type { NowOrLater, QueueKey, Store } from '../../../workers/store/store.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import {
  type ConsumerOffsets,
  OFFSET_UNKNOWN,
  offsetKeyOf,
  topicAndGroup,
} from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import { boundTopicOf } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { isQueueOf, queueIdsOf } from '../topics/queue-ids.ts'
import type { Topic } from '../topics/topic.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { GroupQueue } from './lost-messages.ts'

/** Longest time for which a search of all offsets keeps the event loop from requests. */
const SLICE_MS = 2
/** Queues whose files are loaded at the same time. */
const LOADING_COUNT_MAX = 64
/** An offset can also go back without a reset. A warning notices that after this time. */
export const SEARCH_GAP_MS = 10 * 60_000

type EndOf = (queue: QueueKey) => NowOrLater<number>

/** A range of a queue in which a group was behind when it was found. */
export interface Backlog extends GroupQueue {
  readonly endOffset: number
}

export interface BacklogsParts {
  readonly store: Store
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly groupTopics: GroupTopics
  readonly offsets: ConsumerOffsets
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
  readonly stats: Pick<BrokerStats, 'pullOffset'>
}

export class Backlogs {
  readonly #parts: BacklogsParts

  constructor(parts: BacklogsParts) {
    this.#parts = parts
  }

  /** While it stays, no new backlog appears in old segments. But see {@link SEARCH_GAP_MS}. */
  get version(): string {
    const { groupTopics, offsets } = this.#parts
    return `${offsets.resets.journal.version} ${groupTopics.journal.version}`
  }

  /** Whether an application needs the queue, even if `readQueueNums` hides it at present. */
  isRead({ group, topic, queueId }: GroupQueue): boolean {
    return isQueueOf(this.#parts.store, this.#topicOf(group, topic), queueId)
  }

  /**
   * The queues in which a group needs messages before a physical offset. Only queues with a lag
   * cost a look-up in their files. A small table takes no promise.
   * @throws {StoreError} when the disk fails, or the store is closed
   */
  before(physicalOffset: number): NowOrLater<Backlog[]> {
    const endOf = this.#parts.store.reads.offsetsAt(physicalOffset)
    return endOf instanceof Promise ? endOf.then((found) => this.#until(found)) : this.#until(endOf)
  }

  #until(endOf: EndOf): NowOrLater<Backlog[]> {
    const slices = this.#search(endOf)
    const resume = (): NowOrLater<Backlog[]> => {
      const step = slices.next()
      if (step.done === true) return step.value
      return step.value.then(() => (this.#parts.store.status === 'open' ? resume() : []))
    }
    return resume()
  }

  *#search(endOf: EndOf): Generator<Promise<unknown>, Backlog[]> {
    const { groupTopics, store } = this.#parts
    const ends = new Map<QueueKey, NowOrLater<number>>()
    const found: Backlog[] = []
    const loading: Promise<void>[] = []
    const failures: unknown[] = []
    let sliceEndMs = performance.now() + SLICE_MS
    for (const key of groupTopics.pairs()) {
      const isFull = loading.length >= LOADING_COUNT_MAX
      if (isFull || performance.now() >= sliceEndMs) {
        yield Promise.all(isFull ? loading.splice(0) : []).then(() => nextTurn())
        sliceEndMs = performance.now() + SLICE_MS
      }
      const [topic, group] = topicAndGroup(key)
      for (const queueId of queueIdsOf(store, this.#topicOf(group, topic))) {
        const offset = groupTopics.neededOffset(group, topic, queueId)
        if (offset === OFFSET_UNKNOWN || offset >= store.maxQueueOffset(topic, queueId)) continue
        const queue = store.tail(topic, queueId)
        const end = ends.get(queue) ?? endOf(queue)
        ends.set(queue, end)
        const note = (endOffset: number): NowOrLater<unknown> => {
          if (offset >= endOffset) return undefined
          found.push({ group, topic, queueId, endOffset })
          // So that counting the backlog later reads no file.
          return store.reads.loadMinOffset(topic, queueId)
        }
        const noted = end instanceof Promise ? end.then(note) : note(end)
        if (noted instanceof Promise) loading.push(noted.catch((error) => failures.push(error)))
      }
    }
    if (loading.length > 0) yield Promise.all(loading)
    if (failures.length > 0) throw failures[0]
    return found
  }

  /** Whether the group has not committed all messages of a backlog that can still be read. */
  isOpen(backlog: Backlog): boolean {
    const { group, topic, queueId, endOffset } = backlog
    const { groupTopics, store } = this.#parts
    if (!this.isRead(backlog)) return false
    const committed = groupTopics.neededOffset(group, topic, queueId)
    if (committed === OFFSET_UNKNOWN || committed >= endOffset) return false
    const end = Math.min(endOffset, store.maxQueueOffset(topic, queueId))
    return Math.max(committed, store.reads.minOffsetSync(topic, queueId)) < end
  }

  /**
   * The number of messages that the group would miss if a backlog were deleted now.
   * @param fromOffset the first message that counts. @default the first of the queue
   */
  count(backlog: Backlog, fromOffset?: number): number {
    const { group, topic, queueId } = backlog
    const { clients, groupTopics, offsets, stats, store } = this.#parts
    const committed = groupTopics.neededOffset(group, topic, queueId)
    if (committed === OFFSET_UNKNOWN || committed >= backlog.endOffset) return 0
    if (!this.isRead(backlog)) return 0
    const connected = clients.consumerGroup(group)
    const start = Math.max(committed, fromOffset ?? store.reads.minOffsetSync(topic, queueId))
    const end = Math.min(backlog.endOffset, store.maxQueueOffset(topic, queueId))
    const popped = offsets.popped.get(offsetKeyOf(topic, group), queueId)
    if (popped === undefined) {
      // A consumer still has what it has pulled, and commits only every few seconds.
      const pulled = connected === undefined ? 0 : stats.pullOffset(group, topic, queueId)
      return Math.max(0, end - Math.max(start, pulled))
    }
    const inFlight = popped
      .oldest(end - committed)
      .filter(({ queueOffset }) => queueOffset >= start && queueOffset < end)
    return inFlight.length + Math.max(0, end - Math.max(start, popped.nextOffset))
  }

  /** Undefined unless the group's offsets in the topic's queues count. */
  #topicOf(group: string, topic: string): Topic | undefined {
    const { groups, groupTopics, offsets, store, topics } = this.#parts
    // A lite group reads the light queues of its topic instead, see light-backlogs.ts.
    const isLite = store.light !== undefined && boundTopicOf(groups.get(group)) === topic
    if (isLite && offsets.committedIn(offsetKeyOf(topic, group)) === undefined) return undefined
    return groupTopics.concerns(group, topic) ? topics.find(topic) : undefined
  }
}

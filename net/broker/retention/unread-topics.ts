/**
 * Keeps the messages of topics without a group from an early deletion, until anybody has read them.
 * `agena/topic-reads.json` has how far consumers without offsets have read, such as broadcasting
 * ones. When a group stops reading a topic, the messages so far count as read.
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import type { Holder, Question, SegmentRange, Store } from '../../../workers/store/store.ts'
import { int64, numberMap } from '../../protocol/json-shape.ts'
import {
  BENCH_TOPIC_PREFIX,
  BROWSING_GROUP,
  DEAD_LETTER_PREFIX,
  RETRY_PREFIX,
  TOOLS_GROUP,
} from '../../protocol/system-topics.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'
import { type ConsumerOffsets, topicAndGroup } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import { boundTopicOf } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { Topic } from '../topics/topic.ts'
import { isLiteTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { HoldRules } from './hold-rules.ts'
import type { GroupQueue } from './lost-messages.ts'

/** Retries and dead letters have holds of their own, and a benchmark's messages need none. */
const OWN_PREFIXES = [RETRY_PREFIX, DEAD_LETTER_PREFIX, BENCH_TOPIC_PREFIX]
const WAYS_OUT =
  'consume them with a group, shorten the reserve.time of the topic (agena admin updateTopic), ' +
  'or delete it (agena admin deleteTopic)'

export interface UnreadTopicsParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly groupTopics: GroupTopics
  readonly offsets: ConsumerOffsets
  readonly rules: HoldRules
  readonly logger: Logger
}

/** The oldest unread message of all topics without a group. */
interface Unread {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
}

interface Search {
  /** The {@link UnreadTopics.#version} at its start. */
  readonly version: string
  /** No message before this physical offset is unread. */
  readonly clearOffset: number
  readonly oldest?: Unread | undefined
  readonly failure?: string
}

/** By topic and queue id, the offset of the first unread message. */
export class UnreadTopics extends SavedMap<Map<number, number>> implements ReplicatedTable, Holder {
  readonly kind = 'progress'
  readonly name = 'topic-reads'
  readonly #parts: UnreadTopicsParts
  #search: Search | 'running' | undefined
  #isMaster = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: UnreadTopicsParts) {
    const path = join(parts.store.layout.work, 'topic-reads.json')
    super({ path, format: objectFormat(numberMap(int64)), logger: parts.logger })
    this.#parts = parts
  }

  /** This broker is the master, and records the reads from now on. */
  lead(): void {
    const { groups, groupTopics, store, topics } = this.#parts
    this.#isMaster = true
    for (const [topic, offsets] of this.byKey) {
      // The log was cut or replaced.
      const isAhead = () =>
        offsets.entries().some(([id, at]) => at > store.maxQueueOffset(topic, id))
      if (topics.find(topic) === undefined || isAhead()) this.forget(topic)
    }
    groupTopics.journal.onKey((key) => {
      if (groupTopics.startOf(key, 0) === undefined) this.#giveUp(topicAndGroup(key)[0])
    })
    const parents = new Map<string, string>()
    const noteParents = (names: Iterable<string>): void => {
      for (const name of names) {
        const [before, parent] = [parents.get(name), boundTopicOf(groups.get(name))]
        if (before !== undefined && before !== parent) this.#giveUp(before)
        if (parent === undefined) parents.delete(name)
        else parents.set(name, parent)
      }
    }
    noteParents([...groups.values()].map(({ groupName }) => groupName))
    groups.onChange(noteParents)
  }

  /** A consumer without offsets has pulled up to an offset. Tools that browse do not count. */
  noteRead({ group, queueId, topic }: GroupQueue, nextOffset: number): void {
    if (!this.#isMaster || group === TOOLS_GROUP || group === BROWSING_GROUP) return
    if (this.#parts.topics.find(topic) !== undefined) this.#raise(topic, queueId, nextOffset)
  }

  forget(topic: string): void {
    if (this.byKey.has(topic)) this.setEntry(topic, undefined)
  }

  holds({ endOffset }: SegmentRange, { occasion }: Question): boolean | string {
    const search = this.#search
    if (!this.#parts.rules.keeps('unread topic', occasion)) return false
    if (search === 'running') return true
    if (search !== undefined) {
      const { clearOffset, failure, oldest, version } = search
      if (endOffset <= clearOffset) return false
      const isCurrent = version === this.#version
      if (isCurrent && oldest !== undefined && this.#firstUnread(oldest) <= oldest.queueOffset) {
        const whose = `topic ${oldest.topic}, which has no consumer group,`
        return `unread messages of ${whose} hold the oldest segment: ${WAYS_OUT}`
      }
      this.#search = undefined
      if (failure !== undefined) return `cannot look for unread messages: ${failure}`
    }
    void this.#run()
    return true
  }

  /** Changes whenever a topic may have gained a group, or have been deleted. */
  get #version(): string {
    const { groups, groupTopics, topics } = this.#parts
    return `${topics.dataVersion.counter} ${groups.journal.version} ${groupTopics.journal.version}`
  }

  /** A group has stopped reading the topic. */
  #giveUp(topic: string): void {
    const { store, topics } = this.#parts
    for (const queueId of queueIdsOf(store, topics.find(topic))) {
      this.#raise(topic, queueId, store.maxQueueOffset(topic, queueId))
    }
  }

  #raise(topic: string, queueId: number, offset: number): void {
    const offsets = this.byKey.get(topic) ?? new Map<number, number>()
    if (offset > (offsets.get(queueId) ?? 0)) this.setEntry(topic, offsets.set(queueId, offset))
  }

  #firstUnread({ topic, queueId }: Pick<Unread, 'topic' | 'queueId'>): number {
    const minOffset = this.#parts.store.reads.minOffsetSync(topic, queueId)
    return Math.max(minOffset, this.byKey.get(topic)?.get(queueId) ?? 0)
  }

  async #run(): Promise<void> {
    const { store } = this.#parts
    const version = this.#version
    let clearOffset = store.reputOffset
    let oldest: Unread | undefined
    this.#search = 'running'
    try {
      for (const topic of this.#topicsWithoutGroup()) {
        for (const queueId of store.usedQueueIds(topic.name, 0)) {
          const unread = await this.#oldestIn(topic, queueId)
          if (unread === undefined || unread.physicalOffset >= clearOffset) continue
          clearOffset = unread.physicalOffset
          oldest = unread
        }
      }
      this.#search = { version, clearOffset, oldest }
      store.retention.checkSoon()
    } catch (error) {
      this.#search = { version, clearOffset: 0, failure: describeError(error) }
    }
  }

  #topicsWithoutGroup(): Topic[] {
    const { groups, groupTopics, offsets, store, topics } = this.#parts
    const read = new Set<string | undefined>()
    for (const key of groupTopics.pairs()) {
      const [topic, group] = topicAndGroup(key)
      if (groupTopics.concerns(group, topic)) read.add(topic)
    }
    if (store.light !== undefined)
      for (const group of groups.values()) read.add(boundTopicOf(group))
    const isOwn = (name: string) =>
      topics.isSystem(name) || OWN_PREFIXES.some((prefix) => name.startsWith(prefix))
    const hasLiteReaders = ({ config, name }: Topic) =>
      store.light !== undefined && isLiteTopic(config) && offsets.light.groupsUnder(name).length > 0
    return [...topics.values()].filter(
      (topic) => !read.has(topic.name) && !isOwn(topic.name) && !hasLiteReaders(topic),
    )
  }

  async #oldestIn({ config, name: topic }: Topic, queueId: number): Promise<Unread | undefined> {
    const { store } = this.#parts
    await store.reads.loadMinOffset(topic, queueId)
    let queueOffset = this.#firstUnread({ topic, queueId })
    while (queueOffset < store.maxQueueOffset(topic, queueId)) {
      const read = await store.read(topic, queueId, { queueOffset, messageCountMax: 1 })
      const [message] = messagesIn(read.records)
      if (message === undefined && read.nextBeginOffset <= queueOffset) return undefined
      if (message !== undefined) {
        // Such messages are read from their light queues, which have holds of their own.
        const isDispatched = message.properties.has(PropertyName.INNER_MULTI_DISPATCH)
        if (isDispatched && store.light !== undefined && !isLiteTopic(config)) return undefined
        const { physicalOffset } = message
        return { topic, queueId, queueOffset: read.nextBeginOffset - 1, physicalOffset }
      }
      queueOffset = read.nextBeginOffset
    }
    return undefined
  }
}

/**
 * Which group reads which topic, in `agena/group-topics.json`. Retention keeps and counts messages
 * for these pairs alone, and in a queue without its offset, such a group skips nothing that came
 * after it began to read.
 *
 *   begins   with a commit, a pop, the subscription of a consumer that pops, or offsets that an
 *            operator sets
 *   ends     when the group's consumers run without the topic, by DELETE_SUBSCRIPTION, and with
 *            the group or the topic. Connected consumers stay for the next topic of that name
 *
 * Offsets outlive the end, so it is recorded too. Offsets without any entry were written by
 * RocketMQ or an earlier release: they count as reading, and the next master records that.
 * A group reads its own retry topic as soon as that has had a message, also without an entry.
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import { fieldInvalid } from '../../protocol/errors.ts'
import { int64, type JsonShape, numberMap, object, text } from '../../protocol/json-shape.ts'
import { poppedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RETRY_PREFIX, TOOLS_GROUP } from '../../protocol/system-topics.ts'
import type { Capability } from '../base/capability.ts'
import { type KeyedTable, keyedTable, savedIn } from '../base/keyed-table.ts'
import { type MapFormat, objectFormat, SavedMap } from '../base/saved-map.ts'
import type { TableJournal } from '../base/table-journal.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { ConsumerGroupInfo } from '../clients/consumer-group-info.ts'
import { boundTopicOf, isBroadcastGroup } from '../subscriptions/group-attributes.ts'
import { isSystemGroup, type SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { QueueIdStore } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import { type ConsumerOffsets, OFFSET_UNKNOWN, offsetKeyOf } from './consumer-offsets.ts'
import { type FirstMessageStore, hasFirstMessage } from './first-message.ts'
import { KeyIndex, topicAndGroup } from './offset-table.ts'

/** A service may subscribe to its topics one by one. This is two heartbeats of Java's clients. */
const LEAVE_MS = 60_000
const REVIEWED_GROUPS_PER_SECOND = 500

const STATES = ['since', 'whole', 'left'] as const

interface GroupTopic {
  /** The group reads the topic `since` its {@link starts}, as a `whole`, or has `left` it. */
  readonly state: (typeof STATES)[number]
  /**
   * Where the group would have started in this broker's queues when it began. A 0 is left out,
   * except for a queue that was removed while the group read the topic.
   */
  readonly starts: Map<number, number>
}

interface Entry extends GroupTopic {
  /** These consumers have run without the topic since that time, by `performance.now()`. */
  absence?: { readonly members: ConsumerGroupInfo; readonly sinceMs: number } | undefined
}

const StateShape: JsonShape<GroupTopic['state']> = {
  ...text,
  read(value, path) {
    const state = STATES.find((one) => one === value)
    if (state === undefined) throw fieldInvalid(path, `is none of ${STATES.join(', ')}`)
    return state
  },
}
const EntryShape = object<GroupTopic>({
  state: StateShape,
  starts: numberMap(int64),
})
const FORMAT: MapFormat<Entry> = {
  ...objectFormat<Entry>(EntryShape),
  unpack: (saved) => [...saved].map(([key, entry]) => [key, withoutAbsence(entry)] as const),
}

export interface GroupTopicsParts {
  readonly store: FirstMessageStore &
    QueueIdStore &
    Pick<Store, 'layout' | 'maxQueueOffset' | 'retention'>
  readonly topics: Pick<TopicConfigs, 'find' | 'isSystem' | 'onChange'>
  readonly groups: Pick<SubscriptionGroups, 'get' | 'onChange' | 'values'>
  readonly offsets: ConsumerOffsets
  readonly clients: Pick<
    ClientRegistry,
    'consumerGroup' | 'consumerGroups' | 'groupsOf' | 'onSubscribed'
  >
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly logger: Logger
}

export class GroupTopics implements Capability {
  readonly journal: TableJournal
  readonly keyed: KeyedTable
  readonly #parts: GroupTopicsParts
  /** By `topic@group`. */
  readonly #table: SavedMap<Entry>
  readonly #entries: ReadonlyMap<string, Entry>
  readonly #index = new KeyIndex()
  /** By key, the queues that were removed between a group's subscription and its first read. */
  readonly #missedIds = new Map<string, number[]>()
  #isMaster = false
  /** The connected groups that this round of {@link everySecond} has not reached. */
  #unreviewed: Iterator<ConsumerGroupInfo> | undefined

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: GroupTopicsParts) {
    const { groups, logger, offsets, store, topics } = parts
    this.#parts = parts
    const path = join(store.layout.work, 'group-topics.json')
    this.#table = new SavedMap({ path, format: FORMAT, logger })
    this.#entries = this.#table.byKey
    this.journal = this.#table.journal
    this.keyed = keyedTable<GroupTopic, Map<string, GroupTopic>>({
      file: 'agena/group-topics.json',
      ...savedIn(this.#table),
      set: (key, entry) => this.#change(key, entry),
      replicas: objectFormat(EntryShape),
      // They share the state alone: each has its own queues.
      shards: {
        format: ({ state }) => (state === 'left' ? undefined : state),
        parse: (state) => entryOf(state === 'whole' ? state : 'since'),
        put: (key, entry) => {
          if (entry.state === 'since' && !this.#isReading(key)) this.#begin(key)
          else this.#change(key, entry)
        },
        remove: (key) => this.remove(key),
        // A group's retries are on the shard where it has failed.
        isLocal: (key) => key.startsWith(RETRY_PREFIX),
      },
    })
    for (const key of this.#entries.keys()) this.#index.add(key)
    offsets.plain.onUse = (key) => this.noteUse(key)
    parts.clients.onSubscribed((members) => this.#noteSubscribed(members))
    offsets.onRemoved = (key) => {
      if (this.#entries.get(key)?.state === 'left') this.#change(key, undefined)
    }
    // Before the capabilities hear of the change, and ask what it strands.
    topics.onChange((name) => this.#keepRemovedQueues(name))
    groups.onChange((names) => {
      for (const group of names) {
        if (groups.get(group) !== undefined) continue
        for (const key of this.#index.ofGroup(group)) this.#end(key)
      }
    })
  }

  /** Whether the two are an application's. Others are never recorded, and hold nothing. */
  concerns(group: string, topic: string): boolean {
    const { groups, topics } = this.#parts
    if (isSystemGroup(group) || group === TOOLS_GROUP) return false
    return groups.get(group) !== undefined && !topics.isSystem(topic)
  }

  /** All pairs as `topic@group`, with the offsets and retries that have no entry. */
  *pairs(): Generator<string> {
    for (const [key, { state }] of this.#entries) {
      if (state !== 'left' && !this.#isRetryOfLeft(key)) yield key
    }
    for (const [key] of this.#parts.offsets.entries) if (!this.#entries.has(key)) yield key
    for (const { groupName } of this.#parts.groups.values()) {
      const topic = RETRY_PREFIX + groupName
      const key = offsetKeyOf(topic, groupName)
      const isListed = this.#entries.has(key) || this.#parts.offsets.committedIn(key) !== undefined
      if (!isListed && this.#hasRetries(groupName, topic)) yield key
    }
  }

  groupsOf(topic: string): string[] {
    const recorded = this.#index.ofTopic(topic).map((key) => topicAndGroup(key)[1])
    const all = new Set([...this.#parts.offsets.groupsOf(topic), ...recorded])
    const owner = topic.slice(RETRY_PREFIX.length)
    if (this.#hasRetries(owner, topic)) all.add(owner)
    return [...all].filter((group) => !this.#hasLeft(group, topic))
  }

  topicsOf(group: string): string[] {
    const recorded = this.#index.ofGroup(group).map((key) => topicAndGroup(key)[0])
    const all = new Set([...this.#parts.offsets.topicsOf(group), ...recorded])
    if (this.#hasRetries(group, RETRY_PREFIX + group)) all.add(RETRY_PREFIX + group)
    return [...all].filter((topic) => !this.#hasLeft(group, topic))
  }

  /** Where the group would have started when it began; undefined for a group that is new. */
  startOf(key: string, queueId: number): number | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined || entry.state === 'left') return undefined
    return entry.starts.get(queueId) ?? 0
  }

  /**
   * Where the group's next read begins, even if that message is gone; {@link OFFSET_UNKNOWN} when
   * it does not read the topic. Retention, lag and the count of losses all go by this.
   */
  neededOffset(group: string, topic: string, queueId: number): number {
    if (this.#hasLeft(group, topic)) return OFFSET_UNKNOWN
    const committed = this.#parts.offsets.get(group, topic, queueId)
    if (committed >= 0) return committed
    if (this.#hasRetries(group, topic)) return 0
    const key = offsetKeyOf(topic, group)
    const isRemoved = this.#parts.topics.find(topic)?.hasQueue(queueId) === false
    // No group needs a queue that was removed before it began.
    if (isRemoved && this.#entries.get(key)?.starts.has(queueId) !== true) return OFFSET_UNKNOWN
    const start = this.startOf(key, queueId) ?? OFFSET_UNKNOWN
    // Earlier releases recorded the end of every queue.
    return start > 0 && this.#startsAtZero(group, topic, queueId) ? 0 : start
  }

  /** The group reads the topic now. This costs one look-up, unless it is news. */
  noteUse(key: string): void {
    const entry = this.#entries.get(key)
    if (entry !== undefined && entry.state !== 'left') entry.absence = undefined
    else if (this.#isMaster && this.#mayBegin(key)) this.#begin(key)
  }

  /** Ends the pair on all shards. The offsets stay. */
  remove(key: string): void {
    this.#end(key)
    this.#parts.store.retention.checkSoon()
  }

  onPromotion(): void {
    const { groups, offsets, store } = this.#parts
    this.#isMaster = true
    for (const [key, { state, starts }] of this.#entries) {
      const [topic, group] = topicAndGroup(key)
      if (state === 'left' || groups.get(group) === undefined) this.#end(key)
      for (const [queueId, start] of starts) {
        // The log was cut or replaced.
        const end = store.maxQueueOffset(topic, queueId)
        if (start > end && this.startOf(key, queueId) !== undefined) {
          this.#change(key, { state, starts: starts.set(queueId, end) })
        }
      }
    }
    for (const [key] of offsets.entries) {
      if (!this.#entries.has(key) && this.#mayBegin(key)) this.#change(key, entryOf('whole'))
    }
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!isDeleted) return
    for (const key of this.#missedIds.keys()) {
      if (topicAndGroup(key)[0] === topic) this.#missedIds.delete(key)
    }
    for (const key of this.#index.ofTopic(topic)) {
      const members = this.#parts.clients.consumerGroup(topicAndGroup(key)[1])
      const stays = members?.subscriptions.has(topic) === true && this.#isReading(key)
      if (stays) this.#change(key, entryOf('whole'))
      else this.#end(key)
    }
  }

  everySecond(nowMs: number): void {
    if (!this.#isMaster) return
    this.#unreviewed ??= this.#parts.clients.consumerGroups[Symbol.iterator]()
    for (let count = 0; count < REVIEWED_GROUPS_PER_SECOND; count += 1) {
      const next = this.#unreviewed.next()
      if (next.done === true) {
        this.#unreviewed = undefined
        return
      }
      this.#review(next.value, nowMs)
    }
  }

  /** A consumer may first pop long after its start, and must skip nothing since then. */
  #noteSubscribed({ consumeType, name, subscriptions }: ConsumerGroupInfo): void {
    const config = this.#parts.groups.get(name)
    if (consumeType !== 'CONSUME_POP' || config === undefined) return
    // These have offsets in lite topics, or for each member.
    if (boundTopicOf(config) || isBroadcastGroup(config)) return
    for (const topic of subscriptions.keys()) {
      if (!topic.startsWith(RETRY_PREFIX)) this.noteUse(offsetKeyOf(topic, name))
    }
  }

  /** Records that a topic's present groups need the queues that it has just lost. */
  #keepRemovedQueues(name: string): void {
    const topic = this.#parts.topics.find(name)
    if (!this.#isMaster || topic === undefined || topic.formerQueueCount <= topic.queueCount) return
    const length = topic.formerQueueCount - topic.queueCount
    const removedIds = Array.from({ length }, (_, index) => topic.queueCount + index)
    for (const key of this.#index.ofTopic(name).filter((one) => this.#isReading(one))) {
      const { state, starts } = this.#entries.get(key)!
      const committed = this.#parts.offsets.committedIn(key)
      for (const queueId of removedIds) {
        if (!starts.has(queueId) && committed?.has(queueId) !== true) starts.set(queueId, 0)
      }
      this.#change(key, { state, starts })
    }
    for (const group of this.#parts.clients.groupsOf(name)) {
      const key = offsetKeyOf(name, group)
      if (this.#isReading(key)) continue
      this.#missedIds.set(key, [...(this.#missedIds.get(key) ?? []), ...removedIds])
    }
  }

  #isReading(key: string): boolean {
    return (this.#entries.get(key)?.state ?? 'left') !== 'left'
  }

  #hasLeft(group: string, topic: string): boolean {
    const key = offsetKeyOf(topic, group)
    return this.#entries.get(key)?.state === 'left' || this.#isRetryOfLeft(key)
  }

  /** Messages in flight become retries even after their group has left the topic. */
  #isRetryOfLeft(key: string): boolean {
    if (!key.startsWith(RETRY_PREFIX)) return false
    const [storedTopic, group] = topicAndGroup(key)
    const topic = poppedTopicOf(storedTopic, group)
    return topic !== undefined && this.#entries.get(offsetKeyOf(topic, group))?.state === 'left'
  }

  /** Whether this is the group's own retry topic, and has had a message. It is read from 0. */
  #hasRetries(group: string, topic: string): boolean {
    const { deletions, store, topics } = this.#parts
    if (topic !== RETRY_PREFIX + group || !this.concerns(group, topic)) return false
    if (deletions.isPending(topic) || topics.find(topic) === undefined) return false
    return store.usedQueueIds(topic, 0).length > 0
  }

  /** The members of a broadcasting group get only the messages that come after them. */
  #startsAtZero(group: string, topic: string, queueId: number): boolean {
    const { groups, store } = this.#parts
    const config = groups.get(group)
    return !(config && isBroadcastGroup(config)) && hasFirstMessage(store, topic, queueId)
  }

  /** Where the group's consumers would start now in a queue without an offset. */
  #presentStart(group: string, topic: string, queueId: number): number {
    const { clients, logger, store } = this.#parts
    const end = store.maxQueueOffset(topic, queueId)
    if (end === 0) return 0
    const wantsAll = clients.consumerGroup(group)?.consumeFromWhere === 'CONSUME_FROM_FIRST_OFFSET'
    try {
      if (this.#startsAtZero(group, topic, queueId)) return 0
      return wantsAll ? store.reads.minOffsetSync(topic, queueId) : end
    } catch (error) {
      // One unreadable queue must not fail the commits in all others.
      logger.error(`cannot find the start of ${topic} queue ${queueId}: ${describeError(error)}`)
      return end
    }
  }

  /** With an entry, the retry topic ends and begins again as the consumers subscribe to it. */
  #recordRetries({ name, subscriptions }: ConsumerGroupInfo): void {
    const topic = RETRY_PREFIX + name
    const key = offsetKeyOf(topic, name)
    const isRead = subscriptions.has(topic) || !this.#entries.has(key)
    if (isRead && this.#hasRetries(name, topic)) this.noteUse(key)
  }

  #review(members: ConsumerGroupInfo, nowMs: number): void {
    this.#recordRetries(members)
    for (const key of this.#index.ofGroup(members.name)) {
      const entry = this.#entries.get(key)
      if (entry === undefined || entry.state === 'left') continue
      const [topic, group] = topicAndGroup(key)
      if (!members.hasLeftTopic(topic)) entry.absence = undefined
      else if (entry.absence?.members !== members) entry.absence = { members, sinceMs: nowMs }
      else if (nowMs - entry.absence.sinceMs >= LEAVE_MS) {
        const cause = `the consumers of group ${group} no longer subscribe to ${topic}`
        this.#parts.logger.info(`${cause}: retention now ignores its offsets there`)
        this.remove(key)
      }
    }
  }

  #mayBegin(key: string): boolean {
    const [topic, group] = topicAndGroup(key)
    return this.concerns(group, topic) && this.#parts.topics.find(topic) !== undefined
  }

  #begin(key: string): void {
    const { deletions, topics } = this.#parts
    const [topic, group] = topicAndGroup(key)
    const queueCount = deletions.isPending(topic) ? 0 : (topics.find(topic)?.queueCount ?? 0)
    const entry = entryOf('since')
    for (let queueId = 0; queueId < queueCount; queueId += 1) {
      const start = this.#presentStart(group, topic, queueId)
      if (start > 0) entry.starts.set(queueId, start)
    }
    for (const queueId of this.#missedIds.get(key) ?? []) {
      entry.starts.set(queueId, this.#presentStart(group, topic, queueId))
    }
    this.#missedIds.delete(key)
    this.#change(key, entry)
  }

  #end(key: string): void {
    const [topic, group] = topicAndGroup(key)
    const hasOffsets = this.#parts.offsets.committedIn(key) !== undefined
    const state = hasOffsets || this.#hasRetries(group, topic) ? 'left' : undefined
    if (this.#entries.get(key)?.state !== state) this.#change(key, state && entryOf(state))
  }

  #change(key: string, entry: GroupTopic | undefined): void {
    if (entry === undefined) this.#index.delete(key)
    else this.#index.add(key)
    this.#table.setEntry(key, entry && withoutAbsence(entry))
  }
}

function withoutAbsence({ state, starts }: GroupTopic): Entry {
  return { state, starts, absence: undefined }
}

function entryOf(state: GroupTopic['state']): GroupTopic {
  return { state, starts: new Map() }
}

/**
 * The queues that groups pop. Their progress is part of the consumer offsets (`PopTable`), which
 * save and replicate it, and discard it when an offset is reset or deleted.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { type Clock, performance, systemClock } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import {
  poppedTopicOf,
  RetryKind,
  retryKindOf,
  storedTopicOf,
} from '../../protocol/pop/retry-topics.ts'
import {
  type ConsumerOffsets,
  memberIn,
  OFFSET_UNKNOWN,
  offsetKeyOf,
  topicAndGroup,
} from '../offsets/consumer-offsets.ts'
import { type FirstMessageStore, hasFirstMessage } from '../offsets/first-message.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import { type Reader, readerNameOf } from '../subscriptions/reader-name.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { Deliveries } from './deliveries.ts'
import type { PopRequest } from './pop-operations.ts'
import { PopQueue, type QueueName, type QueueOwner } from './pop-queue.ts'
import { decodeProgress, type QueueProgress } from './progress-format.ts'

/** A smaller change of the time of day against monotonic time may be an error of measurement. */
const STEP_MS_MIN = 500
/** At open light queues. Those of a busy broker stay open for tens of seconds. */
const LOOKS_PER_SECOND = 500
/** Beyond so many idle light queues, each new one closes others. A queue takes two looks. */
const IDLE_COUNT_MAX = 12_000
const LOOKS_PER_QUEUE = 4

export interface PopQueuesParts {
  readonly clock: Clock
  readonly store: FirstMessageStore & Pick<Store, 'maxQueueOffset' | 'tail' | 'light' | 'isLight'>
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'startOf'>
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly logger: Logger
  /** Called when {@link PopQueues.active} is no longer empty. */
  readonly onActive: () => void
  /** Called when deliveries have ended because their messages have expired. */
  readonly onUnlocked: (queue: PopQueue) => void
}

export type MemberQueueName = QueueName & { readonly member: string }

export class PopQueues implements QueueOwner {
  /** The queues with messages in flight. */
  readonly active = new Set<PopQueue>()
  /** Broadcasting groups in which a member's queue has changed. `Broadcasts` empties it. */
  readonly changedGroups = new Set<string>()
  /** Of all groups. */
  inFlightCount = 0
  readonly #parts: PopQueuesParts
  /** By reader, stored topic and queue id. */
  readonly #queues = new Map<string, Map<string, Map<number, PopQueue>>>()
  /** The open light queues, in the order in which {@link closeIdle} looks at them. */
  readonly #light = new Set<PopQueue>()
  #closing: Iterator<PopQueue, undefined> | undefined
  #isChanged = false
  /** The time of day less monotonic time, as of the last step. */
  #originMs: number | undefined

  constructor(parts: PopQueuesParts) {
    this.#parts = parts
  }

  /**
   * The time for pop times and due times. Clients, slaves and the next start read those, so it is
   * the time of day. But an invisible time is a duration: when the clock is set, due times follow.
   */
  readonly clock: Clock = () => {
    const nowMs = this.#parts.clock()
    // A clock that a program has injected moves on purpose.
    if (this.#parts.clock !== systemClock) return nowMs
    const originMs = Math.round(nowMs - performance.now())
    const stepMs = originMs - (this.#originMs ??= originMs)
    if (Math.abs(stepMs) < STEP_MS_MIN) return nowMs
    this.#originMs = originMs
    for (const queue of this.active) queue.followStep(stepMs)
    return nowMs
  }

  /** Resumes saved deliveries. Call it before the first append, which may reuse lost offsets. */
  restore(): void {
    const { offsets, store, logger } = this.#parts
    for (const [key, queueId, text] of offsets.popped.saved()) {
      const [storedTopic, group] = topicAndGroup(key)
      const topic = poppedTopicOf(storedTopic, group) ?? storedTopic
      const name = { group, topic, retryKind: retryKindOf(storedTopic), queueId }
      const startOffset = offsets.get(group, storedTopic, queueId)
      // A replica may have adopted a reset before the offsets that go with it.
      if (startOffset === OFFSET_UNKNOWN || offsets.isReset(group, storedTopic, queueId)) {
        offsets.popped.discard(key, queueId)
        continue
      }
      // A promotion does not wait for a rebuild of the light queues.
      const isEndKnown = store.reads.isReady(storedTopic)
      const endOffset = isEndKnown
        ? store.maxQueueOffset(storedTopic, queueId)
        : Number.MAX_SAFE_INTEGER
      const progress = this.#decode(text, { startOffset, endOffset })
      if (progress === undefined) {
        const consequence = `messages from offset ${startOffset} on are delivered again`
        logger.warn(`the POP state of ${key} queue ${queueId} is unreadable: ${consequence}`)
      }
      this.#add(name, progress ?? progressAt(startOffset))
    }
  }

  /** Like {@link restore}, for the members of broadcasting groups. @returns their queues */
  restoreMembers(): MemberQueueName[] {
    const { offsets, store, logger } = this.#parts
    return offsets.members.saved().map(([key, queueId, text]) => {
      const [topic, group] = topicAndGroup(key)
      const name = { group, member: memberIn(key), topic, retryKind: RetryKind.NONE, queueId }
      const endOffset = store.maxQueueOffset(topic, queueId)
      const progress = this.#decode(text, { startOffset: 0, endOffset })
      if (progress === undefined) {
        const consequence = "it continues at its group's offset"
        logger.warn(`the POP state of ${key} queue ${queueId} is unreadable: ${consequence}`)
      }
      this.#add(name, progress ?? progressAt(this.nextOffsetOf({ ...name, member: undefined })))
      return name
    })
  }

  find(name: QueueName): PopQueue | undefined {
    const storedTopic = storedTopicOf(name.topic, name.group, name.retryKind)
    const queue = this.#queues.get(readerNameOf(name))?.get(storedTopic)?.get(name.queueId)
    // A request may give `group@client` as its group, and is then authorized for that name only.
    return queue?.group === name.group ? queue : undefined
  }

  /** The open queues of a group or member in one topic. */
  of(reader: Reader, storedTopic: string): Iterable<PopQueue> {
    return this.byId(reader, storedTopic)?.values() ?? []
  }

  /** The same by id. A queue that is discarded leaves this map. */
  byId(reader: Reader, storedTopic: string): ReadonlyMap<number, PopQueue> | undefined {
    return this.#queues.get(readerNameOf(reader))?.get(storedTopic)
  }

  /** The ids of the queues that may have something for a reader, or that it has yet to open. */
  undrainedIds(reader: Reader, storedTopic: string, queueCount: number): number[] {
    const { store } = this.#parts
    const queues = this.byId(reader, storedTopic)
    const ids: number[] = []
    for (let id = 0; id < queueCount; id += 1) {
      const isDrained = queues?.get(id)?.isDrainedAt(store.tail(storedTopic, id).nextQueueOffset)
      if (isDrained !== true) ids.push(id)
    }
    return ids
  }

  /** Ends the deliveries of a member in a queue, and makes it continue at an offset. */
  moveMember(name: MemberQueueName, offset: number): void {
    const known = this.find(name)
    if (known !== undefined) this.#parts.offsets.members.discard(known.key, known.queueId)
    this.#add(name, progressAt(offset))
  }

  /** The same for a group. That ends a pending reset. */
  moveGroup(name: QueueName, offset: number): void {
    const { popped, resets } = this.#parts.offsets
    popped.discard(offsetKeyOf(name.topic, name.group), name.queueId)
    resets.remove(name.group, name.topic, name.queueId)
    this.#add(name, progressAt(offset))
  }

  /** Finds a queue, or starts to pop it at the group's offset. That ends a pending reset. */
  open(name: QueueName, startAt: PopRequest['startAt']): PopQueue {
    const known = this.find(name)
    if (known !== undefined) return known
    const { group, member, queueId } = name
    if (member !== undefined) {
      // The queue was added after the member.
      const first = this.#parts.store.reads.minOffsetSync(name.topic, queueId)
      return this.#add(name, progressAt(Math.max(0, first)))
    }
    if (startAt === 'last' && !this.#parts.store.isLight(name.topic)) this.#startNewGroup(name)
    const offset = this.nextOffsetOf(name)
    this.#parts.offsets.resets.remove(
      group,
      storedTopicOf(name.topic, group, name.retryKind),
      queueId,
    )
    return this.#add(name, progressAt(offset))
  }

  /**
   * The same for a light queue. Undefined while it has had no message.
   * @throws {StoreError} `STORE_NOT_READY` while the streams are rebuilt
   */
  openLight(name: QueueName): PopQueue | undefined {
    const known = this.find(name)
    if (known !== undefined) return known
    return this.#parts.store.maxQueueOffset(name.topic, 0) > 0
      ? this.open(name, 'first')
      : undefined
  }

  /** Where a group continues in a queue. Without an offset, that is the first message. */
  nextOffsetOf(name: QueueName): number {
    const known = this.find(name)
    if (known !== undefined) return known.nextOffset
    const { offsets, store } = this.#parts
    const { group, queueId } = name
    const storedTopic = storedTopicOf(name.topic, group, name.retryKind)
    const committed = offsets.get(group, storedTopic, queueId)
    const end = store.maxQueueOffset(storedTopic, queueId)
    if (committed >= 0) return Math.min(committed, end)
    return Math.max(0, store.reads.minOffsetSync(storedTopic, queueId))
  }

  /**
   * Ends the deliveries of messages that have expired. `Retention` has counted them.
   * @returns false when it has left out queues whose files are being loaded
   */
  dropExpired(): boolean {
    const { store } = this.#parts
    let isDone = true
    for (const queue of this.active) {
      const { storedTopic, queueId } = queue
      const isLoading =
        !store.reads.isReady(storedTopic) ||
        store.reads.loadMinOffset(storedTopic, queueId) instanceof Promise
      if (isLoading) isDone = false
      else queue.dropBefore(store.reads.minOffsetSync(storedTopic, queueId))
      if (queue.isLocking && queue.inFlightCount === 0) this.#parts.onUnlocked(queue)
    }
    return isDone
  }

  /**
   * Looks at the next light queues, and closes those that were idle since the last look, as the
   * clock algorithm of a cache does. Their offsets stay.
   */
  closeIdle(countMax: number = LOOKS_PER_SECOND): void {
    for (let count = Math.min(countMax, this.#light.size); count > 0; count -= 1) {
      const queue =
        this.#closing?.next().value ?? (this.#closing = this.#light.values()).next().value!
      if (queue.isUsed || queue.inFlightCount > 0) queue.isUsed = false
      else this.#parts.offsets.popped.discard(queue.key, queue.queueId)
    }
  }

  /**
   * Closes an idle light queue at once if there is no room for it. So a pass over a million names
   * leaves short-lived garbage, and displaces no busy name.
   */
  closeIfSpare({ isLight, key, queueId }: PopQueue): void {
    if (isLight && this.#idleCount >= IDLE_COUNT_MAX)
      this.#parts.offsets.popped.discard(key, queueId)
  }

  get #idleCount(): number {
    return this.#light.size - this.active.size
  }

  /** The number of topics in which a group has open queues. */
  topicCountOf(group: string): number {
    return this.#queues.get(group)?.size ?? 0
  }

  /** Saves the offsets if something was popped or acknowledged since the last call. */
  saveChanges(): void {
    if (!this.#isChanged) return
    this.#isChanged = false
    void this.#parts.offsets.save()
  }

  onChange(queue: PopQueue, addedCount: number): void {
    this.#isChanged = true
    queue.isUsed = true
    if (queue.member === undefined) this.#parts.offsets.commitPopped(queue)
    else {
      this.#parts.offsets.commitMember(queue)
      this.changedGroups.add(queue.group)
    }
    this.inFlightCount += addedCount
    if (queue.inFlightCount === 0) this.active.delete(queue)
    else if (addedCount > 0 && this.active.add(queue).size === 1) this.#parts.onActive()
  }

  onDiscard(queue: PopQueue): void {
    this.inFlightCount -= queue.inFlightCount
    this.active.delete(queue)
    this.#light.delete(queue)
    if (queue.member !== undefined) this.changedGroups.add(queue.group)
    const reader = readerNameOf(queue)
    const topics = this.#queues.get(reader)
    const queues = topics?.get(queue.storedTopic)
    queues?.delete(queue.queueId)
    if (queues?.size === 0) topics?.delete(queue.storedTopic)
    if (topics?.size === 0) this.#queues.delete(reader)
  }

  /**
   * Gives a group without an offset in a topic its offsets in all queues at once. So a queue in
   * which it has none later was added, and has no message that the group may skip. If it has begun
   * on another shard, it skips only the messages from before that.
   */
  #startNewGroup({ group, topic }: QueueName): void {
    const { groupTopics, offsets, store, topics } = this.#parts
    if (offsets.queuesOf(group, topic).size > 0) return
    const queueCount = topics.find(topic)?.config.readQueueNums ?? 0
    for (let queueId = 0; queueId < queueCount; queueId += 1) {
      const first = Math.max(0, store.reads.minOffsetSync(topic, queueId))
      const start = groupTopics.startOf(offsetKeyOf(topic, group), queueId)
      const last = Math.max(first, (start ?? store.maxQueueOffset(topic, queueId)) - 1)
      const offset = hasFirstMessage(store, topic, queueId) ? 0 : last
      offsets.commit(group, topic, queueId, offset, 'the broker')
    }
  }

  /**
   * A pop time in the future shows a step back that no master has seen, or another host's clock:
   * the invisible time begins again. A due time before its pop time has followed the step already.
   */
  #decode(...saved: Parameters<typeof decodeProgress>): QueueProgress | undefined {
    const progress = decodeProgress(...saved)
    const nowMs = this.clock()
    progress?.deliveries.shiftDue(({ dueMs, popTimeMs }) => {
      return dueMs < popTimeMs ? 0 : Math.min(0, nowMs - popTimeMs)
    })
    return progress
  }

  #add(name: QueueName, progress: QueueProgress): PopQueue {
    const queue = new PopQueue(name, progress, this, this.#parts.store.isLight(name.topic))
    if (queue.isLight) {
      if (this.#idleCount > IDLE_COUNT_MAX) this.closeIdle(LOOKS_PER_QUEUE)
      this.#light.add(queue)
    }
    const { members, popped } = this.#parts.offsets
    const reader = readerNameOf(queue)
    const topics = this.#queues.get(reader) ?? new Map<string, Map<number, PopQueue>>()
    const queues = topics.get(queue.storedTopic) ?? new Map<number, PopQueue>()
    this.#queues.set(reader, topics.set(queue.storedTopic, queues.set(queue.queueId, queue)))
    const table = queue.member === undefined ? popped : members
    table.attach(queue)
    this.onChange(queue, queue.inFlightCount)
    return queue
  }
}

function progressAt(nextOffset: number): QueueProgress {
  return { nextOffset, isOrderly: false, attemptId: undefined, deliveries: new Deliveries() }
}

import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import type { Store } from '../../../workers/store/store.ts'
import { DEAD_LETTERS, PROGRESS, QUEUES } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { sizeOf } from '../../protocol/offset-ranges.ts'
import { deadLetterTopicOf, groupOfRetryTopic } from '../../protocol/system-topics.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { LetterLedger } from '../letters/letter-ledger.ts'
import type { GroupLag, LiteLags } from '../lite/lite-lags.ts'
import { type ConsumerOffsets, OFFSET_UNKNOWN, topicAndGroup } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import { isSystemGroup, type SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { OldestWaiting, type WaitingMessage } from './oldest-waiting.ts'

export interface ProgressRowsParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'pairs' | 'neededOffset'>
  readonly clients: ClientRegistry
  readonly stats: BrokerStats
  readonly ledger: Pick<LetterLedger, 'queues' | 'totalOf' | 'unfinished'>
  readonly liteLags?: LiteLags | undefined
  readonly logger: Logger
}

/** A queue in which a group is behind. */
interface QueueProgress {
  readonly queueText: string
  /** The first message that is not consumed, and the first that is not delivered. */
  readonly unconsumed: WaitingMessage
  readonly undelivered: WaitingMessage
}

/** A group and a topic. */
interface GroupProgress {
  /** `topic@group`. */
  readonly key: string
  readonly group: string
  readonly topic: string
  readonly isRetry: string
  readonly isSystem: string
  readonly queues: Map<number, QueueProgress>
  lite?: GroupLag
}

const NOT_READ = -1

/** How far consumer groups are. It keeps what it finds by names, since most stays the same. */
export class ProgressRows {
  readonly #parts: ProgressRowsParts
  readonly #ages: OldestWaiting
  readonly #log: LimitedLogger
  /** By `topic@group`, as in the table of offsets. */
  #progress = new Map<string, GroupProgress>()

  constructor(parts: ProgressRowsParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.#ages = new OldestWaiting(parts.store, parts.logger)
  }

  *write(writer: SnapshotWriter): Generator<void> {
    const { clients, groupTopics, topics, groups, liteLags, store } = this.#parts
    const before = this.#progress
    const present = new Map<string, GroupProgress>()
    const consuming = new Set<string>()
    this.#progress = present
    for (const key of groupTopics.pairs()) {
      const progress = before.get(key) ?? this.#describe(key)
      const found = topics.find(progress.topic)
      if (found === undefined || groups.get(progress.group) === undefined) continue
      consuming.add(progress.group)
      if (clients.consumerGroup(progress.group)?.hasLeftTopic(progress.topic) === true) continue
      present.set(key, progress)
      if (liteLags?.concerns(progress.group, progress.topic))
        this.#writeLite(writer, progress, liteLags)
      else this.#writeGroup(writer, progress, queueIdsOf(store, found))
      yield
    }
    void this.#ages.read()
    yield* this.#writeDeadLetters(writer, consuming)
  }

  /** Its queues may start again from 0. */
  forgetTopic(topic: string): void {
    for (const [key, progress] of this.#progress) {
      if (progress.topic === topic) this.#progress.delete(key)
    }
  }

  #describe(key: string): GroupProgress {
    const [topic, group] = topicAndGroup(key)
    return {
      key,
      group,
      topic,
      isRetry: String(groupOfRetryTopic(topic) !== undefined),
      isSystem: String(this.#parts.topics.isSystem(topic) || isSystemGroup(group)),
      queues: new Map(),
    }
  }

  #writeGroup(writer: SnapshotWriter, progress: GroupProgress, queueIds: readonly number[]): void {
    const { groupTopics, offsets, store, stats } = this.#parts
    const { key, group, topic, queues } = progress
    const pullOffsets = stats.pullsOf(group, topic)?.pullOffsets ?? []
    let lag = 0
    let ready = 0
    let lagSinceMs = Number.POSITIVE_INFINITY
    let readySinceMs = Number.POSITIVE_INFINITY
    const committed = offsets.committedIn(key)
    for (const queueId of queueIds) {
      const committedOffset =
        committed?.get(queueId) ?? groupTopics.neededOffset(group, topic, queueId)
      if (committedOffset === OFFSET_UNKNOWN) continue
      // Expired messages can no longer be consumed.
      const offset = Math.max(committedOffset, store.reads.recentMinOffsetSync(topic, queueId))
      const endOffset = store.maxQueueOffset(topic, queueId)
      if (offset >= endOffset) {
        if (queues.size > 0) queues.delete(queueId)
        continue
      }
      const queue = queues.get(queueId) ?? openQueue(progress, queueId)
      const popped = offsets.popped.get(key, queueId)
      const nextOffset = popped?.nextOffset ?? pullOffsets[queueId] ?? offset
      const pullOffset = Math.min(endOffset, Math.max(offset, nextOffset))
      // Popped messages are acknowledged in any order.
      const queueLag = endOffset - pullOffset + (popped?.inFlightCount ?? pullOffset - offset)
      lag += queueLag
      ready += endOffset - pullOffset
      lagSinceMs = Math.min(lagSinceMs, this.#sinceMs(queue.unconsumed, offset))
      if (pullOffset < endOffset) {
        readySinceMs = Math.min(readySinceMs, this.#sinceMs(queue.undelivered, pullOffset))
      }
      if (!writer.row(QUEUES)) continue
      writer.label(group)
      writer.label(topic)
      writer.label(queue.queueText)
      writer.value(queueLag)
      writer.value(committedOffset)
    }
    writeProgress(writer, progress, { lag, ready, lagSinceMs, readySinceMs })
  }

  /** Writes the last known sums over the group's lite topics, and asks for the next. */
  #writeLite(writer: SnapshotWriter, progress: GroupProgress, lags: LiteLags): void {
    lags.recent(progress.group).then(
      (lag) => (progress.lite = lag),
      (error) =>
        this.#log.warn('lite', `the lag in lite topics is not known: ${describeError(error)}`),
    )
    if (progress.lite === undefined) return
    const { inFlightCount, lagCount: lag, oldestMs } = progress.lite
    const ready = lag - inFlightCount
    writeProgress(writer, progress, { lag, ready, lagSinceMs: oldestMs, readySinceMs: oldestMs })
  }

  /** Time of the message at an offset; infinite until it was read. */
  #sinceMs(message: WaitingMessage, offset: number): number {
    message.offset = offset
    this.#ages.want(message)
    return message.storedMs
  }

  /** The topic of dead letters counts them, so the number stays over a restart. */
  *#writeDeadLetters(writer: SnapshotWriter, consuming: ReadonlySet<string>): Generator<void> {
    const { clients, groups, ledger, topics } = this.#parts
    for (const { groupName } of groups.values()) {
      const topic = deadLetterTopicOf(groupName)
      const isDead = topics.find(topic) !== undefined
      // Groups without any have the number 0, so that the first one is an increase.
      const isUsed = consuming.has(groupName) || clients.consumerGroup(groupName) !== undefined
      if ((!isDead && !isUsed) || isSystemGroup(groupName)) continue
      if (!writer.row(DEAD_LETTERS)) return
      writer.label(groupName)
      writer.label('false')
      const queues = isDead ? ledger.queues(topic) : []
      writer.value(queues.reduce((sum, queue) => sum + ledger.totalOf(queue), 0))
      writer.value(queues.reduce((sum, queue) => sum + sizeOf(ledger.unfinished(queue)), 0))
      yield
    }
  }
}

function writeProgress(
  writer: SnapshotWriter,
  progress: GroupProgress,
  {
    lag,
    ready,
    lagSinceMs,
    readySinceMs,
  }: Record<'lag' | 'ready' | 'lagSinceMs' | 'readySinceMs', number>,
): void {
  if (!writer.row(PROGRESS)) return
  writer.label(progress.group)
  writer.label(progress.topic)
  writer.label(progress.isRetry)
  writer.label(progress.isSystem)
  writer.value(lag)
  writer.value(lag - ready)
  writer.value(ready)
  writer.value(lag === 0 ? 0 : ageOf(lagSinceMs))
  writer.value(ready === 0 ? 0 : ageOf(readySinceMs))
}

function openQueue({ topic, queues }: GroupProgress, queueId: number): QueueProgress {
  const message = { topic, queueId, offset: 0, readOffset: NOT_READ, isListed: false }
  const storedMs = Number.POSITIVE_INFINITY
  const queue: QueueProgress = {
    queueText: String(queueId),
    unconsumed: { ...message, storedMs },
    undelivered: { ...message, storedMs },
  }
  queues.set(queueId, queue)
  return queue
}

/** NaN while no time is known. */
function ageOf(storedMs: number): number {
  return storedMs === Number.POSITIVE_INFINITY ? Number.NaN : Math.max(0, systemClock() - storedMs)
}

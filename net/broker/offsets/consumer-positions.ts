/**
 * Checks the offsets from which consumers pull and which they commit.
 *
 * A consumer only has a number. When its topic was deleted and made again, or the store was
 * emptied, that number belongs to messages that are gone. The consumer would then miss new
 * messages, or wait far beyond the end of the queue. Apache RocketMQ's broker lets that happen.
 */
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import { PULL_SYS_FLAG } from '../../protocol/pull-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import type { ConsumerOffsets } from './consumer-offsets.ts'
import { type QueuePosition, StalePositions } from './stale-positions.ts'

/** The type that push consumers send in heartbeats (Java: ConsumeType). */
const PUSH = 'CONSUME_PASSIVELY'

/**
 * Clients use the time in milliseconds as the version of a subscription. Smaller numbers are no
 * times.
 */
const VERSION_TIME_MS_MIN = Date.UTC(2012, 0)

export interface ConsumerPositionsParts {
  readonly store: ThreadedStore
  readonly topics: TopicConfigs
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly offsets: ConsumerOffsets
  readonly clients: ClientRegistry
  readonly config: Pick<BrokerConfig, 'brokerRole'>
}

export interface ConsumerPosition extends QueuePosition {
  readonly group: string
}

/** The fields of a pull that tell the kind of its consumer. */
export interface PullKind {
  /** Bits of {@link PULL_SYS_FLAG}. */
  readonly sysFlag: number
  readonly subVersion: number
}

export class ConsumerPositions {
  readonly #parts: ConsumerPositionsParts
  /** Undefined when the store had messages at the start of this process, or copies a master's. */
  readonly #stale: StalePositions | undefined

  constructor(parts: ConsumerPositionsParts) {
    this.#parts = parts
    const isNew = parts.store.log.writtenOffset === 0 && parts.config.brokerRole !== 'SLAVE'
    this.#stale = isNew ? new StalePositions() : undefined
  }

  /**
   * The offset from which a consumer has to pull after a reset. Undefined when there was no reset,
   * or the consumer already pulls from there.
   */
  resetOf({ connection, group, topic, queueId, offset }: ConsumerPosition): number | undefined {
    const { offsets, topics } = this.#parts
    if (!offsets.hasResets(topic)) return undefined
    // A reset to 0 is meant for the next topic of that name.
    if (topics.find(topic) === undefined) return undefined
    const own = this.#readerOf(group, connection)
    // Tools reset all members of a broadcasting group together.
    const reader = offsets.isReset(own, topic, queueId) ? own : group
    return offsets.pendingReset(reader, topic, queueId, offset)
  }

  /**
   * The offset from which a consumer has to pull when its own offset belongs to an earlier store;
   * undefined for all other consumers.
   * @throws {BrokerError} TOPIC_NOT_EXIST while the messages of a deleted topic of that name are
   *   still there
   */
  correctedStart(position: ConsumerPosition, pull: PullKind): number | undefined {
    const { topic } = position
    if (this.#parts.deletions.isPending(topic)) {
      const remark = `topic[${topic}] is still being deleted, try again`
      throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
    }
    if (this.#stale === undefined || !asksBeforeItPulls(pull)) return undefined
    return this.#stale.correctedStart(this.#readerOf(position.group, position.connection), position)
  }

  /** Whether a committed offset can belong to the messages in this store. */
  mayCommit(position: ConsumerPosition): boolean {
    const { clients, store, topics } = this.#parts
    const { connection, group, topic, queueId, offset } = position
    const members = clients.consumerGroup(group)
    // Tools may commit any offset.
    if (members?.has(connection) !== true) return true
    if (topics.find(topic)?.hasQueue(queueId) !== true) return true
    if (offset > store.maxQueueOffset(topic, queueId)) return false
    const subVersion = members.subscriptions.get(topic)?.subVersion ?? 0
    if (this.#stale === undefined || !asksBeforeItPulls({ sysFlag: 0, subVersion })) return true
    return members.consumeType !== PUSH || this.#stale.isKnown(group, position)
  }

  /**
   * The broker returned the first offset of a group; undefined when its consumers choose it.
   * Requests for missing topics do not count for the next topic of that name.
   */
  noteStart(group: string, topic: string, queueId: number, offset?: number): void {
    if (this.#parts.topics.find(topic) === undefined) return
    this.#stale?.noteStart(group, topic, queueId, offset)
  }

  /** A client asked for an end of a queue, or for the offset at a time. */
  noteLookUp(connection: Connection, topic: string, queueId: number): void {
    if (this.#parts.topics.find(topic) === undefined) return
    this.#stale?.noteLookUp(connection, topic, queueId)
  }

  /**
   * Removes the offsets of a deleted topic. Its connected consumers will start at the first message
   * of the next topic of that name.
   */
  removeTopic(topic: string, queueCount: number): void {
    const { clients, offsets } = this.#parts
    const groups = new Set([...clients.groupsOf(topic), ...offsets.groupsOf(topic)])
    const readers = new Set<string>()
    for (const group of groups) {
      for (const connection of clients.consumerGroup(group)?.connections ?? []) {
        readers.add(this.#readerOf(group, connection))
      }
    }
    this.#stale?.forgetTopic(topic)
    offsets.removeTopic(topic)
    offsets.startOver(readers, topic, queueCount)
  }

  /** The owner of offsets: a group, or each member of a broadcasting group. */
  #readerOf(group: string, connection: Connection): string {
    const members = this.#parts.clients.consumerGroup(group)
    if (members?.isBroadcasting !== true) return group
    return `${members.memberOf(connection)?.clientId}@${group}`
  }
}

/**
 * Push and lite pull consumers ask the broker for their first offset. Pull consumers of the oldest
 * kind send a subscription with each pull, and choose their offsets themselves.
 */
function asksBeforeItPulls({ sysFlag, subVersion }: PullKind): boolean {
  if ((sysFlag & PULL_SYS_FLAG.LITE_PULL) !== 0) return true
  return (sysFlag & PULL_SYS_FLAG.SUBSCRIPTION) === 0 && subVersion >= VERSION_TIME_MS_MIN
}

/**
 * Owns the positions of consumers that name their offsets: places their pulls, saves their commits,
 * and notes what they got. Only this module combines resets, reused offsets and the ends of queues.
 *
 * A consumer only has a number. When its topic was deleted and made again, that number belongs to
 * messages that are gone, and the consumer would miss new ones. Apache RocketMQ's broker lets that
 * happen. An emptied store has no record of its earlier consumers: it serves every offset that a
 * queue has, and can only recognize those beyond its end.
 */

import type { Store } from '../../../workers/store/store.ts'
import { PULL_SYS_FLAG } from '../../protocol/pull-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import {
  type ConsumerOffsets,
  type ConsumerPosition,
  type MovablePull,
  offsetKeyOf,
  type PullKind,
} from './consumer-offsets.ts'
import type { OffsetReset } from './offset-resets.ts'
import type { ReusedOffsets } from './reused-offsets.ts'

/**
 * Clients use the time in milliseconds as the version of a subscription. Smaller numbers are no
 * times.
 */
const VERSION_TIME_MS_MIN = Date.UTC(2012, 0)

export interface ConsumerPositionsParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  readonly offsets: ConsumerOffsets
  readonly reused: Pick<
    ReusedOffsets,
    'isWatching' | 'placeOf' | 'noteDelivered' | 'noteTold' | 'limitCommit'
  >
  readonly clients: ClientRegistry
  readonly config: Pick<BrokerConfig, 'brokerRole'>
}

/** An offset to commit, with the names under which it is saved. */
export interface Commit {
  readonly names: Readonly<Record<'group' | 'topic' | 'offsetKey', string>>
  readonly commitOffset: number
}

export class ConsumerPositions {
  readonly #parts: ConsumerPositionsParts
  /** Whether this process has written the whole log, so that no queue was ever longer. */
  readonly #isStoreNew: boolean
  /** The broadcasting consumers that were told of a reset. */
  readonly #told = new WeakMap<OffsetReset, WeakSet<Peer>>()

  constructor(parts: ConsumerPositionsParts) {
    this.#parts = parts
    this.#isStoreNew = parts.store.log.writtenOffset === 0 && parts.config.brokerRole !== 'SLAVE'
  }

  /**
   * Takes a new pull, and saves the commit that it carries.
   * @returns the offset from which it has to pull instead, if there is one
   * @throws {BrokerError} TOPIC_NOT_EXIST while the messages of a deleted topic of that name are
   *   still there
   */
  accept(pull: MovablePull, commit: Commit): number | undefined {
    const start = this.#correctedStart(pull)
    const hasCommit = (pull.sysFlag & PULL_SYS_FLAG.COMMIT_OFFSET) !== 0
    if (start === undefined && hasCommit) this.#save(pull, commit, 'consumer')
    return start
  }

  /**
   * The offset to which a pull has to move, after a reset or a loss. Call it before each read.
   * @param replica is behind if another one may have messages that it lacks
   */
  placeOf(pull: MovablePull, replica: { readonly isBehind: boolean }): number | undefined {
    const { reused, store } = this.#parts
    const place = this.#resetOf(pull)
    if (place !== undefined || !reused.isWatching) return place
    const isAhead = replica.isBehind && pull.offset > store.maxQueueOffset(pull.topic, pull.queueId)
    return isAhead ? undefined : reused.placeOf(pull)
  }

  /** Saves a commit without a pull. @returns why it does not count in full, if so */
  commit(position: ConsumerPosition): string | undefined {
    const { connection, group, topic, offset: commitOffset } = position
    const names = { group, topic, offsetKey: offsetKeyOf(topic, group) }
    const isMember = this.#parts.clients.consumerGroup(group)?.has(connection) === true
    return this.#save(position, { names, commitOffset }, isMember ? 'consumer' : 'tool')
  }

  /** A pull was answered, and the next one begins at this offset. */
  noteDelivered(pull: MovablePull, nextOffset: number): void {
    this.#parts.reused.noteDelivered(pull, nextOffset)
  }

  /** The broker has named an offset, which a consumer may start at or a tool may commit. */
  noteTold(connection: Peer, topic: string, queueId: number, offset: number): void {
    this.#parts.reused.noteTold(connection, topic, queueId, offset)
  }

  /** Whether a reset waits for this consumer. */
  isReset({ connection, group, topic, queueId }: ConsumerPosition): boolean {
    const { offsets } = this.#parts
    if (!offsets.hasResets(topic)) return false
    const readers = [this.#readerOf(group, connection), group]
    return readers.some((reader) => offsets.isReset(reader, topic, queueId))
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
    offsets.removeTopic(topic)
    offsets.startOver(readers, topic, queueCount)
  }

  /**
   * The offset from which a consumer has to pull after a reset. Undefined when there was no reset,
   * or the consumer already pulls from there. One that chooses its offsets is told only once, as by
   * RocketMQ: it need not follow.
   */
  #resetOf(pull: MovablePull): number | undefined {
    const { connection, group, topic, queueId, offset } = pull
    const { offsets, topics } = this.#parts
    if (!offsets.hasResets(topic)) return undefined
    // A reset to 0 is meant for the next topic of that name.
    if (topics.findForReading(topic) === undefined) return undefined
    const own = this.#readerOf(group, connection)
    // Tools reset all members of a broadcasting group together.
    const reader = offsets.isReset(own, topic, queueId) ? own : group
    const place = offsets.pendingReset(reader, topic, queueId, offset)
    if (place === undefined) return undefined
    const isStuck =
      own !== group && this.#wasTold(offsets.resets.get(reader, topic, queueId)!, connection)
    if (isStuck || this.#choosesOffsets(group, pull)) offsets.resets.remove(reader, topic, queueId)
    if (!isStuck) return place
    // A broadcasting consumer of Java's client 4.x reads its old offset from its file again.
    pull.moveTo(place)
    return undefined
  }

  /**
   * The start of the queue, for a consumer whose offset this store has never had; undefined for all
   * other consumers. At the end of the queue, it would miss the messages so far.
   */
  #correctedStart(pull: MovablePull): number | undefined {
    const { deletions, store } = this.#parts
    const { topic, queueId, offset } = pull
    if (deletions.isPending(topic)) {
      const remark = `topic[${topic}] is still being deleted, try again`
      throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
    }
    if (!this.#isStoreNew || !asksBeforeItPulls(pull)) return undefined
    const isBeyond = offset > store.maxQueueOffset(topic, queueId)
    return isBeyond ? store.reads.minOffsetSync(topic, queueId) : undefined
  }

  /** Only a tool may commit beyond the end of a queue. @returns as {@link commit} */
  #save(
    position: ConsumerPosition,
    { names, commitOffset }: Commit,
    by: 'consumer' | 'tool',
  ): string | undefined {
    const { offsets, reused, store, topics } = this.#parts
    const { connection, group, topic, queueId } = position
    store.reads.assertReady(topic)
    if (offsets.isReset(group, topic, queueId))
      return 'the commit is ignored: an offset reset is pending'
    // The store makes every queue that it is asked for.
    const hasQueue = topics.findForReading(topic)?.hasQueue(queueId) === true
    const offset = hasQueue ? reused.limitCommit(position, commitOffset) : commitOffset
    if (hasQueue && by === 'consumer' && offset > store.maxQueueOffset(topic, queueId)) {
      return `Offset ${commitOffset} is of messages that this queue does not have`
    }
    offsets.commitBy(names, queueId, offset, connection.remoteAddress)
    if (offset === commitOffset) return undefined
    return `offset ${commitOffset} may belong to messages that were lost: ${offset} counts`
  }

  /** Notes that a consumer is told of a reset. @returns whether it was told before */
  #wasTold(reset: OffsetReset, connection: Peer): boolean {
    const told = this.#told.get(reset) ?? new WeakSet()
    if (told.has(connection)) return true
    this.#told.set(reset, told.add(connection))
    return false
  }

  /** Whether the application names the offset of each pull, as with `DefaultMQPullConsumer`. */
  #choosesOffsets(group: string, { sysFlag }: PullKind): boolean {
    const { LITE_PULL, SUBSCRIPTION } = PULL_SYS_FLAG
    if ((sysFlag & (LITE_PULL | SUBSCRIPTION)) !== SUBSCRIPTION) return false
    return this.#parts.clients.consumerGroup(group)?.consumeType === 'CONSUME_ACTIVELY'
  }

  /** The owner of offsets: a group, or each member of a broadcasting group. */
  #readerOf(group: string, connection: Peer): string {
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

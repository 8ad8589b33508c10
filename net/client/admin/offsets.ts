import { systemClock } from '../../../engine/base/real-timers.ts'
import { liteTopicOf } from '../../../engine/format/light-names.ts'
import { UpdateConsumerOffsetRequestHeader } from '../../protocol/consumer-offset.ts'
import { IS_RESET_FIELD } from '../../protocol/group-history.ts'
import { type HeaderInput } from '../../protocol/header-table.ts'
import { compareQueues } from '../../protocol/message-queue.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResetOffsetBody, ResetOffsetRequestHeader } from '../../protocol/reset-offset.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetTopicStatsInfoRequestHeader, TopicStatsTable } from '../../protocol/topic-stats.ts'
import { checkedInteger, checkedQueueId } from '../instance/arguments.ts'
import { noMaster } from '../instance/broker-choice.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { requireOptions } from '../instance/option-merge.ts'
import { QueueOffsets } from '../instance/queue-offsets.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { type AdminCalls, type BrokerTarget, isRefusal } from './admin-calls.ts'
import { isMaster } from './cluster-brokers.ts'
import { committedOffsetOf, GroupAdmin, type QueueProgress } from './groups.ts'
import { changeEvery, missingBrokers } from './missing-brokers.ts'
import { brokersOfTopic, routeOf } from './topic-brokers.ts'
import { TopicAdmin } from './topics.ts'

/** The time from which a group consumes a topic again. */
export interface OffsetReset {
  readonly group: string
  readonly topic: string
  /** Store time of the first message to consume, in ms since 1970. -1 skips all messages. */
  readonly timestampMs: number
  /** Whether to skip messages, too. Otherwise offsets only move back. Brokers that reset offsets
   *  themselves always skip. @default true */
  readonly isForced?: boolean | undefined
  /** Another topic whose brokers are asked, for topics without a route. @default the topic */
  readonly place?: string | undefined
}

/** The new offset of a queue. */
export interface ResetQueue extends MessageQueue {
  readonly offset: number
  /** The offsets before the reset; undefined when the broker has reset the offset itself. */
  readonly before?: {
    /** The offset that the next message will get. */
    readonly brokerOffset: number
    readonly consumerOffset: number
    /** The offset at the time of the reset. */
    readonly timestampOffset: number
  }
}

/** Offsets of queues, and of consumer groups in them. Every method may fail as any request. */
export class OffsetAdmin {
  readonly #calls: AdminCalls
  readonly #groups: GroupAdmin
  readonly #topics: TopicAdmin
  readonly #queues: QueueOffsets

  /** @internal */
  constructor(instance: ClientInstance, calls: AdminCalls) {
    this.#calls = calls
    this.#groups = new GroupAdmin(calls)
    this.#topics = new TopicAdmin(calls)
    this.#queues = new QueueOffsets(instance)
  }

  /** The offset of the oldest message of a queue. */
  min(queue: MessageQueue): Promise<number> {
    return this.#queues.min(queue)
  }

  /** The offset that the next message of a queue will get. */
  max(queue: MessageQueue): Promise<number> {
    return this.#queues.max(queue)
  }

  /** The offset of the first message that was stored at `timestampMs` or later. */
  atTime(queue: MessageQueue, timestampMs: number): Promise<number> {
    return this.#queues.atTime(queue, timestampMs)
  }

  /**
   * Resets the offsets of a group in all queues of a topic.
   * @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` afterwards, if its cluster lacks a master
   */
  async reset(reset: OffsetReset): Promise<readonly ResetQueue[]> {
    requireOptions(reset)
    const timestamp = checkedInteger('timestampMs', reset.timestampMs, -1)
    const { group, isForced: isForce = true, place, topic } = reset
    const missing = await this.#missingMasters(place ?? topic)
    const brokers = await brokersOfTopic(this.#calls, place ?? topic)
    let queues: readonly ResetQueue[] = []
    const resetAt = async (broker: BrokerAddress) => {
      const moved = await this.#askToReset(broker, { topic, group, timestamp, isForce })
      queues = [...queues, ...moved].sort(compareQueues)
    }
    try {
      await changeEvery(brokers, resetAt, missing)
    } catch (error) {
      // Some brokers only tell the consumers to reset their offsets.
      if (!isRefusal(error, ResponseCode.CONSUMER_NOT_ONLINE)) throw error
      queues = await this.#resetQueues(brokers, reset)
    }
    if (missing !== undefined) throw missing
    if (queues.length === 0 && liteTopicOf(topic) !== undefined) {
      throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `no broker has the lite topic ${topic}`)
    }
    return queues
  }

  /**
   * Sets the offset of a group in one queue, whether its consumers are connected or not. Returns
   * the new offset as the broker tells it.
   * @throws {ClientError} `CLIENT_OFFSET_OUT_OF_RANGE`, and as any request
   */
  async set(
    broker: BrokerTarget,
    group: string,
    queue: Pick<MessageQueue, 'queueId' | 'topic'>,
    offset: number,
  ): Promise<number> {
    const queueId = checkedQueueId(queue)
    const { topic } = queue
    await this.#checkRange(broker, { queueId, topic }, offset)
    const wanted = checkedInteger('offset', offset, 0)
    await this.#commit(broker, group, queue, wanted)
    // Connected consumers would commit their own offsets again. A broker that cannot reset a single
    // queue ignores the offset: with this time and without force, it then moves nothing.
    const position = { queueId, offset, timestamp: systemClock(), isForce: false }
    try {
      const queues = await this.#askToReset(broker, { topic, group, ...position })
      return queues.find((one) => one.queueId === queueId)?.offset ?? wanted
    } catch (error) {
      if (!isRefusal(error, ResponseCode.CONSUMER_NOT_ONLINE)) throw error
      return wanted
    }
  }

  /** Sets the offsets of `targetGroup` in a topic to those of `sourceGroup`. Fails as `reset`. */
  async clone(
    sourceGroup: string,
    targetGroup: string,
    topic: string,
  ): Promise<readonly QueueProgress[]> {
    const missing = await this.#missingMasters(topic)
    const brokers = await brokersOfTopic(this.#calls, topic)
    // A slave takes these commits for a consumer's, and its master keeps only those that advance.
    const slave = brokers.find((broker) => !isMaster(broker))
    if (slave !== undefined) throw noMaster(slave.brokerName)
    const { queues } = await this.#groups.progress(sourceGroup, topic)
    const cloned = queues
      .filter((queue) => queue.topic === topic && queue.consumerOffset >= 0)
      .map((queue) => ({ ...queue, consumerOffset: committedOffsetOf(queue) }))
    // Brokers tell the offset 0 for any name, so a mistyped source would rewind the target.
    const hasMoved = cloned.some(({ consumerOffset }) => consumerOffset > 0)
    if (!hasMoved && !(await this.#topics.groups(topic)).includes(sourceGroup)) {
      const message = `group ${sourceGroup} has no offsets in ${topic}`
      throw missing ?? new ClientError('CLIENT_OPTION_INVALID', message)
    }
    for (const queue of cloned) {
      const broker = brokers.find(({ brokerName }) => brokerName === queue.brokerName)
      if (broker !== undefined) await this.#commit(broker, targetGroup, queue, queue.consumerOffset)
    }
    if (missing !== undefined) throw missing
    return cloned
  }

  /** Name servers forget the topics of a broker that is down, so any of the cluster may have it. */
  async #missingMasters(topic: string): Promise<ClientError | undefined> {
    const clusters = (await routeOf(this.#calls, topic)).brokerDatas.map(({ cluster }) => cluster)
    return missingBrokers(this.#calls, 'masters', clusters)
  }

  /** Brokers commit any offset. */
  async #checkRange(
    broker: BrokerTarget,
    { queueId, topic }: Pick<MessageQueue, 'queueId' | 'topic'>,
    offset: number,
  ): Promise<void> {
    const extFields = requestFields(GetTopicStatsInfoRequestHeader, { topic })
    const code = RequestCode.GET_TOPIC_STATS_INFO
    const table = await this.#calls.brokerBody(broker, code, TopicStatsTable, { extFields })
    // Queues that can only be read are missing.
    const ends = table.offsetTable.find(([queue]) => queue.queueId === queueId)?.[1]
    if (ends === undefined || (offset >= ends.minOffset && offset <= ends.maxOffset)) return
    const range = `from ${ends.minOffset} to ${ends.maxOffset}`
    const message = `queue ${queueId} of ${topic} has offsets ${range}, not ${offset}`
    throw new ClientError('CLIENT_OFFSET_OUT_OF_RANGE', message)
  }

  async #askToReset(
    broker: BrokerTarget,
    header: HeaderInput<typeof ResetOffsetRequestHeader>,
  ): Promise<readonly ResetQueue[]> {
    const extFields = requestFields(ResetOffsetRequestHeader, header)
    const code = RequestCode.INVOKE_BROKER_TO_RESET_OFFSET
    const body = await this.#calls.brokerBody(broker, code, ResetOffsetBody, { extFields })
    return body.offsetTable.map(([queue, offset]) => ({ ...queue, offset }))
  }

  /** Commits the offsets for the group. */
  async #resetQueues(
    brokers: readonly BrokerAddress[],
    { group, isForced = true, place, timestampMs, topic }: OffsetReset,
  ): Promise<readonly ResetQueue[]> {
    const reset: ResetQueue[] = []
    for (const queue of await this.#queuesOf(group, topic, place)) {
      const broker = brokers.find(({ brokerName }) => brokerName === queue.brokerName)
      if (broker === undefined) continue
      const { brokerOffset, consumerOffset } = queue
      const timestampOffset = await (timestampMs < 0
        ? this.max(queue)
        : this.atTime(queue, timestampMs))
      const isMoved = isForced || timestampOffset <= consumerOffset
      if (isMoved) await this.#commit(broker, group, queue, timestampOffset)
      const { brokerName, queueId } = queue
      const before = { brokerOffset, consumerOffset, timestampOffset }
      const offset = isMoved ? timestampOffset : consumerOffset
      reset.push({ topic, brokerName, queueId, offset, before })
    }
    return reset
  }

  /** The queues of a topic, with the lowest offset for a group that has not consumed them. */
  async #queuesOf(
    group: string,
    topic: string,
    place: string | undefined,
  ): Promise<readonly (MessageQueue & Pick<QueueProgress, 'brokerOffset' | 'consumerOffset'>)[]> {
    const { queues } = await this.#groups.progress(group, topic)
    const consumed = queues
      .filter((queue) => queue.topic === topic)
      .map((queue) => ({ ...queue, consumerOffset: committedOffsetOf(queue) }))
    if (consumed.length > 0) return consumed
    const status = await this.#topics.status(topic, place)
    return status.queues.map(({ maxOffset, minOffset, ...queue }) => {
      return { ...queue, brokerOffset: maxOffset, consumerOffset: minOffset }
    })
  }

  async #commit(
    broker: BrokerTarget,
    group: string,
    { queueId, topic }: Pick<MessageQueue, 'queueId' | 'topic'>,
    commitOffset: number,
  ): Promise<void> {
    const header = { consumerGroup: group, topic, queueId, commitOffset }
    const extFields = requestFields(UpdateConsumerOffsetRequestHeader, header)
    extFields.set(IS_RESET_FIELD, 'true')
    await this.#calls.broker(broker, RequestCode.UPDATE_CONSUMER_OFFSET, { extFields })
  }
}

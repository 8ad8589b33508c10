/**
 * Checks which topics clients may send to, and which messages the broker takes
 * (AbstractSendMessageProcessor.msgCheck).
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { TOPIC_MAX_BYTES_V1 } from '../../../engine/format/record-format.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import {
  groupOfRetryTopic,
  isNotAllowedSendTopic,
  RETRY_PREFIX,
} from '../../protocol/system-topics.ts'
import type { Connection } from '../../remoting/connection.ts'
import { FRAME_OVERHEAD_BYTES } from '../../remoting/frame-format.ts'
import { BrokerError } from '../base/broker-error.ts'
import { outcomeError } from '../base/store-failure.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { topicOfResent } from '../retry/resent-letters.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { NewTopics } from '../topics/new-topics.ts'
import { isWritablePermission, sendingForbidden } from '../topics/permission.ts'
import type { Topic } from '../topics/topic.ts'
import { isLiteTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { validateTopicName } from '../topics/topic-validator.ts'
import type { Send } from './send.ts'
import { illegalCombination } from './send-failure.ts'
import { SendTarget } from './send-target.ts'

/** Twice the interval at which Java's clients ask for routes. */
const OLD_ROUTE_MS = 60_000

export interface SendAdmissionParts {
  readonly config: BrokerConfig
  readonly store: Store
  readonly topics: TopicConfigs
  readonly newTopics: NewTopics
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
  readonly stats: BrokerStats
}

export class SendAdmission {
  readonly #parts: SendAdmissionParts
  readonly #targets = new Map<string, SendTarget>()
  #isWritable: boolean
  /** Until then, by `performance.now()`, clients may not know that the broker is read-only. */
  #oldRoutesEndMs = 0

  constructor(parts: SendAdmissionParts) {
    this.#parts = parts
    this.#isWritable = isWritablePermission(parts.config.brokerPermission)
  }

  /** Resolves when the topics made so far are durable: see {@link admit}. */
  settled(): Promise<void> {
    return this.#parts.newTopics.settled()
  }

  /**
   * Finds the topic of a send, and creates it if that is allowed.
   * @returns undefined until a new topic is durable, see {@link NewTopics}
   * @throws {BrokerError} with RocketMQ's code and remark.
   */
  admit(
    header: SendMessageRequestHeader,
    connection: Connection,
    isOneway = false,
  ): SendTarget | undefined {
    if (!this.#isWritable && !(isOneway && this.#mayFollowOldRoute(header.topic))) this.#reject()
    const resent = topicOfResent(this.#parts, header)
    if (resent !== undefined) return this.#targetOf(resent, undefined)
    const name = header.topic
    return this.#targets.get(name) ?? this.#check(name, () => this.#find(header, connection))
  }

  /** Like {@link admit} for a topic that exists. */
  admitTopic(topic: Topic): SendTarget | undefined {
    if (!this.#isWritable) this.#reject()
    return this.#targets.get(topic.name) ?? this.#check(topic.name, () => topic)
  }

  /** Like {@link admitTopic}; undefined for a topic that is missing or would be rejected. */
  existing(name: string): SendTarget | undefined {
    const topic = this.#parts.topics.find(name)
    if (topic === undefined) return undefined
    try {
      return this.admitTopic(topic)
    } catch (error) {
      // The sender gets this error from `admit`.
      if (error instanceof BrokerError) return undefined
      throw error
    }
  }

  /** Checks a topic again before its next message. @param topic all topics without it */
  forget(topic?: string): void {
    const isWritable = isWritablePermission(this.#parts.config.brokerPermission)
    if (this.#isWritable && !isWritable) this.#oldRoutesEndMs = performance.now() + OLD_ROUTE_MS
    this.#isWritable = isWritable
    for (const name of topic === undefined ? this.#targets.keys() : [topic]) {
      const target = this.#targets.get(name)
      if (target !== undefined) target.isCurrent = false
      this.#targets.delete(name)
    }
  }

  /**
   * A one-way sender would not learn of a rejection, and lose its messages until it has the new
   * route. Ordered topics cannot wait for that: other clients already use another broker.
   */
  #mayFollowOldRoute(topic: string): boolean {
    const isOrdered = this.#parts.topics.find(topic)?.config.order === true
    return !isOrdered && performance.now() < this.#oldRoutesEndMs
  }

  #reject(): never {
    throw sendingForbidden(`broker ${this.#parts.config.brokerIP1}`)
  }

  #check(name: string, find: () => Topic): SendTarget | undefined {
    const { config } = this.#parts
    validateTopicName(name)
    if (isNotAllowedSendTopic(name)) {
      const remark = `clients cannot send to the internal topic ${name}`
      throw new BrokerError(ResponseCode.NO_PERMISSION, remark)
    }
    const topic = find()
    if (isLiteTopic(topic.config) && !config.enableLmq) {
      const remark = `topic ${name} has lite topics, which need enableLmq=true`
      throw new BrokerError(ResponseCode.NO_PERMISSION, remark)
    }
    const retryGroup = groupOfRetryTopic(name)
    if (retryGroup === undefined && topic.nameBytes.length > TOPIC_MAX_BYTES_V1) {
      const remark = `the topic name is longer than ${TOPIC_MAX_BYTES_V1} bytes`
      throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
    }
    const target = this.#targetOf(topic, retryGroup)
    if (target !== undefined) this.#targets.set(name, target)
    return target
  }

  #targetOf(topic: Topic, retryGroup: string | undefined): SendTarget | undefined {
    const { newTopics, stats, store } = this.#parts
    if (!newTopics.isSettled(topic)) return undefined
    return new SendTarget(topic, {
      retryGroup,
      stats: stats.sendStats(topic.name),
      findTail: (queueId) => store.tail(topic.name, queueId),
    })
  }

  /** Like {@link admit}, but waits until a new topic is durable. */
  async admitSettled(
    header: SendMessageRequestHeader,
    connection: Connection,
  ): Promise<SendTarget> {
    for (;;) {
      const target = this.admit(header, connection)
      if (target !== undefined) return target
      await this.settled()
    }
  }

  /**
   * Rejects a body that the log does not take, or that consumers could not receive.
   * @throws {BrokerError} MESSAGE_ILLEGAL
   */
  checkBody(length: number): void {
    const { config, store } = this.#parts
    const bytesMax = config.frameBytesMax - FRAME_OVERHEAD_BYTES
    if (length > store.log.messageBytesMax) {
      throw outcomeError(AppendOutcome.MESSAGE_TOO_LARGE, store)
    }
    if (length <= bytesMax) return
    const remark = `message body is longer than ${bytesMax} bytes, which fit into a frame`
    throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, `${remark} (frameMaxLength)`)
  }

  /**
   * Checks the first half of a transaction. RocketMQ loses one that is delayed, too.
   * @throws {BrokerError} MESSAGE_ILLEGAL, NO_PERMISSION
   */
  checkHalf({ delayLevel, isTimed }: Send): void {
    if (delayLevel !== 0 || isTimed) {
      throw illegalCombination('both a transaction (TRAN_MSG) and a delay or a delivery time')
    }
    const { brokerIP1, rejectTransactionMessage } = this.#parts.config
    if (!rejectTransactionMessage) return
    const remark = `broker ${brokerIP1} rejects transactional messages (rejectTransactionMessage)`
    throw new BrokerError(ResponseCode.NO_PERMISSION, remark)
  }

  #find(header: SendMessageRequestHeader, connection: Connection): Topic {
    const { topic: name, defaultTopic } = header
    const { topics, groups } = this.#parts
    const known = topics.find(name)
    if (known !== undefined) return known
    const made = topics.createForSend({
      topic: name,
      defaultTopic,
      queueNums: header.defaultTopicQueueNums,
      remoteAddress: connection.remoteAddress,
      isUnit: header.unitMode,
    })
    if (made !== undefined) return made
    if (name.startsWith(RETRY_PREFIX)) {
      const group = name.slice(RETRY_PREFIX.length)
      return topics.createRetryTopic(group, groups.existing(group).retryQueueNums, header.unitMode)
    }
    const remark = `topic ${name} does not exist`
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
  }
}

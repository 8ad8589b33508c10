/**
 * CONSUMER_SEND_MSG_BACK (36): stores a message again that a group failed to consume, for that
 * group alone: delayed, or as a dead letter (AbstractSendMessageProcessor.consumerSendMsgBack).
 */
import { randomUUID } from 'node:crypto'
import { describeError } from '../../../engine/base/errors.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import {
  decodeMessage,
  type StoredMessage,
  toStoredMessage,
} from '../../../engine/format/stored-message.ts'
import { INNER_BATCH_FLAG } from '../../../engine/format/sys-flag.ts'
import type { QueueTail, Store } from '../../../workers/store/store.ts'
import { NO_RETRIES_PROPERTY } from '../../protocol/dead-letters.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { ConsumerSendMsgBackRequestHeader, PENDING_COPY } from '../../protocol/send-message-back.ts'
import {
  DEAD_LETTER_PREFIX,
  deadLetterTopicOf,
  RETRY_PREFIX,
} from '../../protocol/system-topics.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import {
  assertDurable,
  type Durability,
  isFlushPending,
  type LateAnswer,
} from '../base/durability.ts'
import { setProperties, setQueue, sourceOfRecord } from '../base/message-source.ts'
import type { MessageWriter } from '../base/message-writer.ts'
import { hasId } from '../base/messages-by-key.ts'
import type { PutCounter, PutHook } from '../base/put-hooks.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { NewTopics } from '../topics/new-topics.ts'
import { isWritablePermission, sendingForbidden } from '../topics/permission.ts'
import type { Topic } from '../topics/topic.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { redirectFailed } from './dead-letters.ts'

/** From this version on clients send their maximum number of retries (MQVersion.V3_4_9). */
const VERSION_WITH_MAX_TIMES = 121
/** The delay level of the first retry, when the broker chooses: 10 s by default. */
const FIRST_DELAY_LEVEL = 3

export interface SendBackParts {
  readonly config: BrokerConfig
  readonly store: Store
  readonly topics: TopicConfigs
  readonly newTopics: Pick<NewTopics, 'isSettled' | 'settled' | 'assertSaved'>
  readonly groups: SubscriptionGroups
  readonly stats: BrokerStats
  readonly putHooks: readonly PutHook[]
  readonly writer: MessageWriter
  readonly durability: Pick<Durability, 'whenDurable' | 'whenCopySettled'>
  readonly guard: Pick<AccessGuard, 'readable'>
}

/** A stored copy, and why it is not durable. */
interface Copy {
  readonly endOffset: number
  readonly late: LateAnswer | undefined
}

export function retryRoutes(parts: SendBackParts): readonly Route[] {
  // After a restart or a failover, other records may be at the offset of a pending copy.
  const logId = randomUUID()
  return [
    [
      RequestCode.CONSUMER_SEND_MSG_BACK,
      (request, connection) => takeBack(parts, logId, request, connection),
    ],
  ]
}

async function takeBack(
  parts: SendBackParts,
  logId: string,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const header = decodeHeader(ConsumerSendMsgBackRequestHeader, request.extFields)
  const { config, groups } = parts
  const group = groups.existing(header.group)
  if (!isWritablePermission(config.brokerPermission)) {
    throw sendingForbidden(`broker ${config.brokerIP1}`)
  }
  // A group without retry queues wants no retries.
  if (group.retryQueueNums <= 0) return createResponse(request, ResponseCode.SUCCESS)
  const topic = parts.topics.createRetryTopic(header.group, group.retryQueueNums, header.unitMode)
  if (!topic.isWritable) throw sendingForbidden(`topic ${topic.name}`)
  const stored = await parts.store.readRecord(header.offset)
  const record = parts.guard.readable(stored, request, connection)
  if (record === undefined) {
    const remark = `no message is at physical offset ${header.offset}`
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }
  // The client then sends its own copy of the message.
  if (header.originMsgId && !hasId(decodeMessage(record), header.originMsgId)) {
    const remark = `another message than originMsgId is at physical offset ${header.offset}`
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }
  const isOfClient = request.version >= VERSION_WITH_MAX_TIMES
  const asked = isOfClient ? header.maxReconsumeTimes : undefined
  const retry: Retry = {
    group: header.group,
    topic,
    queueNums: group.retryQueueNums,
    delayLevel: header.delayLevel,
    reconsumeTimesMax: asked ?? group.retryMaxTimes,
  }
  try {
    const copy = await (pendingCopy(parts, logId, request) ?? storeAgain(parts, record, retry))
    const late = await whenSettled(parts, copy)
    if (isFlushPending(late)) {
      const remark = 'the copy of the message is stored, but not flushed yet (syncFlushTimeout)'
      const extFields = new Map([[PENDING_COPY, `${logId} ${copy.endOffset}`]])
      return createResponse(request, ResponseCode.SYSTEM_ERROR, { remark, extFields })
    }
    assertDurable(late)
  } catch (error) {
    // As in Java, whatever the reason: the client then sends the message itself.
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, describeError(error))
  }
  // The retry topic may be new. Until it is durable, a kill or a failover would lose it, and
  // nobody would find the message.
  const { newTopics } = parts
  const targets = [topic, parts.topics.find(deadLetterTopicOf(header.group)) ?? topic]
  if (!targets.every((target) => newTopics.isSettled(target))) await newTopics.settled()
  for (const target of targets) newTopics.assertSaved(target)
  return createResponse(request, ResponseCode.SUCCESS)
}

/**
 * Stores a dead letter that no consumer has sent back, and waits until it is settled.
 * @throws {BrokerError} when it is not
 */
export async function storeDeadLetter(
  parts: SendBackParts,
  record: Buffer,
  { group, readsRetries }: { readonly group: string; readonly readsRetries: boolean },
): Promise<void> {
  const { newTopics, topics } = parts
  const topic = topics.createDeadLetterTopic(group)
  if (!newTopics.isSettled(topic)) await newTopics.settled()
  newTopics.assertSaved(topic)
  const retry = { group, topic, queueNums: 1, delayLevel: -1, reconsumeTimesMax: 0, readsRetries }
  assertDurable(await whenSettled(parts, await storeAgain(parts, record, retry)))
}

/** The copy that an earlier response has named, if it is in this log. */
function pendingCopy(
  { durability, store }: SendBackParts,
  logId: string,
  request: RemotingCommand,
): Promise<Copy> | undefined {
  const [id, offset] = request.extFields.get(PENDING_COPY)?.split(' ') ?? []
  const endOffset = Number(offset)
  const isWritten =
    Number.isInteger(endOffset) && endOffset > 0 && endOffset <= store.log.writtenOffset
  if (id !== logId || !isWritten) return undefined
  return durability.whenDurable(endOffset).then((late) => ({ endOffset, late }))
}

async function whenSettled(
  { durability }: SendBackParts,
  { endOffset, late }: Copy,
): Promise<LateAnswer | undefined> {
  // Without any slave, an error would only make the consumer store further copies here.
  if (late !== undefined && late.code !== ResponseCode.SLAVE_NOT_AVAILABLE) return late
  return durability.whenCopySettled(endOffset, 'sendBack')
}

interface Retry {
  readonly group: string
  readonly topic: Topic
  readonly queueNums: number
  /** 0 lets the broker choose. Negative means no more retries. */
  readonly delayLevel: number
  readonly reconsumeTimesMax: number
  /** @default true, as the consumer that has sent it back does */
  readonly readsRetries?: boolean
}

async function storeAgain(parts: SendBackParts, record: Buffer, retry: Retry): Promise<Copy> {
  const { putHooks, stats, store, writer } = parts
  const view = createRecordView()
  readRecord(record, 0, record.length, view, { checkCrc: false })
  if ((view.sysFlag & INNER_BATCH_FLAG) !== 0) {
    throw new Error('the message is one of a batch that is kept whole: send it itself')
  }
  const message = toStoredMessage(record, view)
  const isDead = message.reconsumeTimes >= retry.reconsumeTimesMax || retry.delayLevel < 0
  const chosenLevel = retry.delayLevel || FIRST_DELAY_LEVEL + message.reconsumeTimes
  const delayLevel = isDead ? 0 : chosenLevel
  const properties = retryProperties(message, delayLevel, retry.readsRetries ?? true)
  const queueId = retry.topic.queueIdFor(Math.floor(Math.random() * retry.queueNums))
  const source = sourceOfRecord(record, view)
  source.reconsumeTimes += 1
  const deadLetterGroup = isDead ? retry.group : undefined
  let counter: PutCounter | undefined
  const placeCopy = (): QueueTail => {
    setProperties(source, properties)
    setQueue(source, retry.topic.nameBytes, queueId)
    const failed = { source, deadLetterGroup, delayLevel, isHalf: false, isTimed: false }
    const place = redirectFailed(putHooks, failed, retry.group, store.log)
    // As in Java, dead letters that consumers send back do not count for their topic.
    counter = failed.deadLetterGroup === undefined ? place?.stats : undefined
    return place?.tail ?? store.tail(retry.topic.name, queueId)
  }
  const { physicalOffset, bytes, late } = await writer.put(source, placeCopy, view.physicalOffset)
  counter?.count(1, bytes)
  const origin = message.properties.get(PropertyName.RETRY_TOPIC) ?? message.topic
  stats.sentBack(retry.group, origin, bytes)
  return { endOffset: physicalOffset + bytes, late }
}

/** The original topic and message id are kept over all retries. */
function retryProperties(
  message: StoredMessage,
  delayLevel: number,
  readsRetries: boolean,
): Buffer {
  const { RETRY_TOPIC, ORIGIN_MESSAGE_ID, WAIT_STORE_MSG_OK, DELAY_TIME_LEVEL } = PropertyName
  const properties = new Map(message.properties)
  // A message that an application has sent on still names the topic of its earlier retries.
  const isCopy =
    message.topic.startsWith(RETRY_PREFIX) || message.topic.startsWith(DEAD_LETTER_PREFIX)
  if (!isCopy || !properties.has(RETRY_TOPIC)) properties.set(RETRY_TOPIC, message.topic)
  if ((properties.get(ORIGIN_MESSAGE_ID) ?? '').trim() === '') {
    properties.set(ORIGIN_MESSAGE_ID, message.messageId)
  }
  if (readsRetries) properties.delete(NO_RETRIES_PROPERTY)
  else properties.set(NO_RETRIES_PROPERTY, 'true')
  properties.set(WAIT_STORE_MSG_OK, 'false')
  properties.set(DELAY_TIME_LEVEL, String(delayLevel))
  return encodeProperties(properties)
}

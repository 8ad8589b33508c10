/**
 * Checks messages and encodes them for send requests. RocketMQ: `Validators.checkMessage`,
 * `MessageBatch`, `MessageClientIDSetter`, `DefaultMQProducerImpl.sendKernelImpl`.
 */

import { type BatchMessage, encodeBatchMessage } from '../../../engine/format/batch-format.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import type { UniqueMessageIds } from '../../../engine/format/message-id.ts'
import {
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import type { SendLink } from '../../protocol/linked-send.ts'
import { describeGiven, isInt32 } from '../instance/given-values.ts'
import type { Message } from '../message/message.ts'
import { wrapNamespace } from '../message/namespace.ts'
import { checkSendTopic, isRetryTopic } from '../message/resource-name.ts'
import { isDelayed } from './delivery-time.ts'
import { illegalMessage } from './illegal-message.ts'
import { keysOf, propertiesOf } from './outgoing-properties.ts'
import type { ProducerConfig } from './producer-options.ts'
import { REPLY_TYPE } from './request-reply.ts'
import { systemPropertiesOf } from './system-properties.ts'

/** Keys of a batch that are longer than this do not fit into its properties, and are left out. */
const BATCH_KEYS_LENGTH_MAX = 8192

/** Content of a send request, for any broker. */
export interface OutgoingMessage {
  readonly topic: string
  readonly body: Buffer
  readonly sysFlag: number
  readonly flag: number
  /** Encoded properties, see properties-codec.ts. */
  readonly properties: string
  /** One unique id, or one for each message of a batch. */
  readonly messageIds: readonly string[]
  readonly isBatch: boolean
  /** Whether the message is the reply to a request. @default false */
  readonly isReply?: boolean
  /** The messages of the application. @default none, the client sends for itself */
  readonly source?: readonly Message[]
  /** Whether the message is to be delivered later. @default false */
  readonly isDelayed?: boolean
  /** Number of times that a consumer has handed the message back. @default 0 */
  readonly reconsumeTimes?: number
  /** After so many times the message becomes a dead letter. @default the group's setting */
  readonly maxReconsumeTimes?: number
  /** Its place among the sends of a command, see `send-waves.ts`. @default none */
  readonly link?: SendLink | undefined
  /** Gives each further attempt a unique id of its own. @default all attempts have the same id */
  readonly renewId?: (() => Pick<OutgoingMessage, 'properties' | 'messageIds'>) | undefined
}

/** Source of unique ids. */
export type MessageIds = Pick<UniqueMessageIds, 'next'>

/**
 * Checks and encodes `message`.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`
 */
export function prepareMessage(
  message: Message,
  shardingKey: string | undefined,
  ids: MessageIds,
  config: ProducerConfig,
): OutgoingMessage {
  const body = checkedBody(message, config)
  const { namespace } = config
  const messageId = ids.next()
  const properties = propertiesOf(message, { messageId, shardingKey, namespace })
  const system = systemPropertiesOf(message)
  return {
    topic: wrapNamespace(namespace, message.topic),
    body,
    sysFlag: 0,
    flag: checkedFlag(message),
    properties,
    messageIds: [messageId],
    isBatch: false,
    isReply: system.size > 0 && system.get(PropertyName.MESSAGE_TYPE) === REPLY_TYPE,
    source: [message],
    isDelayed: isDelayed(message),
    renewId:
      system.size > 0 && system.has(PropertyName.TRANSACTION_PREPARED)
        ? () => withNewId(properties, ids)
        : undefined,
  }
}

/**
 * The first halves that a transaction leaves behind after failed attempts have ids of which no
 * local transaction knows. So the answer to a question about them is to drop them.
 */
function withNewId(
  text: string,
  ids: MessageIds,
): Pick<OutgoingMessage, 'properties' | 'messageIds'> {
  const id = ids.next()
  const properties = propertiesFromString(text).set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, id)
  return { properties: propertiesToString(properties), messageIds: [id] }
}

/** Checked and encoded message of a batch. */
export interface BatchEntry {
  readonly message: Message
  /** With its namespace. */
  readonly topic: string
  readonly messageId: string
  readonly bytes: Buffer
}

/**
 * Checks `messages` and encodes them for batches. All must have the same topic and `waitForStore`,
 * and no {@link featureOfSingles}. An encoded message may be as large as a body.
 * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`
 */
export function prepareBatchEntries(
  messages: readonly Message[],
  ids: UniqueMessageIds,
  config: ProducerConfig,
): readonly BatchEntry[] {
  const [first] = messages
  if (first === undefined) throw illegalMessage('the batch is empty')
  checkBatch(first, messages)
  const { namespace } = config
  return messages.map((message) => {
    const body = checkedBody(message, config)
    const messageId = ids.next()
    const text = propertiesOf(message, { messageId, shardingKey: undefined, namespace })
    const properties = propertiesFromString(text)
    const bytes = encodeEntry({ flag: checkedFlag(message), body, properties })
    checkSize(bytes.length, config)
    const topic = wrapNamespace(namespace, message.topic)
    return { message, topic, messageId, bytes }
  })
}

/** Joins `entries` into the content of one request. */
export function batchOf(entries: readonly BatchEntry[]): OutgoingMessage {
  return {
    topic: entries[0]!.topic,
    body: Buffer.concat(entries.map(({ bytes }) => bytes)),
    sysFlag: 0,
    flag: 0,
    properties: propertiesToString(batchProperties(entries)),
    messageIds: entries.map(({ messageId }) => messageId),
    isBatch: true,
    source: entries.map(({ message }) => message),
  }
}

/**
 * Properties of a batch as a whole. Brokers that store it as one record filter and index it by
 * these, and consumers split only batches with a unique key. RocketMQ's producer sets tags and keys
 * only for batches of its accumulator.
 */
function batchProperties(entries: readonly BatchEntry[]): Map<string, string> {
  const { message: first, messageId } = entries[0]!
  const tags = first.tags ?? ''
  const properties = new Map<string, string>([
    [PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, messageId],
    [PropertyName.WAIT_STORE_MSG_OK, String(first.waitForStore ?? true)],
  ])
  const isTagged = tags !== '' && entries.every(({ message }) => message.tags === tags)
  if (isTagged) properties.set(PropertyName.TAGS, tags)
  const keys = new Set<string>()
  for (const { message } of entries) keys.add(keysOf(message))
  keys.delete('')
  const text = [...keys].join(KEY_SEPARATOR)
  if (text !== '' && text.length <= BATCH_KEYS_LENGTH_MAX) properties.set(PropertyName.KEYS, text)
  return properties
}

/** What a message asks for that brokers honor only outside of batches; undefined for nothing. */
export function featureOfSingles(message: Message): string | undefined {
  if (isDelayed(message)) return 'be delayed'
  if (message.liteTopic !== undefined) return 'go to a lite topic'
  if (message.priority !== undefined) return 'have priorities'
  if (isRetryTopic(message.topic)) return 'go to a retry topic'
  return systemPropertiesOf(message).size > 0 ? 'have replies' : undefined
}

function checkBatch(first: Message, messages: readonly Message[]): void {
  for (const message of messages) {
    const feature = featureOfSingles(message)
    if (feature !== undefined) throw illegalMessage(`a batch cannot ${feature}`)
    if (message.topic !== first.topic)
      throw illegalMessage('the messages of a batch have different topics')
    if ((message.waitForStore ?? true) !== (first.waitForStore ?? true)) {
      throw illegalMessage('the messages of a batch have different values of waitForStore')
    }
  }
}

function checkedBody(message: Message, config: ProducerConfig): Buffer {
  checkSendTopic(wrapNamespace(config.namespace, message.topic))
  const body = toBuffer(message.body)
  if (body.length === 0) throw illegalMessage('the body is empty')
  checkSize(body.length, config)
  return body
}

function toBuffer(body: Uint8Array | string): Buffer {
  if (Buffer.isBuffer(body)) return body
  if (typeof body !== 'string') return Buffer.from(body.buffer, body.byteOffset, body.byteLength)
  return Buffer.from(body, 'utf8')
}

function checkSize(bodyBytes: number, config: ProducerConfig): void {
  if (bodyBytes <= config.messageBytesMax) return
  throw illegalMessage(`the body has ${bodyBytes} bytes, at most ${config.messageBytesMax}`)
}

function checkedFlag(message: Message): number {
  const flag = message.flag ?? 0
  if (!isInt32(flag))
    throw illegalMessage(`the flag is ${describeGiven(flag)}, not a 32-bit integer`)
  return flag
}

function encodeEntry(message: BatchMessage): Buffer {
  try {
    return encodeBatchMessage(message)
  } catch (error) {
    throw illegalMessage('the properties of a message are too long', error)
  }
}

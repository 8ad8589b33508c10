/**
 * Checks a producer's decoded messages, and gives them the form in which the log stores them. This
 * is the reference for `codec/send-scanner.ts`, and decides what that declines.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { flawOfLiteTopic } from '../../../engine/format/light-names.ts'
import {
  KEY_SEPARATOR,
  PropertyName,
  RESERVED_PROPERTY_NAMES,
} from '../../../engine/format/message-const.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { bodyTooLarge } from './gzip-bodies.ts'
import {
  MessageType,
  type MessageTypeName,
  msOf,
  nameOf,
  type SentMessage,
  type SentProperties,
} from './messages.ts'
import { messageTypeOf } from './property-names.ts'
import {
  GROUP_BYTES_MAX,
  MESSAGE_COUNT_MAX,
  PROPERTIES_BYTES_MAX,
  PROPERTY_COUNT_MAX,
  RECOVERY_SECONDS_MAX,
} from './send-limits.ts'
import { type NewMessage, type SendRequest, withParts } from './send-request.ts'
import { Code, StatusError } from './status.ts'

const CONTROL_CHARACTER = /\p{Cc}/u

/**
 * @param bodies of each message, see `gzip-bodies.ts`
 * @throws {StatusError} naming the invalid part
 */
export function sendRequestOf(
  sent: readonly SentMessage[],
  bodies: readonly Buffer[],
  bodyBytesMax: number,
): SendRequest {
  const name = nameOf(sent[0]?.topic)
  if (sent.length === 0 || sent.length > MESSAGE_COUNT_MAX) {
    throw badRequest(`a request has 1 to ${MESSAGE_COUNT_MAX} messages`)
  }
  if (sent.some((message) => nameOf(message.topic) !== name)) {
    throw new StatusError(Code.MESSAGE_CORRUPTED, 'the messages have different topics')
  }
  const messages = sent.map((message, at) => newMessageOf(message, bodies[at]!, bodyBytesMax))
  const topic = Buffer.from(name)
  return { topic, topicStart: 0, topicEnd: topic.length, messages, isScanned: false }
}

function newMessageOf(sent: SentMessage, body: Buffer, bodyBytesMax: number): NewMessage {
  const system = sent.systemProperties
  if (system === null || system.messageId.trim() === '') {
    throw new StatusError(Code.ILLEGAL_MESSAGE_ID, 'the message has no id')
  }
  if (body.length === 0) throw new StatusError(Code.MESSAGE_BODY_EMPTY, 'the body is empty')
  if (body.length > bodyBytesMax) throw bodyTooLarge(bodyBytesMax)
  const properties = applicationProperties(sent.userProperties, system)
  const bornMs = system.bornTimestamp === null ? systemClock() : msOf(system.bornTimestamp)
  if (!Number.isSafeInteger(bornMs)) throw badRequest('the born timestamp is out of range')
  addFields(properties, system)
  properties.set(PropertyName.BORN_TIMESTAMP, String(bornMs))
  // Transaction checks go to a producer of the topic, since these clients have no groups.
  properties.set(PropertyName.PRODUCER_GROUP, nameOf(sent.topic))
  const type = messageTypeOf(properties)
  // As for every send, the priority of a message of another type is void.
  if (type !== 'PRIORITY') properties.delete(PropertyName.PRIORITY)
  const { deliveryTimestamp, liteTopic, messageGroup, messageId, priority } = system
  if (liteTopic) checkLiteTopic(liteTopic, type)
  const group = messageGroup || liteTopic
  const fields = {
    id: messageId,
    type,
    groupHash: group ? javaHash(group) : undefined,
    priority: type === 'PRIORITY' ? (priority ?? undefined) : undefined,
    deliveryMs: deliveryTimestamp === null ? undefined : msOf(deliveryTimestamp),
    bornMs,
  }
  return withParts(fields, encodeProperties(properties), body)
}

/** User properties, tag and keys, which share one limit. */
function applicationProperties(
  given: SentMessage['userProperties'],
  system: SentProperties,
): Map<string, string> {
  const { keys } = system
  const tag = system.tag ?? ''
  const properties = new Map(Object.entries(given))
  if (properties.size > PROPERTY_COUNT_MAX) {
    const message = `a message has at most ${PROPERTY_COUNT_MAX} user properties`
    throw new StatusError(Code.MESSAGE_PROPERTIES_TOO_LARGE, message)
  }
  let bytes = Buffer.byteLength(tag)
  for (const [name, value] of properties) {
    checkProperty(name, value)
    bytes += Buffer.byteLength(name) + Buffer.byteLength(value)
  }
  for (const key of keys) {
    checkText(key, 'a key', Code.ILLEGAL_MESSAGE_KEY)
    bytes += Buffer.byteLength(key)
  }
  if (bytes > PROPERTIES_BYTES_MAX) {
    const message = `user properties, tag and keys exceed ${PROPERTIES_BYTES_MAX} bytes`
    throw new StatusError(Code.MESSAGE_PROPERTIES_TOO_LARGE, message)
  }
  checkText(tag, 'the tag', Code.ILLEGAL_MESSAGE_TAG)
  if (tag.includes('|')) throw new StatusError(Code.ILLEGAL_MESSAGE_TAG, "the tag contains '|'")
  if (tag !== '') properties.set(PropertyName.TAGS, tag)
  if (keys.length > 0) properties.set(PropertyName.KEYS, keys.join(KEY_SEPARATOR))
  return properties
}

function addFields(properties: Map<string, string>, system: SentProperties): void {
  const { bornHost, deliveryTimestamp, messageId, priority } = system
  const messageGroup = system.messageGroup ?? ''
  const traceContext = system.traceContext ?? ''
  checkText(messageId, 'the message id', Code.ILLEGAL_MESSAGE_ID)
  checkText(messageGroup, 'the message group', Code.ILLEGAL_MESSAGE_GROUP)
  checkText(bornHost, 'the born host', Code.BAD_REQUEST)
  checkText(traceContext, 'the trace context', Code.BAD_REQUEST)
  if (Buffer.byteLength(messageGroup) > GROUP_BYTES_MAX) {
    const message = `the message group is longer than ${GROUP_BYTES_MAX} bytes`
    throw new StatusError(Code.ILLEGAL_MESSAGE_GROUP, message)
  }
  properties.set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, messageId)
  if (messageGroup !== '') properties.set(PropertyName.SHARDING_KEY, messageGroup)
  if (system.liteTopic) properties.set(PropertyName.LITE_TOPIC, system.liteTopic)
  if (bornHost !== '') properties.set(PropertyName.BORN_HOST, bornHost)
  if (traceContext !== '') properties.set(PropertyName.TRACE_CONTEXT, traceContext)
  if (deliveryTimestamp !== null) {
    properties.set(PropertyName.TIMER_DELIVER_MS, String(Math.max(0, msOf(deliveryTimestamp))))
  }
  if (priority !== null) {
    if (priority < 0) throw badRequest('the priority is negative')
    properties.set(PropertyName.PRIORITY, String(priority))
  }
  if (system.messageType !== MessageType.TRANSACTION) return
  properties.set(PropertyName.TRANSACTION_PREPARED, 'true')
  const { seconds } = system.orphanedTransactionRecoveryDuration ?? {}
  if (seconds === undefined) return
  if (seconds < 0 || seconds > RECOVERY_SECONDS_MAX) {
    throw badRequest(`the recovery time of a transaction is 0 to ${RECOVERY_SECONDS_MAX} s`)
  }
  properties.set(PropertyName.CHECK_IMMUNITY_TIME_IN_SECONDS, String(seconds))
}

function checkLiteTopic(liteTopic: string, type: MessageTypeName): void {
  const flaw = flawOfLiteTopic(liteTopic)
  if (flaw !== undefined) throw new StatusError(Code.ILLEGAL_LITE_TOPIC, flaw)
  if (type === 'LITE') return
  const message = `a message of the type ${type} cannot have a lite topic`
  throw new StatusError(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, message)
}

function checkProperty(name: string, value: string): void {
  const code = Code.ILLEGAL_MESSAGE_PROPERTY_KEY
  if (RESERVED_PROPERTY_NAMES.has(name)) {
    throw new StatusError(code, `the property ${name} is reserved`)
  }
  if (name === PropertyName.INNER_NUM && value !== '') {
    throw badRequest('the message has the property INNER_NUM, but is no batch')
  }
  if (name === '') throw new StatusError(code, 'a property has no name')
  if (CONTROL_CHARACTER.test(name) || CONTROL_CHARACTER.test(value)) {
    throw new StatusError(code, 'a property contains a control character')
  }
}

/** An empty text stands for a missing one, and passes. */
function checkText(text: string, what: string, code: Code): void {
  if (text === '') return
  if (text.trim() === '') throw new StatusError(code, `${what} is blank`)
  if (CONTROL_CHARACTER.test(text)) {
    throw new StatusError(code, `${what} contains a control character`)
  }
}

function badRequest(message: string): StatusError {
  return new StatusError(Code.BAD_REQUEST, message)
}

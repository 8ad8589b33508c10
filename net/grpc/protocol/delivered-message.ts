/** Turns a stored message into a `Message` for a client. */
import { hash } from 'node:crypto'
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import {
  KEY_SEPARATOR,
  PropertyName,
  RESERVED_PROPERTY_NAMES,
} from '../../../engine/format/message-const.ts'
import { decodeMessage, type StoredMessage } from '../../../engine/format/stored-message.ts'
import { compressionOf } from '../../../engine/format/sys-flag.ts'
import { decompress } from '../../client/message/decompress.ts'
import type { Delivery } from '../operations.ts'
import { Encoding, MessageType, type Time, timeOf } from './messages.ts'
import { FIELD_PROPERTY_NAMES, messageTypeOf } from './sent-message.ts'

/** Clients write CRC32 in three different ways, but agree on MD5 in upper case. */
const DIGEST_MD5 = 2
const GZIP_MAGIC = 0x1f8b

/** The fields of a protocol `Message` that the service itself reads. */
export interface DeliveredMessage {
  readonly systemProperties: DeliveredFields
  readonly body: Buffer
}

export interface DeliveredFields {
  readonly messageId: string
  readonly bodyDigest: { readonly checksum: string }
  readonly bornTimestamp: Time
  readonly receiptHandle: string | undefined
}

/** @throws {StoreError} `STORE_RECORD_CORRUPT` */
export async function deliveredMessageOf(
  delivery: Delivery,
  log: LimitedLogger,
): Promise<DeliveredMessage> {
  const { record, topic } = delivery
  const stored = decodeMessage(Buffer.from(record.buffer, record.byteOffset, record.length))
  const content = await contentOf(stored, log)
  const userProperties: Record<string, string> = Object.create(null)
  for (const [name, value] of stored.properties) {
    const isField = RESERVED_PROPERTY_NAMES.has(name) || FIELD_PROPERTY_NAMES.has(name)
    if (!isField) userProperties[name] = value
  }
  const systemProperties = systemPropertiesOf(stored, content, delivery)
  const message = { topic: { name: topic }, userProperties, systemProperties, body: content.body }
  return message
}

/** One literal without a spread, so that the encoder always sees the same hidden class. */
function systemPropertiesOf(stored: StoredMessage, content: Content, delivery: Delivery) {
  const { properties } = stored
  const deliveryMs = Number(properties.get(PropertyName.TIMER_DELIVER_MS))
  const priority = Number(properties.get(PropertyName.PRIORITY))
  const topic = properties.get(PropertyName.DLQ_ORIGIN_TOPIC)
  const messageId = properties.get(PropertyName.DLQ_ORIGIN_MESSAGE_ID)
  const keys = properties.get(PropertyName.KEYS)?.split(KEY_SEPARATOR)
  return {
    tag: properties.get(PropertyName.TAGS),
    keys: keys?.filter((key) => key !== ''),
    messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? stored.messageId,
    messageType: MessageType[messageTypeOf(properties)],
    bornTimestamp: timeOf(stored.bornTimestampMs),
    bornHost: properties.get(PropertyName.BORN_HOST) ?? stored.bornHost,
    storeTimestamp: timeOf(stored.storeTimestampMs),
    storeHost: stored.storeHost,
    deliveryTimestamp: Number.isSafeInteger(deliveryMs) ? timeOf(deliveryMs) : undefined,
    queueId: stored.queueId,
    queueOffset: stored.queueOffset,
    messageGroup: properties.get(PropertyName.SHARDING_KEY),
    traceContext: properties.get(PropertyName.TRACE_CONTEXT),
    deadLetterQueue: topic === undefined ? undefined : { topic, messageId },
    priority: priority >= 0 ? priority : undefined,
    bodyDigest: { type: DIGEST_MD5, checksum: content.checksum },
    bodyEncoding: content.bodyEncoding,
    receiptHandle: delivery.receiptHandle,
    deliveryAttempt: delivery.attempt,
  }
}

interface Content {
  readonly body: Buffer
  readonly bodyEncoding: number
  readonly checksum: string
}

/** These clients know only gzip, which RocketMQ's proxy stores under the flag of zlib. */
async function contentOf(stored: StoredMessage, log: LimitedLogger): Promise<Content> {
  const { body, sysFlag } = stored
  if (compressionOf(sysFlag) === 'none') return withChecksum(body, Encoding.IDENTITY)
  const isGzip = body.length > 1 && body.readUInt16BE(0) === GZIP_MAGIC
  if (isGzip) return withChecksum(body, Encoding.GZIP)
  try {
    return withChecksum(await decompress(body, sysFlag), Encoding.IDENTITY)
  } catch (error) {
    log.warn('unreadable', `message ${stored.messageId} is corrupt: ${describeError(error)}`)
    // By the wrong checksum, the client rejects this message and consumes the others.
    return { body, bodyEncoding: Encoding.IDENTITY, checksum: 'UNREADABLE' }
  }
}

function withChecksum(body: Buffer, bodyEncoding: number): Content {
  return { body, bodyEncoding, checksum: hash('md5', body).toUpperCase() }
}

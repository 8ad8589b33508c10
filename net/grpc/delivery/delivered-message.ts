/**
 * A record as a `Message` for protobufjs, without its body. This is the reference for
 * `codec/message-writer.ts`, and writes what that declines.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { toStoredMessage } from '../../../engine/format/stored-message.ts'
import type { Delivery } from '../operations.ts'
import { Encoding, MessageType, type Time, timeOf } from '../protocol/messages.ts'
import { HIDDEN_NAMES, messageTypeOf } from '../protocol/property-names.ts'
import { DIGEST_MD5, TIMESTAMP_MS_MAX } from '../protocol/tags.ts'
import { isGzip, viewOf } from './content.ts'

const INT32_MAX = 0x7fff_ffff

/** @throws {StoreError} `STORE_RECORD_CORRUPT` */
export function deliveredMessageOf(delivery: Delivery, checksum: string): object {
  const { namespace, receiptHandle, record, topic } = delivery
  const view = viewOf(record)
  const stored = toStoredMessage(record, view)
  const { properties } = stored
  const deliveryMs = Number(properties.get(PropertyName.TIMER_DELIVER_MS))
  const priority = Number(properties.get(PropertyName.PRIORITY))
  const origin = properties.get(PropertyName.DLQ_ORIGIN_TOPIC)
  const messageId = properties.get(PropertyName.DLQ_ORIGIN_MESSAGE_ID)
  const liteTopic = properties.get(PropertyName.LITE_TOPIC)
  const systemProperties = {
    tag: properties.get(PropertyName.TAGS),
    keys: properties.get(PropertyName.KEYS)?.match(/[^ ]+/g),
    messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? stored.messageId,
    messageType: MessageType[messageTypeOf(properties)],
    bornTimestamp: timestampOf(stored.bornTimestampMs),
    bornHost: properties.get(PropertyName.BORN_HOST) ?? stored.bornHost,
    storeTimestamp: timestampOf(stored.storeTimestampMs),
    storeHost: stored.storeHost,
    deliveryTimestamp: Number.isSafeInteger(deliveryMs) ? timestampOf(deliveryMs) : undefined,
    queueId: Math.max(stored.queueId, 0),
    queueOffset: Math.max(stored.queueOffset, 0),
    messageGroup: delivery.hasLiteGroup ? liteTopic : properties.get(PropertyName.SHARDING_KEY),
    liteTopic,
    traceContext: properties.get(PropertyName.TRACE_CONTEXT),
    deadLetterQueue: origin === undefined ? undefined : { topic: origin, messageId },
    priority: priority === (priority & INT32_MAX) ? priority : undefined,
    bodyDigest: { type: DIGEST_MD5, checksum },
    bodyEncoding: isGzip(record, view) ? Encoding.GZIP : Encoding.IDENTITY,
    receiptHandle,
    deliveryAttempt: deliveryAttemptOf(delivery),
  }
  return {
    topic: { resourceNamespace: namespace, name: topic },
    userProperties: Object.fromEntries([...properties].filter(([name]) => !HIDDEN_NAMES.has(name))),
    systemProperties,
  }
}

export function deliveryAttemptOf({ attempt }: Delivery): number {
  return Math.min(Math.max(attempt, 1), INT32_MAX)
}

function timestampOf(ms: number): Time {
  return timeOf(Math.min(Math.max(ms, 0), TIMESTAMP_MS_MAX))
}

/**
 * Writes a stored record as a `Message` for a client, from bytes to bytes. The codec declines large
 * and unusual records to `delivered-message.ts`, its reference.
 */
import { type Content, checksumOf, viewOf } from '../delivery/content.ts'
import { deliveredMessageOf, deliveryAttemptOf } from '../delivery/delivered-message.ts'
import type { Delivery } from '../operations.ts'
import { encodeMessage } from '../protocol/definitions.ts'
import { PIECE_BYTES, type ResponseWriter } from '../protocol/response-writer.ts'
import { BODY } from '../protocol/tags.ts'
import { type Codec, codec } from './codec.ts'
import {
  CHECKSUM,
  NAMESPACE,
  OUTPUT,
  RECEIPT_HANDLE_TEXT,
  RECORD,
  RECORD_BYTES_MAX,
  TEXT_BYTES_MAX,
  TOPIC_NAME,
} from './codec-memory.ts'

/** A unit of a string takes at most three bytes. */
const TEXT_UNITS_MAX = Math.floor(TEXT_BYTES_MAX / 3)
const DECLINED = 0
const MISSING = -1

/** The names in the codec's memory. The messages of a response have the same. */
const names = { topic: '', namespace: '', topicBytes: 0, namespaceBytes: 0 }

/**
 * Writes the last field of a response.
 * @param content of a record that `needsUnpacking`
 * @throws {StoreError} `STORE_RECORD_CORRUPT`
 */
export function writeMessage(
  output: ResponseWriter,
  tag: number,
  delivery: Delivery,
  content: Content | undefined,
): void {
  if (codec !== undefined && content === undefined && delivery.record.length < PIECE_BYTES) {
    const end = encode(codec, delivery, undefined)
    if (end !== DECLINED) return output.range(tag, codec.bytes, codec.base + OUTPUT, end)
  }
  const { bodyStart, bodyEnd } = viewOf(delivery.record)
  const body = content?.body ?? delivery.record.subarray(bodyStart, bodyEnd)
  const head = headOf(delivery, content?.checksum ?? checksumOf(body))
  const message = output.open(tag, head.length + body.length)
  output.fields(head)
  output.body(BODY, body, 0, body.length)
  output.close(message)
}

/** All fields but the body, which is long or not the stored one. Valid until the next call. */
function headOf(delivery: Delivery, checksum: string): Uint8Array {
  const end = codec === undefined ? DECLINED : encode(codec, delivery, checksum)
  if (end !== DECLINED) return codec!.bytes.subarray(codec!.base + OUTPUT, end)
  return encodeMessage(deliveredMessageOf(delivery, checksum))
}

/** @param checksum is given if the caller writes the body. @returns the end of the fields */
function encode(
  { base, bytes, writeDelivery }: Codec,
  delivery: Delivery,
  checksum: string | undefined,
): number {
  const { namespace = '', receiptHandle, record, topic } = delivery
  const textUnits = Math.max(topic.length, namespace.length, receiptHandle?.length ?? 0)
  if (record.length > RECORD_BYTES_MAX || textUnits > TEXT_UNITS_MAX) return DECLINED
  if (delivery.hasLiteGroup) return DECLINED
  if (topic !== names.topic || namespace !== names.namespace) {
    names.topic = topic
    names.namespace = namespace
    names.topicBytes = bytes.write(topic, base + TOPIC_NAME)
    names.namespaceBytes = bytes.write(namespace, base + NAMESPACE)
  }
  bytes.set(record, base + RECORD)
  return writeDelivery(
    record.length,
    names.topicBytes,
    names.namespaceBytes,
    receiptHandle === undefined ? MISSING : bytes.write(receiptHandle, base + RECEIPT_HANDLE_TEXT),
    checksum === undefined ? MISSING : bytes.write(checksum, base + CHECKSUM),
    deliveryAttemptOf(delivery),
  )
}

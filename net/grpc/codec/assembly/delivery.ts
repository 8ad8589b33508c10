/** Writes a record as the fields of a `Message`, see message-writer.ts. */
import * as format from '../../../../engine/format/record-offsets.ts'
import {
  BORN_HOST_V6_FLAG,
  COMPRESSED_FLAG,
  STORE_HOST_V6_FLAG,
} from '../../../../engine/format/sys-flag-bits.ts'
import {
  copy,
  findByte,
  NO_NUMBER,
  read16,
  read32,
  read64,
  readDecimal,
  writeHex,
} from '../../../../engine/simd/assembly/bytes.ts'
import { isUtf8 } from '../../../../engine/simd/assembly/utf8.ts'
import * as tags from '../../protocol/tags.ts'
import * as layout from '../codec-memory.ts'
import { writeHost } from './host.ts'
import { writeMd5 } from './md5.ts'
import { base, KEY_SEPARATOR, lengthOf, startOf, TRUE_WORD } from './state.ts'
import { has, sortProperties, valueOf } from './stored-properties.ts'
import { close, open, writeBytes, writeNumber, writeTimestamp } from './writer.ts'

const GZIP_MAGIC = 0x1f8b

/** The parts of the record. */
let sysFlag = 0
let bornHostEnd: usize = 0
let storeHostEnd: usize = 0
let body: usize = 0
let bodyBytes: usize = 0
let properties: usize = 0

/**
 * Writes the record at `RECORD` to `OUTPUT`. The other lengths are those of the texts in their
 * regions. Given a checksum, it leaves out the body.
 * @param handleBytes negative without a receipt handle
 * @param checksumBytes negative without a checksum
 * @returns the end of the fields; 0 when it declines
 */
export function writeDelivery(
  recordBytes: usize,
  topicBytes: usize,
  namespaceBytes: usize,
  handleBytes: i32,
  checksumBytes: i32,
  attempt: i32,
): usize {
  const record = base + layout.RECORD
  const end = record + recordBytes
  // Remoting producers may store any bytes. A client's parser would reject the whole response.
  if (!findParts(record, end) || !isUtf8(properties, end)) return 0
  const topic = open(base + layout.OUTPUT, tags.TOPIC)
  let to = writeBytes(topic, tags.RESOURCE_NAME, base + layout.TOPIC_NAME, topicBytes)
  if (namespaceBytes > 0) {
    to = writeBytes(to, tags.RESOURCE_NAMESPACE, base + layout.NAMESPACE, namespaceBytes)
  }
  const system = open(sortProperties(close(topic, to), properties, end), tags.SYSTEM_PROPERTIES)
  to = writeProducersFields(system)
  if (to === 0) return 0
  to = writeDigest(writeOrigin(to, record), checksumBytes)
  if (handleBytes >= 0) {
    to = writeBytes(to, tags.RECEIPT_HANDLE, base + layout.RECEIPT_HANDLE_TEXT, handleBytes)
  }
  to = close(system, writeNumber(to, tags.DELIVERY_ATTEMPT, attempt))
  return checksumBytes < 0 ? writeBytes(to, tags.BODY, body, bodyBytes) : to
}

/** @returns false when the lengths do not add up, see `readRecord` */
function findParts(record: usize, end: usize): bool {
  const magic = read32(record + format.MAGIC_AT)
  const isVersion2 = magic === format.RECORD_MAGIC_V2
  if (!isVersion2 && magic !== format.RECORD_MAGIC_V1) return false
  if (<usize>read32(record + format.RECORD_SIZE_AT) !== end - record) return false
  sysFlag = read32(record + format.SYS_FLAG_AT)
  bornHostEnd = record + format.BORN_HOST_AT + hostBytesBy(BORN_HOST_V6_FLAG)
  storeHostEnd = bornHostEnd + 8 + hostBytesBy(STORE_HOST_V6_FLAG)
  body = storeHostEnd + format.BODY_AFTER_STORE_HOST
  bodyBytes = read32(storeHostEnd + format.BODY_LENGTH_AFTER_STORE_HOST)
  if (body > end || bodyBytes > end - body) return false
  const bodyEnd = body + bodyBytes
  const topicBytes = isVersion2 ? read16(bodyEnd) : <i32>load<i8>(bodyEnd)
  properties = bodyEnd + (isVersion2 ? 2 : 1) + topicBytes + 2
  if (topicBytes < 0 || properties > end) return false
  return <usize>read16(properties - 2) === end - properties
}

function hostBytesBy(flag: i32): usize {
  return (sysFlag & flag) === 0 ? format.HOST_V4_BYTES : format.HOST_V6_BYTES
}

/** @returns 0 for a number in an unusual form */
function writeProducersFields(to: usize): usize {
  to = writeKeys(writeProperty(to, tags.TAG, layout.FIELD_TAG))
  to = writeNumber(to, tags.MESSAGE_TYPE, typeOfMessage())
  to = writeProperty(to, tags.MESSAGE_GROUP, layout.FIELD_GROUP)
  to = writeProperty(to, tags.LITE_TOPIC, layout.FIELD_LITE_TOPIC)
  to = writeProperty(to, tags.TRACE_CONTEXT, layout.FIELD_TRACE)
  if (has(layout.FIELD_DELIVERY_TIME)) {
    const deliveryMs = numberOf(layout.FIELD_DELIVERY_TIME)
    if (deliveryMs === NO_NUMBER) return 0
    to = writeTimestamp(to, tags.DELIVERY_TIMESTAMP, deliveryMs)
  }
  if (!has(layout.FIELD_PRIORITY)) return to
  const priority = numberOf(layout.FIELD_PRIORITY)
  return <u64>priority > <u64>i32.MAX_VALUE ? 0 : writeNumber(to, tags.PRIORITY, priority)
}

function numberOf(field: i32): i64 {
  return readDecimal(startOf(valueOf(field)), lengthOf(valueOf(field)))
}

/** Writes the value of a field, if the record has it. */
function writeProperty(to: usize, tag: u32, field: i32): usize {
  const value = valueOf(field)
  return value === 0 ? to : writeBytes(to, tag, startOf(value), lengthOf(value))
}

function writeKeys(to: usize): usize {
  const keys = valueOf(layout.FIELD_KEYS)
  const end = startOf(keys) + lengthOf(keys)
  for (let at = startOf(keys); at < end;) {
    const keyEnd = findByte(at, end, KEY_SEPARATOR)
    if (keyEnd > at) to = writeBytes(to, tags.KEY, at, keyEnd - at)
    at = keyEnd + 1
  }
  return to
}

/** Like `messageTypeOf`. */
function typeOfMessage(): i32 {
  const mark = valueOf(layout.FIELD_TRANSACTION)
  if (lengthOf(mark) === 4 && load<u32>(startOf(mark)) === TRUE_WORD) return tags.TYPE_TRANSACTION
  if (has(layout.FIELD_DELIVERY_TIME) || has(layout.FIELD_DELAY)) return tags.TYPE_DELAY
  if (has(layout.FIELD_GROUP)) return tags.TYPE_FIFO
  if (has(layout.FIELD_PRIORITY)) return tags.TYPE_PRIORITY
  return has(layout.FIELD_LITE_TOPIC) ? tags.TYPE_LITE : tags.TYPE_NORMAL
}

/** Where and when the message was created and stored. */
function writeOrigin(to: usize, record: usize): usize {
  const storeHost = bornHostEnd + 8
  if (has(layout.FIELD_ID)) to = writeProperty(to, tags.MESSAGE_ID, layout.FIELD_ID)
  else to = writeOffsetId(to, storeHost, read64(record + format.PHYSICAL_OFFSET_AT))
  to = writeTimestamp(to, tags.BORN_TIMESTAMP, read64(record + format.BORN_TIMESTAMP_AT))
  if (has(layout.FIELD_BORN_HOST)) to = writeProperty(to, tags.BORN_HOST, layout.FIELD_BORN_HOST)
  else to = writeHostField(to, tags.BORN_HOST, record + format.BORN_HOST_AT, BORN_HOST_V6_FLAG)
  to = writeTimestamp(to, tags.STORE_TIMESTAMP, read64(bornHostEnd))
  to = writeHostField(to, tags.STORE_HOST, storeHost, STORE_HOST_V6_FLAG)
  to = writeNumber(to, tags.QUEUE_ID, max(read32(record + format.QUEUE_ID_AT), 0))
  to = writeNumber(to, tags.QUEUE_OFFSET, max(read64(record + format.QUEUE_OFFSET_AT), 0))
  if (!has(layout.FIELD_ORIGIN_TOPIC)) return to
  const start = open(to, tags.DEAD_LETTER_QUEUE)
  to = writeProperty(start, tags.ORIGIN_TOPIC, layout.FIELD_ORIGIN_TOPIC)
  return close(start, writeProperty(to, tags.ORIGIN_MESSAGE_ID, layout.FIELD_ORIGIN_ID))
}

/** Like `offsetMessageIdOf`. */
function writeOffsetId(to: usize, storeHost: usize, physicalOffset: i64): usize {
  const start = open(to, tags.MESSAGE_ID)
  const hostBytes = storeHostEnd - storeHost
  for (let at: usize = 0; at < hostBytes; at += 8) writeHex(start + 2 * at, read64(storeHost + at))
  return close(start, writeHex(start + 2 * hostBytes, physicalOffset))
}

function writeHostField(to: usize, tag: u32, host: usize, v6Flag: i32): usize {
  const start = open(to, tag)
  return close(start, writeHost(start, host, (sysFlag & v6Flag) !== 0))
}

/** With the encoding, see `isGzip`. */
function writeDigest(to: usize, checksumBytes: i32): usize {
  const digest = open(to, tags.BODY_DIGEST)
  const text = open(writeNumber(digest, tags.DIGEST_TYPE, tags.DIGEST_MD5), tags.DIGEST_CHECKSUM)
  if (checksumBytes < 0) to = writeMd5(text, body, bodyBytes)
  else to = copy(text, base + layout.CHECKSUM, checksumBytes)
  to = close(digest, close(text, to))
  const isGzip = (sysFlag & COMPRESSED_FLAG) !== 0 && bodyBytes >= 2 && read16(body) === GZIP_MAGIC
  return writeNumber(to, tags.BODY_ENCODING, isGzip ? tags.ENCODING_GZIP : tags.ENCODING_IDENTITY)
}

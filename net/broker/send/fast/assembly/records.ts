/** Writes the messages of a send into the staging buffer, see record-format.ts. */
import { I8_BYTES, I16_BYTES } from '../../../../../engine/base/units.ts'
import { PROPERTY_SEPARATOR } from '../../../../../engine/format/assembly/properties.ts'
import {
  headBytes,
  LENGTHS_BYTES,
  writeHead,
} from '../../../../../engine/format/assembly/record.ts'
import {
  BATCH_BODY_AT,
  BATCH_BODY_LENGTH_AT,
  BATCH_FLAG_AT,
  BATCH_MESSAGE_MIN_BYTES,
  BATCH_SIZE_AT,
} from '../../../../../engine/format/batch-offsets.ts'
import { BODY_CRC_AT } from '../../../../../engine/format/record-offsets.ts'
import {
  copy,
  copyExactly,
  read16,
  read32,
  write16,
  write32,
} from '../../../../../engine/simd/assembly/bytes.ts'
import { crc } from '../../../../../engine/simd/assembly/crc.ts'
import { OVERRUN_BYTES } from '../../../../../engine/simd/overrun.ts'
import { CRC_UNKNOWN } from '../../../../protocol/scanner/scanned-request.ts'
import {
  ADDED_BYTES_MAX,
  CALL_LOG_SHIFT,
  CALL_RECORD_AT,
  CALL_RECORD_LIMIT,
  HOOK_DELAY,
  HOOK_NONE,
  PROPERTY_LITE_TOPIC,
  PROPERTY_UNUSUAL,
  STOP_FULL,
  TEXT_HOOK_TOPICS,
  TEXT_STAMP,
} from '../fast-memory.ts'
import { endProperty, hook, writeHookProperties } from './hooks.ts'
import { isLimited, pay } from './limits.ts'
import { commitLite, writeLiteProperties } from './others.ts'
import { has, hasAny, lengthOf, scanProperties, startOf } from './properties.ts'
import { commitQueue, firstOffset, note } from './queues.ts'
import { addMessageId } from './response.ts'
import {
  HOOKED,
  properties,
  propertiesLength,
  queueId,
  setFlag,
  topicAt,
  topicLength,
} from './send.ts'
import { state, stop, textAt, textLength, writeText } from './state.ts'

const NOT_IN_BATCH = (1 << PROPERTY_UNUSUAL) | (1 << PROPERTY_LITE_TOPIC)

/** Stores a single message, whose body is `[body, end)`. @param bodyCrc may be unknown */
export function storeMessage(body: usize, end: usize, bodyCrc: i32): bool {
  const record = load<usize>(state, CALL_RECORD_AT)
  const isLite = has(PROPERTY_LITE_TOPIC)
  if (isLite && hook !== HOOK_NONE) return false
  const addedBytes = textLength(TEXT_STAMP) + (hook === HOOK_NONE && !isLite ? 1 : ADDED_BYTES_MAX)
  if (!hasRoom(record, end - body + propertiesLength + addedBytes)) return stop(STOP_FULL)
  const topicText = TEXT_HOOK_TOPICS + min(hook, HOOK_DELAY)
  const start =
    hook === HOOK_NONE
      ? writeBody(record, body, end, topicAt, topicLength)
      : writeBody(record, body, end, textAt(topicText), textLength(topicText))
  write32(record + BODY_CRC_AT, bodyCrc === CRC_UNKNOWN ? crc(body, end) : bodyCrc)
  let to = inline.always(copy(start, properties, propertiesLength))
  if (load<u8>(to - 1) !== PROPERTY_SEPARATOR) to = endProperty(to)
  to = inline.always(writeText(to, TEXT_STAMP))
  if (hook !== HOOK_NONE) to = writeHookProperties(start, to)
  else if (isLite) {
    const name = startOf(PROPERTY_LITE_TOPIC)
    to = writeLiteProperties(to, topicAt, topicLength, name, lengthOf(PROPERTY_LITE_TOPIC))
    if (to === 0) return false
  }
  const storedQueueId = hook === HOOK_NONE ? queueId : max(0, hook - HOOK_DELAY)
  if (!finishRecord(record, start, to, end - body, storedQueueId, firstOffset)) return false
  if (!note(record, to, firstOffset)) return stop(STOP_FULL)
  if (!commit(1, to)) return false
  if (isLite) commitLite()
  return true
}

/** Stores all messages in `[at, end)`, see batch-format.ts, or none. */
export function storeBatch(at: usize, end: usize): bool {
  let record = load<usize>(state, CALL_RECORD_AT)
  let count = 0
  for (; at < end; count += 1) {
    if (end - at < <usize>BATCH_MESSAGE_MIN_BYTES) return false
    const bodyBytes = <usize>read32(at + BATCH_BODY_LENGTH_AT)
    if (bodyBytes > end - at - BATCH_MESSAGE_MIN_BYTES) return false
    const bodyEnd = at + BATCH_BODY_AT + bodyBytes
    const length = <usize>read16(bodyEnd)
    if (length > end - bodyEnd - I16_BYTES) return false
    const next = bodyEnd + I16_BYTES + length
    if (<usize>read32(at + BATCH_SIZE_AT) !== next - at) return false
    if (!hasRoom(record, bodyBytes + length)) return stop(STOP_FULL)

    const start = writeBody(record, at + BATCH_BODY_AT, bodyEnd, topicAt, topicLength)
    write32(record + BODY_CRC_AT, crc(at + BATCH_BODY_AT, bodyEnd))
    const to = copyExactly(start, bodyEnd + I16_BYTES, length)
    scanProperties(start, to, true)
    if (hasAny(HOOKED | NOT_IN_BATCH)) return false
    setFlag(read32(at + BATCH_FLAG_AT))
    if (!finishRecord(record, start, to, bodyBytes, queueId, firstOffset + count)) return false
    if (!note(record, to, firstOffset + count)) return stop(STOP_FULL)
    record = to
    at = next
  }
  return count > 0 && commit(count, record)
}

/** @param variableBytes of body and properties */
function hasRoom(record: usize, variableBytes: usize): bool {
  const recordBytes = headBytes + LENGTHS_BYTES + topicLength + variableBytes
  return record + recordBytes + OVERRUN_BYTES <= load<usize>(state, CALL_RECORD_LIMIT)
}

/** Writes body and topic. @returns the start of the properties */
function writeBody(record: usize, body: usize, end: usize, name: usize, length: usize): usize {
  const bodyEnd = copyExactly(record + headBytes, body, end - body)
  store<u8>(bodyEnd, <u8>length)
  return inline.always(copy(bodyEnd + I8_BYTES, name, length)) + I16_BYTES
}

/** Writes the head of a record whose properties are `[start, end)`, and its id in the response. */
function finishRecord(
  record: usize,
  start: usize,
  end: usize,
  bodyBytes: usize,
  itsQueueId: i32,
  queueOffset: i64,
): bool {
  const physicalOffset = <i64>load<f64>(state, CALL_LOG_SHIFT) + record
  write16(start - I16_BYTES, <i32>(end - start))
  writeHead(record, <i32>(end - record), itsQueueId, queueOffset, physicalOffset, <i32>bodyBytes)
  return addMessageId(physicalOffset) || stop(STOP_FULL)
}

function commit(messageCount: i32, end: usize): bool {
  const start = load<usize>(state, CALL_RECORD_AT)
  if (isLimited && !pay(messageCount, <i32>(end - start))) return false
  commitQueue(messageCount, start, end)
  store<usize>(state, end, CALL_RECORD_AT)
  return true
}

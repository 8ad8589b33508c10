/** Digests records for reput. An unusual record ends the call, and `Reputter` builds it itself. */
import { I8_BYTES, I16_BYTES, I64_BYTES } from '../../base/units.ts'
import { LENGTHS_BYTES } from '../../format/assembly/record.ts'
import {
  BODY_AFTER_STORE_HOST,
  BODY_LENGTH_AFTER_STORE_HOST,
  BORN_HOST_AT,
  HOST_V4_BYTES,
  HOST_V6_BYTES,
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECORD_MAGIC_V1,
  RECORD_SIZE_AT,
  SYS_FLAG_AT,
} from '../../format/record-offsets.ts'
import {
  BORN_HOST_V6_FLAG,
  INNER_BATCH_FLAG,
  STORE_HOST_V6_FLAG,
  TRANSACTION_PREPARED_TYPE,
} from '../../format/sys-flag-bits.ts'
import { read16, read32, read64, write32, write64 } from '../../simd/assembly/bytes.ts'
import { findName, itemOf } from '../../simd/assembly/names.ts'
import {
  DIGEST_BYTES,
  DIGEST_COUNT_MAX,
  DIGEST_DELAY_LEVEL,
  DIGEST_FOLLOWERS,
  DIGEST_QUEUE,
  DIGEST_QUEUE_OFFSET,
  DIGEST_RECORD_BYTES,
  DIGEST_STORE_TIMESTAMP,
  DIGEST_TAGS_CODE,
  UNIT_BYTES,
  UNIT_RECORD_BYTES,
  UNIT_TAGS_CODE,
} from '../digest-memory.ts'
import { indexRecords } from './entries.ts'
import { digestProperties, startKeys } from './properties.ts'

export { indexRecords }

/** The shortest record: a head, and the lengths of topic and properties. */
const RECORD_BYTES_MIN =
  BORN_HOST_AT + 2 * HOST_V4_BYTES + I64_BYTES + BODY_AFTER_STORE_HOST + LENGTHS_BYTES
/** Rolled-back records have the bit of prepared ones too. Neither gets a unit. */
const UNUSUAL_FLAGS = TRANSACTION_PREPARED_TYPE | INNER_BATCH_FLAG
const QUEUE_OFFSET_MAX: i64 = 0xffff_ffff_ffff

/**
 * @param at start of the first record
 * @param end of the bytes that were read
 * @param physicalOffset of the first record
 * @param table of topics, with their queues as items and the seeds of their hashes as values
 * @param keys room for the hashes of all keys; 0 when there is no index
 * @returns the number of digests
 */
export function digestRecords(
  at: usize,
  end: usize,
  physicalOffset: f64,
  table: usize,
  digests: usize,
  keys: usize,
): i32 {
  startKeys(keys)
  let count = 0
  let offset = <i64>physicalOffset
  let first = digests
  while (count < DIGEST_COUNT_MAX && at + RECORD_BYTES_MIN <= end) {
    const recordBytes = read32(at + RECORD_SIZE_AT)
    if (recordBytes < RECORD_BYTES_MIN || <usize>recordBytes > end - at) break
    if (read32(at + MAGIC_AT) !== RECORD_MAGIC_V1) break
    if (read64(at + PHYSICAL_OFFSET_AT) !== offset) break
    const digest = digests + count * DIGEST_BYTES
    if (!digestRecord(at, at + recordBytes, table, digest)) break
    store<i32>(digest, recordBytes, DIGEST_RECORD_BYTES)
    store<i32>(digest, 0, DIGEST_FOLLOWERS)
    if (count === 0 || !inline.always(follows(digest, digest - DIGEST_BYTES))) first = digest
    store<i32>(first, <i32>(digest - first) / DIGEST_BYTES, DIGEST_FOLLOWERS)
    const unit = digests + DIGEST_COUNT_MAX * DIGEST_BYTES + count * UNIT_BYTES
    write64(unit, offset)
    write32(unit + UNIT_RECORD_BYTES, recordBytes)
    write64(unit + UNIT_TAGS_CODE, load<i32>(digest, DIGEST_TAGS_CODE))
    count += 1
    at += recordBytes
    offset += recordBytes
  }
  return count
}

function follows(digest: usize, last: usize): bool {
  return (
    load<i32>(digest, DIGEST_QUEUE) === load<i32>(last, DIGEST_QUEUE) &&
    load<f64>(digest, DIGEST_QUEUE_OFFSET) === load<f64>(last, DIGEST_QUEUE_OFFSET) + 1 &&
    load<f64>(digest, DIGEST_STORE_TIMESTAMP) === load<f64>(last, DIGEST_STORE_TIMESTAMP) &&
    load<i32>(digest, DIGEST_DELAY_LEVEL) === 0
  )
}

function digestRecord(record: usize, end: usize, table: usize, digest: usize): bool {
  const sysFlag = read32(record + SYS_FLAG_AT)
  const queueOffset = read64(record + QUEUE_OFFSET_AT)
  if ((sysFlag & UNUSUAL_FLAGS) !== 0) return false
  if (queueOffset < 0 || queueOffset > QUEUE_OFFSET_MAX) return false
  const storeTimestampAt = record + BORN_HOST_AT + hostBytes(sysFlag & BORN_HOST_V6_FLAG)
  const hostsEnd = storeTimestampAt + I64_BYTES + hostBytes(sysFlag & STORE_HOST_V6_FLAG)
  const body = hostsEnd + BODY_AFTER_STORE_HOST
  if (body + LENGTHS_BYTES > end) return false
  const bodyBytes = <usize>read32(hostsEnd + BODY_LENGTH_AFTER_STORE_HOST)
  if (bodyBytes > end - body - LENGTHS_BYTES) return false
  const topicBytes = <usize>load<u8>(body + bodyBytes)
  const topicAt = body + bodyBytes + I8_BYTES
  const properties = topicAt + topicBytes + I16_BYTES
  if (properties > end || properties + read16(properties - I16_BYTES) !== end) return false

  const topic = findName(table, topicAt, topicBytes)
  if (topic === 0) return false
  const queue = itemOf(topic, read32(record + QUEUE_ID_AT))
  if (queue < 0) return false
  store<i32>(digest, queue, DIGEST_QUEUE)
  store<f64>(digest, <f64>queueOffset, DIGEST_QUEUE_OFFSET)
  store<f64>(digest, <f64>read64(storeTimestampAt), DIGEST_STORE_TIMESTAMP)
  return digestProperties(properties, end, topic, digest)
}

function hostBytes(v6Flag: i32): usize {
  return v6Flag === 0 ? HOST_V4_BYTES : HOST_V6_BYTES
}

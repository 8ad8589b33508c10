/** The part of a record before its body. */
import { assert } from '../base/assert.ts'
import { HIGH_WORD, I32_BYTES, I64_BYTES } from '../base/units.ts'
import { readInt32 } from './big-endian.ts'
import {
  BODY_LENGTH_AFTER_STORE_HOST,
  BORN_HOST_AT,
  BORN_TIMESTAMP_AT,
  FLAG_AT,
  HOST_V4_BYTES,
  HOST_V6_BYTES,
  MAGIC_AT,
  needsVersion2,
  PHYSICAL_OFFSET_AT,
  PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECONSUME_TIMES_AFTER_STORE_HOST,
  RECORD_MAGIC_V1,
  RECORD_MAGIC_V2,
  RECORD_SIZE_AT,
  SYS_FLAG_AT,
} from './record-format.ts'
import { BORN_HOST_V6_FLAG, STORE_HOST_V6_FLAG } from './sys-flag.ts'

/** The fields of a message that stand before its body. Mutable: reuse one for all. */
export interface HeadSource {
  topicStart: number
  topicEnd: number
  queueId: number
  /** The application's own flag. */
  flag: number
  /** The two host bits are ignored: the encoder sets them by the hosts' lengths. */
  sysFlag: number
  bornTimestampMs: number
  /** Address and port of the sender, 8 or 20 bytes, see host.ts. */
  bornHost: Buffer
  /** Address and port of the broker, 8 or 20 bytes. */
  storeHost: Buffer
  reconsumeTimes: number
  preparedTransactionOffset: number
  bodyStart: number
  bodyEnd: number
}

/** Fields that the log assigns to a message. */
export interface RecordPlace {
  recordBytes: number
  queueOffset: number
  physicalOffset: number
  storeTimestampMs: number
}

/** Writes the whole head except for the checksum. */
export function writeHead(
  view: DataView,
  at: number,
  source: HeadSource,
  place: RecordPlace,
): void {
  const { bornHost, storeHost, bornTimestampMs, preparedTransactionOffset } = source
  const { recordBytes, queueOffset, physicalOffset, storeTimestampMs } = place
  const isVersion2 = needsVersion2(source.topicEnd - source.topicStart)
  view.setInt32(at + RECORD_SIZE_AT, recordBytes)
  view.setInt32(at + MAGIC_AT, isVersion2 ? RECORD_MAGIC_V2 : RECORD_MAGIC_V1)
  view.setInt32(at + QUEUE_ID_AT, source.queueId)
  view.setInt32(at + FLAG_AT, source.flag)
  setInt64(view, at + QUEUE_OFFSET_AT, queueOffset)
  setInt64(view, at + PHYSICAL_OFFSET_AT, physicalOffset)
  view.setInt32(at + SYS_FLAG_AT, withHostBits(source.sysFlag, bornHost, storeHost))
  setInt64(view, at + BORN_TIMESTAMP_AT, bornTimestampMs)
  const end = writeHosts(view, at + BORN_HOST_AT, bornHost, storeTimestampMs, storeHost)
  view.setInt32(end + RECONSUME_TIMES_AFTER_STORE_HOST, source.reconsumeTimes)
  setInt64(view, end + PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST, preparedTransactionOffset)
  view.setInt32(end + BODY_LENGTH_AFTER_STORE_HOST, source.bodyEnd - source.bodyStart)
}

/**
 * Writes the fields that stand together in a head: born host, store time, store host.
 * @returns their end
 */
export function writeHosts(
  view: DataView,
  at: number,
  bornHost: Buffer,
  storeTimestampMs: number,
  storeHost: Buffer,
): number {
  const end = copyHost(bornHost, view, at)
  setInt64(view, end, storeTimestampMs)
  return copyHost(storeHost, view, end + I64_BYTES)
}

/** `sysFlag` with the two bits that tell the lengths of the hosts. */
export function withHostBits(sysFlag: number, bornHost: Buffer, storeHost: Buffer): number {
  let bits = sysFlag & ~(BORN_HOST_V6_FLAG | STORE_HOST_V6_FLAG)
  if (bornHost.length === HOST_V6_BYTES) bits |= BORN_HOST_V6_FLAG
  if (storeHost.length === HOST_V6_BYTES) bits |= STORE_HOST_V6_FLAG
  return bits
}

function setInt64(view: DataView, at: number, value: number): void {
  view.setInt32(at, highWord(value))
  view.setInt32(at + I32_BYTES, value)
}

/** The upper half of a safe integer in 64 bits of two's complement. */
function highWord(value: number): number {
  return Math.floor(value / HIGH_WORD)
}

function copyHost(host: Buffer, view: DataView, at: number): number {
  const bytes = host.length
  assert(bytes === HOST_V4_BYTES || bytes === HOST_V6_BYTES, 'a host has 8 or 20 bytes')
  for (let index = 0; index < bytes; index += I32_BYTES) {
    view.setInt32(at + index, readInt32(host, index))
  }
  return at + bytes
}

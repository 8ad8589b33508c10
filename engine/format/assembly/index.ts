/** Completes a record around its body, topic and properties, see RecordEncoder. */
import { write32, write64 } from '../../simd/assembly/bytes.ts'
import { crc } from '../../simd/assembly/crc.ts'
import {
  BODY_CRC_AT,
  BORN_HOST_AT,
  HOST_V4_BYTES,
  PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST,
} from '../record-offsets.ts'
import { headBytes, LENGTHS_BYTES, setHead, setHosts, writeHead } from './record.ts'

/** Both hosts, and the store time between them. */
const HOSTS_BYTES = 2 * HOST_V4_BYTES + 8

/** Writes the head, the checksum and the lengths of a record whose hosts are 0.0.0.0:0. */
export function completeRecord(
  record: usize,
  bodyBytes: i32,
  topicBytes: i32,
  propertiesBytes: i32,
  queueId: i32,
  flag: i32,
  queueOffset: f64,
  physicalOffset: f64,
  bornTimestampMs: f64,
  storeTimestampMs: f64,
  preparedTransactionOffset: f64,
): void {
  const hosts = record + BORN_HOST_AT
  setHosts(hosts, HOSTS_BYTES)
  setHead(flag, 0, <i64>bornTimestampMs, 0)
  const recordBytes = <i32>headBytes + bodyBytes + LENGTHS_BYTES + topicBytes + propertiesBytes
  writeHead(record, recordBytes, queueId, <i64>queueOffset, <i64>physicalOffset, bodyBytes)
  store<i64>(hosts, 0)
  write64(hosts + HOST_V4_BYTES, <i64>storeTimestampMs)
  store<i64>(hosts + HOSTS_BYTES - HOST_V4_BYTES, 0)
  const preparedAt = hosts + HOSTS_BYTES + PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST
  write64(preparedAt, <i64>preparedTransactionOffset)
  const bodyEnd = record + headBytes + bodyBytes
  write32(record + BODY_CRC_AT, crc(record + headBytes, bodyEnd))
  store<u8>(bodyEnd, <u8>topicBytes)
  store<u16>(bodyEnd + 1 + topicBytes, bswap(<u16>propertiesBytes))
}

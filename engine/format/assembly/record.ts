/** Writes the heads of records, see record-format.ts. */
import { I8_BYTES, I16_BYTES } from '../../base/units.ts'
import { copyExactly, write32, write64 } from '../../simd/assembly/bytes.ts'
import {
  BODY_AFTER_STORE_HOST,
  BODY_LENGTH_AFTER_STORE_HOST,
  BORN_HOST_AT,
  BORN_TIMESTAMP_AT,
  FLAG_AT,
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECONSUME_TIMES_AFTER_STORE_HOST,
  RECORD_MAGIC_V1,
  RECORD_SIZE_AT,
  SYS_FLAG_AT,
} from '../record-offsets.ts'

/** Of the lengths of topic and properties. */
export const LENGTHS_BYTES = I8_BYTES + I16_BYTES

/** Length of everything before the body. */
export let headBytes: usize = 0
let hosts: usize = 0
let hostsBytes: usize = 0
let flag: i32 = 0
let sysFlag: i32 = 0
let bornTimestampMs: i64 = 0
let reconsumeTimes: i32 = 0

/** Sets born host, store time and store host, which `writeHosts` has written to `at`. */
export function setHosts(at: usize, length: usize): void {
  hosts = at
  hostsBytes = length
  headBytes = BORN_HOST_AT + length + BODY_AFTER_STORE_HOST
}

/** Sets what consecutive records often have in common. */
export function setHead(
  itsFlag: i32,
  itsSysFlag: i32,
  itsBornTimestampMs: i64,
  itsReconsumeTimes: i32,
): void {
  flag = itsFlag
  sysFlag = itsSysFlag
  bornTimestampMs = itsBornTimestampMs
  reconsumeTimes = itsReconsumeTimes
}

/** Writes everything before the body, except for the checksum. */
export function writeHead(
  record: usize,
  recordBytes: i32,
  queueId: i32,
  queueOffset: i64,
  physicalOffset: i64,
  bodyBytes: i32,
): void {
  write32(record + RECORD_SIZE_AT, recordBytes)
  write32(record + MAGIC_AT, RECORD_MAGIC_V1)
  write32(record + QUEUE_ID_AT, queueId)
  write32(record + FLAG_AT, flag)
  write64(record + QUEUE_OFFSET_AT, queueOffset)
  write64(record + PHYSICAL_OFFSET_AT, physicalOffset)
  write32(record + SYS_FLAG_AT, sysFlag)
  write64(record + BORN_TIMESTAMP_AT, bornTimestampMs)
  const hostsEnd = inline.always(copyExactly(record + BORN_HOST_AT, hosts, hostsBytes))
  write32(hostsEnd + RECONSUME_TIMES_AFTER_STORE_HOST, reconsumeTimes)
  store<i64>(hostsEnd + PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST, 0)
  write32(hostsEnd + BODY_LENGTH_AFTER_STORE_HOST, bodyBytes)
}

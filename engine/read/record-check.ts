/**
 * Checks a record that was read from the disk against its checksum and its unit. Java checks
 * neither in broker nor client.
 */
import { equalBytes } from '../base/equal-bytes.ts'
import { I8_BYTES, I16_BYTES, I64_BYTES, KIB } from '../base/units.ts'
import { readInt8, readInt16, readInt32, readInt64 } from '../format/big-endian.ts'
import {
  createRecordView,
  RecordVerdict,
  type RecordView,
  readRecord,
} from '../format/record-decoder.ts'
import {
  BODY_AFTER_STORE_HOST,
  BODY_LENGTH_AFTER_STORE_HOST,
  BORN_HOST_AT,
  hostBytes,
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECORD_MAGIC_V1,
  RECORD_MAGIC_V2,
  RECORD_MIN_BYTES,
  RECORD_SIZE_AT,
  SYS_FLAG_AT,
} from '../format/record-format.ts'
import { BORN_HOST_V6_FLAG, STORE_HOST_V6_FLAG } from '../format/sys-flag.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import type { LogSpan } from './log-span.ts'

const ALL = { checkCrc: true }
const STRUCTURE = { checkCrc: false }
const view = createRecordView()
/** A copy in linear memory saves time for these sizes. Others are verified where they are. */
const COPIED_BYTES_MIN = 768
const COPIED_BYTES_MAX = 16 * KIB
let copy: ChecksumBuffer | undefined

type RecordBytes = Pick<LogSpan, 'start' | 'lengthBytes'> & { memory: { readonly bytes: Buffer } }

/** Why the record is corrupt in itself; undefined when its structure and checksum are right. */
export function flawOf({ memory, start, lengthBytes }: RecordBytes): string | undefined {
  if (hasIntactCopy(memory.bytes, start, lengthBytes)) return undefined
  const verdict = readRecord(memory.bytes, start, start + lengthBytes, view, ALL)
  return verdict === RecordVerdict.WHOLE ? undefined : verdict
}

function hasIntactCopy(bytes: Buffer, start: number, lengthBytes: number): boolean {
  if (lengthBytes < COPIED_BYTES_MIN || lengthBytes > COPIED_BYTES_MAX) return false
  copy ??= new ChecksumBuffer(COPIED_BYTES_MAX + I64_BYTES)
  const from = bytes.byteOffset + start
  // V8 copies shared memory byte by byte, unless both sides have the same place in a word.
  const to = from & (I64_BYTES - 1)
  copy.bytes.set(new Uint8Array(bytes.buffer, from, lengthBytes), to)
  return isIntact(copy, to, to + lengthBytes)
}

/** Whether a record without a flaw is the one that its unit describes. */
export function isRecordOf(
  { physicalOffset, lengthBytes, memory, start }: LogSpan,
  queue: ReadableQueue | undefined,
  queueOffset: number,
): boolean {
  const log = memory.bytes
  if (readInt32(log, start + RECORD_SIZE_AT) !== lengthBytes) return false
  if (readInt64(log, start + PHYSICAL_OFFSET_AT) !== physicalOffset) return false
  // The units of a listed queue have checksums.
  if (queue === undefined) return true
  return (
    readInt64(log, start + QUEUE_OFFSET_AT) === queueOffset &&
    readInt32(log, start + QUEUE_ID_AT) === queue.queueId &&
    hasTopic(log, start, queue.topicBytes)
  )
}

export function isIntact(buffer: ChecksumBuffer, start: number, end: number): boolean {
  const verdict = readRecord(buffer.bytes, start, end, view, STRUCTURE)
  return verdict === RecordVerdict.WHOLE && matchesChecksum(buffer, view)
}

/** For a whole record in `buffer`. As in Java, the checksum of an empty body is not checked. */
export function matchesChecksum(buffer: ChecksumBuffer, record: RecordView): boolean {
  const { bodyStart, bodyEnd, bodyCrc } = record
  return bodyStart === bodyEnd || buffer.bodyCrc(bodyStart, bodyEnd) === bodyCrc
}

/** Size of the record at `bytes[at]`; 0 unless there is one that names this physical offset. */
export function recordBytesAt(bytes: Buffer, at: number, physicalOffset: number): number {
  const magic = readInt32(bytes, at + MAGIC_AT)
  if (magic !== RECORD_MAGIC_V1 && magic !== RECORD_MAGIC_V2) return 0
  if (readInt64(bytes, at + PHYSICAL_OFFSET_AT) !== physicalOffset) return 0
  const recordBytes = readInt32(bytes, at + RECORD_SIZE_AT)
  return recordBytes < RECORD_MIN_BYTES ? 0 : recordBytes
}

function hasTopic(log: Buffer, start: number, topic: Buffer): boolean {
  const sysFlag = readInt32(log, start + SYS_FLAG_AT)
  const bornHostEnd = start + BORN_HOST_AT + hostBytes((sysFlag & BORN_HOST_V6_FLAG) !== 0)
  const storeHostEnd = bornHostEnd + I64_BYTES + hostBytes((sysFlag & STORE_HOST_V6_FLAG) !== 0)
  const bodyBytes = readInt32(log, storeHostEnd + BODY_LENGTH_AFTER_STORE_HOST)
  const bodyEnd = storeHostEnd + BODY_AFTER_STORE_HOST + bodyBytes
  const isVersion2 = readInt32(log, start + MAGIC_AT) === RECORD_MAGIC_V2
  const topicStart = bodyEnd + (isVersion2 ? I16_BYTES : I8_BYTES)
  const topicBytes = isVersion2 ? readInt16(log, bodyEnd) : readInt8(log, bodyEnd)
  return equalBytes(log, topicStart, topicStart + topicBytes, topic)
}

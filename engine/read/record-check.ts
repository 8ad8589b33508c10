/**
 * Checks a record that was read from the disk against its checksum and its unit. Java checks
 * neither in broker nor client.
 */
import { cachedViewOf, dataViewOf } from '../base/data-view.ts'
import { HIGH_WORD, I8_BYTES, I16_BYTES, I32_BYTES, I64_BYTES, KIB } from '../base/units.ts'
import { readInt32, readInt64 } from '../format/big-endian.ts'
import {
  createRecordView,
  RecordVerdict,
  type RecordView,
  readRecord,
} from '../format/record-decoder.ts'
import {
  BODY_AFTER_STORE_HOST,
  BODY_CRC_AT,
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
import type { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import type { LogSpan } from './log-span.ts'
import { COPIED_BYTES_MAX, copyOfMapped, mappedBodyCrc } from './mapped-crc.ts'

const ALL = { checkCrc: true }
const STRUCTURE = { checkCrc: false }
const view = createRecordView()
const CACHE_LINE_BYTES = 64
/** Without a use of their bytes, the compiler would drop the reads. */
const prefetched = new Uint8Array(1)
/** See {@link isRegionIntact}. */
export const MARGIN_BYTES = 128 * KIB
/** Records up to this size leave little of a copy unused. */
const SHORT_BYTES_MAX = COPIED_BYTES_MAX / 8
let copyView: DataView | undefined

type RecordBytes = Pick<LogSpan, 'start' | 'lengthBytes'> & { memory: { readonly bytes: Buffer } }

/**
 * Reads a byte of each cache line that the checks begin with. Done for many records in a row, their
 * cache misses overlap.
 * @param topicDistance a guess, see {@link topicDistanceOf}
 */
export function prefetchRecord(
  log: DataView,
  start: number,
  lengthBytes: number,
  topicDistance = CACHE_LINE_BYTES,
): void {
  if (lengthBytes < RECORD_MIN_BYTES) return
  const topicAt = start + lengthBytes - Math.min(topicDistance, lengthBytes)
  const headEnd = start + RECORD_MIN_BYTES - I8_BYTES
  const head = log.getUint8(start) | log.getUint8(start + CACHE_LINE_BYTES) | log.getUint8(headEnd)
  prefetched[0] = head | log.getUint8(topicAt)
}

/** The number of bytes from a record's topic to its end. */
export function topicDistanceOf(log: DataView, start: number, lengthBytes: number): number {
  if (lengthBytes < RECORD_MIN_BYTES) return lengthBytes
  const end = start + lengthBytes
  return end - Math.max(bodyEndOf(log, bodyStartOf(log, start), end), start)
}

/** Why the record is corrupt in itself; undefined when its structure and checksum are right. */
export function flawOf({ memory, start, lengthBytes }: RecordBytes): string | undefined {
  if (isUsualAndIntact(memory.bytes, start, start + lengthBytes)) return undefined
  const verdict = readRecord(memory.bytes, start, start + lengthBytes, view, ALL)
  return verdict === RecordVerdict.WHOLE ? undefined : verdict
}

/**
 * Whether an unbroken run of intact records covers a range of the log, except for a margin at each
 * end. The range may begin and end within a record. False also where a longer record crosses a
 * margin, so that proves no corruption.
 */
export function isRegionIntact({ memory, start, lengthBytes }: RecordBytes): boolean {
  const log = cachedViewOf(memory.bytes)
  const end = start + lengthBytes
  if (lengthBytes <= 2 * MARGIN_BYTES) return false
  let at = start + MARGIN_BYTES
  for (; log.getInt32(at + MAGIC_AT) !== RECORD_MAGIC_V1; at -= 1) if (at === start) return false
  while (at < end - MARGIN_BYTES) {
    const recordEnd = at + log.getInt32(at + RECORD_SIZE_AT)
    if (recordEnd > end) return false
    const copiedBytes = recordEnd - at > SHORT_BYTES_MAX ? 0 : intactBytesAt(memory.bytes, at)
    if (copiedBytes === 0 && !isUsualAndIntact(memory.bytes, at, recordEnd)) return false
    at = copiedBytes === 0 ? recordEnd : at + copiedBytes
  }
  return true
}

/** The length of the intact records in one copy from `start` on. A copy for each costs more. */
function intactBytesAt(bytes: Buffer, start: number): number {
  const copy = copyOfMapped(bytes, start, start + COPIED_BYTES_MAX)
  const log = (copyView ??= dataViewOf(copy.bytes))
  let at = 0
  while (at + RECORD_MIN_BYTES <= COPIED_BYTES_MAX) {
    const end = at + log.getInt32(at + RECORD_SIZE_AT)
    const bodyEnd = end <= COPIED_BYTES_MAX ? usualBodyEnd(log, at, end) : -1
    if (bodyEnd < 0) break
    if (copy.bodyCrc(bodyStartOf(log, at), bodyEnd) !== log.getInt32(at + BODY_CRC_AT)) break
    at = end
  }
  return at
}

/** Reads only the lengths and the checksum. `readRecord` judges all that this declines. */
function isUsualAndIntact(bytes: Buffer, start: number, end: number): boolean {
  if (end > bytes.length) return false
  const log = cachedViewOf(bytes)
  const bodyEnd = usualBodyEnd(log, start, end)
  if (bodyEnd < 0) return false
  const crc = mappedBodyCrc(bytes, bodyStartOf(log, start), bodyEnd)
  return crc === log.getInt32(start + BODY_CRC_AT)
}

/** -1 unless a range has a record of version 1, whose lengths add up. */
function usualBodyEnd(log: DataView, start: number, end: number): number {
  if (end - start < RECORD_MIN_BYTES) return -1
  if (log.getInt32(start + RECORD_SIZE_AT) !== end - start) return -1
  if (log.getInt32(start + MAGIC_AT) !== RECORD_MAGIC_V1) return -1
  const bodyEnd = bodyEndOf(log, bodyStartOf(log, start), end)
  if (bodyEnd < 0) return -1
  const topicEnd = bodyEnd + I8_BYTES + log.getInt8(bodyEnd)
  if (topicEnd <= bodyEnd || topicEnd + I16_BYTES > end) return -1
  return topicEnd + I16_BYTES + log.getInt16(topicEnd) === end ? bodyEnd : -1
}

/** Whether a record without a flaw is the one that its unit describes. */
export function isRecordOf(
  { physicalOffset, lengthBytes, memory, start }: LogSpan,
  queue: ReadableQueue | undefined,
  queueOffset: number,
): boolean {
  const log = cachedViewOf(memory.bytes)
  return isRecordAt(log, start, lengthBytes, physicalOffset, queue, queueOffset)
}

/** Like {@link isRecordOf}, without an object. Any bytes may lie in the range. */
export function isRecordAt(
  log: DataView,
  start: number,
  lengthBytes: number,
  physicalOffset: number,
  queue: ReadableQueue | undefined,
  queueOffset: number,
): boolean {
  if (lengthBytes < RECORD_MIN_BYTES) return false
  if (log.getInt32(start + RECORD_SIZE_AT) !== lengthBytes) return false
  if (int64At(log, start + PHYSICAL_OFFSET_AT) !== physicalOffset) return false
  // The units of a listed queue have checksums.
  if (queue === undefined) return true
  if (int64At(log, start + QUEUE_OFFSET_AT) !== queueOffset) return false
  if (log.getInt32(start + QUEUE_ID_AT) !== queue.queueId) return false
  return hasTopic(log, start, start + lengthBytes, queue.topicBytes)
}

function hasTopic(log: DataView, start: number, end: number, topic: Uint8Array): boolean {
  const bodyEnd = bodyEndOf(log, bodyStartOf(log, start), end)
  // Its page may have been read from the disk again since the check.
  if (bodyEnd < 0) return false
  const isVersion2 = log.getInt32(start + MAGIC_AT) === RECORD_MAGIC_V2
  const topicStart = bodyEnd + (isVersion2 ? I16_BYTES : I8_BYTES)
  const topicBytes = isVersion2 ? log.getInt16(bodyEnd) : log.getInt8(bodyEnd)
  if (topicBytes !== topic.length || topicStart + topicBytes > end) return false
  for (let index = 0; index < topicBytes; index += 1) {
    if (log.getUint8(topicStart + index) !== topic[index]) return false
  }
  return true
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

function bodyStartOf(log: DataView, start: number): number {
  const sysFlag = log.getInt32(start + SYS_FLAG_AT)
  const bornHostEnd = start + BORN_HOST_AT + hostBytes((sysFlag & BORN_HOST_V6_FLAG) !== 0)
  const storeHostEnd = bornHostEnd + I64_BYTES + hostBytes((sysFlag & STORE_HOST_V6_FLAG) !== 0)
  return storeHostEnd + BODY_AFTER_STORE_HOST
}

/** -1 unless the body ends within the record, and leaves room for the topic's length. */
function bodyEndOf(log: DataView, bodyStart: number, end: number): number {
  if (bodyStart > end) return -1
  const bodyEnd = bodyStart + log.getInt32(bodyStart - I32_BYTES)
  return bodyEnd >= bodyStart && bodyEnd + I16_BYTES <= end ? bodyEnd : -1
}

function int64At(log: DataView, at: number): number {
  return log.getInt32(at) * HIGH_WORD + log.getUint32(at + I32_BYTES)
}

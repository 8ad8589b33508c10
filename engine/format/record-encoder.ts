/**
 * Encodes a message as a record (record-format.ts) in a caller's buffer, with one copy of the body,
 * one checksum and no allocation.
 */

import { assert } from '../base/assert.ts'
import { dataViewOf } from '../base/data-view.ts'
import { I8_BYTES, I16_BYTES, I32_BYTES } from '../base/units.ts'
import { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import { copyBytes } from '../simd/copy-bytes.ts'
import type { Call } from '../simd/linear-memory.ts'
import { writeInt32 } from './big-endian.ts'
import { NO_HOST } from './host.ts'
import { CODE } from './record-code.ts'
import {
  BLANK_MAGIC,
  BLANK_RECORD_BYTES,
  BODY_CRC_AT,
  bodyAt,
  needsVersion2,
  PROPERTIES_MAX_BYTES,
  TOPIC_MAX_BYTES_V2,
  topicLengthBytes,
} from './record-format.ts'
import { type HeadSource, type RecordPlace, writeHead } from './record-head.ts'

/** The fields of a message that is about to be stored. Mutable: reuse one for all. */
export interface RecordSource extends HeadSource {
  /** UTF-8, at most {@link TOPIC_MAX_BYTES_V2} bytes. */
  topic: Buffer
  body: Buffer
  /** In RocketMQ's property encoding, at most {@link PROPERTIES_MAX_BYTES} bytes. */
  properties: Buffer
  propertiesStart: number
  propertiesEnd: number
}

const NO_BYTES = Buffer.alloc(0)
const BODY_WITHOUT_HOST_AT = bodyAt(NO_HOST.length, NO_HOST.length)

/** A source without content; fill it before every {@link RecordEncoder.encode}. */
export function createRecordSource(): RecordSource {
  return {
    topic: NO_BYTES,
    topicStart: 0,
    topicEnd: 0,
    queueId: 0,
    flag: 0,
    sysFlag: 0,
    bornTimestampMs: 0,
    bornHost: NO_BYTES,
    storeHost: NO_BYTES,
    reconsumeTimes: 0,
    preparedTransactionOffset: 0,
    body: NO_BYTES,
    bodyStart: 0,
    bodyEnd: 0,
    properties: NO_BYTES,
    propertiesStart: 0,
    propertiesEnd: 0,
  }
}

/** Size in bytes of the record that {@link RecordEncoder.encode} writes for `source`. */
export function recordBytes(source: RecordSource): number {
  const topicBytes = source.topicEnd - source.topicStart
  return (
    bodyAt(source.bornHost.length, source.storeHost.length) +
    (source.bodyEnd - source.bodyStart) +
    topicLengthBytes(needsVersion2(topicBytes)) +
    topicBytes +
    I16_BYTES +
    (source.propertiesEnd - source.propertiesStart)
  )
}

/** Writes records into one buffer. */
export class RecordEncoder {
  readonly #checksums: ChecksumBuffer
  readonly #target: Buffer
  readonly #view: DataView
  readonly #place: RecordPlace = {
    recordBytes: 0,
    queueOffset: 0,
    physicalOffset: 0,
    storeTimestampMs: 0,
  }
  #completeRecord: Call | undefined

  constructor(target: ChecksumBuffer) {
    this.#checksums = target
    this.#target = target.bytes
    this.#view = dataViewOf(target.bytes)
  }

  /**
   * Writes `source` as a record at `at` and returns its size in bytes. The caller has checked the
   * message against the limits of record-format.ts and made room for {@link recordBytes}.
   */
  encode(
    at: number,
    source: RecordSource,
    queueOffset: number,
    physicalOffset: number,
    storeTimestampMs: number,
  ): number {
    return this.#checksums.memory !== undefined && isOfLibrary(source)
      ? this.#encodeInMemory(at, source, queueOffset, physicalOffset, storeTimestampMs)
      : this.#encodeAny(at, source, queueOffset, physicalOffset, storeTimestampMs)
  }

  /** JavaScript only copies the parts. WebAssembly code writes the rest in a third of the time. */
  #encodeInMemory(
    at: number,
    source: RecordSource,
    queueOffset: number,
    physicalOffset: number,
    storeTimestampMs: number,
  ): number {
    const checksums = this.#checksums
    const { topicStart, topicEnd, bodyStart, bodyEnd, propertiesStart, propertiesEnd } = source
    const bodyBytes = bodyEnd - bodyStart
    const topicAt = at + BODY_WITHOUT_HOST_AT + bodyBytes + I8_BYTES
    const propertiesAt = topicAt + topicEnd - topicStart + I16_BYTES
    const propertiesBytes = propertiesEnd - propertiesStart
    assert(propertiesBytes <= PROPERTIES_MAX_BYTES, 'properties too long for a record')
    assert(
      at >= 0 && propertiesAt + propertiesBytes <= this.#target.length,
      'no room for the record',
    )
    checksums.copyFrom(source.body, bodyStart, bodyEnd, at + BODY_WITHOUT_HOST_AT)
    copyBytes(source.topic, topicStart, topicEnd, this.#target, topicAt)
    if (propertiesBytes > 0) {
      checksums.copyFrom(source.properties, propertiesStart, propertiesEnd, propertiesAt)
    }
    this.#completeRecord ??= checksums.memory!.load<'completeRecord'>(CODE).completeRecord
    this.#completeRecord(
      checksums.base + at,
      bodyBytes,
      topicEnd - topicStart,
      propertiesBytes,
      source.queueId,
      source.flag,
      queueOffset,
      physicalOffset,
      source.bornTimestampMs,
      storeTimestampMs,
      source.preparedTransactionOffset,
    )
    return propertiesAt + propertiesBytes - at
  }

  #encodeAny(
    at: number,
    source: RecordSource,
    queueOffset: number,
    physicalOffset: number,
    storeTimestampMs: number,
  ): number {
    const totalBytes = recordBytes(source)
    assert(at >= 0 && at + totalBytes <= this.#target.length, 'no room for the record')
    const place = this.#place
    place.recordBytes = totalBytes
    place.queueOffset = queueOffset
    place.physicalOffset = physicalOffset
    place.storeTimestampMs = storeTimestampMs
    const { bornHost, storeHost } = source
    writeHead(this.#view, at, source, place)
    const bodyStart = at + bodyAt(bornHost.length, storeHost.length)
    const end = this.#encodeVariableParts(source, bodyStart)
    assert(end === at + totalBytes, 'the record does not have the size it was given')
    // Checksum of the copy, which is in the processor's cache.
    const crc = this.#checksums.bodyCrc(bodyStart, bodyStart + source.bodyEnd - source.bodyStart)
    this.#view.setInt32(at + BODY_CRC_AT, crc)
    return totalBytes
  }

  /**
   * Writes body, topic and properties, the last two after their lengths.
   * @returns the end of the record
   */
  #encodeVariableParts(source: RecordSource, bodyStart: number): number {
    const target = this.#target
    const view = this.#view
    const topicBytes = source.topicEnd - source.topicStart
    const propertiesBytes = source.propertiesEnd - source.propertiesStart
    assert(topicBytes <= TOPIC_MAX_BYTES_V2, 'topic too long for a record')
    assert(propertiesBytes <= PROPERTIES_MAX_BYTES, 'properties too long for a record')

    let end = this.#checksums.copyFrom(source.body, source.bodyStart, source.bodyEnd, bodyStart)
    const isVersion2 = needsVersion2(topicBytes)
    if (isVersion2) view.setInt16(end, topicBytes)
    else view.setInt8(end, topicBytes)
    end += topicLengthBytes(isVersion2)
    end = copyBytes(source.topic, source.topicStart, source.topicEnd, target, end)

    view.setInt16(end, propertiesBytes)
    end += I16_BYTES
    return copyBytes(source.properties, source.propertiesStart, source.propertiesEnd, target, end)
  }
}

/** Whether a message has only the fields that the log library sets. */
function isOfLibrary(source: RecordSource): boolean {
  const hasNoHost = source.bornHost === NO_HOST && source.storeHost === NO_HOST
  const isPlain = source.sysFlag === 0 && source.reconsumeTimes === 0
  return hasNoHost && isPlain && !needsVersion2(source.topicEnd - source.topicStart)
}

let scratch: { buffer: ChecksumBuffer; encoder: RecordEncoder } | undefined

/**
 * Encodes a record into any buffer, by way of an internal one. See {@link RecordEncoder.encode}.
 */
export function encodeRecord(
  target: Buffer,
  at: number,
  source: RecordSource,
  queueOffset: number,
  physicalOffset: number,
  storeTimestampMs: number,
): number {
  const bytes = recordBytes(source)
  assert(at >= 0 && at + bytes <= target.length, 'no room for the record')
  if (scratch === undefined || scratch.buffer.bytes.length < bytes) {
    const buffer = new ChecksumBuffer(bytes)
    scratch = { buffer, encoder: new RecordEncoder(buffer) }
  }
  scratch.encoder.encode(0, source, queueOffset, physicalOffset, storeTimestampMs)
  return scratch.buffer.bytes.copy(target, at, 0, bytes)
}

/** Writes a blank at `target[at]`. `blankBytes` is the rest of the segment. */
export function encodeBlank(target: Buffer, at: number, blankBytes: number): void {
  assert(blankBytes >= BLANK_RECORD_BYTES, 'no room for a blank')
  assert(at >= 0 && at + BLANK_RECORD_BYTES <= target.length, 'no room for a blank')
  writeInt32(target, at, blankBytes)
  writeInt32(target, at + I32_BYTES, BLANK_MAGIC)
}

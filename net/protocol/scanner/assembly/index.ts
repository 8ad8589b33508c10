/**
 * Reads the header of a request in one pass, in either encoding, see scanned-request.ts.
 *
 * The frame is untrusted. Only its two length words are read in place, and its header is copied
 * exactly. Everything else works on the copy, which has room for vectors to overrun it.
 */
import { copyExactly, read32 } from '../../../../engine/simd/assembly/bytes.ts'
import {
  FRAME_PREFIX_BYTES,
  HEADER_LENGTH_MASK,
  HEADER_WORD_AT,
  LENGTH_WORD_MIN,
  SERIALIZE_TYPE_JSON,
  SERIALIZE_TYPE_ROCKETMQ,
  SERIALIZE_TYPE_SHIFT,
} from '../../../remoting/frame-offsets.ts'
import {
  CRC_UNKNOWN,
  KEY_UNKNOWN,
  REQUEST_BODY,
  REQUEST_BODY_CRC,
  REQUEST_FRAME_END,
  REQUEST_KEY,
  REQUEST_SERIALIZE_TYPE,
  REQUEST_TEXTS,
  REQUEST_TEXTS_BYTES,
  SCANNED_BYTES_MAX,
} from '../scanned-request.ts'
import { readBinaryHeader } from './binary-header.ts'
import { clearFields, placeNames } from './fields.ts'
import { readJsonHeader } from './json-header.ts'
import { textEnd } from './json-text.ts'
import { offerScans, pack, unpack } from './packing.ts'

export { offerScans, pack }

let jsonCopy: usize = 0

/** @param names the table of long field names, with their `FIELD_…` as the first value */
export function place(names: usize, copyAt: usize): void {
  placeNames(names)
  jsonCopy = copyAt
}

/**
 * Reads the frame at `at` into `request`.
 * @returns false when the frame goes beyond `end`, or when its header is unusual or invalid
 */
export function scanRequest(at: usize, end: usize, request: usize): bool {
  if (end - at < <usize>FRAME_PREFIX_BYTES) return false
  const length = <usize>read32(at)
  const word = read32(at + HEADER_WORD_AT)
  const headerBytes = <usize>(word & HEADER_LENGTH_MASK)
  if (length > end - at - HEADER_WORD_AT || headerBytes + LENGTH_WORD_MIN > length) return false
  if (headerBytes > <usize>SCANNED_BYTES_MAX) return false
  const header = at + FRAME_PREFIX_BYTES
  const serializeType = word >>> SERIALIZE_TYPE_SHIFT
  if (!unpack(at, request) && !readHeader(request, serializeType, header, headerBytes)) return false
  store<usize>(request, at + HEADER_WORD_AT + length, REQUEST_FRAME_END)
  store<usize>(request, header + headerBytes, REQUEST_BODY)
  store<i32>(request, serializeType, REQUEST_SERIALIZE_TYPE)
  return true
}

function readHeader(request: usize, serializeType: i32, header: usize, headerBytes: usize): bool {
  store<i32>(request, CRC_UNKNOWN, REQUEST_BODY_CRC)
  store<i32>(request, KEY_UNKNOWN, REQUEST_KEY)
  clearFields(request)
  const texts = request + REQUEST_TEXTS
  if (serializeType === SERIALIZE_TYPE_ROCKETMQ) {
    store<usize>(request, headerBytes, REQUEST_TEXTS_BYTES)
    return readBinaryHeader(request, texts, copyExactly(texts, header, headerBytes))
  }
  if (serializeType !== SERIALIZE_TYPE_JSON) return false
  const copyEnd = copyExactly(jsonCopy, header, headerBytes)
  // No JSON contains a zero, so it ends every loop, and none needs to compare positions.
  v128.store(copyEnd, i32x4.splat(0))
  if (!readJsonHeader(request, jsonCopy, copyEnd)) return false
  store<usize>(request, textEnd - texts, REQUEST_TEXTS_BYTES)
  return true
}

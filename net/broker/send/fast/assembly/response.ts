/**
 * Writes the response to a send, with the bytes that the command codec writes for it. Constant
 * parts (see fast-texts.ts) alternate with values. In a binary header, each part ends with room for
 * the length of its value.
 */
import { I32_BYTES } from '../../../../../engine/base/units.ts'
import { writeBase64 } from '../../../../../engine/simd/assembly/base64.ts'
import { copy, write32, writeDecimal, writeHex } from '../../../../../engine/simd/assembly/bytes.ts'
import {
  REQUEST_OPAQUE,
  REQUEST_SERIALIZE_TYPE,
} from '../../../../protocol/scanner/scanned-request.ts'
import {
  BINARY_HEADER_BYTES_MIN,
  HEADER_AT,
  HEADER_WORD_AT,
  OPAQUE_AT,
  SERIALIZE_TYPE_JSON,
  SERIALIZE_TYPE_SHIFT,
} from '../../../../remoting/frame-offsets.ts'
import {
  CALL_RESPONSE_AT,
  CALL_RESPONSE_LIMIT,
  HANDLE,
  HOOK_TIMER,
  PART_COUNT,
  PART_END,
  PART_MESSAGE_ID,
  PART_OPAQUE,
  PART_QUEUE_ID,
  PART_QUEUE_OFFSET,
  PART_RECALL_HANDLE,
  PART_TRANSACTION_ID,
  RESPONSE_BYTES_MAX,
  TEXT_HANDLE_BROKER,
  TEXT_HANDLE_VERSION,
  TEXT_HOST,
  TEXT_RESPONSES,
} from '../fast-memory.ts'
import { hook, slotMs } from './hooks.ts'
import { firstOffset } from './queues.ts'
import { keyAt, keyLength, queueId, topicAt, topicLength } from './send.ts'
import { state, writeText } from './state.ts'

const SPACE: u8 = 0x20
const COMMA: u8 = 0x2c

let serializeType: i32 = 0
/** Start and end of the value that is being written. */
let value: usize = 0
let valueEnd: usize = 0

/** @returns false when there is no room */
export function openResponse(request: usize): bool {
  const frame = load<usize>(state, CALL_RESPONSE_AT)
  if (!hasRoom(frame)) return false
  serializeType = load<i32>(request, REQUEST_SERIALIZE_TYPE)
  value = inline.always(writePart(frame, PART_MESSAGE_ID))
  valueEnd = value
  return true
}

/** Adds the id of a message. @returns false when there is no room */
export function addMessageId(physicalOffset: i64): bool {
  if (!hasRoom(valueEnd)) return false
  store<u8>(valueEnd, COMMA)
  const id = valueEnd + <usize>(valueEnd > value)
  valueEnd = writeHex(inline.always(writeText(id, TEXT_HOST)), physicalOffset)
  return true
}

export function commitResponse(request: usize): void {
  let to = writeDecimal(inline.always(nextValue(valueEnd, PART_QUEUE_ID)), queueId)
  to = writeDecimal(inline.always(nextValue(to, PART_QUEUE_OFFSET)), firstOffset)
  if (keyLength > 0) to = copy(inline.always(nextValue(to, PART_TRANSACTION_ID)), keyAt, keyLength)
  if (hook === HOOK_TIMER) to = writeRecallHandle(nextValue(to, PART_RECALL_HANDLE))
  to = inline.always(nextValue(to, PART_OPAQUE))
  const frame = load<usize>(state, CALL_RESPONSE_AT)
  const header = frame + HEADER_AT
  const opaque = load<i32>(request, REQUEST_OPAQUE)
  if (serializeType === SERIALIZE_TYPE_JSON) {
    to = inline.always(writePart(writeDecimal(to, opaque), PART_END))
  } else {
    const fields = header + BINARY_HEADER_BYTES_MIN
    write32(header + OPAQUE_AT, opaque)
    write32(fields - I32_BYTES, <i32>(to - fields))
  }
  write32(frame, <i32>(to - frame - HEADER_WORD_AT))
  write32(frame + HEADER_WORD_AT, (serializeType << SERIALIZE_TYPE_SHIFT) | <i32>(to - header))
  store<usize>(state, to, CALL_RESPONSE_AT)
}

function hasRoom(at: usize): bool {
  return at + RESPONSE_BYTES_MAX <= load<usize>(state, CALL_RESPONSE_LIMIT)
}

/** Ends the current value at `end`. @returns the start of the next one */
function nextValue(end: usize, part: i32): usize {
  if (serializeType !== SERIALIZE_TYPE_JSON) write32(value - I32_BYTES, <i32>(end - value))
  value = inline.always(writePart(end, part))
  return value
}

function writePart(to: usize, part: i32): usize {
  return inline.always(writeText(to, TEXT_RESPONSES + serializeType * PART_COUNT + part))
}

/** See `encodeRecallHandle`. It names a time in the slot, not the slot's start. */
function writeRecallHandle(to: usize): usize {
  const handle = state + HANDLE
  let end = copy(writeText(handle, TEXT_HANDLE_VERSION), topicAt, topicLength)
  end = writeDecimal(writeText(end, TEXT_HANDLE_BROKER), slotMs() + 1)
  store<u8>(end, SPACE)
  return writeBase64(to, handle, copy(end + 1, keyAt, keyLength), true)
}

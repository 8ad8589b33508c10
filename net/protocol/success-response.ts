/** Builds SUCCESS without fields and body, in either encoding. Only the opaque changes. */

import { encodeFrame } from '../remoting/command-codec.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from '../remoting/decimal.ts'
import {
  FRAME_PREFIX_BYTES,
  SERIALIZE_TYPE_JSON,
  writeFrameWords,
} from '../remoting/frame-format.ts'
import { OPAQUE_AT } from '../remoting/frame-offsets.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import { writeBytes } from './binary-fields.ts'
import { ResponseCode } from './response-code.ts'

const { SUCCESS } = ResponseCode
const OPAQUE_MARK = 1_234_567_890
const OPAQUE_TEXT = String(OPAQUE_MARK)

const BINARY = encodeFrame(createResponse({ opaque: 0, serializeType: 'ROCKETMQ' }, SUCCESS))
const JSON_FRAME = encodeFrame(
  createResponse({ opaque: OPAQUE_MARK, serializeType: 'JSON' }, SUCCESS),
)
const JSON_OPAQUE_AT = JSON_FRAME.indexOf(OPAQUE_TEXT)
const JSON_BEGIN = JSON_FRAME.subarray(0, JSON_OPAQUE_AT)
const JSON_END = JSON_FRAME.subarray(JSON_OPAQUE_AT + OPAQUE_TEXT.length)

/** Room that {@link writeSuccess} needs. */
export const SUCCESS_BYTES_MAX = Math.max(BINARY.length, JSON_FRAME.length + DECIMAL_BYTES_MAX)

/**
 * Writes the whole frame at `at`, and returns the position after it.
 * @param serializeType that of the request
 */
export function writeSuccess(
  buffer: Buffer,
  at: number,
  serializeType: number,
  opaque: number,
): number {
  if (serializeType !== SERIALIZE_TYPE_JSON) {
    const end = writeBytes(buffer, at, BINARY)
    buffer.writeInt32BE(opaque, at + FRAME_PREFIX_BYTES + OPAQUE_AT)
    return end
  }
  const opaqueAt = writeBytes(buffer, at, JSON_BEGIN)
  const end = writeBytes(buffer, writeDecimal(buffer, opaqueAt, opaque), JSON_END)
  writeFrameWords(buffer, at, SERIALIZE_TYPE_JSON, end, 0)
  return end
}

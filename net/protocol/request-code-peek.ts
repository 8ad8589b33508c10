import { equalBytes } from '../../engine/base/equal-bytes.ts'
import { I16_BYTES } from '../../engine/base/units.ts'
import { asciiBytes } from '../remoting/ascii-bytes.ts'
import { SERIALIZE_TYPE_JSON } from '../remoting/frame-format.ts'
import { CODE_AT } from '../remoting/frame-offsets.ts'
import type { HeaderFrame } from '../remoting/header-reader.ts'

const DIGIT_0 = 0x30
const DIGIT_9 = 0x39

const JSON_BEGIN = asciiBytes('{"code":')
const BASE = 10
const DIGIT_COUNT_MAX = 9

/** Result for a frame whose code only the command codec finds. */
export const CODE_UNKNOWN = -1

/**
 * The code of `frame`, without reading the whole header: every known client puts it first.
 * {@link CODE_UNKNOWN} when another member comes first. A response has a code too.
 */
export function peekRequestCode(frame: HeaderFrame): number {
  const { buffer, headerStart, headerEnd } = frame
  if (frame.serializeType !== SERIALIZE_TYPE_JSON) {
    if (headerEnd - headerStart < CODE_AT + I16_BYTES) return CODE_UNKNOWN
    return buffer.readInt16BE(headerStart + CODE_AT)
  }
  const codeAt = headerStart + JSON_BEGIN.length
  if (codeAt >= headerEnd) return CODE_UNKNOWN
  if (!equalBytes(buffer, headerStart, codeAt, JSON_BEGIN)) return CODE_UNKNOWN
  let code = 0
  let at = codeAt
  while (at < headerEnd && buffer[at]! >= DIGIT_0 && buffer[at]! <= DIGIT_9) {
    code = code * BASE + (buffer[at]! - DIGIT_0)
    at += 1
  }
  const digitCount = at - codeAt
  return digitCount === 0 || digitCount > DIGIT_COUNT_MAX ? CODE_UNKNOWN : code
}

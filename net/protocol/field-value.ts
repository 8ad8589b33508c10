/** Java's `parseInt`, `parseLong` and `parseBoolean`. */
import { fieldInvalid } from './errors.ts'

const INT32_MAX = 0x7fff_ffff
const INT32_MIN = -INT32_MAX - 1
const DECIMAL = /^[+-]?\d+$/
const TRUE = 'true'
const DIGIT_0 = 0x30
const BASE = 10
/** Numbers of this many digits are exact. */
const DIGIT_COUNT_MAX = 15

/** @throws {ProtocolError} `PROTOCOL_FIELD_INVALID` */
export function parseInt32(field: string, text: string): number {
  const value = parseDecimal(field, text)
  if (value < INT32_MIN || value > INT32_MAX) throw fieldInvalid(field, `is no int: ${text}`)
  return value
}

/** Reads a long. Beyond ±2^53 it saturates, since peers send `Long.MAX_VALUE` for "no limit".
 *  @throws {ProtocolError} `PROTOCOL_FIELD_INVALID` */
export function parseInt64(field: string, text: string): number {
  return saturateInt64(parseDecimal(field, text))
}

/** The nearest number that is exact. */
export function saturateInt64(value: number): number {
  return Math.min(Math.max(value, Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER)
}

/** True for `true` in any case, false for every other text. */
export function parseBoolean(text: string): boolean {
  return text.length === TRUE.length && text.toLowerCase() === TRUE
}

/** The integer in `text`, which may have a sign; NaN for any other text. */
export function decimalOf(text: string): number {
  // Most texts are a few digits, for which this loop is several times faster than the last line.
  const digitCountMax = Math.min(text.length, DIGIT_COUNT_MAX)
  let value = 0
  let at = 0
  for (; at < digitCountMax; at += 1) {
    const digit = text.charCodeAt(at) - DIGIT_0
    if (digit < 0 || digit >= BASE) break
    value = value * BASE + digit
  }
  if (at > 0 && at === text.length) return value
  return DECIMAL.test(text) ? Number(text) : Number.NaN
}

function parseDecimal(field: string, text: string): number {
  const value = decimalOf(text)
  if (Number.isNaN(value)) throw fieldInvalid(field, `is no integer: ${text}`)
  return value
}

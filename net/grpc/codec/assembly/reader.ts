/**
 * Reads the fields of a request like `WireReader` (wire.ts): at bytes that are malformed or
 * unusual, it moves beyond every end, so that all loops stop.
 */
import { characterBytes, readCharacter } from '../../../../engine/simd/assembly/utf8.ts'
import { I32, I64, LEN, TIME_NANOS, TIME_SECONDS, VARINT } from '../../protocol/tags.ts'
import { lengthOf, rangeOf, startOf } from './state.ts'

export const SAFE_INTEGER_MAX: i64 = 9_007_199_254_740_991

const BEYOND: usize = 0x4000_0000
const TYPE_MASK: u32 = 0b111
const MORE: u32 = 0x80
const SPACE: u32 = 0x20
const DELETE: u32 = 0x7f
/** The first character after the second block of control characters. */
const NO_BREAK_SPACE: u32 = 0xa0

/** Position of the next byte. */
let at: usize = 0
/** Of the time that was read last. */
export let seconds: i64 = 0
let nanos: i32 = 0

export function begin(start: usize): void {
  at = start
}

export function isBefore(end: usize): bool {
  return at < end
}

export function fail(): void {
  at = BEYOND
}

export function hasFailed(): bool {
  return at === BEYOND
}

/** A tag or a length, of at most four bytes; 0 after a failure. */
export function readSmall(end: usize): u32 {
  if (at < end && <u32>load<u8>(at) < MORE) return load<u8>(at++)
  return <u32>readVarint(min(end, at + 4))
}

function readVarint(end: usize): u64 {
  let value: u64 = 0
  for (let next = at, shift: u64 = 0; next < end; next += 1, shift += 7) {
    const byte = <u32>load<u8>(next)
    if (shift === 63 && byte > 1) break
    value |= (<u64>(byte & ~MORE)) << shift
    if (byte >= MORE) continue
    at = next + 1
    return value
  }
  fail()
  return 0
}

export function readInt32(end: usize): i32 {
  const value = <i64>readVarint(end)
  if (value !== <i64>(<i32>value)) fail()
  return <i32>value
}

/** Reads the length of a nested message, and stays at its first byte. @returns its end */
export function enter(end: usize): usize {
  const length = inline.always(readSmall(end))
  if (at + length <= end) return at + length
  fail()
  return BEYOND
}

export function readBytes(end: usize): u64 {
  const valueEnd = enter(end)
  const start = at
  at = valueEnd
  return hasFailed() ? 0 : rangeOf(start, valueEnd)
}

/** Reads a string. Fails at invalid UTF-8, and at control characters. */
export function readText(end: usize): u64 {
  const text = readBytes(end)
  let next = startOf(text)
  const textEnd = next + lengthOf(text)
  while (next < textEnd) {
    const bytes = v128.load(next)
    // As signed numbers, the bytes beyond ASCII are less than a space, too.
    const isLow = i8x16.lt_s(bytes, i8x16.splat(<i8>SPACE))
    const others = i8x16.bitmask(v128.or(isLow, i8x16.eq(bytes, i8x16.splat(<i8>DELETE))))
    next += <usize>ctz(others | 0x1_0000)
    if (others === 0 || next >= textEnd) continue
    const point = readCharacter(next)
    next += characterBytes(point)
    if (point >= NO_BREAK_SPACE && next <= textEnd) continue
    fail()
    return 0
  }
  return text
}

/** Like {@link readText}, and fails when it is blank. An empty string passes. */
export function readWord(end: usize): u64 {
  const text = readText(end)
  const textEnd = startOf(text) + lengthOf(text)
  for (let next = startOf(text); next < textEnd;) {
    const byte = <u32>load<u8>(next)
    const point = byte < DELETE ? byte : readCharacter(next)
    if (!isSpace(point)) return text
    next += characterBytes(point)
  }
  if (lengthOf(text) > 0) fail()
  return text
}

/** The characters that `String.trim` removes, except for control characters. */
function isSpace(point: u32): bool {
  if (point < 0x2000) return point === SPACE || point === NO_BREAK_SPACE || point === 0x1680
  if (point < 0x2030) return point <= 0x200a || (point | 1) === 0x2029 || point === 0x202f
  return point === 0x205f || point === 0x3000 || point === 0xfeff
}

/** Reads a `Timestamp` or a `Duration`. @returns it in ms, like `msOf` */
export function readTime(outerEnd: usize): f64 {
  const end = enter(outerEnd)
  seconds = 0
  nanos = 0
  while (isBefore(end)) {
    const tag = readSmall(end)
    if (tag === TIME_SECONDS) seconds = <i64>readVarint(end)
    else if (tag === TIME_NANOS) nanos = readInt32(end)
    else skip(tag, end)
  }
  const ms = <f64>seconds * 1000 + <f64>(nanos / 1_000_000)
  if (abs(ms) > <f64>SAFE_INTEGER_MAX) fail()
  return hasFailed() ? 0 : ms
}

/** Moves past the value of a field that is not needed. */
export function skip(tag: u32, end: usize): void {
  const type = tag & TYPE_MASK
  if (tag === type) fail()
  else if (type === LEN) readBytes(end)
  else if (type === VARINT) readVarint(end)
  else if (type === I64 && at + 8 <= end) at += 8
  else if (type === I32 && at + 4 <= end) at += 4
  else fail()
}

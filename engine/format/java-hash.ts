/**
 * Java's `String.hashCode`, of a string or of UTF-8 bytes: 31 times the previous hash plus the next
 * UTF-16 code unit, in 32 bits. RocketMQ stores it in consume queues (tags) and index files.
 */

const FACTOR = 31
const FACTOR_2 = FACTOR * FACTOR
const FACTOR_3 = FACTOR_2 * FACTOR
const FACTOR_4 = FACTOR_3 * FACTOR
const SUPPLEMENTARY_BASE = 0x1_0000
const HIGH_SURROGATE_BASE = 0xd800
const LOW_SURROGATE_BASE = 0xdc00
const SURROGATE_BITS = 10
const SURROGATE_MASK = 0x3ff
/** Java's decoder replaces bytes that are not UTF-8 with this character. */
const REPLACEMENT = 0xfffd

/** Hash of `text`. `seed` is the hash of the text before it. */
export function javaHash(text: string, seed = 0): number {
  let hash = seed
  for (let index = 0; index < text.length; index++) {
    hash = (Math.imul(hash, FACTOR) + text.charCodeAt(index)) | 0
  }
  return hash
}

/**
 * Hash of the UTF-8 in `buffer[start, end)`, without making a string. Bytes that are not UTF-8
 * count as the replacement characters that Java decodes them to.
 */
export function javaHashOfUtf8(buffer: Buffer, start: number, end: number, seed = 0): number {
  let hash = seed
  let at = start
  // Take four bytes at a time, because each multiplication waits for the one before: 22 instead of
  // 35 ns for a unique key.
  for (; at + 4 <= end; at += 4) {
    const first = buffer[at]!
    const second = buffer[at + 1]!
    const third = buffer[at + 2]!
    const fourth = buffer[at + 3]!
    if ((first | second | third | fourth) >= 0x80) break
    const added = first * FACTOR_3 + second * FACTOR_2 + third * FACTOR + fourth
    hash = (Math.imul(hash, FACTOR_4) + added) | 0
  }
  for (; at < end; at++) {
    const byte = buffer[at]!
    if (byte >= 0x80) return hashOfWideUtf8(buffer, at, end, hash)
    hash = (Math.imul(hash, FACTOR) + byte) | 0
  }
  return hash
}

/** Continues from the first byte that is not ASCII. */
function hashOfWideUtf8(buffer: Buffer, start: number, end: number, seed: number): number {
  let hash = seed
  for (let at = start; at < end;) {
    const wanted = sequenceBytes(buffer[at]!)
    const present = presentBytes(buffer, at, Math.min(end, at + wanted))
    const codePoint = present === wanted ? codePointOf(buffer, at, wanted) : REPLACEMENT
    if (codePoint < SUPPLEMENTARY_BASE) {
      hash = (Math.imul(hash, FACTOR) + codePoint) | 0
    } else {
      const rest = codePoint - SUPPLEMENTARY_BASE
      hash = (Math.imul(hash, FACTOR) + HIGH_SURROGATE_BASE + (rest >> SURROGATE_BITS)) | 0
      hash = (Math.imul(hash, FACTOR) + LOW_SURROGATE_BASE + (rest & SURROGATE_MASK)) | 0
    }
    at += present
  }
  return hash
}

/** Number of bytes in a character that starts with `lead`; 0 when no character starts so. */
function sequenceBytes(lead: number): number {
  if (lead < 0x80) return 1
  if (lead < 0xc2) return 0
  if (lead < 0xe0) return 2
  if (lead < 0xf0) return 3
  return lead < 0xf5 ? 4 : 0
}

/**
 * Number of bytes of a character that are present, at least 1. An incomplete character becomes one
 * replacement.
 */
function presentBytes(buffer: Buffer, at: number, end: number): number {
  const lead = buffer[at]!
  let next = at + 1
  while (next < end && (buffer[next]! & 0xc0) === 0x80) {
    if (next === at + 1 && !isSecondByte(lead, buffer[next]!)) break
    next++
  }
  return next - at
}

/** Rejects overlong forms and code points that are too large. Java accepts surrogates here. */
function isSecondByte(lead: number, second: number): boolean {
  if (lead === 0xe0) return second >= 0xa0
  if (lead === 0xf0) return second >= 0x90
  return lead !== 0xf4 || second < 0x90
}

/**
 * Code point of a complete character. A lone surrogate becomes one replacement for all three bytes.
 */
function codePointOf(buffer: Buffer, at: number, bytes: number): number {
  if (bytes === 1) return buffer[at]!
  let codePoint = buffer[at]! & (0x7f >> bytes)
  for (let index = 1; index < bytes; index++) {
    codePoint = (codePoint << 6) | (buffer[at + index]! & 0x3f)
  }
  const isSurrogate = (codePoint & ~0x7ff) === HIGH_SURROGATE_BASE
  return isSurrogate ? REPLACEMENT : codePoint
}

/**
 * Makes a hash non-negative, as index files need it: its absolute value, or 0 for -2^31, which has
 * none (RocketMQ's `IndexFile.indexKeyHashMethod`).
 */
export function positiveHash(hash: number): number {
  return Math.max(Math.abs(hash) | 0, 0)
}

/** Characters beyond ASCII in UTF-8. Surrogates and overlong forms are invalid. */

export const SUPPLEMENTARY_MIN: u32 = 0x1_0000
export const SURROGATE_HIGH: u32 = 0xd800
export const SURROGATE_LOW: u32 = 0xdc00
export const SURROGATE_BITS: u32 = 10
const CODE_POINT_MAX: u32 = 0x10_ffff

/**
 * The code point of the character at `at`, whose first byte is not ASCII; 0 for an invalid one.
 * Reads four bytes.
 */
export function readCharacter(at: usize): u32 {
  const word = load<u32>(at)
  const second = (word >> 8) & 0x3f
  const third = (word >> 16) & 0x3f
  if ((word & 0xc0_c0f0) === 0x80_80e0) {
    const point = ((word & 0xf) << 12) | (second << 6) | third
    return point >= 0x800 && !isSurrogate(point) ? point : 0
  }
  if ((word & 0xc0e0) === 0x80c0) {
    const point = ((word & 0x1f) << 6) | second
    return point >= 0x80 ? point : 0
  }
  if ((word & 0xc0c0_c0f8) !== 0x8080_80f0) return 0
  const point = ((word & 0x7) << 18) | (second << 12) | (third << 6) | ((word >> 24) & 0x3f)
  return point >= SUPPLEMENTARY_MIN && point <= CODE_POINT_MAX ? point : 0
}

export function isSurrogate(unit: u32): bool {
  return (unit & ~0x7ff) === SURROGATE_HIGH
}

/** Length of a code point in UTF-8. */
export function characterBytes(point: u32): usize {
  return 1 + <usize>(point >= 0x80) + <usize>(point >= 0x800) + <usize>(point >= SUPPLEMENTARY_MIN)
}

/** @returns the end of the character */
export function writeCharacter(to: usize, point: u32): usize {
  const length = characterBytes(point)
  for (let at = to + length - 1; at > to; at -= 1, point >>= 6) {
    store<u8>(at, 0x80 | (point & 0x3f))
  }
  store<u8>(to, length === 1 ? point : (0xf00 >> <u32>length) | point)
  return to + length
}

/** Whether `[at, end)` is valid UTF-8. Overruns the range. */
export function isUtf8(at: usize, end: usize): bool {
  while (at < end) {
    const asciiBytes = <usize>ctz(i8x16.bitmask(v128.load(at)) | 0x1_0000)
    at += asciiBytes
    if (asciiBytes === 16) continue
    while (at < end && load<i8>(at) < 0) {
      const point = readCharacter(at)
      at += characterBytes(point)
      if (point === 0 || at > end) return false
    }
  }
  return true
}

/** Base64, twelve bytes at a time. */

const EQUALS_SIGN: u8 = 0x3d

/**
 * Writes `[at, end)` with padding. Overruns both ranges, and clears the bytes behind `end`.
 * @param isUrlSafe ends the alphabet with `-` and `_` instead of `+` and `/`
 * @returns the end of the text
 */
export function writeBase64(to: usize, at: usize, end: usize, isUrlSafe: bool): usize {
  const length = end - at
  const textEnd = to + ((length + 2) / 3) * 4
  v128.store(end, i32x4.splat(0))
  for (; at < end; at += 12, to += 16) v128.store(to, encode(v128.load(at), isUrlSafe))
  if (length % 3 !== 0) store<u8>(textEnd - 1, EQUALS_SIGN)
  if (length % 3 === 1) store<u8>(textEnd - 2, EQUALS_SIGN)
  return textEnd
}

/** The sixteen characters of the first twelve bytes. */
function encode(bytes: v128, isUrlSafe: bool): v128 {
  // Three bytes in each word, the first one above the others.
  const zero = i32x4.splat(0)
  const words = v128.shuffle<u8>(bytes, zero, 2, 1, 0, 16, 5, 4, 3, 16, 8, 7, 6, 16, 11, 10, 9, 16)
  const first = v128.and(i32x4.shr_u(words, 18), i32x4.splat(0x3f))
  const second = v128.and(i32x4.shr_u(words, 4), i32x4.splat(0x3f00))
  const third = v128.and(i32x4.shl(words, 10), i32x4.splat(0x3f_0000))
  const fourth = v128.and(i32x4.shl(words, 24), i32x4.splat(0x3f00_0000))
  const digits = v128.or(v128.or(first, second), v128.or(third, fourth))
  // A-Z, a-z, 0-9 and the last two: each group begins at another distance from its digits.
  let characters = i8x16.add(digits, i8x16.splat(65))
  characters = i8x16.add(characters, from(digits, 26, 6))
  characters = i8x16.sub(characters, from(digits, 52, 75))
  characters = i8x16.sub(characters, from(digits, 62, isUrlSafe ? 13 : 15))
  return i8x16.add(characters, from(digits, 63, isUrlSafe ? 49 : 3))
}

/** `distance` for digits from `first` on, 0 for others. */
function from(digits: v128, first: i32, distance: i32): v128 {
  return v128.and(i8x16.gt_s(digits, i8x16.splat(<i8>(first - 1))), i8x16.splat(<i8>distance))
}

/**
 * The checksum of ../crc.ts. Its sixteen tables are at the start of every LinearMemory.
 *
 * Long input needs no table (Chorba, Russell 2024). A CRC is the remainder of a division by a
 * polynomial, and one multiple of that polynomial has only five bits. So a set bit can be cleared
 * when the bits 145, 183, 211 and 300 places after it are inverted. This clears each 64-bit word by
 * shifting it into the next five. Only the last five words are left for the tables.
 */

const TABLE_BYTES: usize = 1024
const WORD_BYTES: usize = 8
/** The five words that a cleared word changes. */
const REACH_BYTES: usize = 40
/** For shorter input the tables alone are faster. */
const LONG_BYTES_MIN: usize = 72

/** The checksum of `[at, end)` as a record stores it. */
export function crc(at: usize, end: usize): i32 {
  let sum: u32 = 0xffff_ffff
  if (end - at >= LONG_BYTES_MIN) {
    const wordsEnd = end - ((end - at) % WORD_BYTES)
    sum = sumOfWords(at, wordsEnd)
    at = wordsEnd
  }
  for (; at + 16 <= end; at += 16) {
    const first = inline.always(effectOfWord(load<u64>(at) ^ sum, 15))
    sum = first ^ inline.always(effectOfWord(load<u64>(at, 8), 7))
  }
  if (at + WORD_BYTES <= end) {
    sum = inline.always(effectOfWord(load<u64>(at) ^ sum, 7))
    at += WORD_BYTES
  }
  for (; at < end; at += 1) sum = effectOfByte(sum ^ load<u8>(at), 0) ^ (sum >> 8)
  // Java drops the sign bit.
  return ~sum & 0x7fff_ffff
}

function sumOfWords(at: usize, end: usize): u32 {
  // The changes of the next five words. A CRC starts with 32 set bits.
  let first: u64 = 0xffff_ffff
  let second: u64 = 0
  let third: u64 = 0
  let fourth: u64 = 0
  let fifth: u64 = 0
  for (const clearedEnd = end - REACH_BYTES; at < clearedEnd; at += WORD_BYTES) {
    const word = load<u64>(at) ^ first
    first = second
    second = third ^ (word << 17) ^ (word << 55)
    third = fourth ^ (word >> 47) ^ (word >> 9) ^ (word << 19)
    fourth = fifth ^ (word >> 45) ^ (word << 44)
    fifth = word >> 20
  }
  let sum = inline.always(effectOfWord(load<u64>(at) ^ first, 7))
  sum = inline.always(effectOfWord(load<u64>(at, 8) ^ second ^ sum, 15))
  sum ^= inline.always(effectOfWord(load<u64>(at, 16) ^ third, 7))
  sum = inline.always(effectOfWord(load<u64>(at, 24) ^ fourth ^ sum, 15))
  return sum ^ inline.always(effectOfWord(load<u64>(at, 32) ^ fifth, 7))
}

/** @param distance of the word's first byte from the last byte of its round */
function effectOfWord(word: u64, distance: usize): u32 {
  const low = inline.always(effectOfHalf(<u32>word, distance))
  return low ^ inline.always(effectOfHalf(<u32>(word >> 32), distance - 4))
}

function effectOfHalf(half: u32, distance: usize): u32 {
  const low = effectOfByte(half, distance) ^ effectOfByte(half >> 8, distance - 1)
  return low ^ effectOfByte(half >> 16, distance - 2) ^ effectOfByte(half >> 24, distance - 3)
}

function effectOfByte(byte: u32, distance: usize): u32 {
  return load<u32>(((byte & 0xff) << 2) + distance * TABLE_BYTES)
}

/**
 * The checksum of ../crc.ts. Its sixteen tables are at the start of every LinearMemory.
 *
 * Long input needs no table (Chorba, Russell 2024). A CRC is the remainder of a division by a
 * polynomial, and one multiple of that polynomial has only five bits. So a set bit can be cleared
 * when the bits 145, 183, 211 and 300 places after it are inverted. This clears each 64-bit word by
 * shifting it into the next five. Only the last five words are left for the tables.
 *
 * The eighth power of that multiple has its five bits as many bytes apart. So the longest input is
 * first cleared without any shift, a vector at a time, up to its last 304 bytes.
 */
import { CRC_WINDOW, CRC_WINDOW_END } from '../crc-memory.ts'

const TABLE_BYTES: usize = 1024
const WORD_BYTES: usize = 8
/** The five words that a cleared word changes. */
const REACH_BYTES: usize = 40
/** For shorter input the tables alone are faster, and then the words without vectors. */
const WORDS_BYTES_MIN: usize = 48
const VECTORS_BYTES_MIN: usize = 640
const VECTOR_BYTES: usize = 16
/** The vectors that a cleared vector changes. */
const VECTOR_REACH_BYTES: usize = 304
/** In the window, cleared bytes follow those that came before them. */
const CLEARED: usize = CRC_WINDOW + VECTOR_REACH_BYTES + VECTOR_BYTES
const CLEARED_END: usize = CRC_WINDOW_END - VECTOR_REACH_BYTES
/** A CRC starts with 32 set bits. */
const START: u32 = 0xffff_ffff

/** The checksum of `[at, end)` as a record stores it. */
export function crc(at: usize, end: usize): i32 {
  // Java drops the sign bit.
  return inline.always(crc32(at, end)) & 0x7fff_ffff
}

export function crc32(at: usize, end: usize): u32 {
  let sum: u32
  if (end - at >= VECTORS_BYTES_MIN) sum = sumOfVectors(at, end)
  else sum = end - at >= WORDS_BYTES_MIN ? sumOfWords(at, end, START) : sumOfBytes(at, end)
  return ~sum
}

function sumOfBytes(at: usize, end: usize): u32 {
  let sum = START
  for (; at + 16 <= end; at += 16) {
    const first = inline.always(effectOfWord(load<u64>(at) ^ sum, 15))
    sum = first ^ inline.always(effectOfWord(load<u64>(at, 8), 7))
  }
  if (at + WORD_BYTES <= end) {
    sum = inline.always(effectOfWord(load<u64>(at) ^ sum, 7))
    at += WORD_BYTES
  }
  for (; at < end; at += 1) sum = effectOfByte(sum ^ load<u8>(at), 0) ^ (sum >> 8)
  return sum
}

function sumOfVectors(at: usize, end: usize): u32 {
  for (let to: usize = CRC_WINDOW; to < CLEARED; to += VECTOR_BYTES) v128.store(to, i32x4.splat(0))
  // The second vector overlaps the first, so that the last one ends with the input.
  const oddBytes = (end - at) % VECTOR_BYTES
  store<u32>(CLEARED - oddBytes - 300, START)
  v128.store(CLEARED - oddBytes, inline.always(changed(at, CLEARED - oddBytes)))
  at += oddBytes
  let to = CLEARED
  for (const clearedEnd = end - VECTOR_REACH_BYTES; at < clearedEnd;) {
    if (to === CLEARED_END) {
      memory.copy(CLEARED - VECTOR_REACH_BYTES, to - VECTOR_REACH_BYTES, VECTOR_REACH_BYTES)
      to = CLEARED
    }
    const partEnd = min(clearedEnd, at + (CLEARED_END - to))
    for (; at < partEnd; at += VECTOR_BYTES, to += VECTOR_BYTES) {
      v128.store(to, inline.always(changed(at, to)))
    }
  }
  // The rest is not cleared, and changes nothing. It replaces bytes that are no longer needed.
  for (; at < end; at += VECTOR_BYTES, to += VECTOR_BYTES) {
    v128.store(to, i32x4.splat(0))
    v128.store(to - VECTOR_REACH_BYTES, inline.always(changed(at, to)))
  }
  return sumOfWords(to - 2 * VECTOR_REACH_BYTES, to - VECTOR_REACH_BYTES, 0)
}

/** The vector at `at`, changed by the bytes that were cleared before `to`. */
function changed(at: usize, to: usize): v128 {
  const from = to - 300
  const early = v128.xor(v128.load(from), v128.load(from, 300 - 211))
  const late = v128.xor(v128.load(from, 300 - 183), v128.load(from, 300 - 145))
  return v128.xor(v128.xor(v128.load(at), early), late)
}

function sumOfWords(at: usize, end: usize, start: u32): u32 {
  // Zeros before the input change nothing. They fill the first word, so that no byte is left over.
  const oddBits = (<u64>((end - at) % WORD_BYTES)) << 3
  const odd = ((load<u64>(at) ^ start) << 1) << (63 - oddBits)
  at += (end - at) % WORD_BYTES
  // The changes of the next five words.
  let first = <u64>start >> oddBits
  let second = (odd << 17) ^ (odd << 55)
  let third = (odd >> 47) ^ (odd >> 9) ^ (odd << 19)
  let fourth = (odd >> 45) ^ (odd << 44)
  let fifth = odd >> 20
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

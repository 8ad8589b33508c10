/** HMAC-SHA1 of up to four signed texts at once, each in a lane of the vectors. */
import { copyExactly, write32 } from '../../../../../engine/simd/assembly/bytes.ts'
import { itemOf } from '../../../../../engine/simd/assembly/names.ts'
import {
  addBlocks,
  BLOCK_BYTES,
  readBlocks,
  setFirstStates,
} from '../../../../../engine/simd/assembly/sha1.ts'
import { NAME_FIRST_VALUE } from '../../../../../engine/simd/name-table-memory.ts'
import { REQUEST_COUNT } from '../../../../protocol/scanner/scanned-request.ts'
import {
  GUARD_BLOCK_COUNTS,
  GUARD_HASHES,
  GUARD_OUTER_STATES,
  GUARD_STATES,
  GUARD_TEXTS,
  GUARD_WORDS,
  HASH_SLOT_BYTES,
  STATE_WORDS,
  TEXT_BYTES,
} from '../guard-memory.ts'
import { writeLongHash } from './keys.ts'

export const HASH_BYTES: usize = 20
const VECTOR_BYTES = 16
const LENGTH_BYTES: usize = 8
/** Longer texts are worth a call to `KeyedHashes`. */
const SHORT_BYTES_MAX: usize = 2048
/** The same for a direct call, per lane in use: one text takes as long as four. */
const LANE_BYTES_MAX: usize = 256
/** Ends a text. */
const END_BYTE: u8 = 0x80
const END_WORD: i32 = <i32>0x8000_0000

let guard: usize = 0
let isCallDirect: bool = false
let shortBytesMax: usize = 0

export function placeHashes(guardAt: usize, isDirect: bool): void {
  isCallDirect = isDirect
  guard = guardAt
}

export function textAt(lane: i32): usize {
  return guard + GUARD_TEXTS + lane * TEXT_BYTES
}

export function hashAt(lane: i32): usize {
  return guard + GUARD_HASHES + lane * HASH_SLOT_BYTES
}

/** Writes the state of SHA-1 after a first block. */
export function writeState(block: usize, to: usize): void {
  const states = guard + GUARD_STATES
  setFirstStates(states)
  readBlocks(guard + GUARD_WORDS, block, block, block, block)
  addBlocks(states, guard + GUARD_WORDS, i32x4.splat(-1))
  for (let word = 0; word < STATE_WORDS; word += 1) {
    store<u32>(to + (word << 2), load<u32>(states + word * VECTOR_BYTES))
  }
}

export function beginTexts(count: i32): void {
  shortBytesMax = isCallDirect ? <usize>count * LANE_BYTES_MAX : SHORT_BYTES_MAX
  v128.store(guard, i32x4.splat(0), GUARD_BLOCK_COUNTS)
}

/**
 * Completes the text of a lane, whose values end at `valuesEnd`, with a body.
 * @param entry of the subject, with its user and the states of that user's key
 */
export function addText(lane: i32, entry: usize, valuesEnd: usize, body: usize, end: usize): void {
  const text = textAt(lane)
  const length = valuesEnd - text + (end - body)
  if (length > shortBytesMax) {
    writeLongHash(load<i32>(entry, NAME_FIRST_VALUE), text, valuesEnd, body, end, hashAt(lane))
    return
  }
  const textEnd = copyExactly(valuesEnd, body, end - body)
  const blockCount = (length + LENGTH_BYTES + BLOCK_BYTES) / BLOCK_BYTES
  for (let at = 0; at < 64; at += VECTOR_BYTES) v128.store(textEnd + at, i32x4.splat(0))
  store<u8>(textEnd, END_BYTE)
  store<u64>(
    text + blockCount * BLOCK_BYTES - LENGTH_BYTES,
    bswap<u64>((BLOCK_BYTES + length) << 3),
  )
  store<u32>(guard + (lane << 2), <u32>blockCount, GUARD_BLOCK_COUNTS)
  for (let word = 0; word < STATE_WORDS; word += 1) {
    const state = guard + word * VECTOR_BYTES + (lane << 2)
    store<i32>(state, itemOf(entry, word), GUARD_STATES)
    store<i32>(state, itemOf(entry, STATE_WORDS + word), GUARD_OUTER_STATES)
  }
}

/** Hashes the texts that were added, see {@link hashAt}. */
export function hashTexts(): void {
  const blockCounts = v128.load(guard, GUARD_BLOCK_COUNTS)
  if (!v128.any_true(blockCounts)) return
  const words = guard + GUARD_WORDS
  let text = textAt(0)
  for (let block = 0; ; block += 1) {
    const unfinished = i32x4.gt_s(blockCounts, i32x4.splat(block))
    if (!v128.any_true(unfinished)) break
    readBlocks(words, text, text + TEXT_BYTES, text + 2 * TEXT_BYTES, text + 3 * TEXT_BYTES)
    addBlocks(guard + GUARD_STATES, words, unfinished)
    text += BLOCK_BYTES
  }
  // These hashes are hashed again, after the outer pad.
  copyExactly(words, guard + GUARD_STATES, STATE_WORDS * VECTOR_BYTES)
  v128.store(words, i32x4.splat(END_WORD), 80)
  for (let at: usize = 96; at < 240; at += VECTOR_BYTES) v128.store(words + at, i32x4.splat(0))
  v128.store(words, i32x4.splat(<i32>((BLOCK_BYTES + HASH_BYTES) << 3)), 240)
  addBlocks(guard + GUARD_OUTER_STATES, words, i32x4.splat(-1))
  for (let lane = 0; lane < REQUEST_COUNT; lane += 1) {
    if (load<i32>(guard + (lane << 2), GUARD_BLOCK_COUNTS) !== 0) writeHash(lane)
  }
}

function writeHash(lane: i32): void {
  for (let word = 0; word < STATE_WORDS; word += 1) {
    const value = load<i32>(guard + word * VECTOR_BYTES + (lane << 2), GUARD_OUTER_STATES)
    write32(hashAt(lane) + (word << 2), value)
  }
}

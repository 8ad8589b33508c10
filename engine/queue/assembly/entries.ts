/** Adds the keys of digested records to an index file, see index-format.ts and index-file.ts. */
import { read32, write32, write64 } from '../../simd/assembly/bytes.ts'
import {
  DIGEST_BYTES,
  DIGEST_KEYS_END,
  DIGEST_RECORD_BYTES,
  DIGEST_STORE_TIMESTAMP,
  INDEX_BEGIN_TIMESTAMP,
  INDEX_ENTRY_COUNT,
  INDEX_INDEX_COUNT,
  INDEX_LAST_DIGEST,
  INDEX_LAST_OFFSET,
  INDEX_SLOT_COUNT,
  INDEX_USED_SLOT_COUNT,
} from '../digest-memory.ts'

const HEADER_BYTES: usize = 40
const SLOT_BYTES: usize = 4
const ENTRY_BYTES: usize = 20
const TIME_DIFF_MAX: i64 = 0x7fff_ffff
const MS_PER_SECOND: i64 = 1000

let file: usize = 0
let index: usize = 0
let slotCount: i32 = 0
/** Keeps the compiler from dropping the look ahead. */
// oxlint-disable-next-line no-unused-vars
let seen: i32 = 0

/**
 * @param from first digest, whose record starts at `physicalOffset`
 * @param fileAt the mapped file
 * @param indexAt its numbers
 * @returns the first digest that does not fit into the file, or `to`
 */
export function indexRecords(
  digests: usize,
  keys: usize,
  from: i32,
  to: i32,
  physicalOffset: f64,
  fileAt: usize,
  indexAt: usize,
): i32 {
  file = fileAt
  index = indexAt
  slotCount = load<i32>(index, INDEX_SLOT_COUNT)
  let key = keysEndOf(digests, from)
  lookAhead(keys + (key << 2), keys + (keysEndOf(digests, to) << 2))
  let offset = <i64>physicalOffset
  let at = from
  for (; at < to; at += 1) {
    const keysEnd = keysEndOf(digests, at + 1)
    const count = load<i32>(index, INDEX_INDEX_COUNT)
    if (count + keysEnd - key > load<i32>(index, INDEX_ENTRY_COUNT)) break
    const digest = digests + at * DIGEST_BYTES
    const seconds = secondsOf(<i64>load<f64>(digest, DIGEST_STORE_TIMESTAMP))
    if (key < keysEnd) store<f64>(index, <f64>offset, INDEX_LAST_OFFSET)
    if (key < keysEnd) store<i32>(index, at, INDEX_LAST_DIGEST)
    for (; key < keysEnd; key += 1) put(load<i32>(keys + (key << 2)), offset, seconds)
    offset += load<i32>(digest, DIGEST_RECORD_BYTES)
  }
  return at
}

/** Number of keys of the first `count` digests. */
function keysEndOf(digests: usize, count: i32): i32 {
  return count === 0 ? 0 : load<i32>(digests + (count - 1) * DIGEST_BYTES, DIGEST_KEYS_END)
}

/**
 * Reads the slots of all keys. They lie anywhere in twenty megabytes, and the processor fetches
 * several at a time when no step between them waits for one.
 */
function lookAhead(key: usize, end: usize): void {
  let sum = 0
  for (; key < end; key += 4) sum += load<i32>(slotOf(load<i32>(key)))
  seen += sum
}

function slotOf(hash: i32): usize {
  return file + HEADER_BYTES + <usize>(<u32>hash % <u32>slotCount) * SLOT_BYTES
}

function put(hash: i32, offset: i64, seconds: i32): void {
  const number = load<i32>(index, INDEX_INDEX_COUNT)
  const slot = slotOf(hash)
  let older = read32(slot)
  // A slot can lead to an entry that the header did not count before a crash.
  if (older < 0 || older >= number) older = olderCounted(older, number)
  const entries = file + HEADER_BYTES + <usize>slotCount * SLOT_BYTES
  const entry = entries + <usize>number * ENTRY_BYTES
  write32(entry, hash)
  write64(entry + 4, offset)
  write32(entry + 12, seconds)
  write32(entry + 16, older)
  write32(slot, number)
  if (older === 0) {
    store<i32>(index, load<i32>(index, INDEX_USED_SLOT_COUNT) + 1, INDEX_USED_SLOT_COUNT)
  }
  store<i32>(index, number + 1, INDEX_INDEX_COUNT)
}

/** Follows the chain from an entry of the file to one that the header counts. */
function olderCounted(entry: i32, count: i32): i32 {
  if (entry < 0 || entry > load<i32>(index, INDEX_ENTRY_COUNT)) return 0
  const entries = file + HEADER_BYTES + <usize>slotCount * SLOT_BYTES
  let number = entry
  while (number >= count) {
    const older = read32(entries + <usize>number * ENTRY_BYTES + 16)
    number = older < number && older > 0 ? older : 0
  }
  return number
}

/** The time that an entry stores. */
function secondsOf(storeTimestampMs: i64): i32 {
  const beginMs = <i64>load<f64>(index, INDEX_BEGIN_TIMESTAMP)
  if (beginMs <= 0 || storeTimestampMs <= beginMs) return 0
  const seconds = (storeTimestampMs - beginMs) / MS_PER_SECOND
  return <i32>(seconds < TIME_DIFF_MAX ? seconds : TIME_DIFF_MAX)
}

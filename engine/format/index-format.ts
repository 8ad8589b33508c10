/**
 * An index file: a hash table from message keys to physical offsets, chained from new to old.
 *
 *     ┌──────────────────────────────────────────────────────────────────────┐ 0
 *     │ begin timestamp: first message, stored at     ms since 1970   int64  │
 *     │ end timestamp: last message, stored at        ms since 1970   int64  │
 *     │ begin physical offset: first message          bytes           int64  │
 *     │ end physical offset: last message             bytes           int64  │
 *     │ count of slots in use                                         int32  │
 *     │ index count: entries + 1, the next entry's number             int32  │
 *     ├──────────────────────────────────────────────────────────────────────┤ 40
 *     │ slots, 4 bytes each: number of the newest entry, 0 for none   int32  │
 *     ├──────────────────────────────────────────────────────────────────────┤ 40 + 4 × slots
 *     │ entries, 20 bytes each, number 0 is never used:                      │
 *     │   key hash, not negative                                      int32  │
 *     │   physical offset                             bytes           int64  │
 *     │   stored that long after begin timestamp      whole seconds   int32  │
 *     │   number of the next older entry of the slot, 0 for none      int32  │
 *     └──────────────────────────────────────────────────────────────────────┘ + 20 × entries
 *
 * A key is `topic#key` (from KEYS, separated by blanks, and UNIQ_KEY), since 5.5.0 also
 * `topic#T#tag`. Its slot is its hash modulo the number of slots. The file's name is the local time
 * of its creation.
 *
 * Big-endian. RocketMQ: `IndexFile`, `IndexHeader`, `IndexService`, and for the name
 * `UtilAll.timeMillisToHumanString`.
 */

import { assert } from '../base/assert.ts'
import { I32_BYTES, I64_BYTES, SECOND_MS } from '../base/units.ts'
import { readInt32, readInt64, writeInt32, writeInt64 } from './big-endian.ts'
import { javaHash, javaHashOfUtf8, positiveHash } from './java-hash.ts'

const BEGIN_TIMESTAMP_AT = 0
const END_TIMESTAMP_AT = BEGIN_TIMESTAMP_AT + I64_BYTES
const BEGIN_PHYSICAL_OFFSET_AT = END_TIMESTAMP_AT + I64_BYTES
const END_PHYSICAL_OFFSET_AT = BEGIN_PHYSICAL_OFFSET_AT + I64_BYTES
const USED_SLOT_COUNT_AT = END_PHYSICAL_OFFSET_AT + I64_BYTES
const INDEX_COUNT_AT = USED_SLOT_COUNT_AT + I32_BYTES
/** Size of an index file's header in bytes. */
export const INDEX_HEADER_BYTES = INDEX_COUNT_AT + I32_BYTES

/** Size of a slot in bytes. */
export const INDEX_SLOT_BYTES = I32_BYTES

const KEY_HASH_AT = 0
const ENTRY_PHYSICAL_OFFSET_AT = KEY_HASH_AT + I32_BYTES
const TIME_DIFF_AT = ENTRY_PHYSICAL_OFFSET_AT + I64_BYTES
const OLDER_ENTRY_AT = TIME_DIFF_AT + I32_BYTES
/** Size of an entry in bytes. */
export const INDEX_ENTRY_BYTES = OLDER_ENTRY_AT + I32_BYTES

/** RocketMQ's default count of slots (`maxHashSlotNum`). */
export const INDEX_SLOT_COUNT_DEFAULT = 5_000_000
/** RocketMQ's default count of entries (`maxIndexNum`), including the unused number 0. */
export const INDEX_ENTRY_COUNT_DEFAULT = 4 * INDEX_SLOT_COUNT_DEFAULT

/** Entry number that means "none": the end of a chain, or an empty slot. */
export const NO_INDEX_ENTRY = 0
/** Number of the first entry of a file, and the index count of an empty one. */
export const FIRST_INDEX_ENTRY = 1

const TIME_DIFF_MAX_SECONDS = 0x7fff_ffff

/** Header of an index file. Mutable: one lives as long as its file is open. */
export interface IndexHeader {
  beginTimestampMs: number
  endTimestampMs: number
  beginPhysicalOffset: number
  endPhysicalOffset: number
  usedSlotCount: number
  /** Number of the next entry. The file is full when it equals the count of entries. */
  indexCount: number
}

/** Entry of an index file. Mutable: reuse one for all. */
export interface IndexEntry {
  keyHash: number
  physicalOffset: number
  timeDiffSeconds: number
  olderEntry: number
}

/** Header of a file without entries. */
export function createIndexHeader(): IndexHeader {
  return {
    beginTimestampMs: 0,
    endTimestampMs: 0,
    beginPhysicalOffset: 0,
    endPhysicalOffset: 0,
    usedSlotCount: 0,
    indexCount: FIRST_INDEX_ENTRY,
  }
}

export function createIndexEntry(): IndexEntry {
  return { keyHash: 0, physicalOffset: 0, timeDiffSeconds: 0, olderEntry: NO_INDEX_ENTRY }
}

/** Size of an index file in bytes. */
export function indexFileBytes(slotCount: number, entryCount: number): number {
  return INDEX_HEADER_BYTES + slotCount * INDEX_SLOT_BYTES + entryCount * INDEX_ENTRY_BYTES
}

/** The slot of a key's hash. */
export function indexSlotOf(keyHash: number, slotCount: number): number {
  return keyHash % slotCount
}

/** Position of a slot in the file. */
export function indexSlotAt(slot: number): number {
  return INDEX_HEADER_BYTES + slot * INDEX_SLOT_BYTES
}

/** Position of an entry in a file with `slotCount` slots. */
export function indexEntryAt(entry: number, slotCount: number): number {
  return INDEX_HEADER_BYTES + slotCount * INDEX_SLOT_BYTES + entry * INDEX_ENTRY_BYTES
}

export function writeIndexHeader(target: Buffer, header: IndexHeader): void {
  assert(target.length >= INDEX_HEADER_BYTES, 'no room for the header')
  writeInt64(target, BEGIN_TIMESTAMP_AT, header.beginTimestampMs)
  writeInt64(target, END_TIMESTAMP_AT, header.endTimestampMs)
  writeInt64(target, BEGIN_PHYSICAL_OFFSET_AT, header.beginPhysicalOffset)
  writeInt64(target, END_PHYSICAL_OFFSET_AT, header.endPhysicalOffset)
  writeInt32(target, USED_SLOT_COUNT_AT, header.usedSlotCount)
  writeInt32(target, INDEX_COUNT_AT, header.indexCount)
}

/** Reads a header. An index count below 1, as in a file of zeros, becomes 1. */
export function readIndexHeader(source: Buffer, header: IndexHeader): void {
  assert(source.length >= INDEX_HEADER_BYTES, 'no header there')
  header.beginTimestampMs = readInt64(source, BEGIN_TIMESTAMP_AT)
  header.endTimestampMs = readInt64(source, END_TIMESTAMP_AT)
  header.beginPhysicalOffset = readInt64(source, BEGIN_PHYSICAL_OFFSET_AT)
  header.endPhysicalOffset = readInt64(source, END_PHYSICAL_OFFSET_AT)
  header.usedSlotCount = readInt32(source, USED_SLOT_COUNT_AT)
  header.indexCount = Math.max(readInt32(source, INDEX_COUNT_AT), FIRST_INDEX_ENTRY)
}

/** Stores the number of a slot's newest entry. */
export function writeIndexSlot(target: Buffer, at: number, newestEntry: number): void {
  assert(at >= 0 && at + INDEX_SLOT_BYTES <= target.length, 'no room for the slot')
  writeInt32(target, at, newestEntry)
}

/** Number of a slot's newest entry; {@link NO_INDEX_ENTRY} when it points past the entries. */
export function readIndexSlot(source: Buffer, at: number, indexCount: number): number {
  assert(at >= 0 && at + INDEX_SLOT_BYTES <= source.length, 'no slot there')
  const entry = readInt32(source, at)
  return entry <= NO_INDEX_ENTRY || entry > indexCount ? NO_INDEX_ENTRY : entry
}

export function writeIndexEntry(
  target: Buffer,
  at: number,
  keyHash: number,
  physicalOffset: number,
  timeDiffSeconds: number,
  olderEntry: number,
): void {
  assert(at >= 0 && at + INDEX_ENTRY_BYTES <= target.length, 'no room for the entry')
  writeInt32(target, at + KEY_HASH_AT, keyHash)
  writeInt64(target, at + ENTRY_PHYSICAL_OFFSET_AT, physicalOffset)
  writeInt32(target, at + TIME_DIFF_AT, timeDiffSeconds)
  writeInt32(target, at + OLDER_ENTRY_AT, olderEntry)
}

export function readIndexEntry(source: Buffer, at: number, entry: IndexEntry): void {
  assert(at >= 0 && at + INDEX_ENTRY_BYTES <= source.length, 'no entry there')
  entry.keyHash = readInt32(source, at + KEY_HASH_AT)
  entry.physicalOffset = readInt64(source, at + ENTRY_PHYSICAL_OFFSET_AT)
  entry.timeDiffSeconds = readInt32(source, at + TIME_DIFF_AT)
  entry.olderEntry = readInt32(source, at + OLDER_ENTRY_AT)
}

/**
 * Number of the next older entry in the same slot. {@link NO_INDEX_ENTRY} when it is impossible,
 * since older entries have smaller numbers.
 */
export function olderIndexEntry(number: number, olderEntry: number): number {
  return olderEntry < number && olderEntry > NO_INDEX_ENTRY ? olderEntry : NO_INDEX_ENTRY
}

/** Time that an entry stores: whole seconds since the file's first message, 0 for that message. */
export function indexTimeDiffSeconds(storeTimestampMs: number, beginTimestampMs: number): number {
  if (beginTimestampMs <= 0 || storeTimestampMs <= beginTimestampMs) return 0
  const seconds = Math.floor((storeTimestampMs - beginTimestampMs) / SECOND_MS)
  return Math.min(seconds, TIME_DIFF_MAX_SECONDS)
}

/** Store time that an entry stands for, in ms, exact to a second. */
export function indexEntryTimestampMs(timeDiffSeconds: number, beginTimestampMs: number): number {
  return beginTimestampMs + timeDiffSeconds * SECOND_MS
}

const KEY_PREFIX_SEPARATOR = '#'
const TAG_PREFIX = '#T#'

/** Hash of a key or unique key in the index. */
export function indexKeyHash(topic: string, key: string): number {
  return positiveHash(javaHash(key, javaHash(KEY_PREFIX_SEPARATOR, javaHash(topic))))
}

/** Hash of a tag in the index (since RocketMQ 5.5.0). */
export function indexTagHash(topic: string, tag: string): number {
  return positiveHash(javaHash(tag, javaHash(TAG_PREFIX, javaHash(topic))))
}

/** Start value for {@link indexKeyHashOfUtf8}: the hash of `topic#`, with the topic as UTF-8. */
export function indexKeySeed(topic: Buffer, start: number, end: number): number {
  return javaHash(KEY_PREFIX_SEPARATOR, javaHashOfUtf8(topic, start, end))
}

/** Start value for {@link indexKeyHashOfUtf8} with a tag: the hash of `topic#T#`. */
export function indexTagSeed(topic: Buffer, start: number, end: number): number {
  return javaHash(TAG_PREFIX, javaHashOfUtf8(topic, start, end))
}

/** The hash of the key or tag in `buffer[start, end)`, continued from its topic's seed. */
export function indexKeyHashOfUtf8(
  buffer: Buffer,
  start: number,
  end: number,
  seed: number,
): number {
  return positiveHash(javaHashOfUtf8(buffer, start, end, seed))
}

/** Name of an index file created at this time: `yyyyMMddHHmmssSSS` in local time. */
export function indexFileName(timestampMs: number): string {
  const time = new Date(timestampMs)
  return (
    String(time.getFullYear()).padStart(4, '0') +
    twoDigits(time.getMonth() + 1) +
    twoDigits(time.getDate()) +
    twoDigits(time.getHours()) +
    twoDigits(time.getMinutes()) +
    twoDigits(time.getSeconds()) +
    String(time.getMilliseconds()).padStart(3, '0')
  )
}

/**
 * Name of the index file that follows `newest`. Brokers order index files by name, so names must
 * increase. Local time goes back when daylight saving ends or the clock is set; the name is then
 * the previous one plus 1.
 */
export function nextIndexFileName(newest: string, timestampMs: number): string {
  const name = indexFileName(timestampMs)
  return name > newest ? name : String(BigInt(newest) + 1n).padStart(newest.length, '0')
}

/** Whether this is the name of an index file. Java accepts any number. */
export function isIndexFileName(name: string): boolean {
  return /^\d{17}$/.test(name)
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0')
}

assert(INDEX_HEADER_BYTES === 40, 'an index header is 40 bytes')
assert(INDEX_ENTRY_BYTES === 20, 'an index entry is 20 bytes')

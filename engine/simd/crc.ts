/**
 * The checksum of a message body: CRC-32 (with the polynomial of zip and Ethernet) without its top
 * bit, because Java stores it in a non-negative int (RocketMQ's `UtilAll.crc32`).
 */

import { crc32 } from 'node:zlib'
import { cachedViewOf } from '../base/data-view.ts'
import { I32_BYTES, I64_BYTES } from '../base/units.ts'

/** Java drops the sign bit. */
const POSITIVE_INT_MASK = 0x7fff_ffff

/**
 * Up to this length a loop with tables is faster than creating a view and calling zlib (Node 20:
 * 0.07 instead of 0.19 µs for 128 bytes, 0.25 instead of 0.32 µs for 512, 0.50 instead of 0.41 µs
 * for 1 KiB).
 */
const TABLE_LOOP_MAX_BYTES = 640

/**
 * Checksum of `buffer[start, end)`, as stored in a record's `bodyCrc`; 0 for no bytes. A
 * `ChecksumBuffer` computes it faster.
 */
export function bodyCrcOf(buffer: Buffer, start: number, end: number): number {
  if (end - start > TABLE_LOOP_MAX_BYTES) return plainBodyCrc(buffer, start, end)
  return tableCrc(cachedViewOf(buffer), start, end)
}

/** The plain twin of {@link bodyCrcOf}, and of the checksums in a `ChecksumBuffer`. */
export function plainBodyCrc(buffer: Buffer, start: number, end: number): number {
  return crc32(buffer.subarray(start, end)) & POSITIVE_INT_MASK
}

/** Bytes per round of {@link tableCrc}: one for each table. */
const ROUND_BYTES = 16
/** Offsets of the words in a round. */
const SECOND_AT = I32_BYTES
const THIRD_AT = I64_BYTES
const FOURTH_AT = I64_BYTES + I32_BYTES

const TABLES = makeTables()
/** `BY_n` contains the contributions of a byte n bytes before the end of its round. */
const [
  BY_0,
  BY_1,
  BY_2,
  BY_3,
  BY_4,
  BY_5,
  BY_6,
  BY_7,
  BY_8,
  BY_9,
  BY_10,
  BY_11,
  BY_12,
  BY_13,
  BY_14,
  BY_15,
] = TABLES

/** Contributions of a byte that is 0, 1, … 15 bytes before the end of its round. */
export function crcTables(): readonly Int32Array[] {
  return TABLES
}

/**
 * A `DataView` loads a word with one instruction, where four byte loads take a dozen (0.07 instead
 * of 0.09 µs for 128 bytes; with rounds of eight bytes both take 0.11 µs).
 */
function tableCrc(view: DataView, start: number, end: number): number {
  let crc = -1
  let at = start
  for (const roundsEnd = end - ROUND_BYTES; at <= roundsEnd; at += ROUND_BYTES) {
    const first = crc ^ view.getInt32(at, true)
    const second = view.getInt32(at + SECOND_AT, true)
    const third = view.getInt32(at + THIRD_AT, true)
    const fourth = view.getInt32(at + FOURTH_AT, true)
    crc =
      BY_15[first & 0xff]! ^
      BY_14[(first >>> 8) & 0xff]! ^
      BY_13[(first >>> 16) & 0xff]! ^
      BY_12[first >>> 24]! ^
      BY_11[second & 0xff]! ^
      BY_10[(second >>> 8) & 0xff]! ^
      BY_9[(second >>> 16) & 0xff]! ^
      BY_8[second >>> 24]! ^
      BY_7[third & 0xff]! ^
      BY_6[(third >>> 8) & 0xff]! ^
      BY_5[(third >>> 16) & 0xff]! ^
      BY_4[third >>> 24]! ^
      BY_3[fourth & 0xff]! ^
      BY_2[(fourth >>> 8) & 0xff]! ^
      BY_1[(fourth >>> 16) & 0xff]! ^
      BY_0[fourth >>> 24]!
  }
  for (; at < end; at++) crc = BY_0[(crc ^ view.getUint8(at)) & 0xff]! ^ (crc >>> 8)
  return ~crc & POSITIVE_INT_MASK
}

type Table = Int32Array
type Eight = [Table, Table, Table, Table, Table, Table, Table, Table]

function makeTables(): [...Eight, ...Eight] {
  const first = new Int32Array(256)
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) * 0xedb8_8320)
    first[byte] = crc
  }
  const after = (table: Table): Table => table.map((crc) => first[crc & 0xff]! ^ (crc >>> 8))
  const low = eightFrom(first, after)
  return [...low, ...eightFrom(after(low[7]), after)]
}

/** A table, and seven more that are each derived from the one before. */
function eightFrom(first: Table, after: (table: Table) => Table): Eight {
  const second = after(first)
  const third = after(second)
  const fourth = after(third)
  const fifth = after(fourth)
  const sixth = after(fifth)
  const seventh = after(sixth)
  return [first, second, third, fourth, fifth, sixth, seventh, after(seventh)]
}

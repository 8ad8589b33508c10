/** Finds the properties that the broker obeys, see properties-codec.ts. */
import { findByte, readDecimal } from '../../../../../engine/simd/assembly/bytes.ts'
import { findName } from '../../../../../engine/simd/assembly/names.ts'
import { NAME_FIRST_VALUE } from '../../../../../engine/simd/name-table-memory.ts'
import { PROPERTIES, PROPERTY_BYTES, PROPERTY_UNUSUAL } from '../fast-memory.ts'
import { state } from './state.ts'

export const PROPERTY_SEPARATOR: u8 = 2
const NAME_SEPARATOR: u8 = 1
/** Under this mask a zero byte looks like the end of a property. */
const ZERO_OR_SEPARATOR: u8 = 0xfd
/** The names that count begin with a capital or an underscore. */
const CAPITALS_MASK: u8 = 0xe0
const CAPITALS: u8 = 0x40
const TRUE: u32 = 0x6575_7274
const LOWER_CASE: u32 = 0x2020_2020

let names: usize = 0
/** A bit for each `PROPERTY_…` of the last scan. */
let found: i32 = 0

/** @param table of names, with their `PROPERTY_…` as the first value */
export function placeProperties(table: usize): void {
  names = table
}

/** Overruns the range. U+0000, which no record may contain, counts as an unusual property. */
export function scanProperties(at: usize, end: usize): void {
  found = 0
  while (at < end) {
    const next = inline.always(findByte(at, end, 0, ZERO_OR_SEPARATOR))
    if (next < end && load<u8>(next) === 0) found |= 1 << PROPERTY_UNUSUAL
    if ((load<u8>(at) & CAPITALS_MASK) === CAPITALS) noteProperty(at, next)
    at = next + 1
  }
}

/** A later value of a name replaces an earlier one. An empty one does not count. */
function noteProperty(at: usize, end: usize): void {
  const value = inline.always(findByte(at, end, NAME_SEPARATOR, 0xff)) + 1
  if (value >= end) return
  const entry = findName(names, at, value - 1 - at)
  if (entry === 0) return
  const property = load<i32>(entry, NAME_FIRST_VALUE)
  found |= 1 << property
  store<usize>(placeOf(property), at)
  store<usize>(placeOf(property), value, 4)
  store<usize>(placeOf(property), end, 8)
}

export function has(property: i32): bool {
  return (found & (1 << property)) !== 0
}

/** @param properties a bit for each */
export function hasAny(properties: i32): bool {
  return (found & properties) !== 0
}

export function nameOf(property: i32): usize {
  return load<usize>(placeOf(property))
}

export function startOf(property: i32): usize {
  return load<usize>(placeOf(property), 4)
}

export function lengthOf(property: i32): usize {
  return load<usize>(placeOf(property), 8) - startOf(property)
}

export function numberOf(property: i32): i64 {
  return readDecimal(startOf(property), lengthOf(property))
}

/** Like Java's `parseBoolean`. */
export function isTrue(at: usize, length: usize): bool {
  return length === 4 && (load<u32>(at) | LOWER_CASE) === TRUE
}

function placeOf(property: i32): usize {
  return state + PROPERTIES + property * PROPERTY_BYTES
}

/** Adds fields to a scanned request. */
import { findName } from '../../../../engine/simd/assembly/names.ts'
import { NAME_FIRST_VALUE } from '../../../../engine/simd/name-table-memory.ts'
import {
  FIELD_BYTES,
  FIELD_COUNT_MAX,
  LONG_NAMES,
  NAME_AT,
  NAME_LENGTH,
  NUMBERS_BYTES,
  REQUEST_FIELD_COUNT,
  REQUEST_FIELDS,
  REQUEST_NUMBERS,
  VALUE_AT,
  VALUE_LENGTH,
} from '../scanned-request.ts'

const LOWER_A: u32 = 0x61
const UNKNOWN = -1

let longNames: usize = 0

export function placeNames(table: usize): void {
  longNames = table
}

export function clearFields(request: usize): void {
  store<i32>(request, 0, REQUEST_FIELD_COUNT)
  for (let at = 0; at < NUMBERS_BYTES; at += 16) {
    v128.store(request + at, i32x4.splat(0), REQUEST_NUMBERS)
  }
}

/**
 * Of several fields with one name the last one counts. Java's binary header has every field of a
 * signed request twice.
 * @returns false for too many fields
 */
export function addField(
  request: usize,
  name: usize,
  nameEnd: usize,
  value: usize,
  valueEnd: usize,
): bool {
  const letter = <u32>load<u8>(name) - LOWER_A
  const isShort = nameEnd - name === 1 && letter < <u32>LONG_NAMES
  const known = isShort ? <i32>letter : findLongName(name, nameEnd)
  let number = known === UNKNOWN ? 0 : <i32>load<u8>(request + known, REQUEST_NUMBERS)
  if (number === 0) {
    number = load<i32>(request, REQUEST_FIELD_COUNT) + 1
    if (number > FIELD_COUNT_MAX) return false
    store<i32>(request, number, REQUEST_FIELD_COUNT)
    if (known !== UNKNOWN) store<u8>(request + known, number, REQUEST_NUMBERS)
  }
  const field = request + REQUEST_FIELDS + number * FIELD_BYTES
  store<usize>(field, name, NAME_AT)
  store<usize>(field, nameEnd - name, NAME_LENGTH)
  store<usize>(field, value, VALUE_AT)
  store<usize>(field, valueEnd - value, VALUE_LENGTH)
  return true
}

function findLongName(name: usize, end: usize): i32 {
  const entry = findName(longNames, name, end - name)
  return entry === 0 ? UNKNOWN : load<i32>(entry, NAME_FIRST_VALUE)
}

/** What clients sign before the body: all other values in the order of their names. */
import { copy } from '../../../../../engine/simd/assembly/bytes.ts'
import {
  FIELD_BYTES,
  FIELD_SIGNATURE,
  NAME_AT,
  NAME_LENGTH,
  REQUEST_FIELD_COUNT,
  REQUEST_FIELDS,
  REQUEST_NUMBERS,
  VALUE_AT,
  VALUE_LENGTH,
} from '../../../../protocol/scanner/scanned-request.ts'

const POSITION_BYTES: usize = 4

/**
 * @param order room for the position of each field
 * @returns the end of the values; 0 for a name that is not ASCII
 */
export function writeSignedValues(to: usize, request: usize, order: usize): usize {
  const fields = request + REQUEST_FIELDS
  const signature = <i32>load<u8>(request + FIELD_SIGNATURE, REQUEST_NUMBERS)
  let orderEnd = order
  // An insertion sort: most clients send most fields in order.
  for (let number = 1; number <= load<i32>(request, REQUEST_FIELD_COUNT); number += 1) {
    if (number === signature) continue
    const field = fields + number * FIELD_BYTES
    if (!hasAsciiName(field)) return 0
    let place = orderEnd
    for (; place > order; place -= POSITION_BYTES) {
      const before = load<usize>(place - POSITION_BYTES)
      const difference = compareNames(before, field)
      // Of several fields with one name the last one counts.
      if (difference === 0) store<usize>(before, 0, VALUE_LENGTH)
      if (difference <= 0) break
      store<usize>(place, before)
    }
    store<usize>(place, field)
    orderEnd += POSITION_BYTES
  }
  for (; order < orderEnd; order += POSITION_BYTES) {
    const field = load<usize>(order)
    to = inline.always(copy(to, load<usize>(field, VALUE_AT), load<usize>(field, VALUE_LENGTH)))
  }
  return to
}

/** Java orders by UTF-16, which beyond ASCII is not the order of the bytes. */
function hasAsciiName(field: usize): bool {
  let at = load<usize>(field, NAME_AT)
  const end = at + load<usize>(field, NAME_LENGTH)
  while (at < end && load<i8>(at) >= 0) at += 1
  return at === end
}

function compareNames(left: usize, right: usize): i32 {
  const leftLength = load<i32>(left, NAME_LENGTH)
  const rightLength = load<i32>(right, NAME_LENGTH)
  const leftName = load<usize>(left, NAME_AT)
  const rightName = load<usize>(right, NAME_AT)
  for (let at = 0; at < min(leftLength, rightLength); at += 1) {
    const difference = <i32>load<u8>(leftName + at) - <i32>load<u8>(rightName + at)
    if (difference !== 0) return difference
  }
  return leftLength - rightLength
}

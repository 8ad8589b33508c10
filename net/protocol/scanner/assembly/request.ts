/** The known fields of a scanned request, for the modules that work on one. */
import { readDecimal } from '../../../../engine/simd/assembly/bytes.ts'
import {
  FIELD_BYTES,
  REQUEST_FIELDS,
  REQUEST_NUMBERS,
  VALUE_AT,
  VALUE_LENGTH,
} from '../scanned-request.ts'

export function hasField(request: usize, known: i32): bool {
  return load<u8>(request + known, REQUEST_NUMBERS) !== 0
}

export function valueAt(request: usize, known: i32): usize {
  return load<usize>(inline.always(fieldOf(request, known)), VALUE_AT)
}

/** 0 for a missing field. */
export function valueLength(request: usize, known: i32): usize {
  return load<usize>(inline.always(fieldOf(request, known)), VALUE_LENGTH)
}

/** `NO_NUMBER` for a missing field, and for any other value. */
export function numberIn(request: usize, known: i32): i64 {
  const field = inline.always(fieldOf(request, known))
  return inline.always(readDecimal(load<usize>(field, VALUE_AT), load<usize>(field, VALUE_LENGTH)))
}

function fieldOf(request: usize, known: i32): usize {
  return request + REQUEST_FIELDS + <usize>load<u8>(request + known, REQUEST_NUMBERS) * FIELD_BYTES
}

/** The shared memory of fast-memory.ts. */
import { copy } from '../../../../../engine/simd/assembly/bytes.ts'
import {
  CALL_STOP,
  CALL_WANTED_AT,
  CALL_WANTED_LENGTH,
  CALL_WANTED_NUMBER,
  TEXT_BYTES,
  TEXTS,
} from '../fast-memory.ts'

export let state: usize = 0

export function placeState(at: usize): void {
  state = at
}

/** Ends the call for another reason than `STOP_END`. @returns false */
export function stop(reason: i32): bool {
  store<i32>(state, reason, CALL_STOP)
  return false
}

/** Ends the call because a queue or a hook is unknown. @returns false */
export function want(reason: i32, name: usize, length: usize, number: i32): bool {
  store<usize>(state, name, CALL_WANTED_AT)
  store<usize>(state, length, CALL_WANTED_LENGTH)
  store<i32>(state, number, CALL_WANTED_NUMBER)
  return stop(reason)
}

export function textAt(text: i32): usize {
  return load<usize>(state + text * TEXT_BYTES, TEXTS)
}

export function textLength(text: i32): usize {
  return load<usize>(state + text * TEXT_BYTES + 4, TEXTS)
}

/** Writes one of the constant texts. @returns its end */
export function writeText(to: usize, text: i32): usize {
  return inline.always(copy(to, inline.always(textAt(text)), inline.always(textLength(text))))
}

/** Adds to a count. */
export function add(at: usize, value: i32): void {
  store<i32>(at, load<i32>(at) + value)
}

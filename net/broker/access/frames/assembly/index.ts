/** Checks the permissions and signatures of scanned requests. */
import { I32_BYTES } from '../../../../../engine/base/units.ts'
import { writeBase64 } from '../../../../../engine/simd/assembly/base64.ts'
import { copy } from '../../../../../engine/simd/assembly/bytes.ts'
import { findName } from '../../../../../engine/simd/assembly/names.ts'
import { hasField, valueAt, valueLength } from '../../../../protocol/scanner/assembly/request.ts'
import {
  FIELD_ACCESS_KEY,
  FIELD_CONSUMER_GROUP,
  FIELD_SIGNATURE,
  FIELD_TOPIC,
  FIELD_UNSIGNED_BEFORE,
  LONG_NAMES,
  REQUEST_BODY,
  REQUEST_BYTES,
  REQUEST_CODE,
  REQUEST_FRAME_END,
} from '../../../../protocol/scanner/scanned-request.ts'
import {
  GUARD_ADDRESS,
  GUARD_ADDRESS_BYTES,
  GUARD_BASE64,
  GUARD_ORDER,
  GUARD_SUBJECT,
  GUARD_UNKNOWN_BYTES,
  SUBJECT_BYTES_MAX,
} from '../guard-memory.ts'
import {
  addText,
  beginTexts,
  HASH_BYTES,
  hashAt,
  hashTexts,
  placeHashes,
  textAt,
  writeState,
} from './hashes.ts'
import { writeSignedValues } from './signed-text.ts'

export { writeState }

/** Of a hash in Base64. */
const SIGNATURE_BYTES: usize = 28

let guard: usize = 0
let permitted: usize = 0

/** @param permittedAt the table of subjects that have the permission */
export function place(guardAt: usize, permittedAt: usize, isHashDirect: bool): void {
  guard = guardAt
  permitted = permittedAt
  placeHashes(guardAt, isHashDirect)
}

/** @returns how many of the first `count` requests pass, up to the first one that does not */
export function checkRequests(requests: usize, count: i32): i32 {
  store<i32>(guard, 0, GUARD_UNKNOWN_BYTES)
  beginTexts(count)
  let lane = 0
  while (lane < count && prepare(requests + lane * REQUEST_BYTES, lane)) lane += 1
  hashTexts()
  let passed = 0
  while (passed < lane && hasSignature(requests + passed * REQUEST_BYTES, passed)) passed += 1
  return passed
}

/** @returns false when the request is unusual, or its permission is not known */
function prepare(request: usize, lane: i32): bool {
  if (valueLength(request, FIELD_SIGNATURE) !== SIGNATURE_BYTES) return false
  // Whether it is signed depends on the client's version.
  if (hasField(request, FIELD_UNSIGNED_BEFORE)) return false
  const entry = findSubject(request)
  if (entry === 0) return false
  const valuesEnd = writeSignedValues(textAt(lane), request, guard + GUARD_ORDER)
  if (valuesEnd === 0) return false
  const body = load<usize>(request, REQUEST_BODY)
  addText(lane, entry, valuesEnd, body, load<usize>(request, REQUEST_FRAME_END))
  return true
}

/** The entry of a request's subject among the permitted ones; 0 for none. */
function findSubject(request: usize): usize {
  const subject = guard + GUARD_SUBJECT
  store<i32>(subject, load<i32>(request, REQUEST_CODE))
  const addressBytes = load<usize>(guard, GUARD_ADDRESS_BYTES)
  let end = addPart(subject + I32_BYTES, guard + GUARD_ADDRESS, addressBytes)
  end = addValue(end, request, FIELD_ACCESS_KEY)
  end = addValue(end, request, FIELD_TOPIC)
  end = addValue(end, request, LONG_NAMES + FIELD_TOPIC)
  end = addValue(end, request, FIELD_CONSUMER_GROUP)
  if (end - subject > <usize>SUBJECT_BYTES_MAX) return 0
  const entry = findName(permitted, subject, end - subject)
  if (entry === 0) store<usize>(guard, end - subject, GUARD_UNKNOWN_BYTES)
  return entry
}

function addValue(to: usize, request: usize, known: i32): usize {
  return addPart(to, valueAt(request, known), valueLength(request, known))
}

/** @returns the end of the part, which is only written when the subject has room for it */
function addPart(to: usize, from: usize, length: usize): usize {
  const end = to + I32_BYTES + length
  if (end > guard + GUARD_SUBJECT + SUBJECT_BYTES_MAX) return end
  store<usize>(to, length)
  return copy(to + I32_BYTES, from, length)
}

/** Takes the same time wherever a signature is wrong. */
function hasSignature(request: usize, lane: i32): bool {
  const expected = guard + GUARD_BASE64
  writeBase64(expected, hashAt(lane), hashAt(lane) + HASH_BYTES, false)
  const given = valueAt(request, FIELD_SIGNATURE)
  const start = v128.xor(v128.load(expected), v128.load(given))
  const end = v128.xor(v128.load(expected, 12), v128.load(given, 12))
  return !v128.any_true(v128.or(start, end))
}

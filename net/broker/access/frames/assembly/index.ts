/** Checks the permissions and signatures of scanned requests. */
import { I32_BYTES } from '../../../../../engine/base/units.ts'
import { writeBase64 } from '../../../../../engine/simd/assembly/base64.ts'
import { copy } from '../../../../../engine/simd/assembly/bytes.ts'
import { findName } from '../../../../../engine/simd/assembly/names.ts'
import { NAME_SECOND_VALUE } from '../../../../../engine/simd/name-table-memory.ts'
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
  REQUEST_KEY,
} from '../../../../protocol/scanner/scanned-request.ts'
import {
  GUARD_BASE64,
  GUARD_KEY,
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
let table: usize = 0

/** @param tableAt has the permitted subjects, or in a network thread the names of users */
export function place(guardAt: usize, tableAt: usize, isHashDirect: bool): void {
  guard = guardAt
  table = tableAt
  placeHashes(guardAt, isHashDirect)
}

/**
 * @param host of their sender, with its port
 * @returns how many of the first `count` requests pass, up to the first one that does not
 */
export function checkRequests(requests: usize, count: i32, host: usize, hostBytes: usize): i32 {
  store<i32>(guard, 0, GUARD_UNKNOWN_BYTES)
  beginTexts(count)
  // A bit for each lane whose signature a network thread has verified with the present key.
  let verified = 0
  let lane = 0
  for (; lane < count; lane += 1) {
    const request = requests + lane * REQUEST_BYTES
    const entry = findSubject(request, host, hostBytes - I32_BYTES)
    if (entry === 0) break
    const key = load<i32>(entry, NAME_SECOND_VALUE)
    store<i32>(guard, key, GUARD_KEY)
    if (load<i32>(request, REQUEST_KEY) === key) verified |= 1 << lane
    else if (!addSignedText(request, lane, entry)) break
  }
  hashTexts()
  for (let passed = 0; passed < lane; passed += 1) {
    if ((verified & (1 << passed)) !== 0) continue
    if (!hasSignature(requests + passed * REQUEST_BYTES, passed)) return passed
  }
  return lane
}

/** Notes in a request the key of its user, if that has signed it. */
export function verifySignature(request: usize): void {
  const user = valueAt(request, FIELD_ACCESS_KEY)
  const entry = findName(table, user, valueLength(request, FIELD_ACCESS_KEY))
  beginTexts(1)
  if (entry === 0 || !addSignedText(request, 0, entry)) return
  hashTexts()
  if (hasSignature(request, 0))
    store<i32>(request, load<i32>(entry, NAME_SECOND_VALUE), REQUEST_KEY)
}

/** @returns false when the request is unusual */
function addSignedText(request: usize, lane: i32, entry: usize): bool {
  if (valueLength(request, FIELD_SIGNATURE) !== SIGNATURE_BYTES) return false
  // Whether it is signed depends on the client's version.
  if (hasField(request, FIELD_UNSIGNED_BEFORE)) return false
  const valuesEnd = writeSignedValues(textAt(lane), request, guard + GUARD_ORDER)
  if (valuesEnd === 0) return false
  const body = load<usize>(request, REQUEST_BODY)
  addText(lane, entry, valuesEnd, body, load<usize>(request, REQUEST_FRAME_END))
  return true
}

/** The entry of a request's subject among the permitted ones; 0 for none. */
function findSubject(request: usize, address: usize, addressBytes: usize): usize {
  if (!hasField(request, FIELD_SIGNATURE)) return 0
  const subject = guard + GUARD_SUBJECT
  store<i32>(subject, load<i32>(request, REQUEST_CODE))
  let end = addPart(subject + I32_BYTES, address, addressBytes)
  end = addValue(end, request, FIELD_ACCESS_KEY)
  end = addValue(end, request, FIELD_TOPIC)
  end = addValue(end, request, LONG_NAMES + FIELD_TOPIC)
  end = addValue(end, request, FIELD_CONSUMER_GROUP)
  if (end - subject > <usize>SUBJECT_BYTES_MAX) return 0
  const entry = findName(table, subject, end - subject)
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

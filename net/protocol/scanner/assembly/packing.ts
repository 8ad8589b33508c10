/**
 * The scans that follow the input of a network thread, in the order of their frames:
 *
 *     | input | place of a frame | length | request up to its last field | texts | place … |
 *
 * A place is counted from the start of the input, names and values from that of their request.
 * Both directions overrun.
 */
import { copy } from '../../../../engine/simd/assembly/bytes.ts'
import {
  FIELD_BYTES,
  NAME_AT,
  REQUEST_FIELD_COUNT,
  REQUEST_FIELDS,
  REQUEST_TEXTS,
  REQUEST_TEXTS_BYTES,
  VALUE_AT,
} from '../scanned-request.ts'

const PLACE_AT = 0
const LENGTH_AT = 4
const REQUEST_AT = 8

let input: usize = 0
let first: usize = 0
let end: usize = 0
/** Frames are mostly asked for in their order. */
let current: usize = 0

/** Writes the scan of a frame. @returns its end */
export function pack(request: usize, place: usize, to: usize): usize {
  const texts = copyFields(to + REQUEST_AT, request, -request)
  const textsEnd = copy(texts, request + REQUEST_TEXTS, load<usize>(request, REQUEST_TEXTS_BYTES))
  store<usize>(to, place, PLACE_AT)
  store<usize>(to, textsEnd - to, LENGTH_AT)
  return textsEnd
}

/** Until the next call, the frames in `[inputAt, scans)` may have a scan in `[scans, scansEnd)`. */
export function offerScans(inputAt: usize, scans: usize, scansEnd: usize): void {
  input = inputAt
  first = scans
  end = scansEnd
  current = scans
}

/** Leaves the positions in the frame to the caller. @returns false without a scan of this frame */
export function unpack(frame: usize, request: usize): bool {
  if (frame < input || frame >= first) return false
  const place = frame - input
  if (current === end || load<usize>(current, PLACE_AT) > place) current = first
  while (current < end && load<usize>(current, PLACE_AT) < place) {
    current += load<usize>(current, LENGTH_AT)
  }
  if (current === end || load<usize>(current, PLACE_AT) !== place) return false
  const packed = current + REQUEST_AT
  const texts = packed + (copyFields(request, packed, request) - request)
  copy(request + REQUEST_TEXTS, texts, load<usize>(packed, REQUEST_TEXTS_BYTES))
  return true
}

/** @returns the end of the copy, in which `shift` is added to the positions of all fields */
function copyFields(to: usize, from: usize, shift: usize): usize {
  const headBytes = REQUEST_FIELDS + FIELD_BYTES
  const copyEnd = copy(to, from, headBytes + load<usize>(from, REQUEST_FIELD_COUNT) * FIELD_BYTES)
  for (let field = to + headBytes; field < copyEnd; field += FIELD_BYTES) {
    store<usize>(field, load<usize>(field, NAME_AT) + shift, NAME_AT)
    store<usize>(field, load<usize>(field, VALUE_AT) + shift, VALUE_AT)
  }
  return copyEnd
}

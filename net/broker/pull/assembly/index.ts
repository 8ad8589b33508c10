/** Reads the numbers of a pull, and finds its names among those of earlier pulls. */
import { I32_BYTES } from '../../../../engine/base/units.ts'
import { copy, isInt32, NO_NUMBER } from '../../../../engine/simd/assembly/bytes.ts'
import { findName } from '../../../../engine/simd/assembly/names.ts'
import { NAME_FIRST_VALUE } from '../../../../engine/simd/name-table-memory.ts'
import {
  hasField,
  numberIn,
  valueAt,
  valueLength,
} from '../../../protocol/scanner/assembly/request.ts'
import {
  FIELD_COMMIT_OFFSET,
  FIELD_CONSUMER_GROUP,
  FIELD_EXPRESSION,
  FIELD_EXPRESSION_TYPE,
  FIELD_LITE_TOPIC,
  FIELD_MAX_BYTES,
  FIELD_MAX_MESSAGES,
  FIELD_PROXIED_CLIENT,
  FIELD_QUEUE_ID,
  FIELD_QUEUE_OFFSET,
  FIELD_REQUEST_SOURCE,
  FIELD_SUB_VERSION,
  FIELD_SUSPEND_TIMEOUT,
  FIELD_SYS_FLAG,
  FIELD_TOPIC,
  LONG_NAMES,
  REQUEST_CODE,
  REQUEST_FLAG,
} from '../../../protocol/scanner/scanned-request.ts'
import { FLAG_RESPONSE } from '../../../remoting/frame-offsets.ts'
import {
  CODE_LITE_PULL,
  CODE_PULL,
  MAX_MSG_BYTES_UNSET,
  NAMES_BYTES_MAX,
  PULL_BYTES_MAX,
  PULL_COMMIT_OFFSET,
  PULL_MESSAGE_COUNT_MAX,
  PULL_NAMES,
  PULL_NAMES_BYTES,
  PULL_QUEUE_ID,
  PULL_QUEUE_OFFSET,
  PULL_SUB_VERSION,
  PULL_SUSPEND_TIMEOUT,
  PULL_SYS_FLAG,
  SCAN_DECLINED,
  SCAN_NEW_NAMES,
} from '../pull-memory.ts'
import { scanRequest } from './others.ts'

let pull: usize = 0
let request: usize = 0
let known: usize = 0

/** @param knownAt the table of names, with their number as the first value */
export function place(pullAt: usize, requestAt: usize, knownAt: usize): void {
  pull = pullAt
  request = requestAt
  known = knownAt
}

/** Reads the frame at `at`. @returns the number of its names, or a `SCAN_…` */
export function scanPull(at: usize, end: usize): i32 {
  if (!scanRequest(at, end, request) || !isUsualPull() || !takeNumbers()) return SCAN_DECLINED
  const names = pull + PULL_NAMES
  let namesEnd = addName(names, FIELD_CONSUMER_GROUP)
  namesEnd = addName(namesEnd, LONG_NAMES + FIELD_TOPIC)
  namesEnd = addName(namesEnd, FIELD_EXPRESSION_TYPE)
  namesEnd = addName(namesEnd, FIELD_EXPRESSION)
  if (namesEnd - names > <usize>NAMES_BYTES_MAX) return SCAN_DECLINED
  store<usize>(pull, namesEnd - names, PULL_NAMES_BYTES)
  const entry = findName(known, names, namesEnd - names)
  return entry === 0 ? SCAN_NEW_NAMES : load<i32>(entry, NAME_FIRST_VALUE)
}

function isUsualPull(): bool {
  const code = load<i32>(request, REQUEST_CODE)
  if (code !== CODE_PULL && code !== CODE_LITE_PULL) return false
  if ((load<i32>(request, REQUEST_FLAG) & FLAG_RESPONSE) !== 0) return false
  if (hasField(request, FIELD_LITE_TOPIC) || hasField(request, FIELD_PROXIED_CLIENT)) return false
  const hasSource = hasField(request, FIELD_REQUEST_SOURCE)
  if (hasSource && !isInt32(numberIn(request, FIELD_REQUEST_SOURCE))) return false
  return hasField(request, FIELD_CONSUMER_GROUP) && hasField(request, LONG_NAMES + FIELD_TOPIC)
}

function takeNumbers(): bool {
  store<i32>(pull, MAX_MSG_BYTES_UNSET, PULL_BYTES_MAX)
  return (
    takeLong(FIELD_QUEUE_OFFSET, PULL_QUEUE_OFFSET) &&
    takeLong(FIELD_COMMIT_OFFSET, PULL_COMMIT_OFFSET) &&
    takeLong(FIELD_SUSPEND_TIMEOUT, PULL_SUSPEND_TIMEOUT) &&
    takeLong(FIELD_SUB_VERSION, PULL_SUB_VERSION) &&
    takeInt(LONG_NAMES + FIELD_QUEUE_ID, PULL_QUEUE_ID) &&
    takeInt(FIELD_MAX_MESSAGES, PULL_MESSAGE_COUNT_MAX) &&
    takeInt(LONG_NAMES + FIELD_SYS_FLAG, PULL_SYS_FLAG) &&
    (!hasField(request, FIELD_MAX_BYTES) || takeInt(FIELD_MAX_BYTES, PULL_BYTES_MAX))
  )
}

function takeLong(field: i32, at: i32): bool {
  const value = numberIn(request, field)
  store<f64>(pull + at, <f64>value)
  return value !== NO_NUMBER
}

function takeInt(field: i32, at: i32): bool {
  const value = numberIn(request, field)
  store<i32>(pull + at, <i32>value)
  return isInt32(value)
}

/** @returns the end of the name, which is only written when there is room for it */
function addName(to: usize, field: i32): usize {
  const length = valueLength(request, field)
  const end = to + I32_BYTES + length
  if (end > pull + PULL_NAMES + NAMES_BYTES_MAX) return end
  store<usize>(to, length)
  return copy(to + I32_BYTES, valueAt(request, field), length)
}

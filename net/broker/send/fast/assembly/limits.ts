/** The rate limits of the send that is being stored, see fast-limits.ts. */
import { findName, itemOf } from '../../../../../engine/simd/assembly/names.ts'
import { hasField, valueAt, valueLength } from '../../../../protocol/scanner/assembly/request.ts'
import {
  FIELD_ACCESS_KEY,
  FIELD_GROUP,
  FIELD_TOPIC,
} from '../../../../protocol/scanner/scanned-request.ts'
import {
  LIMITED_GROUP,
  LIMITED_NAMES,
  LIMITED_TOPIC,
  LIMITED_USER,
  METER_BYTES_MAX,
  METER_MESSAGES_MAX,
  METER_NEXT_USED,
  METER_USED_BYTES,
  METER_USED_MESSAGES,
  USED_METERS,
} from '../fast-memory.ts'
import { add, state } from './state.ts'

export let isLimited: bool = false
/** 0 without such a limit. */
let topicMeter: usize = 0
let groupMeter: usize = 0
let userMeter: usize = 0

/** @returns false when one of its limits is used up */
export function findLimits(request: usize, names: i32): bool {
  const table = load<usize>(state, LIMITED_NAMES)
  isLimited = false
  if (table === 0) return true
  topicMeter = meterOf(table, request, names + FIELD_TOPIC, LIMITED_TOPIC)
  groupMeter = meterOf(table, request, names + FIELD_GROUP, LIMITED_GROUP)
  userMeter = meterOf(table, request, FIELD_ACCESS_KEY, LIMITED_USER)
  isLimited = (topicMeter | groupMeter | userMeter) !== 0
  return canAllPay(1, 1)
}

/** Pays from all its meters, or from none. */
export function pay(messageCount: i32, byteCount: i32): bool {
  if (!canAllPay(messageCount, byteCount)) return false
  use(topicMeter, messageCount, byteCount)
  use(groupMeter, messageCount, byteCount)
  use(userMeter, messageCount, byteCount)
  return true
}

function meterOf(table: usize, request: usize, known: i32, kind: i32): usize {
  if (!hasField(request, known)) return 0
  const entry = findName(table, valueAt(request, known), valueLength(request, known))
  const meter = entry === 0 ? -1 : itemOf(entry, kind)
  return meter === -1 ? 0 : <usize>meter
}

function canAllPay(messageCount: i32, byteCount: i32): bool {
  return (
    canPay(topicMeter, messageCount, byteCount) &&
    canPay(groupMeter, messageCount, byteCount) &&
    canPay(userMeter, messageCount, byteCount)
  )
}

function canPay(meter: usize, messageCount: i32, byteCount: i32): bool {
  if (meter === 0) return true
  const messages = <f64>(load<i32>(meter, METER_USED_MESSAGES) + messageCount)
  const bytes = <f64>(load<i32>(meter, METER_USED_BYTES) + byteCount)
  return (
    messages <= load<f64>(meter, METER_MESSAGES_MAX) && bytes <= load<f64>(meter, METER_BYTES_MAX)
  )
}

function use(meter: usize, messageCount: i32, byteCount: i32): void {
  if (meter === 0) return
  if (load<i32>(meter, METER_USED_MESSAGES) === 0) {
    store<usize>(meter, load<usize>(state, USED_METERS), METER_NEXT_USED)
    store<usize>(state, meter, USED_METERS)
  }
  add(meter + METER_USED_MESSAGES, messageCount)
  add(meter + METER_USED_BYTES, byteCount)
}

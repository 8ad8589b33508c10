/**
 * Stores the sends of one received stretch of bytes: each request becomes records in the staging
 * buffer and a response, without a step in JavaScript. A request that is unusual or invalid ends
 * the call and leaves no trace, so that the slow path can decide.
 *
 * Of a frame, only the scanner and the copies and checksums of its body read anything, all exactly.
 */
import { isInt32, NO_NUMBER } from '../../../../../engine/simd/assembly/bytes.ts'
import { itemOf } from '../../../../../engine/simd/assembly/names.ts'
import {
  hasField,
  numberIn,
  valueAt,
  valueLength,
} from '../../../../protocol/scanner/assembly/request.ts'
import {
  FIELD_ACCESS_KEY,
  FIELD_DECISION,
  FIELD_GROUP,
  FIELD_HALF_PHYSICAL_OFFSET,
  FIELD_HALF_QUEUE_OFFSET,
  FIELD_MESSAGE_ID,
  LONG_NAMES,
  REQUEST_BODY,
  REQUEST_BODY_CRC,
  REQUEST_BYTES,
  REQUEST_CODE,
  REQUEST_COUNT,
  REQUEST_FLAG,
  REQUEST_FRAME_END,
} from '../../../../protocol/scanner/scanned-request.ts'
import { FLAG_ONEWAY, FLAG_RESPONSE } from '../../../../remoting/frame-offsets.ts'
import {
  CALL_BODY_BYTES_MAX,
  CALL_MAY_WAIT,
  CALL_SEND_COUNT,
  CALL_STOP,
  CALL_WAITS,
  CODE_END_TRANSACTION,
  CODE_SEND,
  CODE_SEND_BATCH,
  CODE_SEND_LONG_NAMES,
  HOOK_NONE,
  HOOK_QUEUES,
  STOP_END,
  STOP_FULL,
  STOP_UNKNOWN_HOOK,
} from '../fast-memory.ts'
import { chooseHook, hook } from './hooks.ts'
import { checkRequests, endTransaction, scanRequest } from './others.ts'
import { placeProperties } from './properties.ts'
import { openQueue, releaseTouches } from './queues.ts'
import { storeBatch, storeMessage } from './records.ts'
import { commitResponse, openResponse } from './response.ts'
import { asksToWait, isBatch, queueId, readSend, setSender, topic, wantQueue } from './send.ts'
import { placeState, state, stop, want } from './state.ts'

let requests: usize = 0
let topics: usize = 0
let isGuarded: bool = false

/** Sets the positions of the memory's parts, and whether access is controlled. */
export function place(
  stateAt: usize,
  requestsAt: usize,
  topicsAt: usize,
  propertyNames: usize,
  isAccessControlled: bool,
): void {
  placeState(stateAt)
  placeProperties(propertyNames)
  requests = requestsAt
  topics = topicsAt
  isGuarded = isAccessControlled
}

/** Begins a call, which may take the requests of several connections. */
export function beginCall(): void {
  // The four counts.
  v128.store(state, i32x4.splat(0), CALL_SEND_COUNT)
}

export function endCall(): void {
  releaseTouches()
}

/**
 * @param host of their sender, as records store it
 * @returns the start of the first frame in `[at, end)` that it has not taken
 */
export function takeRequests(at: usize, end: usize, host: usize, hostBytes: usize): usize {
  setSender(host, hostBytes)
  store<i32>(state, STOP_END, CALL_STOP)
  const groupSize = isGuarded ? REQUEST_COUNT : 1
  for (let taken = groupSize; taken === groupSize;) {
    let count = scanGroup(at, end, groupSize)
    if (isGuarded && count > 0) count = checkRequests(requests, count, host, hostBytes)
    for (taken = 0; taken < count && take(requests + taken * REQUEST_BYTES); taken += 1) {
      at = load<usize>(requests + taken * REQUEST_BYTES, REQUEST_FRAME_END)
    }
  }
  return at
}

/** @returns the number of requests for the fast path at the start of `[at, end)` */
function scanGroup(at: usize, end: usize, countMax: i32): i32 {
  for (let count = 0; count < countMax; count += 1) {
    const request = requests + count * REQUEST_BYTES
    if (!scanRequest(at, end, request) || !isForFastPath(request)) return count
    at = load<usize>(request, REQUEST_FRAME_END)
  }
  return countMax
}

function isForFastPath(request: usize): bool {
  if ((load<i32>(request, REQUEST_FLAG) & FLAG_RESPONSE) !== 0) return false
  const code = load<i32>(request, REQUEST_CODE)
  const isSend = code === CODE_SEND || code === CODE_SEND_BATCH || code === CODE_SEND_LONG_NAMES
  return isSend || code === CODE_END_TRANSACTION
}

function take(request: usize): bool {
  const isEnd = load<i32>(request, REQUEST_CODE) === CODE_END_TRANSACTION
  return isEnd ? takeEnd(request) : takeSend(request)
}

function takeSend(request: usize): bool {
  const body = load<usize>(request, REQUEST_BODY)
  const end = load<usize>(request, REQUEST_FRAME_END)
  if (end - body > load<usize>(state, CALL_BODY_BYTES_MAX)) return false
  if (!readSend(request, topics) || !chooseHook()) return false
  const queue =
    hook === HOOK_NONE ? itemOf(topic, queueId) : load<i32>(state + (hook << 2), HOOK_QUEUES)
  if (queue < 0)
    return hook === HOOK_NONE ? wantQueue(queueId) : want(STOP_UNKNOWN_HOOK, 0, 0, hook)

  const isOneway = (load<i32>(request, REQUEST_FLAG) & FLAG_ONEWAY) !== 0
  const waits = <i32>(load<i32>(state, CALL_MAY_WAIT) !== 0 && asksToWait && !isOneway)
  if (load<i32>(state, CALL_SEND_COUNT) === 0) store<i32>(state, waits, CALL_WAITS)
  if (load<i32>(state, CALL_WAITS) !== waits) return stop(STOP_FULL)
  if (!openQueue(queue) || !openResponse(request)) return stop(STOP_FULL)
  const bodyCrc = load<i32>(request, REQUEST_BODY_CRC)
  if (!(isBatch ? storeBatch(body, end) : storeMessage(body, end, bodyCrc))) return false
  if (!isOneway) commitResponse(request)
  return true
}

function takeEnd(request: usize): bool {
  const queueOffset = numberIn(request, FIELD_HALF_QUEUE_OFFSET)
  const physicalOffset = numberIn(request, FIELD_HALF_PHYSICAL_OFFSET)
  const decision = numberIn(request, FIELD_DECISION)
  if (queueOffset === NO_NUMBER || physicalOffset === NO_NUMBER || !isInt32(decision)) return false
  if (!hasField(request, FIELD_MESSAGE_ID)) return false
  return endTransaction(
    request,
    <f64>queueOffset,
    <f64>physicalOffset,
    <i32>decision,
    valueAt(request, LONG_NAMES + FIELD_GROUP),
    valueLength(request, LONG_NAMES + FIELD_GROUP),
    valueAt(request, FIELD_ACCESS_KEY),
    valueLength(request, FIELD_ACCESS_KEY),
  )
}

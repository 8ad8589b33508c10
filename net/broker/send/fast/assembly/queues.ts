/** Assigns queue offsets, and reports what each queue got. */
import {
  CALL_MESSAGE_COUNT,
  CALL_NOTE_COUNT,
  CALL_SEND_COUNT,
  CALL_TOUCH_COUNT,
  HOOK_NONE,
  NOTE_BYTES,
  NOTE_COUNT_MAX,
  NOTE_HOOK,
  NOTE_NAME_AT,
  NOTE_NAME_LENGTH,
  NOTE_QUEUE,
  NOTE_QUEUE_OFFSET,
  NOTE_RECORD_AT,
  NOTE_RECORD_BYTES,
  NOTE_TIME,
  NOTES,
  QUEUE_BYTES,
  QUEUE_IS_FOLLOWED,
  QUEUE_NEXT_OFFSET,
  QUEUE_TOUCH,
  QUEUES,
  TOUCH_BYTE_COUNT,
  TOUCH_BYTES,
  TOUCH_COUNT_MAX,
  TOUCH_MESSAGE_COUNT,
  TOUCH_NEXT_OFFSET,
  TOUCH_QUEUE,
  TOUCH_RECORD_END,
  TOUCH_SEND_COUNT,
  TOUCHES,
} from '../fast-memory.ts'
import { hook, nameAt, nameLength, timeMs } from './hooks.ts'
import { add, state } from './state.ts'

/** Of the send that is being stored: its queue, the queue's next offset, and its notes so far. */
let number: i32 = 0
let queue: usize = 0
export let firstOffset: i64 = 0
let noteCount: i32 = 0

/** Begins a send. @returns false when the call has no room for another queue */
export function openQueue(itsNumber: i32): bool {
  number = itsNumber
  queue = queueAt(number)
  firstOffset = <i64>load<f64>(queue, QUEUE_NEXT_OFFSET)
  noteCount = load<i32>(state, CALL_NOTE_COUNT)
  return load<i32>(state, CALL_TOUCH_COUNT) < TOUCH_COUNT_MAX
}

/** Notes a message of the send, if anybody needs that. @returns false when there is no room */
export function note(record: usize, end: usize, offset: i64): bool {
  if (hook === HOOK_NONE && load<i32>(queue, QUEUE_IS_FOLLOWED) === 0) return true
  if (noteCount === NOTE_COUNT_MAX) return false
  const at = state + NOTES + noteCount * NOTE_BYTES
  noteCount += 1
  store<i32>(at, number, NOTE_QUEUE)
  store<i32>(at, hook, NOTE_HOOK)
  store<f64>(at, <f64>offset, NOTE_QUEUE_OFFSET)
  store<usize>(at, record, NOTE_RECORD_AT)
  store<usize>(at, end - record, NOTE_RECORD_BYTES)
  store<usize>(at, nameAt, NOTE_NAME_AT)
  store<usize>(at, nameLength, NOTE_NAME_LENGTH)
  store<f64>(at, <f64>timeMs, NOTE_TIME)
  return true
}

/** Ends a send whose records are `[start, end)`. Until then, nothing of it counts. */
export function commitQueue(messageCount: i32, start: usize, end: usize): void {
  let touch = load<usize>(queue, QUEUE_TOUCH)
  if (touch === 0) {
    touch = touchAt(load<i32>(state, CALL_TOUCH_COUNT))
    add(state + CALL_TOUCH_COUNT, 1)
    store<usize>(queue, touch, QUEUE_TOUCH)
    v128.store(touch, i32x4.splat(0))
    store<i32>(touch, number, TOUCH_QUEUE)
  }
  const nextOffset = <f64>(firstOffset + messageCount)
  store<f64>(queue, nextOffset, QUEUE_NEXT_OFFSET)
  store<f64>(touch, nextOffset, TOUCH_NEXT_OFFSET)
  store<usize>(touch, end, TOUCH_RECORD_END)
  add(touch + TOUCH_SEND_COUNT, 1)
  add(touch + TOUCH_MESSAGE_COUNT, messageCount)
  add(touch + TOUCH_BYTE_COUNT, <i32>(end - start))
  add(state + CALL_SEND_COUNT, 1)
  add(state + CALL_MESSAGE_COUNT, messageCount)
  store<i32>(state, noteCount, CALL_NOTE_COUNT)
}

/** Ends a call. */
export function releaseTouches(): void {
  for (let index = 0; index < load<i32>(state, CALL_TOUCH_COUNT); index += 1) {
    store<usize>(queueAt(load<i32>(touchAt(index), TOUCH_QUEUE)), 0, QUEUE_TOUCH)
  }
}

function queueAt(itsNumber: i32): usize {
  return state + QUEUES + itsNumber * QUEUE_BYTES
}

function touchAt(index: i32): usize {
  return state + TOUCHES + index * TOUCH_BYTES
}

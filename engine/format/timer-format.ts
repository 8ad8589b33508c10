/**
 * RocketMQ's files for messages with a delivery time of their own (`TimerMessageStore`): a wheel
 * with one slot per second, each of which leads to its records in the timer log.
 *
 *     timerwheel: slots
 *     ┌────────────────┬────────────────┬────────────────┬─────────────┬─────────────┐
 *     │ second   int64 │ first    int64 │ last     int64 │ count int32 │ magic int32 │
 *     └────────────────┴────────────────┴────────────────┴─────────────┴─────────────┘
 *     0                8               16               24            28            32
 *
 *     timerlog/00000000000000000000: records
 *     ┌────────────┬────────────────┬─────────────┬────────────────┬─────────────┐
 *     │ size int32 │ before   int64 │ magic int32 │ written  int64 │ delay int32 │
 *     ├────────────┴───┬────────────┼─────────────┼────────────────┼─────────────┘
 *     │ offset   int64 │ size int32 │ topic int32 │ due      int64 │
 *     └────────────────┴────────────┴─────────────┴────────────────┘
 *
 *     the end of a full file of the timer log, followed by zeros
 *     ┌────────────┬────────────────┬─────────────┐
 *     │ rest int32 │ 0        int64 │ magic int32 │
 *     └────────────┴────────────────┴─────────────┘
 *
 *     config/timercheck
 *     ┌──────────────────────┬───────────────────────────┬──────────────────────────────┐
 *     │ next slot      int64 │ log flushed up to   int64 │ next in the queue      int64 │
 *     ├──────────────────────┼───────────────────────────┼──────────────────────────────┤
 *     │ the master's   int64 │ state version       int64 │ changed at             int64 │
 *     ├──────────────────────┼───────────────────────────┼──────────────────────────────┤
 *     │ change counter int64 │ next slot again     int64 │ commit log offset      int64 │
 *     ├──────────────────────┼───────────────────────────┼──────────────────────────────┘
 *     │ moved offset   int64 │ commit log end      int64 │ 0 …
 *     └──────────────────────┴───────────────────────────┘
 *
 * - second: since 1970. The slot is empty when this is another second than its own.
 * - first, last, before: positions in the timer log, -1 for none.
 * - count: messages less tombstones.
 * - magic of a record: 1, plus 2 for a message that is stored again instead of delivered, because
 *   it is due later than the wheel reaches, plus 4 for a tombstone, which cancels a message.
 * - written, delay: ms since 1970, and ms from then on. Their sum is the time of the slot.
 * - offset, size: of the message in the commit log, in bytes.
 * - topic: Java's hash of the name of the topic that the message is for.
 * - due: the exact delivery time in ms since 1970. RocketMQ writes 0 and ignores it.
 * - next slot: the first one that may have undelivered messages, in ms since 1970.
 * - the master's: the next in the queue of the broker that a slave copies. RocketMQ enters all
 *   messages from there on, although the timer log may have them. Agena writes the largest number,
 *   so that RocketMQ continues after the last record, also after a kill.
 * - next slot again, commit log offset, moved offset: only Agena writes them, and RocketMQ keeps
 *   them. They count while both slots are equal. No message of the next slot was delivered before
 *   the commit log offset. Waiting messages before the moved offset were stored again, so that
 *   their segment could be deleted.
 * - commit log end: the timer's files refer only to the log before it; 0 when that is unknown.
 *
 * Big-endian. RocketMQ: `TimerWheel`, `Slot`, `TimerLog`, `TimerCheckpoint`.
 */
import { assert } from '../base/assert.ts'
import { I32_BYTES, I64_BYTES, PAGE_BYTES } from '../base/units.ts'
import { readInt32, readInt64, writeInt32, writeInt64 } from './big-endian.ts'

const SLOT_SECOND_AT = 0
const SLOT_FIRST_AT = SLOT_SECOND_AT + I64_BYTES
const SLOT_LAST_AT = SLOT_FIRST_AT + I64_BYTES
const SLOT_COUNT_AT = SLOT_LAST_AT + I64_BYTES
const SLOT_MAGIC_AT = SLOT_COUNT_AT + I32_BYTES
export const TIMER_SLOT_BYTES = SLOT_MAGIC_AT + I32_BYTES
/** Seconds in 14 days. Only half of them are used at a time. */
export const TIMER_SLOT_COUNT = 14 * 24 * 60 * 60
export const TIMER_WHEEL_BYTES = TIMER_SLOT_COUNT * TIMER_SLOT_BYTES
/** File name of the wheel. With `timerWheelSnapshotFlush`, it has a number. */
export const TIMER_WHEEL_NAME = /^timerwheel(\.\d+)?$/

const RECORD_BYTES_AT = 0
const RECORD_BEFORE_AT = RECORD_BYTES_AT + I32_BYTES
const RECORD_MAGIC_AT = RECORD_BEFORE_AT + I64_BYTES
const RECORD_WRITTEN_AT = RECORD_MAGIC_AT + I32_BYTES
const RECORD_DELAY_AT = RECORD_WRITTEN_AT + I64_BYTES
const RECORD_OFFSET_AT = RECORD_DELAY_AT + I32_BYTES
const RECORD_SIZE_AT = RECORD_OFFSET_AT + I64_BYTES
const RECORD_TOPIC_AT = RECORD_SIZE_AT + I32_BYTES
const RECORD_DUE_AT = RECORD_TOPIC_AT + I32_BYTES
export const TIMER_RECORD_BYTES = RECORD_DUE_AT + I64_BYTES
const PLAIN_MAGIC = 1
const ROLL_FLAG = 2
const TOMBSTONE_FLAG = 4
/** Larger numbers are no magic of a record (TimerMessageStore.isMagicOK). */
const MAGIC_MAX = 15

export const TIMER_BLANK_BYTES = I32_BYTES + I64_BYTES + I32_BYTES
const BLANK_MAGIC = -875_286_124
/** Length of a file of the timer log (TimerMessageStore.timerLogFileSize). */
export const TIMER_LOG_FILE_BYTES = 100 * 1024 * 1024

const CHECK_NEXT_SLOT_AT = 0
const CHECK_LOG_POSITION_AT = CHECK_NEXT_SLOT_AT + I64_BYTES
const CHECK_QUEUE_OFFSET_AT = CHECK_LOG_POSITION_AT + I64_BYTES
const CHECK_MASTER_OFFSET_AT = CHECK_QUEUE_OFFSET_AT + I64_BYTES
const CHECK_STATE_VERSION_AT = CHECK_MASTER_OFFSET_AT + I64_BYTES
const CHECK_CHANGED_AT = CHECK_STATE_VERSION_AT + I64_BYTES
const CHECK_COUNTER_AT = CHECK_CHANGED_AT + I64_BYTES
const CHECK_NEXT_SLOT_AGAIN_AT = CHECK_COUNTER_AT + I64_BYTES
const CHECK_COMMIT_LOG_AT = CHECK_NEXT_SLOT_AGAIN_AT + I64_BYTES
const CHECK_MOVED_AT = CHECK_COMMIT_LOG_AT + I64_BYTES
const CHECK_LOG_END_AT = CHECK_MOVED_AT + I64_BYTES
/** The bytes that RocketMQ reads, and that a slave copies. */
export const TIMER_CHECK_JAVA_BYTES = CHECK_NEXT_SLOT_AGAIN_AT
export const TIMER_CHECK_BYTES = PAGE_BYTES

/** One slot of the wheel. Its owner reuses the object. */
export interface TimerSlot {
  second: number
  first: number
  last: number
  count: number
}

/** One record of the timer log. Its owner reuses the object. */
export interface TimerRecord {
  /** Position of the record before it in the slot; -1 for none. */
  before: number
  /** The message is stored again when the slot is due, because its own time is later. */
  isRoll: boolean
  isTombstone: boolean
  writtenMs: number
  /** The slot's time. */
  slotMs: number
  physicalOffset: number
  recordBytes: number
  /** Java's hash of the real topic's name. */
  realTopicHash: number
  /** When to deliver the message, in ms since 1970; 0 in the records of RocketMQ. */
  dueMs: number
}

/** How far enqueuing and delivery had come, and were flushed. */
export interface TimerCheck {
  nextSlotMs: number
  logPosition: number
  /** The next message of the timer topic to enter into the wheel. */
  queueOffset: number
  /** Number of changes. */
  counter: number
  /** See above; undefined when RocketMQ wrote the file last. */
  commitLogOffset: number | undefined
  movedOffset: number
  /** See above. @default 0 */
  logEndOffset?: number
}

export function createTimerSlot(): TimerSlot {
  return { second: 0, first: -1, last: -1, count: 0 }
}

export function createTimerRecord(): TimerRecord {
  return {
    before: -1,
    isRoll: false,
    isTombstone: false,
    writtenMs: 0,
    slotMs: 0,
    physicalOffset: 0,
    recordBytes: 0,
    realTopicHash: 0,
    dueMs: 0,
  }
}

export function readTimerSlot(source: Buffer, at: number, slot: TimerSlot): void {
  slot.second = readInt64(source, at + SLOT_SECOND_AT)
  slot.first = readInt64(source, at + SLOT_FIRST_AT)
  slot.last = readInt64(source, at + SLOT_LAST_AT)
  slot.count = readInt32(source, at + SLOT_COUNT_AT)
}

export function writeTimerSlot(target: Buffer, at: number, slot: Readonly<TimerSlot>): void {
  assert(at + TIMER_SLOT_BYTES <= target.length, 'the slot is in the wheel')
  writeInt64(target, at + SLOT_SECOND_AT, slot.second)
  writeInt64(target, at + SLOT_FIRST_AT, slot.first)
  writeInt64(target, at + SLOT_LAST_AT, slot.last)
  writeInt32(target, at + SLOT_COUNT_AT, slot.count)
  writeInt32(target, at + SLOT_MAGIC_AT, 0)
}

/** Reads the record at `source[at]`. @returns false when there is none */
export function readTimerRecord(source: Buffer, at: number, record: TimerRecord): boolean {
  if (at + TIMER_RECORD_BYTES > source.length) return false
  const magic = readInt32(source, at + RECORD_MAGIC_AT)
  const isRecord = readInt32(source, at + RECORD_BYTES_AT) === TIMER_RECORD_BYTES
  if (!isRecord || magic < 0 || magic > MAGIC_MAX) return false
  record.before = readInt64(source, at + RECORD_BEFORE_AT)
  record.isRoll = (magic & ROLL_FLAG) !== 0
  record.isTombstone = (magic & TOMBSTONE_FLAG) !== 0
  record.writtenMs = readInt64(source, at + RECORD_WRITTEN_AT)
  record.slotMs = record.writtenMs + readInt32(source, at + RECORD_DELAY_AT)
  record.physicalOffset = readInt64(source, at + RECORD_OFFSET_AT)
  record.recordBytes = readInt32(source, at + RECORD_SIZE_AT)
  record.realTopicHash = readInt32(source, at + RECORD_TOPIC_AT)
  record.dueMs = readInt64(source, at + RECORD_DUE_AT)
  return true
}

export function writeTimerRecord(target: Buffer, at: number, record: Readonly<TimerRecord>): void {
  assert(at + TIMER_RECORD_BYTES <= target.length, 'the record fits')
  const roll = record.isRoll ? ROLL_FLAG : 0
  const tombstone = record.isTombstone ? TOMBSTONE_FLAG : 0
  writeInt32(target, at + RECORD_BYTES_AT, TIMER_RECORD_BYTES)
  writeInt64(target, at + RECORD_BEFORE_AT, record.before)
  writeInt32(target, at + RECORD_MAGIC_AT, PLAIN_MAGIC + roll + tombstone)
  writeInt64(target, at + RECORD_WRITTEN_AT, record.writtenMs)
  writeInt32(target, at + RECORD_DELAY_AT, record.slotMs - record.writtenMs)
  writeInt64(target, at + RECORD_OFFSET_AT, record.physicalOffset)
  writeInt32(target, at + RECORD_SIZE_AT, record.recordBytes)
  writeInt32(target, at + RECORD_TOPIC_AT, record.realTopicHash)
  writeInt64(target, at + RECORD_DUE_AT, record.dueMs)
}

/** Marks the rest of a file as unused. */
export function writeTimerBlank(target: Buffer, at: number, restBytes: number): void {
  assert(at + TIMER_BLANK_BYTES <= target.length, 'the blank fits')
  writeInt32(target, at, restBytes)
  writeInt64(target, at + I32_BYTES, 0)
  writeInt32(target, at + I32_BYTES + I64_BYTES, BLANK_MAGIC)
}

/** Reads `config/timercheck`; undefined when it is too short. */
export function readTimerCheck(source: Buffer): TimerCheck | undefined {
  if (source.length < TIMER_CHECK_JAVA_BYTES) return undefined
  const nextSlotMs = readInt64(source, CHECK_NEXT_SLOT_AT)
  const isOwn =
    source.length >= CHECK_MOVED_AT + I64_BYTES &&
    readInt64(source, CHECK_NEXT_SLOT_AGAIN_AT) === nextSlotMs
  const hasLogEnd = source.length >= CHECK_LOG_END_AT + I64_BYTES
  return {
    nextSlotMs,
    logPosition: readInt64(source, CHECK_LOG_POSITION_AT),
    queueOffset: readInt64(source, CHECK_QUEUE_OFFSET_AT),
    counter: readInt64(source, CHECK_COUNTER_AT),
    commitLogOffset: isOwn ? readInt64(source, CHECK_COMMIT_LOG_AT) : undefined,
    movedOffset: isOwn ? readInt64(source, CHECK_MOVED_AT) : 0,
    logEndOffset: isOwn && hasLogEnd ? readInt64(source, CHECK_LOG_END_AT) : 0,
  }
}

/** @param changedMs the time of the change */
export function encodeTimerCheck(check: Readonly<TimerCheck>, changedMs: number): Buffer {
  const bytes = Buffer.alloc(TIMER_CHECK_BYTES)
  writeInt64(bytes, CHECK_NEXT_SLOT_AT, check.nextSlotMs)
  writeInt64(bytes, CHECK_LOG_POSITION_AT, check.logPosition)
  writeInt64(bytes, CHECK_QUEUE_OFFSET_AT, check.queueOffset)
  writeInt64(bytes, CHECK_CHANGED_AT, changedMs)
  writeInt64(bytes, CHECK_COUNTER_AT, check.counter)
  const isOwn = check.commitLogOffset !== undefined
  const masterOffset = isOwn ? Number.MAX_SAFE_INTEGER : check.queueOffset
  writeInt64(bytes, CHECK_MASTER_OFFSET_AT, masterOffset)
  if (isOwn) {
    writeInt64(bytes, CHECK_NEXT_SLOT_AGAIN_AT, check.nextSlotMs)
    writeInt64(bytes, CHECK_COMMIT_LOG_AT, check.commitLogOffset)
    writeInt64(bytes, CHECK_MOVED_AT, check.movedOffset)
    writeInt64(bytes, CHECK_LOG_END_AT, check.logEndOffset ?? 0)
  }
  return bytes
}

/** What a slave of RocketMQ copies from the content of `timercheck`. */
export function timerCheckForSlave(check: Buffer): Buffer {
  const copy = Buffer.from(check.subarray(0, TIMER_CHECK_JAVA_BYTES))
  writeInt64(copy, CHECK_MASTER_OFFSET_AT, readInt64(copy, CHECK_QUEUE_OFFSET_AT))
  return copy
}

assert(TIMER_SLOT_BYTES === 32, 'a slot of the timer wheel is 32 bytes')
assert(TIMER_RECORD_BYTES === 52, 'a record of the timer log is 52 bytes')

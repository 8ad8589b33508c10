/** Bytes that a RocketMQ 5.5.0 broker wrote for eight messages to topic `Mixed`. */
import { expect, test } from 'vitest'
import { javaHash } from '../../../engine/format/java-hash.ts'
import {
  createTimerRecord,
  createTimerSlot,
  encodeTimerCheck,
  readTimerCheck,
  readTimerRecord,
  readTimerSlot,
  TIMER_CHECK_JAVA_BYTES,
  TIMER_RECORD_BYTES,
  TIMER_SLOT_BYTES,
  writeTimerRecord,
  writeTimerSlot,
} from '../../../engine/format/timer-format.ts'

const RECORD =
  '0000003400000000000000000000000100' +
  '0001a289f900d80000ea60000000000000374f00000146046e9bdb0000000000000000'
const SLOT = '000000006b255eb30000000000000000000000000000016c0000000800000000'
const CHECK = '000001a289f93b7000000000000001a00000000000000008'

test('a record of the timer log is read, and written with the same bytes', () => {
  const bytes = Buffer.from(RECORD, 'hex')
  const record = createTimerRecord()
  expect(readTimerRecord(bytes, 0, record)).toBe(true)
  expect(record).toEqual({
    before: 0,
    isRoll: false,
    isTombstone: false,
    writtenMs: 1_797_611_127_000,
    slotMs: 1_797_611_187_000,
    physicalOffset: 14_159,
    recordBytes: 326,
    realTopicHash: javaHash('Mixed'),
    dueMs: 0,
  })
  const written = Buffer.alloc(TIMER_RECORD_BYTES, 0xff)
  writeTimerRecord(written, 0, record)
  expect(written.toString('hex')).toBe(RECORD)
  expect(readTimerRecord(Buffer.alloc(TIMER_RECORD_BYTES), 0, record)).toBe(false)
  expect(readTimerRecord(bytes.subarray(1), 0, record)).toBe(false)
})

test('a slot of the wheel is read, and written with the same bytes', () => {
  const slot = createTimerSlot()
  readTimerSlot(Buffer.from(SLOT, 'hex'), 0, slot)
  expect(slot).toEqual({ second: 1_797_611_187, first: 0, last: 364, count: 8 })
  const written = Buffer.alloc(TIMER_SLOT_BYTES, 0xff)
  writeTimerSlot(written, 0, slot)
  expect(written.toString('hex')).toBe(SLOT)
})

test('the check file has the next slot and the queue offset', () => {
  const bytes = Buffer.alloc(4096)
  bytes.write(CHECK, 'hex')
  const check = { nextSlotMs: 1_797_611_142_000, logPosition: 416, queueOffset: 8, counter: 0 }
  const unknown = { commitLogOffset: undefined, movedOffset: 0, logEndOffset: 0 }
  expect(readTimerCheck(bytes)).toEqual({ ...check, ...unknown })
  expect(readTimerCheck(bytes.subarray(0, 24))).toBeUndefined()
  const added = { counter: 3, commitLogOffset: 77, movedOffset: 5, logEndOffset: 90 }
  const own = encodeTimerCheck({ ...check, ...added }, 5)
  expect(own).toHaveLength(4096)
  expect(own.toString('hex', 0, 24)).toBe(CHECK)
  expect(readTimerCheck(own)).toEqual({ ...check, ...added })
  // RocketMQ writes only the first values. What Agena added is then out of date.
  const offsets = { commitLogOffset: undefined, movedOffset: 0 }
  const later = { ...check, nextSlotMs: 1_797_611_143_000, counter: 4, ...offsets }
  const java = encodeTimerCheck(later, 6)
  java.copy(own, 0, 0, TIMER_CHECK_JAVA_BYTES)
  expect(readTimerCheck(own)).toMatchObject({ counter: 4, commitLogOffset: undefined })
})

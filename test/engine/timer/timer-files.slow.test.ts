/**
 * Goal: the wheel and the timer log lead to every waiting message, in RocketMQ's form, after a
 * stop, a kill and a power loss. Method: single steps on a real folder, with files of few records.
 */
import { copyFileSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import {
  createTimerRecord,
  createTimerSlot,
  TIMER_RECORD_BYTES,
  type TimerCheck,
  type TimerRecord,
} from '../../../engine/format/timer-format.ts'
import { TimerFiles } from '../../../engine/timer/timer-files.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { unpackStoreFixture } from '../../helpers/store-fixtures.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const files = nodeFileSystem()
/** Room for ten records and the blank. */
const FILE_BYTES = 10 * TIMER_RECORD_BYTES + 20
const NOW_MS = 1_800_000_000_000

function open(root: string, endOffset = Number.MAX_SAFE_INTEGER): TimerFiles {
  const place = { files, layout: storeLayout(root), logFileBytes: FILE_BYTES }
  // Each message of these tests has its queue offset as its physical offset.
  return new TimerFiles(place, { endOffset, queueOffsetOf: (record) => record.physicalOffset })
}

function enter(timer: TimerFiles, second: number, physicalOffset: number): void {
  const { log, wheel } = timer
  if (log.isStageFull || log.startsFile) log.write()
  const slot = createTimerSlot()
  wheel.get(second, slot)
  const record: TimerRecord = {
    ...createTimerRecord(),
    before: slot.last,
    writtenMs: NOW_MS,
    slotMs: second * 1000,
    physicalOffset,
    recordBytes: 100,
  }
  wheel.enter(record, log.append(record))
}

/** Physical offsets of the messages in a slot, newest first. */
function messagesOf({ log, wheel }: TimerFiles, second: number): number[] {
  const slot = createTimerSlot()
  const record = createTimerRecord()
  const found: number[] = []
  wheel.get(second, slot)
  for (let at = slot.last; at >= 0; at = record.before) {
    if (log.read(at, record) !== true) break
    expect(record.slotMs).toBe(second * 1000)
    found.push(record.physicalOffset)
  }
  expect(slot.count).toBe(found.length)
  return found
}

function checkOf(timer: TimerFiles, queueOffset: number): TimerCheck {
  const logPosition = timer.log.writtenPosition
  return {
    nextSlotMs: NOW_MS,
    logPosition,
    queueOffset,
    counter: 1,
    commitLogOffset: 0,
    movedOffset: 0,
  }
}

describe('every message is found in its slot', () => {
  test.each(['stop', 'kill', 'lost wheel', 'lost tail'] as const)('after a %s', (end) => {
    using folder = temporaryFolder()
    const random = new SeededRandom()
    const seconds = new Map<number, number[]>()
    let timer = open(folder.path)
    let saved = 0
    const count = 200
    for (let offset = 0; offset < count; offset += 1) {
      const second = NOW_MS / 1000 + random.below(40)
      enter(timer, second, offset)
      seconds.set(second, [offset, ...(seconds.get(second) ?? [])])
      if (random.below(20) !== 0) continue
      timer.write()
      saved = offset + 1
      timer.writeCheck(checkOf(timer, saved))
    }
    timer.log.write()
    if (end === 'stop') {
      timer.write()
      timer.writeCheck(checkOf(timer, count))
    }
    timer.close()
    if (end === 'lost wheel') rmSync(join(folder.path, 'timerwheel'))
    // The commit log has lost its end, and with it the newest messages.
    const lost = end === 'lost tail' ? Math.min(10, count - saved) : 0
    timer = open(folder.path, count - lost)
    expect(timer.queueOffset, `seed ${random.seed}`).toBe(count - lost)
    for (const [second, offsets] of seconds) {
      const left = offsets.filter((offset) => offset < count - lost)
      expect(messagesOf(timer, second), `seed ${random.seed}`).toEqual(left)
    }
    enter(timer, NOW_MS / 1000 + 50, count)
    timer.log.write()
    timer.close()
    timer = open(folder.path)
    expect(messagesOf(timer, NOW_MS / 1000 + 50)).toEqual([count])
    expect(timer.queueOffset).toBe(count + 1)
    timer.close()
  })

  test('when the newest file of the timer log has lost its length', () => {
    using folder = temporaryFolder()
    const timer = open(folder.path)
    for (let offset = 0; offset < 10; offset += 1) enter(timer, NOW_MS / 1000, offset)
    timer.write()
    timer.close()
    writeFileSync(join(folder.path, 'timerlog', `${FILE_BYTES}`.padStart(20, '0')), '')
    const again = open(folder.path)
    enter(again, NOW_MS / 1000, 10)
    again.write()
    expect(messagesOf(again, NOW_MS / 1000)).toHaveLength(11)
    again.close()
  })

  test('when the wheel is ahead of a timer log that lost its end', () => {
    using folder = temporaryFolder()
    const timer = open(folder.path)
    for (let offset = 0; offset < 5; offset += 1) enter(timer, NOW_MS / 1000, offset)
    timer.write()
    timer.close()
    const path = join(folder.path, 'timerlog', '0'.repeat(20))
    const bytes = readFileSync(path).fill(0, 3 * TIMER_RECORD_BYTES)
    writeFileSync(path, bytes)
    const again = open(folder.path)
    expect(messagesOf(again, NOW_MS / 1000)).toEqual([2, 1, 0])
    expect(again.queueOffset).toBe(3)
    again.close()
  })
})

describe('a corrupt number', () => {
  const SECOND = NOW_MS / 1000
  const POSITIONS = [2 ** 62, 100 * FILE_BYTES, TIMER_RECORD_BYTES + 1, FILE_BYTES - 1]

  function save(root: string, corrupt: Partial<TimerCheck> = {}): TimerFiles {
    const timer = open(root)
    for (const offset of [0, 1, 2]) enter(timer, SECOND, offset)
    timer.write()
    timer.writeCheck({ ...checkOf(timer, 3), ...corrupt })
    return timer
  }

  function expectInvalid(root: string, name: string): void {
    const message = expect.stringContaining(join(root, name))
    expect(() => open(root)).toThrow(
      expect.objectContaining({ code: 'STORE_FILE_INVALID', message }),
    )
  }

  test.each(POSITIONS)('as the saved position, %d, does not move the end', (logPosition) => {
    using folder = temporaryFolder()
    save(folder.path, { logPosition }).close()
    const timer = open(folder.path)
    enter(timer, SECOND, 3)
    timer.write()
    expect(timer.log.writtenPosition).toBe(4 * TIMER_RECORD_BYTES)
    expect(messagesOf(timer, SECOND)).toEqual([3, 2, 1, 0])
    timer.close()
  })

  test('as a link leads to no record, instead of one that is never in memory', () => {
    using folder = temporaryFolder()
    const timer = save(folder.path)
    for (const position of [...POSITIONS, -TIMER_RECORD_BYTES, 10 * TIMER_RECORD_BYTES]) {
      expect(timer.log.read(position, createTimerRecord()), `${position}`).toBe(false)
    }
    timer.close()
  })

  test('as the saved time is reported with its file', () => {
    using folder = temporaryFolder()
    save(folder.path, { nextSlotMs: -NOW_MS }).close()
    expectInvalid(folder.path, 'config/timercheck')
  })

  test('as the time of a record is reported with its file', () => {
    using folder = temporaryFolder()
    const timer = save(folder.path)
    timer.log.append({ ...createTimerRecord(), writtenMs: -NOW_MS, slotMs: -NOW_MS })
    timer.log.write()
    timer.close()
    expectInvalid(folder.path, 'timerlog')
  })
})

test('files of expired messages are deleted', () => {
  using folder = temporaryFolder()
  const timer = open(folder.path)
  for (let offset = 0; offset < 25; offset += 1) enter(timer, NOW_MS / 1000, offset)
  timer.log.write()
  timer.log.trim(9)
  expect(timer.log.startPosition).toBe(0)
  timer.log.trim(10)
  expect(timer.log.startPosition).toBe(FILE_BYTES)
  timer.log.trim(1000)
  expect(files.list(join(folder.path, 'timerlog'))).toHaveLength(1)
  timer.close()
})

describe('a store of RocketMQ', () => {
  test('has the same bytes when the same messages are entered', async () => {
    await using java = await unpackStoreFixture('timed')
    using folder = temporaryFolder()
    const from = open(java.directory)
    const place = { files, layout: storeLayout(folder.path), logFileBytes: from.log.fileBytes }
    const timer = new TimerFiles(place, { endOffset: 0, queueOffsetOf: () => undefined })
    timer.log.write()
    const record = createTimerRecord()
    for (let position = 0; from.log.read(position, record) === true;) {
      timer.wheel.enter(record, timer.log.append(record))
      position += TIMER_RECORD_BYTES
    }
    timer.write()
    for (const name of ['timerwheel', join('timerlog', '0'.repeat(20))]) {
      const isSame = readFileSync(join(folder.path, name)).equals(
        readFileSync(join(java.directory, name)),
      )
      expect(isSame, name).toBe(true)
    }
    from.close()
    timer.close()
  })

  test('continues where RocketMQ stopped', async () => {
    await using java = await unpackStoreFixture('timed')
    copyFileSync(join(java.directory, 'timerwheel'), join(java.directory, 'before'))
    const timer = open(java.directory)
    expect(timer.saved).toMatchObject({ queueOffset: 6, logPosition: 6 * TIMER_RECORD_BYTES })
    expect(timer.queueOffset).toBe(6)
    // Three messages wait, and one is cancelled.
    expect(timer.wheel.countFrom(Math.floor((timer.saved?.nextSlotMs ?? 0) / 1000))).toBe(3)
    timer.close()
    expect(statSync(join(java.directory, 'timerwheel')).size).toBe(38_707_200)
  })
})

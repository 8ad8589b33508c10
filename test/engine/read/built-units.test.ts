/**
 * Goal: a unit is found when reput has finished it, not earlier, and is read from the file only
 * once. Method: a fake queue in which the test decides how many units are finished.
 */
import { expect, it } from 'vitest'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  writeConsumeQueueUnit,
} from '../../../engine/format/consume-queue-format.ts'
import type { ConsumeQueue } from '../../../engine/queue/consume-queue.ts'
import { BuiltUnits } from '../../../engine/read/built-units.ts'

const RECORD_BYTES = 100

/** A queue whose unit n refers to the n-th record of the log. */
class FilledQueue {
  readonly topic = 'T'
  readonly queueId = 0
  readCount = 0
  writtenCount: number

  constructor(writtenCount: number) {
    this.writtenCount = writtenCount
  }

  builtCount(): number {
    return this.writtenCount
  }

  readUnits(queueOffset: number, target: Buffer, lengthBytes: number): number {
    this.readCount += 1
    const count = Math.floor(lengthBytes / CONSUME_QUEUE_UNIT_BYTES)
    target.fill(0)
    for (let index = 0; index < count && queueOffset + index < this.writtenCount; index += 1) {
      const physicalOffset = (queueOffset + index) * RECORD_BYTES
      const at = index * CONSUME_QUEUE_UNIT_BYTES
      writeConsumeQueueUnit(target, at, physicalOffset, RECORD_BYTES, 0)
    }
    return count
  }
}

function open(writtenCount: number, finishedCount = writtenCount) {
  const queue = new FilledQueue(writtenCount)
  const log = { finishedCount }
  const units = new BuiltUnits(800, () => log.finishedCount * RECORD_BYTES)
  const read = (queueOffset: number, count: number, of = queue): number[] => {
    const found = units.read(of as unknown as ConsumeQueue, queueOffset, count)
    const unit = createConsumeQueueUnit()
    return Array.from({ length: found }, (_, index) => {
      units.get(index, unit)
      return unit.physicalOffset / RECORD_BYTES
    })
  }
  return { queue, log, read }
}

function numbers(from: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => from + index)
}

it('reads one page for six pulls of 32 messages, for each of four consumers of a queue', () => {
  const { queue, read } = open(100_000)
  const starts = [0, 5000, 20_000, 40_000]
  for (let pull = 0; pull < 60; pull += 1) {
    for (const start of starts) {
      expect(read(start + pull * 32, 32)).toEqual(numbers(start + pull * 32, 32))
    }
  }
  // The first read of a queue reads only the requested units.
  expect(queue.readCount).toBe(1 + starts.length * 10)
})

it('finds each unit as soon as it is finished, and not earlier', () => {
  const { queue, log, read } = open(500, 10)
  expect(read(0, 32)).toEqual(numbers(0, 10))
  expect(read(10, 32)).toEqual([])
  log.finishedCount = 30
  expect(read(10, 32)).toEqual(numbers(10, 20))
  log.finishedCount = 500
  expect(read(30, 32)).toEqual(numbers(30, 32))
  queue.writtenCount = 520
  log.finishedCount = 510
  expect(read(490, 32)).toEqual(numbers(490, 20))
  log.finishedCount = 520
  expect(read(510, 32)).toEqual(numbers(510, 10))
  expect(read(520, 32)).toEqual([])
})

it('finds more than a page at once', () => {
  const { read } = open(2000, 600)
  expect(read(3, 800)).toEqual(numbers(3, 597))
  expect(read(3, 5000)).toEqual(numbers(3, 597))
})

it('does not reuse units of a deleted queue with the same name', () => {
  const { read } = open(100)
  expect(read(0, 32)).toEqual(numbers(0, 32))
  const again = new FilledQueue(5)
  expect(read(0, 32, again)).toEqual(numbers(0, 5))
})

it('keeps units of many queues', () => {
  const { read } = open(100)
  const queues = numbers(0, 1000).map((count) => new FilledQueue(count))
  for (const [count, queue] of queues.entries()) {
    expect(read(0, 32, queue)).toEqual(numbers(0, Math.min(count, 32)))
  }
  for (const [count, queue] of queues.entries()) {
    expect(read(0, 32, queue)).toEqual(numbers(0, Math.min(count, 32)))
  }
})

it('keeps the pages of a thousand backlogs, while more queues are read at their ends', () => {
  const { read } = open(1000)
  const backlogs = numbers(0, 1000).map(() => new FilledQueue(1000))
  const live = numbers(0, 3000).map(() => new FilledQueue(1))
  for (const queueOffset of [0, 32, 64, 96]) {
    for (const queue of backlogs) read(queueOffset, 32, queue)
    for (const queue of live) read(0, 32, queue)
  }
  expect(new Set(backlogs.map(({ readCount }) => readCount))).toEqual(new Set([2]))
})

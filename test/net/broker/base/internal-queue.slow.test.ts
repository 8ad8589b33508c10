/**
 * Goal: a queue of the broker returns each message once, never waits, and skips only messages that
 * can never be read.
 * Method: a real store without threads. The test builds its queues and breaks its disk.
 */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import type { LogRange } from '../../../../engine/read/log-span.ts'
import { InternalQueue, QueueStep } from '../../../../net/broker/base/internal-queue.ts'
import { READ_RETRY_MS } from '../../../../workers/read/record-cursor.ts'
import { DrivenStore } from '../../../helpers/driven-store.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { until } from '../../../helpers/until.ts'

const { READY, READING, UNBUILT, EMPTY, SKIPPED } = QueueStep
const TOPIC = 'OWN'

let folder: TemporaryFolder
let store: DrivenStore
let log: string[]
let finished: number[]
const onResume = vi.fn<(delayMs: number) => void>()

beforeEach(() => {
  folder = temporaryFolder('internal-queue')
  store = new DrivenStore(nodeFileSystem(), folder.path, { segmentBytes: MIB })
  log = []
  finished = []
  onResume.mockReset()
})
afterEach(() => {
  store.close()
  folder[Symbol.dispose]()
})

function openQueue(offset = 0): InternalQueue {
  const note = (line: string): void => void log.push(line)
  return new InternalQueue(
    { name: 'the test', topic: TOPIC, queueId: 0, offset },
    {
      store: store.asThreaded,
      logger: { info: note, warn: note, error: note },
      onResume,
      onFinished: (end) => finished.push(end),
      isSoon: () => true,
    },
  )
}

/** Stores messages, and builds their units. @returns where their records begin */
function add(...bodies: readonly string[]): number[] {
  const offsets = bodies.map((body) => store.stepped.append({ topic: TOPIC, body }))
  store.stepped.reput()
  return offsets
}

function bodyOf({ bytes, view }: InternalQueue): string {
  return bytes.toString('utf8', view.bodyStart, view.bodyEnd)
}

/** Takes all messages that can be had now. */
function takeAll(queue: InternalQueue): string[] {
  const bodies: string[] = []
  while (queue.find() === READY) {
    const step = queue.read()
    if (step === READING) break
    if (step === SKIPPED) continue
    bodies.push(bodyOf(queue))
    queue.advance()
  }
  return bodies
}

test('messages come in order, and a message without a unit is waited for', () => {
  const queue = openQueue()
  expect(queue.find()).toBe(EMPTY)
  add('a', 'b')
  expect(takeAll(queue)).toEqual(['a', 'b'])
  expect(queue.find()).toBe(EMPTY)
  store.stepped.append({ topic: TOPIC, body: 'c' })
  expect(queue.find()).toBe(UNBUILT)
  store.stepped.reput()
  expect(takeAll(queue)).toEqual(['c'])
})

test('messages are finished when what they led to is written, and come again if it is not', () => {
  const queue = openQueue(1)
  add('a', 'b', 'c', 'd')
  expect(takeAll(queue)).toEqual(['b', 'c', 'd'])
  expect(finished).toEqual([])
  queue.onRolledBack()
  expect(takeAll(queue)).toEqual(['b', 'c', 'd'])
  queue.onWritten()
  expect(finished).toEqual([4])
  expect(queue.finishedOffset).toBe(4)
  queue.onRolledBack()
  expect(takeAll(queue)).toEqual([])
})

test('an owner that stores nothing finishes each message itself', () => {
  const queue = openQueue()
  add('a', 'b')
  for (const body of ['a', 'b']) {
    expect([queue.find(), queue.read()]).toEqual([READY, READY])
    expect(bodyOf(queue)).toBe(body)
    queue.advance()
    queue.onWritten()
  }
  expect(finished).toEqual([1, 2])
  expect(queue.find()).toBe(EMPTY)
})

test('a damaged record is skipped, with its place in the log', () => {
  const queue = openQueue()
  const [, damaged] = add('a', 'to be damaged', 'c')
  const { bytes } = store.log.segments.first!.region
  bytes[bytes.indexOf('to be damaged', damaged)]! ^= 1
  expect(takeAll(queue)).toEqual(['a', 'c'])
  expect(log).toEqual([
    expect.stringMatching(`^message 1 of the test, at byte ${damaged} of .*, is not delivered: `),
  ])
  expect(store.reads.corruptCount).toBe(1)
  // Skipping it does not finish the message before it.
  expect(finished).toEqual([])
  queue.onWritten()
  expect(finished).toEqual([3])
})

test('expired messages are skipped together', () => {
  const queue = openQueue()
  const large = 'x'.repeat(300_000)
  add(large, large, large, large, 'last')
  store.stepped.deleteOldest()
  expect(takeAll(queue)).toEqual([large, 'last'])
  expect(log).toEqual(['the test: the messages 0 to 2 expired before they were delivered'])
})

/** Loads take place as `load` says. What they bring stays in memory only until the next tick. */
function forgetAfterEachTick(load: (ranges: readonly LogRange[]) => Promise<void>): void {
  const reader = store.reads
  const { startOffset, trustedOffset } = reader.source
  const find = reader.source.find.bind(reader.source)
  let loaded: readonly LogRange[] = []
  reader.source = {
    startOffset,
    trustedOffset,
    find: (offset, ...rest) => (covers(loaded, offset) ? find(offset, ...rest) : undefined),
    load: async (ranges) => {
      await load(ranges)
      loaded = ranges
      setImmediate(() => (loaded = []))
    },
  }
}

function covers(ranges: readonly LogRange[], offset: number): boolean {
  return ranges.some(({ physicalOffset: start, lengthBytes }) => {
    return offset >= start && offset < start + lengthBytes
  })
}

function failure(code: string): Error {
  return Object.assign(new Error(code), { code })
}

test('records are loaded together, and kept until their owner takes them', async () => {
  const queue = openQueue()
  add('a', 'b', 'c')
  const load = vi.fn<() => Promise<void>>(async () => undefined)
  forgetAfterEachTick(load)
  expect([queue.find(), queue.read()]).toEqual([READY, READING])
  await new Promise((resolve) => setTimeout(() => setImmediate(resolve)))
  expect(onResume).toHaveBeenCalledExactlyOnceWith(0)
  expect(takeAll(queue)).toEqual(['a', 'b', 'c'])
  expect(load).toHaveBeenCalledOnce()
})

test('a record that keeps failing holds up no earlier one, and is not skipped', async () => {
  using clock = new TestClock()
  const queue = openQueue()
  const [, bad] = add('a', 'b')
  let isFailing = true
  forgetAfterEachTick(async (wanted) => {
    if (isFailing && covers(wanted, bad!)) throw failure('EIO')
  })
  const resumed = async (): Promise<number> => {
    onResume.mockReset()
    await clock.hurry(
      until(() => onResume.mock.calls.length > 0),
      5_000,
    )
    return onResume.mock.calls[0]![0]
  }
  expect(takeAll(queue)).toEqual([])
  expect(await resumed()).toBe(0)
  expect(takeAll(queue)).toEqual(['a'])
  for (let round = 0; round < 2; round += 1) {
    expect(await resumed()).toBe(READ_RETRY_MS)
    expect(takeAll(queue)).toEqual([])
  }
  isFailing = false
  expect(await resumed()).toBe(0)
  expect(takeAll(queue)).toEqual(['b'])
  expect(log).toEqual([])
  expect(store.reads.failedCount).toBeGreaterThan(5)
  expect(store.reads.corruptCount).toBe(0)
})

test('a queue file that cannot be opened is tried again, but a mistake is thrown', async () => {
  const queue = openQueue()
  add('a')
  const open = vi.spyOn(store, 'queue').mockThrowOnce(new TypeError('a mistake'))
  expect(() => queue.find()).toThrow('a mistake')
  open.mockThrowOnce(failure('EMFILE')).mockThrowOnce(failure('EMFILE'))
  expect(queue.find()).toBe(READING)
  await until(() => onResume.mock.calls.length > 0)
  expect(takeAll(queue)).toEqual(['a'])
  expect(store.reads.failedCount).toBe(1)
})

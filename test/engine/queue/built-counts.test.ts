/**
 * Goal: no reader takes a unit that reput is still writing for a finished one.
 * Method: the test writes half a unit into the queue's file, as a reader may see it.
 */
import { describe, expect, test, vi } from 'vitest'
import { writeFully } from '../../../engine/file/file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { BuiltCounts } from '../../../engine/queue/built-counts.ts'
import { unitBytesOf } from '../../../engine/queue/consume-queue-files.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { messagesOf } from '../../helpers/stepped-reader.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 8192,
  messageBytesMax: 4096,
  indexSlotCount: 16,
  indexEntryCount: 99,
}

describe.each(['plain', 'batch'])('in a %s queue', (kind) => {
  /** The first segment has expired. The unit of the last message has its size, but no offset. */
  function tornAfter(builtCount: number): SteppedStore {
    const disk = new MemoryDisk()
    const stepped = new SteppedStore(disk, '/store', OPTIONS)
    if (kind === 'batch') stepped.store.keepBatches('T')
    for (let count = 0; count < 3; count += 1)
      stepped.append({ topic: 'U', body: 'x'.repeat(3000) })
    for (let count = 0; count < builtCount; count += 1) stepped.append({ body: 'built' })
    stepped.reput()
    stepped.deleteOldest()
    stepped.append({ body: 'torn' })
    const { location } = stepped.store.readableQueue('T', 0)
    const unit = Buffer.alloc(unitBytesOf(location))
    unit.writeInt32BE(stepped.store.log.lastRecordBytes, 8)
    const fd = disk.open(segmentPath(location.directory, 0), 'write')
    const position = builtCount * unit.length
    writeFully(disk, fd, unit, { start: 0, lengthBytes: unit.length, position })
    disk.close(fd)
    return stepped
  }

  test('a read ends before a half-written unit, and later gets its message', () => {
    const stepped = tornAfter(2)
    expect(stepped.get(0)).toMatchObject({ messageCount: 2, nextBeginOffset: 2 })
    expect(stepped.get(2)).toMatchObject({ messageCount: 0, nextBeginOffset: 2 })
    stepped.reput()
    expect(messagesOf(stepped.get(2)).map(({ body }) => body.toString())).toEqual(['torn'])
  })

  // The binary search looks at the units 102, 51, 25, 12, 6 or 44, 22, 11, 5.
  test.each([5, 6])('a half-written unit after %i others does not make them expire', (count) => {
    expect(tornAfter(count).get(0)).toMatchObject({ minOffset: 0, messageCount: count })
  })
})

test('a reader sees the counts of thousands of queues that were opened after it', () => {
  const reader = new BuiltCounts()
  const writer = new BuiltCounts(reader.buffer)
  const queues = Array.from({ length: 3000 }, (_, at) => {
    return { topic: `主题/${'t'.repeat(at % 250)}`, queueId: at }
  })
  const counts = queues.map((queue) => reader.watch(queue, () => 7))
  expect(counts[0]!()).toBe(7)
  for (const queue of queues) writer.publish(writer.open(queue, 7), 2 ** 40 + queue.queueId)
  expect(counts.map((count) => count() - 2 ** 40)).toEqual(queues.map(({ queueId }) => queueId))
})

test('the end of the files does not count when reput began to write during its search', () => {
  const reader = new BuiltCounts()
  const queue = { topic: 'T', queueId: 0 }
  const countInFiles = vi.fn<() => number>(() => {
    new BuiltCounts(reader.buffer).open(queue, 3)
    return 4
  })
  expect(reader.watch(queue, countInFiles)()).toBe(3)
  expect(countInFiles).toHaveBeenCalledOnce()
})

test('a queue that is deleted and written again reuses its entry', () => {
  const counts = new BuiltCounts()
  const queue = { topic: 'T', queueId: 0 }
  expect(counts.open(queue, 9)).toBe(counts.open(queue, 0))
  expect(counts.watch(queue, () => 5)()).toBe(0)
})

test('queues that come and go share entries, and no reader gets the count of another', () => {
  const reader = new BuiltCounts()
  const writer = new BuiltCounts(reader.buffer)
  const watches: (() => number)[] = []
  const versions = new Set<bigint | undefined>()
  for (let at = 0; at < 10_000; at += 1) {
    const queue = { topic: `Job-${at}`, queueId: 0 }
    const slot = writer.open(queue, at)
    watches.push(reader.watch(queue, () => -1))
    watches[at]!()
    versions.add(reader.versionOf(`0/Job-${at}`))
    if (at % 100 > 0) writer.release(slot)
  }
  expect(watches.map((count) => count())).toEqual(watches.map((_, at) => (at % 100 > 0 ? 0 : at)))
  expect(versions.size).toBe(10_000)
  expect([...reader.keys()].length).toBeLessThan(1200)
  expect(reader.buffer.byteLength).toBeLessThan(40_000)
})

/** Searches by time agree with a look at every record, however the clock was set. */
import { expect, test } from 'vitest'
import { removeFolder } from '../../../engine/file/folder-entries.ts'
import { loadClockSteps } from '../../../engine/queue/clock-steps.ts'
import { findQueueEdge, searchQueueByTime } from '../../../engine/queue/queue-time-search.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 4096,
  consumeQueueFileBytes: 200,
  batchQueueFileBytes: 460,
  indexSlotCount: 10,
  indexEntryCount: 100,
}
/** The store restarts between the lists. */
const TIMES = [
  [10, 20, 20, 30, 40, 15, 25, 35, 45],
  [5, 12, 50, 99, 51, 50, 49, 60],
  [60, 70, 8],
]

function searched({ store }: SteppedStore, topic: string) {
  const { layout, log, tails } = store
  return {
    queue: store.readableQueue(topic, 0).location,
    log: { directory: layout.logFolders, segmentBytes: log.segments.segmentBytes },
    workDirectory: layout.work,
    minOffset: 0,
    endOffset: tails.tail(topic, 0).nextQueueOffset,
  }
}

test.each([
  { topic: 'plain', count: 1, isRebuilt: false },
  { topic: 'batches', count: 2, isRebuilt: false },
  { topic: 'plain', count: 1, isRebuilt: true },
])('finds all edges in $topic (rebuilt: $isRebuilt)', ({ topic, count, isRebuilt }) => {
  const disk = new MemoryDisk()
  let nowMs = 0
  const open = () => new SteppedStore(disk, '/s', OPTIONS, { clock: () => nowMs })
  for (const times of TIMES) {
    const stepped = open()
    stepped.store.keepBatches('batches')
    for (nowMs of times) {
      stepped.append({ topic: 'plain' })
      stepped.append({ topic: 'batches', batch: ['a', 'b'] })
    }
    stepped.close()
  }
  if (isRebuilt) {
    disk.unlink('/s/agena/clock-steps.json')
    removeFolder(disk, '/s/consumequeue')
  }
  const stepped = open()
  stepped.reput()
  expect(loadClockSteps(disk, '/s/agena')).toHaveLength(6)
  const [queue, times] = [searched(stepped, topic), TIMES.flat()]
  for (let timestampMs = 0; timestampMs <= 100; timestampMs += 1) {
    const first = times.findIndex((one) => one >= timestampMs)
    const wanted = {
      lower: count * (first < 0 ? times.length : first),
      upper:
        count *
        Math.max(
          0,
          times.findLastIndex((one) => one <= timestampMs),
        ),
      end: count * (times.findLastIndex((one) => one < timestampMs) + 1),
    }
    const found = {
      lower: searchQueueByTime(disk, { ...queue, timestampMs, boundary: 'lower' }),
      upper: searchQueueByTime(disk, { ...queue, timestampMs, boundary: 'upper' }),
      end: findQueueEdge(disk, queue, 'end', timestampMs),
    }
    expect(found, `at ${timestampMs}`).toEqual(wanted)
  }
  stepped.close()
})

test('trusts only the batches that reput has counted', () => {
  const disk = new MemoryDisk()
  const stepped = new SteppedStore(disk, '/s', OPTIONS, { clock: () => 10 })
  stepped.store.keepBatches('B')
  for (let count = 0; count < 3; count += 1) stepped.append({ topic: 'B', batch: ['a', 'b'] })
  stepped.reput()
  const query = { ...searched(stepped, 'B'), builtCount: 2, timestampMs: 20 }
  expect(searchQueueByTime(disk, { ...query, boundary: 'lower' })).toBe(4)
  expect(searchQueueByTime(disk, { ...query, boundary: 'upper' })).toBe(2)
  stepped.close()
})

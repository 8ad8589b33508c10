/**
 * Goal: a series of messages gets the same records as single messages.
 * Method: random series are appended to two logs, once as a series and once one by one.
 */

import { afterEach, beforeEach, expect, it } from 'vitest'
import { hostOf } from '../../../engine/format/host.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { RecordSeries } from '../../../engine/log/record-series.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { useFakeTimers, useRealTimers } from '../../helpers/product-timers.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = { segmentBytes: 64 * 1024, indexSlotCount: 10, indexEntryCount: 100 }
const NOW_MS = 1_700_000_000_000

beforeEach(() => useFakeTimers({ now: NOW_MS }))
afterEach(() => useRealTimers())

function openLog() {
  const disk = new MemoryDisk()
  const { store } = new SteppedStore(disk, '/store', OPTIONS)
  const bytes = () =>
    segmentNames('/store/commitlog', disk).map((name) => {
      const fd = disk.open(`/store/commitlog/${name}`, 'read')
      const read = Buffer.alloc(disk.sizeBytes(fd))
      disk.read(fd, read, 0, read.length, 0)
      return read.toString('latin1')
    })
  return { store, bytes }
}

it('gets the same records as single messages (seeded)', () => {
  const random = new SeededRandom()
  const together = openLog()
  const alone = openLog()
  const series = RecordSeries.open(together.store.log)!
  let seriesCount = 0
  for (let round = 0; round < 60; round += 1) {
    const source = createRecordSource()
    source.topic = Buffer.from(random.pick(['T', 'a longer topic', 'Grüße']))
    source.topicEnd = source.topic.length
    source.queueId = random.below(3)
    source.bornTimestampMs = NOW_MS - random.below(1000)
    source.bornHost = hostOf('10.0.0.1', 1234)
    source.storeHost = hostOf('10.0.0.2', 10911)
    const bodies = Array.from({ length: 1 + random.below(20) }, () =>
      random.bytes(random.pick([0, 1, 16, 100, 3000])),
    )
    const tailIn = ({ store }: typeof alone) =>
      store.tails.tail(source.topic.toString(), source.queueId)
    const append = (log: typeof alone, body: Buffer) => {
      const whole = { ...source, body, bodyEnd: body.length }
      expect(log.store.log.append(whole, tailIn(log))).toBe(AppendOutcome.APPENDED)
    }
    for (let at = 0; at < bodies.length;) {
      const count = series.append(source, tailIn(together), bodies, at)
      seriesCount += count
      // The segment ends here.
      if (count === 0) append(together, bodies[at]!)
      at += Math.max(count, 1)
    }
    for (const body of bodies) append(alone, body)
    together.store.log.commitStaged()
    alone.store.log.commitStaged()
  }
  expect(seriesCount).toBeGreaterThan(100)
  expect(together.bytes(), `seed ${random.seed}`).toEqual(alone.bytes())
})

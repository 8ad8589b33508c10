/** Goal: records arrive whole and in order, however the ring fills and wraps, with few wake-ups. */
import { expect, test } from 'vitest'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import {
  ChannelReader,
  ChannelRecord,
  ChannelWriter,
  createChannel,
  PAYLOAD_BYTES_MAX,
} from '../../../../net/broker/network/channel.ts'
import { BATCH_BYTES } from '../../../../net/remoting/transport.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

const isPortable = fileAccess() === 'portable'

function open() {
  const memory = createChannel()
  const wakeUps = { count: 0 }
  const writer = new ChannelWriter(memory, () => {
    wakeUps.count += 1
  })
  const reader = new ChannelReader(memory)
  const buffer = Buffer.alloc(BATCH_BYTES)
  const readBatch = () => {
    const batch = reader.read(buffer)
    const records: ChannelRecord<number>[] = []
    while (batch?.next()) records.push(batch.copy())
    return records
  }
  return { writer, reader, wakeUps, readBatch }
}

test.skipIf(isPortable).each([1, 2, 3])('delivers the published records, seed %i', (seed) => {
  const random = new SeededRandom(seed)
  const { writer, readBatch } = open()
  const bytes = random.bytes(2 * PAYLOAD_BYTES_MAX)
  const written: ChannelRecord<number>[] = []
  let [publishedCount, fullCount] = [0, 0]
  for (let step = 0; step < 1500; step++) {
    const start = random.below(PAYLOAD_BYTES_MAX)
    const length = random.pick([0, 1, 32, random.below(PAYLOAD_BYTES_MAX), PAYLOAD_BYTES_MAX])
    const record = new ChannelRecord().as(step % 7, 2 ** 40 + step, step, 2 ** 47 + step)
    if (writer.write(record.carrying(bytes, start, start + length))) written.push(record.copy())
    else fullCount += 1
    if (random.below(4) === 0) {
      writer.publish()
      publishedCount = written.length
    }
    if (random.below(20) > 0) continue
    expect(readBatch()).toEqual(written.splice(0, publishedCount))
    publishedCount = 0
  }
  expect(fullCount).toBeGreaterThan(0)
  expect(fullCount).toBeLessThan(750)
})

test.skipIf(isPortable)('wakes only a reader that sleeps, and loses no wake-up', () => {
  const { writer, reader, wakeUps, readBatch } = open()
  const send = () => {
    writer.write(new ChannelRecord())
    writer.publish()
  }
  writer.publish()
  expect(wakeUps.count).toBe(0)
  send()
  send()
  expect(readBatch()).toHaveLength(2)
  send()
  expect([reader.sleep(), wakeUps.count]).toEqual([false, 1])
  expect(readBatch()).toHaveLength(1)
  expect(reader.sleep()).toBe(true)
  // A reader that another thread has woken looks at this channel too.
  expect(readBatch()).toEqual([])
  send()
  expect([reader.sleep(), wakeUps.count]).toEqual([false, 1])
  expect(readBatch()).toHaveLength(1)
  expect(reader.sleep()).toBe(true)
  send()
  expect(wakeUps.count).toBe(2)
})

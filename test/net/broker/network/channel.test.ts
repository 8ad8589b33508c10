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
const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

function open() {
  const memory = createChannel()
  const read: ChannelRecord<number>[] = []
  const events: string[] = []
  const writer = new ChannelWriter(memory, () => events.push('wake'))
  const reader = new ChannelReader(memory, {
    onBatch: (records) => {
      while (records.next()) read.push(records.copy())
    },
    onMore: () => events.push('more'),
  })
  const batch = Buffer.alloc(BATCH_BYTES)
  return { writer, read, events, readBatch: () => reader.readBatch(batch) }
}

test.skipIf(isPortable).each([1, 2, 3])('delivers the published records, seed %i', (seed) => {
  const random = new SeededRandom(seed)
  const { writer, read, readBatch } = open()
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
    readBatch()
    expect(read.splice(0)).toEqual(written.splice(0, publishedCount))
    publishedCount = 0
  }
  expect(fullCount).toBeGreaterThan(0)
  expect(fullCount).toBeLessThan(750)
})

test.skipIf(isPortable)('wakes only a reader that sleeps, and loses no wake-up', async () => {
  const { writer, events, readBatch } = open()
  const send = () => {
    writer.write(new ChannelRecord())
    writer.publish()
  }
  send()
  send()
  readBatch()
  send()
  await nextTurn()
  expect(events).toEqual(['wake', 'more'])
  readBatch()
  await nextTurn()
  send()
  expect(events).toEqual(['wake', 'more', 'wake'])
})

/**
 * A topic with whole batches in a store that RocketMQ wrote. It is read with the same result as by
 * Java, gets new messages, and its rebuilt queues have the same bytes.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BATCH_QUEUE_UNIT_BYTES } from '../../../engine/format/batch-queue-format.ts'
import { messagesInside } from '../../../engine/format/inner-batch.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { type UnpackedStore, unpackStoreFixture } from '../../helpers/store-fixtures.ts'
import { whenBuilt } from '../../helpers/until.ts'

const TOPIC = 'Whole'

function open({ directory, expected }: UnpackedStore): Promise<ThreadedStore> {
  const { settings } = expected
  const options = {
    consumeQueueFileBytes: settings.mappedFileSizeConsumeQueue,
    batchQueueFileBytes: 20 * BATCH_QUEUE_UNIT_BYTES,
    indexSlotCount: settings.maxHashSlotNum,
    indexEntryCount: settings.maxIndexNum,
  }
  return ThreadedStore.open(directory, options, [TOPIC])
}

/** Returns the content of all queue files by relative path. */
function queueFiles(directory: string): Map<string, string> {
  const root = join(directory, 'batchconsumequeue')
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()
  const files = names.filter((name) => /\d{20}$/.test(name))
  return new Map(files.map((name) => [name, readFileSync(join(root, name)).toString('hex')]))
}

test('is read with the same result as by Java', async () => {
  await using fixture = await unpackStoreFixture('whole-batches')
  await using store = await open(fixture)
  await whenBuilt(store)
  for (const { queueId, minOffset, maxOffset, units, readable } of fixture.expected.queues) {
    expect(store.minQueueOffset(TOPIC, queueId)).toBe(minOffset)
    expect(store.maxQueueOffset(TOPIC, queueId)).toBe(maxOffset)
    const found: (readonly [number, number, number])[] = []
    let messageCount = 0
    for (let queueOffset = minOffset; queueOffset < maxOffset;) {
      const page = await store.read(TOPIC, queueId, { queueOffset, messageCountMax: 32 })
      const records = [...messagesIn(page.records)]
      for (const one of records) found.push([one.queueOffset, one.physicalOffset, one.totalBytes])
      messageCount += records.flatMap(messagesInside).length
      expect(page.nextBeginOffset).toBeGreaterThan(queueOffset)
      queueOffset = page.nextBeginOffset
    }
    expect(found).toEqual(units.map(([offset, place, size]) => [offset, place, size]))
    expect(messageCount).toBe(readable)
  }
})

test('finds the same messages by time as Java, except behind the newest message', async () => {
  await using fixture = await unpackStoreFixture('whole-batches')
  await using store = await open(fixture)
  await whenBuilt(store)
  const { messages, times } = fixture.expected
  for (const { queueId, timestamp, lower } of times) {
    const own = messages.filter((message) => message.queueId === queueId)
    const first = own.find(({ storeTimestamp }) => storeTimestamp >= timestamp)
    const found = await store.queries.findByTime({
      topic: TOPIC,
      queueId,
      minOffset: 0,
      endOffset: store.maxQueueOffset(TOPIC, queueId),
      timestampMs: timestamp,
      boundary: 'lower',
    })
    expect(found).toBe(first?.queueOffset ?? store.maxQueueOffset(TOPIC, queueId))
    // For times behind the newest message, Java returns the newest batch. For equal times, it
    // returns any batch.
    const javas = own.find(({ queueOffset }) => queueOffset === lower)
    if (first !== undefined) expect(javas?.storeTimestamp).toBe(first.storeTimestamp)
  }
})

test('has the same bytes in rebuilt queues', async () => {
  await using fixture = await unpackStoreFixture('whole-batches')
  const { directory } = fixture
  const before = queueFiles(directory)
  expect(before.size).toBe(6)
  rmSync(join(directory, 'batchconsumequeue'), { recursive: true })
  mkdirSync(join(directory, 'batchconsumequeue'))
  const store = await open(fixture)
  await whenBuilt(store)
  await store.close()
  expect(queueFiles(directory)).toEqual(before)
  expect(await verifyStore(directory, { all: true })).toMatchObject({
    areQueuesVerified: true,
    damagedQueues: [],
  })
})

/**
 * Goal: queues that RocketMQ wrote with `enableConsumeQueueExt` are filtered, trimmed and deleted
 * like others, and continue with plain units. Method: a store of a Java broker that recorded which
 * messages match a group's SQL filter.
 */
import { readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  isExtendedAddress,
  readConsumeQueueUnit,
  tagsCodeOf,
  UNIT_TAGS_CODE_AT,
} from '../../../engine/format/consume-queue-format.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { trimConsumeQueue } from '../../../engine/queue/queue-trim.ts'
import { TagsFilter } from '../../../engine/read/message-filter.ts'
import { ConsumerFilters } from '../../../net/broker/filter/consumer-filters.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { overwriteInt64 } from '../../helpers/damage.ts'
import { type UnpackedStore, unpackStoreFixture } from '../../helpers/store-fixtures.ts'
import { until, whenBuilt } from '../../helpers/until.ts'

const TOPIC = 'Order'
const ODD = new TagsFilter([tagsCodeOf('odd')])

function open({ directory, expected: { settings } }: UnpackedStore): Promise<ThreadedStore> {
  return ThreadedStore.open(directory, {
    consumeQueueFileBytes: settings.mappedFileSizeConsumeQueue,
    indexSlotCount: settings.maxHashSlotNum,
    indexEntryCount: settings.maxIndexNum,
  })
}

function extendedFiles({ directory }: UnpackedStore, queueId: number): string[] {
  return readdirSync(join(directory, 'consumequeue_ext', TOPIC, String(queueId))).sort()
}

/** Returns the unique keys that a consumer with these tags receives from a queue. */
async function pullOdd(store: ThreadedStore, queueId: number): Promise<(string | undefined)[]> {
  const request = { queueOffset: 0, messageCountMax: 32, filter: ODD }
  const { records } = await store.read(TOPIC, queueId, request)
  return [...messagesIn(records)].map(({ properties }) => properties.get('UNIQ_KEY'))
}

/** Appends messages without tags until the queue has a second file. */
async function appendTwoFiles(store: ThreadedStore, queueId: number): Promise<void> {
  const source = createRecordSource()
  source.topic = Buffer.from(TOPIC)
  source.topicEnd = source.topic.length
  source.queueId = queueId
  source.bornHost = Buffer.alloc(8)
  source.storeHost = Buffer.alloc(8)
  const tail = store.tail(TOPIC, queueId)
  await until(() => {
    while (tail.nextQueueOffset < 250) {
      if (store.append(source, tail) !== AppendOutcome.APPENDED) return false
    }
    return true
  })
  await whenBuilt(store)
}

test('units have the tagsCodes that Java reads, and filter by them', async () => {
  await using java = await unpackStoreFixture('extended')
  await using store = await open(java)
  await whenBuilt(store)
  const unit = createConsumeQueueUnit()
  for (const { topic, queueId, units } of java.expected.queues) {
    const page = Buffer.alloc(units.length * CONSUME_QUEUE_UNIT_BYTES)
    expect(store.queue(topic, queueId).readUnits(0, page, page.length)).toBe(units.length)
    for (const [index, [, , , tagsCode]] of units.entries()) {
      readConsumeQueueUnit(page, index * CONSUME_QUEUE_UNIT_BYTES, unit)
      expect(String(unit.tagsCode)).toBe(tagsCode)
    }
  }
  const ofQueue = java.expected.messages.filter(
    ({ topic, queueId }) => topic === TOPIC && queueId === 0,
  )
  const odd = ofQueue.filter(({ tags }) => tags === 'odd').map(({ uniqueKey }) => uniqueKey)
  expect(odd.length).toBeGreaterThan(0)
  expect(odd.length).toBeLessThan(ofQueue.length)
  expect(await pullOdd(store, 0)).toEqual(odd)
  await appendTwoFiles(store, 0)
  expect(await pullOdd(store, 0)).toEqual(odd)
})

test('without extended units, the client filters messages by their tags', async () => {
  await using java = await unpackStoreFixture('extended')
  for (const name of extendedFiles(java, 0)) {
    rmSync(join(java.directory, 'consumequeue_ext', TOPIC, '0', name))
  }
  await using store = await open(java)
  await whenBuilt(store)
  const all = java.expected.messages.filter(
    ({ topic, queueId }) => topic === TOPIC && queueId === 0,
  )
  expect(await pullOdd(store, 0)).toEqual(all.map(({ uniqueKey }) => uniqueKey))
})

test('emptied extended files count as missing', async () => {
  await using java = await unpackStoreFixture('extended')
  const root = join(java.directory, 'consumequeue_ext')
  for (const entry of readdirSync(root, { recursive: true, withFileTypes: true })) {
    if (entry.isFile()) truncateSync(join(entry.parentPath, entry.name))
  }
  await using store = await open(java)
  await whenBuilt(store)
  expect(await pullOdd(store, 0)).toHaveLength(store.tail(TOPIC, 0).nextQueueOffset)
})

test('a corrupt address hides no message from a filter', async () => {
  await using java = await unpackStoreFixture('extended')
  const all = java.expected.messages.filter(
    ({ topic, queueId }) => topic === TOPIC && queueId === 0,
  )
  const corrupt = all.findIndex(({ tags }) => tags === 'odd')
  const path = join(java.directory, 'consumequeue', TOPIC, '0', '0'.repeat(20))
  overwriteInt64(path, corrupt * CONSUME_QUEUE_UNIT_BYTES + UNIT_TAGS_CODE_AT, -(2n ** 62n))
  await using store = await open(java)
  await whenBuilt(store)
  const odd = all.filter(({ tags }) => tags === 'odd').map(({ uniqueKey }) => uniqueKey)
  expect(await pullOdd(store, 0)).toEqual(odd)
  expect(store.queue(TOPIC, 0).extendedUnit(corrupt)).toBeUndefined()
})

test('stored filter bits of RocketMQ save reading records', async () => {
  await using java = await unpackStoreFixture('extended')
  const filters = new ConsumerFilters(join(java.directory, 'config'), silentLogger)
  const filter = filters.get(TOPIC, 'G-filter')?.filter
  await using store = await open(java)
  await whenBuilt(store)
  const maybe = java.expected.messages.filter(({ topic, queueId, queueOffset }) => {
    if (topic !== TOPIC) return false
    const unit = store.queue(topic, queueId).extendedUnit(queueOffset)
    expect(unit).toBeDefined()
    return filter?.matchesExtendedUnit?.(unit!) === true
  })
  const numbers = maybe.map(({ properties }) => Number(properties['number']))
  // The first message was stored before the filter was known. The batch repeats some numbers.
  expect(numbers[0]).toBe(15)
  expect(new Set(numbers)).toEqual(new Set([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]))
  expect(numbers).toHaveLength(11)
})

test('extended files are deleted with the last unit that refers to them', async () => {
  await using java = await unpackStoreFixture('extended')
  const location = { directory: join(java.directory, 'consumequeue', TOPIC, '2'), fileBytes: 2000 }
  const files = nodeFileSystem()
  expect(extendedFiles(java, 2)).toHaveLength(2)
  await using store = await open(java)
  await appendTwoFiles(store, 2)
  const page = Buffer.alloc(CONSUME_QUEUE_UNIT_BYTES)
  store.queue(TOPIC, 2).readUnits(249, page, page.length)
  const unit = createConsumeQueueUnit()
  readConsumeQueueUnit(page, 0, unit)
  expect(isExtendedAddress(unit.tagsCode)).toBe(false)
  expect(trimConsumeQueue(files, location, 1).trimmed).toEqual([])
  expect(extendedFiles(java, 2)).toHaveLength(2)
  // Two queue files and two files with extended units.
  expect(trimConsumeQueue(files, location, unit.physicalOffset).trimmed).toHaveLength(4)
  expect(extendedFiles(java, 2)).toEqual([])
})

test('a topic that is deleted takes its extended units with it', async () => {
  await using java = await unpackStoreFixture('extended')
  await using store = await open(java)
  await store.deleteTopic(TOPIC)
  const folders = () => readdirSync(join(java.directory, 'consumequeue_ext'))
  await until(() => !folders().includes(TOPIC))
  expect(folders()).toContain('Reminder')
})

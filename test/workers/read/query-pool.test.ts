/**
 * Goal: only long look-ups wait for a thread to start. Method: the files of a closed store, some of
 * which pretend to be on the disk only; Node reports each new thread.
 */
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import type { ColdRange } from '../../../engine/file/cold-range.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { indexKeyHash } from '../../../engine/format/index-format.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { QueryPool, type RetryingPoolParts } from '../../../workers/read/query-pool.ts'
import { ReadRetryPolicy } from '../../../workers/read/read-retry-policy.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { type TemporaryFolder, temporaryFolder } from '../../helpers/temporary-folder.ts'
import { whenBuilt } from '../../helpers/until.ts'

/** More reads than a look-up on the event loop may do. */
const MESSAGES = 600
const OPTIONS = { segmentBytes: 1024 * 1024, indexSlotCount: 100, indexEntryCount: 4000 }
const HOST = Buffer.from([127, 0, 0, 1, 0, 0, 0, 1])

let folder: TemporaryFolder
let store: ThreadedStore
let pool: QueryPool
/** Whether this byte of any file was loaded into memory. */
let isInMemory: (position: number) => boolean
let warmed: ColdRange[]
let loadFailureCount: number
let threadCount: number
const noteThread = (): void => {
  threadCount += 1
}

beforeAll(async () => {
  folder = temporaryFolder('query-pool')
  store = await ThreadedStore.open(folder.path, OPTIONS)
  await fillStore()
  await store.close()
})
afterAll(() => folder[Symbol.dispose]())
beforeEach(() => {
  const files = nodeFileSystem()
  isInMemory = () => true
  warmed = []
  loadFailureCount = 0
  const parts: RetryingPoolParts = {
    files: {
      ...files,
      readCached: (fd, target, start, lengthBytes, position) =>
        isInMemory(position) ? files.readCached(fd, target, start, lengthBytes, position) : -1,
    },
    layout: storeLayout(folder.path),
    config: store.config,
    segmentBytes: store.log.segments.segmentBytes,
    retryPolicy: new ReadRetryPolicy(silentLogger),
    warm: async (ranges) => {
      loadFailureCount -= 1
      if (loadFailureCount >= 0) throw Object.assign(new Error('bad sector'), { code: 'EIO' })
      warmed.push(...ranges)
    },
  }
  pool = new QueryPool(parts)
  threadCount = 0
  process.on('worker', noteThread)
})
afterEach(async () => {
  process.off('worker', noteThread)
  await pool.close()
})

async function fillStore(): Promise<void> {
  const source = createRecordSource()
  source.topic = Buffer.from('T')
  source.topicEnd = source.topic.length
  source.bornHost = HOST
  source.storeHost = HOST
  source.properties = Buffer.from('KEYS\u0001a\u0002')
  source.propertiesEnd = source.properties.length
  for (let count = 0; count < MESSAGES; count += 1) store.append(source, store.tail('T', 0))
  await whenBuilt(store)
}

function findAtStart(): Promise<number> {
  const queue = { topic: 'T', queueId: 0, minOffset: 0, endOffset: MESSAGES }
  return pool.findByTime({ ...queue, timestampMs: 1, boundary: 'lower' })
}

async function countByKey(countMax: number): Promise<number> {
  const times = { beginTimestampMs: 0, endTimestampMs: Number.MAX_SAFE_INTEGER }
  const found = await pool.findByKey({ keyHash: indexKeyHash('T', 'a'), countMax, ...times })
  return found.physicalOffsets.length
}

test('data in memory is found without a thread', async () => {
  expect(await findAtStart()).toBe(0)
  expect(await countByKey(64)).toBe(64)
  expect(warmed).toEqual([])
  expect(threadCount).toBe(0)
})

test('data on the disk is loaded without a thread', async () => {
  isInMemory = (position) => warmed.some((range) => range.position === position)
  expect(await findAtStart()).toBe(0)
  expect(await countByKey(10)).toBe(10)
  expect(warmed.length).toBeGreaterThan(10)
  expect(threadCount).toBe(0)
})

test('a look-up is repeated when a load fails', async () => {
  isInMemory = (position) => warmed.some((range) => range.position === position)
  loadFailureCount = 2
  expect(await countByKey(10)).toBe(10)
  expect(loadFailureCount).toBeLessThan(0)
})

test('a look-up with many reads runs in a thread', async () => {
  expect(await countByKey(MESSAGES)).toBe(MESSAGES)
  expect(threadCount).toBe(1)
})

test('a look-up runs in a thread if its data does not stay in memory', async () => {
  isInMemory = () => false
  expect(await findAtStart()).toBe(0)
  expect(threadCount).toBe(1)
})

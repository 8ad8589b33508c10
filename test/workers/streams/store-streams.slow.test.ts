/** Goal: streams keep their events and their ends in a store with threads, on a real disk. */
import { cpSync, linkSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { lightNameOf } from '../../../engine/format/light-names.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { copyOf } from '../../../engine/read/log-span.ts'
import { openStore } from '../../../workers/index.ts'
import { StoreThreads } from '../../../workers/jobs/store-threads.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { flipByte } from '../../helpers/damage.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'

const SMALL = { size: 'small', segmentBytes: 64 * 1024 } as const
const topic = 'T'

/** The stream `old` has three events in the first segment, and `busy` has a thousand after them. */
async function fill(directory: string): Promise<void> {
  const store = await openStore(directory, SMALL)
  const events = (stream: string, length: number) =>
    Array.from({ length }, (_, index) => ({ topic, stream, body: `${index}` }))
  await store.appendBatch([...events('old', 3), ...events('busy', 1000)])
  await store.close()
}

async function read(store: ThreadedStore, name: string, queueOffset: number) {
  if (store.light === undefined) await store.openLightQueues()
  const request = { queueOffset, messageCountMax: 2 }
  const found = await store.reads.queue(lightNameOf(topic, name), 0, request)
  const bodies = [...messagesIn(copyOf(found.spans))].map(({ body }) => body.toString())
  return [found.status, found.nextBeginOffset, ...bodies]
}

test('the read interface serves a stream, also after a corrupt unit', async () => {
  using folder = temporaryFolder('streams')
  await fill(folder.path)
  const derived = join(folder.path, 'agena/streams')
  flipByte(join(derived, readdirSync(derived).find((name) => name.startsWith('units'))!), 30)
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) }
  await using store = await ThreadedStore.open(folder.path, { ...SMALL, logger })
  expect(await read(store, 'old', 1)).toEqual(['FOUND', 3, '1', '2'])
  expect(warnings).toEqual([expect.stringMatching(/corrupt at unit.*rebuilt from the log/)])
  expect(await read(store, 'busy', 500)).toEqual(['FOUND', 502, '500', '501'])
  expect(await read(store, 'old', 3)).toEqual(['OFFSET_OVERFLOW_ONE', 3])
  expect(await read(store, 'old', 4)).toEqual(['OFFSET_OVERFLOW_BADLY', 3])
  expect(await read(store, 'none', 0)).toEqual(['NO_MESSAGE_IN_QUEUE', 0])
})

test('the end of a stream outlives its events and derived files, but not its topic', async () => {
  using folder = temporaryFolder('streams')
  await fill(folder.path)
  {
    await using store = await ThreadedStore.open(folder.path, SMALL)
    await store.retention.deleteBefore(SMALL.segmentBytes)
    expect(await read(store, 'old', 0)).toEqual(['OFFSET_TOO_SMALL', 3])
  }
  rmSync(join(folder.path, 'agena/streams'), { recursive: true })
  {
    await using store = await ThreadedStore.open(folder.path, SMALL)
    expect(await read(store, 'old', 0)).toEqual(['OFFSET_TOO_SMALL', 3])
    await store.deleteTopic(topic)
    expect(await read(store, 'busy', 999)).toEqual(['NO_MESSAGE_IN_QUEUE', 0])
  }
  await using store = await openStore(folder.path, SMALL)
  expect(await store.append({ topic, stream: 'old', body: '' })).toMatchObject({ streamOffset: 0 })
})

test.each([
  { cutCount: 1, isKept: true },
  { cutCount: 3, isKept: false },
])('the saved table outlives a truncation only after its end: %o', async ({ cutCount, isKept }) => {
  using folder = temporaryFolder('streams')
  await fill(folder.path)
  const table = join(folder.path, 'agena/streams/table')
  // A file that is saved again loses this second name.
  linkSync(table, join(folder.path, 'first-table'))
  const killed = await openStore(folder.path, SMALL)
  await killed.appendBatch(['kept', 'cut'].map((body) => ({ topic, stream: 'busy', body })))
  await killed.truncate({ topic, from: 1005 - cutCount, splitCommit: true })
  await killed.append({ topic, stream: 'old', body: 'later' })
  await killed.flush()
  await killed.destroy(new Error('killed'))
  await using store = await ThreadedStore.open(folder.path, SMALL)
  await store.streams?.whenIdle()
  expect(statSync(table).nlink).toBe(isKept ? 2 : 1)
  expect(await read(store, 'busy', 998)).toEqual(
    isKept ? ['FOUND', 1000, '998', '999'] : ['FOUND', 999, '998'],
  )
  expect(await read(store, 'old', 3)).toEqual(['FOUND', 4, 'later'])
  if (isKept) expect(await read(store, 'busy', 1000)).toEqual(['FOUND', 1001, 'kept'])
})

test.each([
  [1, 2],
  [200, 1],
])('250,000 events in %i topics ask for %i checkpoints', async (topicCount, checkpointCount) => {
  using folder = temporaryFolder('streams')
  await using store = await openStore(folder.path, { segmentBytes: 64 * MIB, index: false })
  using asks = vi.spyOn(StoreThreads.prototype, 'askReput')
  const events = Array.from({ length: 1000 }, (_, index) => {
    return { topic: `T${index % topicCount}`, stream: 'one', body: '' }
  })
  for (let batch = 0; batch < 250; batch += 1) await store.appendBatch(events)
  // Threads that start late get all requests at once.
  const syncs = () => asks.mock.calls.filter(([{ kind }]) => kind === 'sync')
  await until(() => syncs().length > 0)
  expect(syncs()).toHaveLength(checkpointCount)
})

test('after a kill, a thread recovers a large log from its checkpoint on', async () => {
  using folder = temporaryFolder('streams')
  const [live, killed] = [join(folder.path, 'live'), join(folder.path, 'killed')]
  const options = { segmentBytes: 40 * MIB, indexSlotCount: 100, indexEntryCount: 1000 }
  const stepped = new SteppedStore(nodeFileSystem(), live, options)
  const body = 'x'.repeat(MIB)
  const offsets = Array.from({ length: 36 }, (_, index) => {
    const offset = stepped.append({ body, keys: `key${index}` })
    stepped.flush()
    if (index === 33) {
      stepped.reput()
      stepped.syncQueues()
    }
    return offset
  })
  cpSync(live, killed, { recursive: true })
  stepped.close()
  const segment = segmentPath(join(killed, 'commitlog'), 0)
  flipByte(segment, offsets[34]! + 500)
  await expect(openStore(killed, options)).rejects.toMatchObject({ code: 'STORE_LOG_CORRUPT' })
  flipByte(segment, offsets[34]! + 500)
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) }
  await using store = await openStore(killed, { ...options, logger })
  expect(warnings).toContainEqual(expect.stringContaining(`rebuilt from ${offsets[33]}`))
  expect(await store.append({ topic, body: '' })).toMatchObject({ queueOffset: 36 })
  for (const index of [32, 33, 34, 35]) {
    expect(await store.query(topic, `key${index}`)).toMatchObject([{ queueOffset: index }])
  }
})

/**
 * Goal: a backup is complete or fails, whatever the writer does meanwhile.
 * Method: a backup pauses at one step after the other, while the writer appends and removes.
 */
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { afterAll, expect, test, vi } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { BackupTarget } from '../../../workers/backup/backup-target.ts'
import { copyStore } from '../../../workers/backup/store-copier.ts'
import { type LogStore, openStore } from '../../../workers/index.ts'
import type { PausedBackup } from '../../helpers/paused-backup-worker.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

vi.setConfig({ testTimeout: 300_000 })

const SIZES = {
  segmentBytes: 4096,
  consumeQueueFileBytes: 200,
  indexSlotCount: 16,
  indexEntryCount: 64,
}
const OPTIONS = { ...SIZES, size: 'small' } as const
const OFFSETS = 'config/consumerOffset.json'
const POSITION_COUNT = 20
const STRIDE = 3
const worker = new Worker(new URL('../../helpers/paused-backup-worker.js', import.meta.url))
afterAll(() => worker.terminate())

/** Each commit fills a segment, and has the only event of a stream. */
async function append(store: LogStore, count: number): Promise<void> {
  for (let left = count; left > 0; left -= 1) {
    const next = store.range('T').maxOffset
    const event = { topic: 'T', stream: `s${next}`, body: String(next).padEnd(2500) }
    await store.commit([event], { positions: { [`p${next % POSITION_COUNT}`]: next } })
  }
  await store.flush()
}

async function expectComplete(path: string, countMin: number): Promise<void> {
  await using copy = await openStore(path, OPTIONS)
  const { minOffset, maxOffset } = copy.range('T')
  const all = Array.from({ length: maxOffset }, (_, index) => index)
  expect(maxOffset).toBeGreaterThanOrEqual(countMin)
  const bodies: number[] = []
  for await (const { body } of copy.scan({ topic: 'T' })) bodies.push(Number(body.toString()))
  expect(bodies, path).toEqual(all.slice(minOffset))
  const ends = all.map((index) => copy.range({ topic: 'T', stream: `s${index}` }).maxOffset)
  expect(ends, path).toEqual(all.map(() => 1))
  const newest = all.slice(-POSITION_COUNT)
  expect(
    newest.map((index) => copy.position(`p${index % POSITION_COUNT}`)),
    path,
  ).toEqual(newest)
}

const trim = (keptCount: number) => async (store: LogStore) => {
  await append(store, 2)
  await store.queue('T').trim({ before: store.range('T').maxOffset - keptCount })
}
const truncate = async (store: LogStore) => {
  const { maxOffset } = store.range('T')
  await store.append({ topic: 'T', body: 'removed' })
  await store.queue('T').truncate({ from: maxOffset })
  await append(store, 1)
}
const ACTIONS = [
  ['a trim', trim(4), ['copied']],
  ['a trim of all that it began with', trim(1), ['copied', 'STORE_IO_FAILED']],
  ['a truncation', truncate, ['STORE_GENERATION_CHANGED']],
] as const

test.each(ACTIONS)('from outside, during %s', async (_, act, outcomes) => {
  using folder = temporaryFolder('backup')
  const root = join(folder.path, 'live')
  await using store = await openStore(root, OPTIONS)
  await append(store, 4)
  const stride = act === truncate ? 4 * STRIDE : STRIDE
  for (let step = 1 + new SeededRandom().below(stride); ; step += stride) {
    await trim(4)(store)
    const [path, word] = [join(folder.path, `${step}`), new Int32Array(new SharedArrayBuffer(4))]
    const count = store.range('T').maxOffset
    worker.postMessage({ root, path, step, word } satisfies PausedBackup)
    const [state] = await once(worker, 'message')
    if (state === 'copied') return expect(step).toBeGreaterThan(10)
    expect(state).toBe('paused')
    await act(store).finally(() => {
      Atomics.store(word, 0, 1)
      Atomics.notify(word, 0)
    })
    const [outcome] = await once(worker, 'message')
    expect(outcomes).toContain(outcome)
    if (outcome === 'copied') await expectComplete(path, count)
  }
})

test.each(ACTIONS)('by the writer itself, during %s', async (_, act) => {
  using folder = temporaryFolder('backup')
  await using store = await openStore(join(folder.path, 'live'), OPTIONS)
  await append(store, 6)
  const path = join(folder.path, 'copy')
  const [backup] = await Promise.all([
    store.backup(path).catch((error: unknown) => error),
    act(store),
  ])
  if (act === truncate && backup !== undefined) {
    expect(backup).toMatchObject({ code: 'STORE_GENERATION_CHANGED' })
  } else await expectComplete(path, 6)
})

test('a topic that is deleted and created again is the old one or the new one', () => {
  using folder = temporaryFolder('backup')
  const files = nodeFileSystem()
  const seen = new Set<string>()
  for (let step = 1, count = step; count >= step - 1; step += 1) {
    const source = storeLayout(join(folder.path, `live-${step}`))
    const live = new SteppedStore(files, source.root, SIZES)
    const settle = () => [live.reput(), live.flush(), live.syncQueues()]
    for (const queueId of [0, 0, 1]) live.append({ topic: 'T', queueId, body: 'old' })
    settle()
    mkdirSync(source.config, { recursive: true })
    writeFileSync(join(source.root, OFFSETS), 'old offsets')
    count = 0
    const throwIfStopped = () => {
      count += 1
      if (count !== step) return
      writeFileSync(join(source.root, OFFSETS), 'new offsets')
      live.deleteTopic('T')
      live.append({ topic: 'T', body: 'new' })
      settle()
    }
    const path = join(folder.path, `copy-${step}`)
    const target = new BackupTarget(files, source, path)
    const ignore = () => undefined
    const watcher = { endOffset: ignore, onSegmentsOpened: ignore, onProgress: ignore }
    copyStore(files, source, target, { ...watcher, throwIfStopped })
    target.finish()
    live.close()
    const copy = new SteppedStore(files, path, SIZES)
    copy.reput()
    const queues = [0, 1].map((queueId) =>
      copy
        .readAll('T', queueId)
        .map(({ body }) => body)
        .join(),
    )
    seen.add([...queues, readFileSync(join(path, OFFSETS))].join('|'))
    copy.close()
  }
  expect([...seen].sort()).toEqual(['new||new offsets', 'old,old|old|old offsets'])
})

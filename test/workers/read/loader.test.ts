/** The loader with real files, in Node's pool and in its thread. */
import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { StoreError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { loadedPages } from '../../../engine/file/loaded-pages.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { dropFromCache } from '../../../net/cli/bench/host/page-cache.ts'
import { LoadPool } from '../../../workers/read/load-pool.ts'
import { Loader } from '../../../workers/read/loader.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = {
  segmentBytes: 8 * MIB,
  messageBytesMax: MIB,
  consumeQueueFileBytes: 20 * 100,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const COUNTS = [
  ['in the pool', 10],
  ['in the thread', 150],
] as const

/** Records that lie far apart, in a segment that is evicted if its file system allows that. */
function coldSegment(count: number) {
  const folder = temporaryFolder('loader')
  const stepped = new SteppedStore(nodeFileSystem(), folder.path, OPTIONS)
  onTestFinished(() => {
    stepped.kill()
    folder[Symbol.dispose]()
  })
  const { log } = stepped.store
  const records = Array.from({ length: count }, (_, index) => {
    stepped.append({ body: 'o'.repeat(40 * KIB) })
    return [stepped.append({ body: '文'.repeat(100 + index) }), log.lastRecordBytes] as const
  })
  if (!isPortableRun) dropFromCache(folder.path)
  const segment = log.segments.first!
  const file = { path: segment.path, ranges: records.flat(), checks: 'records' as const }
  const isResident = () => records.every((record) => segment.region.isResident(...record))
  return { folder: folder.path, segment, records, file, isResident }
}

/** Each read takes `readMs` on a simulated clock. */
function timedPool(readMs: number) {
  const positions = new Set<number>()
  let nowMs = performance.now()
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  const pool = new LoadPool(({ position }) => {
    positions.add(position)
    nowMs += readMs
    return Promise.resolve(true)
  })
  return { pool, positions }
}

const scriptOf = (code: string) => new URL(`data:text/javascript,${encodeURIComponent(code)}`)
/** Only a thread's loads end as verified. */
const VERIFYING_THREAD = scriptOf(`
  import { parentPort as port } from 'node:worker_threads'
  port.once('message', () => port.on('message', ({ id }) => {
    port.postMessage({ id, isVerified: true })
  }))`)
const FAILING_THREAD = scriptOf('throw new Error("no memory")')

const queueLoad = (queueId: number, length: number) => [
  {
    path: 'log',
    ranges: Array.from({ length }, (_, at) => [(4 * at + queueId) * 8 * KIB, KIB]).flat(),
  },
]

it.each(COUNTS)('rejects the load of a missing file, and serves others: %s', async (_, count) => {
  const { folder, file } = coldSegment(count)
  const loader = new Loader()
  const missing = { ...file, path: join(folder, 'missing') }
  expect(await Promise.allSettled([loader.load([missing]), loader.load([file])])).toMatchObject([
    { reason: { code: 'STORE_IO_FAILED', cause: { code: 'ENOENT' } } },
    { value: false },
  ])
})

it('declines regions in the pool, and does not count them as loaded', async () => {
  const region = { path: 'never opened', ranges: [0, MIB], checks: 'regions' as const }
  expect(await new Loader().load([region])).toBe(false)
  expect(loadedPages.has(region.path, 0, 1)).toBe(false)
})

describe.skipIf(isPortableRun)('with mappings', () => {
  it.each(COUNTS)('brings records into memory: %s', async (_, count) => {
    const { file, isResident } = coldSegment(count)
    await new Loader().load([file])
    expect(isResident()).toBe(true)
  })

  it('verifies records, and survives pages whose mapping would raise SIGBUS', async () => {
    const { segment, records, file } = coldSegment(150)
    const loader = new Loader()
    const mapped = segment.region.bytes
    // On a busy machine the pool may overtake the thread, and verifies nothing.
    const load = async (): Promise<boolean> => {
      const lingering: Promise<unknown>[] = []
      const onLingering = (work: Promise<unknown>) => lingering.push(work)
      const isVerified = await loader.load([{ ...file, mapped }], { onLingering })
      await Promise.allSettled(lingering)
      return lingering.length > 0 ? load() : isVerified
    }
    expect(await load()).toBe(true)
    mapped[records[149]![0] + 200]! ^= 1
    expect(await load()).toBe(false)
    truncateSync(file.path, MIB)
    expect(await load()).toBe(false)
  })

  it('moves the first loads of a catch-up to the thread when the pool is slow', async () => {
    const { pool, positions } = timedPool(10)
    const loader = new Loader(VERIFYING_THREAD, pool)
    const loads = [0, 1, 2, 3].map((queueId) => loader.load(queueLoad(queueId, 32)))
    expect(await Promise.all(loads)).toEqual([true, true, true, true])
    expect(positions.size).toBeLessThan(16)
  })

  it.each([
    ['one pull at 200 requests per second', 5, 32],
    ['a short load', 100, 16],
  ])('starts no thread for %s', async (_, readMs, count) => {
    const { pool, positions } = timedPool(readMs)
    expect(await new Loader(VERIFYING_THREAD, pool).load(queueLoad(0, count))).toBe(false)
    expect(positions.size).toBe(count)
  })

  it('completes a moved load in the pool when its thread fails', async () => {
    const { pool, positions } = timedPool(10)
    const onThreadFailure = vi.fn<(failure: StoreError) => void>()
    await new Loader(FAILING_THREAD, pool).load(queueLoad(0, 32), { onThreadFailure })
    expect([positions.size, onThreadFailure.mock.calls.length]).toEqual([32, 1])
  })

  it('leaves the loads to the pool when its thread fails, and says so', async () => {
    const { file, isResident } = coldSegment(150)
    const loader = new Loader(FAILING_THREAD)
    const onFailure = vi.fn<(failure: StoreError) => void>()
    await loader.load([file], { onThreadFailure: onFailure })
    expect(isResident()).toBe(true)
    await loader.load([file], { onThreadFailure: onFailure })
    expect(onFailure.mock.calls).toMatchObject([[{ cause: { message: 'no memory' } }]])
  })
})

/** On a disk with latency, the loader makes the reads of the library, and wastes none. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { LOADED_MS_MAX } from '../../../engine/file/loaded-pages.ts'
import { dropFromCache } from '../../../net/cli/bench/host/page-cache.ts'
import { SlowDisk, whyNoSlowDisk } from '../../../scripts/slow-disk/slow-disk.ts'
import { openReader, openStore } from '../../../workers/index.ts'
import { BLOCK_BYTES, TAKEN_MS } from '../../../workers/read/dense-blocks.ts'
import { Loader } from '../../../workers/read/loader.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'

const COUNT = 300
/** A disk that seems short of requests gets one for a whole block, but never for one record. */
const GAP_BYTES = BLOCK_BYTES
const BODIES = Array.from({ length: COUNT }, (_, index) => `${index} `.padEnd(KIB, 'x'))
const OPTIONS = { segmentBytes: 16 * MIB, blockHashBytesPerSecond: 0 }
const why = whyNoSlowDisk()

describe.skipIf(why !== '')(`a topic whose records lie far apart${why}`, () => {
  let disk: SlowDisk
  let path: string

  beforeAll(async () => {
    disk = new SlowDisk()
    path = join(disk.path, 'store')
    await using store = await openStore(path, OPTIONS)
    for (const body of BODIES) {
      await store.append({ topic: 'rare', stream: 'one', keys: ['key'], body })
      await store.append({ topic: 'bulk', body: Buffer.alloc(GAP_BYTES) })
    }
  })
  afterAll(() => disk[Symbol.dispose]())

  /** Evicts the store, and reads all messages. */
  async function costOf(read: () => Promise<readonly string[]>) {
    // Until then, the pages of the previous read count as in memory, and would not be loaded.
    await sleep(LOADED_MS_MAX)
    const drop = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none']
    const folders = ['commitlog', 'consumequeue', 'index', 'agena/streams']
    execFileSync('find', [...folders, '-type', 'f', '-exec', ...drop, ';'], { cwd: path })
    const ownBytes = () =>
      Number(/read_bytes: (\d+)/.exec(readFileSync('/proc/thread-self/io', 'latin1'))![1])
    const before = { all: disk.reads().bytes, own: ownBytes() }
    expect(await read()).toEqual(BODIES)
    const bytes = disk.reads().bytes - before.all
    expect(bytes / COUNT).toBeGreaterThan(4 * KIB)
    // Asking whether a page is in memory starts its read, which counts for the event loop.
    expect((ownBytes() - before.own) / bytes).toBeLessThan(0.25)
    return bytes / COUNT
  }

  async function bodiesOf(records: AsyncIterable<{ readonly body: Buffer }>): Promise<string[]> {
    const bodies: string[] = []
    for await (const { body } of records) bodies.push(body.toString())
    return bodies
  }

  test.each([{}, { stream: 'one' }])('a scan of %o, in the store and a reader', async (part) => {
    await using store = await openStore(path, OPTIONS)
    await using reader = await openReader(path)
    for (const source of [store, reader]) {
      const scan = () => bodiesOf(source.scan({ topic: 'rare', ...part }))
      await scan()
      expect(await costOf(scan)).toBeLessThan(8 * KIB)
    }
  })

  test('a query by key', async () => {
    await using store = await openStore(path, OPTIONS)
    const query = async () =>
      (await store.query('rare', 'key', { countMax: COUNT })).map(({ body }) => body.toString())
    expect(await costOf(query)).toBeLessThan(10 * KIB)
  })

  test('pulls', async () => {
    await using store = await ThreadedStore.open(path, OPTIONS)
    const pullAll = async (): Promise<string[]> => {
      const bodies: string[] = []
      while (bodies.length < COUNT) {
        const request = { queueOffset: bodies.length, messageCountMax: 32 }
        const { records } = await store.read('rare', 0, request)
        bodies.push(...records.toString('latin1').match(/\d+ x{1000,}/g)!)
      }
      return bodies
    }
    expect(await costOf(pullAll)).toBeLessThan(8 * KIB)
  })
})

test.skipIf(why !== '')(`dense blocks are read whole again after an eviction${why}`, async () => {
  const [queueCount, pageCount] = [8, 6144]
  using disk = new SlowDisk({ readLimits: { requestsPerSecond: 3000, bytesPerSecond: 40e6 } })
  mkdirSync(join(disk.path, 'commitlog'))
  const path = join(disk.path, 'commitlog', 'segment')
  writeFileSync(path, Buffer.alloc(pageCount * 4 * KIB, 1))
  const loader = new Loader()
  const loadQueue = (_none: unknown, queue: number) => {
    const pages = Array.from({ length: pageCount / queueCount }, (_, at) => queue + at * queueCount)
    return loader.load([{ path, ranges: pages.flatMap((page) => [page * 4 * KIB, 4 * KIB]) }])
  }
  for (let round = 0; round < 2; round += 1) {
    await sleep(TAKEN_MS)
    dropFromCache(disk.path)
    const before = disk.reads().requests
    await Promise.all(Array.from({ length: queueCount }, loadQueue))
    const requestCount = disk.reads().requests - before
    expect(requestCount).toBeGreaterThan(0)
    expect(requestCount).toBeLessThan(pageCount / 4)
  }
})

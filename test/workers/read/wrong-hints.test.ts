/** Every way to read returns the same, whatever the hints of the page cache say. */
import { closeSync, openSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { KIB, MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import { CachedRead, readCachedBytes } from '../../../engine/file/hints.ts'
import { LoadedPages, loadedPages } from '../../../engine/file/loaded-pages.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { openStore } from '../../../workers/index.ts'
import { Loader } from '../../../workers/read/loader.ts'
import { LIES, lyingHints } from '../../helpers/lying-hints.ts'
import { lyingLoader } from '../../helpers/lying-loader.ts'
import { popFields } from '../../helpers/pop-requests.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { pullFields, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { until, whenBuilt } from '../../helpers/until.ts'

const { POP_MESSAGE, PULL_MESSAGE, QUERY_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const BODIES = Array.from({ length: 40 }, (_, index) => `${index}`.padEnd(KIB, '.'))
const bodiesIn = (records: Buffer) => [...messagesIn(records)].map(({ body }) => body.toString())

describe.each(LIES)('with hints that answer: %s', (lie) => {
  test('a broker serves pulls, POP, queries and scheduled messages', async () => {
    using _hints = lyingHints(new SeededRandom(), lie)
    using _loader =
      lie === 'mixed' || lie === 'zero' ? await lyingLoader(new SeededRandom()) : undefined
    await using running = await RunningStandalone.start()
    const send = (topic: string, properties: string, body: string) =>
      running.ask(SEND_MESSAGE_V2, sendFields(topic, { i: properties }), Buffer.from(body))
    await send('Later', 'TIMER_DELAY_MS\x011\x02', 'due')
    for (const body of BODIES) await send('T', 'KEYS\x01key\x02', body)
    const { store } = running.server.broker
    await whenBuilt(store)

    const pulled: string[] = []
    const popped: string[] = []
    await until(async () => {
      const pull = await running.ask(PULL_MESSAGE, pullFields('T', { queueOffset: pulled.length }))
      pulled.push(...bodiesIn(pull.body))
      popped.push(...bodiesIn((await running.ask(POP_MESSAGE, popFields('T', 'poppers'))).body))
      return Math.min(pulled.length, popped.length) >= BODIES.length
    })
    const times = { beginTimestamp: 0, endTimestamp: Number.MAX_SAFE_INTEGER }
    const found = await running.ask(QUERY_MESSAGE, { topic: 'T', key: 'key', maxNum: 64, ...times })
    expect([pulled, popped]).toEqual([BODIES, BODIES])
    expect(bodiesIn(found.body).sort()).toEqual(BODIES.toSorted())
    await until(async () => (await running.ask(PULL_MESSAGE, pullFields('Later'))).body.length > 0)
    expect(store.reads.failedCount).toBe(0)
  })

  test('the library scans a queue and a stream after a restart', async () => {
    using folder = temporaryFolder('hints')
    const first = await openStore(folder.path, { size: 'small' })
    await first.appendBatch(BODIES.map((body) => ({ topic: 'T', stream: 'ann', body })))
    await first.close()
    using _hints = lyingHints(new SeededRandom(), lie)
    await using store = await openStore(folder.path, { size: 'small' })
    for (const options of [{}, { topic: 'T' }, { topic: 'T', stream: 'ann' }]) {
      const records = await Array.fromAsync(store.scan(options))
      expect(records.map(({ body }) => body.toString())).toEqual(BODIES)
    }
  })
})

test.runIf(!isPortableRun)('a read of no bytes is the end only where the file ends', () => {
  using folder = temporaryFolder('hints')
  const path = join(folder.path, 'file')
  writeFileSync(path, 'ten bytes.')
  const fd = openSync(path, 'r')
  using _file = { [Symbol.dispose]: () => closeSync(fd) }
  using _hints = lyingHints(new SeededRandom(), 'zero')
  const results = [9, 10].map((position) => readCachedBytes(fd, Buffer.alloc(4), 0, 4, position))
  expect(results).toEqual([CachedRead.NOT_IN_MEMORY, CachedRead.END_OF_FILE])
})

test('only the loaded pages count as in memory, and not for long', async () => {
  using clock = new TestClock()
  const pages = new LoadedPages()
  pages.add('log', [15 * PAGE_BYTES + 1, PAGE_BYTES])
  const bytesAt = (page: number, path = 'log') => pages.bytesAt(path, page * PAGE_BYTES, MIB)
  expect([bytesAt(14), bytesAt(15), bytesAt(15, 'other')]).toEqual([0, 2 * PAGE_BYTES, 0])
  await clock.skip(1_000)
  expect(bytesAt(15)).toBe(0)
})

test('pages beyond the end of a file never count as loaded', async () => {
  using folder = temporaryFolder('hints')
  const path = join(folder.path, 'file')
  writeFileSync(path, '')
  truncateSync(path, PAGE_BYTES)
  await new Loader().load([{ path, ranges: [0, 3 * PAGE_BYTES] }])
  expect(loadedPages.has(path, PAGE_BYTES, 1)).toBe(false)
})

/** The loader's thread learns from the stores when somebody may wait for a flush. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { performance } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { Loader, loader } from '../../../workers/read/loader.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const ECHOING_THREAD = `
  import { parentPort as port } from 'node:worker_threads'
  port.once('message', () => port.on('message', ({ id, flushes }) => {
    port.postMessage({ id, failure: { code: flushes } })
  }))`

test.skipIf(isPortableRun)('loads give way until flushes have paused', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(1000)
  onTestFinished(() => now.mockRestore())
  const own = new Loader(new URL(`data:text/javascript,${encodeURIComponent(ECHOING_THREAD)}`))
  const flushes = (isFlushSync = false) =>
    own.load([{ path: 'log', ranges: [0, 8 * MIB] }], { isFlushSync }).catch((e) => e.cause.code)
  expect([await flushes(), await flushes(true)]).toEqual([undefined, 'each send'])
  own.expectFlushes()
  expect([await flushes(), await flushes(true)]).toEqual(['occasional', 'each send'])
  now.mockReturnValue(4000)
  expect(await flushes()).toBeUndefined()
})

test.each(['async', 'sync'] as const)('a store with %s flush tells the loader', async (flush) => {
  using folder = temporaryFolder()
  await using store = await ThreadedStore.open(folder.path, { segmentBytes: 8 * MIB, flush })
  const spies = [vi.spyOn(loader, 'load'), vi.spyOn(loader, 'expectFlushes')] as const
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  const { path } = store.log.segments.first!
  await store.reads.loadFiles([{ path, position: 0, lengthBytes: 1 }])
  expect(spies[0].mock.lastCall?.[1]?.isFlushSync).toBe(flush === 'sync')
  store.wantFlush(1)
  expect(spies[1]).toHaveBeenCalledOnce()
})

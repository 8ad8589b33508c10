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
  port.once('message', () => port.on('message', ({ id, isBesideFlushes }) => {
    port.postMessage({ id, isVerified: isBesideFlushes })
  }))`

test.skipIf(isPortableRun)('loads give way until flushes have paused', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(1000)
  onTestFinished(() => now.mockRestore())
  const own = new Loader(new URL(`data:text/javascript,${encodeURIComponent(ECHOING_THREAD)}`))
  const givesWay = () => own.load([{ path: 'log', ranges: [0, 8 * MIB] }])
  expect(await givesWay()).toBe(false)
  own.expectFlushes()
  expect(await givesWay()).toBe(true)
  now.mockReturnValue(4000)
  expect(await givesWay()).toBe(false)
})

test.each([
  ['async', 0],
  ['sync', 1],
] as const)('with %s flush, a load expects flushes %i times', async (flush, count) => {
  using folder = temporaryFolder()
  await using store = await ThreadedStore.open(folder.path, { segmentBytes: 8 * MIB, flush })
  const expectFlushes = vi.spyOn(loader, 'expectFlushes')
  onTestFinished(() => expectFlushes.mockRestore())
  const { path } = store.log.segments.first!
  await store.reads.loadFiles([{ path, position: 0, lengthBytes: 1 }])
  expect(expectFlushes).toHaveBeenCalledTimes(count)
  store.wantFlush(1)
  expect(expectFlushes).toHaveBeenCalledTimes(count + 1)
})

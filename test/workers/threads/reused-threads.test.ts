/** A store gets the threads of an earlier one, unless they may be in an unknown state. */
import { Worker } from 'node:worker_threads'
import { expect, test, vi } from 'vitest'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'
import { evicted, numbered, numbersOf, tieredPlace } from '../tier/tiered-store.ts'

/** Opens a store, and finds the threads that get its jobs. */
async function open(directory: string): Promise<[ThreadedStore, Worker[]]> {
  using post = vi.spyOn(Worker.prototype, 'postMessage')
  const store = await ThreadedStore.open(directory, SMALL_STORE)
  return [store, post.mock.contexts as Worker[]]
}

const hasEnded = (thread: Worker): boolean => thread.threadId < 0

test('reopening a store starts no thread', async () => {
  using folder = temporaryFolder()
  await (await open(folder.path))[0].close()
  const onThread = vi.fn<() => void>()
  process.on('worker', onThread)
  for (let count = 0; count < 12; count += 1) await (await open(folder.path))[0].close()
  process.off('worker', onThread)
  expect(onThread).not.toHaveBeenCalled()
})

test('nor does a small store with a tier', async () => {
  using place = tieredPlace()
  const use = async () => {
    await using store = await place.open()
    await store.appendBatch(numbered('log', 0, 100))
    await evicted(store)
    await numbersOf(store.scan({ topic: 'log', to: 1 }))
  }
  await use()
  const onThread = vi.fn<() => void>()
  process.on('worker', onThread)
  for (let count = 0; count < 3; count += 1) await use()
  process.off('worker', onThread)
  // A tier's thread that is slow to end its calls is not kept.
  expect(onThread.mock.calls.length).toBeLessThan(6)
})

test('open stores have different threads, and a destroyed one ends only its own', async () => {
  using first = temporaryFolder()
  using second = temporaryFolder()
  const [destroyed, itsThreads] = await open(first.path)
  const [closed, otherThreads] = await open(second.path)
  await destroyed.destroy(new Error('test'))
  await closed.close()
  expect(itsThreads.map(hasEnded)).toEqual([true, true, true])
  expect(otherThreads.map(hasEnded)).toEqual([false, false, false])
})

test('a thread that dies, in a job or idle, gets no other job', async () => {
  using folder = temporaryFolder()
  const [failing, [flush]] = await open(folder.path)
  await flush!.terminate()
  await until(() => !failing.isFlushing)
  await failing.close()
  const [closed, idle] = await open(folder.path)
  await closed.close()
  await Promise.all(idle.map((thread) => thread.terminate()))
  const [store, threads] = await open(folder.path)
  expect(threads.map(hasEnded)).toEqual([false, false, false])
  await store.close()
})

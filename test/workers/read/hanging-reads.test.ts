/** A read that hangs delays only the readers of its data, in the pool and in the thread. */
import { setEnvironmentData } from 'node:worker_threads'
import { expect, it } from 'vitest'
import { GIB, KIB, MIB } from '../../../engine/base/units.ts'
import { LoadWord } from '../../../workers/read/load-pipeline.ts'
import { EXTENT_BYTES_MAX } from '../../../workers/read/load-plan.ts'
import { LoadPool, POOL_READS_MAX } from '../../../workers/read/load-pool.ts'
import { Loader } from '../../../workers/read/loader.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'

const THREAD_STATE = JSON.stringify(
  new URL('../../../engine/base/thread-state.js', import.meta.url),
)
/** It hangs in a load with a mapping until the first byte of that is set, and then steps on. */
const HANGING_THREAD = `
  import { parentPort as port } from 'node:worker_threads'
  import { ownThreadId } from ${THREAD_STATE}
  port.once('message', (words) => port.on('message', ({ id, files: [{ mapped }] }) => {
    Atomics.store(words, ${LoadWord.THREAD_ID}, ownThreadId())
    Atomics.add(words, ${LoadWord.STEP_COUNT}, 1)
    if (mapped) Atomics.wait(new Int32Array(mapped.buffer), 0, 0, 60_000)
    Atomics.add(words, ${LoadWord.STEP_COUNT}, 1)
    port.postMessage({ id, isVerified: true })
  }))`

/** The real thread, where a look at the file `unreachable` takes until the gate is set. */
const UNREACHABLE_THREAD = `
  import fs from 'node:fs'
  import { syncBuiltinESMExports } from 'node:module'
  import { getEnvironmentData } from 'node:worker_threads'
  const { statSync } = fs
  fs.statSync = (path, ...rest) => {
    if (path === 'unreachable') Atomics.wait(getEnvironmentData('gate'), 0, 0, 60_000)
    return statSync(path, ...rest)
  }
  syncBuiltinESMExports()
  await import(${JSON.stringify(new URL('../../../workers/read/load-worker.js', import.meta.url))})`

/** Reads of the first `hangingBytes` wait for `end`. */
function hangingPool(hangingBytes: number) {
  const end = Promise.withResolvers<boolean>()
  const pool = new LoadPool(({ position }) =>
    position < hangingBytes ? end.promise : Promise.resolve(true),
  )
  return { pool, end: () => end.resolve(true) }
}

const at = (position: number, count = 1) => [
  {
    path: 'log',
    ranges: Array.from({ length: count }, (_, index) => [position + index * MIB, 100]).flat(),
    checks: 'records' as const,
  },
]

it('serves others while many readers wait for one page in the pool', async () => {
  const { pool, end } = hangingPool(4 * KIB)
  const loader = new Loader(undefined, pool)
  let endedCount = 0
  const waiting = Array.from({ length: 20 }, async (_, index) => {
    await loader.load(at(index * 100))
    endedCount += 1
  })
  await loader.load(at(8 * KIB, 10))
  expect(endedCount).toBe(0)
  end()
  await Promise.all(waiting)
})

it.skipIf(isPortableRun)('overtakes a thread that hangs, and returns to it later', async () => {
  const { pool, end } = hangingPool(512 * KIB)
  const loader = new Loader(
    new URL(`data:text/javascript,${encodeURIComponent(HANGING_THREAD)}`),
    pool,
  )
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const hanging = loader.load([{ ...at(0, 200)[0]!, mapped: Buffer.from(gate.buffer) }])
  const neighbours = Array.from({ length: 20 }, (_, index) => loader.load(at(index * 20 * KIB)))
  const lingering: Promise<unknown>[] = []

  expect(await loader.load(at(MIB, 32), { onLingering: (work) => lingering.push(work) })).toBe(
    false,
  )
  expect(await loader.load(at(2 * MIB, 32))).toBe(false)

  Atomics.store(gate, 0, 1)
  Atomics.notify(gate, 0)
  expect(await hanging).toBe(true)
  // The thread may use the mapping of an overtaken load until it reports that.
  expect(await Promise.all(lingering)).toContainEqual(expect.objectContaining({ isVerified: true }))
  await Promise.all(neighbours)
  await expect.poll(() => loader.load(at(MIB))).toBe(true)
  end()
})

/** A loader whose thread hangs in a load that the pool has overtaken. */
async function stalledLoader(pool: LoadPool) {
  const script = new URL(`data:text/javascript,${encodeURIComponent(HANGING_THREAD)}`)
  const loader = new Loader(script, pool)
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const lingering: Promise<unknown>[] = []
  await loader.load([{ ...at(0, 200)[0]!, mapped: Buffer.from(gate.buffer) }], {
    onLingering: (work) => lingering.push(work),
  })
  const resume = async () => {
    Atomics.store(gate, 0, 1)
    Atomics.notify(gate, 0)
    await Promise.all(lingering)
  }
  return { loader, resume }
}

it.skipIf(isPortableRun)('returns the loads of a stall to the thread that resumes', async () => {
  const mayRead = Promise.withResolvers<boolean>()
  let readCount = 0
  const pool = new LoadPool(({ position }) => {
    if (position < 1000 * MIB) return Promise.resolve(true)
    readCount += 1
    return mayRead.promise
  })
  const { loader, resume } = await stalledLoader(pool)
  const loads = Array.from({ length: 10 }, (_, index) => loader.load(at((index + 1) * GIB, 32)))

  await resume()
  mayRead.resolve(true)
  await Promise.all(loads)
  expect(readCount).toBe(POOL_READS_MAX)
})

it.skipIf(isPortableRun)('reads a dense backlog in blocks while the thread hangs', async () => {
  const lengths: number[] = []
  const pool = new LoadPool(async ({ lengthBytes }) => lengths.push(lengthBytes) > 0)
  const { loader, resume } = await stalledLoader(pool)
  lengths.length = 0
  await Promise.all(
    Array.from({ length: 200 }, (_, queue) => loader.load(at(GIB + queue * KIB, 32))),
  )
  expect(lengths.length).toBeLessThan((200 * 32) / 10)
  expect(lengths).toContain(EXTENT_BYTES_MAX)

  await resume()
})

it.skipIf(isPortableRun)('overtakes a thread whose first volume does not answer', async () => {
  const script = new URL(`data:text/javascript,${encodeURIComponent(UNREACHABLE_THREAD)}`)
  const loader = new Loader(script, hangingPool(0).pool)
  const gate = new Int32Array(new SharedArrayBuffer(4))
  setEnvironmentData('gate', gate)
  const lingering: Promise<unknown>[] = []
  const first = loader.load([{ ...at(0, 200)[0]!, path: 'unreachable' }])
  await loader.load(at(MIB), { onLingering: (work) => lingering.push(work) })
  await first

  Atomics.store(gate, 0, 1)
  Atomics.notify(gate, 0)
  expect(await Promise.all(lingering)).toContainEqual(
    expect.objectContaining({ failure: expect.objectContaining({ code: 'ENOENT' }) }),
  )
})

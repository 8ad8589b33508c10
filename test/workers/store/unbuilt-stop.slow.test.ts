/** A replica stops in order while the end of its log is not confirmed, and so has no units. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { GIB, MIB } from '../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { endLogAt, restartLogAt } from '../../../engine/store/replaced-log.ts'
import { ReputListener } from '../../../workers/jobs/reput-signals.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { SharedState } from '../../../workers/threads/shared-state.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { whenBuilt } from '../../helpers/until.ts'

const OPTIONS = {
  segmentBytes: 8 * MIB,
  consumeQueueFileBytes: 20 * 100,
  indexSlotCount: 100,
  indexEntryCount: 40,
}
const HOST = Buffer.from([127, 0, 0, 1, 0, 0, 0, 1])
const POST = Reflect.get(Worker.prototype, 'postMessage')

function open(directory: string): Promise<ThreadedStore> {
  return ThreadedStore.open(directory, { ...OPTIONS, isBuildingLimited: true })
}

/** @returns the end of the last record */
function append(store: ThreadedStore, ...bodies: readonly string[]): number {
  for (const body of bodies) {
    const source = createRecordSource()
    source.topic = Buffer.from('T')
    source.topicEnd = source.topic.length
    source.bornHost = HOST
    source.storeHost = HOST
    source.body = Buffer.from(body)
    source.bodyEnd = source.body.length
    expect(store.append(source, store.tail('T', 0))).toBe(AppendOutcome.APPENDED)
  }
  store.log.commitStaged()
  return store.log.writtenOffset
}

async function confirmAndRead(store: ThreadedStore): Promise<string[]> {
  store.building.limit(store.log.writtenOffset)
  await whenBuilt(store)
  const { records } = await store.read('T', 0, { queueOffset: 0, messageCountMax: 32 })
  return Array.from(messagesIn(records), ({ body }) => body.toString())
}

/** Leaves two confirmed messages and two others. @returns the ends of the last three */
async function stopUnbuilt(directory: string): Promise<[number, number, number]> {
  await using store = await open(directory)
  const confirmedOffset = append(store, '一', '二')
  store.building.limit(confirmedOffset)
  return [confirmedOffset, append(store, '三'), append(store, '四')]
}

it('continues after the last built record, however often it stops', async () => {
  using folder = temporaryFolder('unbuilt')
  const [confirmedOffset] = await stopUnbuilt(folder.path)
  // RocketMQ builds the rest only after a crash.
  expect(existsSync(join(folder.path, 'abort'))).toBe(true)
  await (await open(folder.path)).close()
  await using store = await open(folder.path)
  expect(store.reputOffset).toBe(confirmedOffset)
  append(store, '五')
  expect(await confirmAndRead(store)).toEqual(['一', '二', '三', '四', '五'])
  await store.close()
  expect(existsSync(join(folder.path, 'abort'))).toBe(false)
})

it('builds nothing unconfirmed when a reused thread is ahead of the event loop', async () => {
  using folder = temporaryFolder('unbuilt')
  const [confirmedOffset] = await stopUnbuilt(folder.path)
  const post = vi.spyOn(Worker.prototype, 'postMessage')
  post.mockImplementation(function (this: Worker, ...job) {
    POST.apply(this, job)
    if (!('housekeeping' in job[0].setup)) return
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
  })
  await using store = await open(folder.path).finally(() => post.mockRestore())
  expect(store.reputOffset).toBe(confirmedOffset)
})

it('continues likewise after a cut, which reads only the removed records', async () => {
  using folder = temporaryFolder('unbuilt')
  const [confirmedOffset, offset, usedUntilOffset] = await stopUnbuilt(folder.path)
  const files = nodeFileSystem()
  using read = vi.spyOn(files, 'read')
  const closed = { files, directory: folder.path, options: OPTIONS, logger: silentLogger }
  endLogAt(closed, { offset, lastTimestampMs: Date.now(), usedUntilOffset })
  expect(read.mock.calls.reduce((sum, call) => sum + call[3], 0)).toBeLessThan(MIB)
  await using store = await open(folder.path)
  expect(store.reputOffset).toBe(confirmedOffset)
  append(store, 'other')
  expect(await confirmAndRead(store)).toEqual(['一', '二', '三', 'other'])
})

it.each([0, OPTIONS.segmentBytes])(
  'opens after its log was replaced by one at %i',
  async (offset) => {
    using folder = temporaryFolder('unbuilt')
    await stopUnbuilt(folder.path)
    const closed = {
      files: nodeFileSystem(),
      directory: folder.path,
      options: OPTIONS,
      logger: silentLogger,
    }
    restartLogAt(closed, { offset })
    await using store = await open(folder.path)
    expect(store.log.writtenOffset).toBe(offset)
    append(store, 'new')
    expect(await confirmAndRead(store)).toEqual(['new'])
  },
)

it('recovers from a later crash, also of a program that leaves the marker as it is', async () => {
  using folder = temporaryFolder('unbuilt')
  await stopUnbuilt(folder.path)
  const path = join(folder.path, 'abort')
  const marker = readFileSync(path)
  const store = await open(folder.path)
  expect(readFileSync(path)).toHaveLength(0)
  append(store, '五')
  await store.destroy(new Error('killed'))
  writeFileSync(path, marker)
  await using again = await open(folder.path)
  expect(again.reputOffset).toBe(0)
  expect(await confirmAndRead(again)).toEqual(['一', '二', '三', '四', '五'])
})

it('opens again without new threads, each of which would leak three mappings', async () => {
  using folder = temporaryFolder('unbuilt')
  await stopUnbuilt(folder.path)
  const onThread = vi.fn<() => void>()
  process.on('worker', onThread)
  await (await open(folder.path)).close()
  process.off('worker', onThread)
  expect(onThread).not.toHaveBeenCalled()
})

it('leaves a long rebuild to the next start', async () => {
  const state = new SharedState()
  state.start([], { endOffset: GIB, redoFromOffset: MIB })
  const building = new ReputListener(state, GIB)
  building.limitForStop()
  expect(state.buildableOffset).toBe(GIB)
  building.limit(GIB)
  building.limitForStop()
  expect(state.buildableOffset).toBe(17 * MIB)

  using folder = temporaryFolder('unbuilt')
  const store = await open(folder.path)
  const limitForStop = vi.spyOn(store.building, 'limitForStop')
  await store.close()
  expect(limitForStop).toHaveBeenCalledOnce()
})

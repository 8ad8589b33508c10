/**
 * Goal: readers do not know where the log's bytes come from, and a source that fails delays them
 * but makes them miss nothing. Method: a broker and a library store with a {@link StandInSource}.
 */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { LogStore } from '../../../workers/library/log-store.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { popFields } from '../../helpers/pop-requests.ts'
import { pullFields, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { StandInSource } from '../../helpers/stand-in-source.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { until, whenBuilt } from '../../helpers/until.ts'

const { DELETE_EXPIRED_COMMITLOG, POP_MESSAGE, PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
/** Three segments of 1 MiB. */
const BODIES = Array.from({ length: 12 }, (_, index) => Buffer.alloc(200_000, index))

function standIn({ log, reads }: Pick<ThreadedStore, 'log' | 'reads'>): StandInSource {
  const source = new StandInSource(log)
  reads.source = source
  return source
}

function archive({ log }: Pick<ThreadedStore, 'log'>, source: StandInSource, folder: string): void {
  for (const { startOffset, path } of log.segments) {
    source.archive.set(startOffset, join(folder, String(startOffset)))
    copyFileSync(path, source.archive.get(startOffset)!)
  }
}

const SUMS = BODIES.map((body) => crc32(body))
const sumsIn = (records: Buffer) => [...messagesIn(records)].map(({ body }) => crc32(body))

async function startFilled(): Promise<RunningStandalone> {
  const deleteWhen = String((new Date().getHours() + 12) % 24)
  const store = { fileReservedMs: 0, deleteWhen, deleteSegmentIntervalMs: 0 }
  const running = await RunningStandalone.start({ store: { ...store, consumeQueueFileBytes: 40 } })
  for (const body of BODIES) await running.ask(SEND_MESSAGE_V2, sendFields('T'), body)
  await whenBuilt(running.server.broker.store)
  return running
}

test('a broker serves what only its source still has', async () => {
  using folder = temporaryFolder('archive')
  await using running = await startFilled()
  const { store } = running.server.broker
  archive(store, standIn(store), folder.path)
  await running.ask(DELETE_EXPIRED_COMMITLOG, {})
  await until(() => store.log.segments.count === 1)

  expect(store.minQueueOffset('T', 0)).toBe(0)
  const pulled: number[] = []
  const popped: number[] = []
  for (const queueOffset of BODIES.keys()) {
    const pull = await running.ask(PULL_MESSAGE, pullFields('T', { queueOffset, maxMsgNums: 1 }))
    pulled.push(...sumsIn(pull.body))
    const pop = await running.ask(POP_MESSAGE, popFields('T', 'poppers', { maxMsgNums: 1 }))
    popped.push(...sumsIn(pop.body))
  }
  expect(pulled).toEqual(SUMS)
  expect(popped).toEqual(SUMS)
  expect(sumsIn((await store.readRecord(0))!)).toEqual([SUMS[0]])
})

test('a scan returns what only the source still has', async () => {
  using folder = temporaryFolder('archive')
  const store = await ThreadedStore.open(join(folder.path, 'store'), { segmentBytes: MIB })
  await using log = await LogStore.open(store, { logger: silentLogger })
  for (const body of BODIES) await log.append({ topic: 'T', body })
  archive(store, standIn(store), folder.path)
  await store.retention.deleteBefore(log.writtenOffset)

  expect(store.log.segments.count).toBe(1)
  for (const options of [{}, { topic: 'T' }]) {
    const sums: number[] = []
    for await (const { body } of log.scan(options)) sums.push(crc32(body))
    expect(sums).toEqual(SUMS)
  }
})

test('a pull waits through a short failure, and is told of a long one', async () => {
  using clock = new TestClock()
  await using running = await startFilled()
  const { store } = running.server.broker
  const source = standIn(store)
  const pull = (queueOffset: number) =>
    running.ask(PULL_MESSAGE, pullFields('T', { queueOffset, maxMsgNums: 1 }))

  source.isDown = true
  const waiting = pull(0)
  await until(() => store.reads.failedCount >= 3)
  source.isDown = false
  expect(sumsIn((await waiting).body)).toEqual([SUMS[0]])

  source.isDown = true
  const { code, remark } = await clock.hurry(pull(1), 2_500)
  expect([code, remark]).toEqual([ResponseCode.SYSTEM_ERROR, 'the source timed out'])
  source.isDown = false
  expect(sumsIn((await pull(1)).body)).toEqual([SUMS[1]])
})

test('closing the store ends a read that waits', async () => {
  await using running = await startFilled()
  const { store } = running.server.broker
  standIn(store).isDown = true
  const read = store.readRecord(0).catch((error: unknown) => error)
  await running.server.close()
  expect(await read).toMatchObject({ code: 'STORE_CLOSED' })
})

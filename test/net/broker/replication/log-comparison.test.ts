/** What a slave finds out about its log from single records of its master. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { createRecordSource } from '../../../../engine/format/record-encoder.ts'
import { AppendOutcome } from '../../../../engine/log/append-outcome.ts'
import { findDivergence } from '../../../../net/broker/replication/log-comparison.ts'
import { ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'

const SEGMENT_BYTES = 64 * 1024
const folder = temporaryFolder('comparison')
let store: ThreadedStore
/** The starts of the records, and the end of the last one. */
const offsets: number[] = []

beforeAll(async () => {
  store = await ThreadedStore.open(folder.path, { segmentBytes: SEGMENT_BYTES })
  const source = createRecordSource()
  source.topic = Buffer.from('T')
  source.topicEnd = 1
  source.bornHost = Buffer.alloc(8)
  source.storeHost = source.bornHost
  for (let index = 0; index < 5; index += 1) {
    source.body = Buffer.from(`message ${index}`)
    source.bodyEnd = source.body.length
    offsets.push(store.log.appendedOffset)
    store.append(source, store.tail('T', 0))
  }
  offsets.push(store.log.appendedOffset)
  await store.progress.whenWritten(store.log.appendedOffset)
})

afterAll(async () => {
  await store.close()
  folder[Symbol.dispose]()
})

/** A master that has the same log up to `endOffset`, except for some records. */
function masterWith(endOffset: number, others: ReadonlyMap<number, Buffer> = new Map()) {
  return {
    logRange: async () => ({ startOffset: 0, endOffset }),
    record: async (offset: number) => {
      if (offset >= endOffset) return undefined
      return others.get(offset) ?? (await store.readRecord(offset))
    },
  }
}

const OTHER = Buffer.alloc(100)
const LAST_END = 5

it('finds no difference when the master has the last record', async () => {
  expect(await findDivergence(store, masterWith(offsets[LAST_END]!))).toBeUndefined()
  expect(await findDivergence(store, masterWith(10 * SEGMENT_BYTES))).toBeUndefined()
})

it('finds the end of what both have, wherever it is', async () => {
  for (const common of [1, 2, 3, 4]) {
    const offset = offsets[common]!
    const cut = { kind: 'cut', offset }
    expect(await findDivergence(store, masterWith(offset))).toMatchObject(cut)
    const others = new Map(offsets.slice(common).map((start) => [start, OTHER]))
    expect(await findDivergence(store, masterWith(SEGMENT_BYTES, others))).toMatchObject(cut)
  }
})

it('compares no record before the last built one if both have that', async () => {
  await store.progress.whenBuilt(store.log.writtenOffset)
  using _built = vi.spyOn(store.building, 'lastBuiltOffset', 'get').mockReturnValue(offsets[3]!)
  const master = masterWith(offsets[4]!)
  const record = vi.spyOn(master, 'record')
  expect(await findDivergence(store, master)).toMatchObject({ kind: 'cut', offset: offsets[4] })
  expect(Math.min(...record.mock.calls.flat())).toBe(offsets[3])
})

it('begins again when the first record differs, but not for an empty master', async () => {
  const others = new Map(offsets.map((start) => [start, OTHER]))
  const found = findDivergence(store, masterWith(SEGMENT_BYTES, others))
  expect(await found).toEqual({ kind: 'restart', offset: 0 })
  await expect(findDivergence(store, masterWith(0))).rejects.toMatchObject({
    code: 'REPLICATION_LOG_DIFFERS',
  })
})

it('compares the end of a full segment, too', async () => {
  await until(() => store.log.hasNextSegment)
  expect(store.log.copyBlank()).toBe(AppendOutcome.APPENDED)
  expect(store.log.writtenOffset).toBe(SEGMENT_BYTES)
  const end = offsets[LAST_END]!
  expect(await findDivergence(store, masterWith(SEGMENT_BYTES))).toBeUndefined()
  // The master has lost its blank, and may have a smaller message there since.
  const cut = { kind: 'cut', offset: end }
  expect(await findDivergence(store, masterWith(end))).toMatchObject(cut)
  const others = new Map([[end, OTHER]])
  expect(await findDivergence(store, masterWith(2 * SEGMENT_BYTES, others))).toMatchObject(cut)
})

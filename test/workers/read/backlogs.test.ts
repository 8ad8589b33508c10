/** Consumers of a backlog: the store's reader and the loader's pipeline, on a simulated disk. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { assert } from '../../../engine/base/assert.ts'
import { StoreError } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB, MIB, PAGE_BYTES } from '../../../engine/base/units.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import { type MessageFilter, TagsFilter } from '../../../engine/read/message-filter.ts'
import {
  RESIDENT_MS,
  ReadWindows,
  RecordList,
  WINDOW_IDLE_MS,
  WINDOWS_BYTES_MAX,
} from '../../../engine/read/read-windows.ts'
import { LoadPipeline, type LoadReport } from '../../../workers/read/load-pipeline.ts'
import type { FileRanges } from '../../../workers/read/load-plan.ts'
import { StoreReader } from '../../../workers/read/store-reader.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { type SteppedMessage, SteppedStore } from '../../helpers/stepped-store.ts'

const SEGMENT_BYTES = 4 * MIB
const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  messageBytesMax: MIB,
  consumeQueueFileBytes: 20 * 250,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const COUNT = 600
const ALL = Array.from({ length: COUNT }, (_, index) => index)
const OTHER = { topic: 'Other', body: 'o'.repeat(9 * KIB) }
const CORRUPT = expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' })

/** Has nothing in memory of a file until it was loaded. */
class ColdDisk extends MemoryDisk {
  readonly coldPaths = new Set<string>()
  blockingCount = 0
  readonly #paths = new Map<number, string>()

  override open(...call: Parameters<MemoryDisk['open']>): number {
    const fd = super.open(...call)
    this.#paths.set(fd, call[0])
    return fd
  }

  override read(...call: Parameters<MemoryDisk['read']>): number {
    if (this.coldPaths.delete(this.#paths.get(call[0])!)) this.blockingCount += 1
    return super.read(...call)
  }

  override readCached(...call: Parameters<MemoryDisk['read']>): number {
    return this.coldPaths.has(this.#paths.get(call[0])!) ? -1 : super.read(...call)
  }
}

/** The topic T among another one, in several segments of which nothing is in memory. */
class Backlog {
  readonly disk = new ColdDisk()
  readonly stepped = new SteppedStore(this.disk, '/store', OPTIONS)
  readonly reader: StoreReader
  readonly offsets: number[] = []
  /** The numbers of the records of each load. */
  readonly loads: number[][] = []
  readonly pages = new Set<number>()
  badOffset = -1
  probeCount = 0
  afterLoad = (): void => undefined
  #nowMs = performance.now()

  constructor(messageOf = (_index: number): SteppedMessage => ({})) {
    const { store } = this.stepped
    if (messageOf(0).batch !== undefined) store.keepBatches('T')
    for (const index of ALL) {
      const body = index === 400 ? '大'.repeat(200 * KIB) : `订单 ${index} `.repeat(index % 90)
      this.offsets.push(this.stepped.append({ body, tags: 'abc'[index % 3], ...messageOf(index) }))
      this.stepped.append(OTHER)
    }
    this.stepped.reput()
    for (let start = 0; start < store.log.writtenOffset; start += SEGMENT_BYTES) {
      this.segmentAt(start).region.isResident = (position, lengthBytes) => {
        this.probeCount += 1
        return pagesOf(start + position, lengthBytes).every((page) => this.pages.has(page))
      }
    }
    const now = vi.spyOn(performance, 'now').mockImplementation(() => this.#nowMs)
    onTestFinished(() => now.mockRestore())
    this.reader = new StoreReader(store, (files) => this.#load(files), silentLogger)
  }

  segmentAt(offset: number) {
    return this.stepped.store.log.segments.find(offset)!
  }

  /** Flips a bit of the last byte of a record's body or topic. */
  corrupt(index: number, part: 'bodyEnd' | 'topicEnd'): void {
    const { bytes } = this.segmentAt(this.offsets[index]!).region
    const view = createRecordView()
    readRecord(bytes, this.offsets[index]! % SEGMENT_BYTES, bytes.length, view, { checkCrc: false })
    bytes[view[part] - 1]! ^= 1
  }

  pass(ms: number): void {
    this.#nowMs += ms
  }

  evict(): void {
    this.pages.clear()
    this.pass(WINDOW_IDLE_MS)
  }

  /** Adds the numbers of the records to `found`. @returns the next offset */
  async pull(queueOffset: number, found: number[], messageCountMax = 32, filter?: MessageFilter) {
    const result = await this.reader.queue('T', 0, { queueOffset, messageCountMax, filter })
    for (const { physicalOffset, lengthBytes } of result.spans) {
      // Otherwise the event loop would wait for the disk, or die of a bad sector.
      const isLoaded = pagesOf(physicalOffset, lengthBytes).every((page) => this.pages.has(page))
      assert(isLoaded, 'only records in memory are served')
      found.push(this.offsets.indexOf(physicalOffset))
    }
    return result.nextBeginOffset
  }

  async consume(found: number[] = [], countMax = 32, filter?: MessageFilter): Promise<number[]> {
    const end = this.stepped.store.tails.tail('T', 0).nextQueueOffset
    for (let offset = 0; offset < end;) offset = await this.pull(offset, found, countMax, filter)
    return found
  }

  async #load(wanted: readonly FileRanges[]): Promise<boolean> {
    const startOf = (path: string): number => Number(path.slice(-20))
    await nextTick()
    if (wanted.some(({ path }) => this.disk.coldPaths.delete(path))) return false
    const offsetsOf = ({ path, ranges }: FileRanges) =>
      ranges.filter((_, at) => at % 2 === 0).map((position) => startOf(path) + position)
    this.loads.push(wanted.flatMap(offsetsOf).map((offset) => this.offsets.indexOf(offset)))
    let report: LoadReport | undefined
    const pipeline = new LoadPipeline(
      {
        open: startOf,
        close: () => undefined,
        has: () => true,
        announce: () => undefined,
        sweep: () => undefined,
        map: () => false,
        read: ({ fd: start, position, lengthBytes }) => {
          for (const page of pagesOf(start + position, lengthBytes)) {
            if (page === Math.floor(this.badOffset / PAGE_BYTES)) throw new Error('a bad sector')
            this.pages.add(page)
          }
          return true
        },
      },
      (own) => (report = own),
    )
    const mappedOf = (path: string) => this.segmentAt(startOf(path)).region.bytes
    pipeline.add({ id: 0, files: wanted.map((file) => ({ ...file, mapped: mappedOf(file.path) })) })
    while (pipeline.step());
    this.afterLoad()
    if (report!.failure === undefined) return report!.isVerified
    this.pass(1000)
    throw new StoreError('STORE_IO_FAILED', report!.failure.message)
  }
}

function pagesOf(offset: number, lengthBytes: number): number[] {
  const first = Math.floor(offset / PAGE_BYTES)
  const length = Math.ceil((offset + lengthBytes) / PAGE_BYTES) - first
  return Array.from({ length }, (_, index) => first + index)
}

const tagFilter = (tag: string) => new TagsFilter([tag.charCodeAt(0)])

it.each([
  ['pulls of 32', 32, {}],
  ['single messages', 1, {}],
  ['batches', 32, { batch: ['one', 'two', 'three'] }],
])('loads each record once and ahead, in few loads: %s', async (_, countMax, message) => {
  const backlog = new Backlog(() => message)
  expect(await backlog.consume([], countMax)).toEqual(ALL)
  expect(backlog.loads.flat()).toEqual(ALL)
  expect(backlog.loads.length).toBeLessThan(12)
  expect(backlog.probeCount).toBeLessThan(12)
  expect(backlog.segmentAt(0).references).toBe(0)
})

it('returns to small loads when a fast reader has become slow', async () => {
  const backlog = new Backlog()
  let offset = 0
  while (offset < 24) offset = await backlog.pull(offset, [], 8)
  while (offset < COUNT) {
    await backlog.reader.settled()
    backlog.pass(10)
    offset = await backlog.pull(offset, [], 8)
  }
  const sizes = backlog.loads.map(({ length }) => length)
  expect(backlog.loads.flat()).toEqual(ALL)
  expect(Math.max(...sizes)).toBeGreaterThan(40)
  expect(Math.max(...sizes.slice(-5))).toBeLessThan(20)
})

it('reads nothing ahead of single look-ups, and loads nothing that is in memory', async () => {
  const backlog = new Backlog()
  for (const offset of [100, 7, 300, 100]) await backlog.pull(offset, [], 1)
  await backlog.reader.settled()
  expect(backlog.loads.splice(0)).toEqual([[100], [7], [300]])
  for (const page of pagesOf(0, 4 * SEGMENT_BYTES)) backlog.pages.add(page)
  expect(await backlog.consume()).toEqual(ALL)
  expect(backlog.loads).toEqual([])
})

it.each([
  ['if they want most of it', 20, 1, true],
  ['not for a quarter of it, however many groups read that', 6, 4, false],
])('loads the log ahead of many queues: %s', async (_, readCount, groupCount, isAhead) => {
  const backlog = new Backlog((index) => ({ queueId: index % 20, body: 'x'.repeat(30 * KIB) }))
  const round = async (queueOffset: number) => {
    let waitedCount = 0
    for (let index = 0; index < readCount * groupCount; index += 1) {
      const read = backlog.reader.queue('T', index % readCount, { queueOffset, messageCountMax: 8 })
      if (read instanceof Promise) waitedCount += 1
      expect((await read).messageCount).toBe(8)
    }
    await backlog.reader.settled()
    return waitedCount
  }
  await round(0)
  expect(await round(8)).toBe(isAhead ? 0 : readCount)
})

it('loads only the tags of the group', async () => {
  const backlog = new Backlog()
  const wanted = ALL.filter((index) => index % 3 === 1)
  expect(await backlog.consume([], 8, tagFilter('b'))).toEqual(wanted)
  expect(backlog.loads.flat()).toEqual(wanted)
})

it('shows each record to a filter once, and reports no failure when none matches', async () => {
  const backlog = new Backlog()
  const matchesRecord = vi.fn<() => boolean>(() => false)
  expect(await backlog.consume([], 32, { matchesTagsCode: () => true, matchesRecord })).toEqual([])
  expect([matchesRecord.mock.calls.length, backlog.reader.failedCount]).toEqual([COUNT, 0])
  expect(backlog.loads.length).toBeLessThan(12)
})

it('leaves no checksum of a loaded record to the event loop', async () => {
  const backlog = new Backlog()
  // Only a second verification could notice this change.
  backlog.afterLoad = () => {
    if (backlog.loads.at(-1)!.includes(301)) backlog.corrupt(301, 'bodyEnd')
  }
  expect(await backlog.consume()).toEqual(ALL)
})

it.each([
  [301, 'bodyEnd'],
  [301, 'topicEnd'],
  [355, 'bodyEnd'],
  [400, 'bodyEnd'],
] as const)('stops at record %i with a wrong %s that was intact before', async (index, part) => {
  const backlog = new Backlog()
  await backlog.consume()
  backlog.pass(WINDOW_IDLE_MS)
  await backlog.consume()
  backlog.evict()
  backlog.corrupt(index, part)
  const found: number[] = []
  await expect(backlog.consume(found)).rejects.toEqual(CORRUPT)
  expect(found).toEqual(ALL.slice(0, index))
})

it('fails only the read that needs a bad sector', async () => {
  const backlog = new Backlog()
  backlog.badOffset = backlog.offsets[224]!
  const found: number[] = []
  await expect(backlog.consume(found)).rejects.toThrow('a bad sector')
  await backlog.pull(225, found, 1)
  expect(found).toEqual([...ALL.slice(0, 224), 225])
})

it('serves groups with different filters and speeds, across evictions (seeded)', async () => {
  const random = new SeededRandom()
  const backlog = new Backlog()
  const read = async (tag: string): Promise<void> => {
    const found: number[] = []
    const filter = tag === '*' ? undefined : tagFilter(tag)
    for (let offset = 0; offset < COUNT;) {
      offset = await backlog.pull(offset, found, 1 + random.below(40), filter)
      for (let count = random.below(3); count >= 0; count -= 1) await nextTick()
      if (random.below(30) === 0) backlog.evict()
      await nextTick()
    }
    const wanted = ALL.filter((index) => tag === '*' || 'abc'[index % 3] === tag)
    expect(found, `seed ${random.seed}`).toEqual(wanted)
  }
  await Promise.all(['*', 'a', 'b', 'c', '*', 'a', '*'].map(read))
  expect(backlog.reader.failedCount, `seed ${random.seed}`).toBe(0)
})

it('loads records together that are then read one by one', async () => {
  const backlog = new Backlog()
  const offsets = [500, 3, 77].map((index) => backlog.offsets[index]!)
  await backlog.reader.preloadRecords([...offsets, -1, 2 ** 40])
  for (const offset of offsets) expect(await backlog.reader.copyRecord(offset)).toBeDefined()
  expect(backlog.loads).toEqual([[3, 77, 500]])
})

it('reads the log ahead of a slave', async () => {
  const { reader } = new Backlog()
  await reader.spanInSequence(0, MIB)
  await reader.settled()
  expect(reader.spanInSequence(MIB, 2 * MIB)).toMatchObject({ physicalOffset: MIB })
})

it('searches cold queue files without a blocking read', async () => {
  const backlog = new Backlog()
  const { disk, reader, offsets } = backlog
  const queue = backlog.stepped.store.readableQueue('T', 0)
  const evict = (): void => {
    for (const index of ALL) disk.coldPaths.add(queue.fileRange(index, 1).path)
  }
  evict()
  const endOf = await reader.offsetsAt(SEGMENT_BYTES)
  expect(await endOf(queue)).toBe(offsets.findIndex((offset) => offset >= SEGMENT_BYTES))
  evict()
  expect(await backlog.consume()).toEqual(ALL)
  expect(disk.blockingCount).toBe(0)
})

it('finds the start of a cold queue after a deletion, without a blocking read', async () => {
  const { disk, reader, offsets, stepped } = new Backlog()
  const queue = stepped.store.readableQueue('T', 0)
  expect(reader.recentMinOffsetSync('T', 0)).toBe(0)
  for (const index of ALL) disk.coldPaths.add(queue.fileRange(index, 1).path)
  stepped.store.log.segments.shift()
  expect(reader.recentMinOffsetSync('T', 0)).toBe(0)
  expect(reader.findMinOffset(queue)).toBe(reader.findMinOffset(queue))
  const first = offsets.findIndex((offset) => offset >= SEGMENT_BYTES)
  expect(await reader.readMinOffset('T', 0)).toBe(first)
  expect([reader.recentMinOffsetSync('T', 0), disk.blockingCount]).toEqual([first, 0])
})

it('prefers its own load of a record to the expired one of an earlier reader', async () => {
  using now = vi.spyOn(performance, 'now').mockReturnValue(0)
  const windows = new ReadWindows(async () => true)
  const queue = {} as never
  const lists = [0, RESIDENT_MS].map((atMs) => ({ atMs, list: new RecordList(true) }))
  for (const { atMs, list } of lists) {
    now.mockReturnValue(atMs)
    list.add(0, KIB)
    await windows.open(queue, list, { startOffset: 0, reachCount: 32 })
  }
  expect(windows.find(queue, 0, RESIDENT_MS)?.list).toBe(lists[1]!.list)
})

it('bounds what is read ahead of many readers, and frees it when they are gone', async () => {
  let aheadBytes = 0
  const listAt = (queueOffset: number, bytes: number): RecordList => {
    const list = Object.assign(new RecordList(true), { endOffset: queueOffset + 1 })
    list.add(queueOffset * 2 * MIB, bytes)
    return list
  }
  const windows = new ReadWindows(async () => true)
  const startReader = async (nowMs: number): Promise<void> => {
    const queue = {} as never
    await windows.open(queue, listAt(0, 1), { startOffset: 0, reachCount: 1 })
    const opened = windows.open(queue, listAt(1, 1), { startOffset: 1, reachCount: 1 })
    windows.advance(windows.find(queue, 2 * MIB, nowMs)!, 1, (offset, bytesMax) => {
      aheadBytes += bytesMax
      return listAt(offset, bytesMax)
    })
    await opened
  }
  for (let count = 0; count < 500; count += 1) await startReader(0)
  const fullBytes = aheadBytes
  expect(fullBytes).toBeLessThan(WINDOWS_BYTES_MAX)
  await startReader(performance.now() + WINDOW_IDLE_MS)
  expect(aheadBytes).toBeGreaterThan(fullBytes)
})

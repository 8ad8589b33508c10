/** Hundreds of queues that want all of the log: its records are verified once, and all of them. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { QUEUE_OFFSET_AT } from '../../../engine/format/record-format.ts'
import { MappedLog } from '../../../engine/read/mapped-log.ts'
import { RESIDENT_MS } from '../../../engine/read/read-windows.ts'
import { SharedWindow } from '../../../engine/read/shared-window.ts'
import { VerifiedRecords } from '../../../engine/read/verified-records.ts'
import type { FileRanges } from '../../../workers/read/load-plan.ts'
import { StoreReader } from '../../../workers/read/store-reader.ts'
import { coldDisk } from '../../helpers/cold-disk.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 64 * MIB,
  messageBytesMax: MIB,
  consumeQueueFileBytes: 20 * 1000,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const QUEUE_COUNT = 100
const MESSAGE_COUNT = 6 * 32
/** The first two reads of each queue end before it. */
const STEADY_OFFSET = 24 * MIB

const stepped = new SteppedStore(new MemoryDisk(), '/store', OPTIONS)
const offsets = Array.from({ length: QUEUE_COUNT * MESSAGE_COUNT }, (_, index) =>
  stepped.append({ body: 'b'.repeat(3 * KIB), queueId: index % QUEUE_COUNT }),
)
stepped.reput()
const { region } = stepped.store.log.segments.first!

/** Reads all queues from a cold disk, which loads regions more slowly than they are read. */
async function catchUp({ declinesRegions = false, isSecond = false, residentBytes = 0 } = {}) {
  let disk = coldDisk(stepped)
  const seen = { failed: [] as number[], count: 0, listedCount: 0 }
  // On an overloaded host, the reader rightly gives up a region.
  const regionStarts = new Map<FileRanges, number>()
  const loadedOffsets: number[] = []
  let wasOverdue = false
  const isOverdue = () =>
    (wasOverdue ||= [...regionStarts.values()].some((ms) => Date.now() - ms > RESIDENT_MS / 2))
  const load = async ([file]: readonly FileRanges[]) => {
    const isRegions = file!.checks === 'regions'
    if (isRegions) regionStarts.set(file!, Date.now())
    for (let tick = 0; tick < (isRegions ? 8 : 1); tick += 1) await nextTick()
    const isCounted = !isOverdue() && !isRegions && (isSecond || file!.ranges[0]! > STEADY_OFFSET)
    if (isCounted) seen.listedCount += file!.ranges.length / 2
    if (isRegions) loadedOffsets.push(file!.ranges[0]!)
    regionStarts.delete(file!)
    return !(isRegions && declinesRegions) && disk.load(file!).isVerified
  }
  const reader = new StoreReader(stepped.store, load, silentLogger)
  const consume = async (_: unknown, queueId: number) => {
    for (let queueOffset = 0; queueOffset < MESSAGE_COUNT; await nextTick()) {
      try {
        const read = await reader.queue('T', queueId, { queueOffset, messageCountMax: 32 })
        seen.count += read.messageCount
        queueOffset = read.nextBeginOffset
      } catch (error) {
        if (!(error instanceof StoreError)) throw error
        seen.failed.push(offsets[QUEUE_COUNT * queueOffset++ + queueId]!)
      }
    }
  }
  const consumeAll = () => Promise.all(Array.from({ length: QUEUE_COUNT }, consume))
  if (isSecond) {
    await consumeAll()
    disk = coldDisk(stepped)
    disk.load({ path: 'log', ranges: [0, residentBytes] })
    seen.listedCount = loadedOffsets.length = 0
  }
  await consumeAll()
  return { ...seen, hasFirstRegion: wasOverdue || loadedOffsets.includes(0) }
}

it('waits for a late region, instead of loading its records a second time', async () => {
  expect(await catchUp()).toMatchObject({ failed: [], count: offsets.length, listedCount: 0 })
})

it('leaves most of the first reads to the regions, once the disk is known', async () => {
  const { listedCount } = await catchUp({ isSecond: true })
  expect(listedCount).toBeLessThan((QUEUE_COUNT * 32) / 2)
})

it('has the loader verify also the part of the first reads that is in memory', async () => {
  const seen = await catchUp({ isSecond: true, residentBytes: 5 * MIB })
  expect(seen).toMatchObject({ failed: [], hasFirstRegion: true })
})

it('verifies only those records of a read that lie before its verified regions', () => {
  const verifiedOffset = offsets[10 * QUEUE_COUNT]!
  coldDisk(stepped)
  region.isResident = () => true
  stepped.store.readerParts.source.distrust(0, OPTIONS.segmentBytes)
  const reader = new StoreReader(stepped.store, async () => false, silentLogger)
  const request = { queueOffset: 0, messageCountMax: 32 }
  // This finds the blocks of the next read in memory.
  reader.queueInMemory('T', 0, request)
  using _ = vi.spyOn(SharedWindow.prototype, 'unverifiedEnd').mockReturnValue(verifiedOffset)
  using verifiedEnd = vi.spyOn(SharedWindow.prototype, 'verifiedEnd')
  verifiedEnd.mockImplementation((offset) => (offset < verifiedOffset ? 0 : STEADY_OFFSET))
  using verified = vi.spyOn(VerifiedRecords.prototype, 'add')
  expect(reader.queueInMemory('T', 1, request)?.messageCount).toBe(32)
  expect(verified).toHaveBeenCalledTimes(10)
})

it.each([
  ['beyond the records that fit into its response', MIB, [offsets[2 * QUEUE_COUNT]]],
  ['of recent records', 0, []],
])('waits for no region %s', (_name, trustedOffset, awaited) => {
  using _trusted = vi
    .spyOn(MappedLog.prototype, 'trustedOffset', 'get')
    .mockReturnValue(trustedOffset)
  using _ = vi.spyOn(SharedWindow.prototype, 'isLoading', 'get').mockReturnValue(true)
  using awaitedAt = vi.spyOn(SharedWindow.prototype, 'awaitedAt')
  region.isResident = () => true
  const reader = new StoreReader(stepped.store, async () => false, silentLogger)
  const request = { queueOffset: 0, messageCountMax: 32, bytesMax: 10 * KIB }
  expect(reader.queueInMemory('T', 0, request)?.messageCount).toBe(3)
  expect(awaitedAt.mock.calls.map(([, offset]) => offset)).toEqual(awaited)
})

it('loads its own records when the loader declines the regions', async () => {
  const seen = await catchUp({ declinesRegions: true })
  expect(seen).toMatchObject({ failed: [], count: offsets.length })
})

it.each([
  ['its body', 200],
  ['its queue offset', QUEUE_OFFSET_AT + 7],
  ['its topic', 88 + 3 * KIB + 1],
])('rejects only a record in the middle of a read that is corrupt in %s', async (_, at) => {
  const offset = offsets[QUEUE_COUNT * (4 * 32 + 10) + 7]!
  const flip = () => void (region.bytes[offset + at]! ^= 1)
  flip()
  onTestFinished(flip)
  expect(await catchUp()).toMatchObject({ failed: [offset], count: offsets.length - 1 })
})

/** Queues that want all of the log: the loader verifies it by position, and misses no flaw. */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { assert } from '../../../engine/base/assert.ts'
import { StoreError } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { MAGIC_AT, RECORD_SIZE_AT } from '../../../engine/format/record-format.ts'
import { MARGIN_BYTES } from '../../../engine/read/record-check.ts'
import { ResidentReader } from '../../../engine/read/resident-reader.ts'
import type { FileRanges } from '../../../workers/read/load-plan.ts'
import { StoreReader } from '../../../workers/read/store-reader.ts'
import { coldDisk } from '../../helpers/cold-disk.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const OPTIONS = {
  segmentBytes: 64 * MIB,
  messageBytesMax: MIB,
  consumeQueueFileBytes: 20 * 10_000,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const QUEUE_IDS = [0, 1]
/** Where the verified parts of two regions meet. */
const EDGE = 52 * MIB + MARGIN_BYTES
const IN_BODY = 200

const stepped = new SteppedStore(new MemoryDisk(), '/store', OPTIONS)
const offsets: number[] = []
while ((offsets.at(-1) ?? 0) < 62 * MIB) {
  const body = 'b'.repeat(KIB + ((offsets.length * 997) % (10 * KIB)))
  for (const queueId of QUEUE_IDS) offsets.push(stepped.append({ body, queueId }))
}
stepped.reput()
const { region } = stepped.store.log.segments.first!
const recordAt = (offset: number) => offsets.findLast((start) => start <= offset)!

/** Reads all queues from a cold disk, and skips each message that fails. */
async function catchUp(badOffset?: number) {
  const disk = coldDisk(stepped, badOffset)
  const seen = { failed: [] as number[], count: 0, verifiedCount: 0, listedEnd: 0 }
  const load = async ([file]: readonly FileRanges[]) => {
    expect(file!.writtenBytes).toBe(stepped.store.log.writtenOffset)
    const report = disk.load(file!)
    if (file!.checks === 'records') seen.listedEnd = file!.ranges.at(-2)!
    else if (report.isVerified) seen.verifiedCount += file!.ranges.length / 2
    if (report.failure === undefined) return report.isVerified
    if (file!.checks === 'records') disk.letReadersForget()
    throw new StoreError('STORE_IO_FAILED', report.failure.message)
  }
  const reader = new StoreReader(stepped.store, load, silentLogger)
  const consume = async (queueId: number) => {
    for (let queueOffset = 0; queueOffset < offsets.length / 2; await nextTick()) {
      try {
        const read = await reader.queue('T', queueId, { queueOffset, messageCountMax: 32 })
        const isLoaded = read.spans.every((one) => region.isResident(one.start, one.lengthBytes))
        assert(isLoaded, 'only records in memory are served')
        seen.count += read.messageCount
        queueOffset = read.nextBeginOffset
      } catch (error) {
        if (!(error instanceof StoreError)) throw error
        seen.failed.push(offsets[2 * queueOffset++ + queueId]!)
        if (error.code === 'STORE_IO_FAILED') return
      }
    }
  }
  await Promise.all(QUEUE_IDS.map(consume))
  return seen
}

it('verifies regions instead of listed records', async () => {
  const seen = await catchUp()
  expect(seen).toMatchObject({ failed: [], count: offsets.length })
  expect(seen.verifiedCount).toBeGreaterThanOrEqual(4)
  expect(seen.listedEnd).toBeLessThan(48 * MIB)
})

it.each([
  ['a body within a region', EDGE + MIB, IN_BODY],
  ['a body in a margin', EDGE - MARGIN_BYTES / 2, IN_BODY],
  ['the body across an edge', EDGE, IN_BODY],
  ['the magic of that record', EDGE, MAGIC_AT],
  ['the size of that record', EDGE, RECORD_SIZE_AT + 1],
  ['the magic after an edge', offsets.find((start) => start > EDGE)!, MAGIC_AT],
  ['the last body of the log', offsets.at(-1)!, IN_BODY],
])('rejects only the corrupt record: %s', async (_, offset, at) => {
  const flip = () => void (region.bytes[recordAt(offset) + at]! ^= 1)
  flip()
  onTestFinished(flip)
  expect(await catchUp()).toMatchObject({ failed: [recordAt(offset)], count: offsets.length - 1 })
})

it('asks no queue file how far a backlog in the tier reaches', () => {
  const { parts } = stepped.reader
  const source = Object.create(parts.source, { history: { value: { minOffsetOf: () => 0 } } })
  const reader = new ResidentReader({ ...parts, source })
  const queue = stepped.store.readableQueue('T', 0)
  using _ = vi.spyOn(queue, 'minQueueOffset').mockReturnValue(100)
  expect([99, 100].map((offset) => reader.locate(queue, offset))).toEqual([undefined, offsets[200]])
})

it('serves a region up to the reads that meet its bad sector', async () => {
  const badOffset = EDGE + 3 * MIB
  const { failed } = await catchUp(badOffset)
  expect(failed).not.toEqual([])
  expect(Math.min(...failed)).toBeGreaterThan(badOffset - MIB)
})

/**
 * Goal: queues of a topic that stores batches whole are written, read, cut, repaired and trimmed
 * like others. Method: a store on a simulated disk with batches and single messages in topic `T`.
 * Each batch is one record; its queue offset identifies it in the results.
 */
import { describe, expect, it, vi } from 'vitest'
import { BATCH_QUEUE_UNIT_BYTES } from '../../../engine/format/batch-queue-format.ts'
import { tagsCodeOf } from '../../../engine/format/consume-queue-format.ts'
import { GetStatus } from '../../../engine/read/get-status.ts'
import { TagsFilter } from '../../../engine/read/message-filter.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { COLD, messagesOf } from '../../helpers/stepped-reader.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const ROOT = '/store'
const UNITS_IN_FILE = 4
const OPTIONS = {
  segmentBytes: 8 * 1024,
  messageBytesMax: 4 * 1024,
  batchQueueFileBytes: BATCH_QUEUE_UNIT_BYTES * UNITS_IN_FILE,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}
const FOLDER = `${ROOT}/batchconsumequeue/T/0`

function open(disk = new MemoryDisk()): { disk: MemoryDisk; stepped: SteppedStore } {
  const stepped = new SteppedStore(disk, ROOT, OPTIONS)
  stepped.store.keepBatches('T')
  return { disk, stepped }
}

/** Records with 3, 1, 2, 3, 1, 2, … messages: batches, and single messages in between. */
function fill(stepped: SteppedStore, recordCount: number): number[] {
  const firstOffsets: number[] = []
  for (let index = 0; index < recordCount; index += 1) {
    const count = [3, 1, 2][index % 3]!
    const bodies = Array.from({ length: count }, (_, at) => `${index}-${at}`)
    stepped.append(count === 1 ? { body: `${index}` } : { batch: bodies })
    firstOffsets.push(stepped.store.log.lastQueueOffset)
  }
  stepped.reput()
  return firstOffsets
}

function offsetsAt(stepped: SteppedStore, queueOffset: number, messageCountMax = 100): number[] {
  return messagesOf(stepped.get(queueOffset, { messageCountMax })).map((one) => one.queueOffset)
}

describe('a queue that keeps batches whole', () => {
  it('counts messages, and has separate files', () => {
    const { disk, stepped } = open()
    expect(fill(stepped, 7)).toEqual([0, 3, 4, 6, 9, 10, 12])
    expect(stepped.store.tails.tail('T', 0).nextQueueOffset).toBe(15)
    expect(disk.list(FOLDER)).toEqual(['00000000000000000000', '00000000000000000184'])
    expect(disk.list(`${ROOT}/consumequeue/T`)).toEqual([])
  })

  it('can be read from any message, starting with its batch', () => {
    const { stepped } = open()
    const first = fill(stepped, 30)
    const asked = Array.from({ length: 60 }, (_, offset) => offset)
    // Reads forwards as consumers do, and backwards, where no cached unit helps.
    for (const offset of [...asked, ...asked.toReversed()]) {
      const at = first.findLastIndex((firstOffset) => firstOffset <= offset)
      const fileEnd = (Math.floor(at / UNITS_IN_FILE) + 1) * UNITS_IN_FILE
      expect(offsetsAt(stepped, offset), `from ${offset}`).toEqual(first.slice(at, fileEnd))
    }
  })

  it('returns the requested number of messages, but at least a whole batch', () => {
    const { stepped } = open()
    fill(stepped, 4)
    const read = (messageCountMax: number) => {
      const { messageCount, nextBeginOffset } = stepped.get(0, { messageCountMax })
      return [messageCount, nextBeginOffset]
    }
    expect([1, 3, 4, 5, 6, 9].map(read)).toEqual([
      [3, 3],
      [3, 3],
      [4, 4],
      [4, 4],
      [6, 6],
      [9, 9],
    ])
  })

  it('ends at the first message that is not built yet, even for followers', () => {
    const { stepped } = open()
    fill(stepped, 1)
    stepped.append({ batch: ['a', 'b'] })
    expect(stepped.get(3)).toMatchObject({ status: GetStatus.OFFSET_OVERFLOW_ONE, maxOffset: 5 })
    expect(stepped.get(5).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    expect(stepped.get(6).status).toBe(GetStatus.OFFSET_OVERFLOW_BADLY)
    stepped.reput()
    expect(offsetsAt(stepped, 4)).toEqual([3])
  })

  it('returns the right batch to a consumer that asked before it was built', () => {
    const { stepped } = open()
    fill(stepped, 3)
    for (let count = 0; count < 8; count += 1) stepped.append({ batch: ['a', 'b'] })
    expect(stepped.get(17).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    stepped.reput()
    expect(offsetsAt(stepped, 17)[0]).toBe(16)
  })

  it('is filtered by the tags of the batches', () => {
    const { stepped } = open()
    for (const tags of ['A', 'B', 'A']) stepped.append({ batch: ['a', 'b'], tags })
    stepped.reput()
    const result = stepped.get(0, { filter: new TagsFilter([tagsCodeOf('A')]) })
    expect(messagesOf(result).map(({ queueOffset }) => queueOffset)).toEqual([0, 4])
    expect([result.messageCount, result.nextBeginOffset]).toEqual([4, 6])
  })

  it('waits for the disk once for each file', () => {
    const { disk, stepped } = open()
    fill(stepped, 30)
    const cached = vi.spyOn(disk, 'readCached').mockReturnValue(-1)
    const { status, coldRanges } = stepped.get(20)
    expect(status).toBe(COLD)
    expect(coldRanges).toHaveLength(1)
    const { path, position, lengthBytes } = coldRanges[0]!
    expect(path.startsWith(FOLDER)).toBe(true)
    expect(position + lengthBytes).toBeLessThanOrEqual(OPTIONS.batchQueueFileBytes)
    cached.mockRestore()
    expect(offsetsAt(stepped, 20)[0]).toBe(18)
  })

  it.each(['close', 'kill'] as const)('continues behind its newest message after a %s', (end) => {
    const { disk, stepped } = open()
    const first = fill(stepped, 10)
    stepped.flush()
    stepped[end]()
    const { stepped: again } = open(disk)
    again.reput()
    expect(again.readAll().map(({ queueOffset }) => queueOffset)).toEqual(first)
    again.append({ batch: ['x', 'y'] })
    expect(again.store.log.lastQueueOffset).toBe(21)
    again.kill()
  })

  it('is rebuilt from the log when its files are missing or cut', () => {
    const { disk, stepped } = open()
    const first = fill(stepped, 10)
    stepped.close()
    const harms = [
      () => {
        for (const name of disk.list(FOLDER)) disk.unlink(`${FOLDER}/${name}`)
      },
      () => disk.unlink(`${FOLDER}/00000000000000000184`),
      () => {
        const fd = disk.open(`${FOLDER}/00000000000000000184`, 'write')
        disk.setLength(fd, 50)
        disk.close(fd)
      },
    ]
    for (const harm of harms) {
      harm()
      const { stepped: again } = open(disk)
      again.reput()
      expect(again.readAll().map(({ queueOffset }) => queueOffset)).toEqual(first)
      again.close()
    }
  })

  it('deletes files that only point before the start of the log', () => {
    const { disk, stepped } = open()
    const body = 'b'.repeat(900)
    for (let index = 0; index < 24; index += 1) stepped.append({ batch: [body, body] })
    stepped.reput()
    stepped.syncQueues()
    const before = disk.list(FOLDER).length
    const { minOffset } = stepped.get(0)
    stepped.deleteOldest()
    const result = stepped.get(0)
    expect([minOffset, result.status]).toEqual([0, GetStatus.OFFSET_TOO_SMALL])
    expect(disk.list(FOLDER).length).toBeLessThan(before + 1)
    expect(offsetsAt(stepped, result.minOffset)[0]).toBe(result.minOffset)
    while (stepped.store.log.segments.count > 1) stepped.deleteOldest()
    expect(disk.list(FOLDER).length).toBeLessThan(before)
    const rest = stepped.readAll()
    expect(rest[0]!.queueOffset).toBe(stepped.get(0).minOffset)
    expect(rest.at(-1)!.queueOffset).toBe(46)
  })

  it('has all messages of the log after kills and power losses (seeded)', () => {
    const random = new SeededRandom()
    const why = `seed ${random.seed}`
    const disk = new MemoryDisk()
    const written: { queueId: number; queueOffset: number; end: number }[] = []
    let durableEnd = 0
    for (let round = 0; round < 30; round += 1) {
      const { stepped } = open(disk)
      const { endOffset } = stepped.store.recovered
      expect(endOffset, why).toBeGreaterThanOrEqual(durableEnd)
      written.splice(written.findLastIndex(({ end }) => end <= endOffset) + 1)
      stepped.reput()
      for (const queueId of [0, 1]) {
        const wanted = written.filter((one) => one.queueId === queueId)
        const found = stepped.readAll('T', queueId).map(({ queueOffset }) => queueOffset)
        expect(found, why).toEqual(wanted.map(({ queueOffset }) => queueOffset))
      }
      const count = random.below(40)
      for (let index = 0; index < count; index += 1) {
        const queueId = random.below(2)
        const size = random.below(5)
        const batch = Array.from({ length: size }, (_, at) => `${round}.${index}.${at}`)
        const before = stepped.store.tails.tail('T', queueId).nextQueueOffset
        stepped.append(size === 0 ? { queueId, body: 'single' } : { queueId, batch })
        const { lastQueueOffset: queueOffset, writtenOffset: end } = stepped.store.log
        expect(queueOffset).toBe(before)
        written.push({ queueId, queueOffset, end })
        const step = random.below(8)
        if (step === 0) stepped.reput()
        else if (step === 1) stepped.syncQueues()
        else if (step === 2) {
          stepped.flush()
          durableEnd = end
        }
      }
      const last = random.below(3)
      if (last === 0) {
        stepped.close()
        durableEnd = stepped.store.log.writtenOffset
      } else stepped.kill()
      if (last === 2) disk.crash()
    }
  })

  it('is replaced by a queue of any kind after its topic was deleted', () => {
    const { disk, stepped } = open()
    fill(stepped, 5)
    stepped.deleteTopic('T')
    expect(disk.exists(`${ROOT}/batchconsumequeue/T`)).toBe(false)
    stepped.append({ body: 'plain' })
    stepped.reput()
    expect(stepped.readAll().map(({ body }) => body.toString())).toEqual(['plain'])
    expect(disk.list(`${ROOT}/consumequeue/T`)).toEqual(['0'])
  })
})

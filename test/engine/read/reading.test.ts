/** All results of a read by queue offset, and look-ups by time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { tagsCodeOfUtf8 } from '../../../engine/format/consume-queue-format.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import {
  PHYSICAL_OFFSET_AT,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECORD_SIZE_AT,
} from '../../../engine/format/record-format.ts'
import { searchQueueByTime } from '../../../engine/queue/queue-time-search.ts'
import { ANSWER_LIMITS } from '../../../engine/read/answer-limits.ts'
import { GetStatus } from '../../../engine/read/get-status.ts'
import { TagsFilter } from '../../../engine/read/message-filter.ts'
import { CACHED_MS } from '../../../engine/read/resident-blocks.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { COLD, messagesOf, type SteppedRead } from '../../helpers/stepped-reader.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

const ROOT = '/store'
const SEGMENT_BYTES = 8 * 1024
const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  messageBytesMax: 4 * 1024,
  consumeQueueFileBytes: 20 * 16,
  indexSlotCount: 16,
  indexEntryCount: 1000,
}

function filled(
  count: number,
  bodyBytes = 100,
  options: StoreOptions = OPTIONS,
): { disk: MemoryDisk; stepped: SteppedStore } {
  const disk = new MemoryDisk()
  const stepped = new SteppedStore(disk, ROOT, options)
  for (let index = 0; index < count; index += 1) {
    stepped.append({ body: `${index}`.padEnd(bodyBytes, '.'), tags: index % 3 === 0 ? 'A' : 'B' })
  }
  stepped.reput()
  return { disk, stepped }
}

function tag(name: string): TagsFilter {
  const bytes = Buffer.from(name)
  return new TagsFilter([tagsCodeOfUtf8(bytes, 0, bytes.length)])
}

/** Advances the clock until nothing is assumed to be in memory any more. */
function clock(): { later(): void } {
  let now = performance.now()
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => spy.mockRestore())
  return {
    later() {
      now += CACHED_MS
    },
  }
}

function firstSpan(stepped: SteppedStore, queueOffset: number, messageCountMax = 32) {
  const span = stepped.get(queueOffset, { messageCountMax }).spans[0]!
  return { ...span, segment: stepped.store.log.segments.find(span.physicalOffset)! }
}

const CORRUPT = expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' })

interface FoundRecord {
  readonly bytes: Buffer
  readonly start: number
  /** Changes the record's topic, or restores it. */
  readonly flipTopic: () => void
}

/** A record of queue 0 whose segment was dropped from memory and read from the disk again. */
function leftMemory(stepped: SteppedStore, queueOffset: number): FoundRecord {
  const { segment, start } = firstSpan(stepped, queueOffset, 1)
  const { bytes } = segment.region
  const view = createRecordView()
  readRecord(bytes, start, bytes.length, view, { checkCrc: true })
  const time = clock()
  time.later()
  const isResident = vi.spyOn(segment.region, 'isResident').mockReturnValue(false)
  expect(stepped.get(queueOffset).status).toBe(COLD)
  isResident.mockRestore()
  time.later()
  const flipTopic = (): void => {
    bytes[view.topicStart]! ^= 1
  }
  return { bytes, start, flipTopic }
}

describe('a written message that is not built yet', () => {
  /** Ten messages that are built, and more in a queue that is followed. */
  function followed(): SteppedStore {
    const { stepped } = filled(10)
    stepped.store.tails.tail('T', 0).follow()
    return stepped
  }

  function offsets(result: SteppedRead): number[] {
    return messagesOf(result).map(({ queueOffset }) => queueOffset)
  }

  it('is found at the end of a followed queue', () => {
    const stepped = followed()
    for (const body of ['a', 'b', 'c']) stepped.append({ body })
    const result = stepped.get(10)
    expect([result.status, offsets(result)]).toEqual([GetStatus.FOUND, [10, 11, 12]])
    expect([result.nextBeginOffset, result.maxOffset]).toEqual([13, 13])
    expect(offsets(stepped.get(11, { messageCountMax: 1 }))).toEqual([11])
    stepped.reput()
    expect(offsets(stepped.get(10))).toEqual([10, 11, 12])
  })

  it('is not found in any other queue', () => {
    const { stepped } = filled(10)
    stepped.append({ body: 'a' })
    expect(stepped.get(10).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
  })

  it('is filtered by the tagsCode that its unit will have', () => {
    const stepped = followed()
    for (const tags of ['A', 'B', 'A']) stepped.append({ body: '', tags })
    const result = stepped.get(10, { messageCountMax: 10, filter: tag('A') })
    expect([offsets(result), result.nextBeginOffset]).toEqual([[10, 12], 13])
    expect(stepped.get(10, { messageCountMax: 10, filter: tag('C') }).status).toBe(
      GetStatus.NO_MATCHED_MESSAGE,
    )
  })

  it('is found behind the built ones, unless too many newer ones exist', () => {
    const stepped = followed()
    for (let count = 0; count < 20; count += 1) stepped.append({ body: '' })
    expect(offsets(stepped.get(8))).toEqual([8, 9])
    expect(stepped.get(10).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    expect(offsets(stepped.get(14))).toHaveLength(16)
  })

  it('is not found while it is only staged, nor after its write has failed', () => {
    const disk = new MemoryDisk()
    const write = vi.spyOn(disk, 'write')
    const stepped = new SteppedStore(disk, ROOT, OPTIONS, {})
    stepped.store.tails.tail('T', 0).follow()
    stepped.append({ body: 'kept' })
    stepped.stage({ body: 'lost' })
    expect(offsets(stepped.get(0))).toEqual([0])
    expect(stepped.get(1).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    write.mockImplementationOnce(() => {
      throw Object.assign(new Error('no room'), { code: 'ENOSPC' })
    })
    expect(stepped.store.log.commitStaged()).toBe(false)
    expect(stepped.get(1).status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    stepped.append({ body: 'other' })
    expect(messagesOf(stepped.get(1)).map(({ body }) => body.toString())).toEqual(['other'])
  })
})

describe('a read by queue offset', () => {
  it('finds the requested number of messages and the offset to continue with', () => {
    const { stepped } = filled(40)
    const result = stepped.get(3, { messageCountMax: 5 })
    expect(result.status).toBe(GetStatus.FOUND)
    expect(messagesOf(result).map(({ queueOffset }) => queueOffset)).toEqual([3, 4, 5, 6, 7])
    expect([result.nextBeginOffset, result.minOffset, result.maxOffset]).toEqual([8, 0, 40])
  })

  it('returns adjacent records as one span', () => {
    const { stepped } = filled(10)
    expect(stepped.get(0, { messageCountMax: 10 }).spans).toHaveLength(1)
  })

  it('returns ranges that are not in memory instead of waiting for them', () => {
    const { stepped } = filled(10)
    const { segment, start, lengthBytes } = firstSpan(stepped, 0, 10)
    const time = clock()
    const isResident = vi.spyOn(segment.region, 'isResident').mockReturnValue(false)
    expect(stepped.get(0, { messageCountMax: 10 }).status).toBe(GetStatus.FOUND)
    time.later()
    const cold = stepped.get(0, { messageCountMax: 10 })
    expect(cold.status).toBe(COLD)
    expect(cold.coldRanges).toEqual([{ path: segment.path, position: start, lengthBytes }])
    isResident.mockRestore()
    expect(stepped.get(0, { messageCountMax: 10 }).messageCount).toBe(10)
  })

  it('waits for 32 messages at most, and adds those that are in memory', () => {
    const { stepped } = filled(100, 100, {
      ...OPTIONS,
      consumeQueueFileBytes: 20 * 100,
      segmentBytes: 64 * 1024,
    })
    stepped.reader.limits = { ...ANSWER_LIMITS, inMemory: { countMax: 100, bytesMax: 1e6 } }
    const all = { messageCountMax: 100 }
    const { segment } = firstSpan(stepped, 0, 100)
    const startOf = (offset: number): number => firstSpan(stepped, offset).start
    const [awaitedEnd, laterEnd] = [startOf(32), startOf(70)]
    let residentEnd = 0
    clock().later()
    vi.spyOn(segment.region, 'isResident').mockImplementation((start, lengthBytes) => {
      return start + lengthBytes <= residentEnd
    })
    expect(stepped.get(0, all).coldRanges).toMatchObject([{ position: 0, lengthBytes: awaitedEnd }])
    residentEnd = laterEnd
    const found = { status: GetStatus.FOUND, messageCount: 70, nextBeginOffset: 70 }
    expect(stepped.get(0, all)).toMatchObject(found)
  })

  it('asks the source once for the records of a block, and never reads beyond a segment', () => {
    const { stepped } = filled(100, 100, { ...OPTIONS, consumeQueueFileBytes: 20 * 100 })
    stepped.reader.limits = { ...ANSWER_LIMITS, inMemory: { countMax: 100, bytesMax: 1e6 } }
    clock()
    const find = vi.spyOn(stepped.reader.parts.source, 'find')
    const result = stepped.get(0, { messageCountMax: 100 })
    const offsets = messagesOf(result).map(({ queueOffset }) => queueOffset)
    expect(offsets).toEqual(Array.from({ length: 100 }, (_, offset) => offset))
    expect(result.spans.map(({ start }) => start)).toEqual([0, 0, 0])
    expect(find).toHaveBeenCalledTimes(3)
  })

  it('does not look into a record that is not in memory', () => {
    const { stepped } = filled(10)
    const { segment } = firstSpan(stepped, 0)
    const filter = { matchesTagsCode: () => true, matchesRecord: vi.fn<() => boolean>(() => false) }
    clock().later()
    const isResident = vi.spyOn(segment.region, 'isResident').mockReturnValue(false)
    expect(stepped.get(0, { messageCountMax: 5, filter }).status).toBe(COLD)
    expect(filter.matchesRecord).not.toHaveBeenCalled()
    isResident.mockRestore()
    expect(stepped.get(0, { messageCountMax: 5, filter }).status).toBe(GetStatus.NO_MATCHED_MESSAGE)
  })

  it.each([
    ['NO_MESSAGE_IN_QUEUE', 0, 0, 0],
    ['NO_MESSAGE_IN_QUEUE', 0, 5, 0],
    ['OFFSET_OVERFLOW_ONE', 10, 10, 10],
    ['OFFSET_OVERFLOW_BADLY', 10, 11, 10],
    ['OFFSET_TOO_SMALL', 10, -1, 0],
  ])('returns %s for %i messages at offset %i, and continues at %i', (status, count, at, next) => {
    const { stepped } = filled(count)
    const result = stepped.get(at)
    expect(result.status).toBe(status)
    expect(result.nextBeginOffset).toBe(next)
    expect(result.messageCount).toBe(0)
  })

  it('checks a recent record each time it comes back from the disk', () => {
    const { stepped } = filled(10)
    const { segment, start } = firstSpan(stepped, 0, 1)
    const time = clock()
    const rot = (): void => {
      segment.region.bytes[start + 90]! ^= 1
    }
    const leave = (): void => {
      time.later()
      const isResident = vi.spyOn(segment.region, 'isResident').mockReturnValue(false)
      expect(stepped.get(0).status).toBe(COLD)
      isResident.mockRestore()
      time.later()
    }
    leave()
    expect(stepped.get(0).messageCount).toBe(10)
    leave()
    rot()
    expect(() => stepped.get(0)).toThrow(expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' }))
    rot()
    expect(stepped.get(0).messageCount).toBe(10)
  })

  it('compares a record with its unit each time, even if it was just checked', () => {
    const { stepped } = filled(10)
    const { bytes, start, flipTopic } = leftMemory(stepped, 5)
    expect(stepped.get(0).messageCount).toBe(10)
    const lowBytes = [RECORD_SIZE_AT, QUEUE_ID_AT].map((at) => at + 3)
    lowBytes.push(...[QUEUE_OFFSET_AT, PHYSICAL_OFFSET_AT].map((at) => at + 7))
    for (const at of lowBytes) {
      bytes[start + at]! ^= 1
      expect(stepped.get(0).messageCount, `byte ${at}`).toBe(5)
      expect(() => stepped.get(5), `byte ${at}`).toThrow(CORRUPT)
      bytes[start + at]! ^= 1
    }
    flipTopic()
    expect(stepped.get(0).messageCount).toBe(5)
    expect(() => stepped.get(5)).toThrow(CORRUPT)
    flipTopic()
    expect(stepped.get(0).messageCount).toBe(10)
  })

  it('refuses a unit that points beyond the end of the log', () => {
    const { disk, stepped } = filled(10)
    const fd = disk.open(segmentPath(stepped.store.queue('T', 0).location.directory, 0), 'write')
    const offset = Buffer.alloc(8)
    offset.writeBigInt64BE(BigInt(stepped.store.log.writtenOffset))
    disk.write(fd, offset, 0, offset.length, 3 * 20)
    expect(stepped.get(0).messageCount).toBe(3)
    expect(() => stepped.get(3)).toThrow(CORRUPT)
  })

  it('refuses a record of another topic each time', () => {
    const { stepped } = filled(10)
    const record = leftMemory(stepped, 3)
    record.flipTopic()
    for (const count of [3, 3]) {
      expect(stepped.get(0).messageCount).toBe(count)
      expect(() => stepped.get(3)).toThrow(CORRUPT)
    }
  })

  it('also checks records that were read from the disk along with the requested ones', () => {
    const { stepped } = filled(40)
    const { segment, start } = firstSpan(stepped, 20, 1)
    const time = clock()
    time.later()
    const isResident = vi.spyOn(segment.region, 'isResident').mockReturnValue(false)
    expect(stepped.get(0, { messageCountMax: 1 }).status).toBe(COLD)
    isResident.mockRestore()
    segment.region.bytes[start + 90]! ^= 1
    expect(() => stepped.get(20)).toThrow(expect.objectContaining({ code: 'STORE_RECORD_CORRUPT' }))
  })

  it('checks records that are loaded during the read', () => {
    const { stepped } = filled(40)
    const { segment } = firstSpan(stepped, 0, 1)
    const time = clock()
    time.later()
    const inspect = (buffer: Buffer, start: number): boolean => buffer[start + 90] === 0
    const filter = { matchesTagsCode: () => true, matchesRecord: inspect }
    const answers = [false, false]
    vi.spyOn(segment.region, 'isResident').mockImplementation(() => answers.shift() ?? true)
    const cold = stepped.get(0, { messageCountMax: 1, filter })
    expect(cold.status).toBe(COLD)
    expect(cold.coldRanges).toHaveLength(1)
    time.later()
    const warm = stepped.get(0, { messageCountMax: 1, filter })
    expect([warm.status, warm.messageCount]).toEqual([GetStatus.NO_MATCHED_MESSAGE, 0])
  })

  it('waits at the end of what reput has built', () => {
    const { stepped } = filled(5)
    stepped.append({ body: 'not built yet' })
    const result = stepped.get(5)
    expect(result.status).toBe(GetStatus.OFFSET_OVERFLOW_ONE)
    expect([result.nextBeginOffset, result.maxOffset]).toEqual([5, 6])
    expect(stepped.get(3).messageCount).toBe(2)
  })

  it('returns at most the requested bytes, but at least one message', () => {
    const { stepped } = filled(10)
    const bytes = stepped.get(0, { messageCountMax: 1 }).totalBytes
    expect(stepped.get(0, { bytesMax: 3 * bytes }).messageCount).toBe(3)
    expect(stepped.get(0, { bytesMax: 3 * bytes - 1 }).messageCount).toBe(2)
    expect(stepped.get(0, { bytesMax: 1 }).messageCount).toBe(1)
  })

  it('returns only matching messages, and continues behind the skipped ones', () => {
    const { stepped } = filled(12)
    const result = stepped.get(0, { filter: tag('A') })
    expect(messagesOf(result).map(({ queueOffset }) => queueOffset)).toEqual([0, 3, 6, 9])
    // The last two messages were checked and do not match.
    expect(result.nextBeginOffset).toBe(12)
    const none = stepped.get(0, { filter: tag('C') })
    expect([none.status, none.nextBeginOffset]).toEqual([GetStatus.NO_MATCHED_MESSAGE, 12])
  })

  it('supports filters that read the record', () => {
    const { stepped } = filled(6)
    const filter = {
      matchesTagsCode: () => true,
      matchesRecord: (bytes: Buffer, start: number, end: number) =>
        bytes.subarray(start, end).includes('4.....'),
    }
    const messages = messagesOf(stepped.get(0, { filter }))
    expect(messages.map(({ queueOffset }) => queueOffset)).toEqual([4])
  })

  it('skips messages whose segment was deleted', () => {
    const { stepped } = filled(100, 200)
    const { segments } = stepped.store.log
    const gone = segments.shift()
    const result = stepped.get(0)
    expect(result.status).toBe(GetStatus.OFFSET_TOO_SMALL)
    const [oldest] = messagesOf(stepped.get(result.nextBeginOffset))
    expect(oldest?.physicalOffset).toBe(gone?.endOffset)
    expect(result.minOffset).toBe(oldest?.queueOffset)
  })
})

describe('a look-up by time', () => {
  it('finds the same as a search through all messages', () => {
    const disk = new MemoryDisk()
    const stepped = new SteppedStore(disk, ROOT, OPTIONS)
    const times: number[] = []
    for (let index = 0; index < 60; index += 1) {
      stepped.append({ body: 'x'.repeat(150) })
      if (index % 4 === 0) {
        // The next messages are stored at a different time.
        for (const until = Date.now() + 2; Date.now() < until;);
      }
    }
    stepped.reput()
    for (const { storeTimestampMs } of stepped.readAll()) times.push(storeTimestampMs)
    const { layout, log, config } = stepped.store
    const queue = {
      directory: `${layout.consumeQueue}/T/0`,
      fileBytes: config.consumeQueueFileBytes,
    }
    const place = { directory: layout.commitLog, segmentBytes: log.segments.segmentBytes }
    const search = (boundary: 'lower' | 'upper', timestampMs: number) =>
      searchQueueByTime(disk, {
        queue,
        log: place,
        workDirectory: layout.work,
        minOffset: 0,
        endOffset: times.length,
        timestampMs,
        boundary,
      })
    const first = times[0] ?? 0
    for (let time = first - 2; time <= (times.at(-1) ?? 0) + 2; time += 1) {
      const lower = times.findIndex((one) => one >= time)
      expect(search('lower', time), `lower ${time - first}`).toBe(
        lower === -1 ? times.length : lower,
      )
      const upper = times.findLastIndex((one) => one <= time)
      expect(search('upper', time), `upper ${time - first}`).toBe(Math.max(0, upper))
    }
    disk.unlink(segmentPath(layout.commitLog, 0))
    expect(search('lower', 1)).toBeGreaterThan(0)
  })

  it('does not skip messages that are not built yet', () => {
    const { disk, stepped } = filled(3)
    stepped.append({ body: 'written, but not built' })
    const { layout, log, config } = stepped.store
    const { consumeQueueFileBytes: fileBytes } = config
    const search = (boundary: 'lower' | 'upper') =>
      searchQueueByTime(disk, {
        queue: { directory: `${layout.consumeQueue}/T/0`, fileBytes },
        log: { directory: layout.commitLog, segmentBytes: log.segments.segmentBytes },
        workDirectory: layout.work,
        minOffset: 0,
        endOffset: 4,
        timestampMs: Date.now() + 1000,
        boundary,
      })
    expect(search('lower')).toBe(3)
    expect(search('upper')).toBe(2)
  })
})

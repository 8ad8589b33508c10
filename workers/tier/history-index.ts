/** Finds records, units and times in the sealed segments of a tier, with a few ranged reads. */
import { crc32 } from 'node:zlib'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { Recent, SharedLoads } from '../../engine/base/recent.ts'
import { alignDown } from '../../engine/base/units.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  isPreBlankUnit,
  writePreBlankUnits,
} from '../../engine/format/consume-queue-format.ts'
import { RECORD_MIN_BYTES } from '../../engine/format/record-format.ts'
import { timestampIn } from '../../engine/queue/record-time.ts'
import { runSearchAsync, searchTime, type TimeStamp } from '../../engine/queue/time-search.ts'
import { type HistoryPage, HistoryUnits } from '../../engine/read/history-units.ts'
import {
  corruptObject,
  type History,
  notInTier,
  pieceKey,
  queueKeyOf,
  segmentAt,
  type TierQueue,
  type TierSegment,
} from '../../engine/tier/manifest.ts'
import {
  decodeQueueTable,
  type PageEntry,
  type QueueTable,
} from '../../engine/tier/queue-object.ts'
import { PAGE_UNITS_MAX } from '../../engine/tier/segment-units.ts'
import type { HistorySearch } from '../read/segment-source.ts'
import { DownloadVerifier } from './download-verifier.ts'
import type { ObjectStore } from './object-store.ts'
import { readObject } from './tier-contents.ts'

/** Entries of queues and pages in the cached tables. Each takes about 150 bytes. */
const CACHED_ENTRIES_MAX = 100_000
const CACHED_PAGES_MAX = 32
const HINTS_MAX = 10_000
const LOST_MS = 1_000
const GONE: TimeStamp = { physicalOffset: 0, storeTimestampMs: 0 }

interface PagePlace {
  readonly segment: TierSegment
  /** The first page that ends after the offset, and the one after that. */
  readonly page: PageEntry
  readonly next: PageEntry | undefined
}

/** Messages of segments whose loss is accepted. */
interface Gap {
  readonly segment: TierSegment
  readonly lostEndOffset: number
}

export interface IndexPage extends HistoryPage {
  /** For the blank units of lost messages: the queue offset after the last one. */
  readonly lostEndOffset?: number
}

export class HistoryIndex {
  history: History
  readonly #objects: ObjectStore
  readonly #tables = new Recent<string, QueueTable>(CACHED_ENTRIES_MAX)
  readonly #tableLoads = new SharedLoads<QueueTable>()
  readonly #pages = new Recent<string, Buffer>(CACHED_PAGES_MAX)
  /** By queue, the start of the segment that was read last. */
  readonly #hints = new Recent<string, number>(HINTS_MAX)
  /** By segment id. Otherwise each queue would request a lost table again. */
  readonly #lost = new Recent<string, { error: Error; untilMs: number }>(HINTS_MAX)
  #verifier: DownloadVerifier | undefined

  constructor(objects: ObjectStore, history: History) {
    this.#objects = objects
    this.history = history
  }

  adopt(history: History): void {
    this.history = history
  }

  /** Fills the targets with consecutive bytes of one segment. */
  async readLog(physicalOffset: number, targets: readonly Uint8Array[]): Promise<void> {
    const segment = this.#segmentAt(physicalOffset)
    await this.#objects.read(
      pieceKey('log', segment),
      physicalOffset - segment.startOffset,
      targets,
    )
  }

  /** {@link readLog} for consumers. @returns see {@link DownloadVerifier.verify} */
  async readBlocks(physicalOffset: number, blocks: readonly Uint8Array[]): Promise<Uint32Array> {
    await this.readLog(physicalOffset, blocks)
    this.#verifier ??= new DownloadVerifier()
    return this.#verifier.verify(physicalOffset, blocks)
  }

  async tableOf(segment: TierSegment): Promise<QueueTable> {
    const key = pieceKey('queues', segment)
    const load = async (): Promise<QueueTable> => {
      const bytes = await this.#read(key, segment.unitBytes, segment.tableBytes)
      const table = decodeQueueTable(key, bytes)
      const weight = [...table.values()].reduce((sum, { pages }) => sum + 1 + pages.length, 1)
      this.#tables.set(key, table, weight)
      return table
    }
    return this.#tables.get(key) ?? this.#tableLoads.run(key, load)
  }

  /** Undefined for a lost one, which must not get in the way of the other segments. */
  async intactTableOf(segment: TierSegment): Promise<QueueTable | undefined> {
    if (performance.now() < (this.#lost.get(segment.id)?.untilMs ?? 0)) return undefined
    try {
      return await this.tableOf(segment)
    } catch (error) {
      if (systemErrorCode(error) !== 'STORE_TIER_CORRUPT') throw error
      this.#lost.set(segment.id, { error: error as Error, untilMs: performance.now() + LOST_MS }, 1)
      return undefined
    }
  }

  /** Like {@link offsetAt}, but it passes over segments whose queue objects are lost. */
  async readableOffsetAt(queue: TierQueue, startOffset: number): Promise<number> {
    for (let offset = startOffset; ; offset += this.history.segmentBytes) {
      try {
        return await this.offsetAt(queue, offset)
      } catch (error) {
        if (systemErrorCode(error) !== 'STORE_TIER_CORRUPT') throw error
      }
    }
  }

  /** Offset of a queue's first message from the start of a segment on. */
  async offsetAt(queue: TierQueue, startOffset: number): Promise<number> {
    const { minOffset, endOffset, sinceOffset, lastRecordOffset } = queue
    if (startOffset > lastRecordOffset || minOffset === endOffset) return endOffset
    if (startOffset <= Math.max(sinceOffset, this.history.startOffset)) return minOffset
    const key = queueKeyOf(queue)
    const table = await this.intactTableOf(this.#segmentAt(startOffset))
    if (table !== undefined) return Math.max(minOffset, table.get(key)?.firstOffset ?? 0)
    const segment = this.#segmentAt(startOffset - 1)
    const before = await this.intactTableOf(segment)
    if (before !== undefined) return Math.max(minOffset, before.get(key)?.endOffset ?? 0)
    const { isLost, endOffset: nextStart } = this.#segmentAt(startOffset)
    if (isLost === true) return this.offsetAt(queue, nextStart)
    throw this.#lossOf(segment)
  }

  /** {@link offsetAt} for all queues, by `queueKeyOf`. */
  async offsetsAt(startOffset: number): Promise<Map<string, number>> {
    const offsets = new Map<string, number>()
    for (const queue of this.history.queues) {
      offsets.set(queueKeyOf(queue), await this.readableOffsetAt(queue, startOffset))
    }
    return offsets
  }

  /** The page with a message. Offsets that the queue has skipped or lost get blank units. */
  async pageOf(queue: TierQueue, queueOffset: number): Promise<IndexPage> {
    if (queueOffset >= queue.endOffset) return blankPage(queueOffset, queueOffset + 1)
    const place = await this.#locate(queue, queueOffset)
    if ('lostEndOffset' in place) {
      return { ...blankPage(queueOffset, place.lostEndOffset), lostEndOffset: place.lostEndOffset }
    }
    const { segment, page } = place
    const { firstOffset, endOffset, position, lengthBytes } = page
    if (queueOffset < firstOffset) return blankPage(queueOffset, firstOffset)
    const key = pieceKey('queues', segment)
    const name = `${key} ${position}`
    const bytes = this.#pages.get(name) ?? (await this.#read(key, position, lengthBytes))
    if (crc32(bytes) !== page.crc) throw corruptObject(key)
    this.#pages.set(name, bytes, 1)
    return { firstOffset, endOffset, keepsBatches: queue.keepsBatches, bytes }
  }

  /** Reads only the head of the record. */
  async stampOf(queue: TierQueue, queueOffset: number): Promise<TimeStamp> {
    const unit = createConsumeQueueUnit()
    new HistoryUnits(await this.pageOf(queue, queueOffset), queueOffset).get(0, unit)
    const { physicalOffset } = unit
    if (isPreBlankUnit(unit) || physicalOffset < this.history.startOffset) return GONE
    const head = Buffer.alloc(RECORD_MIN_BYTES)
    await this.readLog(physicalOffset, [head])
    return { physicalOffset, storeTimestampMs: timestampIn(head, 0) }
  }

  /**
   * See `searchTime`. The times of segments and of pages decide most steps without a request.
   * @returns for the edge `end`, the start of the unit before it; -1 without one
   */
  async search(queue: TierQueue, wanted: HistorySearch): Promise<number> {
    const { minOffset, endOffset, edge, timestampMs } = wanted
    const { segments, clockSteps: steps } = this.history
    const within = async (physicalOffset: number): Promise<number> =>
      Math.max(minOffset, Math.min(endOffset, await this.offsetAt(queue, physicalOffset)))
    const firstLater = segments.find(({ maxMs }) => maxMs >= timestampMs)
    const lastEarlier = segments.findLast(({ minMs }) => minMs < timestampMs)
    const low = await within(firstLater?.startOffset ?? Number.POSITIVE_INFINITY)
    const high = Math.max(low, await within(lastEarlier?.endOffset ?? 0))
    const stampAt = async (queueOffset: number): Promise<TimeStamp> => {
      const place = await this.#locate(queue, queueOffset)
      if ('lostEndOffset' in place) {
        return { physicalOffset: place.segment.startOffset, storeTimestampMs: place.segment.maxMs }
      }
      const { segment, page, next } = place
      const pageEnd = next?.physicalOffset ?? segment.endOffset
      const isSteady = !steps.some((step) => step > page.physicalOffset && step <= pageEnd)
      const isEarlier = (next?.storeTimestampMs ?? segment.maxMs) < timestampMs
      const isOneSided = isEarlier || page.storeTimestampMs >= timestampMs
      return isSteady && isOneSided ? page : this.stampOf(queue, queueOffset)
    }
    const found = await runSearchAsync(searchTime(low, high, { edge, timestampMs, steps }), stampAt)
    if (edge === 'start') return found
    if (found === minOffset) return -1
    return new HistoryUnits(await this.pageOf(queue, found - 1), found - 1).at(0).firstOffset
  }

  /** A binary search over segments, which begins where the queue was read last. */
  async #locate(queue: TierQueue, queueOffset: number): Promise<PagePlace | Gap> {
    const { segmentBytes, startOffset } = this.history
    const key = queueKeyOf(queue)
    let low = Math.max(queue.sinceOffset, startOffset)
    let high = alignDown(queue.lastRecordOffset, segmentBytes)
    const hint = this.#hints.get(key) ?? low
    const corrupt = new Set<number>()
    while (low <= high) {
      const middle = alignDown(Math.floor((low + high) / 2), segmentBytes)
      const guesses = [hint, hint + segmentBytes, middle]
      let guess = guesses.find((one) => one >= low && one <= high && !corrupt.has(one)) ?? low
      while (corrupt.has(guess)) guess += segmentBytes
      if (guess > high) return this.#gapOf(queue, low, high)
      const segment = this.#segmentAt(guess)
      const entry = (await this.intactTableOf(segment))?.get(key)
      if (entry === undefined) corrupt.add(guess)
      else if (queueOffset < entry.firstOffset) high = segment.startOffset - segmentBytes
      else if (queueOffset >= entry.endOffset) low = segment.endOffset
      else if (segment.isLost === true) return { segment, lostEndOffset: entry.endOffset }
      else {
        this.#hints.set(key, segment.startOffset, 1)
        const at = entry.pages.findIndex(({ endOffset }) => endOffset > queueOffset)
        return { segment, page: entry.pages[at]!, next: entry.pages[at + 1] }
      }
    }
    throw notInTier(`message ${queueOffset} of queue ${queue.queueId} of ${queue.topic}`)
  }

  /** The segments with these starts, and those between them, have lost their queue objects. */
  async #gapOf(queue: TierQueue, low: number, high: number): Promise<Gap> {
    const unaccepted = this.history.segments.find(
      ({ startOffset, isLost }) => startOffset >= low && startOffset <= high && isLost !== true,
    )
    if (unaccepted !== undefined) throw this.#lossOf(unaccepted)
    const segment = this.#segmentAt(high)
    return { segment, lostEndOffset: await this.offsetAt(queue, segment.endOffset) }
  }

  #lossOf(segment: TierSegment): Error {
    return this.#lost.get(segment.id)?.error ?? corruptObject(pieceKey('queues', segment))
  }

  #segmentAt(physicalOffset: number): TierSegment {
    const segment = segmentAt(this.history, physicalOffset)
    if (segment === undefined) throw notInTier(`offset ${physicalOffset}`)
    return segment
  }

  async #read(key: string, position: number, lengthBytes: number): Promise<Buffer> {
    const bytes = Buffer.alloc(lengthBytes)
    await readObject(this.#objects, key, position, [bytes])
    return bytes
  }
}

function blankPage(firstOffset: number, endOffset: number): HistoryPage {
  const count = Math.min(endOffset - firstOffset, PAGE_UNITS_MAX)
  const bytes = Buffer.alloc(count * CONSUME_QUEUE_UNIT_BYTES)
  writePreBlankUnits(bytes, 0, count)
  return { firstOffset, endOffset: firstOffset + count, keepsBatches: false, bytes }
}

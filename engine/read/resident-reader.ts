/**
 * Reads by queue offset and by physical offset (DefaultMessageStore.getMessage), and never waits.
 * What a read needs that is not in memory is noted in `missing`; its result then means nothing, and
 * the same call gets further once that is loaded. `workers/read/store-reader.ts` does both.
 */

import { StoreError } from '../base/errors.ts'
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { I32_BYTES } from '../base/units.ts'
import { readInt32 } from '../format/big-endian.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
  isPreBlankUnit,
} from '../format/consume-queue-format.ts'
import type { CommitLog } from '../log/commit-log.ts'
import type { QueueTail } from '../log/queue-tail.ts'
import { BatchQueue } from '../queue/batch-queue.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import type { AnswerBounds, AnswerLimits } from './answer-limits.ts'
import { BatchUnits } from './batch-units.ts'
import { BuiltUnits } from './built-units.ts'
import { GetStatus } from './get-status.ts'
import { HistoryUnits } from './history-units.ts'
import type { LogSpan, Missing } from './log-span.ts'
import { isRuledOut, type MessageFilter } from './message-filter.ts'
import type { QueueRecords } from './queue-records.ts'
import { type Load, type ReadWindows, RecordList } from './read-windows.ts'
import { RecentUnits, type RecentUnitsParts } from './recent-units.ts'
import { flawOf, isRecordOf } from './record-check.ts'
import { RecordRun } from './record-run.ts'
import { fitsLog, RecordsAhead } from './records-ahead.ts'
import type { ResidentLog } from './resident-log.ts'
import type { SharedWindow } from './shared-window.ts'

/** Units that a filtered read checks, unless it asks for more (`maxFilterMessageSize`). */
const SCANNED_UNITS_MAX = 16_000 / CONSUME_QUEUE_UNIT_BYTES
/** Maximum number of units of any read. More records do not fit into a usual response. */
const UNITS_MAX = 4096
/**
 * A read waits for the disk only for its first messages, however many it asks for: each of them may
 * take a seek. It takes further ones if they are in memory.
 */
const AWAITED_COUNT_MAX = 32
const NOT_AWAITED = 'it is not in memory'
/** Java's estimate of what is still in memory (`accessMessageInMemoryMaxRatio`, 40 %). */
const HOT_BYTES = Math.floor(usableMemory() * 0.4)

export interface GetRequest {
  readonly queueOffset: number
  readonly messageCountMax: number
  /**
   * Maximum size of all records together. The first record always fits.
   * @default the reader's limit
   */
  readonly bytesMax?: number | undefined
  readonly filter?: MessageFilter | undefined
}

/** Units of the last read. */
interface Units {
  get(index: number, unit: ConsumeQueueUnit): void
  /** The messages of a unit. @default one for each, from the requested offset on */
  at?: HistoryUnits['at']
}

/** A queue whose owner has found the units of a read. Its records are of other queues. */
export interface ListedQueue {
  readonly name: string
  readonly minOffset: number
  readonly maxOffset: number
  /** The number of readable records from the requested offset on, and their places. */
  readonly count: number
  readonly physicalOffsets: readonly number[]
  readonly sizes: readonly number[]
  /** Whether an intact record is skipped. */
  readonly hides: ((span: LogSpan) => boolean) | undefined
}

class ListedUnits implements Units {
  queue!: ListedQueue

  get(index: number, unit: ConsumeQueueUnit): void {
    unit.physicalOffset = this.queue.physicalOffsets[index]!
    unit.recordBytes = this.queue.sizes[index]!
  }
}

/** Undefined in a read of a {@link ListedQueue}. */
type FiledQueue = ReadableQueue | undefined

export interface ResidentReaderParts extends RecentUnitsParts {
  readonly source: ResidentLog
  /** Upper limits for every response. */
  readonly limits: () => AnswerLimits
}

export class ResidentReader {
  readonly #source: ResidentLog
  readonly #limits: () => AnswerLimits
  readonly #log: CommitLog
  readonly #built: BuiltUnits
  readonly #recent: RecentUnits
  readonly #batches: BatchUnits
  readonly #run = new RecordRun(UNITS_MAX)
  readonly #listed = new ListedUnits()
  readonly #windows: ReadWindows | undefined
  readonly #shared: SharedWindow | undefined
  readonly #ahead: RecordsAhead
  readonly #unit = createConsumeQueueUnit()
  /** Taken once for all records of the current read. */
  #nowMs = 0
  #trustedOffset = 0
  /** The last record that was looked for, and how far its memory reaches. Others follow in it. */
  #anchor: LogSpan | undefined
  #reachOffset = 0
  /** Whether the loader has verified the records within that reach. */
  #isVerified = false
  /** The last load that the current read has met, and the records that it needs a new one for. */
  #load: Load | undefined
  #wanted: RecordList | undefined
  /** Whether the filter of the current read has looked at a record. */
  #hasExamined = false
  /** The limits for the place of that record. */
  #bounds: AnswerBounds
  #isHot = true
  /** Number of units in the current read, and whether only their records have the tags. */
  #unitCount = 0
  #lacksTags = false
  /** Queue offset of the current record's first message, and the number of its messages. */
  #queueOffset = 0
  #messageCount = 1

  /** @param windows load the records of the local segments. @default the caller does */
  constructor(parts: ResidentReaderParts, windows?: ReadWindows, shared?: SharedWindow) {
    const { log, source, reputOffset, limits } = parts
    this.#windows = windows
    this.#shared = shared
    this.#ahead = new RecordsAhead(log, source, reputOffset)
    this.#source = source
    this.#limits = limits
    this.#bounds = limits().inMemory
    this.#log = log
    this.#built = new BuiltUnits(UNITS_MAX, reputOffset)
    this.#recent = new RecentUnits(parts)
    this.#batches = new BatchUnits(UNITS_MAX, reputOffset)
  }

  /**
   * Fills `result` with messages of a queue, from an offset on.
   * @param hiddenCount messages before this queue offset are treated as deleted
   * @throws {StoreError} `STORE_RECORD_CORRUPT` when the first of them is damaged on the disk
   */
  queue(
    queue: ReadableQueue,
    tail: QueueTail,
    request: GetRequest,
    result: QueueRecords,
    missing: Missing,
    hiddenCount = 0,
  ): void {
    const maxOffset = tail.nextQueueOffset
    // A queue without messages would look for its files each time.
    const minOffset = maxOffset === 0 ? 0 : this.minQueueOffset(queue)
    if (!begin(result, request.queueOffset, Math.max(minOffset, hiddenCount), maxOffset)) return
    const units = this.#findUnits(queue, tail, request, missing)
    if (this.#unitCount <= 0) return
    const regions = units === this.#built ? this.#awaitedRegions(request) : undefined
    if (regions !== undefined) return missing.addPending(regions)
    this.#collect(queue, units, request, result, missing)
    if (this.#load !== undefined) this.#readAhead(this.#load, queue, request)
  }

  /** Like {@link queue}, for a queue without files of its own. Nothing is read ahead. */
  listed(queue: ListedQueue, request: GetRequest, result: QueueRecords, missing: Missing): void {
    const { minOffset, maxOffset, count } = queue
    if (!begin(result, request.queueOffset, minOffset, maxOffset) || count === 0) return
    this.#listed.queue = queue
    this.#unitCount = count
    this.#collect(undefined, this.#listed, request, result, missing)
  }

  /**
   * A range of the log. The caller must check that a record starts there.
   * @param lengthBytes undefined for the length in the first word
   * @returns undefined outside of the log, in a lost segment, and when it is missing
   */
  span(
    physicalOffset: number,
    lengthBytes: number | undefined,
    missing: Missing,
  ): LogSpan | undefined {
    if (lengthBytes === undefined) {
      const word = this.span(physicalOffset, I32_BYTES, missing)
      return word && this.span(physicalOffset, readInt32(word.memory.bytes, word.start), missing)
    }
    if (physicalOffset < this.#source.startOffset) return undefined
    if (!fitsLog(this.#log, physicalOffset, lengthBytes)) return undefined
    const span = this.#source.find(physicalOffset, lengthBytes, performance.now())
    if (span === undefined && this.#source.history?.isLost(physicalOffset) !== true) {
      missing.addLog(physicalOffset, lengthBytes)
    }
    return span
  }

  /** Physical offset from which the queue files have the units. */
  get unitsOffset(): number {
    const source = this.#source
    return source.history === undefined ? source.startOffset : this.#log.segments.startOffset
  }

  /** Offset of a queue's oldest message. */
  minQueueOffset(queue: ReadableQueue): number {
    const { history } = this.#source
    const localOffset = queue.minQueueOffset(this.unitsOffset)
    if (history === undefined || localOffset === 0) return localOffset
    return Math.min(localOffset, history.minOffsetOf(queue))
  }

  /** See `LocateMessage`. */
  locate(queue: ReadableQueue, queueOffset: number): number | undefined {
    if (this.isInHistory(queue, queueOffset)) return undefined
    return this.#ahead.locate(queue, queueOffset, this.unitsOffset)
  }

  /** Whether a message exists, and only the source has its unit. */
  isInHistory(queue: ReadableQueue, queueOffset: number): boolean {
    const { history } = this.#source
    if (history === undefined || queueOffset >= queue.minQueueOffset(this.unitsOffset)) return false
    return queueOffset >= history.minOffsetOf(queue)
  }

  /** The units from such a message on; undefined when they are missing. */
  historyUnits(
    queue: ReadableQueue,
    queueOffset: number,
    missing: Missing,
  ): HistoryUnits | undefined {
    const page = this.#source.history?.pageOf(queue, queueOffset, missing)
    return page && new HistoryUnits(page, queueOffset)
  }

  /** Whether RocketMQ would assume that the record is in memory. */
  isCountedAsHot(physicalOffset: number): boolean {
    return physicalOffset >= this.#hotOffset
  }

  /** The segment and the position in it, for a message to the operator. */
  placeOf(physicalOffset: number): { readonly path: string; readonly position: number } {
    const { segments } = this.#log
    const position = physicalOffset % segments.segmentBytes
    const path =
      segments.find(physicalOffset)?.path ?? `the segment at ${physicalOffset - position}`
    return { path, position }
  }

  get #hotOffset(): number {
    return this.#log.writtenOffset - HOT_BYTES
  }

  /** Reads the units for a request. The queue's kind decides where they are. */
  #findUnits(
    queue: ReadableQueue,
    tail: QueueTail,
    { queueOffset, messageCountMax, filter }: GetRequest,
    missing: Missing,
  ): Units {
    const wanted =
      filter === undefined ? messageCountMax : Math.max(messageCountMax, SCANNED_UNITS_MAX)
    if (this.isInHistory(queue, queueOffset)) {
      const units = this.historyUnits(queue, queueOffset, missing)
      this.#unitCount = Math.min(wanted, units?.count ?? 0)
      return units ?? this.#built
    }
    if (queue instanceof BatchQueue) {
      const oldest = queue.oldest(this.unitsOffset)
      this.#unitCount = this.#batches.read(queue, queueOffset, wanted, oldest)
      if (this.#unitCount < 0) missing.files.push(this.#batches.coldRange)
      return this.#batches
    }
    this.#unitCount = this.#recent.read(tail, queueOffset, wanted, filter !== undefined)
    if (this.#unitCount > 0) return this.#recent
    this.#unitCount = this.#built.read(queue, queueOffset, wanted)
    if (this.#unitCount < 0) missing.files.push(this.#built.range(queue, queueOffset, wanted))
    return this.#built
  }

  /** For a read of built units. A filter may want none of their records. */
  #awaitedRegions(request: GetRequest): Promise<unknown> | undefined {
    if (request.filter !== undefined || this.#shared?.isLoading !== true) return undefined
    const built = this.#built
    const { countMax, bytesMax } = this.#boundsOf(this.isCountedAsHot(built.physicalOffset(0)))
    const count = Math.min(this.#unitCount, countMax, AWAITED_COUNT_MAX)
    let roomBytes = Math.min(request.bytesMax ?? bytesMax, bytesMax) - built.recordBytes(0)
    let last = 0
    while (last + 1 < count && (roomBytes -= built.recordBytes(last + 1)) >= 0) last += 1
    const lastOffset = built.physicalOffset(last)
    // Live readers gain nothing from a region.
    if (lastOffset >= this.#source.trustedOffset) return undefined
    return this.#shared.awaitedAt(built.physicalOffset(0), lastOffset)
  }

  #collect(
    queue: FiledQueue,
    units: Units,
    request: GetRequest,
    result: QueueRecords,
    missing: Missing,
  ): void {
    const source = this.#source
    const { startOffset } = source
    const unit = this.#unit
    this.#lacksTags = units === this.#recent || queue === undefined
    const isPlain = units === this.#built && request.filter === undefined
    // A fraction would be boxed for each record.
    this.#nowMs = Math.floor(performance.now())
    this.#trustedOffset = source.trustedOffset
    this.#anchor = this.#load = this.#wanted = undefined
    this.#hasExamined = false
    result.status = GetStatus.NO_MATCHED_MESSAGE
    let nextOffset = request.queueOffset
    for (let index = 0; index < this.#unitCount; index += 1) {
      units.get(index, unit)
      const messages = units.at?.(index)
      this.#messageCount = messages?.messageCount ?? 1
      this.#queueOffset = messages?.firstOffset ?? nextOffset
      if (this.#isFull(request, result)) break
      if (result.messageCount >= AWAITED_COUNT_MAX && !missing.isEmpty) break
      nextOffset = this.#queueOffset + this.#messageCount
      if (isPreBlankUnit(unit)) continue
      if (!this.#lacksTags && request.filter?.matchesTagsCode(unit.tagsCode) === false) continue
      if (unit.physicalOffset < startOffset) {
        if (result.totalBytes === 0) result.status = GetStatus.MESSAGE_WAS_REMOVING
        continue
      }
      const flaw = this.#take(queue, request, result, missing)
      if (flaw !== undefined) {
        // Return the records before this one. Fail only when it is the first.
        if (flaw !== NOT_AWAITED && result.messageCount === 0) throw this.#corrupt(queue, flaw)
        nextOffset = this.#queueOffset
        break
      }
      if (!isPlain || queue === undefined || !missing.isEmpty) continue
      const count = this.#takeRun(queue, index + 1, request, result)
      index += count
      nextOffset += count
    }
    result.nextBeginOffset = nextOffset
  }

  #readAhead(load: Load, queue: ReadableQueue, { queueOffset, filter }: GetRequest): void {
    // A read with records of its own to load replaces the window.
    if (this.#wanted !== undefined) return
    this.#windows?.advance(load, queueOffset, (fromOffset, bytesMax) => {
      const { physicalEnd } = (load.window.loads.at(-1) ?? load).list
      if (this.#shared?.covers(physicalEnd, this.#nowMs) === true) return undefined
      return this.#ahead.list(queue, {
        fromOffset,
        bytesMax,
        filter,
        unitsOffset: this.unitsOffset,
      })
    })
  }

  /**
   * Adds the record of the current unit, if it matches. A missing one counts towards the limits.
   * @returns why the read ends before it
   */
  #take(
    queue: FiledQueue,
    request: GetRequest,
    result: QueueRecords,
    missing: Missing,
  ): string | undefined {
    const { physicalOffset, recordBytes } = this.#unit
    const { filter } = request
    let span = this.#nearAnchor(physicalOffset, recordBytes)
    let load: Load | undefined
    if (span === undefined) {
      if (!fitsLog(this.#log, physicalOffset, recordBytes)) return 'no record fits there'
      // After one miss, handing the others over costs less than asking for each.
      if (this.#wanted === undefined) {
        load = queue && this.#windows?.find(queue, physicalOffset, this.#nowMs)
        span = this.#find(physicalOffset, recordBytes, load)
      }
    }
    if (span === undefined) {
      if (queue !== undefined && isRuledOut(queue, this.#queueOffset, filter)) return undefined
      // A read that waits is repeated, so a filter returns its progress instead.
      const hasProgress = this.#hasExamined && missing.isEmpty
      if (hasProgress || result.messageCount >= AWAITED_COUNT_MAX) return NOT_AWAITED
      if (load?.pending === undefined) this.#want(queue, request, result, missing)
      else missing.addPending(load.pending)
    } else {
      const flaw = physicalOffset < this.#trustedOffset ? this.#flawOf(queue, span) : undefined
      if (flaw !== undefined) return flaw
      if (queue === undefined && this.#isSkipped(filter, span, result)) return undefined
      if (queue && filter && !this.#matches(queue.topic, filter, span)) return undefined
      append(result.spans, span)
    }
    result.status = GetStatus.FOUND
    result.messageCount += this.#messageCount
    result.totalBytes += recordBytes
    if (!this.#isHot) result.isFarBehind = true
    return undefined
  }

  /** Notes the current record as missing. Those of one read become one load. */
  #want(queue: FiledQueue, request: GetRequest, result: QueueRecords, missing: Missing): void {
    const { physicalOffset, recordBytes } = this.#unit
    const windows = this.#windows
    const isLocal = physicalOffset >= this.#log.segments.startOffset
    if (windows === undefined || queue === undefined || !isLocal) {
      missing.addLog(physicalOffset, recordBytes)
      return
    }
    if (this.#wanted === undefined) {
      const list = new RecordList(request.filter === undefined)
      const read = { startOffset: request.queueOffset, reachCount: this.#unitCount }
      const [found, { maxOffset }] = [result.spans.slice(), result]
      missing.others.push(
        () =>
          this.#shared?.noteMiss(queue, found, list, maxOffset) ?? windows.open(queue, list, read),
      )
      this.#wanted = list
    }
    this.#wanted.add(physicalOffset, recordBytes)
    this.#wanted.endOffset = this.#queueOffset + this.#messageCount
  }

  /**
   * The fast path of a read without a filter: adds the records from a built unit on, while they
   * are within the anchor's reach and the limits. Anything else is left to {@link #take}.
   * @returns their number
   */
  #takeRun(queue: ReadableQueue, first: number, request: GetRequest, result: QueueRecords): number {
    const anchor = this.#anchor
    if (anchor === undefined) return 0
    const run = this.#run
    const { countMax, bytesMax } = this.#bounds
    const roomCount = Math.min(request.messageCountMax, countMax) - result.messageCount
    run.gather(this.#built, first, anchor, {
      reachOffset: this.#reachOffset,
      countMax: Math.min(this.#unitCount - first, roomCount),
      bytesMax: Math.min(request.bytesMax ?? bytesMax, bytesMax) - result.totalBytes,
    })
    const checkedCount = run.countBefore(this.#trustedOffset)
    if (checkedCount > 0) run.compare(anchor, checkedCount, queue, request.queueOffset + first)
    let count = 0
    for (; count < run.count; count += 1) {
      const span = spanBeside(anchor, run.physicalOffsets[count]!, run.lengths[count]!)
      if (count < checkedCount && this.#flawIn(span) !== undefined) break
      result.totalBytes += span.lengthBytes
      append(result.spans, span)
    }
    result.messageCount += count
    return count
  }

  /** A record within the anchor's reach needs no look-up: most records of a read are. */
  #nearAnchor(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    const anchor = this.#anchor
    if (anchor === undefined || !this.#isInReach(anchor, physicalOffset, lengthBytes))
      return undefined
    return spanBeside(anchor, physicalOffset, lengthBytes)
  }

  #isInReach(anchor: LogSpan, physicalOffset: number, lengthBytes: number): boolean {
    if (physicalOffset < anchor.physicalOffset || lengthBytes <= 0) return false
    return physicalOffset + lengthBytes <= this.#reachOffset
  }

  /** Asks the source for a record, which becomes the anchor. @param load has the record */
  #find(physicalOffset: number, lengthBytes: number, load: Load | undefined): LogSpan | undefined {
    const source = this.#source
    const isFresh = load !== undefined && this.#nowMs < load.residentUntilMs
    const listEnd = isFresh && load.list.isUnfiltered ? load.list.physicalEnd : 0
    const regionsEnd = this.#shared?.verifiedEnd(physicalOffset, this.#nowMs) ?? 0
    const isLoaded = isFresh || physicalOffset + lengthBytes <= regionsEnd
    let span = isLoaded ? source.findLoaded?.(physicalOffset, lengthBytes) : undefined
    this.#isVerified = span !== undefined
    if (span !== undefined) {
      const memoryEnd = physicalOffset - span.start + span.memory.bytes.length
      this.#reachOffset = Math.min(Math.max(listEnd, regionsEnd), memoryEnd)
    } else if (load?.pending === undefined) {
      span = source.find(physicalOffset, lengthBytes, this.#nowMs)
      const residentEnd = (span && source.reachOf?.(span, this.#nowMs)) ?? 0
      const unverifiedEnd = this.#shared?.unverifiedEnd(physicalOffset, this.#nowMs) ?? residentEnd
      this.#reachOffset = Math.min(residentEnd, unverifiedEnd)
    }
    this.#anchor = span
    this.#load = load ?? this.#load
    this.#isHot = this.isCountedAsHot(physicalOffset)
    this.#bounds = this.#boundsOf(this.#isHot)
    // Later records have other limits.
    if (!this.#isHot) this.#reachOffset = Math.min(this.#reachOffset, this.#hotOffset)
    return span
  }

  #boundsOf(isHot: boolean): AnswerBounds {
    return isHot ? this.#limits().inMemory : this.#limits().onDisk
  }

  /** For a record of a listed queue, whose unit tells nothing of it. */
  #isSkipped(filter: MessageFilter | undefined, span: LogSpan, result: QueueRecords): boolean {
    const { hides, name } = this.#listed.queue
    const isHidden = hides?.(span) === true
    if (isHidden) result.hiddenCount += 1
    const isSkipped = isHidden || (filter !== undefined && !this.#matches(name, filter, span))
    this.#hasExamined ||= isSkipped
    return isSkipped
  }

  /** The part of a filter that needs the record. */
  #matches(topic: string, filter: MessageFilter, span: LogSpan): boolean {
    if (this.#lacksTags && !filter.matchesTagsCode(this.#recent.tagsCode(span, topic))) return false
    const { memory, start, lengthBytes } = span
    this.#hasExamined ||= filter.matchesRecord !== undefined
    return filter.matchesRecord?.(memory.bytes, start, start + lengthBytes) !== false
  }

  /** A checksum is verified once for all consumers, but every read compares record and unit. */
  #flawOf(queue: FiledQueue, span: LogSpan): string | undefined {
    const flaw = this.#flawIn(span)
    if (flaw !== undefined) return flaw
    return isRecordOf(span, queue, this.#queueOffset) ? undefined : 'there is a different record'
  }

  #flawIn(span: LogSpan): string | undefined {
    const { verified } = this.#source
    if (this.#isVerified || verified?.has(span.physicalOffset, this.#nowMs) === true)
      return undefined
    const flaw = flawOf(span)
    if (flaw === undefined) verified?.add(span.physicalOffset, this.#nowMs)
    return flaw
  }

  /**
   * Whether the current unit's record would exceed a limit (DefaultMessageStore.isTheBatchFull).
   */
  #isFull(request: GetRequest, result: QueueRecords): boolean {
    if (result.messageCount === 0) return false
    const bytes = result.totalBytes + this.#unit.recordBytes
    if (result.messageCount + this.#messageCount > request.messageCountMax) return true
    if (request.bytesMax !== undefined && bytes > request.bytesMax) return true
    const { countMax, bytesMax } = this.#bounds
    return bytes > bytesMax || result.messageCount >= countMax
  }

  #corrupt(queue: FiledQueue, flaw: string): StoreError {
    const { physicalOffset, recordBytes: lengthBytes } = this.#unit
    this.#source.noteCorrupt?.({ physicalOffset, lengthBytes })
    const { path, position } = this.placeOf(physicalOffset)
    const place = `${path} is corrupt at byte ${position}`
    const name = queue ? `queue ${queue.queueId} of ${queue.topic}` : this.#listed.queue.name
    const units = queue?.location.directory ?? name
    const message =
      physicalOffset < this.#log.writtenOffset
        ? `${place}, to which ${name} refers: ${flaw}`
        : `${units} is corrupt: message ${this.#queueOffset} is beyond the log's end`
    return new StoreError('STORE_RECORD_CORRUPT', message)
  }
}

/** A later range in the memory of a span. */
function spanBeside(anchor: LogSpan, physicalOffset: number, lengthBytes: number): LogSpan {
  const start = anchor.start + physicalOffset - anchor.physicalOffset
  return { physicalOffset, lengthBytes, memory: anchor.memory, start }
}

function append(spans: LogSpan[], span: LogSpan): void {
  const last = spans.at(-1)
  if (last?.memory === span.memory && last.start + last.lengthBytes === span.start) {
    last.lengthBytes += span.lengthBytes
  } else {
    spans.push(span)
  }
}

/** Empties a result, and sets its status for now. @returns whether the queue has that offset */
function begin(
  result: QueueRecords,
  offset: number,
  minOffset: number,
  maxOffset: number,
): boolean {
  result.minOffset = minOffset
  result.maxOffset = maxOffset
  result.messageCount = 0
  result.totalBytes = 0
  result.hiddenCount = 0
  // Setting the length would free the array's memory.
  while (result.spans.length > 0) result.spans.pop()
  result.isFarBehind = false
  if (maxOffset === 0) finish(result, GetStatus.NO_MESSAGE_IN_QUEUE, 0)
  else if (offset < minOffset) finish(result, GetStatus.OFFSET_TOO_SMALL, minOffset)
  else if (offset > maxOffset) finish(result, GetStatus.OFFSET_OVERFLOW_BADLY, maxOffset)
  // Without a unit, the next message is not written yet, or waits for reput.
  else finish(result, GetStatus.OFFSET_OVERFLOW_ONE, offset)
  return offset >= minOffset && offset < maxOffset
}

function finish(result: QueueRecords, status: GetStatus, nextBeginOffset: number): void {
  result.status = status
  result.nextBeginOffset = nextBeginOffset
}

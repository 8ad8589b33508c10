/**
 * Reads by queue offset and by physical offset (DefaultMessageStore.getMessage), on the event loop.
 * It returns data directly from the mapping when it is in memory. Otherwise it returns `COLD` and
 * the ranges to warm; the same call succeeds afterwards.
 */
import { totalmem } from 'node:os'
import { StoreError } from '../base/errors.ts'
import { memoryLimit } from '../base/memory-limit.ts'
import { I32_BYTES, MIB } from '../base/units.ts'
import type { ColdRange } from '../file/cold-range.ts'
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
import type { ConsumeQueue } from '../queue/consume-queue.ts'
import type { DelayLevels } from '../queue/delay-levels.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import { ANSWER_LIMITS, type AnswerLimits } from './answer-limits.ts'
import { BatchUnits } from './batch-units.ts'
import { BuiltUnits } from './built-units.ts'
import type { GetResult, LogSlice } from './get-result.ts'
import { GetStatus } from './get-status.ts'
import type { MessageFilter } from './message-filter.ts'
import { ReadAhead } from './read-ahead.ts'
import { flawOf, isRecordOf } from './record-check.ts'
import { ResidentBlocks } from './resident-blocks.ts'
import { UnbuiltUnits } from './unbuilt-units.ts'
import { VerifiedRecords } from './verified-records.ts'

/** Maximum number of units that a filtered read checks (`maxFilterMessageSize` of 16,000 bytes). */
const SCANNED_UNITS_MAX = 16_000 / CONSUME_QUEUE_UNIT_BYTES
/** When all records of an answer are within this distance, one mincore call covers them. */
const CLOSE_BYTES_MAX = MIB
/** Java's estimate of what is still in memory (`accessMessageInMemoryMaxRatio`, 40 %). */
const HOT_BYTES = totalmem() * 0.4
/**
 * Data that this process wrote this recently is still in memory, unless a read finds otherwise, so
 * the disk cannot have damaged it. A sixteenth of the memory that the process may use, or 64 MiB.
 */
const RECENT_BYTES = Math.max(64 * MIB, memoryLimit() / 16)

/** Warming a range may also read data after it, up to this distance. */
const COLD_REACH_BYTES = 64 * MIB

export interface GetRequest {
  readonly queueOffset: number
  readonly messageCountMax: number
  /**
   * Maximum size of all records together. The first record always fits.
   * @default the limit in {@link MessageReader.limits}
   */
  readonly bytesMax?: number | undefined
  readonly filter?: MessageFilter | undefined
}

/** Units of the last read. */
interface Units {
  get(index: number, unit: ConsumeQueueUnit): void
}

const readAheads = new WeakMap<MessageReader, ReadAhead>()

/** The read-ahead of a reader. It is not a member, because the reader's type is public. */
export function readAheadOf(reader: MessageReader): ReadAhead {
  return readAheads.get(reader)!
}

export class MessageReader {
  /** Upper limits for every answer. */
  limits: AnswerLimits = ANSWER_LIMITS
  readonly #readAhead: ReadAhead
  readonly #log: CommitLog
  /** Where this process started to write. Everything before was read from the disk. */
  readonly #ownOffset: number
  /** End of the newest range that left memory. Older data may have left it too. */
  #coldOffset = 0
  readonly #built: BuiltUnits
  readonly #unbuilt: UnbuiltUnits
  readonly #batches: BatchUnits
  readonly #unit = createConsumeQueueUnit()
  readonly #resident = new ResidentBlocks()
  readonly #verified = new VerifiedRecords()
  /** Time of the current read, taken once for all its records. */
  #nowMs = 0
  /** Number of units in the current read, and of messages in the current record. */
  #unitCount = 0
  #messageCount = 1

  constructor(log: CommitLog, reputOffset: () => number, delayLevels: DelayLevels) {
    this.#log = log
    this.#readAhead = new ReadAhead(log.segments, this.#verified)
    readAheads.set(this, this.#readAhead)
    this.#ownOffset = log.writtenOffset
    this.#built = new BuiltUnits(SCANNED_UNITS_MAX, reputOffset)
    this.#unbuilt = new UnbuiltUnits(log, reputOffset, delayLevels)
    this.#batches = new BatchUnits(SCANNED_UNITS_MAX, reputOffset)
  }

  /**
   * Fills `result` with messages of a queue, from an offset on.
   * @throws {StoreError} `STORE_RECORD_CORRUPT` when the first of them is damaged on the disk
   */
  get(queue: ReadableQueue, tail: QueueTail, request: GetRequest, result: GetResult): void {
    this.#reset(queue, tail, result)
    const { queueOffset } = request
    if (result.maxOffset === 0) {
      finish(result, GetStatus.NO_MESSAGE_IN_QUEUE, 0)
    } else if (queueOffset < result.minOffset) {
      finish(result, GetStatus.OFFSET_TOO_SMALL, result.minOffset)
    } else if (queueOffset === result.maxOffset) {
      finish(result, GetStatus.OFFSET_OVERFLOW_ONE, queueOffset)
    } else if (queueOffset > result.maxOffset) {
      finish(result, GetStatus.OFFSET_OVERFLOW_BADLY, result.maxOffset)
    } else {
      this.#collect(queue, tail, request, result)
    }
  }

  /**
   * The part of the log at a physical offset; undefined outside the log. The caller must check that
   * a record starts there.
   * @param lengthBytes @default the length in the first word
   */
  slice(physicalOffset: number, lengthBytes?: number): LogSlice | undefined {
    if (physicalOffset < this.#log.segments.startOffset) return undefined
    if (physicalOffset >= this.#log.writtenOffset) return undefined
    const segment = this.#log.segments.find(physicalOffset)
    if (segment === undefined) return undefined
    const start = physicalOffset - segment.startOffset
    const room = segment.sizeBytes - start
    const bytes = lengthBytes ?? (room < I32_BYTES ? 0 : readInt32(segment.region.bytes, start))
    if (bytes <= 0 || bytes > room) return undefined
    return { segment, start, lengthBytes: bytes }
  }

  /**
   * True when reading this part of the log will not wait for the disk, see {@link ResidentBlocks}.
   */
  isInMemory(slice: LogSlice): boolean {
    this.#nowMs = performance.now()
    return this.#isResident(slice)
  }

  /** Whether RocketMQ would assume that the record is in memory. */
  isCountedAsHot(physicalOffset: number): boolean {
    return this.#log.writtenOffset - physicalOffset <= HOT_BYTES
  }

  #reset(queue: ReadableQueue, tail: QueueTail, result: GetResult): void {
    this.#nowMs = performance.now()
    result.maxOffset = tail.nextQueueOffset
    // A queue without messages would look for its files each time.
    const isEmpty = result.maxOffset === 0
    result.minOffset = isEmpty ? 0 : queue.minQueueOffset(this.#log.segments.startOffset)
    result.messageCount = 0
    result.totalBytes = 0
    result.slices.length = 0
    result.coldRanges.length = 0
    result.isFarBehind = false
  }

  #collect(queue: ReadableQueue, tail: QueueTail, request: GetRequest, result: GetResult): void {
    const { queueOffset, filter } = request
    const units = this.#findUnits(queue, tail, request, result)
    if (units === undefined) return
    const batches = units === this.#batches ? this.#batches : undefined
    const unitCount = this.#unitCount
    result.status = GetStatus.NO_MATCHED_MESSAGE
    let nextOffset = queueOffset
    let deletedUntil = 0
    for (let index = 0; index < unitCount; index += 1) {
      units.get(index, this.#unit)
      this.#messageCount = batches === undefined ? 1 : batches.at(index).messageCount
      const unitOffset = batches === undefined ? nextOffset : batches.at(index).firstOffset
      const { physicalOffset, recordBytes } = this.#unit
      if (this.#isFull(request, result, physicalOffset, recordBytes)) break
      nextOffset = unitOffset + this.#messageCount
      if (physicalOffset < deletedUntil || isPreBlankUnit(this.#unit)) continue
      if (filter?.matchesTagsCode(this.#unit.tagsCode) === false) continue
      const slice = this.#sliceOf(physicalOffset, recordBytes)
      if (slice === undefined) {
        if (result.totalBytes === 0) result.status = GetStatus.MESSAGE_WAS_REMOVING
        deletedUntil = this.#segmentEnd(physicalOffset)
        continue
      }
      const corruption = this.#take(queue, unitOffset, request, result, slice)
      if (corruption === undefined) continue
      // Return the records before the damaged one. Fail only when it is the first.
      if (result.messageCount === 0 && result.coldRanges.length === 0) throw corruption
      nextOffset = unitOffset
      break
    }
    result.nextBeginOffset = nextOffset
    // Records without a unit were written a moment ago.
    if (units !== this.#unbuilt) {
      this.#findCold(result)
      const oldUntil = Math.min(this.#recentOffset(), this.#log.writtenOffset)
      this.#readAhead.note(result.slices, result.totalBytes, oldUntil, this.#nowMs)
    }
    if (result.coldRanges.length > 0) {
      result.status = GetStatus.COLD
      result.nextBeginOffset = queueOffset
    }
  }

  /**
   * Finds the units for a read. Returns undefined when there is none, with the reason in `result`.
   */
  #findUnits(
    queue: ReadableQueue,
    tail: QueueTail,
    { queueOffset, messageCountMax, filter }: GetRequest,
    result: GetResult,
  ): Units | undefined {
    const wanted = filter === undefined ? messageCountMax : SCANNED_UNITS_MAX
    const isBatched = queue instanceof BatchQueue
    const recentCount = isBatched
      ? 0
      : this.#unbuilt.read(tail, queueOffset, wanted, filter !== undefined)
    this.#unitCount = recentCount
    if (recentCount > 0) return this.#unbuilt
    this.#unitCount = isBatched
      ? this.#readBatches(queue, queueOffset, wanted, result)
      : this.#readUnits(queue, queueOffset, wanted, result)
    if (this.#unitCount > 0) return isBatched ? this.#batches : this.#built
    // The next message is not written yet, or waits for reput: the queue ends here for now.
    if (this.#unitCount === 0) finish(result, GetStatus.OFFSET_OVERFLOW_ONE, queueOffset)
    return undefined
  }

  /**
   * Reads units that reput has finished.
   * @returns -1 when they are not in memory
   */
  #readUnits(queue: ConsumeQueue, queueOffset: number, count: number, result: GetResult): number {
    const read = this.#built.read(queue, queueOffset, count)
    if (read < 0) {
      result.coldRanges.push(this.#built.range(queue, queueOffset, count))
      finish(result, GetStatus.COLD, queueOffset)
    }
    return read
  }

  #readBatches(queue: BatchQueue, queueOffset: number, count: number, result: GetResult): number {
    const oldest = queue.oldest(this.#log.segments.startOffset)
    const read = this.#batches.read(queue, queueOffset, count, oldest)
    if (read < 0) {
      result.coldRanges.push(this.#batches.coldRange)
      finish(result, GetStatus.COLD, queueOffset)
    }
    return read
  }

  /** The record of a unit; undefined when the log no longer contains it. */
  #sliceOf(physicalOffset: number, lengthBytes: number): LogSlice | undefined {
    const { segments } = this.#log
    if (physicalOffset < segments.startOffset) return undefined
    const segment = segments.find(physicalOffset)
    if (segment === undefined) return undefined
    return { segment, start: physicalOffset - segment.startOffset, lengthBytes }
  }

  /**
   * Adds a matching record. A record that must be checked but is not in memory is added unchecked,
   * with its range in `coldRanges`, and the whole read is repeated after warming. Do not ask again
   * whether it is in memory: the answer may have changed.
   * @returns the error when the record is damaged
   */
  #take(
    queue: ReadableQueue,
    queueOffset: number,
    { filter }: GetRequest,
    result: GetResult,
    slice: LogSlice,
  ): StoreError | undefined {
    const { segment, start, lengthBytes } = slice
    const end = start + lengthBytes
    const physicalOffset = segment.startOffset + start
    const isInLog =
      end <= segment.sizeBytes && physicalOffset + lengthBytes <= this.#log.writtenOffset
    if (!isInLog) return corrupt(slice, queue, 'no record fits there')
    const isOld = physicalOffset < this.#recentOffset()
    const isLookedInto = isOld || filter?.matchesRecord !== undefined
    if (isLookedInto && (this.#readAhead.isLoading(physicalOffset) || !this.#isResident(slice))) {
      if (isRuledOut(queue, queueOffset, filter)) return undefined
      result.coldRanges.push(rangeOf(slice))
      this.#add(result, slice)
      return undefined
    }
    const corruption = isOld ? this.#corruptionOf(queue, queueOffset, slice) : undefined
    if (corruption !== undefined) return corruption
    if (filter?.matchesRecord?.(segment.region.bytes, start, end) === false) return undefined
    this.#add(result, slice)
    return undefined
  }

  /** A checksum is verified once for all consumers, but every read compares record and unit. */
  #corruptionOf(
    queue: ReadableQueue,
    queueOffset: number,
    slice: LogSlice,
  ): StoreError | undefined {
    const physicalOffset = slice.segment.startOffset + slice.start
    if (!this.#verified.has(physicalOffset, this.#nowMs)) {
      const flaw = flawOf(slice)
      if (flaw !== undefined) return corrupt(slice, queue, flaw)
      this.#verified.add(physicalOffset, this.#nowMs)
    }
    if (isRecordOf(slice, queue, queueOffset)) return undefined
    return corrupt(slice, queue, 'there is a different record')
  }

  /** Whether a range is in memory. Remembers the end of ranges that are not. */
  #isResident(slice: LogSlice): boolean {
    if (this.#resident.has(slice, this.#nowMs)) return true
    const physicalOffset = slice.segment.startOffset + slice.start
    const reachBytes = slice.lengthBytes + COLD_REACH_BYTES
    this.#coldOffset = Math.max(this.#coldOffset, physicalOffset + reachBytes)
    this.#verified.forget(physicalOffset, reachBytes)
    return false
  }

  /** Everything after this offset was written recently by this process and is still in memory. */
  #recentOffset(): number {
    return Math.max(this.#ownOffset, this.#coldOffset, this.#log.writtenOffset - RECENT_BYTES)
  }

  /**
   * Checks recent records too, because a page can leave memory at any time. The records of an
   * answer are usually close together, so that one mincore call is enough.
   */
  #findCold({ slices, coldRanges }: GetResult): void {
    const first = slices[0]
    const last = slices.at(-1)
    if (first === undefined || last === undefined || coldRanges.length > 0) return
    const { segment, start } = first
    const lengthBytes = last.start + last.lengthBytes - start
    const isClose = last.segment === segment && lengthBytes <= CLOSE_BYTES_MAX
    if (isClose && this.#resident.has({ segment, start, lengthBytes }, this.#nowMs)) return
    for (const slice of slices) {
      if (!this.#isResident(slice)) coldRanges.push(rangeOf(slice))
    }
  }

  #add(result: GetResult, slice: LogSlice): void {
    const { segment, start, lengthBytes } = slice
    const last = result.slices.at(-1)
    if (last !== undefined && last.segment === segment && last.start + last.lengthBytes === start) {
      last.lengthBytes += lengthBytes
    } else {
      result.slices.push(slice)
    }
    result.status = GetStatus.FOUND
    result.messageCount += this.#messageCount
    result.totalBytes += lengthBytes
    if (this.#log.writtenOffset - (segment.startOffset + start) > HOT_BYTES)
      result.isFarBehind = true
  }

  /** Whether another record would exceed a limit (DefaultMessageStore.isTheBatchFull). */
  #isFull(
    request: GetRequest,
    result: GetResult,
    physicalOffset: number,
    recordBytes: number,
  ): boolean {
    if (result.messageCount === 0) return false
    const bytes = result.totalBytes + recordBytes
    if (result.messageCount + this.#messageCount > request.messageCountMax) return true
    if (request.bytesMax !== undefined && bytes > request.bytesMax) return true
    const { inMemory, onDisk } = this.limits
    const { countMax, bytesMax } = this.isCountedAsHot(physicalOffset) ? inMemory : onDisk
    return bytes > bytesMax || result.messageCount >= countMax
  }

  #segmentEnd(physicalOffset: number): number {
    const { segmentBytes } = this.#log.segments
    return physicalOffset - (physicalOffset % segmentBytes) + segmentBytes
  }
}

function corrupt(
  { segment, start }: LogSlice,
  { topic, queueId }: ReadableQueue,
  why: string,
): StoreError {
  const place = `${segment.path} is corrupt at byte ${start}`
  const message = `${place}, to which queue ${queueId} of ${topic} refers: ${why}`
  return new StoreError('STORE_RECORD_CORRUPT', message)
}

function rangeOf({ segment, start, lengthBytes }: LogSlice): ColdRange {
  return { path: segment.path, position: start, lengthBytes }
}

function finish(result: GetResult, status: GetStatus, nextBeginOffset: number): void {
  result.status = status
  result.nextBeginOffset = nextBeginOffset
}

/** Whether the extended unit already shows that the filter rejects the message. */
function isRuledOut(queue: ReadableQueue, queueOffset: number, filter?: MessageFilter): boolean {
  if (filter?.matchesExtendedUnit === undefined || queue instanceof BatchQueue) return false
  const unit = queue.extendedUnit(queueOffset)
  return unit !== undefined && !filter.matchesExtendedUnit(unit)
}

/**
 * The appender: the only place where physical and queue offsets are assigned.
 *
 *   append, append, append …  ──▶  staging buffer  ──(end of the tick)──▶  one pwrite
 *
 *   staging   |record|record|record|0 0 0|      zeros up to the next 4 KiB boundary, so that no
 *   segment   …..|===================|0 0|0…    old page has to be read back, and zeros always
 *                ^stagedStart                   follow the last record
 *
 * All messages of one event-loop tick are written together. If the write fails, all of them are
 * taken back: the log restores the queue offsets and its position, and tells the listener.
 *
 * Earlier or smaller writes lower the throughput. A write stalls for memory (the lock of the
 * address space, new pages of the page cache), not for the disk, so O_DIRECT or a writer thread
 * would not help. Allocating the pages ahead needs a spare core, see `LogFlusher.prepareStep`.
 */

import { assert } from '../base/assert.ts'
import type { StoreError } from '../base/errors.ts'
import { type Clock, performance, systemClock } from '../base/real-timers.ts'
import { alignUp, MIB, PAGE_BYTES } from '../base/units.ts'
import { canReserve } from '../file/disk-abilities.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import { storeErrorOf } from '../file/system-failure.ts'
import type { RecordView } from '../format/record-decoder.ts'
import {
  encodeBlank,
  RecordEncoder,
  type RecordSource,
  recordBytes,
} from '../format/record-encoder.ts'
import {
  BLANK_RECORD_BYTES,
  PROPERTIES_MAX_BYTES,
  TOPIC_MAX_BYTES_V2,
} from '../format/record-format.ts'
import { entersConsumeQueue } from '../format/sys-flag.ts'
import { ChecksumBuffer } from '../simd/checksum-buffer.ts'
import { LinearMemory } from '../simd/linear-memory.ts'
import { AppendOutcome } from './append-outcome.ts'
import type { CommitLogListener, UrgencyListener, WriteTimer } from './commit-log-listener.ts'
import type { LogSegment } from './log-segment.ts'
import type { LogSegments } from './log-segments.ts'
import type { QueueTail } from './queue-tail.ts'
import { type StagingRoom, stagingBytesFor } from './staging.ts'

/**
 * Room beside the staging buffer, see {@link CommitLog.memory}. Only the part in use takes memory.
 */
const APPENDER_BYTES = 28 * MIB

export type { CommitLogListener } from './commit-log-listener.ts'
export type { StagingRoom } from './staging.ts'

export interface CommitLogConfig {
  /** Longest body of a message, in bytes (`maxMessageSize`). */
  readonly messageBytesMax: number
  /** @default the system's */
  readonly clock?: Clock | undefined
  /** Room in {@link CommitLog.memory} for the code that appends. @default a broker's */
  readonly appenderBytes?: number | undefined
}

export class CommitLog {
  /** Sees the bytes of each write that has succeeded, which are valid during the call. */
  writeObserver: ((physicalOffset: number, bytes: Buffer, lengthBytes: number) => void) | undefined
  readonly segments: LogSegments
  /** The source of store timestamps. Whatever compares with them uses it too. */
  readonly clock: Clock
  /**
   * Contains the staging buffer and room for the code that appends: bodies in there are staged
   * faster. Undefined when the process cannot reserve it.
   */
  readonly memory: LinearMemory | undefined
  /** Position and size of the record of the last {@link append}: valid until the next call. */
  lastPhysicalOffset = 0
  lastQueueOffset = 0
  lastRecordBytes = 0
  readonly #files: FileSystem
  #messageBytesMax: number
  readonly #listener: CommitLogListener & Partial<UrgencyListener & WriteTimer>
  #staging: Buffer
  /** Its position in {@link memory}; -1 when it is elsewhere. */
  #stagingAt: number
  #encoder: RecordEncoder
  #segment: LogSegment
  #next: LogSegment | undefined
  /** Physical offset of the staging buffer's first byte. Everything before it is in the files. */
  #stagedStart: number
  #stagedBytes = 0
  #writeNumber = 0
  #storeTimestampMs = 0
  #touched: QueueTail[] = []
  #refusal: StoreError | undefined
  /** Why the last write or the next segment failed. Undefined again once it has succeeded. */
  #segmentFailure: StoreError | undefined
  #shortage: StoreError | undefined
  /** Whether a record that frees space is being appended, and the number of its write. */
  #isUrgent = false
  #urgentWriteNumber = -1
  /** The file may hold parts of failed writes up to this physical offset; 0 for none. */
  #staleEnd = 0

  /** @param log `endOffset` is the physical offset of the next record, in the last of `segments` */
  constructor(
    files: FileSystem,
    log: { segments: LogSegments; segment: LogSegment; endOffset: number },
    config: CommitLogConfig,
    listener: CommitLogListener,
  ) {
    this.#files = files
    this.segments = log.segments
    this.clock = config.clock ?? systemClock
    this.#segment = log.segment
    this.#stagedStart = log.endOffset
    this.#messageBytesMax = config.messageBytesMax
    this.#listener = listener
    const stagingBytes = stagingBytesFor(config.messageBytesMax)
    this.memory = LinearMemory.reserve(stagingBytes + (config.appenderBytes ?? APPENDER_BYTES))
    const staging = new ChecksumBuffer(stagingBytes, this.memory)
    this.#staging = staging.bytes
    this.#stagingAt = this.memory?.positionOf(staging.bytes) ?? -1
    this.#encoder = new RecordEncoder(staging)
  }

  /** End of the last appended record, as a physical offset. */
  get appendedOffset(): number {
    return this.#stagedStart + this.#stagedBytes
  }

  /** End of the last written record, as a physical offset. */
  get writtenOffset(): number {
    return this.#stagedStart
  }

  /**
   * Store time of the next message, in ms since 1970. The clock is read once per write, not for
   * each message.
   */
  get nextTimestampMs(): number {
    return this.#stagedBytes === 0 ? this.clock() : this.#storeTimestampMs
  }

  /**
   * Reads the clock again within a write. A server calls it for each request, which may
   * have been sent after the write began: a delay from the older time would end early.
   */
  renewTimestamp(): void {
    if (this.#stagedBytes > 0) this.#storeTimestampMs = this.clock()
  }

  /** Longest body of a message, in bytes. */
  get messageBytesMax(): number {
    return this.#messageBytesMax
  }

  /**
   * Applies from the next message on. A larger limit may need a larger staging buffer in another
   * memory.
   */
  set messageBytesMax(bytes: number) {
    this.#messageBytesMax = bytes
    const stagingBytes = stagingBytesFor(bytes)
    if (stagingBytes <= this.#staging.length) return
    this.commitStaged()
    const staging = new ChecksumBuffer(stagingBytes)
    this.#staging = staging.bytes
    this.#stagingAt = -1
    this.#encoder = new RecordEncoder(staging)
  }

  /** Why the log accepts no more messages; undefined while it does. */
  get refusal(): StoreError | undefined {
    return this.#refusal
  }

  /** The most that {@link makeRoom} can provide for a single write. */
  get writeBytesMax(): number {
    const stagedBytesMax = this.#staging.length - PAGE_BYTES
    return Math.min(stagedBytesMax, this.segments.segmentBytes) - BLANK_RECORD_BYTES
  }

  /** Whether the next segment is ready. */
  get hasNextSegment(): boolean {
    return this.#next !== undefined
  }

  /** Ends all writing permanently. */
  refuse(error: StoreError): void {
    this.#refusal ??= error
  }

  /**
   * Reports that the next segment cannot be created. Appends then fail instead of waiting for it.
   */
  reportSegmentFailure(error: StoreError): void {
    this.#segmentFailure = error
  }

  /** Refuses messages while the disk is short of space. Undefined accepts them again. */
  reportShortage(error: StoreError | undefined): void {
    this.#shortage = error
  }

  /** Why appends fail at the moment. */
  get obstacle(): StoreError | undefined {
    return this.#refusal ?? this.#shortage ?? this.#segmentFailure
  }

  /** Bytes of the log with reserved disk blocks that are not written yet. */
  get reservedBytes(): number {
    const lastEnd = this.#next?.endOffset ?? this.#segment.endOffset
    return canReserve(this.#files) ? lastEnd - this.#stagedStart : 0
  }

  /** Adds the segment that follows the current one. */
  offerSegment(segment: LogSegment): void {
    assert(this.#next === undefined, 'one next segment at a time')
    assert(segment.startOffset === this.#segment.endOffset, 'the next segment adjoins')
    this.#next = segment
    this.#segmentFailure = undefined
  }

  /** Removes the unused next segment, for a clean stop. */
  withdrawSegment(): LogSegment | undefined {
    const unused = this.#next
    this.#next = undefined
    return unused
  }

  /** Appends one message to its queue. After `APPENDED`, the `last…` fields describe it. */
  append(source: RecordSource, tail: QueueTail): AppendOutcome {
    const outcome = this.admit(source)
    if (outcome !== AppendOutcome.APPENDED) return outcome
    const bytes = recordBytes(source)
    const room = this.makeRoom(bytes)
    if (room !== AppendOutcome.APPENDED) return room
    this.#put(source, tail, bytes)
    return AppendOutcome.APPENDED
  }

  /**
   * Like {@link append}, but also while messages are refused for lack of space. For records that
   * let an old segment be deleted, which frees more than they need.
   */
  appendDespiteShortage(source: RecordSource, tail: QueueTail): AppendOutcome {
    return this.despiteShortage(() => this.append(source, tail))
  }

  /** Like {@link appendDespiteShortage}, for any kind of append. */
  despiteShortage(append: () => AppendOutcome): AppendOutcome {
    this.#isUrgent = true
    try {
      const outcome = append()
      if (outcome === AppendOutcome.APPENDED) this.#urgentWriteNumber = this.#writeNumber
      return outcome
    } finally {
      this.#isUrgent = false
    }
  }

  /** The records that are written next, or were just written. */
  get stagingBuffer(): Buffer {
    return this.#staging
  }

  /** Continues at an earlier offset, after the files were cut. */
  rewind(segment: LogSegment, endOffset: number): void {
    this.#segment = segment
    this.#stagedStart = endOffset
    this.#staleEnd = 0
  }

  /** Checks a message against the limits (CommitLog.asyncPutMessage, MessageExtEncoder.encode). */
  admit(source: RecordSource): AppendOutcome {
    if (source.bodyEnd - source.bodyStart > this.#messageBytesMax) {
      return AppendOutcome.MESSAGE_TOO_LARGE
    }
    if (source.topicEnd - source.topicStart > TOPIC_MAX_BYTES_V2) {
      return AppendOutcome.TOPIC_TOO_LONG
    }
    if (source.propertiesEnd - source.propertiesStart > PROPERTIES_MAX_BYTES) {
      return AppendOutcome.PROPERTIES_TOO_LONG
    }
    return AppendOutcome.APPENDED
  }

  /**
   * Makes room for `bytes` in one piece: writes early when the staging buffer is full, and starts
   * the next segment when this one is.
   */
  makeRoom(bytes: number): AppendOutcome {
    if (this.#refusal !== undefined) return AppendOutcome.READ_ONLY
    if (this.#shortage !== undefined && !this.#isUrgent) return AppendOutcome.DISK_FULL
    if (bytes + BLANK_RECORD_BYTES > this.segments.segmentBytes) {
      return AppendOutcome.SEGMENT_TOO_SMALL
    }
    if (this.appendedOffset + bytes + BLANK_RECORD_BYTES > this.#segment.endOffset) {
      const rolled = this.#startNextSegment()
      if (rolled !== AppendOutcome.APPENDED) return rolled
    }
    if (this.#stagedBytes + bytes + BLANK_RECORD_BYTES + PAGE_BYTES > this.#staging.length) {
      if (!this.commitStaged()) return this.#failedOutcome()
    }
    return AppendOutcome.APPENDED
  }

  /**
   * Finds the room for records that the caller writes into {@link memory} itself. It then calls
   * {@link takeRecords}, and {@link takeQueue} for each queue.
   * @returns false when the log takes no messages or has no such memory
   */
  findRoom(room: StagingRoom): boolean {
    const base = this.#stagingAt
    if (base < 0 || this.#refusal !== undefined || this.#shortage !== undefined) return false
    const segmentBytes = this.#segment.endOffset - this.#stagedStart
    const bytesMax = Math.min(this.#staging.length - PAGE_BYTES, segmentBytes) - BLANK_RECORD_BYTES
    room.start = base + this.#stagedBytes
    room.end = base + bytesMax
    room.physicalOffset = this.appendedOffset
    room.storeTimestampMs = this.nextTimestampMs
    return true
  }

  /** Takes records up to `end` that were written into the room. */
  takeRecords({ start, storeTimestampMs }: StagingRoom, end: number): void {
    if (this.#stagedBytes === 0) {
      this.#storeTimestampMs = storeTimestampMs
      this.#listener.onFirstStaged()
    }
    this.#stagedBytes += end - start
  }

  /** Moves the end of a queue behind records that were written into the room. */
  takeQueue(tail: QueueTail, nextQueueOffset: number, recordEnd: number): void {
    this.#touch(tail)
    tail.lastRecordEnd = recordEnd
    tail.nextQueueOffset = nextQueueOffset
  }

  /**
   * Appends a record of another log, which has its offsets already. Its place has to be the end of
   * this log.
   * @param tail its queue; undefined when it enters none
   * @param messageCount number of messages in the record
   */
  copyRecord(
    bytes: Buffer,
    view: RecordView,
    tail: QueueTail | undefined,
    messageCount: number,
  ): AppendOutcome {
    const room = this.makeRoom(view.totalBytes)
    if (room !== AppendOutcome.APPENDED) return room
    const { start, totalBytes, physicalOffset, queueOffset, storeTimestampMs } = view
    assert(physicalOffset === this.appendedOffset, 'a copied record keeps its place')
    if (this.#stagedBytes === 0) this.#listener.onFirstStaged()
    this.#storeTimestampMs = storeTimestampMs
    bytes.copy(this.#staging, this.#stagedBytes, start, start + totalBytes)
    this.#stagedBytes += totalBytes
    this.lastPhysicalOffset = physicalOffset
    this.lastQueueOffset = queueOffset
    this.lastRecordBytes = totalBytes
    if (tail === undefined) return AppendOutcome.APPENDED
    this.#touch(tail)
    tail.lastRecordEnd = physicalOffset + totalBytes
    tail.nextQueueOffset = queueOffset + messageCount
    if (messageCount === 1) tail.recent?.put(queueOffset, physicalOffset, totalBytes)
    return AppendOutcome.APPENDED
  }

  /** Ends the current segment where another log ended it, and continues in the next one. */
  copyBlank(): AppendOutcome {
    if (this.#refusal !== undefined) return AppendOutcome.READ_ONLY
    return this.#startNextSegment()
  }

  /**
   * Writes all staged messages. Call it at the end of the tick after `onFirstStaged`.
   * @returns false when the write failed and the messages were taken back
   */
  commitStaged(): boolean {
    if (this.#stagedBytes === 0) return true
    const end = this.appendedOffset
    const queues = this.#writeStaged()
    if (queues === undefined) return false
    this.#stagedStart = end
    this.#listener.onWritten(end, this.#storeTimestampMs, queues)
    return true
  }

  /**
   * Writes the staging buffer. The caller moves the log's position.
   * @returns the queues with new records; undefined when the write failed
   */
  #writeStaged(): readonly QueueTail[] | undefined {
    const endOffset = Math.max(this.appendedOffset, this.#staleEnd)
    const paddedEnd = Math.min(alignUp(endOffset, PAGE_BYTES), this.#segment.endOffset)
    const lengthBytes = paddedEnd - this.#stagedStart
    this.#staging.fill(0, this.#stagedBytes, lengthBytes)
    const { fd, startOffset, path } = this.#segment
    const position = this.#stagedStart - startOffset
    try {
      const beganMs = performance.now()
      writeFully(this.#files, fd, this.#staging, { start: 0, lengthBytes, position })
      this.#listener.onWriteTimed?.(performance.now() - beganMs)
    } catch (error) {
      const failure = storeErrorOf(error, 'write to', path)
      const isUrgent = this.#isUrgent || this.#urgentWriteNumber === this.#writeNumber
      // A full disk may recover. After any other error the contents of the file are unknown.
      if (failure.code !== 'STORE_DISK_FULL') this.refuse(failure)
      else if (isUrgent && this.#listener.onRoomUrgent?.() === true) return this.#writeStaged()
      this.#rollBack(failure, paddedEnd)
      return undefined
    }
    this.#staleEnd = 0
    this.#segmentFailure = undefined
    this.writeObserver?.(this.#stagedStart, this.#staging, this.#stagedBytes)
    return this.#endWrite()
  }

  #failedOutcome(): AppendOutcome {
    return this.#refusal === undefined ? AppendOutcome.DISK_FULL : AppendOutcome.READ_ONLY
  }

  #put(source: RecordSource, tail: QueueTail, bytes: number): void {
    if (this.#stagedBytes === 0) this.#startWrite()
    this.#touch(tail)
    const physicalOffset = this.appendedOffset
    const isQueued = entersConsumeQueue(source.sysFlag)
    const queueOffset = isQueued ? tail.nextQueueOffset : 0
    this.#encoder.encode(
      this.#stagedBytes,
      source,
      queueOffset,
      physicalOffset,
      this.#storeTimestampMs,
    )
    this.#stagedBytes += bytes
    tail.lastRecordEnd = physicalOffset + bytes
    if (isQueued) {
      tail.nextQueueOffset = queueOffset + 1
      tail.recent?.put(queueOffset, physicalOffset, bytes)
    }
    this.lastPhysicalOffset = physicalOffset
    this.lastQueueOffset = queueOffset
    this.lastRecordBytes = bytes
  }

  #startWrite(): void {
    this.#storeTimestampMs = this.clock()
    this.#listener.onFirstStaged()
  }

  #touch(tail: QueueTail): void {
    if (tail.lastWrite === this.#writeNumber) return
    tail.lastWrite = this.#writeNumber
    tail.writtenQueueOffset = tail.nextQueueOffset
    tail.writtenRecordEnd = tail.lastRecordEnd
    this.#touched.push(tail)
  }

  /** @returns the queues with new records */
  #endWrite(): readonly QueueTail[] {
    const touched = this.#touched
    this.#stagedBytes = 0
    this.#writeNumber += 1
    this.#touched = []
    return touched
  }

  /** Takes back a failed write, of which the file may hold parts up to `paddedEnd`. */
  #rollBack(error: StoreError, paddedEnd: number): void {
    for (const tail of this.#endWrite()) {
      tail.nextQueueOffset = tail.writtenQueueOffset
      tail.lastRecordEnd = tail.writtenRecordEnd
    }
    this.#segmentFailure = error
    this.#wipe(paddedEnd)
    this.#listener.onRolledBack(this.#stagedStart, error)
  }

  /** Otherwise the next start would find complete records of the failed write. */
  #wipe(untilOffset: number): void {
    const { fd, startOffset } = this.#segment
    const position = this.#stagedStart - startOffset
    try {
      this.#files.zero(fd, position, untilOffset - this.#stagedStart)
      this.#staleEnd = 0
    } catch {
      // The next write covers the same range, so this can wait.
      this.#staleEnd = untilOffset
    }
  }

  #startNextSegment(): AppendOutcome {
    if (this.#next !== undefined) {
      return this.#roll(this.#next) ? AppendOutcome.APPENDED : this.#failedOutcome()
    }
    this.#listener.onSegmentMissing?.()
    if (this.#segmentFailure === undefined) return AppendOutcome.NOT_READY
    const isAwaited = this.#isUrgent && this.#listener.onSegmentUrgent?.() === true
    return isAwaited ? AppendOutcome.NOT_READY : AppendOutcome.DISK_FULL
  }

  /**
   * Ends the current segment with a blank record and continues in the next one. A blank extends to
   * the segment's end, so the written offset moves directly to the start of the next segment.
   */
  #roll(next: LogSegment): boolean {
    if (this.#stagedBytes === 0) this.#startWrite()
    encodeBlank(this.#staging, this.#stagedBytes, this.#segment.endOffset - this.appendedOffset)
    this.#stagedBytes += BLANK_RECORD_BYTES
    const queues = this.#writeStaged()
    if (queues === undefined) return false
    this.#segment = next
    this.#next = undefined
    this.segments.push(next)
    this.#stagedStart = next.startOffset
    this.#listener.onWritten(next.startOffset, this.#storeTimestampMs, queues)
    this.#listener.onSegmentWanted(next.endOffset)
    return true
  }
}

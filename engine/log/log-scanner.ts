/**
 * Reads the records of the commit log from any offset, for reput, recovery and verification. It
 * uses `pread` into its own buffer: a bad sector is then an error instead of a signal, and pages
 * are not faulted in one by one.
 */
import { assert } from '../base/assert.ts'
import { alignDown, alignUp, DISK_BLOCK_BYTES, KIB, PAGE_BYTES } from '../base/units.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { findSegment, type SegmentFolders } from '../file/store-layout.ts'
import { CONSUME_QUEUE_UNIT_BYTES } from '../format/consume-queue-format.ts'
import {
  createRecordView,
  type ReadRecordOptions,
  type RecordVerdict,
  type RecordView,
  readRecord,
  RecordVerdict as Verdict,
} from '../format/record-decoder.ts'
import { BLANK_RECORD_BYTES } from '../format/record-format.ts'
import { isOffset } from '../format/segment-name.ts'
import type { LinearMemory } from '../simd/linear-memory.ts'

const WINDOW_BYTES = 512 * KIB
const DOT = 0x2e
const SLASH = 0x2f
/** With larger queue offsets, the position of a unit is no exact number. */
const QUEUE_OFFSET_MAX = Math.floor(Number.MAX_SAFE_INTEGER / CONSUME_QUEUE_UNIT_BYTES) - 1

/** Results of a scanner's step. */
export const ScanStep = {
  /** A complete record. `view` describes it, with positions in `buffer`. */
  RECORD: 0,
  /** The end of a segment: continue at the start of the next one. */
  SEGMENT_END: 1,
  /** Nothing was written from this offset on. */
  END: 2,
  /** Bytes that are not a record. */
  BAD: 3,
} as const

export type ScanStep = (typeof ScanStep)[keyof typeof ScanStep]

/** Details of a place without a record. */
export type LogFinding =
  /** A blank record, which ends the segment. */
  | 'blank'
  /** Nothing was ever written here. */
  | 'zeros'
  /** The end of the file, or no file. */
  | 'end-of-file'
  /** Half of a record's head. */
  | 'torn-head'
  | 'bad-magic'
  /** The lengths in the record do not add up. */
  | 'bad-size'
  /** The record extends beyond the end of its segment. */
  | 'past-end'
  | 'bad-crc'
  /**
   * A complete record with another physical offset, left over from an earlier use of these blocks.
   */
  | 'wrong-offset'
  /** The record's queue id or queue offset is impossible. */
  | 'bad-number'
  /** A record that lost a disk block after its body, or whose topic is impossible. */
  | 'torn-block'

/** Findings in words, to follow "there is". */
export const FOUND_WORDS: Readonly<Record<LogFinding, string>> = {
  blank: 'the end of a segment',
  zeros: 'zeros instead of a record',
  'end-of-file': 'the end of the file',
  'torn-head': 'an incomplete record',
  'bad-magic': 'data that is not a record',
  'bad-size': 'a record with inconsistent lengths',
  'past-end': 'a record that is longer than the rest of its segment',
  'bad-crc': 'a record whose body does not match its checksum',
  'wrong-offset': 'a record with the offset of another place',
  'bad-number': 'a record with an impossible queue id or queue offset',
  'torn-block': 'a record without its topic or properties',
}

const FINDINGS: Readonly<Record<Exclude<RecordVerdict, 'WHOLE'>, LogFinding>> = {
  BLANK: 'blank',
  END: 'zeros',
  NEED_MORE: 'past-end',
  TORN: 'torn-head',
  BAD_MAGIC: 'bad-magic',
  BAD_SIZE: 'bad-size',
  BAD_CRC: 'bad-crc',
}

export interface LogLocation {
  readonly directory: SegmentFolders
  readonly segmentBytes: number
}

export class LogScanner {
  /** Bytes that a scanner needs in a linear memory. */
  static readonly MEMORY_BYTES = WINDOW_BYTES

  /** The last record found. Valid until the next call. */
  readonly view: RecordView = createRecordView()
  /** Result of the last call, unless that found a record. */
  finding: LogFinding = 'zeros'
  readonly #files: FileSystem
  readonly #location: LogLocation
  readonly #options: ReadRecordOptions
  #buffer: Buffer
  /** Physical range in the buffer. */
  #windowStart = 0
  #windowEnd = 0
  /** The file ended before the buffer was full. */
  #isFileShort = false
  #fd = -1
  #fdSegmentStart = -1

  /** @param memory for the buffer, until a record is larger than that */
  constructor(
    files: FileSystem,
    location: LogLocation,
    options: ReadRecordOptions,
    memory?: LinearMemory,
  ) {
    this.#files = files
    this.#location = location
    this.#options = options
    this.#buffer = memory?.allot(WINDOW_BYTES) ?? Buffer.alloc(WINDOW_BYTES)
  }

  /** Contains the bytes that `view` refers to. */
  get buffer(): Buffer {
    return this.#buffer
  }

  /** Position of an offset in {@link buffer}; -1 when it was not read. */
  positionOf(offset: number): number {
    const isRead = offset >= this.#windowStart && offset < this.#windowEnd
    return isRead ? offset - this.#windowStart : -1
  }

  /** End of the bytes in {@link buffer}, as a physical offset. */
  get readEnd(): number {
    return this.#windowEnd
  }

  /** Checks the place at `offset`. Reads nothing at or after `limit`. */
  at(offset: number, limit: number): ScanStep {
    if (offset >= limit || !isOffset(offset)) return this.#endOfFile()
    const segmentStart = offset - (offset % this.#location.segmentBytes)
    const end = Math.min(limit, segmentStart + this.#location.segmentBytes)
    if (offset + BLANK_RECORD_BYTES > end) return this.#stepOf(Verdict.NEED_MORE, offset)
    let wantedBytes = WINDOW_BYTES
    for (;;) {
      const verdict = this.#read(offset, end)
      if (verdict !== Verdict.NEED_MORE) return this.#stepOf(verdict, offset)
      const isAllRead =
        this.#windowStart === offset && (this.#isFileShort || this.#windowEnd === end)
      if (isAllRead) return this.#stepOf(verdict, offset)
      const isWindowTooSmall = this.#windowStart === offset && this.#windowEnd > offset
      if (isWindowTooSmall) wantedBytes = 2 * this.#buffer.length
      this.#fill(segmentStart, offset, end, wantedBytes)
      if (this.#windowEnd <= offset) return this.#endOfFile()
    }
  }

  /** End of the segment that contains `offset`. Continue there after `SEGMENT_END`. */
  segmentEnd(offset: number): number {
    return offset - (offset % this.#location.segmentBytes) + this.#location.segmentBytes
  }

  close(): void {
    if (this.#fd !== -1) this.#files.close(this.#fd)
    this.#fd = -1
    this.#fdSegmentStart = -1
  }

  /** Drops all cached data. Call it after another program changed the log. */
  reset(): void {
    this.#windowStart = 0
    this.#windowEnd = 0
    this.close()
  }

  #read(offset: number, end: number): RecordVerdict {
    const isInWindow = offset >= this.#windowStart && offset < this.#windowEnd
    if (!isInWindow) return Verdict.NEED_MORE
    const limit = Math.min(this.#windowEnd, end) - this.#windowStart
    // Beyond 2 GiB of log, V8 would keep this and all positions of the view as floats.
    const at = (offset - this.#windowStart) | 0
    return readRecord(this.#buffer, at, limit, this.view, this.#options)
  }

  #stepOf(verdict: RecordVerdict, offset: number): ScanStep {
    if (verdict === Verdict.WHOLE) {
      if (this.view.physicalOffset !== offset) this.finding = 'wrong-offset'
      else if (!this.#hasQueuePlace()) this.finding = 'bad-number'
      else if (this.#options.checkCrc && (this.#isTornBehindBody(offset) || !this.#hasTopic())) {
        this.finding = 'torn-block'
      } else return ScanStep.RECORD
      return ScanStep.BAD
    }
    this.finding = FINDINGS[verdict]
    if (verdict === Verdict.BLANK) return ScanStep.SEGMENT_END
    return verdict === Verdict.END ? ScanStep.END : ScanStep.BAD
  }

  /** No checksum covers the queue id and queue offset, so they may have any value. */
  #hasQueuePlace(): boolean {
    const { queueId, queueOffset } = this.view
    return queueId >= 0 && queueOffset >= 0 && queueOffset <= QUEUE_OFFSET_MAX
  }

  /** A topic names a folder. No checksum covers it either. */
  #hasTopic(): boolean {
    const { topicStart, topicEnd } = this.view
    let dotCount = 0
    for (let at = topicStart; at < topicEnd; at += 1) {
      const byte = this.#buffer[at]
      if (byte === 0 || byte === SLASH) return false
      if (byte === DOT) dotCount += 1
    }
    return dotCount > 2 || dotCount < topicEnd - topicStart
  }

  /**
   * The checksum covers only the body. Topic and properties may be in other disk blocks than their
   * lengths. A block that never reached the disk contains zeros, up to its end or the record's.
   */
  #isTornBehindBody(offset: number): boolean {
    const { view } = this
    const toFile = offset - view.start - (offset - (offset % this.#location.segmentBytes))
    return (
      this.#hasLostBlock(view.topicStart, view.topicEnd, toFile) ||
      this.#hasLostBlock(view.propertiesStart, view.propertiesEnd, toFile)
    )
  }

  /** @param toFile the difference between a position in the segment's file and one in the buffer */
  #hasLostBlock(start: number, end: number, toFile: number): boolean {
    for (let at = start; at < end;) {
      const blockEnd = Math.min(
        end,
        alignDown(at + toFile, DISK_BLOCK_BYTES) + DISK_BLOCK_BYTES - toFile,
      )
      if (this.#isZero(at, blockEnd)) return true
      at = blockEnd
    }
    return false
  }

  #isZero(start: number, end: number): boolean {
    for (let at = start; at < end; at += 1) if (this.#buffer[at] !== 0) return false
    return true
  }

  #endOfFile(): ScanStep {
    this.finding = 'end-of-file'
    return ScanStep.END
  }

  #fill(segmentStart: number, offset: number, end: number, wantedBytes: number): void {
    if (wantedBytes > this.#buffer.length) {
      const mostBytes = alignUp(this.#location.segmentBytes, PAGE_BYTES)
      const bytes = Math.max(WINDOW_BYTES, Math.min(wantedBytes, mostBytes))
      assert(bytes > this.#buffer.length || bytes === mostBytes, 'the window grows')
      this.#buffer = Buffer.alloc(bytes)
    }
    const lengthBytes = Math.min(this.#buffer.length, end - offset)
    const fd = this.#openSegment(segmentStart)
    const range = { start: 0, lengthBytes, position: offset - segmentStart }
    this.#windowStart = offset
    this.#windowEnd = offset + readFully(this.#files, fd, this.#buffer, range)
    this.#isFileShort = this.#windowEnd < offset + lengthBytes
  }

  #openSegment(segmentStart: number): number {
    if (this.#fdSegmentStart === segmentStart) return this.#fd
    this.close()
    const path = findSegment(this.#files, this.#location.directory, segmentStart)
    this.#fd = this.#files.open(path, 'read')
    this.#fdSegmentStart = segmentStart
    return this.#fd
  }
}

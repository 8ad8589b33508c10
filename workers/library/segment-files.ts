/**
 * Reads pages of records from the segment files. Data in the page cache is read at once, and other
 * data after the loader. Records are copied: a view of a mapping would change when it is closed.
 */

import { StoreError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { alignDown, KIB } from '../../engine/base/units.ts'
import { canMap } from '../../engine/file/disk-abilities.ts'
import { type FileSystem, readFully, readIfCached } from '../../engine/file/file-system.ts'
import { findSegment } from '../../engine/file/store-layout.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import {
  createRecordView,
  RecordVerdict,
  type RecordView,
  readRecord,
} from '../../engine/format/record-decoder.ts'
import { BLANK_MAGIC, RECORD_MIN_BYTES } from '../../engine/format/record-format.ts'
import { RepeatedText } from '../../engine/format/repeated-text.ts'
import { isOffset } from '../../engine/format/segment-name.ts'
import type { LogLocation } from '../../engine/log/log-scanner.ts'
import { loader } from '../read/loader.ts'
import { LazyRecord } from './log-record.ts'

/** The usual size of a page. It has at least one record. */
const PAGE_BYTES = 256 * KIB
/** Copying this many bytes between two records takes as long as a second read. */
const GAP_BYTES_MAX = 2 * KIB
/** V8 may move a smaller buffer while the kernel writes to it. */
const BUFFER_BYTES_MIN = 128
/** The portable mode cannot ask what is in memory. A page that takes this long is not. */
const PORTABLE_MS_MAX = 4

const WITH_CRC = { checkCrc: true }
const WITHOUT_CRC = { checkCrc: false }

/** Records of one queue in one segment, in ascending order. */
export interface Places {
  readonly physicalOffsets: readonly number[]
  readonly sizes: readonly number[]
}

/** Gets a record, which is valid until the call returns. */
type Visit = (bytes: Buffer, view: RecordView) => void

/** A range of the log, and where it is copied to. */
export interface Span {
  readonly offset: number
  readonly at: number
  lengthBytes: number
}

/** The segments that have left the local disk. */
interface Elsewhere {
  /** Copies spans of one segment, unless that is local. */
  copy(spans: readonly Span[], target: Buffer): Promise<void> | undefined
  /** Whether the loss of the segment with an offset is accepted. It has no records then. */
  isLost(offset: number): boolean
}

export class SegmentFiles {
  readonly segmentBytes: number
  readonly #files: FileSystem
  readonly #log: LogLocation
  readonly #elsewhere: Elsewhere | undefined
  readonly #view = createRecordView()

  constructor(files: FileSystem, log: LogLocation, elsewhere?: Elsewhere) {
    this.segmentBytes = log.segmentBytes
    this.#files = files
    this.#log = log
    this.#elsewhere = elsewhere
  }

  startOf(offset: number): number {
    return alignDown(offset, this.segmentBytes)
  }

  /**
   * Reads consecutive records of one segment, about `wantedBytes` of them. It ends before a
   * corrupt record, unless that is the first.
   * @throws {StoreError} `STORE_RECORD_CORRUPT`, `STORE_IO_FAILED`
   */
  async readRun(
    offset: number,
    endOffset: number,
    wantedBytes = PAGE_BYTES,
  ): Promise<{ records: LazyRecord[]; nextOffset: number }> {
    const records: LazyRecord[] = []
    const topic = topicText()
    const visit: Visit = (bytes, view) => {
      records.push(new LazyRecord(bytes, view, topic.read(bytes, view.topicStart, view.topicEnd)))
    }
    const nextOffset = await this.#visitRun({ offset, endOffset, wantedBytes }, WITH_CRC, visit)
    return { records, nextOffset }
  }

  /** Like {@link readRun}, but checks and creates less. @returns the offset after the records */
  walk(offset: number, endOffset: number, visit: Visit): Promise<number> {
    return this.#visitRun({ offset, endOffset, wantedBytes: PAGE_BYTES }, WITHOUT_CRC, visit)
  }

  /** Reads the records of a queue: all, or else as {@link readRun} up to a corrupt one. */
  async readPlaces(
    { physicalOffsets, sizes }: Places,
    areAllNeeded: boolean,
  ): Promise<LazyRecord[]> {
    const spans: Span[] = []
    const starts: number[] = []
    let totalBytes = 0
    for (let index = 0; index < sizes.length; index += 1) {
      const offset = physicalOffsets[index]!
      const last = spans.at(-1)
      const gap = last === undefined ? -1 : offset - last.offset - last.lengthBytes
      if (last !== undefined && gap >= 0 && gap <= GAP_BYTES_MAX) {
        last.lengthBytes += gap + sizes[index]!
        totalBytes += gap
      } else spans.push({ offset, at: totalBytes, lengthBytes: sizes[index]! })
      starts.push(totalBytes)
      totalBytes += sizes[index]!
    }
    const bytes = await this.#readSpans(spans, totalBytes)
    const view = this.#view
    const topic = topicText()
    const records: LazyRecord[] = []
    for (let index = 0; index < starts.length; index += 1) {
      const [start, offset] = [starts[index]!, physicalOffsets[index]!]
      const verdict = readRecord(bytes, start, start + sizes[index]!, view, WITH_CRC)
      if (index > 0 && !areAllNeeded && !this.#isRecord(verdict, offset)) break
      this.#assertRecord(verdict, offset)
      records.push(new LazyRecord(bytes, view, topic.read(bytes, view.topicStart, view.topicEnd)))
    }
    return records
  }

  async #visitRun(
    run: { offset: number; endOffset: number; wantedBytes: number },
    checks: typeof WITH_CRC,
    visit: Visit,
  ): Promise<number> {
    const { offset, endOffset, wantedBytes } = run
    const segmentEnd = this.startOf(offset) + this.segmentBytes
    if (this.#elsewhere?.isLost(offset) === true) return segmentEnd
    const restBytes = Math.min(endOffset, segmentEnd) - offset
    const lengthBytes = Math.min(wantedBytes, restBytes)
    const bytes = await this.#readSpans([{ offset, at: 0, lengthBytes }], lengthBytes)
    const view = this.#view
    for (let at = 0; at < lengthBytes; at += view.totalBytes) {
      const verdict = readRecord(bytes, at, lengthBytes, view, checks)
      if (view.magic === BLANK_MAGIC && offset + at + view.totalBytes === segmentEnd) {
        return segmentEnd
      }
      if (at > 0 && !this.#isRecord(verdict, offset + at)) return offset + at
      if (verdict === RecordVerdict.NEED_MORE && lengthBytes < restBytes) {
        return this.#visitRun({ ...run, wantedBytes: view.totalBytes }, checks, visit)
      }
      this.#assertRecord(verdict, offset + at)
      visit(bytes, view)
    }
    return offset + lengthBytes
  }

  #isRecord(verdict: RecordVerdict, offset: number): boolean {
    return verdict === RecordVerdict.WHOLE && this.#view.physicalOffset === offset
  }

  #assertRecord(verdict: RecordVerdict, offset: number): void {
    if (this.#isRecord(verdict, offset)) return
    const start = this.startOf(offset)
    const path = findSegment(this.#files, this.#log.directory, start)
    const found = verdict === RecordVerdict.WHOLE ? 'there is a different record' : verdict
    const message = `${path} has no valid record at byte ${offset - start}: ${found}`
    throw new StoreError('STORE_RECORD_CORRUPT', message)
  }

  async #readSpans(spans: readonly Span[], totalBytes: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(Math.max(totalBytes, BUFFER_BYTES_MIN))
    await (this.#elsewhere?.copy(spans, bytes) ?? this.#copy(spans, bytes))
    return bytes
  }

  /** No descriptor is kept, so a scan that is left open never holds a deleted segment. */
  async #copy(spans: readonly Span[], bytes: Buffer): Promise<void> {
    const files = this.#files
    const start = this.startOf(spans[0]!.offset)
    const path = findSegment(files, this.#log.directory, start)
    const rangeOf = ({ offset, at, lengthBytes }: Span) => {
      return { start: at, lengthBytes, position: offset - start }
    }
    let fd = -1
    try {
      fd = files.open(path, 'read')
      const endMs = canMap(files) ? undefined : performance.now() + PORTABLE_MS_MAX
      const firstCold = spans.findIndex((span) => {
        const isLate = endMs !== undefined && performance.now() > endMs
        return isLate || !readIfCached(files, fd, bytes, rangeOf(span))
      })
      if (firstCold < 0) return
      const cold = spans.slice(firstCold).map(rangeOf)
      await loader.load([{ path, ranges: cold.flatMap((one) => [one.position, one.lengthBytes]) }])
      for (const range of cold) {
        if (readFully(files, fd, bytes, range) < range.lengthBytes) {
          throw new Error('the file is too short')
        }
      }
    } catch (error) {
      throw error instanceof StoreError ? error : storeErrorOf(error, 'read', path)
    } finally {
      if (fd !== -1) files.close(fd)
    }
  }
}

/**
 * Finds the first or the last places that make a page: valid ones, in one segment.
 * @returns a function that cuts their values out of a list
 */
export function pagePart(
  segments: SegmentFiles,
  { physicalOffsets, sizes }: Places,
  reverse: boolean,
): (values: readonly number[]) => number[] {
  const { length } = sizes
  const start = segments.startOf(physicalOffsets.at(reverse ? -1 : 0) ?? 0)
  const end = start + segments.segmentBytes
  let count = 0
  for (let bytes = 0; count < length; count += 1) {
    const index = reverse ? length - 1 - count : count
    const offset = physicalOffsets[index]!
    const size = sizes[index]!
    if (!isOffset(offset) || size < RECORD_MIN_BYTES || offset < start || offset + size > end) break
    const lower = reverse ? index : index - 1
    const gap =
      count === 0 ? 0 : physicalOffsets[lower + 1]! - physicalOffsets[lower]! - sizes[lower]!
    bytes += size + (gap <= GAP_BYTES_MAX ? gap : 0)
    if (count > 0 && bytes > PAGE_BYTES) break
  }
  return (values) => (reverse ? values.slice(length - count) : values.slice(0, count))
}

function topicText(): RepeatedText {
  return new RepeatedText((bytes, start, end) => bytes.toString('utf8', start, end))
}

/**
 * The timer log: one record for each message with a delivery time, in the order in which they were
 * stored. The records of one slot are linked backwards.
 *
 *   file 0                                     file 1
 *   | record | record | … | record | blank … | | record | record | staged …
 *                                                                ^ written
 *
 * Appends are staged and written together. The files have their full length from the start, because
 * RocketMQ requires it, but take room only as they fill.
 */
import { join } from 'node:path'
import { assert } from '../base/assert.ts'
import { StoreError } from '../base/errors.ts'
import { KIB } from '../base/units.ts'
import type { ColdRange, MissingFiles } from '../file/cold-range.ts'
import {
  type FileSystem,
  openIfExists,
  readFully,
  rewriteRange,
  writeFully,
} from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import { isOffset, parseSegmentName } from '../format/segment-name.ts'
import {
  createTimerRecord,
  readTimerRecord,
  TIMER_BLANK_BYTES,
  TIMER_LOG_FILE_BYTES,
  TIMER_RECORD_BYTES,
  type TimerRecord,
  writeTimerBlank,
  writeTimerRecord,
} from '../format/timer-format.ts'

/** Records that are staged at most. */
export const STAGED_RECORDS_MAX = 1024
const WINDOW_BYTES = 64 * KIB

export interface TimerLogPlace {
  /** Holds the files. */
  readonly directory: string
  /** Holds files that are not finished. */
  readonly workDirectory: string
  /** Length of each file, unless there are files already. */
  readonly fileBytes?: number | undefined
}

export class TimerLog {
  readonly fileBytes: number
  readonly #files: FileSystem
  readonly #place: TimerLogPlace
  /** By start position. */
  readonly #fds = new Map<number, number>()
  readonly #staged = Buffer.alloc(STAGED_RECORDS_MAX * TIMER_RECORD_BYTES)
  #stagedBytes = 0
  #writtenPosition = 0
  /** A part of the log that was read last. */
  readonly #window = Buffer.alloc(WINDOW_BYTES)
  #windowStart = 0
  #windowEnd = 0
  readonly #record = createTimerRecord()

  constructor(files: FileSystem, place: TimerLogPlace) {
    this.#files = files
    this.#place = place
    files.makeDirectory(place.directory)
    files.makeDirectory(place.workDirectory)
    let fileBytes = place.fileBytes ?? TIMER_LOG_FILE_BYTES
    for (const name of files.list(place.directory)) {
      const start = parseSegmentName(name)
      if (start === undefined) continue
      const fd = files.open(join(place.directory, name), 'write')
      this.#fds.set(start, fd)
      // A power loss may keep the name of a new file without its length.
      if (files.sizeBytes(fd) === 0) files.setLength(fd, fileBytes)
      fileBytes = files.sizeBytes(fd)
    }
    this.fileBytes = fileBytes
    this.#writtenPosition = this.startPosition
  }

  /** Position of the oldest record. */
  get startPosition(): number {
    return this.#fds.keys().next().value ?? 0
  }

  /** Position up to which all records are written to the files. */
  get writtenPosition(): number {
    return this.#writtenPosition
  }

  /** Position of the newest written record; undefined when the newest file has none. */
  get lastPosition(): number | undefined {
    const position = this.#writtenPosition - TIMER_RECORD_BYTES
    return position < this.#fileStart(this.#writtenPosition) ? undefined : position
  }

  get isStageFull(): boolean {
    return this.#stagedBytes === this.#staged.length
  }

  /**
   * Finds the end, and continues there.
   * @param from the position of any record. Earlier ones are taken for granted, unless the
   *   position is corrupt
   * @param onRecord called for each record found. With false the log ends before it
   * @throws {StoreError} `STORE_FILE_INVALID` for a record that belongs to no slot
   */
  recover(from: number, onRecord: (record: TimerRecord, position: number) => boolean): void {
    const record = this.#record
    let position = this.#isBoundary(from) ? from : this.startPosition
    let isCut = false
    for (;;) {
      position = this.#skipBlank(position)
      if (!this.#isIn(position)) this.#fillWindow(position, position)
      if (!this.#isIn(position) || !this.#readWindow(position, record)) break
      if (!isOffset(record.slotMs)) throw this.#invalidTime(position)
      isCut = !onRecord(record, position)
      if (isCut) break
      position += TIMER_RECORD_BYTES
    }
    this.#writtenPosition = position
    if (isCut) this.#cut(position)
  }

  /** The position that the next record will get. */
  get nextPosition(): number {
    return this.#positionAfter(this.#writtenPosition + this.#stagedBytes)
  }

  /**
   * Stages a record. Write the stage first when it {@link isStageFull}, or when
   * {@link startsFile}.
   */
  append(record: Readonly<TimerRecord>): number {
    assert(!this.isStageFull && !this.startsFile, 'the stage has room, and the file')
    const position = this.#writtenPosition + this.#stagedBytes
    writeTimerRecord(this.#staged, this.#stagedBytes, record)
    this.#stagedBytes += TIMER_RECORD_BYTES
    return position
  }

  /** The next record needs a new file, which {@link write} makes. */
  get startsFile(): boolean {
    const position = this.#writtenPosition + this.#stagedBytes
    return this.nextPosition !== position || !this.#fds.has(this.#fileStart(position))
  }

  /**
   * Writes the staged records, and makes the next file when it is needed. After an error the
   * records are still staged, and the next call tries again.
   */
  write(): void {
    if (this.#stagedBytes > 0) {
      const fileStart = this.#fileStart(this.#writtenPosition)
      const position = this.#writtenPosition - fileStart
      const range = { start: 0, lengthBytes: this.#stagedBytes, position }
      writeFully(this.#files, this.#fdOf(fileStart), this.#staged, range)
      this.#writtenPosition += this.#stagedBytes
      this.#stagedBytes = 0
      // It may have been read before its end was written.
      this.#windowEnd = 0
    }
    if (!this.startsFile) return
    this.#makeFile(this.nextPosition)
    this.#endFile()
    this.#writtenPosition = this.nextPosition
  }

  /**
   * Reads a written record, without waiting for the disk.
   * @returns false when there is no such record; undefined when it is not in memory, which is noted
   *   in `missing`
   */
  read(position: number, record: TimerRecord, missing?: MissingFiles): boolean | undefined {
    if (!this.#isBoundary(position) || this.#positionAfter(position) !== position) return false
    if (!this.#isIn(position)) this.#fillWindow(this.#windowStartFor(position), position, true)
    if (this.#isIn(position)) return this.#readWindow(position, record)
    missing?.files.push(this.#rangeOf(position))
    return undefined
  }

  /** The position of the record after the one at `position`. */
  after(position: number): number {
    return this.#skipBlank(position + TIMER_RECORD_BYTES)
  }

  /**
   * Writes the records between two positions again, see {@link rewriteRange}.
   * @throws {StoreError} `STORE_IO_FAILED` when the page cache no longer has them
   */
  rewrite(from: number, end: number): void {
    if (from >= end) return
    const first = this.#isBoundary(from) ? from : this.startPosition
    for (const [start, fd] of this.#fds) {
      rewriteRange(
        this.#files,
        fd,
        Math.max(0, first - start),
        Math.min(end - start, this.fileBytes),
      )
    }
    this.#windowEnd = 0
    for (let position = this.#skipBlank(first); position < end; position = this.after(position)) {
      if (!this.#isIn(position)) this.#fillWindow(position, position)
      if (this.#isIn(position) && this.#readWindow(position, this.#record)) continue
      const message = `a failed flush lost the timer log at ${position}: restart the broker`
      throw new StoreError('STORE_IO_FAILED', message)
    }
  }

  /** The descriptors of the files that have records from `position` on, to sync them. */
  fdsFrom(position: number): number[] {
    const first = this.#fileStart(position)
    return [...this.#fds].filter(([start]) => start >= first).map(([, fd]) => fd)
  }

  /** Deletes the files whose last message is before the start of the commit log. */
  trim(logStartOffset: number): void {
    for (const start of [...this.#fds.keys()]) {
      const next = start + this.fileBytes
      if (!this.#fds.has(next)) return
      // Reads wait for no disk: the next call tries again.
      const last = next - this.#unusedBytes() - TIMER_RECORD_BYTES
      if (this.read(last, this.#record) !== true) return
      if (this.#record.physicalOffset >= logStartOffset) return
      this.#deleteFile(start)
    }
  }

  close(): void {
    for (const fd of this.#fds.values()) this.#files.close(fd)
    this.#fds.clear()
  }

  #fdOf(fileStart: number): number {
    const fd = this.#fds.get(fileStart)
    assert(fd !== undefined, 'the file exists')
    return fd
  }

  #fileStart(position: number): number {
    return position - (position % this.fileBytes)
  }

  /** Whether a record can begin or end there. A corrupt file may lead to any position. */
  #isBoundary(position: number): boolean {
    if (!isOffset(position)) return false
    const fileStart = this.#fileStart(position)
    return this.#fds.has(fileStart) && (position - fileStart) % TIMER_RECORD_BYTES === 0
  }

  #invalidTime(position: number): StoreError {
    const fileStart = this.#fileStart(position)
    const path = segmentPath(this.#place.directory, fileStart)
    const message = `${path} has a record with an invalid time at byte ${position - fileStart}`
    return new StoreError('STORE_FILE_INVALID', message)
  }

  /** The part of a file after its last record. */
  #unusedBytes(): number {
    return ((this.fileBytes - TIMER_BLANK_BYTES) % TIMER_RECORD_BYTES) + TIMER_BLANK_BYTES
  }

  /** Where the record after the one that ends at `position` begins. */
  #positionAfter(position: number): number {
    const fileStart = this.#fileStart(position)
    const isFull = position - fileStart + this.#unusedBytes() >= this.fileBytes
    return isFull && position > fileStart ? fileStart + this.fileBytes : position
  }

  /** Like {@link #positionAfter}, but only when the file was ended. */
  #skipBlank(position: number): number {
    const next = this.#positionAfter(position)
    return this.#fds.has(this.#fileStart(next)) ? next : position
  }

  /** The part of a file that {@link read} needs for a record. */
  #rangeOf(position: number): ColdRange {
    const fileStart = this.#fileStart(position)
    const start = this.#windowStartFor(position) - fileStart
    const lengthBytes = Math.min(WINDOW_BYTES, this.fileBytes - start)
    return { path: segmentPath(this.#place.directory, fileStart), position: start, lengthBytes }
  }

  #windowStartFor(position: number): number {
    const isNext = position <= this.#windowEnd && position + TIMER_RECORD_BYTES > this.#windowEnd
    if (isNext) return position
    // Chains lead backwards, so the record is the last one in the window.
    return Math.max(this.#fileStart(position), position + TIMER_RECORD_BYTES - WINDOW_BYTES)
  }

  #isIn(position: number): boolean {
    return position >= this.#windowStart && position + TIMER_RECORD_BYTES <= this.#windowEnd
  }

  #readWindow(position: number, record: TimerRecord): boolean {
    return readTimerRecord(this.#window, position - this.#windowStart, record)
  }

  /** Reads the part of a file from `start` on that is to contain the record at `position`. */
  #fillWindow(start: number, position: number, onlyCached = false): void {
    const fileStart = this.#fileStart(position)
    const fd = this.#fds.get(fileStart)
    this.#windowEnd = 0
    if (fd === undefined) return
    const lengthBytes = Math.min(WINDOW_BYTES, fileStart + this.fileBytes - start)
    const range = { start: 0, lengthBytes, position: start - fileStart }
    const count = onlyCached
      ? this.#files.readCached(fd, this.#window, 0, lengthBytes, range.position)
      : readFully(this.#files, fd, this.#window, range)
    this.#windowStart = start
    this.#windowEnd = start + Math.max(0, count)
  }

  /** Removes the records from `position` on. */
  #cut(position: number): void {
    const fileStart = this.#fileStart(position)
    const rest = fileStart + this.fileBytes - position
    this.#files.discard(this.#fdOf(fileStart), position - fileStart, rest)
    for (const start of [...this.#fds.keys()]) if (start > fileStart) this.#deleteFile(start)
    this.#windowEnd = 0
  }

  #deleteFile(start: number): void {
    this.#files.close(this.#fdOf(start))
    this.#fds.delete(start)
    this.#files.unlink(segmentPath(this.#place.directory, start))
  }

  /** A file gets its name when it has its full length. */
  #makeFile(start: number): void {
    if (this.#fds.has(start)) return
    const path = segmentPath(this.#place.directory, start)
    const unfinished = join(this.#place.workDirectory, 'timerlog')
    const old = openIfExists(this.#files, unfinished, 'read')
    if (old !== undefined) {
      this.#files.close(old)
      this.#files.unlink(unfinished)
    }
    const fd = this.#files.open(unfinished, 'create')
    this.#files.setLength(fd, this.fileBytes)
    this.#files.close(fd)
    this.#files.rename(unfinished, path)
    this.#files.syncDirectory(this.#place.directory)
    // Reads find loaded pages by the name with which their file was opened.
    this.#fds.set(start, this.#files.open(path, 'write'))
  }

  /** Marks the rest of the file before the present one as unused. */
  #endFile(): void {
    const fileStart = this.#fileStart(this.#writtenPosition)
    if (fileStart === this.nextPosition) return
    const blank = Buffer.alloc(TIMER_BLANK_BYTES)
    const position = this.#writtenPosition - fileStart
    writeTimerBlank(blank, 0, this.fileBytes - position)
    const range = { start: 0, lengthBytes: blank.length, position }
    writeFully(this.#files, this.#fdOf(fileStart), blank, range)
  }
}

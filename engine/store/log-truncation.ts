/**
 * Discards the end of a flushed log at a program's request. That takes several steps, so the
 * request is saved first, and a start repeats the steps while it is there:
 *
 *   <root>/agena/truncation    CRC-32 {"generation":…,"offset":4096,"endOffset":81920,…}
 *
 *   before   … | record | commit → E | commit → E | record | positions | 0 0 0
 *                         ^ commitOffset          ^ E
 *   after    … | record | commit → C | positions | 0 0 0
 *                                    ^ offset, C
 *
 * The generation changes last. Until then, readers in other processes see the file.
 */
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { StoreError } from '../base/errors.ts'
import { I64_BYTES } from '../base/units.ts'
import { unlessFull } from '../file/disk-reserve.ts'
import { type FileSystem, readWholeFile, writeFully } from '../file/file-system.ts'
import { prepareFile } from '../file/preallocator.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { findSegment, type StoreLayout, segmentPath } from '../file/store-layout.ts'
import { writeInt64 } from '../format/big-endian.ts'
import { encodeBlank } from '../format/record-encoder.ts'
import {
  BLANK_RECORD_BYTES,
  PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST,
} from '../format/record-format.ts'
import { LogScanner, ScanStep } from '../log/log-scanner.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import { markOpen } from './abort-marker.ts'
import { DurableMarkWriter, removeWrittenMark } from './durable-mark.ts'
import { beginGeneration } from './log-ownership.ts'
import { cutStore } from './store-cut.ts'
import { loadIdentity } from './store-identity.ts'

const TRUNCATION_FILE = 'truncation'

/** All offsets are physical. */
export interface LogTruncation {
  readonly segmentBytes: number
  /** The first removed byte. */
  readonly offset: number
  /** The end of the log before the truncation. */
  readonly endOffset: number
  /** Start of the commit that `offset` splits; otherwise equal to `offset`. */
  readonly commitOffset: number
  /** Store time of the last remaining record, in ms; 0 for none. */
  readonly lastTimestampMs: number
  /** No removed or carried record has a later store time, in ms. */
  readonly newestTimestampMs: number
  /** A record that follows the cut, in Base64, and its place: `offset` or the next segment. */
  readonly carried?: { readonly offset: number; readonly record: string } | undefined
}

interface SavedTruncation extends LogTruncation {
  readonly generation: number | undefined
}

type Place = Parameters<typeof cutStore>[0]

/** Whether a truncation is in progress, or was interrupted. */
export function isTruncating(files: FileSystem, layout: StoreLayout): boolean {
  return files.exists(pathOf(layout))
}

/** The error for other processes while {@link isTruncating} is true. */
export function unfinishedTruncation({ root }: StoreLayout): StoreError {
  const advice = 'try again, or open the store if its writer has ended'
  return new StoreError('STORE_GENERATION_CHANGED', `${root} is being truncated: ${advice}`)
}

/**
 * For work that reads the log beside its writer. Call the result after that work, also if it fails:
 * a cut explains any failure.
 * @throws {StoreError} `STORE_GENERATION_CHANGED`, as does the result
 */
export function watchForCuts(files: FileSystem, layout: StoreLayout, work: string): () => void {
  const generation = loadIdentity(files, layout.work)?.generation
  const assertUncut = (): void => {
    if (isTruncating(files, layout)) throw unfinishedTruncation(layout)
    if (generation === undefined || generation === loadIdentity(files, layout.work)?.generation)
      return
    const message = `the log of ${layout.root} was cut during the ${work}: try again`
    throw new StoreError('STORE_GENERATION_CHANGED', message)
  }
  assertUncut()
  return assertUncut
}

/** Saves the request durably. From then on the truncation counts as done. */
export function beginTruncation({ files, layout }: Place, truncation: LogTruncation): void {
  const generation = loadIdentity(files, layout.work)?.generation
  const text = JSON.stringify({ generation, ...truncation } satisfies SavedTruncation)
  const file = { path: pathOf(layout), workDirectory: layout.work }
  replaceSmallFile(files, file, Buffer.from(`${crc32(text)} ${text}\n`))
}

/**
 * Changes the log durably. It can be repeated after a failure at any step.
 * @returns the new end of the log
 */
export function truncateLog(place: Place, truncation: LogTruncation): number {
  const { files, layout } = place
  const { segmentBytes, offset, endOffset, lastTimestampMs } = truncation
  const segmentEnd = offset - (offset % segmentBytes) + segmentBytes
  // A next segment that was never used stays the next one.
  const startOffsets = listSegmentStarts(files, layout.logFolders)
    .filter((start) => start < segmentEnd || endOffset >= segmentEnd)
    .sort((left, right) => left - right)
  const cut = { offset, lastTimestampMs, usedUntilOffset: endOffset, isDiscarded: true }
  cutStore(place, { startOffsets, segmentBytes }, cut)
  shortenCommit(place, truncation)
  return writeCarried(place, truncation)
}

/**
 * Call it before the log is written again: a repeated truncation would remove the new records.
 * @param announce called in the new generation, before other processes read again
 */
export function endTruncation(place: Place, announce?: () => void): void {
  beginGeneration(place)
  announce?.()
  removeRequest(place)
}

/** For a start, with the lock. The recovery then adapts queues and index. */
export function resumeTruncation(place: Place): void {
  const { files, layout, logger } = place
  const content = readWholeFile(files, pathOf(layout))
  if (content === undefined) return
  const saved = parse(content, layout)
  const { generation = saved.generation } = loadIdentity(files, layout.work) ?? {}
  if (generation !== saved.generation) removeRequest(place)
  else if (isWrittenSince(place, saved)) {
    logger.warn(`dropping the truncation at ${saved.offset}: another program has written since`)
    endTruncation(place)
  } else {
    logger.warn(`finishing the truncation of the log at ${saved.offset}`)
    markOpen(files, layout)
    truncateLog(place, saved)
    removeWrittenMark(files, layout)
    endTruncation(place)
  }
}

function parse(content: Buffer, layout: StoreLayout): SavedTruncation {
  const [, crc, text = ''] = /^(\d+) (.+)\n$/.exec(content.toString()) ?? []
  if (crc32(text) === Number(crc)) return JSON.parse(text) as SavedTruncation
  const advice = 'move it away, and check the end of the log'
  throw new StoreError('STORE_FILE_INVALID', `${pathOf(layout)} is corrupt: ${advice}`)
}

/** RocketMQ and earlier releases do not know the request, and continue the log that they find. */
function isWrittenSince({ files, layout }: Place, truncation: LogTruncation): boolean {
  const { segmentBytes, newestTimestampMs } = truncation
  const starts = listSegmentStarts(files, layout.logFolders)
  if (starts.every((start) => start > truncation.offset)) return true
  const limit = starts.reduce((last, start) => Math.max(last, start)) + segmentBytes
  const log = { directory: layout.logFolders, segmentBytes }
  const scanner = new LogScanner(files, log, { checkCrc: true })
  try {
    for (let { offset } = truncation; offset < limit;) {
      const step = scanner.at(offset, limit)
      if (step === ScanStep.SEGMENT_END) offset = scanner.segmentEnd(offset)
      else if (step !== ScanStep.RECORD) break
      else if (scanner.view.storeTimestampMs > newestTimestampMs) return true
      else offset += scanner.view.totalBytes
    }
    return false
  } finally {
    scanner.close()
  }
}

/** Makes the remaining records of a split commit a commit of their own, see torn-commit.ts. */
function shortenCommit(place: Place, truncation: LogTruncation): void {
  const { segmentBytes, commitOffset, offset } = truncation
  if (commitOffset === offset) return
  const log = { directory: place.layout.logFolders, segmentBytes }
  const scanner = new LogScanner(place.files, log, { checkCrc: false })
  const field = Buffer.alloc(I64_BYTES)
  writeInt64(field, 0, offset)
  const writes: LogWrite[] = []
  try {
    const { view } = scanner
    for (let at = commitOffset; at < offset; at += view.totalBytes) {
      if (scanner.at(at, offset) !== ScanStep.RECORD) break
      const fieldAt = view.storeHostEnd + PREPARED_TRANSACTION_OFFSET_AFTER_STORE_HOST
      writes.push([at + fieldAt - view.start, field])
    }
  } finally {
    scanner.close()
  }
  writeInSegment(place, segmentBytes, writes)
}

function writeCarried(place: Place, { segmentBytes, offset, carried }: LogTruncation): number {
  if (carried === undefined) return offset
  if (carried.offset > offset) {
    makeSegment(place, carried.offset, segmentBytes)
    const blank = Buffer.alloc(BLANK_RECORD_BYTES)
    encodeBlank(blank, 0, carried.offset - offset)
    writeInSegment(place, segmentBytes, [[offset, blank]])
  }
  const record = Buffer.from(carried.record, 'base64')
  writeInSegment(place, segmentBytes, [[carried.offset, record]])
  const endOffset = carried.offset + record.length
  const start = { durableOffset: offset, segmentBytes }
  const mark = new DurableMarkWriter(place.files, place.layout, start)
  try {
    mark.write(endOffset)
  } finally {
    mark.close()
  }
  return endOffset
}

function makeSegment({ files, layout }: Place, startOffset: number, sizeBytes: number): void {
  if (files.exists(findSegment(files, layout.logFolders, startOffset))) return
  const path = segmentPath(layout.newLogFolders[0] ?? layout.commitLog, startOffset)
  const file = { path, sizeBytes, workDirectory: layout.work, durable: true }
  const allocate = () => prepareFile(files, { ...file, preparation: 'allocate' })
  if (!unlessFull(allocate)) prepareFile(files, { ...file, preparation: 'sparse' })
}

type LogWrite = readonly [offset: number, bytes: Buffer]

/** Writes durably to places in one segment. */
function writeInSegment(
  { files, layout }: Place,
  segmentBytes: number,
  writes: readonly LogWrite[],
): void {
  const first = writes[0]?.[0]
  if (first === undefined) return
  const startOffset = first - (first % segmentBytes)
  const fd = files.open(findSegment(files, layout.logFolders, startOffset), 'write')
  try {
    for (const [offset, bytes] of writes) {
      const range = { start: 0, lengthBytes: bytes.length, position: offset - startOffset }
      writeFully(files, fd, bytes, range)
    }
    files.sync(fd)
  } finally {
    files.close(fd)
  }
}

function removeRequest({ files, layout }: Place): void {
  files.unlink(pathOf(layout))
  files.syncDirectory(layout.work)
}

function pathOf(layout: StoreLayout): string {
  return join(layout.work, TRUNCATION_FILE)
}

import { statSync, utimesSync } from 'node:fs'
import { StoreError } from '../../../engine/base/errors.ts'
import { MIB } from '../../../engine/base/units.ts'
import { findSegment, segmentPath } from '../../../engine/file/store-layout.ts'
import { findNewestSegment } from '../../../engine/log/newest-segment.ts'
import { placeOf } from '../../../engine/log/segment-listing.ts'
import type { DLedgerLog, LogEnd } from './dledger-log.ts'
import type { DLedgerStore } from './dledger-store.ts'
import { SegmentWriter } from './segment-writer.ts'
import type { SourceQueues } from './source-queues.ts'

const PROGRESS_BYTES = 4 * MIB

/** The parts of a DLedger store that the conversion reads. */
export interface Source {
  readonly store: DLedgerStore
  readonly log: DLedgerLog
  readonly queues: SourceQueues
}

export interface ConvertedLog {
  readonly recordCount: number
  /** End of the new log. */
  readonly endOffset: number
  /** Describes the uncommitted data after the last entry; undefined without any. */
  readonly ignoredTail: string | undefined
}

export type Progress = (doneBytes: number, totalBytes: number) => void

/**
 * Verifies every entry, and writes a segment with the same name, length and modification time for
 * each one of the source. Keeps all valid entries, because the commit index on the disk can lag.
 * @param directory for the new segments; undefined to write nothing
 * @throws {StoreError} `STORE_LOG_CORRUPT`, `STORE_LOG_MISSING`
 */
export function convertLog(
  source: Source,
  directory: string | undefined,
  onProgress: Progress,
): ConvertedLog {
  const { store, log, queues } = source
  const { files, layout } = store
  const { startOffsets, segmentBytes } = store.listing
  const [logStart = 0] = startOffsets
  const totalBytes = startOffsets.length * segmentBytes
  let end: LogEnd | undefined
  let endOffset = logStart
  let recordCount = 0
  let reportedOffset = logStart
  for (const start of startOffsets) {
    const path = directory && segmentPath(directory, start)
    using writer = path ? new SegmentWriter(files, path, start, segmentBytes) : undefined
    endOffset = start
    end = log.readSegment(start, (scanner) => {
      const {
        physicalOffset,
        preparedTransactionOffset: prepared,
        totalBytes: bytes,
      } = scanner.view
      writer?.append(scanner, prepared === 0 ? 0 : log.convertOffset(prepared))
      endOffset += bytes
      recordCount += 1
      queues.noteRecord(scanner, endOffset)
      if (physicalOffset - reportedOffset < PROGRESS_BYTES) return
      reportedOffset = physicalOffset
      onProgress(physicalOffset - logStart, totalBytes)
    })
    writer?.finish({ isSealed: end === undefined })
    // Retention deletes segments by this time.
    const { atime, mtime } = statSync(findSegment(files, layout.logFolders, start))
    if (path) utimesSync(path, atime, mtime)
    if (end !== undefined) break
  }
  checkEnd(source, end)
  onProgress(totalBytes, totalBytes)
  const ignoredTail = end?.found === undefined ? undefined : describe(store, end)
  return { recordCount, endOffset, ignoredTail }
}

/** Only uncommitted entries at the end of the log may be torn or missing. */
function checkEnd(source: Source, end: LogEnd | undefined): void {
  const { store } = source
  const { startOffsets, segmentBytes } = store.listing
  const limit = startOffsets.length === 0 ? 0 : startOffsets.at(-1)! + segmentBytes
  const evidence = evidenceOfMore(source, end?.offset ?? limit)
  if (evidence === undefined) return
  if (end === undefined) {
    const message =
      `the log in ${store.layout.logFolders.join(', ')} ends at ${limit}, but ${evidence}. ` +
      'If segments are in other folders, name the broker.conf with -c'
    throw new StoreError('STORE_LOG_MISSING', message)
  }
  const message = `${describe(store, end)}, but ${evidence}. Convert another member of the group`
  throw new StoreError('STORE_LOG_CORRUPT', message)
}

function evidenceOfMore({ store, log, queues }: Source, endOffset: number): string | undefined {
  const { files, layout, listing, committedIndex } = store
  const location = { directory: layout.logFolders, segmentBytes: listing.segmentBytes }
  if (committedIndex > (log.last?.index ?? -1)) {
    return `entries up to ${committedIndex} were committed`
  }
  if (queues.newestOffset >= endOffset) {
    return `consume queues refer to messages up to ${queues.newestOffset}`
  }
  const newestStart = findNewestSegment(files, location, listing.startOffsets)
  return newestStart > endOffset ? 'later segments contain data' : undefined
}

function describe({ files, layout, listing }: DLedgerStore, { offset, found }: LogEnd): string {
  const location = { directory: layout.logFolders, segmentBytes: listing.segmentBytes }
  const { path, position } = placeOf(files, location, offset)
  return `at byte ${position} of ${path} there is ${found ?? 'no entry'}`
}

/**
 * Copies the segments of a log, oldest first. It needs nothing from the writer: the next few
 * segments are kept open, so retention may delete them. If it deletes even more, the copy starts
 * again at what is left, and takes a new end too: messages that were still needed have moved there.
 */
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { openFilesMax } from '../../engine/base/host.ts'
import { type FileSystem, openIfExists } from '../../engine/file/file-system.ts'
import { findSegment, type StoreLayout, segmentPath } from '../../engine/file/store-layout.ts'
import { scanRun } from '../../engine/log/log-run.ts'
import { LogScanner } from '../../engine/log/log-scanner.ts'
import { findNewestSegment } from '../../engine/log/newest-segment.ts'
import { ScannedQueues } from '../../engine/log/scanned-queues.ts'
import { listSegmentStarts } from '../../engine/log/segment-listing.ts'
import { cutBetweenCommits } from '../../engine/log/torn-commit.ts'
import { loadDurableMark, saveDurableMark } from '../../engine/store/durable-mark.ts'
import { listStoreSegments } from '../../engine/store/store-segments.ts'
import type { FileCopier } from './file-copier.ts'

const OPEN_COUNT_MAX = 32
const ATTEMPTS_MAX = 20

/** The physical offsets of the copied log. */
export interface CopiedLog {
  readonly startOffset: number
  readonly endOffset: number
}

export interface LogWatcher {
  /** The end of the log, if its writer tells it. */
  readonly endOffset: () => number | undefined
  /** From now on, segments may be deleted. */
  readonly onSegmentsOpened: () => void
  readonly onProgress: (doneBytes: number, totalBytes: number) => void
}

interface LogCopy {
  readonly files: FileSystem
  readonly source: StoreLayout
  readonly copy: StoreLayout
  readonly copier: FileCopier
  /** The files that were copied before need the log from this physical offset on. */
  readonly neededOffset: number
  /**
   * Copies the files that depend on the start or the end of the log, in place of earlier copies.
   * @returns the end, or undefined when it has to be repeated
   */
  readonly copyTables: (findEnd: () => number) => number | undefined
}

/** @throws {StoreError} `STORE_IO_FAILED` when the writer has deleted what the copy needs */
export function copyLog(job: LogCopy, watcher: LogWatcher): CopiedLog {
  const { files, source, copy, copier, neededOffset } = job
  copier.makeFolder(copy.commitLog)
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const segmentBytes = findSegmentBytes(files, source)
    if (segmentBytes === undefined) continue
    const found = listSegmentStarts(files, source.logFolders)
    if ((found[0] ?? 0) > neededOffset) break
    const log = copySegments(job, { found, segmentBytes }, watcher)
    if (log !== undefined) {
      saveDurableMark(files, copy, { durableOffset: log.endOffset, segmentBytes })
      return log
    }
    for (const start of listSegmentStarts(files, copy.commitLog)) {
      files.unlink(segmentPath(copy.commitLog, start))
    }
  }
  const message = 'the deletion of segments or topics has overtaken the backup: try again'
  throw new StoreError('STORE_IO_FAILED', message)
}

/** @returns undefined when it has to be repeated */
function copySegments(
  { files, source, copy, copier, copyTables }: LogCopy,
  { found, segmentBytes }: { readonly found: readonly number[]; readonly segmentBytes: number },
  watcher: LogWatcher,
): CopiedLog | undefined {
  const openCountMax = Math.min(OPEN_COUNT_MAX, 1 + Math.floor(openFilesMax('queue-readers') / 4))
  const opened = new Map<number, number>()
  const open = (start: number): boolean => {
    const path = () => findSegment(files, source.logFolders, start)
    const fd = opened.get(start) ?? openIfExists(files, path(), 'read')
    if (fd !== undefined) opened.set(start, fd)
    return fd !== undefined
  }
  try {
    if (!found.slice(0, openCountMax).every(open)) return undefined
    const endOffset = copyTables(
      () => watcher.endOffset() ?? findLogEnd(files, source, segmentBytes),
    )
    if (endOffset === undefined) return undefined
    const startOffset = found[0] ?? 0
    const hasSegment = (start: number) => start < endOffset || (start === endOffset && open(start))
    let doneBytes = 0
    const onCopied = (bytes: number): void => {
      doneBytes += bytes
      watcher.onProgress(doneBytes, endOffset - startOffset)
    }
    // A listing could miss a segment that was created and deleted since.
    const starts: number[] = []
    for (let start = startOffset; hasSegment(start); start += segmentBytes) starts.push(start)
    for (const [at, start] of starts.entries()) {
      if (!starts.slice(at, at + openCountMax).every(open)) return undefined
      if (at === Math.max(0, starts.length - openCountMax)) watcher.onSegmentsOpened()
      const [fd, usedBytes] = [opened.get(start)!, Math.min(segmentBytes, endOffset - start)]
      copier.copyStart(fd, segmentPath(copy.commitLog, start), usedBytes, onCopied)
      opened.delete(start)
      files.close(fd)
    }
    return { startOffset, endOffset }
  } finally {
    for (const fd of opened.values()) files.close(fd)
  }
}

/** Also checks that the files form a log. Undefined when one was deleted meanwhile. */
function findSegmentBytes(files: FileSystem, layout: StoreLayout): number | undefined {
  try {
    return listStoreSegments(files, layout).segmentBytes
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}

/** The end of the whole records and commits after the durable mark. */
function findLogEnd(files: FileSystem, layout: StoreLayout, segmentBytes: number): number {
  const log = { directory: layout.logFolders, segmentBytes }
  const durableOffset = loadDurableMark(files, layout)?.durableOffset ?? 0
  const starts = listSegmentStarts(files, log.directory)
  const limit = (starts.at(-1) ?? -segmentBytes) + segmentBytes
  // A segment is sealed before the next one is written. Java leaves the mark behind.
  const from = Math.max(durableOffset, findNewestSegment(files, log, starts))
  const scanner = new LogScanner(files, log, { checkCrc: true })
  try {
    const { endOffset } = scanRun(scanner, from, limit, new ScannedQueues())
    return cutBetweenCommits(files, log, endOffset, from)
  } finally {
    scanner.close()
  }
}

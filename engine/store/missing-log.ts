/**
 * Refuses to start when the log is not where it should be, because a disk is not mounted or a
 * setting was forgotten. Otherwise the start would cut queues, index and consumer offsets to an
 * empty log. Only reads.
 */
import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type StoreLayout, segmentPath } from '../file/store-layout.ts'
import { innerWorkFolder } from '../file/work-folder.ts'
import { isIndexFileName } from '../format/index-format.ts'
import { BLANK_RECORD_BYTES } from '../format/record-format.ts'
import { listLogFiles, listSegmentStarts } from '../log/segment-listing.ts'
import { newestUnitOffset } from '../queue/queue-recovery.ts'
import { foundQueuesPlace } from '../queue/queues-place.ts'
import { loadDurableMark } from './durable-mark.ts'
import { isKnownLogFolder, loadLogFolders, outerLogFolders } from './log-folders.ts'
import { loadCheckpoint } from './store-checkpoint.ts'

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
}

/** @throws {StoreError} `STORE_LOG_MISSING` with the folder, the evidence and the solution */
export function assertLogIsThere(place: Place): void {
  const { files, layout } = place
  const [first] = listSegmentStarts(files, layout.logFolders)
  const left = formerFolder(place)
  if (first === undefined || isLogEmpty(place)) {
    const trace = traceOfLog(place, first)
    if (trace !== undefined) throw emptyLogError(layout, trace, left)
    if (first === undefined) return
  }
  if (left !== undefined) throw formerFolderError(layout, left)
  const isOurs = loadDurableMark(files, layout) !== undefined
  const known = loadLogFolders(files, layout) ?? (isOurs ? [] : undefined)
  for (const folder of outerLogFolders(files, layout)) {
    if (listLogFiles(files, folder).length > 0 || isKnownLogFolder(files, layout, folder)) continue
    // A store written by Java does not record its folders. Java creates all of them at the first
    // start.
    const wasThere = known?.includes(folder) ?? (first > 0 && !files.exists(folder))
    if (wasThere) throw missingFolderError(layout, folder)
  }
}

/** Whether all segments are empty: a start without the log's disk may have created some. */
export function isLogEmpty({ files, layout }: Place): boolean {
  return listSegmentStarts(files, layout.logFolders).every((start) => {
    const head = Buffer.alloc(BLANK_RECORD_BYTES)
    const fd = files.open(findSegment(files, layout.logFolders, start), 'read')
    files.read(fd, head, 0, head.length, 0)
    files.close(fd)
    return head.every((byte) => byte === 0)
  })
}

/**
 * Evidence that there was a log, as the end of a sentence; undefined when there is none.
 * @param startOffset start of the existing, empty segments. Messages before it have expired.
 */
function traceOfLog({ files, layout }: Place, startOffset?: number): string | undefined {
  const mark = loadDurableMark(files, layout)
  // Queues that were built from a log that was never flushed are no evidence.
  if (startOffset !== undefined && mark !== undefined && mark.durableOffset <= startOffset) return
  const newest = newestUnitOffset(files, foundQueuesPlace(files, layout))
  if (newest >= (startOffset ?? 0)) {
    return `${layout.consumeQueue} refers to messages in it, up to byte ${newest}`
  }
  if ((startOffset ?? 0) > 0) return undefined
  if (files.list(layout.index).some(isIndexFileName))
    return `${layout.index} refers to messages in it`
  const durableOffset = mark?.durableOffset ?? 0
  if (durableOffset > 0) return `it had ${durableOffset} bytes according to ${layout.work}`
  const { commitLogTimestampMs } = loadCheckpoint(files, layout)
  if (commitLogTimestampMs === 0) return undefined
  const time = new Date(commitLogTimestampMs).toISOString()
  return `it had messages up to ${time} according to ${layout.checkpoint}`
}

/**
 * A former log folder that is no longer configured, although its segments adjoin those in the
 * configured folders. A mere copy would contain some of the same segments.
 */
function formerFolder({ files, layout }: Place): string | undefined {
  const inside = join(layout.root, 'commitlog')
  const named = new Set([...layout.logFolders, ...outerLogFolders(files, layout)])
  const starts = listSegmentStarts(files, layout.logFolders)
  return [inside, ...(loadLogFolders(files, layout) ?? [])].find((folder) => {
    if (named.has(folder)) return false
    const left = listSegmentStarts(files, folder)
    const [leftStart] = left
    if (leftStart === undefined) return false
    const [start] = starts
    if (start === undefined) return true
    const fd = files.open(segmentPath(folder, leftStart), 'read')
    const segmentBytes = files.sizeBytes(fd)
    files.close(fd)
    const isBefore = (left.at(-1) ?? 0) + segmentBytes === start
    return isBefore || leftStart === (starts.at(-1) ?? 0) + segmentBytes
  })
}

const SETTING = 'storePathCommitLog (logDirectories)'

function emptyLogError(layout: StoreLayout, trace: string, left: string | undefined): StoreError {
  const folders = layout.logFolders.join(', ')
  const solution =
    left === undefined
      ? `Is its disk mounted, and does ${SETTING} name the right folder?`
      : `Its segments are in ${left}: move them, or name that folder in ${SETTING}.`
  return missing(
    `the commit log is missing: there is no message in ${folders}, but ${trace}. Nothing was ` +
      `changed. ${solution} If the log is lost for good, "agena store repair ${layout.root} ` +
      '--new-log" moves its queues and index away, and the next start creates a new log',
  )
}

function formerFolderError(layout: StoreLayout, left: string): StoreError {
  return missing(
    `a part of the commit log is in ${left}, which is not among its folders, ` +
      `${layout.logFolders.join(', ')}. Nothing was changed. Move the segments to the others, or ` +
      `name that folder in ${SETTING} or readOnlyCommitLogStorePaths`,
  )
}

function missingFolderError(layout: StoreLayout, folder: string): StoreError {
  return missing(
    `a part of the commit log may be missing: ${folder} is ` +
      'missing or empty. Nothing was changed. Is its disk mounted? If it should start empty, ' +
      `create the folder ${innerWorkFolder(folder, layout.work)} and start again`,
  )
}

function missing(message: string): StoreError {
  return new StoreError('STORE_LOG_MISSING', message)
}

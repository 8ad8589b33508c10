/** Deletes queue and index files after the oldest segments of the log were deleted. */

import { type FileSystem, openIfExists, readFully } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { segmentPath } from '../file/store-layout.ts'
import {
  createConsumeQueueUnit,
  isExtendedAddress,
  readConsumeQueueUnit,
  unitPhysicalOffset,
  unitRecordBytes,
} from '../format/consume-queue-format.ts'
import { extendedOffset } from '../format/extended-unit-format.ts'
import { createIndexHeader, INDEX_HEADER_BYTES, readIndexHeader } from '../format/index-format.ts'
import { parseSegmentName } from '../format/segment-name.ts'
import {
  type ConsumeQueueLocation,
  countUnits,
  extendedDirectory,
  listConsumeQueueFiles,
  unitBytesOf,
} from './consume-queue-files.ts'
import { readUnit } from './unit-search.ts'

/**
 * Deletes the oldest files of a queue whose records are all before `logStartOffset`
 * (ConsumeQueue.deleteExpiredFile). Keeps the last file, which alone knows the offset of the next
 * message.
 * @returns the deleted paths, and the number of the queue's other files
 */
export function trimConsumeQueue(
  files: FileSystem,
  location: ConsumeQueueLocation,
  logStartOffset: number,
): { readonly trimmed: string[]; readonly keptCount: number } {
  const trimmed: string[] = []
  const starts = listConsumeQueueFiles(files, location)
  for (const start of starts.slice(0, -1)) {
    if (!leadsBefore(files, location, start, logStartOffset)) break
    const path = segmentPath(location.directory, start)
    files.unlink(path)
    trimmed.push(path)
  }
  const keptCount = starts.length - trimmed.length
  if (trimmed.length > 0) trimmed.push(...trimExtendedUnits(files, location))
  return { trimmed, keptCount }
}

/**
 * Deletes the oldest extended files that no unit of the queue refers to
 * (ConsumeQueueExt.truncateByMinAddress). In the end all of them go, since Agena writes no new
 * ones.
 */
function trimExtendedUnits(files: FileSystem, location: ConsumeQueueLocation): string[] {
  const directory = extendedDirectory(location.directory)
  const starts = listStoreFiles(files, directory).map((name) => parseSegmentName(name) ?? 0)
  if (starts.length === 0) return []
  const firstOffset = firstExtendedOffset(files, location)
  // A file ends where the next one starts. The end of the last one is unknown.
  const unused = starts.filter(
    (_, at) => (starts[at + 1] ?? Number.POSITIVE_INFINITY) <= firstOffset,
  )
  const paths = unused.map((start) => segmentPath(directory, start))
  for (const path of paths) files.unlink(path)
  return paths
}

/**
 * Offset of the first extended unit that the queue refers to; infinite when there is none.
 * Addresses increase, and consecutive units either all have one or none has. So the first and the
 * last unit of each file are enough. Returns 0 when only the last one has an address.
 */
function firstExtendedOffset(files: FileSystem, location: ConsumeQueueLocation): number {
  const unit = createConsumeQueueUnit()
  for (const start of listConsumeQueueFiles(files, location)) {
    const count = countUnits(files, location, start, (bytes) => unitRecordBytes(bytes, 0) > 0)
    const fd = files.open(segmentPath(location.directory, start), 'read')
    try {
      for (const index of [0, count - 1]) {
        readConsumeQueueUnit(readUnit(files, fd, Math.max(0, index)), 0, unit)
        if (isExtendedAddress(unit.tagsCode)) return index === 0 ? extendedOffset(unit) : 0
      }
    } finally {
      files.close(fd)
    }
  }
  return Number.POSITIVE_INFINITY
}

/** Whether all records of a file are before `logStartOffset`. */
function leadsBefore(
  files: FileSystem,
  location: ConsumeQueueLocation,
  start: number,
  logStartOffset: number,
): boolean {
  // Pre-blank units have the physical offset 0.
  const isBefore = (unit: Buffer) =>
    unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < logStartOffset
  const unitBytes = unitBytesOf(location)
  const unitCount = location.fileBytes / unitBytes
  const fd = files.open(segmentPath(location.directory, start), 'read')
  try {
    // The last unit decides about most files: it is old in a full file that may be deleted.
    if (isBefore(readUnit(files, fd, unitCount - 1, unitBytes))) return true
    const count = countUnits(files, location, start, isBefore)
    return unitRecordBytes(readUnit(files, fd, count, unitBytes), 0) === 0
  } finally {
    files.close(fd)
  }
}

/**
 * Whether all messages of an index file are before `logStartOffset`
 * (IndexService.deleteExpiredFile).
 */
export function indexLeadsBefore(files: FileSystem, path: string, logStartOffset: number): boolean {
  const fd = openIfExists(files, path, 'read')
  if (fd === undefined) return false
  try {
    const header = createIndexHeader()
    const bytes = Buffer.alloc(INDEX_HEADER_BYTES)
    readFully(files, fd, bytes, { start: 0, lengthBytes: bytes.length, position: 0 })
    readIndexHeader(bytes, header)
    return header.endPhysicalOffset < logStartOffset
  } finally {
    files.close(fd)
  }
}

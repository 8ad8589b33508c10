/**
 * Finds the files of a consume queue, its end, and units by physical offset.
 *
 *   consumequeue/TOPIC/QUEUE/00000000000000000000   units 0 … n-1
 *                            00000000000006000000   units n …        (name = first byte's offset)
 *
 * Units are written in order and files start as zeros, so the first unit of size 0 is the end of
 * the queue.
 */

import { basename, dirname, join } from 'node:path'
import { assert } from '../base/assert.ts'
import { StoreError, systemErrorCode } from '../base/errors.ts'
import { discardEnd } from '../file/discard-end.ts'
import { type FileSystem, openIfExists } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { segmentPath } from '../file/store-layout.ts'
import type { UnsyncedFiles } from '../file/sync-files.ts'
import {
  BATCH_QUEUE_UNIT_BYTES,
  type BatchQueueUnit,
  createBatchQueueUnit,
  readBatchQueueUnit,
} from '../format/batch-queue-format.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  unitPhysicalOffset,
  unitRecordBytes,
} from '../format/consume-queue-format.ts'
import { parseSegmentName } from '../format/segment-name.ts'
import { readUnit, searchUnits } from './unit-search.ts'

export interface ConsumeQueueLocation {
  readonly directory: string
  /** Length of each file, a multiple of a unit. */
  readonly fileBytes: number
  /**
   * Size of a unit. Units of every size start with the same 20 bytes, see batch-queue-format.ts.
   * @default 20
   */
  readonly unitBytes?: number
}

/** Size of a queue's units, in bytes. */
export function unitBytesOf({
  unitBytes = CONSUME_QUEUE_UNIT_BYTES,
}: Pick<ConsumeQueueLocation, 'unitBytes'>): number {
  return unitBytes
}

/** Whether each unit of a queue stands for a whole batch. */
export function isBatchQueue(location: Pick<ConsumeQueueLocation, 'unitBytes'>): boolean {
  return unitBytesOf(location) === BATCH_QUEUE_UNIT_BYTES
}

/** Folder of a queue inside the folder of all consume queues. */
export function consumeQueueDirectory(root: string, topic: string, queueId: number): string {
  return join(root, topic, String(queueId))
}

/** The folders of a store's queues, and the length of their files. */
export interface QueuesPlace {
  /** Folder of all consume queues. */
  readonly root: string
  readonly fileBytes: number
  /** The same for queues that store batches whole. @default there are none */
  readonly batches?: { readonly root: string; readonly fileBytes: number } | undefined
}

/** Location of a queue. All queues of a topic are of one kind. */
export function locateQueue(
  files: FileSystem,
  { root, fileBytes, batches }: QueuesPlace,
  topic: string,
  queueId: number,
): ConsumeQueueLocation {
  if (batches === undefined || !files.exists(join(batches.root, topic))) {
    return { directory: consumeQueueDirectory(root, topic, queueId), fileBytes }
  }
  return {
    directory: consumeQueueDirectory(batches.root, topic, queueId),
    fileBytes: batches.fileBytes,
    unitBytes: BATCH_QUEUE_UNIT_BYTES,
  }
}

/** The folder of extended units, beside that of the consume queues (StorePathConfigHelper). */
export function extendedRoot(consumeQueueRoot: string): string {
  return `${consumeQueueRoot}_ext`
}

/**
 * Folder of a queue's extended units.
 * @param directory see {@link consumeQueueDirectory}
 */
export function extendedDirectory(directory: string): string {
  const topicDirectory = dirname(directory)
  const root = extendedRoot(dirname(topicDirectory))
  return join(root, basename(topicDirectory), basename(directory))
}

/**
 * Byte offsets at which a queue's files start, ascending.
 * @throws {StoreError} `STORE_FILE_INVALID` for a name that is not a byte offset
 */
export function listConsumeQueueFiles(files: FileSystem, location: ConsumeQueueLocation): number[] {
  const { directory, fileBytes } = location
  assert(fileBytes % unitBytesOf(location) === 0, 'a file holds whole units')
  return listStoreFiles(files, directory)
    .map((name) => {
      const start = parseSegmentName(name)
      if (start === undefined || start % fileBytes !== 0) {
        const message = `${join(directory, name)} is not the name of a consume queue file`
        throw new StoreError('STORE_FILE_INVALID', message)
      }
      return start
    })
    .sort((left, right) => left - right)
}

/** Queue offset after the last unit; 0 for a queue without files. */
export function findQueueEnd(
  files: FileSystem,
  location: ConsumeQueueLocation,
  unitEnd: number = findUnitEnd(files, location),
): number {
  // In other queues the index of a unit is the queue offset of its message.
  if (!isBatchQueue(location)) return unitEnd
  const last = readBatch(files, location, unitEnd - 1)
  return last === undefined ? 0 : last.firstOffset + last.messageCount
}

/** Index of the first unit that was never written. */
export function findUnitEnd(files: FileSystem, location: ConsumeQueueLocation): number {
  const unitBytes = unitBytesOf(location)
  const starts = listConsumeQueueFiles(files, location)
  for (const start of starts.reverse()) {
    const count = countUnits(files, location, start, (unit) => unitRecordBytes(unit, 0) > 0)
    if (count > 0) return start / unitBytes + count
  }
  return (starts.at(-1) ?? 0) / unitBytes
}

/** Physical offset of a queue's last record; -1 for a queue without units. */
export function findLastRecord(
  files: FileSystem,
  location: ConsumeQueueLocation,
  unitEnd: number = findUnitEnd(files, location),
): number {
  const unitBytes = unitBytesOf(location)
  const at = (unitEnd - 1) * unitBytes
  if (at < 0) return -1
  const position = at % location.fileBytes
  const fd = openIfExists(files, segmentPath(location.directory, at - position), 'read')
  if (fd === undefined) return -1
  try {
    return unitPhysicalOffset(readUnit(files, fd, position / unitBytes, unitBytes), 0)
  } finally {
    files.close(fd)
  }
}

/** Reads a unit of a queue that stores batches whole; undefined when it was never written. */
export function readBatch(
  files: FileSystem,
  { directory, fileBytes }: ConsumeQueueLocation,
  index: number,
): BatchQueueUnit | undefined {
  if (index < 0) return undefined
  const at = index * BATCH_QUEUE_UNIT_BYTES
  const position = at % fileBytes
  const fd = openIfExists(files, segmentPath(directory, at - position), 'read')
  if (fd === undefined) return undefined
  try {
    const unit = createBatchQueueUnit()
    const inFile = position / BATCH_QUEUE_UNIT_BYTES
    readBatchQueueUnit(readUnit(files, fd, inFile, BATCH_QUEUE_UNIT_BYTES), 0, unit)
    return unit.recordBytes > 0 ? unit : undefined
  } finally {
    files.close(fd)
  }
}

/**
 * Number of units in the file at `start` before the first that does not match (binary search). All
 * units before that one must match.
 * @param unitEnd index in the queue from which no unit is looked at. @default none
 */
export function countUnits(
  files: FileSystem,
  location: ConsumeQueueLocation,
  start: number,
  matches: (unit: Buffer) => boolean,
  unitEnd = Number.POSITIVE_INFINITY,
): number {
  const unitBytes = unitBytesOf(location)
  const searchedBytes = Math.min(location.fileBytes, unitEnd * unitBytes - start)
  if (searchedBytes <= 0) return 0
  const path = segmentPath(location.directory, start)
  const fd = files.open(path, 'read')
  try {
    const foundBytes = files.sizeBytes(fd)
    if (foundBytes !== location.fileBytes) {
      const wanted = `queue files of this store have ${location.fileBytes}`
      const message = `${path} has ${foundBytes} bytes, but ${wanted}`
      throw new StoreError('STORE_FILE_INVALID', message)
    }
    return searchUnits(files, fd, { fileBytes: searchedBytes, unitBytes }, matches)
  } finally {
    files.close(fd)
  }
}

/**
 * Index of the first unit of a queue for which `isBefore` returns false; undefined without files.
 * It starts again when a file is deleted meanwhile: an old one by reput, or the last one by the
 * recovery of another process.
 * @param unitEnd as in {@link countUnits}
 */
export function findUnit(
  files: FileSystem,
  location: ConsumeQueueLocation,
  isBefore: (unit: Buffer) => boolean,
  unitEnd?: number,
): number | undefined {
  const unitBytes = unitBytesOf(location)
  let found: number | undefined
  for (const start of listConsumeQueueFiles(files, location)) {
    let count: number
    try {
      count = countUnits(files, location, start, isBefore, unitEnd)
    } catch (error) {
      if (systemErrorCode(error) !== 'ENOENT') throw error
      if (listConsumeQueueFiles(files, location).includes(start)) throw error
      return findUnit(files, location, isBefore, unitEnd)
    }
    if (count > 0 || found === undefined) found = start / unitBytes + count
    if (count * unitBytes < location.fileBytes) break
  }
  return found
}

/**
 * Removes all units of records at or after `physicalOffset`. The rest of the file reads as zeros,
 * and later files are deleted.
 * @param changed receives the files and folders to sync before new units are written
 */
export function cutConsumeQueue(
  files: FileSystem,
  location: ConsumeQueueLocation,
  physicalOffset: number,
  changed: UnsyncedFiles,
): void {
  for (const start of listConsumeQueueFiles(files, location).reverse()) {
    const isKept = (unit: Buffer) =>
      unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < physicalOffset
    const kept = countUnits(files, location, start, isKept)
    const path = segmentPath(location.directory, start)
    if (kept === 0) {
      files.unlink(path)
      changed.folders.add(location.directory)
      continue
    }
    const fd = files.open(path, 'write')
    try {
      const keptBytes = kept * unitBytesOf(location)
      discardEnd(files, fd, keptBytes, location.fileBytes)
    } finally {
      files.close(fd)
    }
    changed.paths.push(path)
    return
  }
}

/** Binary search in queues that store batches whole. May wait for the disk. */
import { systemErrorCode } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import {
  BATCH_QUEUE_UNIT_BYTES,
  type BatchQueueUnit,
  createBatchQueueUnit,
  readBatchQueueUnit,
} from '../format/batch-queue-format.ts'
import {
  type ConsumeQueueLocation,
  countUnits,
  listConsumeQueueFiles,
} from './consume-queue-files.ts'

/**
 * Index of the first unit for which `isBefore` returns false. `isBefore` must return true for all
 * units before that one. Undefined for a queue without files.
 * @param unitEnd index from which no unit is looked at. @default none
 */
export function findBatch(
  files: FileSystem,
  location: ConsumeQueueLocation,
  isBefore: (unit: BatchQueueUnit) => boolean,
  unitEnd?: number,
): number | undefined {
  const unit = createBatchQueueUnit()
  const isWrittenBefore = (bytes: Buffer) => {
    readBatchQueueUnit(bytes, 0, unit)
    return unit.recordBytes > 0 && isBefore(unit)
  }
  const unitsInFile = location.fileBytes / BATCH_QUEUE_UNIT_BYTES
  let found: number | undefined
  for (const start of listConsumeQueueFiles(files, location)) {
    const count = countUnitsLeft(files, location, start, isWrittenBefore, unitEnd)
    found = start / BATCH_QUEUE_UNIT_BYTES + count
    if (count < unitsInFile) break
  }
  return found
}

/** Counts all units of a file that reput has just deleted. */
function countUnitsLeft(
  files: FileSystem,
  location: ConsumeQueueLocation,
  start: number,
  isBefore: (bytes: Buffer) => boolean,
  unitEnd: number | undefined,
): number {
  try {
    return countUnits(files, location, start, isBefore, unitEnd)
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error
    return location.fileBytes / BATCH_QUEUE_UNIT_BYTES
  }
}

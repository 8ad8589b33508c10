import { StoreError } from '../base/errors.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import type { BatchQueueUnit } from '../format/batch-queue-format.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
  readConsumeQueueUnit,
} from '../format/consume-queue-format.ts'
import { findBatch } from './batch-search.ts'
import { type ConsumeQueueLocation, isBatchQueue, readBatch } from './consume-queue-files.ts'

/** Number of units per read. */
const PAGE_UNITS = 1000

/** A unit with its queue offset. The next iteration reuses both. */
export interface PlacedUnit {
  queueOffset: number
  readonly unit: ConsumeQueueUnit
}

/**
 * Iterates the units of a queue from `fromOffset` up to, not including, `toOffset`. May wait for
 * the disk. In a queue that stores batches whole, it starts with the unit that contains
 * `fromOffset`.
 * @throws {StoreError} `STORE_FILE_INVALID` when a file is missing or ends early
 */
export function* unitsOf(
  files: FileSystem,
  location: ConsumeQueueLocation,
  fromOffset: number,
  toOffset: number,
): Generator<PlacedUnit, void, undefined> {
  if (isBatchQueue(location)) {
    yield* batchesOf(files, location, fromOffset, toOffset)
    return
  }
  const { directory, fileBytes } = location
  const page = Buffer.alloc(PAGE_UNITS * CONSUME_QUEUE_UNIT_BYTES)
  const placed: PlacedUnit = { queueOffset: fromOffset, unit: createConsumeQueueUnit() }
  for (let offset = fromOffset; offset < toOffset;) {
    const at = offset * CONSUME_QUEUE_UNIT_BYTES
    const position = at % fileBytes
    const wantedBytes = Math.min(page.length, (toOffset - offset) * CONSUME_QUEUE_UNIT_BYTES)
    const lengthBytes = Math.min(wantedBytes, fileBytes - position)
    const path = segmentPath(directory, at - position)
    const count = readUnits(files, path, page, { start: 0, lengthBytes, position })
    for (let index = 0; index < count; index += 1) {
      readConsumeQueueUnit(page, index * CONSUME_QUEUE_UNIT_BYTES, placed.unit)
      placed.queueOffset = offset + index
      yield placed
    }
    offset += count
  }
}

function* batchesOf(
  files: FileSystem,
  location: ConsumeQueueLocation,
  fromOffset: number,
  toOffset: number,
): Generator<PlacedUnit, void, undefined> {
  const isBefore = ({ firstOffset, messageCount }: BatchQueueUnit) =>
    firstOffset + messageCount <= fromOffset
  for (let index = findBatch(files, location, isBefore) ?? 0; ; index += 1) {
    const unit = readBatch(files, location, index)
    if (unit === undefined || unit.firstOffset >= toOffset) return
    yield { queueOffset: unit.firstOffset, unit }
  }
}

function readUnits(
  files: FileSystem,
  path: string,
  page: Buffer,
  range: { readonly start: number; readonly lengthBytes: number; readonly position: number },
): number {
  if (!files.exists(path)) throw new StoreError('STORE_FILE_INVALID', `${path} is missing`)
  const fd = files.open(path, 'read')
  try {
    const count = Math.floor(readFully(files, fd, page, range) / CONSUME_QUEUE_UNIT_BYTES)
    if (count === 0) throw new StoreError('STORE_FILE_INVALID', `${path} is too short`)
    return count
  } finally {
    files.close(fd)
  }
}

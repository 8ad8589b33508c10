/**
 * A queue whose messages have all expired still has an end, which the log does not tell. A copy of
 * the log needs it too: otherwise the queue would restart at 0, below the offsets of its consumers.
 */
import { join } from 'node:path'
import { assert } from '../base/assert.ts'
import { makeDurableDirectory } from '../file/durable-directory.ts'
import { type FileSystem, writeFully } from '../file/file-system.ts'
import { prepareFile } from '../file/preallocator.ts'
import { segmentPath } from '../file/store-layout.ts'
import {
  BATCH_QUEUE_UNIT_BYTES,
  createBatchQueueUnit,
  writeBatchQueueUnit,
} from '../format/batch-queue-format.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  PRE_BLANK_RECORD_BYTES,
  writePreBlankUnits,
} from '../format/consume-queue-format.ts'
import { locateQueue, type QueuesPlace } from './consume-queue-files.ts'

export interface EmptyQueue {
  readonly topic: string
  readonly queueId: number
  /** Queue offset of its next message. */
  readonly endOffset: number
  /** Whether its topic stores batches whole. */
  readonly keepsBatches: boolean
}

/** Creates a queue without messages in a closed store, durably. Its log must start after 0. */
export function createEmptyQueue(
  files: FileSystem,
  place: QueuesPlace & { readonly workDirectory: string },
  { topic, queueId, endOffset, keepsBatches }: EmptyQueue,
): void {
  assert(endOffset > 0, 'a queue without files ends at 0')
  if (keepsBatches && place.batches) makeDurableDirectory(files, join(place.batches.root, topic))
  const { directory, fileBytes } = locateQueue(files, place, topic, queueId)
  const { start, units } = keepsBatches ? lastBatch(endOffset) : blanks(endOffset, fileBytes)
  const path = segmentPath(directory, start)
  const { workDirectory } = place
  prepareFile(files, {
    path,
    sizeBytes: fileBytes,
    workDirectory,
    preparation: 'sparse',
    durable: true,
  })
  const fd = files.open(path, 'write')
  try {
    writeFully(files, fd, units, { start: 0, lengthBytes: units.length, position: 0 })
    files.sync(fd)
  } finally {
    files.close(fd)
  }
}

/** The beginning of a queue's only file, and that file's byte offset. */
interface Head {
  readonly start: number
  readonly units: Buffer
}

/** Pre-blank units up to the end, as in ConsumeQueue.fillPreBlank. */
function blanks(endOffset: number, fileBytes: number): Head {
  const lastAt = (endOffset - 1) * CONSUME_QUEUE_UNIT_BYTES
  const start = lastAt - (lastAt % fileBytes)
  const units = Buffer.alloc(lastAt + CONSUME_QUEUE_UNIT_BYTES - start)
  writePreBlankUnits(units, 0, units.length / CONSUME_QUEUE_UNIT_BYTES)
  return { start, units }
}

/** One expired batch with the last message. */
function lastBatch(endOffset: number): Head {
  const units = Buffer.alloc(BATCH_QUEUE_UNIT_BYTES)
  const last = { recordBytes: PRE_BLANK_RECORD_BYTES, firstOffset: endOffset - 1, messageCount: 1 }
  writeBatchQueueUnit(units, 0, { ...createBatchQueueUnit(), ...last })
  return { start: 0, units }
}

import { join } from 'node:path'
import { describeError, StoreError } from '../../../engine/base/errors.ts'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { listStoreFiles } from '../../../engine/file/folder-entries.ts'
import { type StoreLayout, segmentPath } from '../../../engine/file/store-layout.ts'
import { isPreBlankUnit } from '../../../engine/format/consume-queue-format.ts'
import type { LogLocation } from '../../../engine/log/log-scanner.ts'
import {
  extendedDirectory,
  findQueueEnd,
  listConsumeQueueFiles,
} from '../../../engine/queue/consume-queue-files.ts'
import { listConsumeQueues } from '../../../engine/queue/consume-queue-store.ts'
import { storeTimestampOf } from '../../../engine/queue/queue-time-search.ts'
import { unitsOf } from '../../../engine/queue/queue-units.ts'
import { foundQueuesPlace } from '../../../engine/queue/queues-place.ts'
import { openQueue, type ReadableQueue } from '../../../engine/queue/readable-queue.ts'
import { compareText } from '../../protocol/message-queue.ts'
import { diskBytesOf } from './disk-bytes.ts'
import type { QueueInspection } from './store-inspection.ts'

const OPEN_FILES_MAX = 8

/** All queues, and the part of the log that they cover. */
export interface QueuesInspection {
  readonly queues: readonly QueueInspection[]
  /** Physical offset after the last record that has a unit. */
  readonly endPhysicalOffset: number
}

/** Inspects all queues of a store. Adds the errors of unreadable ones to `problems`. */
export function inspectQueues(
  files: FileSystem,
  layout: StoreLayout,
  log: LogLocation & { readonly startOffset: number },
  problems: string[],
): QueuesInspection {
  const descriptors = new DescriptorCache(files, { intent: 'read', countMax: OPEN_FILES_MAX })
  const queues: QueueInspection[] = []
  let endPhysicalOffset = 0
  for (const place of listConsumeQueues(files, foundQueuesPlace(files, layout))) {
    try {
      const queue = openQueue(files, { ...place, descriptors })
      const inspected = inspectQueue(files, queue, log)
      endPhysicalOffset = Math.max(
        endPhysicalOffset,
        lastRecordEnd(files, queue, inspected.maxOffset),
      )
      queues.push(inspected)
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      problems.push(describeError(error))
    }
  }
  descriptors.close()
  queues.sort((left, right) => compareText(left.topic, right.topic) || left.queueId - right.queueId)
  return { queues, endPhysicalOffset }
}

function inspectQueue(
  files: FileSystem,
  queue: ReadableQueue,
  log: LogLocation & { readonly startOffset: number },
): QueueInspection {
  const { topic, queueId, location } = queue
  const minOffset = queue.minQueueOffset(log.startOffset)
  const maxOffset = findQueueEnd(files, location)
  const timeOf = (queueOffset: number): number => {
    return maxOffset > minOffset
      ? storeTimestampOf(files, { queue: location, log }, queueOffset)
      : 0
  }
  const starts = listConsumeQueueFiles(files, location)
  const extended = extendedDirectory(location.directory)
  const paths = [
    ...starts.map((start) => segmentPath(location.directory, start)),
    ...listStoreFiles(files, extended).map((name) => join(extended, name)),
  ]
  return {
    topic,
    queueId,
    minOffset,
    maxOffset,
    fileCount: starts.length,
    diskBytes: paths.reduce((sum, path) => sum + diskBytesOf(path), 0),
    firstTimestampMs: timeOf(minOffset),
    lastTimestampMs: timeOf(maxOffset - 1),
  }
}

/** Physical offset after the record of the last unit; 0 without one. */
function lastRecordEnd(files: FileSystem, queue: ReadableQueue, maxOffset: number): number {
  if (maxOffset === 0) return 0
  for (const { unit } of unitsOf(files, queue.location, maxOffset - 1, maxOffset)) {
    return isPreBlankUnit(unit) ? 0 : unit.physicalOffset + unit.recordBytes
  }
  return 0
}

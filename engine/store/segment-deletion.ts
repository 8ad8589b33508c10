import { dirname } from 'node:path'
import { unlessFull } from '../file/disk-reserve.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import type { BuiltCounts } from '../queue/built-counts.ts'
import { locateQueue } from '../queue/consume-queue-files.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import { blockHashesPath } from '../verify/block-hashes.ts'
import { QueueEnds } from './queue-ends.ts'
import { POSITIONS_TOPIC, saveDeletedPositions } from './saved-positions.ts'
import type { StoreConfig } from './store-options.ts'

/** An open store, from any of its threads. */
export interface TrimmedStore {
  readonly files: FileSystem
  readonly layout: StoreLayout
  readonly config: StoreConfig
  readonly counts: BuiltCounts
}

/**
 * Deletes the oldest segment of the log durably. If the next one were gone first, the log would
 * have a gap. Nothing may map the segment any more. Deleting a large file can take more than a
 * tenth of a second.
 * @returns as {@link saveQueueEnds}
 * @throws the operating system's error; the segment may still exist then
 */
export function deleteSegment(
  store: TrimmedStore,
  { startOffset, endOffset }: { readonly startOffset: number; readonly endOffset: number },
): boolean {
  const { files, layout } = store
  const isSaved = saveQueueEnds(store, endOffset)
  const segment = findSegment(files, layout.logFolders, startOffset)
  const queue = locateQueue(files, queuesPlace(store), POSITIONS_TOPIC, 0)
  const log = { directory: layout.logFolders, segmentBytes: endOffset - startOffset }
  // The log has the positions too, so a disk without any reserve left can do without this copy.
  if (files.exists(segment)) {
    unlessFull(() => saveDeletedPositions(store, queue, { ...log, startOffset, endOffset }))
  }
  for (const path of [segment, blockHashesPath(layout, startOffset)]) {
    // An administrator may have deleted it already.
    if (files.exists(path)) files.unlink(path)
  }
  files.syncDirectory(dirname(segment))
  // On a full disk the deletion comes first, because it makes the room.
  return isSaved || saveQueueEnds(store, endOffset)
}

/**
 * Saves the ends of the queues that are empty in a log with this start.
 * @returns false when the disk is full. Then only the queue files have them, until the next call.
 */
export function saveQueueEnds(store: TrimmedStore, logStartOffset: number): boolean {
  const place = { ...queuesPlace(store), workDirectory: store.layout.work }
  return unlessFull(() => new QueueEnds(store.files, place).save(logStartOffset, store.counts))
}

/**
 * Moves the start of the log. The state at the new start, its summary, is durable before that: the
 * ends of the queues and the positions are saved here, with the store's reserve on a full disk.
 * The event loop has saved the ends of the streams before (`stream/stream-ends.ts`).
 */
import { dirname } from 'node:path'
import { unlessFull, withReserve } from '../file/disk-reserve.ts'
import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import type { BuiltCounts } from '../queue/built-counts.ts'
import { locateQueue } from '../queue/consume-queue-files.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import { blockHashesPath } from '../verify/block-hashes.ts'
import { ChangedQueues } from './changed-queues.ts'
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

export class SegmentDeleter {
  readonly #store: TrimmedStore
  readonly #changed: ChangedQueues
  #ends: QueueEnds | undefined

  constructor(store: TrimmedStore) {
    this.#store = store
    this.#changed = new ChangedQueues(store.files, queuesPlace(store), store.counts)
  }

  /**
   * Deletes the oldest segment of the log durably. If the next one were gone first, the log would
   * have a gap. Nothing may map the segment any more. Deleting a large file can take more than a
   * tenth of a second.
   *
   * If even the reserve is gone, only the deletion can end the outage, so it comes first. The
   * flushed queues then have their ends, and the rest of the log has the positions.
   * @returns as {@link saveQueueEnds}
   * @throws the operating system's error; the segment may still exist then
   */
  delete(range: { readonly startOffset: number; readonly endOffset: number }): boolean {
    const { startOffset, endOffset } = range
    const { layout } = this.#store
    const files = withReserve(this.#store.files, layout.work, 'summary')
    const isSaved = this.saveQueueEnds(endOffset, files)
    const segment = findSegment(files, layout.logFolders, startOffset)
    const queue = locateQueue(files, queuesPlace(this.#store), POSITIONS_TOPIC, 0)
    const log = { directory: layout.logFolders, segmentBytes: endOffset - startOffset }
    if (files.exists(segment)) {
      const part = { ...log, startOffset, endOffset }
      unlessFull(() => saveDeletedPositions({ files, layout }, queue, part))
    }
    for (const path of [segment, blockHashesPath(layout, startOffset)]) {
      // An administrator may have deleted it already.
      if (files.exists(path)) files.unlink(path)
    }
    files.syncDirectory(dirname(segment))
    return isSaved || this.saveQueueEnds(endOffset)
  }

  /**
   * Saves where the queues end before this start of the log.
   * @returns false when the disk is full. Then only the queue files have them, until the next call.
   */
  saveQueueEnds(logStartOffset: number, files = this.#store.files): boolean {
    const place = { ...queuesPlace(this.#store), workDirectory: this.#store.layout.work }
    const ends = (this.#ends ??= new QueueEnds(this.#store.files, place))
    ends.update(logStartOffset, this.#changed)
    return unlessFull(() => ends.save(files))
  }
}

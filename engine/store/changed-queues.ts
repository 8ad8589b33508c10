/**
 * Finds the queues that a new start of the log concerns, so that a segment's deletion reads no file
 * of the others. Only the first search lists the folders. Later ones know the oldest record of each
 * queue, and learn from the built counts which queues were written.
 */
import { systemErrorCode } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { unitPhysicalOffset, unitRecordBytes } from '../format/consume-queue-format.ts'
import { type BuiltCounts, keyOf, type QueueKey, queueOf } from '../queue/built-counts.ts'
import {
  type ConsumeQueueLocation,
  findLastRecord,
  findUnit,
  findUnitEnd,
  locateQueue,
  type QueuesPlace,
} from '../queue/consume-queue-files.ts'
import { listConsumeQueues } from '../queue/consume-queue-store.ts'

export interface ChangedQueue extends QueueKey {
  readonly location: ConsumeQueueLocation
  /** Index after the last unit whose record is before the start of the log. */
  readonly deletedEnd: number
}

interface Seen {
  /** See {@link BuiltCounts.versionOf}. */
  readonly version: bigint | undefined
  /** Physical offset of the queue's oldest record in the log; infinite for none. */
  readonly firstOffset: number
}

export class ChangedQueues {
  readonly #files: FileSystem
  readonly #place: QueuesPlace
  readonly #counts: BuiltCounts
  /** By key; undefined until a queue is first read. */
  readonly #seen = new Map<string, Seen | undefined>()
  #isListed = false

  /** @param counts tells which units are complete, since reput may be writing */
  constructor(files: FileSystem, place: QueuesPlace, counts: BuiltCounts) {
    this.#files = files
    this.#place = place
    this.#counts = counts
  }

  /** Visits the queues that were written since the last search, or have lost records. */
  search(logStartOffset: number, visit: (queue: ChangedQueue) => void): void {
    const listed = this.#isListed ? [] : listConsumeQueues(this.#files, this.#place)
    for (const queue of listed) this.#seen.set(keyOf(queue), undefined)
    this.#isListed = true
    for (const key of this.#counts.keys()) if (!this.#seen.has(key)) this.#seen.set(key, undefined)
    for (const [key, seen] of this.#seen) {
      // Before the files are read, so that the next search finds a change in between.
      const version = this.#counts.versionOf(key)
      if (seen !== undefined && seen.version === version && seen.firstOffset >= logStartOffset) {
        continue
      }
      try {
        const firstOffset = this.#read(queueOf(key), logStartOffset, visit)
        // The counts will name an empty queue again if it is written.
        if (version === undefined && !Number.isFinite(firstOffset)) this.#seen.delete(key)
        else this.#seen.set(key, { version, firstOffset })
      } catch (error) {
        // Reput is deleting the topic, or the files are corrupt. Neither may stop retention.
        const code = systemErrorCode(error)
        if (code !== 'ENOENT' && code !== 'STORE_FILE_INVALID') throw error
      }
    }
  }

  /** @returns see {@link Seen.firstOffset} */
  #read(queue: QueueKey, logStartOffset: number, visit: (queue: ChangedQueue) => void): number {
    const files = this.#files
    const location = locateQueue(files, this.#place, queue.topic, queue.queueId)
    const builtEnd = this.#counts.watch(queue, () => findUnitEnd(files, location))()
    const isDeleted = (unit: Buffer) =>
      unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < logStartOffset
    const isEmpty = findLastRecord(files, location, builtEnd) < logStartOffset
    const deletedEnd = isEmpty ? builtEnd : (findUnit(files, location, isDeleted, builtEnd) ?? 0)
    visit({ ...queue, location, deletedEnd })
    return isEmpty ? Number.POSITIVE_INFINITY : findLastRecord(files, location, deletedEnd + 1)
  }
}

/**
 * Where the deleted messages of each queue end. That is the end of the queue while the log has no
 * later one, also after a cut. The log does not tell it then, and queue files may be lost or
 * rebuilt:
 *
 *   <root>/agena/queue-ends.json    [["Orders",0,5,4096,false],…]
 *
 *   topic, queue id, next queue offset, physical offset of the record before, keeps batches
 *
 * The file and the queues are two copies: a start restores either one from the other. Java does not
 * know the file.
 */
import { join } from 'node:path'
import type { FileSystem } from '../file/file-system.ts'
import { listQueueIds, listStoreFiles } from '../file/folder-entries.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import { keyOf, type QueueKey } from '../queue/built-counts.ts'
import {
  findLastRecord,
  findQueueEnd,
  isBatchQueue,
  locateQueue,
  type QueuesPlace,
} from '../queue/consume-queue-files.ts'
import { DeletedTopics } from '../queue/deleted-topics.ts'
import { createEmptyQueue, type EmptyQueue } from '../queue/empty-queue.ts'
import type { ChangedQueue, ChangedQueues } from './changed-queues.ts'

export interface QueueEndsPlace extends QueuesPlace {
  readonly workDirectory: string
}

interface QueueEnd extends EmptyQueue {
  /** Physical offset of its last record; 0 when unknown. */
  readonly lastRecordOffset: number
}

export class QueueEnds {
  readonly #files: FileSystem
  readonly #place: QueueEndsPlace
  readonly #ends = new Map<string, QueueEnd>()
  /** For each row of a deleted topic that is still in the file, the offset of the deletion. */
  #deletionOffsets: number[] = []
  #isChanged = false

  /** Loads the rows, without those of deleted topics. The queues replace a corrupt file. */
  constructor(files: FileSystem, place: QueueEndsPlace) {
    this.#files = files
    this.#place = place
    const rows = loadJson(files, place.workDirectory, 'queue-ends.json', () => undefined) ?? []
    for (const [topic, queueId, endOffset, lastRecordOffset, keepsBatches] of rows) {
      if (endOffset === 0 || lastRecordOffset < 0) continue
      const end = { topic, queueId, endOffset, lastRecordOffset, keepsBatches }
      this.#ends.set(keyOf(end), end)
    }
    this.#forgetDeleted()
  }

  /** Finds where the queues end before `logStartOffset`. Call {@link save} then. */
  update(logStartOffset: number, queues: ChangedQueues): void {
    this.#forgetDeleted()
    queues.search(logStartOffset, (queue) => {
      const end = findEnd(this.#files, queue)
      if (end === undefined) return
      const known = this.#ends.get(keyOf(end))
      const isNewer =
        known === undefined ||
        end.lastRecordOffset > known.lastRecordOffset ||
        end.endOffset > known.endOffset
      if (isNewer) this.#ends.set(keyOf(end), end)
      this.#isChanged ||= isNewer
    })
  }

  /** Replaces the file durably, if that changes it. */
  save(files = this.#files): void {
    if (!this.#isChanged && this.#deletionOffsets.length === 0) return
    saveQueueEnds(files, this.#place.workDirectory, [...this.#ends.values()])
    this.#isChanged = false
    this.#deletionOffsets = []
  }

  /** The queues that have a saved end. */
  get queues(): readonly QueueKey[] {
    return [...this.#ends.values()].map(({ topic, queueId }) => ({ topic, queueId }))
  }

  /** The saved end of a queue, unless its last record is still in the log; otherwise 0. */
  endOf(queue: QueueKey, logStartOffset: number): number {
    const end = this.#ends.get(keyOf(queue))
    return end !== undefined && end.lastRecordOffset < logStartOffset ? end.endOffset : 0
  }

  /** Call it before deletions up to `logStartOffset` are forgotten, or their queues return. */
  dropDeleted(logStartOffset: number): void {
    if (this.#deletionOffsets.some((offset) => offset <= logStartOffset)) this.save()
  }

  /**
   * Creates the queues again whose files end before their saved end, in a closed store.
   * @param scanned the queues to leave alone, because the log tells their offsets
   * @returns their number
   */
  restore(logStartOffset: number, scanned: readonly QueueKey[]): number {
    const files = this.#files
    const built = new Set(scanned.map(keyOf))
    let count = 0
    for (const [key, end] of this.#ends) {
      if (built.has(key) || end.lastRecordOffset >= logStartOffset) continue
      const location = locateQueue(files, this.#place, end.topic, end.queueId)
      if (findQueueEnd(files, location) >= end.endOffset) continue
      // RocketMQ may have deleted the topic since, and written a new one of that name.
      if (findLastRecord(files, location) > end.lastRecordOffset) continue
      const { directory } = location
      for (const name of listStoreFiles(files, directory)) files.unlink(join(directory, name))
      const isPlain = listQueueIds(files, this.#place.root, end.topic).length > 0
      const keepsBatches = isBatchQueue(location) || (end.keepsBatches && !isPlain)
      createEmptyQueue(files, this.#place, { ...end, keepsBatches })
      count += 1
    }
    return count
  }

  #forgetDeleted(): void {
    if (this.#ends.size === 0) return
    const deleted = new DeletedTopics(this.#files, this.#place.workDirectory)
    for (const [key, { topic, lastRecordOffset }] of this.#ends) {
      if (!deleted.has(topic, lastRecordOffset)) continue
      this.#ends.delete(key)
      this.#deletionOffsets.push(deleted.untilOffsetOf(topic))
    }
  }
}

/** Replaces the file durably. */
export function saveQueueEnds(
  files: FileSystem,
  workDirectory: string,
  ends: readonly QueueEnd[],
): void {
  const rows = ends.map((end) => {
    return [end.topic, end.queueId, end.endOffset, end.lastRecordOffset, end.keepsBatches] as const
  })
  saveJson(files, workDirectory, 'queue-ends.json', rows)
}

/** Undefined for a queue without readable units of deleted records. */
function findEnd(files: FileSystem, queue: ChangedQueue): QueueEnd | undefined {
  const { topic, queueId, location, deletedEnd } = queue
  const lastRecordOffset = findLastRecord(files, location, deletedEnd)
  const endOffset = findQueueEnd(files, location, deletedEnd)
  if (lastRecordOffset < 0 || endOffset === 0) return undefined
  return { topic, queueId, endOffset, lastRecordOffset, keepsBatches: isBatchQueue(location) }
}

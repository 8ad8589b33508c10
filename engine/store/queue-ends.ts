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
import { systemErrorCode } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { listQueueIds, listStoreFiles } from '../file/folder-entries.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import { unitPhysicalOffset, unitRecordBytes } from '../format/consume-queue-format.ts'
import type { BuiltCounts, QueueKey } from '../queue/built-counts.ts'
import {
  type ConsumeQueueLocation,
  findLastRecord,
  findQueueEnd,
  findUnit,
  findUnitEnd,
  isBatchQueue,
  locateQueue,
  type QueuesPlace,
} from '../queue/consume-queue-files.ts'
import { listConsumeQueues } from '../queue/consume-queue-store.ts'
import { DeletedTopics } from '../queue/deleted-topics.ts'
import { createEmptyQueue, type EmptyQueue } from '../queue/empty-queue.ts'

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
  readonly #deletionOffsets: number[] = []

  /** Loads the rows, without those of deleted topics. The queues replace a corrupt file. */
  constructor(files: FileSystem, place: QueueEndsPlace) {
    this.#files = files
    this.#place = place
    const rows = loadJson(files, place.workDirectory, 'queue-ends.json', () => undefined)
    if (rows === undefined) return
    const deleted = new DeletedTopics(files, place.workDirectory)
    for (const [topic, queueId, endOffset, lastRecordOffset, keepsBatches] of rows) {
      if (endOffset === 0 || lastRecordOffset < 0) continue
      const end = { topic, queueId, endOffset, lastRecordOffset, keepsBatches }
      const untilOffset = deleted.untilOffsetOf(end.topic)
      if (end.lastRecordOffset < untilOffset) this.#deletionOffsets.push(untilOffset)
      else this.#ends.set(keyOf(end), end)
    }
  }

  /**
   * Saves where the queues end before `logStartOffset`, durably. Writes only if that changes the
   * file.
   * @param counts tells which units are complete, since reput may be writing
   */
  save(logStartOffset: number, counts: BuiltCounts): void {
    let isChanged = this.#deletionOffsets.length > 0
    for (const queue of listConsumeQueues(this.#files, this.#place)) {
      const end = findEnd(this.#files, queue, logStartOffset, counts)
      if (end === undefined) continue
      const known = this.#ends.get(keyOf(end))
      const isNewer =
        known === undefined ||
        end.lastRecordOffset > known.lastRecordOffset ||
        end.endOffset > known.endOffset
      if (isNewer) this.#ends.set(keyOf(end), end)
      isChanged ||= isNewer
    }
    if (isChanged) this.#write()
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
    if (this.#deletionOffsets.some((offset) => offset <= logStartOffset)) this.#write()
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

  #write(): void {
    saveQueueEnds(this.#files, this.#place.workDirectory, [...this.#ends.values()])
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

/** Undefined for a queue without readable units before `logStartOffset`. */
function findEnd(
  files: FileSystem,
  queue: QueueKey & { readonly location: ConsumeQueueLocation },
  logStartOffset: number,
  counts: BuiltCounts,
): QueueEnd | undefined {
  const { topic, queueId, location } = queue
  try {
    const builtEnd = counts.watch(queue, () => findUnitEnd(files, location))()
    const isDeleted = (unit: Buffer) =>
      unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < logStartOffset
    const isEmpty = findLastRecord(files, location, builtEnd) < logStartOffset
    const unitEnd = isEmpty ? builtEnd : (findUnit(files, location, isDeleted, builtEnd) ?? 0)
    const lastRecordOffset = findLastRecord(files, location, unitEnd)
    const endOffset = findQueueEnd(files, location, unitEnd)
    if (lastRecordOffset < 0 || endOffset === 0) return undefined
    return { topic, queueId, endOffset, lastRecordOffset, keepsBatches: isBatchQueue(location) }
  } catch (error) {
    // Reput is deleting the topic, or the files are corrupt. Neither may stop retention.
    const code = systemErrorCode(error)
    if (code === 'ENOENT' || code === 'STORE_FILE_INVALID') return undefined
    throw error
  }
}

function keyOf({ topic, queueId }: QueueKey): string {
  return `${queueId}/${topic}`
}

/**
 * Queues are rebuilt from the converted log, but the old ones know two things that no log does:
 * the ends of queues whose messages have all expired, and which messages were deleted.
 */
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { unitPhysicalOffset } from '../../../engine/format/consume-queue-format.ts'
import { entersConsumeQueue } from '../../../engine/format/sys-flag.ts'
import type { LogScanner } from '../../../engine/log/log-scanner.ts'
import {
  type ConsumeQueueLocation,
  findLastRecord,
  findQueueEnd,
  isBatchQueue,
  listConsumeQueueFiles,
  type QueuesPlace,
} from '../../../engine/queue/consume-queue-files.ts'
import { listConsumeQueues } from '../../../engine/queue/consume-queue-store.ts'
import type { TopicDeletion } from '../../../engine/queue/deleted-topics.ts'
import type { EmptyQueue } from '../../../engine/queue/empty-queue.ts'
import { foundQueuesPlace } from '../../../engine/queue/queues-place.ts'
import { readUnit } from '../../../engine/queue/unit-search.ts'
import { loadCheckpoint, safeTimestampMs } from '../../../engine/store/store-checkpoint.ts'
import type { DLedgerStore } from './dledger-store.ts'

export class SourceQueues {
  readonly place: QueuesPlace
  readonly expired: EmptyQueue[] = []
  /** Physical offset of the newest record in any queue; -1 for none. */
  readonly newestOffset: number = -1
  /** Physical offset of each topic's oldest unit. */
  readonly #oldestOffsets = new Map<string, number>()
  /** Messages stored up to this time had their units on the disk. */
  readonly #builtUntilMs: number
  /** The end of each topic's deleted messages in the new log. */
  readonly #deletedUntil = new Map<string, number>()

  /** @throws {StoreError} `STORE_FILE_INVALID` */
  constructor({ files, layout, listing }: DLedgerStore) {
    this.place = foundQueuesPlace(files, layout)
    for (const { topic, queueId, location } of listConsumeQueues(files, this.place)) {
      const lastOffset = findLastRecord(files, location)
      if (lastOffset < 0) continue
      if (lastOffset < (listing.startOffsets[0] ?? 0)) {
        const endOffset = findQueueEnd(files, location)
        this.expired.push({ topic, queueId, endOffset, keepsBatches: isBatchQueue(location) })
      }
      this.newestOffset = Math.max(this.newestOffset, lastOffset)
      const known = this.#oldestOffsets.get(topic) ?? lastOffset
      this.#oldestOffsets.set(topic, Math.min(known, firstRecordOf(files, location)))
    }
    const checkpoint = loadCheckpoint(files, layout)
    const builtUntilMs = files.exists(layout.abort)
      ? safeTimestampMs(checkpoint, { index: false })
      : checkpoint.consumeQueueTimestampMs
    // Without any queue, somebody removed them all to have them rebuilt.
    this.#builtUntilMs = this.newestOffset < 0 ? 0 : builtUntilMs
  }

  get deletions(): TopicDeletion[] {
    return [...this.#deletedUntil].map(([topic, untilOffset]) => ({ topic, untilOffset }))
  }

  /**
   * A record that once had a unit, and is older than all units of its topic, was deleted with it.
   * @param endOffset of the record in the new log
   */
  noteRecord({ buffer, view }: LogScanner, endOffset: number): void {
    if (view.storeTimestampMs > this.#builtUntilMs || !entersConsumeQueue(view.sysFlag)) return
    const topic = buffer.toString('utf8', view.topicStart, view.topicEnd)
    const oldest = this.#oldestOffsets.get(topic) ?? Number.POSITIVE_INFINITY
    if (view.physicalOffset < oldest) this.#deletedUntil.set(topic, endOffset)
  }
}

function firstRecordOf(files: FileSystem, location: ConsumeQueueLocation): number {
  const [start = 0] = listConsumeQueueFiles(files, location)
  const fd = files.open(segmentPath(location.directory, start), 'read')
  try {
    return unitPhysicalOffset(readUnit(files, fd, 0), 0)
  } finally {
    files.close(fd)
  }
}

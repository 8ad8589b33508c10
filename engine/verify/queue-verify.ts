/** Compares the consume queues with the log: each record must have its unit at its queue offset. */
import { join } from 'node:path'
import { systemErrorCode } from '../base/errors.ts'
import { DescriptorCache } from '../file/descriptor-cache.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  isPreBlankUnit,
  readConsumeQueueUnit,
  unitPhysicalOffset,
  unitRecordBytes,
} from '../format/consume-queue-format.ts'
import { messageCountOf } from '../format/inner-batch.ts'
import { entersConsumeQueue } from '../format/sys-flag.ts'
import type { LogScanner } from '../log/log-scanner.ts'
import {
  consumeQueueDirectory,
  findLastRecord,
  findUnit,
  isBatchQueue,
  listConsumeQueueFiles,
  locateQueue,
  type QueuesPlace,
} from '../queue/consume-queue-files.ts'
import type { DeletedTopics } from '../queue/deleted-topics.ts'
import { BatchQueueVerifier } from './batch-verify.ts'

/** A record whose unit is missing or refers to another place. */
export interface QueueDamage {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
  /** The queue's actual content. */
  readonly found: string
  /** The queue has the record at another offset, so the one in the record is corrupt. */
  readonly isOfRecord?: true
}

/** The records of one queue in a segment, compared with their units. */
export interface QueueVerification {
  readonly topic: string
  readonly queueId: number
  /**
   * Whether the segment contains the queue's offset 0. The queue was then new or restarted, and
   * older records have no units.
   */
  isBegun: boolean
  /** Number of messages whose unit was found. */
  messageCount: number
  damageCount: number
  /** The first hundred at most. */
  damages: QueueDamage[]
}

/** Number of units to read at once for each queue. */
const PAGE_UNITS = 200
const PAGE_BYTES = PAGE_UNITS * CONSUME_QUEUE_UNIT_BYTES
const OPEN_FILES_MAX = 500
const DAMAGES_MAX = 100

interface Page {
  readonly bytes: Buffer
  /** Queue offset of the first unit; -1 before the first read. */
  firstOffset: number
}

export class QueueVerifier {
  readonly #files: FileSystem
  readonly #place: QueuesPlace
  readonly #deletions: DeletedTopics
  readonly #root: string
  readonly #fileBytes: number
  /**
   * Verifiers of queues that store batches whole; undefined for other queues. By topic and queue
   * id.
   */
  readonly #batches = new Map<string, BatchQueueVerifier | undefined>()
  readonly #descriptors: DescriptorCache
  readonly #pages = new Map<string, Page>()
  readonly #queues = new Map<string, QueueVerification>()
  readonly #deletedTopics = new Map<string, boolean>()
  readonly #unit = createConsumeQueueUnit()

  constructor(files: FileSystem, place: QueuesPlace, deletions: DeletedTopics) {
    this.#deletions = deletions
    this.#files = files
    this.#place = place
    this.#root = place.root
    this.#fileBytes = place.fileBytes
    this.#descriptors = new DescriptorCache(files, { intent: 'read', countMax: OPEN_FILES_MAX })
  }

  /** Results so far. */
  get queues(): QueueVerification[] {
    return [...this.#queues.values()]
  }

  /** Checks the unit of the scanner's current record. Records must come in order. */
  check(scanner: LogScanner): void {
    const { view, buffer } = scanner
    if (!entersConsumeQueue(view.sysFlag)) return
    const topic = buffer.toString('utf8', view.topicStart, view.topicEnd)
    if (this.#isDeleted(topic)) return
    const { queueId, queueOffset, physicalOffset, totalBytes } = view
    const queue = this.#queue(topic, queueId)
    if (queueOffset === 0) {
      queue.isBegun = true
      queue.messageCount = 0
      queue.damageCount = 0
      queue.damages = []
    }
    const batches = this.#batchesOf(topic, queueId)
    const found =
      batches === undefined
        ? this.#find(topic, queueId, queueOffset, physicalOffset, totalBytes)
        : batches.find(scanner)
    if (found === 'deleted') return
    if (found === undefined) {
      queue.messageCount += batches === undefined ? 1 : messageCountOf(buffer, view)
      return
    }
    if (this.#deletions.has(topic, physicalOffset)) return
    queue.damageCount += 1
    if (queue.damages.length === DAMAGES_MAX) return
    const damage = { topic, queueId, queueOffset, physicalOffset, found }
    const isOfRecord = batches === undefined && this.#isElsewhere(damage)
    queue.damages.push(isOfRecord ? { ...damage, isOfRecord } : damage)
  }

  close(): void {
    this.#descriptors.close()
  }

  #queue(topic: string, queueId: number): QueueVerification {
    const key = `${topic}/${queueId}`
    let queue = this.#queues.get(key)
    if (queue === undefined) {
      queue = { topic, queueId, isBegun: false, messageCount: 0, damageCount: 0, damages: [] }
      this.#queues.set(key, queue)
    }
    return queue
  }

  #batchesOf(topic: string, queueId: number): BatchQueueVerifier | undefined {
    const key = `${topic}/${queueId}`
    if (this.#batches.has(key)) return this.#batches.get(key)
    const location = locateQueue(this.#files, this.#place, topic, queueId)
    const batches = isBatchQueue(location)
      ? new BatchQueueVerifier(this.#files, location)
      : undefined
    this.#batches.set(key, batches)
    return batches
  }

  /**
   * @returns undefined when the unit is right; `deleted` for a record before the restart of its
   * queue; otherwise what was found
   */
  #find(
    topic: string,
    queueId: number,
    queueOffset: number,
    physicalOffset: number,
    recordBytes: number,
  ): string | undefined {
    const page = this.#pageOf(topic, queueId, queueOffset)
    if (page === undefined) {
      return this.#isBeforeFirstFile(topic, queueId, queueOffset) ? 'deleted' : 'no file'
    }
    const unit = this.#unit
    readConsumeQueueUnit(
      page.bytes,
      (queueOffset - page.firstOffset) * CONSUME_QUEUE_UNIT_BYTES,
      unit,
    )
    if (unit.recordBytes === 0) return 'no unit'
    // The queue was deleted and continued after this record.
    if (isPreBlankUnit(unit)) return 'deleted'
    if (unit.physicalOffset === physicalOffset && unit.recordBytes === recordBytes) return undefined
    return `a unit of ${unit.recordBytes} bytes at ${unit.physicalOffset}`
  }

  /** Whether the queue has a unit for a record, in the order of the log, at another offset. */
  #isElsewhere({ topic, queueId, queueOffset, physicalOffset }: QueueDamage): boolean {
    const files = this.#files
    const location = locateQueue(files, this.#place, topic, queueId)
    const isUpTo = (unit: Buffer) =>
      unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) <= physicalOffset
    try {
      const end = findUnit(files, location, isUpTo) ?? 0
      return end - 1 !== queueOffset && findLastRecord(files, location, end) === physicalOffset
    } catch (error) {
      // The queue is corrupt then.
      if (systemErrorCode(error) === 'STORE_FILE_INVALID') return false
      throw error
    }
  }

  /** Whether the queue was deleted and continued in a later file. */
  #isBeforeFirstFile(topic: string, queueId: number, queueOffset: number): boolean {
    const directory = consumeQueueDirectory(this.#root, topic, queueId)
    const location = { directory, fileBytes: this.#fileBytes }
    const [first] = listConsumeQueueFiles(this.#files, location)
    return first !== undefined && queueOffset * CONSUME_QUEUE_UNIT_BYTES < first
  }

  /** Whether a topic was deleted. Its queues are gone, its records stay. */
  #isDeleted(topic: string): boolean {
    let isDeleted = this.#deletedTopics.get(topic)
    if (isDeleted === undefined) {
      const roots = [this.#root, ...(this.#place.batches ? [this.#place.batches.root] : [])]
      isDeleted = !roots.some((root) => this.#files.exists(join(root, topic)))
      this.#deletedTopics.set(topic, isDeleted)
    }
    return isDeleted
  }

  #pageOf(topic: string, queueId: number, queueOffset: number): Page | undefined {
    const directory = consumeQueueDirectory(this.#root, topic, queueId)
    let page = this.#pages.get(directory)
    if (page === undefined) {
      page = { bytes: Buffer.alloc(PAGE_BYTES), firstOffset: -1 }
      this.#pages.set(directory, page)
    }
    const firstOffset = queueOffset - (queueOffset % PAGE_UNITS)
    if (page.firstOffset === firstOffset) return page
    const at = firstOffset * CONSUME_QUEUE_UNIT_BYTES
    page.bytes.fill(0)
    page.firstOffset = -1
    let isAnyThere = false
    // A page may extend into the next file.
    for (let done = 0; done < PAGE_BYTES;) {
      const position = (at + done) % this.#fileBytes
      const lengthBytes = Math.min(PAGE_BYTES - done, this.#fileBytes - position)
      const fd = this.#descriptors.get(segmentPath(directory, at + done - position))
      if (fd !== undefined) {
        isAnyThere = true
        readFully(this.#files, fd, page.bytes, { start: done, lengthBytes, position })
      }
      done += lengthBytes
    }
    if (!isAnyThere) return undefined
    page.firstOffset = firstOffset
    return page
  }
}

/** Combines the results of all segments, which must be in order. */
export function mergeQueues(
  bySegment: readonly (readonly QueueVerification[])[],
): QueueVerification[] {
  const merged = new Map<string, QueueVerification>()
  for (const queue of bySegment.flat()) {
    const key = `${queue.topic}/${queue.queueId}`
    const before = queue.isBegun ? undefined : merged.get(key)
    if (before === undefined) {
      merged.set(key, { ...queue, damages: [...queue.damages] })
      continue
    }
    before.messageCount += queue.messageCount
    before.damageCount += queue.damageCount
    before.damages.push(...queue.damages.slice(0, DAMAGES_MAX - before.damages.length))
  }
  return [...merged.values()]
}

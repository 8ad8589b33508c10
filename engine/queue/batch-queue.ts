import type { DescriptorCache } from '../file/descriptor-cache.ts'
import type { FileSystem } from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import { BATCH_QUEUE_UNIT_BYTES, type BatchQueueUnit } from '../format/batch-queue-format.ts'
import { findBatch } from './batch-search.ts'
import { type ConsumeQueueLocation, readBatch } from './consume-queue-files.ts'

/** Index of a unit in its queue, and the queue offset of its first message. */
export interface BatchPlace {
  readonly unitIndex: number
  readonly queueOffset: number
}

/** Reads a queue that stores batches whole. */
export class BatchQueue {
  readonly topic: string
  /** UTF-8, as a record holds it. */
  readonly topicBytes: Buffer
  readonly queueId: number
  readonly location: ConsumeQueueLocation
  /** Its complete units; ask before they are read. Undefined outside of an open store. */
  builtCount: () => number | undefined = () => undefined
  /** Position of the last read. A reader that continues there need not search the whole queue. */
  lastRead: BatchPlace = { unitIndex: 0, queueOffset: Number.POSITIVE_INFINITY }
  readonly #files: FileSystem
  readonly #descriptors: DescriptorCache
  #oldest: BatchPlace = { unitIndex: 0, queueOffset: 0 }
  /** Start of the log for which `#oldest` is valid; -1 for none. */
  #oldestLogStart = -1

  constructor(
    files: FileSystem,
    queue: {
      readonly topic: string
      readonly queueId: number
      readonly location: ConsumeQueueLocation
      readonly descriptors: DescriptorCache
    },
  ) {
    this.#files = files
    this.topic = queue.topic
    this.topicBytes = Buffer.from(queue.topic)
    this.queueId = queue.queueId
    this.location = queue.location
    this.#descriptors = queue.descriptors
  }

  /** Queue offset of the oldest message in the log; 0 for a queue without files. */
  minQueueOffset(logStartOffset: number): number {
    return this.oldest(logStartOffset).queueOffset
  }

  /**
   * The oldest unit whose record is still in the log. Without one, the position of the next unit.
   */
  oldest(logStartOffset: number): BatchPlace {
    return this.#oldestIn(this.#files, logStartOffset)
  }

  /** {@link minQueueOffset}, through another view of the same files. */
  minOffsetIn(files: FileSystem, logStartOffset: number): number {
    return this.#oldestIn(files, logStartOffset).queueOffset
  }

  #oldestIn(files: FileSystem, logStartOffset: number): BatchPlace {
    if (this.#oldestLogStart !== logStartOffset) {
      const found = this.#findFrom(files, logStartOffset)
      if (found === undefined) return { unitIndex: 0, queueOffset: 0 }
      this.#oldest = found
      this.#oldestLogStart = logStartOffset
    }
    return this.#oldest
  }

  /**
   * Reads up to `count` units from `unitIndex` on into `target`, all from one file, without waiting
   * for the disk.
   * @returns the number of complete units; 0 when the file does not exist (yet); -1 when they are
   * not in memory
   */
  readUnits(unitIndex: number, target: Buffer, count: number): number {
    const { path, position, lengthBytes } = this.fileRange(unitIndex, count)
    const fd = this.#descriptors.get(path)
    if (fd === undefined) return 0
    const read = this.#files.readCached(fd, target, 0, lengthBytes, position)
    // The page with the start of a unit may be in memory when the next page is not.
    return read < BATCH_QUEUE_UNIT_BYTES ? -1 : Math.floor(read / BATCH_QUEUE_UNIT_BYTES)
  }

  /** The file and range that {@link readUnits} reads, for warming it first. */
  fileRange(
    unitIndex: number,
    count: number,
  ): { path: string; position: number; lengthBytes: number } {
    const { directory, fileBytes } = this.location
    const at = unitIndex * BATCH_QUEUE_UNIT_BYTES
    const position = at % fileBytes
    const lengthBytes = Math.min(count * BATCH_QUEUE_UNIT_BYTES, fileBytes - position)
    return { path: segmentPath(directory, at - position), position, lengthBytes }
  }

  /** Queue offset of the oldest unit in the files; undefined without files. */
  firstQueueOffset(): number | undefined {
    return this.findByPhysicalOffset(0)
  }

  /**
   * Queue offset of the first unit whose record starts at or after `physicalOffset`; undefined for
   * a queue without files.
   */
  findByPhysicalOffset(physicalOffset: number): number | undefined {
    return this.searchIn(this.#files, physicalOffset)
  }

  /** Whether {@link minQueueOffset} needs no search. */
  knowsMinOffset(logStartOffset: number): boolean {
    return this.#oldestLogStart === logStartOffset || this.builtCount() === 0
  }

  /** {@link findByPhysicalOffset}, through another view of the same files. */
  searchIn(files: FileSystem, physicalOffset: number): number | undefined {
    return this.#findFrom(files, physicalOffset)?.queueOffset
  }

  #findFrom(files: FileSystem, physicalOffset: number): BatchPlace | undefined {
    const unitEnd = this.builtCount() ?? Number.POSITIVE_INFINITY
    if (unitEnd === 0) return undefined
    const isBefore = (unit: BatchQueueUnit) => unit.physicalOffset < physicalOffset
    const unitIndex = findBatch(files, this.location, isBefore, unitEnd)
    if (unitIndex === undefined) return undefined
    const unit = unitIndex < unitEnd ? readBatch(files, this.location, unitIndex) : undefined
    if (unit !== undefined) return { unitIndex, queueOffset: unit.firstOffset }
    const last = readBatch(files, this.location, unitIndex - 1)
    return { unitIndex, queueOffset: last === undefined ? 0 : last.firstOffset + last.messageCount }
  }
}

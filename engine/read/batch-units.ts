import type { ColdRange } from '../file/cold-range.ts'
import {
  BATCH_QUEUE_UNIT_BYTES,
  type BatchQueueUnit,
  createBatchQueueUnit,
  readBatchQueueUnit,
} from '../format/batch-queue-format.ts'
import type { ConsumeQueueUnit } from '../format/consume-queue-format.ts'
import type { BatchPlace, BatchQueue } from '../queue/batch-queue.ts'

const COLD = -1

/**
 * Finds units in queues that store batches whole. Only a unit knows its messages, so a queue offset
 * needs a binary search. Units that reput is still writing count as missing.
 */
export class BatchUnits {
  /** The range to warm when {@link read} returned -1. */
  coldRange: ColdRange = { path: '', position: 0, lengthBytes: 0 }
  readonly #reputOffset: () => number
  readonly #countMax: number
  readonly #unit = createBatchQueueUnit()
  readonly #page: Buffer
  /** The reput offset at the start of the present read. */
  #builtOffset = 0

  /** @param countMax maximum number of units per read */
  constructor(countMax: number, reputOffset: () => number) {
    this.#countMax = countMax
    this.#reputOffset = reputOffset
    this.#page = Buffer.alloc(countMax * BATCH_QUEUE_UNIT_BYTES)
  }

  /**
   * Finds up to `count` units without waiting for the disk, starting with the one that contains
   * `queueOffset`.
   * @param oldest the first unit of the queue
   * @returns the number of units; -1 when they are not in memory
   */
  read(queue: BatchQueue, queueOffset: number, count: number, oldest: BatchPlace): number {
    this.#builtOffset = this.#reputOffset()
    const unitEnd = queue.builtCount() ?? 0
    const unitIndex = this.#search(queue, queueOffset, oldest, unitEnd)
    if (unitIndex < 0) return COLD
    const wanted = Math.min(count, this.#countMax, unitEnd - unitIndex)
    if (wanted <= 0) return 0
    const read = queue.readUnits(unitIndex, this.#page, wanted)
    if (read < 0) return this.#missed(queue, unitIndex, wanted)
    let found = 0
    while (found < read && this.#isBuilt(found)) found += 1
    if (found > 0) queue.lastRead = { unitIndex, queueOffset: this.at(0).firstOffset }
    return found
  }

  /** Copies a unit of the last read to `unit`. */
  get(index: number, unit: ConsumeQueueUnit): void {
    const batch = this.at(index)
    unit.physicalOffset = batch.physicalOffset
    unit.recordBytes = batch.recordBytes
    unit.tagsCode = batch.tagsCode
    unit.tagsCodeHigh = batch.tagsCodeHigh
    unit.tagsCodeLow = batch.tagsCodeLow
  }

  /** A unit of the last read. Valid until the next call. */
  at(index: number): BatchQueueUnit {
    readBatchQueueUnit(this.#page, index * BATCH_QUEUE_UNIT_BYTES, this.#unit)
    return this.#unit
  }

  /**
   * Index of the unit that contains `queueOffset`, or of the first after it; -1 when it is not in
   * memory.
   */
  #search(queue: BatchQueue, queueOffset: number, oldest: BatchPlace, unitEnd: number): number {
    const { lastRead } = queue
    const isBehind =
      lastRead.queueOffset <= queueOffset && lastRead.queueOffset >= oldest.queueOffset
    const from = isBehind ? lastRead : oldest
    // Each unit contains at least one message, so there are no more units than messages in between.
    let low = from.unitIndex
    let high = Math.min(unitEnd, low + Math.max(0, queueOffset - from.queueOffset) + 1)
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      const read = queue.readUnits(middle, this.#page, 1)
      if (read < 0) return this.#missedSearch(queue, middle, { low, high })
      const unit = read > 0 && this.#isBuilt(0) ? this.#unit : undefined
      const isBefore = unit !== undefined && unit.firstOffset + unit.messageCount <= queueOffset
      if (isBefore) low = middle + 1
      else high = middle
    }
    return low
  }

  /**
   * Requests everything that the search may still read in this file. Otherwise each of its steps
   * would wait for the disk.
   */
  #missedSearch(
    queue: BatchQueue,
    unitIndex: number,
    { low, high }: { readonly low: number; readonly high: number },
  ): number {
    const unitsInFile = queue.location.fileBytes / BATCH_QUEUE_UNIT_BYTES
    const from = Math.max(low, unitIndex - (unitIndex % unitsInFile))
    return this.#missed(queue, from, high - from)
  }

  #missed(queue: BatchQueue, unitIndex: number, count: number): number {
    this.coldRange = queue.fileRange(unitIndex, count)
    return COLD
  }

  #isBuilt(index: number): boolean {
    const { recordBytes, physicalOffset } = this.at(index)
    return recordBytes > 0 && physicalOffset + recordBytes <= this.#builtOffset
  }
}

import type { FileSystem } from '../file/file-system.ts'
import { createBatchQueueUnit, writeBatchQueueUnit } from '../format/batch-queue-format.ts'
import { type ConsumeQueueLocation, findQueueEnd } from './consume-queue-files.ts'
import type { UnitWriter } from './unit-writer.ts'

/** Writes the units of a queue that stores batches whole, see {@link UnitWriter}. */
export class BatchQueueWriter {
  readonly topic: string
  readonly queueId: number
  readonly units: UnitWriter
  readonly #unit = createBatchQueueUnit()
  #nextQueueOffset: number

  constructor(
    files: FileSystem,
    units: UnitWriter,
    queue: {
      readonly topic: string
      readonly queueId: number
      readonly location: ConsumeQueueLocation
    },
  ) {
    this.units = units
    this.topic = queue.topic
    this.queueId = queue.queueId
    this.#nextQueueOffset = findQueueEnd(files, queue.location)
  }

  /**
   * Stages the unit of a record, unless the queue has it already. Messages that the log no longer
   * contains get no unit.
   */
  put(
    queueOffset: number,
    physicalOffset: number,
    recordBytes: number,
    tagsCode: number,
    storeTimestampMs: number,
    messageCount: number,
  ): void {
    if (queueOffset < this.#nextQueueOffset) return
    const unit = this.#unit
    unit.physicalOffset = physicalOffset
    unit.recordBytes = recordBytes
    unit.tagsCode = tagsCode
    unit.storeTimestampMs = storeTimestampMs
    unit.firstOffset = queueOffset
    unit.messageCount = messageCount
    const at = this.units.place(this.units.unitEnd)
    writeBatchQueueUnit(this.units.target, at, unit)
    this.#nextQueueOffset = queueOffset + messageCount
  }
}

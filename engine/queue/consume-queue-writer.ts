import {
  CONSUME_QUEUE_UNIT_BYTES,
  writeConsumeQueueUnit,
  writePreBlankUnits,
} from '../format/consume-queue-format.ts'
import type { ConsumeQueueLocation } from './consume-queue-files.ts'
import type { UnitWriter } from './unit-writer.ts'

/** Writes the units of one queue, see {@link UnitWriter}. */
export class ConsumeQueueWriter {
  readonly topic: string
  readonly queueId: number
  readonly #location: ConsumeQueueLocation
  readonly units: UnitWriter
  #nextQueueOffset: number

  constructor(
    units: UnitWriter,
    queue: {
      readonly topic: string
      readonly queueId: number
      readonly location: ConsumeQueueLocation
    },
  ) {
    this.units = units
    this.#location = queue.location
    this.topic = queue.topic
    this.queueId = queue.queueId
    this.#nextQueueOffset = units.unitEnd
  }

  /** Queue offset after the newest unit. */
  get nextQueueOffset(): number {
    return this.#nextQueueOffset
  }

  /**
   * Stages the unit of a record, unless the queue has it already: after a crash, the log is read
   * again from an earlier point.
   */
  put(queueOffset: number, physicalOffset: number, recordBytes: number, tagsCode: number): void {
    if (queueOffset < this.#nextQueueOffset) return
    if (queueOffset > this.#nextQueueOffset) this.#skipTo(queueOffset)
    const { units } = this
    const at = units.place(queueOffset)
    writeConsumeQueueUnit(units.target, at, physicalOffset, recordBytes, tagsCode)
    this.#nextQueueOffset = queueOffset + 1
  }

  /** Stages finished units that follow the newest one. */
  putUnits(units: Buffer): void {
    for (let at = 0; at < units.length;) {
      const count = this.units.stageSome(this.#nextQueueOffset, units, at)
      this.#nextQueueOffset += count
      at += count * CONSUME_QUEUE_UNIT_BYTES
    }
  }

  /**
   * Fills the file with pre-blank units up to `queueOffset`, as ConsumeQueue.fillPreBlank does,
   * because the log no longer contains the messages before it.
   */
  #skipTo(queueOffset: number): void {
    this.units.writeStaged()
    const end = queueOffset * CONSUME_QUEUE_UNIT_BYTES
    const fileStart = end - (end % this.#location.fileBytes)
    const from = Math.max(fileStart, this.#nextQueueOffset * CONSUME_QUEUE_UNIT_BYTES)
    const blanks = Buffer.alloc(end - from)
    writePreBlankUnits(blanks, 0, blanks.length / CONSUME_QUEUE_UNIT_BYTES)
    if (blanks.length > 0) this.units.write(blanks, 0, blanks.length, from)
    this.#nextQueueOffset = queueOffset
  }
}

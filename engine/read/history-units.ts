/** Units that have left the local queue files, together with their segments. */
import {
  BATCH_QUEUE_UNIT_BYTES,
  type BatchQueueUnit,
  createBatchQueueUnit,
  readBatchQueueUnit,
} from '../format/batch-queue-format.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  type ConsumeQueueUnit,
  readConsumeQueueUnit,
} from '../format/consume-queue-format.ts'
import type { QueueKey } from '../queue/built-counts.ts'
import type { Missing } from './log-span.ts'

/** Consecutive units, as in the queue's files. */
export interface HistoryPage {
  /** Queue offsets. */
  readonly firstOffset: number
  readonly endOffset: number
  readonly keepsBatches: boolean
  readonly bytes: Buffer
}

/** The part of a source's queues that never waits. */
export interface ResidentHistory {
  /** Offset of the oldest message that it has of a queue; infinite for none. */
  minOffsetOf(queue: QueueKey): number
  /** Whether an offset lies in a segment whose loss is accepted. Its units are blank. */
  isLost(physicalOffset: number): boolean
  /** The page with a message, if that is in memory. Otherwise its load is noted. */
  pageOf(queue: QueueKey, queueOffset: number, missing: Missing): HistoryPage | undefined
}

/** The units of a page, from the one with a message on. */
export class HistoryUnits {
  readonly count: number
  readonly #page: HistoryPage
  readonly #unitBytes: number
  readonly #unit = createBatchQueueUnit()
  #firstIndex = 0

  constructor(page: HistoryPage, queueOffset: number) {
    this.#page = page
    this.#unitBytes = page.keepsBatches ? BATCH_QUEUE_UNIT_BYTES : CONSUME_QUEUE_UNIT_BYTES
    const unitCount = page.bytes.length / this.#unitBytes
    let [low, high] = [0, unitCount]
    while (low < high) {
      const middle = (low + high) >>> 1
      const { firstOffset, messageCount } = this.at(middle)
      if (firstOffset + messageCount <= queueOffset) low = middle + 1
      else high = middle
    }
    this.#firstIndex = low
    this.count = unitCount - low
  }

  get(index: number, unit: ConsumeQueueUnit): void {
    readConsumeQueueUnit(this.#page.bytes, (this.#firstIndex + index) * this.#unitBytes, unit)
  }

  /** The messages of a unit. Valid until the next call. */
  at(index: number): Pick<BatchQueueUnit, 'firstOffset' | 'messageCount'> {
    const { bytes, firstOffset, keepsBatches } = this.#page
    const unit = this.#unit
    if (keepsBatches) readBatchQueueUnit(bytes, (this.#firstIndex + index) * this.#unitBytes, unit)
    else {
      unit.firstOffset = firstOffset + this.#firstIndex + index
      unit.messageCount = 1
    }
    return unit
  }
}

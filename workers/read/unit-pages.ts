/** Reads the units that reput has built, a page at a time. */
import {
  type ConsumeQueueUnit,
  createConsumeQueueUnit,
} from '../../engine/format/consume-queue-format.ts'
import { BatchQueue } from '../../engine/queue/batch-queue.ts'
import type { ConsumeQueue } from '../../engine/queue/consume-queue.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import { BatchUnits } from '../../engine/read/batch-units.ts'
import { BuiltUnits } from '../../engine/read/built-units.ts'
import type { HistoryUnits } from '../../engine/read/history-units.ts'
import type { Missing } from '../../engine/read/log-span.ts'
import type { StoreReader } from './store-reader.ts'

interface BuiltStore {
  readonly reads: StoreReader
  readonly reputOffset: number
}

const PAGE_UNITS = 256

/** Consecutive units of a plain queue. */
export class UnitPage {
  readonly #store: BuiltStore
  readonly #queue: () => ConsumeQueue
  readonly #units: BuiltUnits
  /** Stands in for the built units. */
  #history: HistoryUnits | undefined
  #firstOffset = 0
  #count = 0

  constructor(store: BuiltStore, queue: () => ConsumeQueue) {
    this.#queue = queue
    this.#store = store
    this.#units = new BuiltUnits(PAGE_UNITS, () => store.reputOffset)
  }

  /** Replaces the page, as a part of a read's step. It is empty if the first unit is not built. */
  fill(queueOffset: number, missing: Missing): void {
    const queue = this.#queue()
    this.#firstOffset = queueOffset
    // The read may throw.
    this.#count = 0
    this.#history = undefined
    const reader = this.#store.reads
    if (reader.isInHistory(queue, queueOffset)) {
      this.#history = reader.historyUnitsIn(missing, queue, queueOffset)
      this.#count = this.#history?.count ?? 0
      return
    }
    const count = this.#units.read(queue, queueOffset, PAGE_UNITS)
    if (count < 0) missing.files.push(this.#units.range(queue, queueOffset, PAGE_UNITS))
    else this.#count = count
  }

  /** Copies a unit to `unit`. @returns false when the page does not have it */
  get(queueOffset: number, unit: ConsumeQueueUnit): boolean {
    const index = queueOffset - this.#firstOffset
    if (index < 0 || index >= this.#count) return false
    const units = this.#history ?? this.#units
    units.get(index, unit)
    return true
  }
}

export interface QueueUnit extends ConsumeQueueUnit {
  /** Of its first message. */
  readonly queueOffset: number
}

/**
 * The built units of the messages in `[fromOffset, endOffset)`. The unit of a batch may begin
 * before that.
 */
export async function readUnits(
  store: BuiltStore,
  queue: ReadableQueue,
  fromOffset: number,
  endOffset: number,
): Promise<QueueUnit[]> {
  const reader = store.reads
  const next = queue instanceof BatchQueue ? batchPages(store, queue) : plainPages(store, queue)
  const found: QueueUnit[] = []
  for (let offset = fromOffset; offset < endOffset;) {
    const units: QueueUnit[] = []
    const pageOffset = offset
    offset = await reader.run((missing) => next(pageOffset, units, missing))
    if (units.length === 0) break
    found.push(...units.filter(({ queueOffset }) => queueOffset < endOffset))
  }
  return found
}

/** Adds the units of a page, unless it is missing. @returns the queue offset after them */
type Pages = (queueOffset: number, units: QueueUnit[], missing: Missing) => number

function plainPages(store: BuiltStore, queue: ConsumeQueue): Pages {
  const page = new UnitPage(store, () => queue)
  const unit = createConsumeQueueUnit()
  return (first, units, missing) => {
    page.fill(first, missing)
    let queueOffset = first
    for (; page.get(queueOffset, unit); queueOffset += 1) units.push({ ...unit, queueOffset })
    return queueOffset
  }
}

function batchPages(store: BuiltStore, queue: BatchQueue): Pages {
  const reader = store.reads
  const built = new BatchUnits(PAGE_UNITS, () => store.reputOffset)
  const read = (first: number, missing: Missing) => {
    if (reader.isInHistory(queue, first)) {
      const history = reader.historyUnitsIn(missing, queue, first)
      return { page: history ?? built, count: history?.count ?? 0 }
    }
    const count = built.read(queue, first, PAGE_UNITS, queue.oldest(reader.unitsOffset))
    if (count < 0) missing.files.push(built.coldRange)
    return { page: built, count }
  }
  const unit = createConsumeQueueUnit()
  return (first, units, missing) => {
    const { page, count } = read(first, missing)
    let endOffset = first
    for (let index = 0; index < count; index += 1) {
      page.get(index, unit)
      const { firstOffset, messageCount } = page.at(index)
      units.push({ ...unit, queueOffset: firstOffset })
      endOffset = firstOffset + messageCount
    }
    return endOffset
  }
}

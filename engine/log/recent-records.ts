/**
 * Number of records to remember for each queue. When more arrive in one tick, readers get the first
 * ones after reput has built their units.
 */
const KEPT_MAX = 16

/** Fields of a record, in this order: queue offset, physical offset, length. */
const FIELDS = 3

/** Remembers where a queue's newest records are, for the readers that keep up with it. */
export class RecentRecords {
  /** Each record is stored in the slot of its queue offset. */
  readonly #records = new Float64Array(FIELDS * KEPT_MAX).fill(-1)

  put(queueOffset: number, physicalOffset: number, recordBytes: number): void {
    const at = slotOf(queueOffset)
    this.#records[at] = queueOffset
    this.#records[at + 1] = physicalOffset
    this.#records[at + 2] = recordBytes
  }

  has(queueOffset: number): boolean {
    return this.#records[slotOf(queueOffset)] === queueOffset
  }

  /** Physical offset of a record for which {@link has} returned true. */
  physicalOffset(queueOffset: number): number {
    return this.#records[slotOf(queueOffset) + 1]!
  }

  /** Length of a record for which {@link has} returned true. */
  recordBytes(queueOffset: number): number {
    return this.#records[slotOf(queueOffset) + 2]!
  }
}

function slotOf(queueOffset: number): number {
  return (queueOffset % KEPT_MAX) * FIELDS
}

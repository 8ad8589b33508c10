/**
 * The keys (`timed-key.ts`) of recalled messages whose slots are not done yet.
 *
 * After a broker was down for long, a tombstone may be read before a copy of its message is entered
 * into the wheel, which then goes to a later slot. So the keys of a slot are forgotten when all
 * messages are entered that were stored until it was done.
 *
 * A Java producer that sends a recalled message object once more uses the same key. That message
 * was stored after the tombstone, and is not recalled.
 */
import type { TimedRecord } from './timed-record.ts'

interface Recall {
  /** The last slot of the message. */
  second: number
  /** Where the tombstone is in the commit log. */
  physicalOffset: number
}

export class CancelledMessages {
  readonly #recalls = new Map<string, Recall>()
  /** Tombstones for them are being stored. */
  readonly #undecided = new Set<string>()
  /** The slots before this second are done. */
  #doneSecond = 0
  /** Queue offset of the timer topic at that time. */
  #doneOffset = Number.POSITIVE_INFINITY

  get isEmpty(): boolean {
    return this.#recalls.size === 0 && this.#undecided.size === 0
  }

  has(key: string): boolean {
    return this.#recalls.has(key)
  }

  /** Whether the message of a record is recalled. */
  covers(record: TimedRecord, physicalOffset: number): boolean {
    const recall = this.#recalls.get(record.key)
    return recall !== undefined && (record.isCopy || physicalOffset < recall.physicalOffset)
  }

  /** Whether it is not known yet if the message is recalled: then it has to wait. */
  isUndecided(key: string): boolean {
    return this.#undecided.has(key)
  }

  /** @param physicalOffset where the tombstone is in the commit log */
  add(key: string, second: number, physicalOffset: number): void {
    const known = this.#recalls.get(key)
    this.#recalls.set(key, {
      second: Math.max(second, known?.second ?? 0),
      physicalOffset: Math.max(physicalOffset, known?.physicalOffset ?? 0),
    })
  }

  /** A message is entered into the slot of a second. */
  noteMessage(record: TimedRecord, physicalOffset: number, second: number): void {
    const recall = this.#recalls.get(record.key)
    if (recall === undefined || !this.covers(record, physicalOffset)) return
    recall.second = Math.max(second, recall.second)
  }

  /** Stores a tombstone, and cancels the message when that succeeds. */
  async decide(
    key: string,
    second: number,
    store: () => Promise<{ readonly physicalOffset: number }>,
  ): Promise<void> {
    this.#undecided.add(key)
    try {
      const { physicalOffset } = await store()
      this.add(key, second, physicalOffset)
    } finally {
      this.#undecided.delete(key)
    }
  }

  /** The tombstone is in the wheel, and will be read with its slot. */
  forget(key: string): void {
    this.#recalls.delete(key)
  }

  /** The slots before a second are done. @param endOffset end of the timer topic's queue */
  noteDone(second: number, endOffset: number): void {
    // An earlier note comes first: otherwise a busy broker would never forget anything.
    if (this.#doneOffset !== Number.POSITIVE_INFINITY || this.#recalls.size === 0) return
    this.#doneSecond = second
    this.#doneOffset = endOffset
  }

  /** The messages before a queue offset are entered into the wheel. */
  noteEntered(offset: number): void {
    if (offset < this.#doneOffset) return
    this.#doneOffset = Number.POSITIVE_INFINITY
    for (const [key, { second }] of this.#recalls) {
      if (second < this.#doneSecond) this.#recalls.delete(key)
    }
  }
}

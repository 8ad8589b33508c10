/**
 * How many units of each queue are completely written, in memory that reput shares with readers.
 * A unit's own bytes cannot tell: a read that overlaps its write may see the size with half of the
 * physical offset, which looks like the finished unit of an older record.
 *
 *   | sweeps | used bytes | openings | first entry | entry | entry | …
 *
 *   entry:  | unit count | opening | next entry | key length | key: "QUEUE/TOPIC" | padding
 *             8 bytes      4 bytes   4 bytes      2 bytes
 *
 * Only reput writes, in this order: an entry, then the link to it; the queue's units, then their
 * count, then the reput offset. It adds the entry before it first changes the queue's files, so a
 * queue without one is as the recovery has left it, or deleted.
 *
 * A sweep unlinks the entries of deleted queues, then counts itself, and only then are they reused.
 * So a reader trusts what it has read if the number of sweeps is the same afterwards.
 */
import { StoreError } from '../base/errors.ts'
import { isAddressSpaceLimited } from '../base/host.ts'
import { alignUp, I16_BYTES, I32_BYTES, I64_BYTES, MIB, PAGE_BYTES } from '../base/units.ts'

const SWEEPS_AT = 0
const USED_BYTES_AT = SWEEPS_AT + I32_BYTES
/** The head has these two like an entry. An entry's opening is a serial number, or `DELETED`. */
const OPENING_AT = I64_BYTES
const NEXT_AT = OPENING_AT + I32_BYTES
const HEAD_BYTES = NEXT_AT + I32_BYTES
const KEY_LENGTH_AT = HEAD_BYTES
const KEY_AT = KEY_LENGTH_AT + I16_BYTES
const HEAD = 0
const DELETED = 0
/** Every thread reads all entries again after a sweep, so it waits until half are unused. */
const SWEPT_COUNT_MIN = 1024
/** Address space, not memory. It is enough for millions of queues. */
const TABLE_BYTES_MAX = 256 * MIB
/** With `ulimit -v`, segments need the address space more. */
const LIMITED_TABLE_BYTES_MAX = 16 * MIB

export interface QueueKey {
  readonly topic: string
  readonly queueId: number
}

export class BuiltCounts {
  readonly buffer: SharedArrayBuffer
  readonly #counts: BigInt64Array
  readonly #words: Uint32Array
  /** The position of each entry by its key, up to `#lastSlot`, as of `#sweepCount`. */
  readonly #slots = new Map<string, number>()
  #lastSlot = HEAD
  #sweepCount = 0
  /** For reput: the deletions since the last sweep, and the unlinked entries by their size. */
  #deletedCount = 0
  readonly #freeSlots = new Map<number, number[]>()

  /** @param buffer that of another thread. @default a new table */
  constructor(buffer = createTable()) {
    this.buffer = buffer
    this.#counts = new BigInt64Array(buffer)
    this.#words = new Uint32Array(buffer)
  }

  /**
   * For reput, before it changes the files of a queue: publishes the number of units in them.
   * @returns the slot for {@link publish}
   */
  open(queue: QueueKey, count: number): number {
    const key = keyOf(queue)
    const slot = this.#find(key) ?? this.#add(key, count)
    const opening = (this.#load(HEAD + OPENING_AT) + 1) >>> 0 || 1
    this.publish(slot, count)
    this.#store(HEAD + OPENING_AT, opening)
    this.#store(slot + OPENING_AT, opening)
    return slot
  }

  /** For reput, after it has written units. */
  publish(slot: number, count: number): void {
    Atomics.store(this.#counts, slot / I64_BYTES, BigInt(count))
  }

  /** For reput, before it deletes the files of a queue. The slot is no longer valid. */
  release(slot: number): void {
    this.publish(slot, 0)
    this.#store(slot + OPENING_AT, DELETED)
    this.#deletedCount += 1
  }

  /**
   * For readers: a function that returns the present count of a queue.
   * @param countInFiles searches the files for their end; called at most once
   */
  watch(queue: QueueKey, countInFiles: () => number): () => number {
    const key = keyOf(queue)
    let slot: number | undefined
    let sweepCount = 0
    let countWithoutEntry: number | undefined
    return () => {
      for (;;) {
        if (slot !== undefined) {
          const count = Atomics.load(this.#counts, slot / I64_BYTES)
          if (this.#load(SWEEPS_AT) === sweepCount) return Number(count)
          countWithoutEntry = 0
        }
        slot = this.#find(key)
        sweepCount = this.#sweepCount
        if (slot !== undefined) continue
        if (countWithoutEntry !== undefined) return countWithoutEntry
        // Reput may begin to write during the search, so another look follows.
        countWithoutEntry = countInFiles()
      }
    }
  }

  /** Of the queues that were written since the store was opened. */
  keys(): Iterable<string> {
    this.#readEntries()
    return this.#slots.keys()
  }

  /** Changes with a queue's units, also when a new queue of that name has just as many. */
  versionOf(key: string): bigint | undefined {
    const slot = this.#find(key)
    if (slot === undefined) return undefined
    const opening = BigInt(this.#load(slot + OPENING_AT))
    const version = (opening << 64n) + Atomics.load(this.#counts, slot / I64_BYTES)
    return this.#load(SWEEPS_AT) === this.#sweepCount ? version : this.versionOf(key)
  }

  #find(key: string): number | undefined {
    this.#readEntries()
    return this.#slots.get(key)
  }

  #readEntries(): void {
    for (;;) {
      const slot = this.#load(this.#lastSlot + NEXT_AT)
      const key = slot === HEAD ? undefined : this.#keyAt(slot)
      const sweepCount = this.#load(SWEEPS_AT)
      if (sweepCount === this.#sweepCount) {
        if (key === undefined) return
        this.#slots.set(key, slot)
        this.#lastSlot = slot
      } else {
        this.#sweepCount = sweepCount
        this.#slots.clear()
        this.#lastSlot = HEAD
      }
    }
  }

  #keyAt(slot: number): string {
    const entry = Buffer.from(this.buffer, slot, this.buffer.byteLength - slot)
    return entry.toString('utf8', KEY_AT, KEY_AT + entry.readUInt16LE(KEY_LENGTH_AT))
  }

  #add(key: string, count: number): number {
    if (this.#deletedCount >= Math.max(SWEPT_COUNT_MIN, this.#slots.size / 2)) this.#sweep()
    const size = sizeOf(key)
    const slot = this.#freeSlots.get(size)?.pop() ?? this.#allot(size)
    const entry = Buffer.from(this.buffer, slot, size)
    entry.writeUInt16LE(entry.write(key, KEY_AT), KEY_LENGTH_AT)
    this.publish(slot, count)
    this.#store(slot + NEXT_AT, HEAD)
    this.#store(this.#lastSlot + NEXT_AT, slot)
    return slot
  }

  #allot(size: number): number {
    const slot = HEAD_BYTES + this.#load(USED_BYTES_AT)
    const end = slot + size
    if (end > this.buffer.maxByteLength) {
      const message = `${this.#slots.size} queues were written since the start: restart the store`
      throw new StoreError('STORE_WORKER_FAILED', message)
    }
    if (end > this.buffer.byteLength) this.buffer.grow(alignUp(end, PAGE_BYTES))
    this.#store(USED_BYTES_AT, end - HEAD_BYTES)
    return slot
  }

  #sweep(): void {
    let kept = HEAD
    for (const [key, slot] of this.#slots) {
      if (this.#load(slot + OPENING_AT) !== DELETED) {
        kept = slot
        continue
      }
      this.#store(kept + NEXT_AT, this.#load(slot + NEXT_AT))
      const free = this.#freeSlots.get(sizeOf(key)) ?? []
      free.push(slot)
      this.#freeSlots.set(sizeOf(key), free)
    }
    this.#deletedCount = 0
    this.#store(SWEEPS_AT, this.#sweepCount + 1)
    this.#readEntries()
  }

  #load(at: number): number {
    return Atomics.load(this.#words, at / I32_BYTES)
  }

  #store(at: number, value: number): void {
    Atomics.store(this.#words, at / I32_BYTES, value)
  }
}

function sizeOf(key: string): number {
  return alignUp(KEY_AT + Buffer.byteLength(key), I64_BYTES)
}

function createTable(): SharedArrayBuffer {
  const maxByteLength = isAddressSpaceLimited() ? LIMITED_TABLE_BYTES_MAX : TABLE_BYTES_MAX
  return new SharedArrayBuffer(PAGE_BYTES, { maxByteLength })
}

export function keyOf({ topic, queueId }: QueueKey): string {
  return `${queueId}/${topic}`
}

export function queueOf(key: string): QueueKey {
  const at = key.indexOf('/')
  return { topic: key.slice(at + 1), queueId: Number(key.slice(0, at)) }
}

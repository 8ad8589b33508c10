/**
 * How many units of each queue are completely written, in memory that reput shares with readers.
 * A unit's own bytes cannot tell: a read that overlaps its write may see the size with half of the
 * physical offset, which looks like the finished unit of an older record.
 *
 *   | used bytes | entry | entry | …
 *
 *   entry:  | unit count | openings | key length | key: "QUEUE/TOPIC" | zeros to a multiple of 8
 *             8 bytes      8 bytes    2 bytes
 *
 * Only reput writes, in this order: an entry, then the used bytes; the queue's units, then their
 * count, then the reput offset. It adds the entry before it first changes the queue's files, so a
 * queue without one is as the recovery has left it.
 */
import { StoreError } from '../base/errors.ts'
import { isAddressSpaceLimited } from '../base/host.ts'
import { alignUp, I16_BYTES, I64_BYTES, MIB, PAGE_BYTES } from '../base/units.ts'

const USED_BYTES_WORD = 0
const FIRST_ENTRY_AT = I64_BYTES
const OPENINGS_WORD = 1
const KEY_LENGTH_AT = 2 * I64_BYTES
const KEY_AT = KEY_LENGTH_AT + I16_BYTES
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
  readonly #words: BigInt64Array
  /** The word of each count, by key, for the entries before `#knownBytes`. */
  readonly #slots = new Map<string, number>()
  #knownBytes = FIRST_ENTRY_AT

  /** @param buffer that of another thread. @default a new table */
  constructor(buffer = createTable()) {
    this.buffer = buffer
    this.#words = new BigInt64Array(buffer)
  }

  /**
   * For reput, before it changes the files of a queue: publishes the number of units in them.
   * @returns the slot for {@link publish}
   */
  open(queue: QueueKey, count: number): number {
    const key = keyOf(queue)
    const slot = this.#find(key) ?? this.#add(key, count)
    this.publish(slot, count)
    Atomics.add(this.#words, slot + OPENINGS_WORD, 1n)
    return slot
  }

  /** For reput, after it has written units. */
  publish(slot: number, count: number): void {
    Atomics.store(this.#words, slot, BigInt(count))
  }

  /**
   * For readers: a function that returns the present count of a queue.
   * @param countInFiles searches the files for their end; called at most once
   */
  watch(queue: QueueKey, countInFiles: () => number): () => number {
    const key = keyOf(queue)
    let slot: number | undefined
    let recoveredCount: number | undefined
    return () => {
      slot ??= this.#find(key)
      if (slot === undefined && recoveredCount === undefined) {
        recoveredCount = countInFiles()
        // Reput may have begun to write during the search.
        slot = this.#find(key)
      }
      return slot === undefined ? recoveredCount! : Number(Atomics.load(this.#words, slot))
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
    const openings = Atomics.load(this.#words, slot + OPENINGS_WORD)
    return (openings << 64n) + Atomics.load(this.#words, slot)
  }

  #find(key: string): number | undefined {
    this.#readEntries()
    return this.#slots.get(key)
  }

  #readEntries(): void {
    const usedBytes = Number(Atomics.load(this.#words, USED_BYTES_WORD))
    while (this.#knownBytes < usedBytes) {
      const entry = Buffer.from(this.buffer, this.#knownBytes, usedBytes - this.#knownBytes)
      const keyEnd = KEY_AT + entry.readUInt16LE(KEY_LENGTH_AT)
      this.#slots.set(entry.toString('utf8', KEY_AT, keyEnd), this.#knownBytes / I64_BYTES)
      this.#knownBytes += alignUp(keyEnd, I64_BYTES)
    }
  }

  /** An entry outlives its queue, and serves the next one of that name. */
  #add(key: string, count: number): number {
    const start = this.#knownBytes
    const end = start + alignUp(KEY_AT + Buffer.byteLength(key), I64_BYTES)
    if (end > this.buffer.maxByteLength) {
      const message = `${this.#slots.size} queues were written since the start: restart the store`
      throw new StoreError('STORE_WORKER_FAILED', message)
    }
    if (end > this.buffer.byteLength) this.buffer.grow(alignUp(end, PAGE_BYTES))
    const entry = Buffer.from(this.buffer, start, end - start)
    entry.writeUInt16LE(entry.write(key, KEY_AT), KEY_LENGTH_AT)
    this.publish(start / I64_BYTES, count)
    Atomics.store(this.#words, USED_BYTES_WORD, BigInt(end))
    return start / I64_BYTES
  }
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

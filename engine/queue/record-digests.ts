import { NumberedItems } from '../base/numbered-items.ts'
import { I32_BYTES } from '../base/units.ts'
import { unitPhysicalOffset } from '../format/consume-queue-format.ts'
import type { IndexHeader } from '../format/index-format.ts'
import type { LogScanner } from '../log/log-scanner.ts'
import type { LinearMemory } from '../simd/linear-memory.ts'
import { NameTable } from '../simd/name-table.ts'
import type { QueueWriter } from './consume-queue-store.ts'
import { ConsumeQueueWriter } from './consume-queue-writer.ts'
import { CODE } from './digest-code.ts'
import {
  DIGEST_BYTES,
  DIGEST_COUNT_MAX,
  DIGEST_DELAY_LEVEL,
  DIGEST_FOLLOWERS,
  DIGEST_KEYS_END,
  DIGEST_QUEUE,
  DIGEST_QUEUE_OFFSET,
  DIGEST_RECORD_BYTES,
  DIGEST_STORE_TIMESTAMP,
  DIGEST_TAGS_CODE,
  INDEX_BEGIN_TIMESTAMP,
  INDEX_BYTES,
  INDEX_ENTRY_COUNT,
  INDEX_INDEX_COUNT,
  INDEX_LAST_DIGEST,
  INDEX_LAST_OFFSET,
  INDEX_SLOT_COUNT,
  INDEX_USED_SLOT_COUNT,
  KEY_COUNT_MAX,
  UNIT_BYTES,
} from './digest-memory.ts'

const TOPICS_BYTES = 0x40_0000
const QUEUES_AT_FIRST = 8

/** Size and header of an index file. */
export interface DigestIndex {
  readonly slotCount: number
  readonly entryCount: number
  readonly header: IndexHeader
}

/** Seeds of the hashes of a topic's keys and tags. */
export interface TopicSeeds {
  readonly name: Buffer
  readonly keySeed: number
  readonly tagSeed: number
}

/**
 * Reads many records in one step, with WebAssembly code: a digest has the numbers that a record's
 * unit and index entries need. It knows only queues that `Reputter` has written to before.
 */
export class RecordDigests {
  static readonly MEMORY_BYTES =
    NameTable.memoryBytes(TOPICS_BYTES) +
    DIGEST_COUNT_MAX * (DIGEST_BYTES + UNIT_BYTES) +
    KEY_COUNT_MAX * I32_BYTES +
    2 * INDEX_BYTES
  readonly #memory: LinearMemory
  readonly #topics: NameTable
  readonly #digest: (...values: number[]) => number
  readonly #indexRecords: (...values: number[]) => number
  /** Numbers of the index file, and their position in the memory. */
  readonly #index: DataView
  readonly #indexAt: number
  readonly #digestsAt: number
  readonly #keysAt: number
  readonly #units: Buffer
  readonly #ints: Int32Array
  readonly #floats: Float64Array
  readonly #writers = new NumberedItems<ConsumeQueueWriter>()
  readonly #numbers = new Map<ConsumeQueueWriter, number>()

  constructor(memory: LinearMemory, { hasIndex }: { readonly hasIndex: boolean }) {
    this.#memory = memory
    const { digestRecords, indexRecords } = memory.load<'digestRecords' | 'indexRecords'>(CODE)
    this.#digest = digestRecords
    this.#indexRecords = indexRecords
    this.#keysAt = hasIndex ? memory.allotAt(KEY_COUNT_MAX * I32_BYTES) : 0
    const index = memory.allot(INDEX_BYTES)
    this.#indexAt = memory.positionOf(index)
    this.#index = new DataView(index.buffer, index.byteOffset, index.length)
    this.#topics = new NameTable(memory, TOPICS_BYTES)
    const digests = memory.allot(DIGEST_COUNT_MAX * (DIGEST_BYTES + UNIT_BYTES))
    this.#units = digests.subarray(DIGEST_COUNT_MAX * DIGEST_BYTES)
    this.#digestsAt = memory.positionOf(digests)
    const { buffer, byteOffset, length } = digests
    this.#ints = new Int32Array(buffer, byteOffset, length / Int32Array.BYTES_PER_ELEMENT)
    this.#floats = new Float64Array(buffer, byteOffset, length / Float64Array.BYTES_PER_ELEMENT)
  }

  /**
   * Digests the records from `offset` on that the scanner has read, but none beyond `limit`.
   * @returns the number of digests
   */
  read(scanner: LogScanner, offset: number, limit: number): number {
    const base = this.#memory.positionOf(scanner.buffer)
    const at = scanner.positionOf(offset)
    if (base < 0 || at < 0) return 0
    const end = at + Math.min(limit, scanner.readEnd) - offset
    return this.#digest(
      base + at,
      base + end,
      offset,
      this.#topics.at,
      this.#digestsAt,
      this.#keysAt,
    )
  }

  /** Lets later steps digest records of a queue. */
  learn({ name, keySeed, tagSeed }: TopicSeeds, writer: QueueWriter): void {
    if (!(writer instanceof ConsumeQueueWriter)) return
    const { topic, queueId } = writer
    if (this.#topics.has(topic, queueId)) return
    let itemCount = QUEUES_AT_FIRST
    while (itemCount <= queueId) itemCount *= 2
    const entry = { name: topic, nameBytes: name, itemCount, values: [keySeed, tagSeed] } as const
    const number = this.#numbers.get(writer) ?? this.#writers.add(topic, writer)
    this.#numbers.set(writer, number)
    this.#topics.set(entry, queueId, number)
  }

  /** Call it when the writers of a topic's queues are replaced. */
  forget(topic: string): void {
    this.#topics.remove(topic)
    for (const writer of this.#writers.remove(topic)) this.#numbers.delete(writer)
  }

  /**
   * Adds the keys of the digests `from` to `to` to an index file, if the file is mapped into the
   * memory.
   * @param physicalOffset of the record of the digest `from`
   * @returns the first digest whose keys are left
   */
  index(
    file: Buffer,
    { slotCount, entryCount, header }: DigestIndex,
    from: number,
    to: number,
    physicalOffset: number,
  ): number {
    const fileAt = this.#memory.positionOf(file)
    if (fileAt < 0) return from
    const place = this.#index
    place.setInt32(INDEX_SLOT_COUNT, slotCount, true)
    place.setInt32(INDEX_ENTRY_COUNT, entryCount, true)
    place.setInt32(INDEX_INDEX_COUNT, header.indexCount, true)
    place.setInt32(INDEX_USED_SLOT_COUNT, header.usedSlotCount, true)
    place.setFloat64(INDEX_BEGIN_TIMESTAMP, header.beginTimestampMs, true)
    const at = this.#digestsAt
    const next = this.#indexRecords(
      at,
      this.#keysAt,
      from,
      to,
      physicalOffset,
      fileAt,
      this.#indexAt,
    )
    if (this.keysEnd(next) === this.keysEnd(from)) return next
    header.indexCount = place.getInt32(INDEX_INDEX_COUNT, true)
    header.usedSlotCount = place.getInt32(INDEX_USED_SLOT_COUNT, true)
    header.endPhysicalOffset = place.getFloat64(INDEX_LAST_OFFSET, true)
    header.endTimestampMs = this.storeTimestampMs(place.getInt32(INDEX_LAST_DIGEST, true))
    return next
  }

  writer(index: number): ConsumeQueueWriter {
    return this.#writers.at(this.#int(index, DIGEST_QUEUE))
  }

  recordBytes(index: number): number {
    return this.#int(index, DIGEST_RECORD_BYTES)
  }

  queueOffset(index: number): number {
    return this.#float(index, DIGEST_QUEUE_OFFSET)
  }

  storeTimestampMs(index: number): number {
    return this.#float(index, DIGEST_STORE_TIMESTAMP)
  }

  tagsCode(index: number): number {
    return this.#int(index, DIGEST_TAGS_CODE)
  }

  /** The property DELAY; 0 without it. */
  delayLevel(index: number): number {
    return this.#int(index, DIGEST_DELAY_LEVEL)
  }

  /** Number of the next digests that are of the same run, see {@link DIGEST_FOLLOWERS}. */
  followers(index: number): number {
    return this.#int(index, DIGEST_FOLLOWERS)
  }

  /** The units of the digests `from` to `to`, whose tags codes are no delivery times. */
  units(from: number, to: number): Buffer {
    return this.#units.subarray(from * UNIT_BYTES, to * UNIT_BYTES)
  }

  physicalOffset(index: number): number {
    return unitPhysicalOffset(this.#units, index * UNIT_BYTES)
  }

  /** Number of keys of the first `count` digests: unique keys, keys and tags. */
  keysEnd(count: number): number {
    return count === 0 ? 0 : this.#int(count - 1, DIGEST_KEYS_END)
  }

  /** Hash in the index of one of the keys of all digests. */
  keyHash(key: number): number {
    return this.#memory.view.getInt32(this.#keysAt + key * I32_BYTES, true)
  }

  #int(index: number, field: number): number {
    return this.#ints[(index * DIGEST_BYTES + field) >> 2]!
  }

  #float(index: number, field: number): number {
    return this.#floats[(index * DIGEST_BYTES + field) >> 3]!
  }
}

/**
 * The streams of a store, without an object for each. A stream's id is the number of its row:
 *
 *     ┌────────────────────────────────────────────────────────────────────────┐ 0
 *     │ offset of the next event                                       float64 │
 *     │ offset of the oldest event                                     float64 │
 *     │ number of the newest unit; 0 for none                          float64 │
 *     │ units from the newest milestone to that, plus 1; 0 for none    uint32  │
 *     │ position of the name                                           uint32  │
 *     │ number of the topic (20 bits), length of the name (12 bits)    uint32  │
 *     └────────────────────────────────────────────────────────────────────────┘ 36
 *
 * Little-endian. Rows and names are in pages that never move, and the hash table has 256 parts that
 * grow one by one, so growth never pauses the event loop.
 *
 * What only a broker's streams have is in sparse columns. A released row keeps the space of its
 * name, and is reused for the next name of that length.
 */
import { assert } from '../base/assert.ts'
import { dataViewOf } from '../base/data-view.ts'
import { StoreError } from '../base/errors.ts'
import { HIGH_WORD, KIB } from '../base/units.ts'
import { TopicGroups } from './group-offsets.ts'
import { SparseColumn } from './sparse-column.ts'
import { propertiesHead } from './stream-names.ts'

export const ROW_BYTES = 36
const NEXT_AT = 0
const FIRST_AT = 8
const HEAD_AT = 16
const MILESTONE_AT = 24
const NAME_AT = 28
const TOPIC_AT = 32
const LENGTH_BITS = 12
const LENGTH_MASK = (1 << LENGTH_BITS) - 1

const PAGE_BITS = 13
export const PAGE_ROWS = 1 << PAGE_BITS
export const NAME_PAGE_BYTES = 256 * KIB
const PART_BITS = 8
const STREAM_COUNT_MAX = 50_000_000
const TOPIC_COUNT_MAX = 2 ** (32 - LENGTH_BITS)
const RELEASED = Number.POSITIVE_INFINITY

let lastVersion = 0

/** A topic that has streams. */
export interface StreamTopic {
  readonly number: number
  readonly name: string
  /** See {@link propertiesHead}. */
  readonly head: Buffer
  /** The table has no event of the topic from before this physical offset, where it was deleted. */
  deletedOffset: number
  /** Number of its streams. */
  count: number
  readonly groups: TopicGroups
}

/** The part of a row that changes. */
export interface StreamState {
  next: number
  first: number
  head: number
  /** Number of the newest unit that is a milestone, see `stream-chain.ts`; 0 for none. */
  milestone: number
}

/** What finds the rows by their names, and counts them. */
export interface NameSlots {
  readonly seed: number
  readonly parts: readonly Int32Array[]
  readonly partCounts: Int32Array
  readonly topicCounts: Int32Array
}

export function createStreamState(): StreamState {
  return { next: 0, first: 0, head: 0, milestone: 0 }
}

export class StreamTable {
  readonly topics: StreamTopic[] = []
  readonly rowPages: Buffer[] = []
  readonly namePages: Buffer[] = []
  /** Position after the last name. */
  nameEnd = 0
  /** Physical offset of the last record that released a stream or removed a group; -1 for none. */
  removalOffset = -1
  /** A name keeps its id while this stays the same. No two tables share a version. */
  version: number = ++lastVersion
  readonly #columns = { bytes: 0 }
  /** Units before this physical offset belong to an earlier stream in the same row. */
  readonly bornOffsets = new SparseColumn(this.#columns)
  /** The store time of the newest event. Only lite topics have one. */
  readonly storedMs = new SparseColumn(this.#columns)
  /** Released rows, by the length of their names. */
  readonly #reusable = new Map<number, number[]>()
  /** Rows that were released during a snapshot, which still needs their names. */
  #pinned: number[] | undefined
  #liveCount = 0
  readonly #topicsByName = new Map<string, StreamTopic>()
  readonly #rows: DataView[] = []
  /** Pairs of a hash and an id plus 1, with linear probing. */
  #parts: Int32Array[]
  readonly #partCounts = new Int32Array(1 << PART_BITS)
  /** Nobody can choose names that collide. */
  #seed = (Math.random() * HIGH_WORD) | 0
  readonly #countMax: number
  #count = 0

  /** @param expectedCount so many streams need no growth */
  constructor(expectedCount = 0, countMax = STREAM_COUNT_MAX) {
    let slotCount = 4
    while (isCrowded(expectedCount >>> PART_BITS, slotCount)) slotCount *= 2
    this.#parts = Array.from({ length: 1 << PART_BITS }, () => new Int32Array(2 * slotCount))
    this.#countMax = countMax
  }

  get count(): number {
    return this.#count
  }

  /** Number of rows that are not released. */
  get liveCount(): number {
    return this.#liveCount
  }

  /** The size of rows, names and columns. */
  get sizeBytes(): number {
    return this.#count * ROW_BYTES + this.nameEnd + this.#columns.bytes
  }

  get hasColumns(): boolean {
    return this.#columns.bytes > 0
  }

  /** Valid until a stream is added or released. */
  get slots(): NameSlots {
    const topicCounts = Int32Array.from(this.topics, ({ count }) => count)
    return { seed: this.#seed, parts: this.#parts, partCounts: this.#partCounts, topicCounts }
  }

  findTopic(name: string): StreamTopic | undefined {
    return this.#topicsByName.get(name)
  }

  /** @throws {StoreError} `STORE_STREAM_LIMIT` */
  addTopic(name: string, deletedOffset: number): StreamTopic {
    if (this.topics.length === TOPIC_COUNT_MAX) throw limit(`${TOPIC_COUNT_MAX} topics of streams`)
    const number = this.topics.length
    const groups = new TopicGroups(this.#columns)
    const topic = { number, name, head: propertiesHead(name), deletedOffset, count: 0, groups }
    this.topics.push(topic)
    this.#topicsByName.set(name, topic)
    return topic
  }

  /** The id of the stream with the escaped name `bytes[start, end)`; -1 for none. */
  find(topic: StreamTopic, bytes: Buffer, start: number, end: number): number {
    return this.#find(this.#hash(topic.number, bytes, start, end), topic, bytes, start, end)
  }

  /** Like {@link find}, but adds a missing stream. @throws {StoreError} `STORE_STREAM_LIMIT` */
  add(topic: StreamTopic, bytes: Buffer, start: number, end: number): number {
    const hash = this.#hash(topic.number, bytes, start, end)
    const found = this.#find(hash, topic, bytes, start, end)
    if (found >= 0) return found
    const id = this.#reuseRow(end - start) ?? this.#addRow(end - start)
    const page = this.namePage(id)
    const shift = this.nameStart(id) - start
    for (let at = start; at < end; at += 1) page[at + shift] = bytes[at]!
    const rows = this.#rows[id >>> PAGE_BITS]!
    rows.setUint32(rowAt(id) + TOPIC_AT, (topic.number << LENGTH_BITS) | (end - start), true)
    this.#enter(id, hash)
    return id
  }

  /** Removes a stream and its offsets. Its units stay, see {@link bornOffsets}. */
  release(id: number): void {
    assert(!this.isReleased(id), 'a stream is released once')
    this.version = ++lastVersion
    const hash = this.#hashOf(id)
    const part = hash >>> (32 - PART_BITS)
    remove(this.#parts[part]!, hash, id + 1)
    this.#partCounts[part]! -= 1
    const topic = this.topicOf(id)
    topic.count -= 1
    this.#liveCount -= 1
    for (const offsets of topic.groups.at(id)) offsets.set(id, 0)
    this.write(id, createStreamState())
    this.storedMs.set(id, 0)
    this.bornOffsets.set(id, RELEASED)
    if (this.#pinned === undefined) this.#offerRow(id)
    else this.#pinned.push(id)
  }

  isReleased(id: number): boolean {
    return this.bornOffsets.get(id) === RELEASED
  }

  /** Whether a stream is a broker's lite topic, which may expire. */
  isLite(id: number): boolean {
    return this.storedMs.get(id) > 0
  }

  /** Keeps the names of the present streams in their pages, until {@link unpinNames}. */
  pinNames(): void {
    this.#pinned ??= []
  }

  unpinNames(): void {
    for (const id of this.#pinned ?? []) this.#offerRow(id)
    this.#pinned = undefined
  }

  addRowPage(): Buffer {
    const page = Buffer.alloc(PAGE_ROWS * ROW_BYTES)
    this.rowPages.push(page)
    this.#rows.push(dataViewOf(page))
    return page
  }

  /** Adds the next rows, which were loaded into the pages with their names and columns. */
  adoptRows(count: number): void {
    for (const end = this.#count + count; this.#count < end; this.#count += 1) {
      const id = this.#count
      if (this.isReleased(id)) this.#offerRow(id)
      else this.#enter(id, this.#hashOf(id))
    }
  }

  /** Like {@link adoptRows} for all rows, of which none is released, with their saved slots. */
  adoptSlots(count: number, { seed, parts, partCounts, topicCounts }: NameSlots): void {
    this.#seed = seed
    this.#parts = [...parts]
    this.#partCounts.set(partCounts)
    for (const topic of this.topics) topic.count = topicCounts[topic.number]!
    this.#count = count
    this.#liveCount = count
  }

  next(id: number): number {
    return this.#rows[id >>> PAGE_BITS]!.getFloat64(rowAt(id) + NEXT_AT, true)
  }

  first(id: number): number {
    return this.#rows[id >>> PAGE_BITS]!.getFloat64(rowAt(id) + FIRST_AT, true)
  }

  read(id: number, state: StreamState): StreamState {
    const rows = this.#rows[id >>> PAGE_BITS]!
    const at = rowAt(id)
    const distance = rows.getUint32(at + MILESTONE_AT, true)
    state.next = rows.getFloat64(at + NEXT_AT, true)
    state.first = rows.getFloat64(at + FIRST_AT, true)
    state.head = rows.getFloat64(at + HEAD_AT, true)
    state.milestone = distance === 0 ? 0 : state.head + 1 - distance
    return state
  }

  /** @param page a copy of the stream's page to change instead */
  write(id: number, state: StreamState, page = this.#rows[id >>> PAGE_BITS]!): void {
    const at = rowAt(id)
    const distance = state.head + 1 - state.milestone
    const isLinked = state.milestone > 0 && distance < HIGH_WORD
    page.setFloat64(at + NEXT_AT, state.next, true)
    page.setFloat64(at + FIRST_AT, state.first, true)
    page.setFloat64(at + HEAD_AT, state.head, true)
    page.setUint32(at + MILESTONE_AT, isLinked ? distance : 0, true)
  }

  topicOf(id: number): StreamTopic {
    return this.topics[this.#word(id, TOPIC_AT) >>> LENGTH_BITS]!
  }

  /** The escaped name is {@link nameBytes} bytes of this page, from {@link nameStart} on. */
  namePage(id: number): Buffer {
    return this.namePages[Math.floor(this.#word(id, NAME_AT) / NAME_PAGE_BYTES)]!
  }

  nameStart(id: number): number {
    return this.#word(id, NAME_AT) & (NAME_PAGE_BYTES - 1)
  }

  nameBytes(id: number): number {
    return this.#word(id, TOPIC_AT) & LENGTH_MASK
  }

  /** Copies the escaped name. @returns the end of the copy */
  copyName(id: number, target: Buffer, at: number): number {
    const page = this.namePage(id)
    const start = this.nameStart(id)
    const length = this.nameBytes(id)
    for (let index = 0; index < length; index += 1) target[at + index] = page[start + index]!
    return at + length
  }

  #word(id: number, at: number): number {
    return this.#rows[id >>> PAGE_BITS]!.getUint32(rowAt(id) + at, true)
  }

  #find(hash: number, topic: StreamTopic, bytes: Buffer, start: number, end: number): number {
    const slots = this.#parts[hash >>> (32 - PART_BITS)]!
    const mask = slots.length - 1
    const word = ((topic.number << LENGTH_BITS) | (end - start)) >>> 0
    for (let at = (hash << 1) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      if (slots[at] !== hash) continue
      const id = slots[at + 1]! - 1
      if (this.#word(id, TOPIC_AT) === word && this.#hasName(id, bytes, start, end)) return id
    }
    return -1
  }

  #hasName(id: number, bytes: Buffer, start: number, end: number): boolean {
    const page = this.namePage(id)
    const shift = this.nameStart(id) - start
    for (let at = start; at < end; at += 1) if (page[at + shift] !== bytes[at]) return false
    return true
  }

  /** FNV-1a, with the last steps of MurmurHash3. */
  #hash(topic: number, bytes: Buffer, start: number, end: number): number {
    let hash = this.#seed ^ Math.imul(topic, 0x9e37_79b1)
    for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193)
    hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
    hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35)
    return hash ^ (hash >>> 16)
  }

  #hashOf(id: number): number {
    const start = this.nameStart(id)
    const topic = this.#word(id, TOPIC_AT) >>> LENGTH_BITS
    return this.#hash(topic, this.namePage(id), start, start + this.nameBytes(id))
  }

  /** Makes a row a stream. */
  #enter(id: number, hash: number): void {
    const part = hash >>> (32 - PART_BITS)
    const partCount = this.#partCounts[part]! + 1
    let slots = this.#parts[part]!
    if (isCrowded(partCount, slots.length / 2)) {
      slots = grown(slots)
      this.#parts[part] = slots
    }
    this.#partCounts[part] = partCount
    this.#liveCount += 1
    this.topicOf(id).count += 1
    place(slots, hash, id + 1)
  }

  #offerRow(id: number): void {
    const ids = this.#reusable.get(this.nameBytes(id))
    if (ids === undefined) this.#reusable.set(this.nameBytes(id), [id])
    else ids.push(id)
  }

  #reuseRow(nameBytes: number): number | undefined {
    const id = this.#reusable.get(nameBytes)?.pop()
    if (id !== undefined) this.bornOffsets.set(id, Math.max(0, this.removalOffset))
    return id
  }

  /** Adds a row with space for its name. @returns its id */
  #addRow(nameBytes: number): number {
    const id = this.#count
    if (id >= this.#countMax) throw limit(`${this.#countMax} streams`)
    const pagesEnd = this.namePages.length * NAME_PAGE_BYTES
    if (this.nameEnd + nameBytes > pagesEnd) {
      if (pagesEnd >= HIGH_WORD) throw limit('4 GiB of names of streams')
      this.namePages.push(Buffer.alloc(NAME_PAGE_BYTES))
      this.nameEnd = pagesEnd
    }
    if (id === this.rowPages.length * PAGE_ROWS) this.addRowPage()
    this.#rows[id >>> PAGE_BITS]!.setUint32(rowAt(id) + NAME_AT, this.nameEnd, true)
    this.nameEnd += nameBytes
    this.#count += 1
    return id
  }
}

/** The error for a store that has all that it can have. */
export function limit(what: string): StoreError {
  return new StoreError('STORE_STREAM_LIMIT', `a store holds at most ${what}`)
}

function rowAt(id: number): number {
  return (id & (PAGE_ROWS - 1)) * ROW_BYTES
}

function isCrowded(count: number, slotCount: number): boolean {
  return 4 * count > 3 * slotCount
}

function grown(slots: Int32Array): Int32Array {
  const larger = new Int32Array(2 * slots.length)
  for (let at = 0; at < slots.length; at += 2) {
    if (slots[at + 1] !== 0) place(larger, slots[at]!, slots[at + 1]!)
  }
  return larger
}

function place(slots: Int32Array, hash: number, value: number): void {
  const mask = slots.length - 1
  let at = (hash << 1) & mask
  while (slots[at + 1] !== 0) at = (at + 2) & mask
  slots[at] = hash
  slots[at + 1] = value
}

/** Later entries of the same run move up, so that the table needs no tombstones. */
function remove(slots: Int32Array, hash: number, value: number): void {
  const mask = slots.length - 1
  let hole = (hash << 1) & mask
  while (slots[hole + 1] !== value) hole = (hole + 2) & mask
  for (let at = (hole + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
    const probed = (at - (slots[at]! << 1)) & mask
    if (probed < ((at - hole) & mask)) continue
    slots.copyWithin(hole, at, at + 2)
    hole = at
  }
  slots[hole + 1] = 0
}

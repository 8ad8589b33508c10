import type { LinearMemory } from './linear-memory.ts'
import {
  NAME_BYTES,
  NAME_FIRST_VALUE,
  NAME_ITEM_COUNT,
  NAME_ITEMS,
  NAME_SECOND_VALUE,
  NAME_SLOTS,
} from './name-table-memory.ts'

const WORD_BYTES = Int32Array.BYTES_PER_ELEMENT
const UNKNOWN_ITEM = -1
/** No name has this length. */
const NO_NAME = -1
/** Names are compared eight bytes at a time. */
const ALIGNMENT = 8

export interface TableName {
  readonly name: string
  readonly nameBytes: Buffer
  /** Room for items. When a name gets more, its other items are forgotten. */
  readonly itemCount: number
  readonly values: readonly [number, number]
}

type EntrySize = Pick<TableName, 'nameBytes' | 'itemCount'>

/**
 * Names that WebAssembly code finds by their bytes, each with two values and the numbers of some
 * items. The code contains `assembly/names.ts`.
 */
export class NameTable {
  /** Position of the hash table in the memory. */
  readonly at: number
  readonly #slots: Buffer
  readonly #entries: Buffer
  readonly #entriesAt: number
  readonly #add: (table: number, entry: number) => void
  readonly #known = new Map<string, number>()
  #end = 0
  #addedCount = 0

  /** Bytes that a table needs in a linear memory. */
  static memoryBytes(entriesBytes: number): number {
    return NAME_SLOTS * WORD_BYTES + entriesBytes + 2 * ALIGNMENT
  }

  /** @param entriesBytes room for all names and items */
  constructor(memory: LinearMemory, entriesBytes: number) {
    this.#slots = memory.allot(NAME_SLOTS * WORD_BYTES)
    this.at = memory.positionOf(this.#slots)
    this.#entries = memory.allot(entriesBytes)
    this.#entriesAt = memory.positionOf(this.#entries)
    this.#add = memory.addName
  }

  has(name: string, item: number): boolean {
    const at = this.#known.get(name)
    if (at === undefined || item >= this.#entries.readInt32LE(at + NAME_ITEM_COUNT)) return false
    return this.#entries.readInt32LE(at + NAME_ITEMS + item * WORD_BYTES) !== UNKNOWN_ITEM
  }

  /** Adds a name without items. */
  add(name: string, values: readonly [number, number]): void {
    this.#find({ name, nameBytes: Buffer.from(name), itemCount: 0, values })
  }

  /**
   * Adds a new name, whose first value counts the names before it. When the table is full, it
   * forgets them first. @returns that value
   */
  number(nameBytes: Buffer): number {
    const name = { name: nameBytes.toString('latin1'), nameBytes, itemCount: 0 }
    if (!this.#hasRoom(name)) this.clear()
    this.#append({ ...name, values: [this.#addedCount, 0] })
    return this.#addedCount - 1
  }

  /** Sets the number of one item. When the table is full, it forgets all other names first. */
  set(name: TableName, item: number, number: number): void {
    const known = this.#known.get(name.name)
    if (known !== undefined && this.#entries.readInt32LE(known + NAME_ITEM_COUNT) <= item) {
      this.remove(name.name)
    }
    const at = this.#find(name)
    if (at !== undefined) this.#entries.writeInt32LE(number, at + NAME_ITEMS + item * WORD_BYTES)
  }

  /** Its room stays taken until the table is full. */
  remove(name: string): void {
    const at = this.#known.get(name)
    if (at === undefined) return
    this.#entries.writeInt32LE(NO_NAME, at + NAME_BYTES)
    this.#known.delete(name)
  }

  clear(): void {
    this.#slots.fill(0)
    this.#known.clear()
    this.#end = 0
    this.#addedCount = 0
  }

  /** The entry of a name, which is added if necessary; undefined when no table has room for it. */
  #find(name: TableName): number | undefined {
    const at = this.#known.get(name.name)
    if (at !== undefined) return at
    if (entryBytes(name) > this.#entries.length) return undefined
    if (!this.#hasRoom(name)) this.clear()
    return this.#append(name)
  }

  #hasRoom(name: EntrySize): boolean {
    const isWide = this.#end + entryBytes(name) <= this.#entries.length
    return isWide && this.#addedCount < NAME_SLOTS / 2
  }

  #append(name: TableName): number {
    const at = this.#end
    const entries = this.#entries
    const nameAt = at + NAME_ITEMS + name.itemCount * WORD_BYTES
    entries.writeInt32LE(name.nameBytes.length, at + NAME_BYTES)
    entries.writeInt32LE(name.itemCount, at + NAME_ITEM_COUNT)
    entries.writeInt32LE(name.values[0], at + NAME_FIRST_VALUE)
    entries.writeInt32LE(name.values[1], at + NAME_SECOND_VALUE)
    entries.fill(UNKNOWN_ITEM, at + NAME_ITEMS, nameAt)
    name.nameBytes.copy(entries, nameAt)
    this.#add(this.at, this.#entriesAt + at)
    this.#known.set(name.name, at)
    this.#addedCount += 1
    this.#end = at + entryBytes(name)
    return at
  }
}

/** The parts of a name that consists of several texts, each after its length. */
export function textsIn(name: Buffer): string[] {
  const texts: string[] = []
  for (let at = 0; at < name.length;) {
    const end = at + WORD_BYTES + name.readInt32LE(at)
    texts.push(name.toString('utf8', at + WORD_BYTES, end))
    at = end
  }
  return texts
}

function entryBytes({ nameBytes, itemCount }: EntrySize): number {
  const bytes = NAME_ITEMS + itemCount * WORD_BYTES + nameBytes.length
  return Math.ceil(bytes / ALIGNMENT) * ALIGNMENT
}

import { assert } from './assert.ts'

const FNV_OFFSET_BASIS = 0x811c9dc5
const FNV_PRIME = 0x01000193
/** The table doubles when it is fuller than this. */
const LOAD_MAX = 0.5
const ROWS_AT_FIRST = 64
const WORD_BYTES = Int32Array.BYTES_PER_ELEMENT

/** Words of a row: the key's hash, and the position of its record; 0 in an empty row. */
const ROW_WORDS = 2
/** Words of a record before the key's bytes: index of the value, number, length of the key. */
const HEAD_WORDS = 3
const RECORD_WORDS_AT_FIRST = 256

/**
 * A map from (bytes, number) to a value. It looks up a topic and queue id directly in a receive
 * buffer, without making a string. Open addressing, linear probing.
 *
 *   rows      | hash, position | 0, 0 | hash, position | …
 *   records   | 0 | value, number, length, key … | value, number, length, key … |
 *
 * With thousands of topics, each look-up finds its data outside the processor's cache. So a row and
 * a key's record each lie together.
 */
export class BytesMap<T> {
  #rowCount = ROWS_AT_FIRST
  #rows = new Int32Array(ROWS_AT_FIRST * ROW_WORDS)
  #records = new Int32Array(RECORD_WORDS_AT_FIRST)
  /** The same memory, for the keys. */
  #bytes = new Uint8Array(this.#records.buffer)
  /** Number of words in use. */
  #recordsEnd = 1
  #values: T[] = []

  get size(): number {
    return this.#values.length
  }

  values(): readonly T[] {
    return this.#values
  }

  get(bytes: Uint8Array, start: number, end: number, number: number): T | undefined {
    const record = this.#find(bytes, start, end, number)
    return record === 0 ? undefined : this.#values[this.#records[record] as number]
  }

  /** Adds or replaces a value; the key's bytes are copied. */
  set(bytes: Uint8Array, start: number, end: number, number: number, value: T): void {
    const found = this.#find(bytes, start, end, number)
    if (found !== 0) {
      this.#values[this.#records[found] as number] = value
      return
    }
    const record = this.#recordsEnd
    this.#recordsEnd += HEAD_WORDS + Math.ceil((end - start) / WORD_BYTES)
    if (this.#recordsEnd > this.#records.length) this.#makeRoom()
    this.#records[record] = this.#values.length
    this.#records[record + 1] = number
    this.#records[record + 2] = end - start
    this.#bytes.set(bytes.subarray(start, end), (record + HEAD_WORDS) * WORD_BYTES)
    this.#values.push(value)
    if (this.#values.length > this.#rowCount * LOAD_MAX) this.#rebuild(this.#rowCount * 2)
    else this.#addRow(hashOf(bytes, start, end, number), record)
  }

  /** Removes every entry whose value matches. */
  removeWhere(matches: (value: T) => boolean): void {
    const records = this.#records
    const bytes = this.#bytes
    const values = this.#values
    const end = this.#recordsEnd
    this.#values = []
    this.#recordsEnd = 1
    this.#records = new Int32Array(records.length)
    this.#bytes = new Uint8Array(this.#records.buffer)
    this.#rows.fill(0)
    for (let record = 1; record < end;) {
      const value = values[records[record] as number] as T
      const start = (record + HEAD_WORDS) * WORD_BYTES
      const keyEnd = start + (records[record + 2] as number)
      if (!matches(value)) this.set(bytes, start, keyEnd, records[record + 1] as number, value)
      record = Math.ceil(keyEnd / WORD_BYTES)
    }
  }

  /** Position of the key's record; 0 when there is none. */
  #find(bytes: Uint8Array, start: number, end: number, number: number): number {
    const hash = hashOf(bytes, start, end, number)
    const rows = this.#rows
    const mask = this.#rowCount - 1
    let row = hash & mask
    for (;;) {
      const record = rows[row * ROW_WORDS + 1] as number
      if (record === 0) return 0
      const isSameHash = rows[row * ROW_WORDS] === hash
      if (isSameHash && this.#isKey(record, bytes, start, end, number)) return record
      row = (row + 1) & mask
    }
  }

  #isKey(record: number, bytes: Uint8Array, start: number, end: number, number: number): boolean {
    const length = end - start
    if (this.#records[record + 1] !== number || this.#records[record + 2] !== length) return false
    const keys = this.#bytes
    const keyStart = (record + HEAD_WORDS) * WORD_BYTES
    for (let index = 0; index < length; index += 1) {
      if (keys[keyStart + index] !== bytes[start + index]) return false
    }
    return true
  }

  #addRow(hash: number, record: number): void {
    const mask = this.#rowCount - 1
    let row = hash & mask
    while (this.#rows[row * ROW_WORDS + 1] !== 0) row = (row + 1) & mask
    this.#rows[row * ROW_WORDS] = hash
    this.#rows[row * ROW_WORDS + 1] = record
  }

  #makeRoom(): void {
    const records = new Int32Array(this.#recordsEnd * 2)
    records.set(this.#records)
    this.#records = records
    this.#bytes = new Uint8Array(records.buffer)
  }

  #rebuild(rowCount: number): void {
    assert((rowCount & (rowCount - 1)) === 0, 'the number of rows is a power of two')
    this.#rowCount = rowCount
    this.#rows = new Int32Array(rowCount * ROW_WORDS)
    for (let record = 1; record < this.#recordsEnd;) {
      const start = (record + HEAD_WORDS) * WORD_BYTES
      const end = start + (this.#records[record + 2] as number)
      this.#addRow(hashOf(this.#bytes, start, end, this.#records[record + 1] as number), record)
      record = Math.ceil(end / WORD_BYTES)
    }
  }
}

/** FNV-1a. */
function hashOf(bytes: Uint8Array, start: number, end: number, number: number): number {
  let hash = FNV_OFFSET_BASIS ^ number
  for (let at = start; at < end; at += 1) {
    hash = Math.imul(hash ^ (bytes[at] as number), FNV_PRIME)
  }
  return hash ^ (hash >>> 15)
}

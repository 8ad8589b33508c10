import { I32_BYTES } from '../../../engine/base/units.ts'

type Decode = (buffer: Buffer, start: number, end: number) => string

const ROW_BITS = 12
const ROW_COUNT = 1 << ROW_BITS
/** The cache starts again when it is full, which happens only when the texts hardly repeat. */
const TEXT_COUNT_MAX = ROW_COUNT / 2
const TEXT_BYTES_MAX = 256
/** 2^32 divided by the golden ratio: a product has all bits of a word in its high ones. */
const HASH_FACTOR = 0x9e37_79b1 | 0

interface Row {
  readonly text: string
  readonly bytes: number
  /** All words before the last one. */
  readonly words: readonly number[]
  readonly lastWord: number
}

const decodeUtf8: Decode = (buffer, start, end) => buffer.toString('utf8', start, end)

/**
 * Decodes texts that many messages have in common, such as hosts and topics. A cached text needs no
 * allocation. Texts are hashed and compared four bytes at a time; open addressing, linear probing.
 */
export class TextCache {
  readonly #decode: Decode
  readonly #rows = new Array<Row | undefined>(ROW_COUNT).fill(undefined)
  #count = 0
  /** Mostly the next text is the same, and needs no hash. */
  #last: Row | undefined

  constructor(decode: Decode = decodeUtf8) {
    this.#decode = decode
  }

  /** The text of `buffer[start, end)`. `view` has the same bytes as `buffer`. */
  read(buffer: Buffer, view: DataView, start: number, end: number): string {
    const bytes = end - start
    if (bytes > TEXT_BYTES_MAX) return this.#decode(buffer, start, end)
    const lastWord = lastWordOf(view, start, end)
    if (this.#last !== undefined && isOf(this.#last, view, start, bytes, lastWord))
      return this.#last.text
    let hash = Math.imul(lastWord ^ bytes, HASH_FACTOR)
    for (let at = start; at + I32_BYTES < end; at += I32_BYTES) {
      hash = Math.imul(hash ^ view.getInt32(at, true), HASH_FACTOR)
    }
    for (let index = hash >>> (32 - ROW_BITS); ; index = (index + 1) % ROW_COUNT) {
      const row = this.#rows[index]
      if (row === undefined) return this.#add(index, buffer, view, start, end)
      if (!isOf(row, view, start, bytes, lastWord)) continue
      this.#last = row
      return row.text
    }
  }

  #add(index: number, buffer: Buffer, view: DataView, start: number, end: number): string {
    const text = this.#decode(buffer, start, end)
    const words: number[] = []
    for (let at = start; at + I32_BYTES < end; at += I32_BYTES) words.push(view.getInt32(at, true))
    this.#rows[index] = { text, bytes: end - start, words, lastWord: lastWordOf(view, start, end) }
    this.#count += 1
    if (this.#count === TEXT_COUNT_MAX) {
      this.#rows.fill(undefined)
      this.#count = 0
    }
    return text
  }
}

/** The last four bytes of a text, or all of a shorter one. */
function lastWordOf(view: DataView, start: number, end: number): number {
  if (end - start >= I32_BYTES) return view.getInt32(end - I32_BYTES, true)
  let word = 0
  for (let at = start; at < end; at += 1) word = (word << 8) | view.getUint8(at)
  return word
}

function isOf(row: Row, view: DataView, start: number, bytes: number, lastWord: number): boolean {
  if (row.bytes !== bytes || row.lastWord !== lastWord) return false
  const { words } = row
  for (let index = 0; index < words.length; index += 1) {
    if (view.getInt32(start + index * I32_BYTES, true) !== words[index]) return false
  }
  return true
}

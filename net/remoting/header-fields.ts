/**
 * The ext fields of one header as positions in the bytes of its frame:
 *
 *   {"code":0,"extFields":{"msgId":"7F00…","queueId":"3"},"flag":1,…}
 *                           ^^^^^   ^^^^^   ^^^^^^^   ^     two ext fields
 *
 * A text is made only for a field that somebody asks for.
 */
import { readDecimal, readDecimalInt32 } from './decimal.ts'

const NON_ASCII = 0x80

/** Forms of a text, as bits. Without any, its bytes are ASCII and stand for themselves. */
export const ESCAPED = 1 << 0
export const BEYOND_ASCII = 1 << 1
/** The bytes of the text were not looked at; they have no escapes. */
export const UNCHECKED = 1 << 2

/** Words of each field: start and end of its name, start and end and form of its value. */
const WORDS_PER_FIELD = 5
const NAME_END = 1
const VALUE_START = 2
const VALUE_END = 3
const VALUE_FORM = 4
const FIELDS_FIRST = 16

/**
 * Recent names of fields, by a hash of their bytes. Requests repeat the same few, and a new string
 * has to be hashed by the runtime before it enters a map.
 */
const NAMES: string[] = Array.from({ length: 1024 }, () => '')
const NAME_LENGTH_MAX = 64
const HASH_FACTOR = 31

/** The text at `start..end` of `buffer`, which stands between quotes where it has escapes. */
export function textAt(buffer: Buffer, start: number, end: number, form: number): string {
  if (form === 0) return buffer.toString('latin1', start, end)
  if ((form & ESCAPED) === 0) return buffer.toString('utf8', start, end)
  return JSON.parse(buffer.toString('utf8', start - 1, end + 1)) as string
}

export class HeaderFields {
  buffer: Buffer = Buffer.alloc(0)
  count = 0
  #words = new Int32Array(FIELDS_FIRST * WORDS_PER_FIELD)

  /** Drops all fields. The next ones lie in `buffer`. */
  reset(buffer: Buffer): void {
    this.buffer = buffer
    this.count = 0
  }

  add(nameStart: number, nameEnd: number, start: number, end: number, form: number): void {
    const at = this.count * WORDS_PER_FIELD
    if (at === this.#words.length) {
      const larger = new Int32Array(2 * at)
      larger.set(this.#words)
      this.#words = larger
    }
    const words = this.#words
    words[at] = nameStart
    words[at + NAME_END] = nameEnd
    words[at + VALUE_START] = start
    words[at + VALUE_END] = end
    words[at + VALUE_FORM] = form
    this.count += 1
  }

  nameStart(index: number): number {
    return this.#words[index * WORDS_PER_FIELD]!
  }

  nameEnd(index: number): number {
    return this.#words[index * WORDS_PER_FIELD + NAME_END]!
  }

  start(index: number): number {
    return this.#words[index * WORDS_PER_FIELD + VALUE_START]!
  }

  end(index: number): number {
    return this.#words[index * WORDS_PER_FIELD + VALUE_END]!
  }

  #form(index: number): number {
    return this.#words[index * WORDS_PER_FIELD + VALUE_FORM]!
  }

  /** Whether the bytes of a value are ASCII and stand for themselves. */
  isPlain(index: number): boolean {
    const form = this.#form(index)
    return form === 0 || (form === UNCHECKED && this.#isAscii(this.start(index), this.end(index)))
  }

  text(index: number): string {
    return textAt(this.buffer, this.start(index), this.end(index), this.#form(index))
  }

  /** Whether the bytes of a value are those of `text`, which is ASCII and needs no escapes. */
  hasValue(index: number, text: string): boolean {
    return this.#equals(this.start(index), this.end(index), text)
  }

  /** A value as an int, NaN when it is none. */
  int32(index: number): number {
    return readDecimalInt32(this.buffer, this.start(index), this.end(index))
  }

  /** A value as a number, NaN when it is no integer or has more than fifteen digits. */
  integer(index: number): number {
    return readDecimal(this.buffer, this.start(index), this.end(index))
  }

  /** Index of the field `name`, which is ASCII, or -1. Of several the last one counts. */
  find(name: string): number {
    for (let index = this.count - 1; index >= 0; index -= 1) {
      if (this.#equals(this.nameStart(index), this.nameEnd(index), name)) return index
    }
    return -1
  }

  /** All fields by name; of several with one name the last one. */
  toMap(): Map<string, string> {
    const map = new Map<string, string>()
    const { buffer, count } = this
    if (count === 0) return map
    const first = this.nameStart(0)
    // A slice of a string costs less than a string from a slice of the bytes.
    const all = buffer.toString('latin1', first, this.end(count - 1))
    for (let index = 0; index < count; index += 1) {
      const start = this.start(index) - first
      const end = this.end(index) - first
      map.set(this.#name(index), this.isPlain(index) ? all.slice(start, end) : this.text(index))
    }
    return map
  }

  #name(index: number): string {
    const { buffer } = this
    const start = this.nameStart(index)
    const end = this.nameEnd(index)
    let hash = 0
    for (let at = start; at < end; at += 1) hash = (Math.imul(hash, HASH_FACTOR) + buffer[at]!) | 0
    const slot = hash & (NAMES.length - 1)
    if (this.#equals(start, end, NAMES[slot]!)) return NAMES[slot]!
    const name = buffer.toString('utf8', start, end)
    if (name.length <= NAME_LENGTH_MAX && this.#isAscii(start, end)) NAMES[slot] = name
    return name
  }

  #equals(start: number, end: number, text: string): boolean {
    if (end - start !== text.length) return false
    for (let at = 0; at < text.length; at += 1) {
      if (this.buffer[start + at] !== text.charCodeAt(at)) return false
    }
    return true
  }

  #isAscii(start: number, end: number): boolean {
    let allCodes = 0
    for (let at = start; at < end; at += 1) allCodes |= this.buffer[at]!
    return allCodes < NON_ASCII
  }
}

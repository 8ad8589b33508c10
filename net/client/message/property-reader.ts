import { dataViewOf } from '../../../engine/base/data-view.ts'
import { PropertyNames } from './property-names.ts'
import { TextCache } from './text-cache.ts'

// The separators of properties-codec.ts. Node loads a constant of another module at each use.
const NAME_VALUE_SEPARATOR = 0x01
const PROPERTY_SEPARATOR = 0x02
const WORD_BYTES = 4
/** The lowest and the highest bit of each byte in a word. */
const LOW_BITS = 0x0101_0101
const HIGH_BITS = 0x8080_8080 | 0
const NAMES = new PropertyNames()
const TAG_TEXTS = new TextCache()
/** The names of {@link FieldProperties}, as words. */
const [TAGS, KEYS, UNIQ, _KEY] = ['TAGS', 'KEYS', 'UNIQ', '_KEY'].map((text) =>
  Buffer.from(text).readInt32LE(),
)

/** The properties that are also fields of a message. */
export interface FieldProperties {
  readonly tags: string | undefined
  readonly keys: string | undefined
  readonly uniqueId: string | undefined
}

/** A getter is defined faster than a field, which needs a slot. */
const TO_JSON = { get: () => toJson, configurable: true }

function toJson(this: Map<string, string>): Record<string, string> {
  return Object.fromEntries(this)
}

/** Lets `JSON.stringify` show the entries. A subclass would not deep-equal a plain `Map`. */
export function showInJson(properties: Map<string, string>): Map<string, string> {
  return Object.defineProperty(properties, 'toJSON', TO_JSON)
}

/**
 * Decodes the properties of received messages, faster than `decodeProperties`.
 *
 * Decoding as Latin-1 is a plain copy, and gives each byte the same index in the string. So a value
 * in ASCII is a slice of one such string, and only the other values are decoded as UTF-8.
 */
export class PropertyReader {
  readonly #buffer: Buffer
  readonly #view: DataView
  /** Whether the value that was scanned last is ASCII. */
  #isAscii = true

  constructor(buffer: Buffer, view: DataView = dataViewOf(buffer)) {
    this.#buffer = buffer
    this.#view = view
  }

  /** The properties in `[start, end)`, as `decodeProperties` returns them. */
  read(start: number, end: number): Map<string, string> {
    const buffer = this.#buffer
    const latin1 = buffer.toString('latin1', start, end)
    const properties = new Map<string, string>()
    for (let at = start, valueEnd = 0; at < end; at = valueEnd + 1) {
      const known = NAMES.find(this.#view, at, end)
      const nameEnd = known === undefined ? this.#nameEnd(at, end) : at + known.bytes - 1
      const valueStart = nameEnd + 1
      valueEnd = this.#valueEnd(nameEnd, end)
      if (nameEnd === at || valueStart >= valueEnd) continue
      const value = this.#isAscii
        ? latin1.slice(valueStart - start, valueEnd - start)
        : buffer.toString('utf8', valueStart, valueEnd)
      properties.set(known === undefined ? this.#newName(at, nameEnd) : known.text, value)
    }
    return showInJson(properties)
  }

  /** Finds three of the properties that {@link read} returns, and skips the others. */
  readFields(start: number, end: number): FieldProperties {
    const buffer = this.#buffer
    const view = this.#view
    const latin1 = buffer.toString('latin1', start, end)
    let tags: string | undefined
    let keys: string | undefined
    let uniqueId: string | undefined
    for (let at = start, valueEnd = 0; at + WORD_BYTES < end; at = valueEnd + 1) {
      const word = view.getInt32(at, true)
      if (word !== TAGS && word !== KEYS && word !== UNIQ) {
        valueEnd = separatorFrom(view, at, end)
        continue
      }
      valueEnd = this.#valueEnd(at, end)
      const nameEnd = at + (word === UNIQ ? 2 * WORD_BYTES : WORD_BYTES)
      if (nameEnd + 1 >= valueEnd || buffer[nameEnd] !== NAME_VALUE_SEPARATOR) continue
      if (word === TAGS) {
        tags = TAG_TEXTS.read(buffer, view, nameEnd + 1, valueEnd)
        continue
      }
      const value = this.#isAscii
        ? latin1.slice(nameEnd + 1 - start, valueEnd - start)
        : buffer.toString('utf8', nameEnd + 1, valueEnd)
      if (word === KEYS) keys = value
      else if (view.getInt32(at + WORD_BYTES, true) === _KEY) uniqueId = value
    }
    return { tags, keys, uniqueId }
  }

  #newName(start: number, end: number): string {
    // V8 interns the keys of objects, and a Map compares interned strings by their address.
    const name = Object.keys({ [this.#buffer.toString('utf8', start, end)]: 0 })[0]!
    NAMES.add(name, this.#view, start, end + 1 - start)
    return name
  }

  /** The next separator of either kind, or `end`. */
  #nameEnd(start: number, end: number): number {
    const buffer = this.#buffer
    let at = start
    while (at < end && buffer[at] !== NAME_VALUE_SEPARATOR && buffer[at] !== PROPERTY_SEPARATOR) {
      at += 1
    }
    return at
  }

  /** The next property separator, or `end`. Sets `#isAscii`. */
  #valueEnd(start: number, end: number): number {
    const buffer = this.#buffer
    const view = this.#view
    let at = start
    let bits = 0
    for (; at + WORD_BYTES <= end; at += WORD_BYTES) {
      const word = view.getInt32(at, true)
      const marks = marksOf(word, PROPERTY_SEPARATOR)
      if (marks !== 0) {
        const before = ~marks & ((marks - 1) | 0)
        this.#isAscii = ((bits | (word & before)) & HIGH_BITS) === 0
        return at + firstMarked(marks)
      }
      bits |= word
    }
    for (; at < end && buffer[at] !== PROPERTY_SEPARATOR; at += 1) bits |= buffer[at]!
    this.#isAscii = (bits & HIGH_BITS) === 0
    return at
  }
}

/** The next property separator, or `end` if the last word has it. */
function separatorFrom(view: DataView, start: number, end: number): number {
  for (let at = start; at + WORD_BYTES <= end; at += WORD_BYTES) {
    const marks = marksOf(view.getInt32(at, true), PROPERTY_SEPARATOR)
    if (marks !== 0) return at + firstMarked(marks)
  }
  return end
}

/** Sets the high bit of the first byte of `word` that equals `byte`, and perhaps of later ones. */
function marksOf(word: number, byte: number): number {
  const rest = word ^ (byte * LOW_BITS)
  // Only a byte that is zero now borrows.
  return ((rest - LOW_BITS) | 0) & ~rest & HIGH_BITS
}

/** Index of the first marked byte. A loop would end with a mispredicted branch. */
function firstMarked(marks: number): number {
  return (31 - Math.clz32(marks & (-marks | 0))) >> 3
}

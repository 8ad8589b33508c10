import { dataViewOf } from '../../../engine/base/data-view.ts'
import { PropertyNames } from './property-names.ts'

// The separators of properties-codec.ts. Node loads a constant of another module at each use.
const NAME_VALUE_SEPARATOR = 0x01
const PROPERTY_SEPARATOR = 0x02
const WORD_BYTES = 4
/** The lowest and the highest bit of each byte in a word. */
const LOW_BITS = 0x0101_0101
const HIGH_BITS = 0x8080_8080 | 0
const NAMES = new PropertyNames()

const TO_JSON = {
  value(this: Map<string, string>) {
    return Object.fromEntries(this)
  },
  configurable: true,
  writable: true,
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

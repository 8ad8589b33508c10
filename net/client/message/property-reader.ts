import { dataViewOf } from '../../../engine/base/data-view.ts'
import { I32_BYTES } from '../../../engine/base/units.ts'
import {
  hasPropertySeparator,
  NAME_VALUE_SEPARATOR,
  PROPERTY_SEPARATOR,
} from '../../../engine/format/properties-codec.ts'
import { TextCache } from './text-cache.ts'

/** The highest bit of each byte in a word. */
const NON_ASCII_BITS = 0x8080_8080 | 0
const NAMES = new TextCache()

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

  constructor(buffer: Buffer) {
    this.#buffer = buffer
    this.#view = dataViewOf(buffer)
  }

  /** The properties in `[start, end)`, as `decodeProperties` returns them. */
  read(start: number, end: number): Map<string, string> {
    const buffer = this.#buffer
    const latin1 = buffer.toString('latin1', start, end)
    const properties = new Map<string, string>()
    for (let at = start, valueEnd = 0; at < end; at = valueEnd + 1) {
      const nameEnd = this.#nameEnd(at, end)
      const valueStart = nameEnd + 1
      valueEnd = this.#valueEnd(nameEnd, end)
      if (nameEnd === at || valueStart >= valueEnd) continue
      const value = this.#isAscii
        ? latin1.slice(valueStart - start, valueEnd - start)
        : buffer.toString('utf8', valueStart, valueEnd)
      properties.set(NAMES.read(buffer, at, nameEnd), value)
    }
    return properties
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
    for (; at + I32_BYTES <= end; at += I32_BYTES) {
      const word = view.getInt32(at, true)
      if (hasPropertySeparator(word)) break
      bits |= word
    }
    for (; at < end && buffer[at] !== PROPERTY_SEPARATOR; at += 1) bits |= buffer[at]!
    this.#isAscii = (bits & NON_ASCII_BITS) === 0
    return at
  }
}

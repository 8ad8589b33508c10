/**
 * The properties of a message, in a record, in a batch and in a send request:
 *
 *     ┌──────┬──────┬───────┬──────┬──────┬──────┬───────┬──────┬─ ─ ─
 *     │ name │ 0x01 │ value │ 0x02 │ name │ 0x01 │ value │ 0x02 │
 *     └──────┴──────┴───────┴──────┴──────┴──────┴───────┴──────┴─ ─ ─
 *
 * UTF-8. The last 0x02 may be missing. A later value of a name replaces an earlier one. An entry
 * without a name or a value is ignored. RocketMQ: `MessageDecoder.string2messageProperties` and
 * `messageProperties2String`.
 */

import { assert } from '../base/assert.ts'
import { dataViewOf } from '../base/data-view.ts'
import { I32_BYTES } from '../base/units.ts'

/** Separates a property's name from its value. */
export const NAME_VALUE_SEPARATOR = 0x01
/** Ends a property. */
export const PROPERTY_SEPARATOR = 0x02
/**
 * No stored property may contain it. Properties have no checksum, and a disk block that a torn
 * write never reached holds zeros.
 */
const NUL_CHARACTER = '\0'

export const NAME_VALUE_CHARACTER = String.fromCharCode(NAME_VALUE_SEPARATOR)
export const PROPERTY_CHARACTER = String.fromCharCode(PROPERTY_SEPARATOR)
const RESERVED_IN_NAME = new RegExp(
  `[${NUL_CHARACTER}${NAME_VALUE_CHARACTER}${PROPERTY_CHARACTER}]`,
)
const RESERVED_IN_VALUE = new RegExp(`[${NUL_CHARACTER}${PROPERTY_CHARACTER}]`)

/** A part of a buffer: `[start, end)`. Mutable: reuse one for all. */
export interface ByteRange {
  start: number
  end: number
}

/**
 * Encodes properties as the string in a send request, in the order of the map.
 * @throws {TypeError} when a name or value contains a separator or U+0000
 */
export function propertiesToString(properties: ReadonlyMap<string, string>): string {
  let text = ''
  for (const [name, value] of properties) text += propertyToString(name, value)
  return text
}

/** Encodes one property. @throws {TypeError} as {@link propertiesToString} */
export function propertyToString(name: string, value: string): string {
  if (RESERVED_IN_NAME.test(name) || !isPropertyValue(value)) throw reservedIn(name, value)
  return name + NAME_VALUE_CHARACTER + value + PROPERTY_CHARACTER
}

/** Whether `value` is free of the characters that no value may contain. */
export function isPropertyValue(value: string): boolean {
  return !RESERVED_IN_VALUE.test(value)
}

function reservedIn(name: string, value: string): TypeError {
  if (name.includes(NAME_VALUE_CHARACTER) || name.includes(PROPERTY_CHARACTER)) {
    return new TypeError(`property name holds a reserved character: ${JSON.stringify(name)}`)
  }
  if (value.includes(PROPERTY_CHARACTER)) {
    return new TypeError(`value of property ${name} holds the reserved character U+0002`)
  }
  return new TypeError(`property ${JSON.stringify(name)} holds the character U+0000`)
}

/** Properties as bytes, see {@link propertiesToString}. */
export function encodeProperties(properties: ReadonlyMap<string, string>): Buffer {
  return Buffer.from(propertiesToString(properties), 'utf8')
}

/** Decodes properties from a string. Malformed ones are treated as in Java. */
export function propertiesFromString(text: string): Map<string, string> {
  const properties = new Map<string, string>()
  for (let start = 0, end = 0; start < text.length; start = end + 1) {
    const found = text.indexOf(PROPERTY_CHARACTER, start)
    end = found < 0 ? text.length : found
    const separatorAt = text.indexOf(NAME_VALUE_CHARACTER, start)
    if (separatorAt <= start || separatorAt >= end - 1) continue
    properties.set(text.slice(start, separatorAt), text.slice(separatorAt + 1, end))
  }
  return properties
}

/** The properties in `buffer[start, end)`. */
export function decodeProperties(
  buffer: Buffer,
  start = 0,
  end = buffer.length,
): Map<string, string> {
  return propertiesFromString(buffer.toString('utf8', start, end))
}

/**
 * Finds one property without decoding the others. Sets `value` to the position of its value.
 * @returns false when it does not exist. For several names at once see {@link PropertyFinder}.
 */
export function findProperty(
  buffer: Buffer,
  start: number,
  end: number,
  name: Buffer,
  value: ByteRange,
): boolean {
  let found = false
  for (let entryStart = start; entryStart < end;) {
    const separatorAt = endOfName(buffer, entryStart, end)
    const entryEnd = endOfEntry(buffer, separatorAt, end)
    if (
      isEntry(entryStart, separatorAt, entryEnd) &&
      hasName(buffer, entryStart, separatorAt, name)
    ) {
      value.start = separatorAt + 1
      value.end = entryEnd
      found = true
    }
    entryStart = entryEnd + 1
  }
  return found
}

/** End of the name that starts at `at`: the next separator of either kind, or `end`. */
function endOfName(buffer: Buffer, at: number, end: number): number {
  // Only 0 is as small as the separators, so most bytes take one comparison.
  while (at < end && (buffer[at]! > PROPERTY_SEPARATOR || buffer[at] === 0)) at++
  return at
}

/** End of the entry that contains `at`. */
function endOfEntry(buffer: Buffer, at: number, end: number): number {
  while (at < end && buffer[at] !== PROPERTY_SEPARATOR) at++
  return at
}

/** Skips four bytes at a time while none of them ends an entry. */
function skipWords(view: DataView, start: number, end: number): number {
  let at = start
  while (at + I32_BYTES <= end && !hasPropertySeparator(view.getInt32(at, true))) at += I32_BYTES
  return at
}

/** Whether one of the four bytes of `word` ends an entry. */
function hasPropertySeparator(word: number): boolean {
  const rest = word ^ 0x0202_0202
  // Only a byte that is zero now borrows.
  return (((rest - 0x0101_0101) | 0) & ~rest & 0x8080_8080) !== 0
}

/** Whether an entry has a name and a value. */
function isEntry(entryStart: number, separatorAt: number, entryEnd: number): boolean {
  return separatorAt > entryStart && separatorAt + 1 < entryEnd
}

function hasName(buffer: Buffer, start: number, end: number, name: Buffer): boolean {
  if (end - start !== name.length) return false
  for (let index = 0; index < name.length; index++) {
    if (buffer[start + index] !== name[index]) return false
  }
  return true
}

/** Finds a fixed set of properties in one pass, without allocation. */
export class PropertyFinder {
  readonly #names: readonly Buffer[]
  /** Indexes of the names by length. Most entries are told apart by their length alone. */
  readonly #indexesOfLength: readonly (readonly number[])[]
  /** Positions of the values by the index of their names; -1 for a missing one. */
  readonly #starts: Int32Array
  readonly #ends: Int32Array
  /** The buffer of the last scan, which is mostly that of the next one. */
  #buffer: Buffer = Buffer.alloc(0)
  #view = dataViewOf(this.#buffer)

  /** @param names other methods refer to them by index */
  constructor(names: readonly string[]) {
    assert(names.length > 0, 'no property to look for')
    this.#names = names.map((name) => Buffer.from(name, 'utf8'))
    const longest = Math.max(...this.#names.map((name) => name.length))
    this.#indexesOfLength = Array.from({ length: longest + 1 }, (_, length) =>
      this.#names.flatMap((name, index) => (name.length === length ? [index] : [])),
    )
    this.#starts = new Int32Array(names.length)
    this.#ends = new Int32Array(names.length)
  }

  /** Scans the properties in `buffer[start, end)`. Replaces the previous result. */
  scan(buffer: Buffer, start: number, end: number): void {
    const starts = this.#starts
    const ends = this.#ends
    if (buffer !== this.#buffer) this.#view = dataViewOf(buffer)
    this.#buffer = buffer
    // A loop over these few words is faster than calling `fill`.
    for (let index = 0; index < starts.length; index++) {
      starts[index] = -1
      ends[index] = -1
    }
    for (let entryStart = start; entryStart < end;) {
      const separatorAt = endOfName(buffer, entryStart, end)
      const entryEnd = endOfEntry(buffer, skipWords(this.#view, separatorAt, end), end)
      const isWhole = isEntry(entryStart, separatorAt, entryEnd)
      const index = isWhole ? this.#indexOf(buffer, entryStart, separatorAt) : -1
      if (index >= 0) {
        starts[index] = separatorAt + 1
        ends[index] = entryEnd
      }
      entryStart = entryEnd + 1
    }
  }

  /** Whether the last scan found the property with this index. */
  has(index: number): boolean {
    return this.#starts[index]! >= 0
  }

  /** Where the value starts in the scanned buffer, -1 without one. */
  startOf(index: number): number {
    return this.#starts[index]!
  }

  /** Where the value ends (exclusive) in the scanned buffer, -1 without one. */
  endOf(index: number): number {
    return this.#ends[index]!
  }

  #indexOf(buffer: Buffer, start: number, end: number): number {
    const indexes = this.#indexesOfLength[end - start]
    if (indexes === undefined) return -1
    for (let at = 0; at < indexes.length; at++) {
      if (hasName(buffer, start, end, this.#names[indexes[at]!]!)) return indexes[at]!
    }
    return -1
  }
}

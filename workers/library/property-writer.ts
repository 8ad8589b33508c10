/** Encodes and checks properties in one pass, without intermediate strings. */
import { StoreError } from '../../engine/base/errors.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import { NAME_VALUE_SEPARATOR, PROPERTY_SEPARATOR } from '../../engine/format/properties-codec.ts'
import { PROPERTIES_MAX_BYTES } from '../../engine/format/record-format.ts'
import { copyBytes } from '../../engine/simd/copy-bytes.ts'
import { shown } from './arguments.ts'

const SPACE = 0x20
const ASCII_END = 0x80
const UTF8_BYTES_PER_CHARACTER_MAX = 3
/** Longer texts are left to Node's encoder, whose call takes as long as this many characters. */
const LOOP_CHARACTERS_MAX = 64
const RESERVED = {
  name: ['\0', '\u0001', '\u0002'],
  value: ['\0', '\u0002'],
  key: ['\0', '\u0002', ' '],
} as const

const KEYS = Buffer.from([...Buffer.from(PropertyName.KEYS), NAME_VALUE_SEPARATOR])
const TAGS = Buffer.from([...Buffer.from(PropertyName.TAGS), NAME_VALUE_SEPARATOR])

type Part = keyof typeof RESERVED

/** Creates the error for a message that no store can hold. */
export function illegal(message: string): StoreError {
  return new StoreError('STORE_MESSAGE_ILLEGAL', message)
}

export class PropertyWriter {
  /** A text may begin at the limit. Its length is checked before it is written. */
  static readonly BYTES = (1 + UTF8_BYTES_PER_CHARACTER_MAX) * (PROPERTIES_MAX_BYTES + KEYS.length)
  readonly bytes: Buffer
  /** End of the properties in {@link bytes}. */
  end = 0

  /** @param bytes has {@link BYTES} */
  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  add(name: unknown, value: unknown): void {
    if (name === '') throw illegal('a property has no name')
    this.#write(name, 'name', NAME_VALUE_SEPARATOR)
    this.#write(value, 'value', PROPERTY_SEPARATOR)
  }

  addKeys(keys: readonly unknown[]): void {
    this.end = copyBytes(KEYS, 0, KEYS.length, this.bytes, this.end)
    for (const key of keys) {
      if (key === '') throw illegal('a key is empty')
      this.#write(key, 'key', SPACE)
    }
    this.bytes[this.end - 1] = PROPERTY_SEPARATOR
  }

  addTags(tags: string): void {
    this.end = copyBytes(TAGS, 0, TAGS.length, this.bytes, this.end)
    this.#write(tags, 'value', PROPERTY_SEPARATOR)
  }

  #write(text: unknown, part: Part, separator: number): void {
    if (typeof text !== 'string') {
      throw illegal(
        `${part === 'key' ? 'a key' : `a property ${part}`} is ${shown(text)}, not a text`,
      )
    }
    const { bytes, end: start } = this
    const { length } = text
    const lowest = part === 'key' ? SPACE + 1 : PROPERTY_SEPARATOR + 1
    let count = 0
    if (length <= LOOP_CHARACTERS_MAX) {
      for (; count < length; count += 1) {
        const code = text.charCodeAt(count)
        if (code < lowest || code >= ASCII_END) break
        bytes[start + count] = code
      }
    }
    const end = count === length ? start + count : this.#writeAny(text, part)
    if (end >= PROPERTIES_MAX_BYTES) throw tooLong()
    bytes[end] = separator
    this.end = end + 1
  }

  /** @returns the end of the text */
  #writeAny(text: string, part: Part): number {
    if (text.length > PROPERTIES_MAX_BYTES) throw tooLong()
    if (RESERVED[part].some((character) => text.includes(character))) throw reserved(text, part)
    return this.end + this.bytes.write(text, this.end)
  }
}

export function tooLong(): StoreError {
  return illegal(`the properties are longer than ${PROPERTIES_MAX_BYTES} bytes`)
}

/** Programs may test for a `TypeError`, or for the code. */
function reserved(text: string, part: Part): Error {
  if (part === 'key' && text.includes(' ')) return illegal(`the key ${shown(text)} has a space`)
  const error = new TypeError(`${shown(text)} has a reserved character: U+0000, U+0001 or U+0002`)
  return Object.assign(error, { code: 'STORE_MESSAGE_ILLEGAL' })
}

/** Writes the ext fields of a frequent response straight from its header, without a map. */
import { I32_BYTES } from '../../engine/base/units.ts'
import { asciiBytes } from '../remoting/ascii-bytes.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from '../remoting/decimal.ts'
import { writeValue } from '../remoting/header-binary.ts'
import { ESCAPE_BYTES_MAX, writePlainText } from '../remoting/json-writer.ts'
import type { PreparedFields, SerializeType } from '../remoting/remoting-command.ts'
import { nameBytes, writeBytes, writeNumberField } from './binary-fields.ts'

const QUOTE = 0x22

/** A number is a safe integer. An undefined field is left out. */
type Value = string | number | undefined

/** The names of a header's fields in both encodings. */
export class HeaderNames {
  readonly texts: readonly string[]
  readonly json: readonly Uint8Array[]
  readonly binary: readonly Uint8Array[]
  /** Room for all fields, without the characters of their texts. */
  readonly bytesMax: number

  constructor(texts: readonly string[]) {
    this.texts = texts
    this.json = texts.map((name, index) => asciiBytes(`${index === 0 ? '' : ','}"${name}":`))
    this.binary = texts.map(nameBytes)
    this.bytesMax = this.json.reduce((sum, { length }) => {
      return sum + length + I32_BYTES + DECIMAL_BYTES_MAX
    }, 0)
  }
}

export class PreparedHeader implements PreparedFields {
  readonly #names: HeaderNames
  readonly #values: readonly Value[]
  readonly #serializeType: SerializeType

  /** @param values in the order of the names. The first one is never left out. */
  constructor(
    names: HeaderNames,
    values: readonly [string | number, ...Value[]],
    serializeType: SerializeType,
  ) {
    this.#names = names
    this.#values = values
    this.#serializeType = serializeType
  }

  get bytesMax(): number {
    let textLength = 0
    for (const value of this.#values) if (typeof value === 'string') textLength += value.length
    return this.#names.bytesMax + textLength * ESCAPE_BYTES_MAX
  }

  write(buffer: Buffer, at: number): number {
    const values = this.#values
    const { binary, json } = this.#names
    const isJson = this.#serializeType === 'JSON'
    let end = at
    for (let index = 0; index < values.length; index += 1) {
      const value = values[index]
      if (value === undefined) continue
      if (isJson) end = writeJsonValue(buffer, writeBytes(buffer, end, json[index]!), value)
      else if (typeof value === 'number') end = writeNumberField(buffer, end, binary[index]!, value)
      else end = writeValue(buffer, writeBytes(buffer, end, binary[index]!), value)
    }
    return end
  }

  toMap(): Map<string, string> {
    const fields = new Map<string, string>()
    for (const [index, value] of this.#values.entries()) {
      if (value !== undefined) fields.set(this.#names.texts[index]!, String(value))
    }
    return fields
  }
}

function writeJsonValue(buffer: Buffer, at: number, value: string | number): number {
  if (typeof value === 'string') {
    const end = writePlainText(buffer, at, value)
    return end >= 0 ? end : at + buffer.write(JSON.stringify(value), at)
  }
  const end = writeDecimal(buffer, at + 1, value)
  buffer[at] = QUOTE
  buffer[end] = QUOTE
  return end + 1
}

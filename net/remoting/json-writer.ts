import { KIB } from '../../engine/base/units.ts'
import { asciiBytes } from './ascii-bytes.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from './decimal.ts'
import type { PreparedFields } from './remoting-command.ts'

const QUOTE = 0x22
const NON_ASCII = 0x80

/** Most bytes for one UTF-16 unit: in UTF-8, and as an escape such as `\u0001`. */
const UTF8_BYTES_MAX = 3
export const ESCAPE_BYTES_MAX = 6
/** A buffer that has grown beyond this size is not reused. */
const BUFFER_BYTES = 64 * KIB

/** The escape of each byte of UTF-8; empty for one that stands for itself. */
const ESCAPES = Array.from({ length: 256 }, (_, code) => {
  const written = JSON.stringify(String.fromCharCode(code)).slice(1, -1)
  return asciiBytes(written.length === 1 ? '' : written)
})
const IS_PLAIN = Uint8Array.from(ESCAPES, ({ length }) => (length === 0 ? 1 : 0))

/**
 * Writes JSON as UTF-8 into a reused buffer. Joining strings instead would copy a header three
 * times, and allocate several times its size.
 */
export class JsonWriter {
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  #at = 0

  /** Starts a new document, which overwrites the last one. */
  reset(): void {
    if (this.#buffer.length > BUFFER_BYTES) this.#buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
    this.#at = 0
  }

  /** The document. It is valid until {@link reset}. */
  written(): Buffer {
    return this.#buffer.subarray(0, this.#at)
  }

  byte(code: number): void {
    this.#reserve(1)[this.#at] = code
    this.#at += 1
  }

  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length).set(bytes, this.#at)
    this.#at += bytes.length
  }

  /** Writes a safe integer. */
  integer(value: number): void {
    this.#at = writeDecimal(this.#reserve(DECIMAL_BYTES_MAX), this.#at, value)
  }

  /** Writes text that is JSON already. */
  raw(json: string): void {
    this.#at += this.#reserve(json.length * UTF8_BYTES_MAX).write(json, this.#at)
  }

  /** Writes members of an object. */
  prepared(fields: PreparedFields): void {
    this.#at = fields.write(this.#reserve(fields.bytesMax), this.#at)
  }

  /** Writes `text` in quotes, exactly as `JSON.stringify` does. */
  text(text: string): void {
    const end = writePlainText(this.#reserve(text.length + 2), this.#at, text)
    if (end < 0) this.#anyText(text)
    else this.#at = end
  }

  /** Encodes `text` after the space for the result, and copies it from there with escapes. */
  #anyText(text: string): void {
    // An unpaired surrogate has an escape, but no UTF-8.
    if (!text.isWellFormed()) {
      this.raw(JSON.stringify(text))
      return
    }
    const resultBytesMax = text.length * ESCAPE_BYTES_MAX + 2
    const buffer = this.#reserve(resultBytesMax + text.length * UTF8_BYTES_MAX)
    let at = this.#at
    const start = at + resultBytesMax
    const end = start + buffer.write(text, start)
    buffer[at++] = QUOTE
    for (let from = start; from < end; from += 1) {
      const code = buffer[from]!
      if (IS_PLAIN[code] === 1) {
        buffer[at++] = code
        continue
      }
      const escaped = ESCAPES[code]!
      for (let index = 0; index < escaped.length; index += 1) buffer[at++] = escaped[index]!
    }
    buffer[at] = QUOTE
    this.#at = at + 1
  }

  /** The buffer, with room for `bytes` more. */
  #reserve(bytes: number): Buffer {
    if (this.#at + bytes > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(this.#at + bytes, 2 * this.#buffer.length))
      this.#buffer.copy(larger, 0, 0, this.#at)
      this.#buffer = larger
    }
    return this.#buffer
  }
}

/** Writes `text` in quotes; the position after it, or -1 unless it is ASCII without escapes. */
export function writePlainText(buffer: Buffer, at: number, text: string): number {
  const { length } = text
  const start = at + 1
  for (let index = 0; index < length; index += 1) {
    const code = text.charCodeAt(index)
    if (code >= NON_ASCII || IS_PLAIN[code] === 0) return -1
    buffer[start + index] = code
  }
  buffer[at] = QUOTE
  buffer[start + length] = QUOTE
  return start + length + 1
}

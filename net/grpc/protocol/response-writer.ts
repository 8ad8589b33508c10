/** Writes the responses of a call field by field, each behind gRPC's prefix. */
import { assert } from '../../../engine/base/assert.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import { PAYLOAD_BYTES_MAX } from '../http2/frames.ts'
import { PREFIX_BYTES, writePrefix } from '../transport/message-prefix.ts'
import { MS_NANOS } from './messages.ts'
import { OK, type Status } from './status.ts'
import { TIME_NANOS, TIME_SECONDS } from './tags.ts'
import { lengthTag, varintBytes, varintTag, writeField, writeVarint } from './wire.ts'

/** A tag, and a number or a length. */
const FIELD_HEAD_BYTES_MAX = 16
/** Tags and numbers up to this take one byte. */
const SMALL_MAX = 0x7f
/** A piece is completed when it has this size. Longer bodies are pieces of their own. */
export const PIECE_BYTES = PAYLOAD_BYTES_MAX
const ASCII_MAX = 0x7f
/** For longer texts, a call into Node is faster than a loop. */
const LOOP_UNITS_MAX = 20
const NO_BYTES: Buffer = Buffer.alloc(0)
const NO_PIECES: readonly Buffer[] = []

const STATUS_CODE = varintTag(1)
const STATUS_MESSAGE = lengthTag(2)
const OK_FIELDS = fieldsOf(OK)

/** Reuse it: its buffer grows to the largest response, without long bodies. */
export class ResponseWriter {
  #bytes = Buffer.allocUnsafeSlow(2 * PIECE_BYTES)
  #at = 0
  #responseAt = 0
  /** The long body that ends the current response. */
  #tail = NO_BYTES
  #pieces = NO_PIECES

  /** Starts the first response of a call, and drops what a failed call has left. */
  begin(): void {
    this.#at = 0
    this.#tail = NO_BYTES
    this.#pieces = NO_PIECES
    this.#beginResponse()
  }

  /** Starts a further response of a stream. */
  next(): void {
    this.#endResponse()
    if (this.#at >= PIECE_BYTES) this.#endPiece()
    this.#beginResponse()
  }

  /** @returns the pieces for `Call.writeFramed`. A short one is valid until {@link begin}. */
  finish(): readonly Buffer[] {
    this.#endResponse()
    if (this.#at >= PIECE_BYTES) this.#endPiece()
    const pieces = this.#pieces
    this.#pieces = NO_PIECES
    if (this.#at === 0) return pieces
    const last = this.#bytes.subarray(0, this.#at)
    return pieces === NO_PIECES ? [last] : [...pieces, last]
  }

  /** @param value a safe integer that is not negative */
  number(tag: number, value: number): void {
    this.#reserve(0)
    this.#at = this.#writeHead(tag, value)
  }

  /** @param source valid UTF-8, if the field is a string */
  range(tag: number, source: Buffer, start: number, end: number): void {
    this.#reserve(end - start)
    const at = this.#writeHead(tag, end - start)
    this.#at = copyBytes(source, start, end, this.#bytes, at)
  }

  /** Adds fields that are encoded. */
  fields(encoded: Uint8Array): void {
    this.#reserve(encoded.length)
    this.#bytes.set(encoded, this.#at)
    this.#at += encoded.length
  }

  /** Like {@link range}, as the last field of its response. Long ones are not copied. */
  body(tag: number, source: Buffer, start: number, end: number): void {
    if (end - start < PIECE_BYTES) return this.range(tag, source, start, end)
    this.number(tag, end - start)
    this.#tail = source.subarray(start, end)
  }

  text(tag: number, text: string): void {
    const { length } = text
    this.#reserve(length)
    const bytes = this.#bytes
    const start = this.#writeHead(tag, length)
    if (writeAscii(text, bytes, start)) {
      this.#at = start + length
    } else {
      const encoded = Buffer.from(text)
      this.range(tag, encoded, 0, encoded.length)
    }
  }

  /** @param ms since 1970 */
  timestamp(tag: number, ms: number): void {
    const seconds = Math.floor(ms / SECOND_MS)
    const mark = this.open(tag)
    this.number(TIME_SECONDS, seconds)
    this.number(TIME_NANOS, (ms - seconds * SECOND_MS) * MS_NANOS)
    this.close(mark)
  }

  status(tag: number, status: Status): void {
    if (status === OK) return this.range(tag, OK_FIELDS, 0, OK_FIELDS.length)
    const mark = this.open(tag)
    this.number(STATUS_CODE, status.code)
    this.text(STATUS_MESSAGE, status.message)
    this.close(mark)
  }

  /**
   * Starts a nested message.
   * @param expectedBytes a good guess saves moving its fields when their length is known
   * @returns the argument of {@link close}
   */
  open(tag: number, expectedBytes = 0): number {
    this.#reserve(0)
    const mark = writeVarint(this.#bytes, this.#at, tag)
    const lengthBytes = varintBytes(expectedBytes)
    // Until the length is known, its first byte tells how many are kept for it.
    this.#bytes[mark] = lengthBytes
    this.#at = mark + lengthBytes
    return mark
  }

  close(mark: number): void {
    const start = mark + this.#bytes[mark]!
    const length = this.#at - start + this.#tail.length
    const neededStart = mark + varintBytes(length)
    if (neededStart !== start) {
      this.#reserve(0)
      this.#bytes.copyWithin(neededStart, start, this.#at)
      this.#at += neededStart - start
    }
    writeVarint(this.#bytes, mark, length)
  }

  /** @returns the end of the tag and its number or length */
  #writeHead(tag: number, value: number): number {
    const bytes = this.#bytes
    const at = this.#at
    if (tag > SMALL_MAX || value > SMALL_MAX) return writeField(bytes, at, tag, value)
    bytes[at] = tag
    bytes[at + 1] = value
    return at + 2
  }

  #beginResponse(): void {
    this.#reserve(PREFIX_BYTES)
    this.#responseAt = this.#at
    this.#at += PREFIX_BYTES
  }

  #endResponse(): void {
    const start = this.#responseAt
    assert(this.#at >= start + PREFIX_BYTES, 'a response has begun')
    writePrefix(this.#bytes, start, this.#at - start - PREFIX_BYTES + this.#tail.length)
    if (this.#tail.length === 0) return
    this.#endPiece()
    this.#pieces = [...this.#pieces, this.#tail]
    this.#tail = NO_BYTES
  }

  #endPiece(): void {
    const piece = Buffer.allocUnsafe(this.#at)
    this.#bytes.copy(piece, 0, 0, this.#at)
    this.#pieces = [...this.#pieces, piece]
    this.#at = 0
  }

  #reserve(valueBytes: number): void {
    const neededBytes = this.#at + FIELD_HEAD_BYTES_MAX + valueBytes
    if (neededBytes > this.#bytes.length) this.#grow(neededBytes)
  }

  #grow(neededBytes: number): void {
    const larger = Buffer.allocUnsafeSlow(2 * neededBytes)
    this.#bytes.copy(larger, 0, 0, this.#at)
    this.#bytes = larger
  }
}

function fieldsOf({ code, message }: Status): Buffer {
  const bytes = Buffer.alloc(2 * FIELD_HEAD_BYTES_MAX + message.length)
  const at = writeField(
    bytes,
    writeField(bytes, 0, STATUS_CODE, code),
    STATUS_MESSAGE,
    message.length,
  )
  return bytes.subarray(0, at + bytes.write(message, at))
}

/**
 * @param bytes has room for the text as ASCII, and for one more character of any kind
 * @returns false if the text has other characters
 */
function writeAscii(text: string, bytes: Buffer, start: number): boolean {
  const { length } = text
  if (length > LOOP_UNITS_MAX) return bytes.write(text, start) === length
  let bits = 0
  for (let index = 0; index < length; index += 1) {
    const unit = text.charCodeAt(index)
    bytes[start + index] = unit
    bits |= unit
  }
  return bits <= ASCII_MAX
}

import { equalBytes } from '../../../engine/base/equal-bytes.ts'
import { readDecimal } from '../../remoting/decimal.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'

const QUOTE = 0x22
const COLON = 0x3a
const COMMA = 0x2c
const CLOSING_BRACE = 0x7d
const SPACE = 0x20

/**
 * Finds one field in JSON headers without parsing them, whatever the order of their fields. It is
 * mostly as far from the start or the end as in the header before. Its value must be a number, or
 * a string without escapes.
 */
export class ResponseField {
  /** The value that {@link find} found, without quotes. */
  start = 0
  bytes = 0
  /** With its quotes, which a text inside a string cannot have unescaped. */
  readonly #name: Buffer
  #fromStart = 0
  #fromEnd = 0

  constructor(name: string) {
    this.#name = Buffer.from(`"${name}"`)
  }

  /** Whether the header has the field. */
  find({ buffer, headerStart: start, headerEnd: end }: RawFrame): boolean {
    let at = this.#search(buffer, start, end)
    if (at === -1) return false
    this.#fromStart = at - start
    this.#fromEnd = end - at
    at += this.#name.length
    while (at < end && (buffer[at] === COLON || buffer[at]! <= SPACE)) at += 1
    this.start = buffer[at] === QUOTE ? at + 1 : at
    for (at = this.start; at < end && !endsValue(buffer[at]!);) at += 1
    this.bytes = at - this.start
    return true
  }

  /** The field as an integer; NaN when it is missing or no integer. */
  integerIn(frame: RawFrame): number {
    if (!this.find(frame)) return Number.NaN
    return readDecimal(frame.buffer, this.start, this.start + this.bytes)
  }

  #isAt(buffer: Buffer, at: number, start: number, end: number): boolean {
    const nameEnd = at + this.#name.length
    return at >= start && nameEnd < end && equalBytes(buffer, at, nameEnd, this.#name)
  }

  #search(buffer: Buffer, start: number, end: number): number {
    if (this.#isAt(buffer, start + this.#fromStart, start, end)) return start + this.#fromStart
    if (this.#isAt(buffer, end - this.#fromEnd, start, end)) return end - this.#fromEnd
    for (let at = start; at < end; at++) {
      if (buffer[at] === QUOTE && this.#isAt(buffer, at, start, end)) return at
    }
    return -1
  }
}

function endsValue(byte: number): boolean {
  return byte === QUOTE || byte === COMMA || byte === CLOSING_BRACE || byte <= SPACE
}

/**
 * Splits a file or a pipe into lines, without changing their bytes. A line ends with a line feed,
 * or with a carriage return and a line feed. A byte-order mark is removed, and UTF-16, which cannot
 * be split as bytes, is converted to UTF-8.
 */
import type { Readable } from 'node:stream'
import { TextDecoder } from 'node:util'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { MIB } from '../../engine/base/units.ts'
import { TextEncodingError, wideText } from '../protocol/text-encoding.ts'

export interface InputLine {
  /** From 1. */
  readonly number: number
  readonly bytes: Buffer
}

/** Longest line: a file without line ends must not fill the memory. */
const LINE_BYTES_MAX = 256 * MIB
/** The longest byte-order mark, that of UTF-32, begins like that of UTF-16. */
const UTF32_MARK = Buffer.from('fffe0000', 'hex')
const UTF8_MARK_BYTES = 3
const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d

/** @throws {TextEncodingError} `TEXT_ENCODING_INVALID` with the line's number */
export async function* inputLines(input: Readable): AsyncGenerator<InputLine, void, undefined> {
  let number = 1
  let parts: Buffer[] = []
  let partBytes = 0
  try {
    for await (const chunk of utf8Chunks(input)) {
      let start = 0
      for (let end = chunk.indexOf(LINE_FEED); end !== -1; end = chunk.indexOf(LINE_FEED, start)) {
        parts.push(chunk.subarray(start, end))
        yield { number, bytes: withoutReturn(joined(parts)) }
        number += 1
        parts = []
        partBytes = 0
        start = end + 1
      }
      if (start === chunk.length) continue
      parts.push(chunk.subarray(start))
      partBytes += chunk.length - start
      if (partBytes > LINE_BYTES_MAX) {
        throw new TextEncodingError(`it has no end within ${LINE_BYTES_MAX / MIB} MiB`)
      }
    }
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error
    throw new TextEncodingError(`line ${number}: ${error.message}`, { cause: error.cause })
  }
  if (parts.length > 0) yield { number, bytes: joined(parts) }
}

function joined(parts: readonly Buffer[]): Buffer {
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}

function withoutReturn(line: Buffer): Buffer {
  return line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line
}

/** The bytes of `input` without a byte-order mark, converted from UTF-16 if necessary. */
async function* utf8Chunks(input: Readable): AsyncGenerator<Buffer, void, undefined> {
  let head = Buffer.alloc(0)
  let decoder: TextDecoder | undefined
  let isBegun = false
  for await (const part of input) {
    const bytes = Buffer.isBuffer(part) ? part : Buffer.from(part)
    if (isBegun) {
      yield decoder === undefined ? bytes : recoded(decoder, bytes)
      continue
    }
    head = Buffer.concat([head, bytes])
    if (head.length < UTF32_MARK.length && !head.includes(LINE_FEED)) continue
    isBegun = true
    decoder = decoderOf(head)
    yield begun(head, decoder)
  }
  if (!isBegun) {
    decoder = decoderOf(head)
    yield begun(head, decoder)
  }
  if (decoder !== undefined) yield recoded(decoder)
}

/** Undefined for UTF-8, which needs none. */
function decoderOf(head: Buffer): TextDecoder | undefined {
  if (UTF32_MARK.equals(head.subarray(0, UTF32_MARK.length))) throw wideText()
  const encoding = getBOMEncoding(head) ?? 'utf-8'
  return encoding === 'utf-8' ? undefined : new TextDecoder(encoding, { fatal: true })
}

function begun(head: Buffer, decoder: TextDecoder | undefined): Buffer {
  if (decoder !== undefined) return recoded(decoder, head)
  return head.subarray(getBOMEncoding(head) === null ? 0 : UTF8_MARK_BYTES)
}

/** Converts `bytes` to UTF-8; without them, the rest that the decoder has buffered. */
function recoded(decoder: TextDecoder, bytes?: Buffer): Buffer {
  try {
    return Buffer.from(decoder.decode(bytes, { stream: bytes !== undefined }))
  } catch (error) {
    throw new TextEncodingError('it is broken UTF-16', { cause: error })
  }
}

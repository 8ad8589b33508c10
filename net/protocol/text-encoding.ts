/**
 * Detects the encoding of files that people edit. Editors and shells on Windows write UTF-8 with a
 * byte-order mark, or UTF-16, which RocketMQ's formats never use.
 *
 *   EF BB BF …        UTF-8      FF FE … | x 00 …        UTF-16, little-endian
 *   FE FF … | 00 x …  UTF-16, big-endian
 *   FF FE 00 00 … | 00 00 FE FF … | x 00 00 00 …         UTF-32: refused
 */
import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { AgenaError } from '../../engine/base/errors.ts'

/** Codes of {@link TextEncodingError}. */
export type TextEncodingErrorCode =
  /** Text is in an unsupported encoding, or invalid in its own. Save the file as UTF-8. */
  'TEXT_ENCODING_INVALID'

/** Text that cannot be decoded without loss. */
export class TextEncodingError extends AgenaError<TextEncodingErrorCode> {
  override readonly name = 'TextEncodingError'

  constructor(message: string, options?: ErrorOptions) {
    super('TEXT_ENCODING_INVALID', message, options)
  }
}

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32'

export interface EncodingMark {
  readonly encoding: TextEncoding
  /** Bytes before the text. */
  readonly markBytes: number
}

/** The longest first: the mark of UTF-32 begins with that of UTF-16. */
const MARKS: readonly (readonly [mark: readonly number[], encoding: TextEncoding])[] = [
  [[0xff, 0xfe, 0, 0], 'utf-32'],
  [[0, 0, 0xfe, 0xff], 'utf-32'],
  [[0xef, 0xbb, 0xbf], 'utf-8'],
  [[0xff, 0xfe], 'utf-16le'],
  [[0xfe, 0xff], 'utf-16be'],
]

/** The byte-order mark at the start of `bytes`. */
export function encodingMark(bytes: Uint8Array): EncodingMark | undefined {
  const found = MARKS.find(([mark]) => mark.every((byte, at) => bytes[at] === byte))
  return found === undefined ? undefined : { encoding: found[1], markBytes: found[0].length }
}

/** Whether `bytes` may be the beginning of a longer mark. */
export function mayBecomeMark(bytes: Uint8Array): boolean {
  return MARKS.some(
    ([mark]) => bytes.length < mark.length && bytes.every((byte, at) => mark[at] === byte),
  )
}

/** The encoding of text without a mark, if its first character is ASCII. */
export function unmarkedEncoding(bytes: Uint8Array): TextEncoding {
  const [first, second, third] = bytes
  // A file of zeros only is left by a loss of power.
  if (first === 0 && second !== undefined && second !== 0) return 'utf-16be'
  if (first === undefined || first === 0 || second !== 0) return 'utf-8'
  return third === 0 ? 'utf-32' : 'utf-16le'
}

/** @throws {TextEncodingError} for UTF-32, which Node cannot decode */
export function textDecoder(encoding: TextEncoding): TextDecoder {
  if (encoding !== 'utf-32') return new TextDecoder(encoding, { fatal: true })
  throw new TextEncodingError('the text is in UTF-32: save it in UTF-8')
}

/**
 * The text of a file without its mark. Its first character must be ASCII.
 * @returns undefined without a mark and with invalid UTF-8: the encoding is unknown
 * @throws {TextEncodingError}
 */
export function decodeText(bytes: Uint8Array): string | undefined {
  const { encoding, markBytes } = encodingMark(bytes) ?? {
    encoding: unmarkedEncoding(bytes),
    markBytes: 0,
  }
  if (markBytes === 0 && encoding === 'utf-8' && !isUtf8(bytes)) return undefined
  const decoder = textDecoder(encoding)
  try {
    return decoder.decode(bytes)
  } catch (error) {
    const name = encoding.slice(0, 'utf-16'.length).toUpperCase()
    throw new TextEncodingError(`the text begins as ${name} does, but is broken`, { cause: error })
  }
}

/** Number of the first line that is not in UTF-8, from 1. */
export function lineNotInUtf8(bytes: Buffer): number {
  let line = 1
  for (let start = 0; ; line += 1) {
    const end = bytes.indexOf(0x0a, start)
    if (end === -1 || !isUtf8(bytes.subarray(start, end))) return line
    start = end + 1
  }
}

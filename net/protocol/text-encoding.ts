/**
 * Decodes the files that people save, as browsers do: a byte-order mark selects UTF-8 or UTF-16,
 * and a file without one is in UTF-8. Lines may end as on any system.
 */
import { isUtf8 } from 'node:buffer'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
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

/** Zeros beside the first letter. A file of zeros only is left by a loss of power. */
const WIDE_START = /^(\0{1,2}[^\0]|[^\0]\0)/

/**
 * The text of a file, with line feeds as line ends, and with U+FFFD for invalid bytes.
 * @throws {TextEncodingError}
 */
export function decodeText(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes)
  if (WIDE_START.test(text)) throw wideText()
  return text.replaceAll(/\r\n?/g, '\n')
}

/** Like {@link decodeText}, but rejects invalid bytes. @throws {TextEncodingError} */
export function decodeValidText(bytes: Uint8Array): string {
  const text = decodeText(bytes)
  const at = text.indexOf('\ufffd')
  if (at === -1 || isUtf8(bytes)) return text
  const line = text.slice(0, at).split('\n').length
  throw new TextEncodingError(`line ${line} is not in UTF-8: save the file in UTF-8`)
}

export function wideText(): TextEncodingError {
  const encodings = 'in UTF-32, or in UTF-16 without a byte-order mark'
  return new TextEncodingError(`the text is ${encodings}: save it in UTF-8`)
}

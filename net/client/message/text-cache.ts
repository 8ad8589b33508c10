import { BytesMap } from '../../../engine/base/bytes-map.ts'

type Decode = (buffer: Buffer, start: number, end: number) => string

/** The cache starts again when it is full, which happens only when the texts hardly repeat. */
const TEXT_COUNT_MAX = 4096
const TEXT_BYTES_MAX = 256

const decodeUtf8: Decode = (buffer, start, end) => buffer.toString('utf8', start, end)

/**
 * Decodes texts that many messages have in common, such as hosts and property names. A cached text
 * needs no allocation, and a `Map` need not compute its hash again.
 */
export class TextCache {
  readonly #decode: Decode
  #texts = new BytesMap<string>()

  constructor(decode: Decode = decodeUtf8) {
    this.#decode = decode
  }

  /** The text of `buffer[start, end)`. */
  read(buffer: Buffer, start: number, end: number): string {
    return this.#texts.get(buffer, start, end, 0) ?? this.#add(buffer, start, end)
  }

  #add(buffer: Buffer, start: number, end: number): string {
    const text = this.#decode(buffer, start, end)
    if (this.#texts.size === TEXT_COUNT_MAX) this.#texts = new BytesMap()
    if (end - start <= TEXT_BYTES_MAX) this.#texts.set(buffer, start, end, 0, text)
    return text
  }
}

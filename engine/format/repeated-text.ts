/** Caches the last decoded text, because consecutive records often repeat it. */
export class RepeatedText {
  readonly #decode: (buffer: Buffer, start: number, end: number) => string
  /** A copy of the last bytes, since their buffer may be reused. */
  readonly #bytes: number[] = []
  #length = -1
  #text = ''

  constructor(decode: (buffer: Buffer, start: number, end: number) => string) {
    this.#decode = decode
  }

  /** The text of `buffer[start, end)`. */
  read(buffer: Buffer, start: number, end: number): string {
    if (!this.#isSame(buffer, start, end)) {
      this.#text = this.#decode(buffer, start, end)
      this.#length = end - start
      for (let at = 0; at < end - start; at++) this.#bytes[at] = buffer[start + at]!
    }
    return this.#text
  }

  #isSame(buffer: Buffer, start: number, end: number): boolean {
    if (end - start !== this.#length) return false
    for (let at = 0; at < end - start; at++) {
      if (buffer[start + at] !== this.#bytes[at]) return false
    }
    return true
  }
}

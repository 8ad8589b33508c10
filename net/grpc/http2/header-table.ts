/** The tables of HPACK (RFC 7541, 2.3 and 4). An entry keeps what was read from a field's value. */
import type { FieldName, FieldNames } from './field-names.ts'
import { Http2Error } from './frames.ts'

/** The size of every client's table, since this server announces no other. */
export const TABLE_BYTES_MAX = 4096
/** A field counts as this much more than its name and value. */
export const FIELD_OVERHEAD_BYTES = 32
const ENTRY_COUNT_MAX = TABLE_BYTES_MAX / FIELD_OVERHEAD_BYTES

/** Appendix A, from index 1. A value follows its name after `=`. */
const STATIC_FIELDS = `
  :authority :method=GET :method=POST :path=/ :path=/index.html :scheme=http :scheme=https
  :status=200 :status=204 :status=206 :status=304 :status=400 :status=404 :status=500
  accept-charset accept-encoding=gzip, deflate accept-language accept-ranges accept
  access-control-allow-origin age allow authorization cache-control content-disposition
  content-encoding content-language content-length content-location content-range content-type
  cookie date etag expect expires from host if-match if-modified-since if-none-match if-range
  if-unmodified-since last-modified link location max-forwards proxy-authenticate
  proxy-authorization range referer refresh retry-after server set-cookie
  strict-transport-security transfer-encoding user-agent vary via www-authenticate`
  .trim()
  .split(/(?<!,)\s+/)
export const FIRST_DYNAMIC_INDEX = STATIC_FIELDS.length + 1

/** A decoded header field. The object is reused: copy what you keep. */
export interface Field {
  name: FieldName
  nameBytes: number
  valueBytes: number
  /** From the name's reader, or `MALFORMED`. Undefined if the name has no reader. */
  value: unknown
}

export function sizeOf({ nameBytes, valueBytes }: Field): number {
  return nameBytes + valueBytes + FIELD_OVERHEAD_BYTES
}

/** The static table, which all connections of a server share. */
export function staticFieldsOf(names: FieldNames): readonly Field[] {
  return STATIC_FIELDS.map((text) => {
    const [nameBytes, valueBytes = Buffer.alloc(0)] = text.split('=').map((one) => Buffer.from(one))
    const name = names.find(nameBytes!, 0, nameBytes!.length)
    const value = name.reader?.read(valueBytes, 0, valueBytes.length)
    return { name, nameBytes: nameBytes!.length, valueBytes: valueBytes.length, value }
  })
}

export class HeaderTable {
  readonly #staticFields: readonly Field[]
  /** A ring, whose objects are reused. */
  readonly #entries: Field[] = []
  #newest = -1
  #count = 0
  #usedBytes = 0
  #bytesMax = TABLE_BYTES_MAX

  constructor(staticFields: readonly Field[]) {
    this.#staticFields = staticFields
  }

  /** @throws {Http2Error} */
  at(index: number): Field {
    const age = index - this.#staticFields.length - 1
    if (index === 0 || age >= this.#count) {
      throw new Http2Error('COMPRESSION_ERROR', `the header table has no entry ${index}`)
    }
    return age < 0 ? this.#staticFields[index - 1]! : this.#entryOfAge(age)
  }

  /** Adds a copy. A field that is larger than the table empties it. */
  add(field: Field): void {
    const bytes = sizeOf(field)
    this.#evictTo(this.#bytesMax - bytes)
    if (bytes > this.#bytesMax) return
    this.#newest = (this.#newest + 1) & (ENTRY_COUNT_MAX - 1)
    this.#count += 1
    this.#usedBytes += bytes
    const { name, nameBytes, valueBytes, value } = field
    if (this.#newest === this.#entries.length) {
      this.#entries.push({ name, nameBytes, valueBytes, value })
      return
    }
    const entry = this.#entries[this.#newest]!
    entry.name = name
    entry.nameBytes = nameBytes
    entry.valueBytes = valueBytes
    entry.value = value
  }

  /** @throws {Http2Error} */
  resize(bytesMax: number): void {
    if (bytesMax > TABLE_BYTES_MAX) {
      throw new Http2Error('COMPRESSION_ERROR', `a header table of ${bytesMax} bytes is too large`)
    }
    this.#bytesMax = bytesMax
    this.#evictTo(bytesMax)
  }

  #entryOfAge(age: number): Field {
    return this.#entries[(this.#newest - age) & (ENTRY_COUNT_MAX - 1)]!
  }

  #evictTo(bytes: number): void {
    while (this.#count > 0 && this.#usedBytes > bytes) {
      this.#count -= 1
      const oldest = this.#entryOfAge(this.#count)
      this.#usedBytes -= sizeOf(oldest)
      oldest.value = undefined
    }
  }
}

/** Encodes header blocks, without Huffman codes. `header-decoder.ts` shows the format. */
import { Http2Error } from './frames.ts'
import { FIELD_OVERHEAD_BYTES, FIRST_DYNAMIC_INDEX, TABLE_BYTES_MAX } from './header-table.ts'
import { FIELDS_BYTES_MAX } from './request-fields.ts'

/** Sets the table's size to 0. A client that announces a smaller table needs no reaction then. */
export const NO_TABLE = 0x20

const INDEXED = 0x80
const ADDED = 0x40
const LITERAL = 0
const SHORT_MAX = 0x7f
const MORE = 0x80
const STATUS_200 = 0x88

/** A field takes fewer bytes in a block than the table counts for it. */
const block = new Uint8Array(FIELDS_BYTES_MAX)

/**
 * A block of a response. It uses no dynamic table, so it serves all connections.
 * @param fields names and values in ASCII
 */
export function encodeFields(fields: Readonly<Record<string, string>>): Uint8Array {
  let at = 0
  for (const [name, value] of Object.entries(fields)) {
    if (name === ':status' && value === '200') block[at++] = STATUS_200
    else at = writeLiteral(at, LITERAL, name, value)
  }
  return Buffer.from(block.subarray(0, at))
}

interface Column {
  readonly name: string
  /** The values in the table, each with the number of entries that were added before it. */
  readonly numbers: Map<string, number>
}

/** The blocks of one connection's requests. A repeated field takes a byte, and is read once. */
export class RequestEncoder {
  readonly #columns: readonly Column[]
  /** The server's table, the oldest first. */
  readonly #entries: { readonly column: Column; readonly value: string }[] = []
  #addedCount = 0
  #tableBytes = 0

  constructor(names: readonly string[]) {
    this.#columns = names.map((name) => ({ name, numbers: new Map() }))
  }

  /**
   * @param values for each name, in Latin-1; empty to omit the field
   * @returns a block that must be sent, before any other is encoded
   * @throws {Http2Error} for fields that a server would reject; the encoder stays usable
   */
  encode(values: readonly string[]): Uint8Array {
    const columns = this.#columns
    let bytes = 0
    for (let slot = 0; slot < columns.length; slot += 1) {
      if (values[slot] !== '') bytes += sizeOf(columns[slot]!, values[slot]!)
    }
    if (bytes > FIELDS_BYTES_MAX) {
      throw new Http2Error('ENHANCE_YOUR_CALM', `the headers exceed ${FIELDS_BYTES_MAX} bytes`)
    }
    let at = 0
    for (let slot = 0; slot < columns.length; slot += 1) {
      if (values[slot] !== '') at = this.#write(at, columns[slot]!, values[slot]!)
    }
    return block.subarray(0, at)
  }

  #write(at: number, column: Column, value: string): number {
    const number = column.numbers.get(value)
    if (number !== undefined) {
      return writeInteger(at, INDEXED, FIRST_DYNAMIC_INDEX + this.#addedCount - 1 - number)
    }
    column.numbers.set(value, this.#addedCount++)
    this.#entries.push({ column, value })
    this.#tableBytes += sizeOf(column, value)
    while (this.#tableBytes > TABLE_BYTES_MAX) {
      const oldest = this.#entries.shift()!
      oldest.column.numbers.delete(oldest.value)
      this.#tableBytes -= sizeOf(oldest.column, oldest.value)
    }
    return writeLiteral(at, ADDED, column.name, value)
  }
}

function sizeOf({ name }: Column, value: string): number {
  return name.length + value.length + FIELD_OVERHEAD_BYTES
}

/** Like the functions below, it returns the end of what it has written to the block. */
function writeLiteral(at: number, kind: number, name: string, value: string): number {
  block[at] = kind
  return writeText(writeText(at + 1, name), value)
}

function writeText(start: number, text: string): number {
  const at = writeInteger(start, 0, text.length)
  for (let index = 0; index < text.length; index += 1) block[at + index] = text.charCodeAt(index)
  return at + text.length
}

function writeInteger(start: number, firstBit: number, value: number): number {
  let at = start
  block[at++] = firstBit | Math.min(value, SHORT_MAX)
  if (value < SHORT_MAX) return at
  let rest = value - SHORT_MAX
  for (; rest >= MORE; rest >>>= 7) block[at++] = MORE | (rest & SHORT_MAX)
  block[at] = rest
  return at + 1
}

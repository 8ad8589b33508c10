/**
 * A number for each stream, by id. It is 0 by default, and only pages with another number exist.
 * In a file, a column is a sequence of blocks of pages, each a float64 for its number and then its
 * values.
 */
import type { BlockFile } from './checked-blocks.ts'
import type { Steps } from './stream-steps.ts'

export const COLUMN_PAGE_BITS = 7
const PAGE_VALUES = 1 << COLUMN_PAGE_BITS
const PAGE_BYTES = PAGE_VALUES * Float64Array.BYTES_PER_ELEMENT
const SAVED_VALUES = 1 + PAGE_VALUES
const BLOCK_PAGES = 256

/** Pages by their numbers. */
export type ColumnPages = Map<number, Float64Array>

/** Counts the pages of all columns of a table. */
export interface ColumnUsage {
  bytes: number
}

export class SparseColumn {
  readonly #pages: ColumnPages = new Map()
  readonly #usage: ColumnUsage
  /** The pages that a snapshot has yet to write. They are copied before a change. */
  #frozen: ColumnPages | undefined

  constructor(usage: ColumnUsage) {
    this.#usage = usage
  }

  get(id: number): number {
    return this.#pages.get(id >>> COLUMN_PAGE_BITS)?.[id % PAGE_VALUES] ?? 0
  }

  set(id: number, value: number): void {
    const number = id >>> COLUMN_PAGE_BITS
    let page = this.#pages.get(number)
    if (value === (page?.[id % PAGE_VALUES] ?? 0)) return
    if (page === undefined) page = this.addPage(number, new Float64Array(PAGE_VALUES))
    else if (page === this.#frozen?.get(number)) {
      page = page.slice()
      this.#pages.set(number, page)
    }
    page[id % PAGE_VALUES] = value
    if (value === 0 && page.at(-1) === 0 && !page.some(Boolean)) this.deletePage(number)
  }

  clear(): void {
    for (const number of this.#pages.keys()) this.deletePage(number)
  }

  /** The ids whose number is not 0. */
  *ids(): Generator<number> {
    for (const [number, page] of this.#pages) {
      for (let at = 0; at < PAGE_VALUES; at += 1)
        if (page[at] !== 0) yield number * PAGE_VALUES + at
    }
  }

  /** The pages as they are now, for {@link writePages}. */
  freeze(): ColumnPages {
    this.#frozen = new Map(this.#pages)
    return this.#frozen
  }

  /** @returns false when the file is corrupt */
  *load(file: BlockFile, pageCount: number): Steps<boolean> {
    const values = blockFor(pageCount)
    for (let left = pageCount; left > 0; left -= BLOCK_PAGES) {
      const { length, byteLength } = values.subarray(0, left * SAVED_VALUES)
      if (file.read(Buffer.from(values.buffer))?.length !== byteLength) return false
      for (let at = 0; at < length; at += SAVED_VALUES) {
        this.addPage(values[at]!, values.slice(at + 1, at + SAVED_VALUES))
      }
      yield
    }
    return true
  }

  protected deletePage(number: number): void {
    this.#pages.delete(number)
    this.#usage.bytes -= PAGE_BYTES
  }

  protected addPage(number: number, page: Float64Array): Float64Array {
    this.#pages.set(number, page)
    this.#usage.bytes += PAGE_BYTES
    return page
  }
}

/** Writes frozen pages, and removes them from the map. */
export function* writePages(file: BlockFile, pages: ColumnPages): Steps {
  const values = blockFor(pages.size)
  let end = 0
  for (const [number, page] of pages) {
    values[end] = number
    values.set(page, end + 1)
    end += SAVED_VALUES
    pages.delete(number)
    if (end < values.length && pages.size > 0) continue
    file.write(Buffer.from(values.buffer, 0, end * values.BYTES_PER_ELEMENT))
    end = 0
    yield
  }
}

function blockFor(pageCount: number): Float64Array {
  return new Float64Array(Math.min(pageCount, BLOCK_PAGES) * SAVED_VALUES)
}

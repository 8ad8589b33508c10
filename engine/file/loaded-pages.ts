/**
 * The pages that were just loaded for this thread. They count as in memory whatever a hint says, so
 * a read that is repeated after its load always gets further. On ZFS they are in the file system's
 * own cache, of which the hints know nothing.
 *
 * If such a page has left memory already, its reader waits for the disk once.
 */
import { usableMemory } from '../base/host.ts'
import { performance } from '../base/real-timers.ts'
import { MIB, PAGE_BYTES } from '../base/units.ts'

/** A page counts for one to three periods. In one, a fast disk replaces 1/16 of the memory. */
const PERIOD_MS = Math.min(250, Math.max(20, usableMemory() / 16 / MIB))
export const LOADED_MS_MAX = 3 * PERIOD_MS
const PAGES_PER_WORD = 16

/** By path and by the number of the word: a bit for each page. */
type Pages = Map<string, Map<number, number>>

export class LoadedPages {
  #current: Pages = new Map()
  #previous: Pages = new Map()
  #periodEndMs = 0

  /**
   * @param ranges a position and a length for each
   * @param sizeBytes where the file ends. To touch a mapping beyond that is fatal
   */
  add(path: string, ranges: readonly number[], sizeBytes = Number.POSITIVE_INFINITY): void {
    this.#expire()
    const words = this.#current.get(path) ?? new Map<number, number>()
    this.#current.set(path, words)
    for (let index = 0; index < ranges.length; index += 2) {
      const end = Math.min(ranges[index]! + ranges[index + 1]!, sizeBytes)
      for (let page = Math.floor(ranges[index]! / PAGE_BYTES); page * PAGE_BYTES < end; page += 1) {
        const number = Math.floor(page / PAGES_PER_WORD)
        words.set(number, (words.get(number) ?? 0) | (1 << (page % PAGES_PER_WORD)))
      }
    }
  }

  has(path: string, position: number, lengthBytes: number): boolean {
    return this.bytesAt(path, position, lengthBytes) === lengthBytes
  }

  /** How many bytes at the start of a range are loaded. */
  bytesAt(path: string, position: number, lengthBytes: number): number {
    this.#expire()
    const current = this.#current.get(path)
    const previous = this.#previous.get(path)
    let page = Math.floor(position / PAGE_BYTES)
    for (; page * PAGE_BYTES < position + lengthBytes; page += 1) {
      const number = Math.floor(page / PAGES_PER_WORD)
      const word = (current?.get(number) ?? 0) | (previous?.get(number) ?? 0)
      if ((word & (1 << (page % PAGES_PER_WORD))) === 0) break
    }
    return Math.min(Math.max(0, page * PAGE_BYTES - position), lengthBytes)
  }

  #expire(): void {
    const nowMs = performance.now()
    if (nowMs < this.#periodEndMs) return
    this.#previous = nowMs < this.#periodEndMs + PERIOD_MS ? this.#current : new Map()
    this.#current = new Map()
    this.#periodEndMs = nowMs + PERIOD_MS
  }
}

export const loadedPages = new LoadedPages()

/**
 * Maps the page of a queue file that gets the next units, for many queues. A unit is then stored to
 * memory, which costs a twentieth of a `pwrite`.
 *
 * The kernel limits the mappings of a process (`vm.max_map_count`), and all parts of the process
 * need some. When the budget of all stores is used up, a page can only replace one that was not
 * used for long.
 */
import { systemErrorCode } from '../base/errors.ts'
import { BudgetShare, budgetsOf } from '../file/budgets.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { MappedRegion } from '../file/mapped-region.ts'
import { MappingGuard } from '../file/mapping-guard.ts'

/**
 * Only every so many requests look for a page to replace. Otherwise queues that are all in use
 * would take the pages from each other, which costs more than their writes.
 */
const REQUESTS_PER_LOOK = 8

/** The writer of a queue file, with at most one mapped page. */
export interface PageOwner {
  /** For {@link MappedPages}: the place in its list. */
  pageNumber: number
  /** Set this whenever the page is used. */
  isPageUsed: boolean
  /** Closes the page, which another queue needs. */
  losePage(): void
}

export class MappedPages {
  readonly guard: MappingGuard
  readonly #files: FileSystem
  readonly #owners: PageOwner[] = []
  readonly #share: BudgetShare
  /** Number of pages at which the kernel refused another. */
  #refusedCount = Number.POSITIVE_INFINITY
  /** The page to be replaced next, unless it was used since the last look. */
  #next = 0
  /** Number of requests since the last look. */
  #requests = 0

  /** @param countMax for all stores of the process together */
  constructor(files: FileSystem, countMax: number) {
    this.#files = files
    this.guard = new MappingGuard(files)
    const dropOne = () => this.#take(this.#owners.at(-1))
    this.#share = new BudgetShare(budgetsOf(files), 'queue-pages', () => countMax, dropOne)
  }

  /**
   * Maps a page for an owner that has none. Call {@link remove} after closing it.
   * @param position start of the page in the file
   * @returns undefined when there are too many mappings, or the disk is full
   */
  map(
    owner: PageOwner,
    { fd, position, lengthBytes }: { fd: number; position: number; lengthBytes: number },
  ): MappedRegion | undefined {
    const hasRoom = this.#owners.length < this.#refusedCount && this.#share.hasRoom
    if (!hasRoom && !this.#replaceOne()) return undefined
    if (!this.guard.completePage(fd, position, lengthBytes)) return undefined
    const page = this.#map(fd, lengthBytes, position)
    if (page === undefined) return undefined
    // The first store takes the blocks of the page's folio, and now the disk is known to have them.
    page.bytes.fill(page.bytes[0]!, 0, 1)
    owner.pageNumber = this.#owners.length
    owner.isPageUsed = true
    this.#owners.push(owner)
    this.#share.add()
    return page
  }

  /** Call this when the owner has closed its page. */
  remove(owner: PageOwner): void {
    const last = this.#owners.pop()
    if (last === undefined) return
    this.#share.remove()
    if (last === owner) return
    last.pageNumber = owner.pageNumber
    this.#owners[owner.pageNumber] = last
  }

  /** @returns whether there is room for another page now */
  #replaceOne(): boolean {
    this.#requests += 1
    if (this.#requests < REQUESTS_PER_LOOK) return false
    this.#requests = 0
    if (this.#next >= this.#owners.length) this.#next = 0
    const owner = this.#owners[this.#next]
    if (owner === undefined) return false
    if (owner.isPageUsed) {
      owner.isPageUsed = false
      this.#next += 1
      return false
    }
    return this.#take(owner)
  }

  #take(owner: PageOwner | undefined): boolean {
    if (owner === undefined) return false
    this.remove(owner)
    owner.losePage()
    return true
  }

  #map(fd: number, lengthBytes: number, position: number): MappedRegion | undefined {
    try {
      return this.#files.map(fd, lengthBytes, position)
    } catch (error) {
      // The process has reached its limit of mappings: leave the rest to others.
      if (systemErrorCode(error) !== 'ENOMEM') throw error
      this.#refusedCount = this.#owners.length
      return undefined
    }
  }
}

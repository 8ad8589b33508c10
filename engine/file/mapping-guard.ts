/**
 * Decides whether files may be changed through mappings. A store that needs a block on a full disk
 * ends the process with SIGBUS, where a write returns an error. Reserving the blocks is not enough:
 *
 * - btrfs and ZFS take new blocks for each overwrite, and can only estimate their free space.
 * - XFS takes them for a file that shares its blocks, which any `cp` may cause at any time.
 * - A fault takes the blocks of a whole folio of the page cache, which may have many pages.
 */

import { performance } from '../base/real-timers.ts'
import { MIB } from '../base/units.ts'
import { canMap } from './disk-abilities.ts'
import { unlessFull } from './disk-reserve.ts'
import type { FileSystem } from './file-system.ts'

/**
 * The file systems that overwrite in place, by `f_type`, and for how long a check holds for pages
 * that have their blocks. Without shared blocks, only a page that was evicted can need more.
 */
const CHECK_LIFETIMES_MS = new Map([
  [0xef53, 1000], // ext2, ext3 and ext4
  [0x01021994, 1000], // tmpfs
  [0x794c7630, 1000], // overlayfs, which hides the type below it
  [0x58465342, 0], // XFS
])
/** Far more than one step of reput takes, or than other programs write meanwhile. */
const FREE_BYTES_MIN = 256 * MIB

export class MappingGuard {
  readonly #files: FileSystem
  #isPossible: boolean
  #isSafe: boolean | undefined
  #hasRoom: boolean | undefined
  #safeUntilMs = 0
  #blockBytes = Number.POSITIVE_INFINITY

  constructor(files: FileSystem) {
    this.#files = files
    this.#isPossible = canMap(files)
  }

  /** Whether stores into pages with blocks are safe below `path`, until {@link endStep}. */
  allows(path: string): boolean {
    this.#isSafe ??= performance.now() < this.#safeUntilMs || this.allowsNew(path)
    return this.#isSafe
  }

  /** The same for the first store into a page. */
  allowsNew(path: string): boolean {
    this.#hasRoom ??= this.#isPossible && this.#examine(path)
    return this.#hasRoom
  }

  endStep(): void {
    this.#isSafe = undefined
    this.#hasRoom = undefined
  }

  /** Gives a partly written page all of its blocks. @returns false on a full disk */
  completePage(fd: number, position: number, lengthBytes: number): boolean {
    if (this.#blockBytes >= lengthBytes) return true
    return unlessFull(() => this.#files.allocate(fd, position, lengthBytes, true))
  }

  #examine(path: string): boolean {
    const { availableBytes, format } = this.#files.space(path)
    const lifetimeMs = format === undefined ? 0 : CHECK_LIFETIMES_MS.get(format.type)
    const hasRoom = lifetimeMs !== undefined && availableBytes >= FREE_BYTES_MIN
    this.#isPossible = lifetimeMs !== undefined
    this.#blockBytes = format?.blockBytes ?? this.#blockBytes
    this.#safeUntilMs = hasRoom ? performance.now() + lifetimeMs : 0
    return hasRoom
  }
}

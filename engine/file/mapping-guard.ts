/**
 * Decides whether files may be changed through mappings. A store that needs a block on a full disk
 * ends the process with SIGBUS, where a write returns an error. Reserving the blocks is not enough:
 *
 * - btrfs and ZFS take new blocks for each overwrite, and can only estimate their free space.
 * - XFS takes them for a file that shares its blocks, which any `cp` may cause at any time.
 * - A fault takes the blocks of a whole folio of the page cache, which may have many pages.
 */

import { performance } from '../base/real-timers.ts'
import { KIB, MIB } from '../base/units.ts'
import { canMap } from './disk-abilities.ts'
import { unlessFull } from './disk-reserve.ts'
import type { DiskSpace } from './disk-space.ts'
import type { FileSystem } from './file-system.ts'

/** Also ext2 and ext3. */
const EXT4 = 0xef53
const TMPFS = 0x01021994
const XFS = 0x58465342
const OVERLAYFS = 0x794c7630
const XFS_BLOCK_BYTES_MAX = 64 * KIB

/**
 * The file systems that overwrite in place, by `f_type`, and for how long a check holds for pages
 * that have their blocks. Without shared blocks, only a page that was evicted can need more.
 */
const CHECK_LIFETIMES_MS = new Map([
  [EXT4, 1000],
  [TMPFS, 1000],
  [XFS, 0],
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
    const space = this.#files.space(path)
    const { availableBytes, format } = space
    const lifetimeMs = checkLifetimeMs(space)
    const hasRoom = lifetimeMs !== undefined && availableBytes >= FREE_BYTES_MIN
    this.#isPossible = lifetimeMs !== undefined
    this.#blockBytes = format?.blockBytes ?? this.#blockBytes
    this.#safeUntilMs = hasRoom ? performance.now() + lifetimeMs : 0
    return hasRoom
  }
}

/** Whether a write to a block that has data needs no new block, unless files share that block. */
export function overwritesInPlace(space: DiskSpace): boolean {
  return checkLifetimeMs(space) !== undefined
}

/** Undefined where no check makes a mapping safe. */
function checkLifetimeMs({ format, freeBytes, availableBytes }: DiskSpace): number | undefined {
  if (format === undefined) return 0
  if (format.type !== OVERLAYFS) return CHECK_LIFETIMES_MS.get(format.type)
  // An overlay hides the type below it, but not its figures: btrfs counts no inodes, ZFS reports
  // its records as blocks, and ext4, unlike XFS, withholds some free blocks.
  if (format.inodeCount === 0 || format.blockBytes > XFS_BLOCK_BYTES_MAX) return undefined
  return CHECK_LIFETIMES_MS.get(freeBytes > availableBytes ? EXT4 : XFS)
}

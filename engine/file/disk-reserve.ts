/**
 * Disk space that a store sets aside for the work that frees space. It is a number of files with
 * reserved blocks and no content:
 *
 *   root/agena/reserve/00 … 15
 *
 * A call that finds the disk full deletes one, which frees its blocks and its inode, and is
 * repeated. The files are the only state, so every thread and the next process can do that. A store
 * accepts messages only while its reserve is complete.
 */
import { join } from 'node:path'
import { systemErrorCode } from '../base/errors.ts'
import { KIB, MIB } from '../base/units.ts'
import type { FileSystem } from './file-system.ts'
import { repeatCalls } from './repeat-calls.ts'

const NAMES = Array.from({ length: 16 }, (_, number) => String(number).padStart(2, '0'))
/** All files together have a quarter of a segment, within these limits for each. */
const FILES_PER_SEGMENT = 64
const FILE_BYTES_MIN = 16 * KIB
const FILE_BYTES_MAX = 4 * MIB

/** Number of files that each kind of work leaves for more important work. */
const FILES_LEFT = {
  /** What returns by itself. */
  none: NAMES.length,
  /** Queues and index, which can be built later. */
  building: 4,
  /** Positions, tables and the checkpoint. */
  progress: 2,
  /** Recovery, and the marks of a start and a stop. */
  opening: 0,
  /** The state at the start of the log, right before a deletion makes room for the reserve. */
  summary: 0,
} as const

export type ReserveUse = keyof typeof FILES_LEFT

/** Whether a system call failed for lack of blocks or inodes. */
export function isDiskFull(error: unknown): boolean {
  const code = systemErrorCode(error)
  return code === 'ENOSPC' || code === 'EDQUOT'
}

/** For changes that can be left out. @returns false when `change` has found the disk full */
export function unlessFull(change: () => void): boolean {
  try {
    change()
    return true
  } catch (error) {
    if (isDiskFull(error)) return false
    throw error
  }
}

export class DiskReserve {
  readonly #files: FileSystem
  readonly #folder: string
  /** Files that are known to have their blocks. In a copy of a store they may be sparse. */
  readonly #allocated = new Set<string>()

  constructor(files: FileSystem, workDirectory: string) {
    this.#files = files
    this.#folder = join(workDirectory, 'reserve')
  }

  get isEmpty(): boolean {
    return this.#files.list(this.#folder).length === 0
  }

  /** Frees one file. @returns false when none is left for this use */
  release(use: ReserveUse): boolean {
    // This needs no descriptor, unlike a listing.
    const paths = NAMES.map((name) => join(this.#folder, name))
    const path = paths.filter((one) => this.#files.exists(one))[FILES_LEFT[use]]
    if (path === undefined) return false
    try {
      this.#files.unlink(path)
    } catch (error) {
      // Another thread has just freed it.
      if (systemErrorCode(error) !== 'ENOENT') throw error
    }
    return true
  }

  /**
   * Creates the missing files. Only one thread may call it.
   * @returns false when the disk has no room for all of them
   */
  fill(segmentBytes: number): boolean {
    const part = Math.floor(segmentBytes / FILES_PER_SEGMENT)
    const fileBytes = Math.min(Math.max(part, FILE_BYTES_MIN), FILE_BYTES_MAX)
    const present = this.#files.list(this.#folder)
    const makeFolder = () => this.#files.makeDirectory(this.#folder)
    if (present.length === 0 && !unlessFull(makeFolder)) return false
    return NAMES.every((name) => {
      if (!present.includes(name)) return unlessFull(() => this.#create(name, fileBytes))
      return this.#allocated.has(name) || unlessFull(() => this.#allocate(name, fileBytes))
    })
  }

  #create(name: string, fileBytes: number): void {
    try {
      this.#allocate(name, fileBytes)
    } catch (error) {
      const path = join(this.#folder, name)
      if (this.#files.exists(path)) this.#files.unlink(path)
      throw error
    }
  }

  #allocate(name: string, fileBytes: number): void {
    const fd = this.#files.open(join(this.#folder, name), 'create')
    try {
      this.#files.allocate(fd, 0, fileBytes, false)
      this.#allocated.add(name)
    } finally {
      this.#files.close(fd)
    }
  }
}

/** Calls that need a few blocks or an inode. No reserve would suffice to allocate a segment. */
const TAKES_BLOCKS = [
  'open',
  'write',
  // With copy-on-write, these two take a block for each one that they clear in part.
  'zero',
  'discard',
  'setLength',
  'rename',
  'makeDirectory',
] as const satisfies readonly (keyof FileSystem)[]

/** A file system whose calls use the reserve when the disk is full. */
export function withReserve(files: FileSystem, workDirectory: string, use: ReserveUse): FileSystem {
  const reserve = new DiskReserve(files, workDirectory)
  return repeatCalls(files, TAKES_BLOCKS, (error) => isDiskFull(error) && reserve.release(use))
}

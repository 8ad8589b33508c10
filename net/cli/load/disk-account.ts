import { readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { diskFolderOf } from '../../../engine/file/block-device.ts'

/** The work of a disk since the construction of a {@link DiskAccount}. */
export interface DiskFigures {
  /**
   * Flushes of the disk's cache, one for each `fdatasync` and each commit of the file system's
   * journal. A disk without such a cache has none.
   */
  readonly flushCount: number
  readonly writtenBytes: number
  /** Write requests. Linux counts a request that only flushes the cache, too. */
  readonly writeCount: number
}

/** Fields of /sys/dev/block/M:N/stat. A sector there always has 512 bytes. */
const WRITES_FIELD = 4
const WRITTEN_SECTORS_FIELD = 6
const FLUSHES_FIELD = 15
const SECTOR_BYTES = 512

/** Measures the work of a folder's whole disk, for all processes. */
export class DiskAccount {
  readonly #path: string | undefined
  readonly #start: DiskFigures | undefined

  constructor(directory: string) {
    this.#path = statPathOf(directory)
    this.#start = this.#read()
  }

  /** The kernel's name of the disk, such as `nvme0n1`. */
  get device(): string | undefined {
    return this.#path && basename(dirname(this.#path))
  }

  /** Undefined where the kernel counts nothing, such as for a folder in memory. */
  figures(): DiskFigures | undefined {
    const start = this.#start
    const end = this.#read()
    if (start === undefined || end === undefined) return undefined
    return {
      flushCount: end.flushCount - start.flushCount,
      writtenBytes: end.writtenBytes - start.writtenBytes,
      writeCount: end.writeCount - start.writeCount,
    }
  }

  #read(): DiskFigures | undefined {
    if (this.#path === undefined) return undefined
    const fields = readFileSync(this.#path, 'latin1').trim().split(/\s+/)
    const flushCount = Number(fields[FLUSHES_FIELD])
    if (!Number.isInteger(flushCount)) return undefined
    const writtenBytes = Number(fields[WRITTEN_SECTORS_FIELD]) * SECTOR_BYTES
    return { flushCount, writtenBytes, writeCount: Number(fields[WRITES_FIELD]) }
  }
}

/** The reads of a folder's whole disk so far; none where the kernel counts nothing. */
export function diskReadsOf(directory: string): { requests: number; bytes: number } {
  const path = statPathOf(directory)
  if (path === undefined) return { requests: 0, bytes: 0 }
  const [requests, , sectors] = readFileSync(path, 'latin1').trim().split(/\s+/)
  return { requests: Number(requests), bytes: Number(sectors) * SECTOR_BYTES }
}

/** Only the disk itself counts flushes, not the partition on it. */
function statPathOf(directory: string): string | undefined {
  const folder = diskFolderOf(statSync(directory, { bigint: true }).dev)
  return folder && join(folder, 'stat')
}

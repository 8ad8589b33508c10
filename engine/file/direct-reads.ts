/**
 * Reads that bypass the page cache, which may have bytes that a failed flush kept from the disk.
 * Dropping the cache instead would miss mapped pages, and destroy the only copy of those bytes.
 */
import { constants, openSync } from 'node:fs'
import { systemErrorCode } from '../base/errors.ts'
import { alignDown, alignUp, MIB, PAGE_BYTES } from '../base/units.ts'
import type { FileSystem } from './file-system.ts'
import { addressOf } from './libc.ts'

/** Marks a file system, and copies of it, whose files can be opened with `O_DIRECT`. */
export const HAS_DIRECT_READS = Symbol('direct reads')

/** The same files as the disk has them, where the mode and the file system support that. */
export function withDirectReads(files: FileSystem): FileSystem {
  if (!(HAS_DIRECT_READS in files)) return files
  // Address, position and length of a direct read have to be aligned.
  const memory = Buffer.allocUnsafeSlow(MIB + PAGE_BYTES)
  const address = addressOf(memory)
  const pages = memory.subarray(alignUp(address, PAGE_BYTES) - address)
  return {
    ...files,
    open: (path, intent) =>
      intent === 'read' ? openDirect(files, path) : files.open(path, intent),
    read(fd, target, start, lengthBytes, position) {
      const from = alignDown(position, PAGE_BYTES)
      const skippedBytes = position - from
      const end = Math.min(skippedBytes + lengthBytes, MIB)
      const count = files.read(fd, pages, 0, alignUp(end, PAGE_BYTES), from)
      return pages.subarray(skippedBytes, Math.min(end, count)).copy(target, start)
    },
  }
}

function openDirect(files: FileSystem, path: string): number {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_DIRECT)
  } catch (error) {
    if (systemErrorCode(error) !== 'EINVAL') throw error
    return files.open(path, 'read')
  }
}

/** What the portable mode does in place of `fallocate`, `preadv2` and `mmap`. */
import { fstatSync, ftruncateSync } from 'node:fs'
import { StoreError } from '../base/errors.ts'
import { MIB } from '../base/units.ts'
import { IS_PLAIN } from './disk-abilities.ts'
import type { FileSystem } from './file-system.ts'
import { plainCalls } from './plain-calls.ts'
import { clearRange, rewrite, writeZeros } from './written-ranges.ts'

/** Enough for a file of the disk reserve. */
const WRITTEN_BYTES_MAX = 4 * MIB
const STAT_BLOCK_BYTES = 512

export const portableContents = {
  [IS_PLAIN]: true,
  /** Node cannot ask what is in memory, so a read may wait for the disk. */
  readCached: plainCalls.read,
  allocate,
  zero: clearRange,
  discard: clearRange,
  map() {
    throw new StoreError('STORE_MAPPING_FAILED', 'the portable mode maps no files')
  },
} satisfies Partial<FileSystem> & { [IS_PLAIN]: true }

/**
 * Only writing gives a file blocks, so only small files get them here. Nothing is mapped, so a full
 * disk is otherwise an ordinary error of a later write.
 */
function allocate(fd: number, start: number, lengthBytes: number, keepSize: boolean): boolean {
  if (keepSize) return true
  const { size, blocks } = fstatSync(fd)
  const end = start + lengthBytes
  if (end > WRITTEN_BYTES_MAX) {
    if (size < end) ftruncateSync(fd, end)
    return true
  }
  if (size >= end && blocks * STAT_BLOCK_BYTES >= size) return true
  rewrite(fd, start, Math.min(end, size))
  writeZeros(fd, Math.max(start, size), end)
  return false
}

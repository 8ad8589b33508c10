import { canReserve } from './disk-abilities.ts'
import type { FileSystem } from './file-system.ts'

/**
 * Makes a file read as zeros from `start` on, without reading it. A crash may leave the file short,
 * so this is only for files that recovery rebuilds.
 */
export function discardEnd(files: FileSystem, fd: number, start: number, sizeBytes: number): void {
  if (canReserve(files)) {
    files.discard(fd, start, sizeBytes - start)
    return
  }
  files.setLength(fd, start)
  files.setLength(fd, sizeBytes)
}

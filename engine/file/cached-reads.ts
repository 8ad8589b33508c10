/** `readCached` of the native mode: it asks the hint, and makes a plain read where that fails. */
import type { FileSystem } from './file-system.ts'
import { CachedRead, readCachedBytes } from './hints.ts'
import { loadedPages } from './loaded-pages.ts'
import { plainCalls } from './plain-calls.ts'

/** The files that this thread has open, unless their file system cannot tell what is in memory. */
const hintedPaths = new Map<number, string>()

export const cachedReads: Pick<FileSystem, 'open' | 'close' | 'readCached'> = {
  open(path, intent) {
    const fd = plainCalls.open(path, intent)
    hintedPaths.set(fd, path)
    return fd
  },

  close(fd) {
    hintedPaths.delete(fd)
    plainCalls.close(fd)
  },

  readCached(fd, target, start, lengthBytes, position) {
    const path = hintedPaths.get(fd)
    if (path === undefined) return plainCalls.read(fd, target, start, lengthBytes, position)
    const count = readCachedBytes(fd, target, start, lengthBytes, position)
    if (count === lengthBytes || count === CachedRead.END_OF_FILE) return count
    if (count === CachedRead.CANNOT_TELL) {
      hintedPaths.delete(fd)
      return plainCalls.read(fd, target, start, lengthBytes, position)
    }
    const loadedBytes = loadedPages.bytesAt(path, position, lengthBytes)
    if (loadedBytes <= Math.max(count, 0)) return count
    return plainCalls.read(fd, target, start, loadedBytes, position)
  },
}

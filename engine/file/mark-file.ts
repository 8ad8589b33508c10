import { isDiskFull } from './disk-reserve.ts'
import type { FileSystem } from './file-system.ts'

/**
 * Creates a file whose name alone is the information. A full XFS refuses even an empty file, as
 * does a disk without inodes, but both allow a rename. The caller syncs the folder.
 * @param sparePath a file that the store can do without, which then becomes the mark
 */
export function createMark(files: FileSystem, path: string, sparePath: string): void {
  try {
    files.close(files.open(path, 'create'))
  } catch (error) {
    if (!isDiskFull(error) || !files.exists(sparePath)) throw error
    files.rename(sparePath, path)
  }
}

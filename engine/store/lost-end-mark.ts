/**
 * The file `agena/lost-end` says that the log may lack messages that readers have got, so
 * that new messages reuse their queue offsets. It stays until a broker has noted the queues' ends.
 */
import { join } from 'node:path'
import type { FileSystem } from '../file/file-system.ts'
import { createMark } from '../file/mark-file.ts'
import type { StoreLayout } from '../file/store-layout.ts'

type Place = Pick<StoreLayout, 'work'>

export function hasLostEnd(files: FileSystem, layout: Place): boolean {
  return files.exists(pathOf(layout))
}

export function markLostEnd(files: FileSystem, layout: Place): void {
  if (hasLostEnd(files, layout)) return
  files.makeDirectory(layout.work)
  // Without the boot id, the next crash only counts as a power loss.
  createMark(files, pathOf(layout), join(layout.work, 'boot-id'))
  files.syncDirectory(layout.work)
}

/** A mark that returns after a power loss does no harm, so the folder is not synced. */
export function unmarkLostEnd(files: FileSystem, layout: Place): void {
  if (hasLostEnd(files, layout)) files.unlink(pathOf(layout))
}

function pathOf({ work }: Place): string {
  return join(work, 'lost-end')
}

import { dirname, join } from 'node:path'
import { isError } from '../base/realms.ts'
import { canSyncAtOnce } from './disk-abilities.ts'
import type { FileSystem } from './file-system.ts'

/** For this many files or more, syncing the whole file system is faster than syncing each file. */
const SYNC_ALL_FROM_COUNT = 256

/** Files that were written and may not be on the disk yet. */
export interface UnsyncedFiles {
  readonly paths: string[]
  /** Folders with new names. Unless they are synced, even synced files may be lost. */
  readonly folders: Set<string>
}

export function createUnsyncedFiles(): UnsyncedFiles {
  return { paths: [], folders: new Set() }
}

/** Records that a file, and the folders between it and `root`, may have new names. */
export function addFolders(unsynced: UnsyncedFiles, path: string, root: string): void {
  for (let at = path; at !== root && at !== dirname(at); at = dirname(at)) {
    unsynced.folders.add(dirname(at))
  }
}

/**
 * Makes written files durable. Files and folders that were deleted meanwhile are skipped. Files are
 * opened by name: if a write-back has failed and was not reported yet, the kernel reports it to the
 * next process that opens and syncs the file.
 */
export function syncFiles(files: FileSystem, unsynced: UnsyncedFiles, root: string): void {
  const { paths, folders } = unsynced
  if (takesOneSync(files, unsynced)) {
    files.syncAll(root)
    return
  }
  for (const path of paths) unlessGone(() => syncFile(files, path))
  for (const folder of folders) unlessGone(() => files.syncDirectory(folder))
}

/** Whether {@link syncFiles} syncs the whole file system instead of each file. */
export function takesOneSync(files: FileSystem, { paths, folders }: UnsyncedFiles): boolean {
  return paths.length + folders.size >= SYNC_ALL_FROM_COUNT && canSyncAtOnce(files)
}

/** Makes a folder durable with all that is in it, one file after the other. */
export function syncTree(files: FileSystem, folder: string): void {
  for (const name of files.list(folder)) {
    const path = join(folder, name)
    const isFolder = files.isDirectory(path)
    // A lock has no contents that matter, and Windows lets nobody else open it.
    if (name === 'lost+found' || (name === 'lock' && !isFolder)) continue
    unlessGone(() => (isFolder ? syncTree(files, path) : syncFile(files, path)))
  }
  files.syncDirectory(folder)
}

function syncFile(files: FileSystem, path: string): void {
  const fd = files.open(path, 'write')
  try {
    files.sync(fd)
  } finally {
    files.close(fd)
  }
}

function unlessGone(act: () => void): void {
  try {
    act()
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOENT') return
    throw error
  }
}

/** Syncs in Node's pool of threads, for callers on the event loop. */
import { fdatasync } from 'node:fs'
import { open } from 'node:fs/promises'
import { systemErrorCode } from '../base/errors.ts'
import { IS_WINDOWS } from '../base/windows-files.ts'
import type { FileSystem } from './file-system.ts'
import type { UnsyncedFiles } from './sync-files.ts'

/** As {@link FileSystem.sync}. */
export function syncInPool(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(fd, (error) => (error === null ? resolve() : reject(error)))
  })
}

/** As `syncFiles`, for a few files. */
export async function syncFilesInPool(files: FileSystem, unsynced: UnsyncedFiles): Promise<void> {
  for (const path of unsynced.paths) await syncUnlessGone(path, 'file')
  for (const folder of unsynced.folders) {
    // Windows has rules of its own for folders.
    if (!IS_WINDOWS) await syncUnlessGone(folder, 'folder')
    else if (files.exists(folder)) files.syncDirectory(folder)
  }
}

async function syncUnlessGone(path: string, kind: 'file' | 'folder'): Promise<void> {
  try {
    const handle = await open(path, kind === 'file' ? 'r+' : 'r')
    try {
      await (kind === 'file' ? handle.datasync() : handle.sync())
    } finally {
      await handle.close()
    }
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error
  }
}

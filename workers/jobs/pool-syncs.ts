/** Syncs in Node's pool of threads, for callers on the event loop and for a stop. */

import { fdatasync } from 'node:fs'
import { open } from 'node:fs/promises'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { Semaphore } from '../../engine/base/semaphore.ts'
import { IS_WINDOWS } from '../../engine/base/windows-files.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { UnsyncedFiles } from '../../engine/file/sync-files.ts'
import { isFailedSync } from './outlast-faults.ts'

/** Each sync holds a descriptor, so all stores of a thread share the limit. */
const semaphore = new Semaphore(8)

/** As {@link FileSystem.sync}. */
export function syncInPool(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(fd, (error) => (error === null ? resolve() : reject(error)))
  })
}

/** As `syncFiles`, but in parallel. @throws when all syncs have ended, a lost write first */
export async function syncFilesInPool(files: FileSystem, unsynced: UnsyncedFiles): Promise<void> {
  const syncFolder = async (folder: string): Promise<void> => {
    // Windows has rules of its own for folders.
    if (!IS_WINDOWS) await syncUnlessGone(folder, 'folder')
    else if (files.exists(folder)) files.syncDirectory(folder)
  }
  const results = await Promise.allSettled([
    ...unsynced.paths.map((path) => semaphore.run(() => syncUnlessGone(path, 'file'))),
    ...[...unsynced.folders].map((folder) => semaphore.run(() => syncFolder(folder))),
  ])
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []))
  if (errors.length > 0) throw errors.find(isFailedSync) ?? errors[0]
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

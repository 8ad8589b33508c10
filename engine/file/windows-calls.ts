/** The calls whose plain form does not work on Windows as the engine expects it. */
import * as fs from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { systemErrorCode } from '../base/errors.ts'
import { FOLDER_SYNC_FLAGS, isFolderSyncMissing, outlastUseSync } from '../base/windows-files.ts'
import type { FileSystem } from './file-system.ts'
import { plainCalls } from './plain-calls.ts'

/** A start removes files with the prefix `making-`, and backups skip them. */
const DELETED_PREFIX = 'making-deleted-'
/** From a queue's file up to the store. */
const DEPTH_MAX = 4

export const windowsCalls = {
  rename: (from, to) => outlastUseSync(() => fs.renameSync(from, to)),
  removeDirectory: (path) => outlastUseSync(() => fs.rmdirSync(path)),
  unlink,
  syncDirectory,
} satisfies Partial<FileSystem>

/**
 * A deleted file can keep its name until its last reader has closed it. Until then it is
 * listed, nobody can open it, and its name and folder cannot be used again. An open file can be
 * moved, though, so it goes to the work folder first.
 */
function unlink(path: string): void {
  if (basename(path).startsWith(DELETED_PREFIX)) {
    unlinkUnlessPending(path)
    return
  }
  const work = workFolderAbove(path)
  if (work === undefined || plainCalls.isDirectory(path)) {
    outlastUseSync(() => fs.unlinkSync(path))
    return
  }
  const moved = join(work, `${DELETED_PREFIX}${crypto.randomUUID()}`)
  windowsCalls.rename(path, moved)
  unlinkUnlessPending(moved)
}

/** A file that cannot be opened is deleted already, or will be by the next start. */
function unlinkUnlessPending(path: string): void {
  try {
    fs.unlinkSync(path)
  } catch (error) {
    if (!/^(EPERM|EBUSY|ENOENT)$/.test(systemErrorCode(error) ?? '')) throw error
  }
}

/**
 * The nearest folder `agena` of a store, or of a folder of its log, on the same volume. A topic may
 * have that name, too, but its folder has neither a lock nor an identity.
 */
function workFolderAbove(path: string): string | undefined {
  let folder = dirname(resolve(path))
  const { dev } = fs.statSync(folder)
  for (let depth = 0; depth < DEPTH_MAX; depth += 1, folder = dirname(folder)) {
    const work = join(folder, 'agena')
    const isWork = ['identity.json', 'lock'].some((name) => plainCalls.exists(join(work, name)))
    if (isWork) return fs.statSync(work).dev === dev ? work : undefined
  }
  return undefined
}

function syncDirectory(path: string): void {
  try {
    const fd = fs.openSync(path, FOLDER_SYNC_FLAGS)
    try {
      fs.fsyncSync(fd)
    } finally {
      fs.closeSync(fd)
    }
  } catch (error) {
    if (!isFolderSyncMissing(error)) throw error
  }
}

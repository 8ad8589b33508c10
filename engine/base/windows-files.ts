/** Rules of Windows that every writer of files has to follow. Elsewhere they change nothing. */
import process from 'node:process'
import { systemErrorCode } from './errors.ts'
import { setTimeout } from './real-timers.ts'

export const IS_WINDOWS = process.platform === 'win32'

/** Two seconds in all. */
const PAUSES_MS = [1, 2, 4, 8, 15, 30, 40, 100, 200, 200, 400, 500, 500]

/**
 * Windows replaces no file that is open, and moves no folder with one. Readers, virus scanners and
 * the search index open files for a moment, so the call is repeated.
 */
export function outlastUseSync(call: () => void): void {
  for (let attempt = 0; ; attempt += 1) {
    try {
      call()
      return
    } catch (error) {
      sleepSync(pauseAfter(error, attempt))
    }
  }
}

/** Like {@link outlastUseSync}. */
export async function outlastUse(call: () => Promise<void>): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await call()
    } catch (error) {
      const pauseMs = pauseAfter(error, attempt)
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
  }
}

/** @throws the error, unless another attempt may help */
function pauseAfter(error: unknown, attempt: number): number {
  const pauseMs = PAUSES_MS[attempt]
  const isInUse = IS_WINDOWS && /^(EPERM|EBUSY|EACCES)$/.test(systemErrorCode(error) ?? '')
  if (!isInUse || pauseMs === undefined) throw error
  return pauseMs
}

export function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, ms)
}

/** Windows flushes only what was opened for writing, and other systems open no folder for that. */
export const FOLDER_SYNC_FLAGS = IS_WINDOWS ? 'r+' : 'r'

/**
 * Whether an error says that this folder cannot be flushed at all. Windows promises that for no
 * file system, and a user may not write to every parent of a new folder.
 */
export function isFolderSyncMissing(error: unknown): boolean {
  return IS_WINDOWS && /^(EPERM|EISDIR|EINVAL|ENOTSUP)$/.test(systemErrorCode(error) ?? '')
}

import { closeSync, fstatSync, openSync } from 'node:fs'
import process from 'node:process'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { lockNameOf } from '../../../engine/file/lock-names.ts'
import { listLocks, readKernelList } from '../../../engine/file/lock-table.ts'
import { closeAndUnlock, openLocked } from '../../../engine/file/portable-lock.ts'

/** The state of a store's lock, and the process that holds it if the kernel names one. */
export type LockHolder =
  | { readonly state: 'free' }
  | { readonly state: 'held'; readonly pid: number | undefined }
  | { readonly state: 'unknown' }

export function findLockHolder(path: string): LockHolder {
  try {
    return process.platform === 'linux' ? findInLists(path) : findByTrying(path)
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    // Without a lock file, the store was never opened.
    return { state: systemErrorCode(error) === 'ENOENT' ? 'free' : 'unknown' }
  }
}

/** Trying the lock would hold it for a moment, in which a broker would fail to start. */
function findInLists(path: string): LockHolder {
  const fd = openSync(path, 'r')
  try {
    const locks = listLocks(fstatSync(fd, { bigint: true }))
    const lock = locks?.find(({ isExclusive }) => isExclusive)
    const name = `@${lockNameOf(fd)}-`
    if (lock ?? readKernelList('/proc/net/unix')?.some((line) => line.includes(name))) {
      return { state: 'held', pid: lock?.pid }
    }
    return { state: locks === undefined ? 'unknown' : 'free' }
  } finally {
    closeSync(fd)
  }
}

/** Other systems have no list. There, a store that opens outlasts such a moment. */
function findByTrying(path: string): LockHolder {
  const fd = openLocked(path, 'read')
  if (fd === undefined) return { state: 'held', pid: undefined }
  closeAndUnlock(fd)
  return { state: 'free' }
}

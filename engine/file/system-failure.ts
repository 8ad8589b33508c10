import { StoreError } from '../base/errors.ts'
import { isError } from '../base/realms.ts'
import { isDiskFull } from './disk-reserve.ts'

/** The StoreError for a system call on `path` that failed. */
export function storeErrorOf(error: unknown, what: string, path: string): StoreError {
  const code = isError(error) && 'code' in error ? String(error.code) : 'unknown error'
  const kind = isDiskFull(error)
    ? 'STORE_DISK_FULL'
    : code === 'EACCES' || code === 'EPERM' || code === 'EROFS' || code === 'ENOTDIR'
      ? 'STORE_DIRECTORY_UNUSABLE'
      : 'STORE_IO_FAILED'
  return new StoreError(kind, `cannot ${what} ${path}`, { cause: error })
}

/**
 * Gives the error of a system call its stable code, where it leaves the store. Other errors stay as
 * they are, such as the reason of an abort signal.
 */
export function withStoreCode(error: unknown, what: string, path = 'the store'): unknown {
  return isError(error) && 'syscall' in error ? storeErrorOf(error, what, path) : error
}

/** Whether a write has found the disk full, or has failed as a {@link storeErrorOf}. */
export function isDiskFailure(error: unknown): boolean {
  if (!(error instanceof StoreError)) return isDiskFull(error)
  return ['STORE_DISK_FULL', 'STORE_DIRECTORY_UNUSABLE', 'STORE_IO_FAILED'].includes(error.code)
}

import { systemErrorCode } from '../engine/base/errors.ts'
import { isError } from '../engine/base/realms.ts'
import type { FileSystem } from '../engine/file/file-system.ts'

/**
 * Calls that can fail on a full disk and succeed later. A sync is not among them: when it fails,
 * data is already lost.
 */
const TAKES_ROOM = [
  'open',
  'write',
  'allocate',
  'zero',
  'setLength',
  'rename',
  'makeDirectory',
] as const satisfies readonly (keyof FileSystem)[]

/** Whether a call failed because the disk is full, and may succeed later. */
export function isDiskFull(error: unknown): boolean {
  const code = systemErrorCode(error)
  if (code !== 'ENOSPC' && code !== 'EDQUOT') return false
  const call = isError(error) && 'syscall' in error ? String(error.syscall) : ''
  return !call.includes('sync')
}

/**
 * A file system that retries calls on a full disk, as long as `waitForRoom` returns true. For
 * threads that may sleep.
 */
export function retryWhenFull(
  files: FileSystem,
  waitForRoom: (error: unknown) => boolean,
): FileSystem {
  const retrying: Partial<Record<keyof FileSystem, unknown>> = { ...files }
  for (const call of TAKES_ROOM) {
    const once = files[call] as (...values: unknown[]) => unknown
    retrying[call] = (...values: unknown[]) => {
      for (;;) {
        try {
          return once(...values)
        } catch (error) {
          if (!isDiskFull(error) || !waitForRoom(error)) throw error
        }
      }
    }
  }
  return retrying as unknown as FileSystem
}

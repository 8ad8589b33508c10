/**
 * Permissions of new files and folders. They are closed to other accounts, except in a store whose
 * folder `agena` is open to these: such a store may have readers outside of the owner's group. The
 * umask decides about the group.
 */
import { statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

export const OTHERS = 0o007
export const FILE_MODE = 0o666
export const FOLDER_MODE = 0o777
/** The files of a queue are deepest: `consumequeue/TOPIC/QUEUE/FILE`. */
const STORE_DEPTH_MAX = 4

/** @param mode for an entry that others may read */
export function newMode(path: string, mode: number): number {
  return isInOpenStore(resolve(path)) ? mode : mode & ~OTHERS
}

export function isOpenToOthers(path: string): boolean {
  return ((modeOf(path) ?? 0) & OTHERS) !== 0
}

function isInOpenStore(path: string): boolean {
  let folder = path
  for (let depth = 0; depth < STORE_DEPTH_MAX; depth += 1) {
    folder = dirname(folder)
    if (((modeOf(folder) ?? OTHERS) & OTHERS) === 0) return false
    const work = join(folder, 'agena')
    if (modeOf(join(work, 'identity.json')) !== undefined) return isOpenToOthers(work)
  }
  return false
}

function modeOf(path: string): number | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false })?.mode
  } catch {
    // A folder that this process may not look into is not its store. The creation reports others.
    return undefined
  }
}

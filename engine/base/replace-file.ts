import { constants } from 'node:fs'
import { copyFile, type FileHandle, mkdir, open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { systemErrorCode } from './errors.ts'
import { FILE_MODE, FOLDER_MODE, isOpenToOthers, newMode } from './new-modes.ts'
import { FOLDER_SYNC_FLAGS, isFolderSyncMissing, outlastUse } from './windows-files.ts'

const TEMPORARY_SUFFIX = '.tmp'
/** The backup of the previous contents (Java: MixAll.string2File). */
export const BACKUP_SUFFIX = '.bak'
/** Node's permission model disables `fsync`. Writes are then synchronous, and a power loss can undo
 *  the last replacement. Stores do not open under it. */
const HAS_SYNC = process.permission === undefined
const { O_CREAT, O_SYNC, O_TRUNC, O_WRONLY } = constants
const WRITE_FLAGS = O_WRONLY | O_CREAT | O_TRUNC | (HAS_SYNC ? 0 : O_SYNC)

/**
 * Replaces the contents of a file. After a crash at any step, `path` holds either the old or the
 * new contents, complete. Creates the folder if needed and keeps the old contents in `<path>.bak`.
 * The caller must not replace the same file twice at a time.
 * @param mode who may read the file. @default other accounts only if they could before
 * @throws the system's error; the old contents are still in place
 */
export async function replaceFile(
  path: string,
  contents: string | Uint8Array | Uint8Array[],
  mode?: number,
): Promise<void> {
  const temporary = `${path}${TEMPORARY_SUFFIX}`
  // For a relative path in a deleted folder, Node.js would try for ever.
  const folder = resolve(dirname(path))
  await mkdir(folder, { recursive: true, mode: newMode(folder, FOLDER_MODE) })
  const usualMode = isOpenToOthers(path) ? FILE_MODE : newMode(path, FILE_MODE)
  try {
    await writeSynced(temporary, contents, { mode, usualMode })
    await keepBackup(path)
    await outlastUse(() => rename(temporary, path))
  } catch (error) {
    // On a full disk, other files need its space. The first error says more than one of this step.
    await Promise.allSettled([rm(temporary, { force: true })])
    throw error
  }
  // The new name is durable only after its folder is synced.
  if (HAS_SYNC) await syncFolder(dirname(path))
}

async function writeSynced(
  path: string,
  contents: string | Uint8Array | Uint8Array[],
  { mode, usualMode }: { readonly mode: number | undefined; readonly usualMode: number },
): Promise<void> {
  const file = await open(path, WRITE_FLAGS, mode ?? usualMode)
  try {
    // A file that a crash has left keeps its mode when it is opened.
    if (mode !== undefined) await file.chmod(mode)
    await (Array.isArray(contents) ? writePieces(file, contents) : file.writeFile(contents))
    if (HAS_SYNC) await file.sync()
  } finally {
    await file.close()
  }
}

/** A short write has no error, as on a full disk. The write of the rest gets it. */
async function writePieces(file: FileHandle, pieces: Uint8Array[]): Promise<void> {
  const { bytesWritten } = await file.writev(pieces)
  if (bytesWritten === pieces.reduce((sum, { length }) => sum + length, 0)) return
  await file.writeFile(Buffer.concat(pieces).subarray(bytesWritten))
}

async function keepBackup(path: string): Promise<void> {
  try {
    await outlastUse(() => copyFile(path, `${path}${BACKUP_SUFFIX}`, constants.COPYFILE_FICLONE))
  } catch (error) {
    // A new file has no previous contents.
    if (systemErrorCode(error) !== 'ENOENT') throw error
  }
}

/** Makes the names in a folder durable. */
export async function syncFolder(path: string): Promise<void> {
  try {
    const folder = await open(path, FOLDER_SYNC_FLAGS)
    try {
      await folder.sync()
    } finally {
      await folder.close()
    }
  } catch (error) {
    if (!isFolderSyncMissing(error)) throw error
  }
}

/**
 * Starts a new log in a store whose log is lost. Moves everything that was built from the old log
 * to `agena/old-log`, so that it can be restored if the log is found again. A store with a tier
 * is then left without a log, so that its next start restores that from the tier.
 */
import { basename, dirname, join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { pathsOf, type StoreFile, storeFiles } from '../file/store-files.ts'
import {
  findSegment,
  type LogFolderOptions,
  type StoreLayout,
  storeLayout,
} from '../file/store-layout.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import { checkLogForm } from './data-forms.ts'
import { withKnownFolders } from './found-store.ts'
import { beginGeneration, claimStore, lockStore } from './log-ownership.ts'
import { isLogEmpty } from './missing-log.ts'
import { manifestCopyPath } from './tier-mark.ts'

const OLD_LOG = 'old-log'

export interface NewLog {
  /** The folder that now contains everything. */
  readonly folder: string
  readonly moved: readonly string[]
  readonly copied: readonly string[]
  /** Whether a tier has the log. */
  readonly hadTier: boolean
}

export interface NewLogOptions {
  /** Only report what would be done. */
  readonly isDryRun: boolean
  readonly folders?: LogFolderOptions | undefined
  /** The new log continues the history of the tier. @default false */
  readonly keepsTier?: boolean
}

/**
 * @throws {StoreError} `STORE_LOCKED`; `STORE_FILE_INVALID` when the log contains messages;
 * `STORE_LOG_FOREIGN`; `STORE_DIRECTORY_UNUSABLE` when there is nothing to move;
 * `STORE_FORM_UNSUPPORTED`
 */
export function beginNewLog(
  files: FileSystem,
  directory: string,
  { isDryRun, folders = {}, keepsTier = false }: NewLogOptions,
): NewLog {
  checkLogForm(files, directory)
  const layout = storeLayout(directory, withKnownFolders(files, directory, folders))
  const { work } = layout
  const pathsWith = (handling: StoreFile['withNewLog']) =>
    storeFiles(({ withNewLog }) => withNewLog === handling).flatMap((file) =>
      pathsOf(files, layout.root, file),
    )
  // The checkpoint goes last. While it exists, the store does not start.
  const moved = pathsWith('moved')
    .filter((path) => !keepsTier || path !== manifestCopyPath(layout))
    .reverse()
  const hadTier = moved.includes(manifestCopyPath(layout))
  if (moved.length === 0) {
    throw new StoreError('STORE_DIRECTORY_UNUSABLE', `there is no store in ${directory}`)
  }
  const locks = claimStore({ files, layout })
  try {
    if (!isLogEmpty({ files, layout })) {
      const where = layout.logFolders.join(', ')
      const message = `the log is not missing: there are messages in ${where}`
      throw new StoreError('STORE_FILE_INVALID', message)
    }
    const copied = pathsWith('copied')
    const folder = freeFolder(files, join(work, OLD_LOG))
    if (isDryRun) return { folder, moved, copied, hadTier }
    lockStore({ files, layout }, locks)
    files.makeDirectory(folder)
    for (const path of copied) {
      const content = readWholeFile(files, path) ?? Buffer.alloc(0)
      replaceSmallFile(files, { path: join(folder, basename(path)), workDirectory: work }, content)
    }
    beginGeneration({ files, layout })
    for (const start of hadTier ? listSegmentStarts(files, layout.logFolders) : []) {
      files.unlink(findSegment(files, layout.logFolders, start))
    }
    for (const path of moved) files.rename(path, join(folder, basename(path)))
    for (const changed of new Set([folder, ...moved.map(dirname)])) files.syncDirectory(changed)
    return { folder, moved, copied, hadTier }
  } finally {
    locks.release()
  }
}

/** Whether {@link beginNewLog} has replaced a log of this store. */
export function hasOldLog(files: FileSystem, { work }: StoreLayout): boolean {
  return files.exists(join(work, OLD_LOG))
}

function freeFolder(files: FileSystem, path: string): string {
  let free = path
  for (let number = 2; files.exists(free); number += 1) free = `${path}-${number}`
  return free
}

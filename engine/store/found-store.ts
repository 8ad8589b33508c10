import { StoreError } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { realPath } from '../file/real-path.ts'
import { type LogFolderOptions, type StoreLayout, storeLayout } from '../file/store-layout.ts'
import { storeErrorOf } from '../file/system-failure.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import { checkLogForm } from './data-forms.ts'
import { loadLogFolders } from './log-folders.ts'

/**
 * Finds the parts of an existing store without its settings. Log folders that are not named are
 * taken from the last time the store was open.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` when there is no store;
 * `STORE_FORM_UNSUPPORTED` when a part of its log would go unread
 */
export function findStore(
  files: FileSystem,
  directory: string,
  folders: LogFolderOptions = {},
): StoreLayout {
  checkLogForm(files, directory)
  const layout = storeLayout(directory, withKnownFolders(files, directory, folders))
  const { logFolders, consumeQueue } = layout
  if ([...logFolders, consumeQueue].some((folder) => files.exists(folder))) return layout
  throw new StoreError('STORE_DIRECTORY_UNUSABLE', `there is no store in ${directory}`)
}

/**
 * Checks the folder of a store, which need not exist yet.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_IO_FAILED`
 */
export function assertReadable(files: FileSystem, directory: string): void {
  try {
    files.list(storeLayout(directory).work)
  } catch (error) {
    throw storeErrorOf(error, 'open the store in', directory)
  }
}

/** The named log folders, or those that the store recorded. */
export function withKnownFolders(
  files: FileSystem,
  directory: string,
  folders: LogFolderOptions,
): LogFolderOptions {
  if (folders.logDirectories !== undefined && folders.logDirectories.length > 0) return folders
  const { commitLog, work } = storeLayout(directory)
  const known = (loadLogFolders(files, { work }) ?? []).filter(
    (folder) => realPath(files, folder) !== realPath(files, commitLog),
  )
  if (known.length === 0) return folders
  const isInsideUsed = listSegmentStarts(files, commitLog).length > 0
  return { ...folders, logDirectories: isInsideUsed ? [commitLog, ...known] : known }
}

/**
 * Log folders outside the store, for example on another disk. When that disk is not mounted, its
 * folder looks empty. The start would then cut queues and index to an empty log. To prevent this,
 * each of them contains a folder `agena` with a lock, and the store records the folders in use:
 *
 *   root/agena/log-folders.json       {"folders":["/fast/commitlog"]}
 *   /fast/commitlog/agena/lock        held by the process that has the store open
 *
 * Java ignores folders among the segments.
 */
import { join, resolve } from 'node:path'
import type { FileSystem } from '../file/file-system.ts'
import { loadJson, saveJson } from '../file/json-files.ts'
import { realPath } from '../file/real-path.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { innerWorkFolder } from '../file/work-folder.ts'

/** All log folders except for the store's own `commitlog`, however that is spelled. */
export function outerLogFolders(files: FileSystem, { root, logFolders }: StoreLayout): string[] {
  const inside = realPath(files, join(root, 'commitlog'))
  const outer = logFolders.filter((folder) => realPath(files, folder) !== inside)
  return outer.map((folder) => resolve(folder))
}

/**
 * The outer folders from the last time the store was open; undefined when they were not recorded.
 */
export function loadLogFolders(
  files: FileSystem,
  layout: Pick<StoreLayout, 'work'>,
): readonly string[] | undefined {
  return loadJson(files, layout.work, 'log-folders.json')?.folders
}

/** Records the current folders of the log. */
export function saveLogFolders(files: FileSystem, layout: StoreLayout): void {
  const folders = outerLogFolders(files, layout)
  const known = loadLogFolders(files, layout)
  if (JSON.stringify(known ?? []) === JSON.stringify(folders)) return
  saveJson(files, layout.work, 'log-folders.json', { folders })
}

/** Whether a store has used this log folder, even if it contains no segments. */
export function isKnownLogFolder(files: FileSystem, layout: StoreLayout, folder: string): boolean {
  return files.exists(innerWorkFolder(folder, layout.work))
}

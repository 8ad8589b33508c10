/**
 * Starts a new log in a store whose log is lost. Moves everything that was built from the old log
 * to `agena/old-log`, so that it can be restored if the log is found again.
 */
import { basename, join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { BACKUP_SUFFIX } from '../base/replace-file.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { type LogFolderOptions, storeLayout } from '../file/store-layout.ts'
import { CLOCK_STEPS_FILE } from '../queue/clock-steps.ts'
import { extendedRoot } from '../queue/consume-queue-files.ts'
import { blockHashesPath, listHashedSegments } from '../verify/block-hashes.ts'
import { checkLogForm } from './data-forms.ts'
import { withKnownFolders } from './found-store.ts'
import { beginGeneration, claimStore, lockStore } from './log-ownership.ts'
import { isLogEmpty } from './missing-log.ts'
import { NEEDED_FILE } from './needed-records.ts'
import { QUEUE_ENDS_FILE } from './queue-ends.ts'
import { QUEUE_INVENTORY_FILE } from './queue-inventory.ts'
import { POSITIONS_FILE } from './saved-positions.ts'
import { IDENTITY_FILE } from './store-identity.ts'

/** Agena's own files that refer to the log. */
const WORK_FILES = [
  'durable',
  'end.json',
  'deleted.json',
  CLOCK_STEPS_FILE,
  NEEDED_FILE,
  POSITIONS_FILE,
  QUEUE_ENDS_FILE,
  QUEUE_INVENTORY_FILE,
  'index.json',
  'scrub.json',
  'log-folders.json',
  'offset-resets.json',
  'topic-deletions.json',
  'timer-progress.json',
  'stream-ends',
  'streams',
]
/** Tables with queue offsets. The next start changes them, so they are copied. */
const OFFSET_TABLES = ['consumerOffset.json', 'delayOffset.json']

export interface NewLog {
  /** The folder that now contains everything. */
  readonly folder: string
  readonly moved: readonly string[]
  readonly copied: readonly string[]
}

export interface NewLogOptions {
  /** Only report what would be done. */
  readonly isDryRun: boolean
  readonly folders?: LogFolderOptions | undefined
}

/**
 * @throws {StoreError} `STORE_LOCKED`; `STORE_FILE_INVALID` when the log contains messages;
 * `STORE_LOG_FOREIGN`; `STORE_DIRECTORY_UNUSABLE` when there is nothing to move;
 * `STORE_FORM_UNSUPPORTED`
 */
export function beginNewLog(
  files: FileSystem,
  directory: string,
  { isDryRun, folders = {} }: NewLogOptions,
): NewLog {
  checkLogForm(files, directory)
  const layout = storeLayout(directory, withKnownFolders(files, directory, folders))
  const { work } = layout
  const hashes = listHashedSegments(files, layout).map((start) => blockHashesPath(layout, start))
  const moved = [
    layout.consumeQueue,
    extendedRoot(layout.consumeQueue),
    layout.batchConsumeQueue,
    layout.index,
    layout.checkpoint,
    // A table that is missing would be read from its backup.
    ...WORK_FILES.flatMap((name) => [join(work, name + BACKUP_SUFFIX), join(work, name)]),
    ...hashes,
  ].filter((path) => files.exists(path))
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
    const copied = [
      ...OFFSET_TABLES.map((name) => join(layout.config, name)),
      join(work, IDENTITY_FILE),
    ].filter((path) => files.exists(path))
    const folder = freeFolder(files, join(work, 'old-log'))
    if (isDryRun) return { folder, moved, copied }
    lockStore({ files, layout }, locks)
    files.makeDirectory(folder)
    for (const path of copied) {
      const content = readWholeFile(files, path) ?? Buffer.alloc(0)
      replaceSmallFile(files, { path: join(folder, basename(path)), workDirectory: work }, content)
    }
    beginGeneration({ files, layout })
    // Move checkpoint and marks last. While they exist, the store refuses to start.
    for (const path of moved) files.rename(path, join(folder, basename(path)))
    for (const changed of [folder, layout.root, work]) files.syncDirectory(changed)
    return { folder, moved, copied }
  } finally {
    locks.release()
  }
}

function freeFolder(files: FileSystem, path: string): string {
  let free = path
  for (let number = 2; files.exists(free); number += 1) free = `${path}-${number}`
  return free
}

/** Changes the log of a closed store, so that it can continue as a copy of another one. */

import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { unlessFull } from '../file/disk-reserve.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { prepareFile } from '../file/preallocator.ts'
import { pathsOf, storeFiles } from '../file/store-files.ts'
import { findSegment, type StoreLayout, segmentPath, storeLayout } from '../file/store-layout.ts'
import { readTimerCheck } from '../format/timer-format.ts'
import { createEmptyQueue, type EmptyQueue } from '../queue/empty-queue.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import { setAside } from './log-cut.ts'
import { beginGeneration, claimStore, lockStore } from './log-ownership.ts'
import { beginNewLog } from './new-log.ts'
import { cutStore, type StoreCut } from './store-cut.ts'
import { parseStoreOptions, type StoreOptions } from './store-options.ts'
import { listStoreSegments } from './store-segments.ts'

export interface ClosedStore {
  readonly files: FileSystem
  readonly directory: string
  /** Its settings, of which the folders and the lengths of files count. */
  readonly options: StoreOptions
  readonly logger: Logger
}

/**
 * Ends the log at an offset. That may be within a commit: the other log has the records before it
 * too, and this one gets the rest from there, as after any partial transfer.
 * @throws {StoreError} `STORE_LOCKED`, `STORE_LOG_FOREIGN`, `STORE_IO_FAILED`
 */
export function endLogAt({ files, directory, options, logger }: ClosedStore, cut: StoreCut): void {
  const layout = storeLayout(directory, options)
  changeHistory(files, layout, () => {
    if (!isTimerBefore(files, layout, cut.offset)) removeTimer(files, layout)
    cutStore({ files, layout, logger }, listStoreSegments(files, layout), cut)
  })
}

export interface LogStart {
  /** The offset of the first segment. */
  readonly offset: number
  /** The length of the segments. @default as before */
  readonly segmentBytes?: number | undefined
  /** The queues whose messages all lie before the log. @default none */
  readonly emptyQueues?: readonly EmptyQueue[] | undefined
}

/**
 * Moves the log, its queues and its index away, and begins an empty log.
 * @throws {StoreError} as {@link endLogAt}
 */
export function restartLogAt(store: ClosedStore, start: LogStart): void {
  const { files, directory, options, logger } = store
  const layout = storeLayout(directory, options)
  const { startOffsets, segmentBytes } = listStoreSegments(files, layout)
  changeHistory(files, layout, () => {
    removeTimer(files, layout)
    for (const offset of [...startOffsets].reverse()) {
      setAside({ files, layout, logger }, findSegment(files, layout.logFolders, offset))
    }
  })
  try {
    beginNewLog(files, directory, { isDryRun: false, folders: options, keepsTier: true })
  } catch (error) {
    // An attempt that was interrupted may have moved everything.
    if (!(error instanceof StoreError) || error.code !== 'STORE_DIRECTORY_UNUSABLE') throw error
  }
  const segment = {
    path: segmentPath(layout.newLogFolders[0] ?? layout.commitLog, start.offset),
    sizeBytes: start.segmentBytes ?? segmentBytes,
    workDirectory: layout.work,
    durable: true,
  }
  // Each start repeats an unfinished restart, and has to succeed on a full disk.
  if (!unlessFull(() => prepareFile(files, { ...segment, preparation: 'allocate' }))) {
    prepareFile(files, { ...segment, preparation: 'sparse' })
  }
  const place = queuesPlace({ layout, config: parseStoreOptions(options) })
  for (const queue of start.emptyQueues ?? []) {
    createEmptyQueue(files, { ...place, workDirectory: layout.work }, queue)
  }
}

function changeHistory(files: FileSystem, layout: StoreLayout, change: () => void): void {
  const locks = claimStore({ files, layout })
  try {
    lockStore({ files, layout }, locks)
    beginGeneration({ files, layout })
    change()
  } finally {
    locks.release()
  }
}

/** Whether the timer's last save refers only to the log before an offset. */
function isTimerBefore(files: FileSystem, { config }: StoreLayout, offset: number): boolean {
  const check = readWholeFile(files, join(config, 'timercheck'))
  const logEndOffset = (check && readTimerCheck(check)?.logEndOffset) ?? 0
  return logEndOffset > 0 && logEndOffset <= offset
}

/**
 * Removes the files of the timer, which contain offsets of the replaced log. They are built again
 * from the new one.
 */
function removeTimer(files: FileSystem, { root }: StoreLayout): void {
  // Its checkpoint is the first. Without that, the others count for nothing.
  for (const file of storeFiles(({ group }) => group === 'timer')) {
    for (const path of pathsOf(files, root, file)) {
      if (!files.isDirectory(path)) files.unlink(path)
      else for (const name of listStoreFiles(files, path)) files.unlink(join(path, name))
    }
  }
}

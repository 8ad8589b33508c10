/** Collects the facts about a store, and changes nothing in it. */

import { existsSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describeError, StoreError } from '../../../engine/base/errors.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { listStoreFiles } from '../../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import type { LogFolderOptions, StoreLayout } from '../../../engine/file/store-layout.ts'
import {
  createIndexHeader,
  FIRST_INDEX_ENTRY,
  INDEX_HEADER_BYTES,
  isIndexFileName,
  readIndexHeader,
} from '../../../engine/format/index-format.ts'
import { describeForeignData } from '../../../engine/store/data-forms.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { assertOwnLog } from '../../../engine/store/log-ownership.ts'
import { assertLogIsThere } from '../../../engine/store/missing-log.ts'
import { loadCheckpoint } from '../../../engine/store/store-checkpoint.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { LOG_HOLD_FILE, type LogHold, LogHoldFile } from '../../protocol/log-hold.ts'
import { diskBytesOf } from './disk-bytes.ts'
import { inspectLog, listSegmentFiles } from './inspect-log.ts'
import { inspectQueues } from './inspect-queues.ts'
import { inspectTopics } from './inspect-topics.ts'
import { findLockHolder } from './lock-holder.ts'
import type { IndexInspection, StoreInspection } from './store-inspection.ts'

/**
 * Inspects the store in `directory`, which may be in use.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` when there is no store
 */
export function inspectStore(directory: string, folders?: LogFolderOptions): StoreInspection {
  const files = nodeFileSystem()
  const layout = findStore(files, directory, folders)
  const problems = [...describeForeignData(files, layout.root), ...missingLog(files, layout)]
  const segmentFiles = listSegmentFiles(files, layout, problems)
  const logStartOffset = segmentFiles[0]?.startOffset ?? 0
  const location = {
    directory: layout.logFolders,
    segmentBytes: segmentFiles[0]?.sizeBytes ?? 1,
    startOffset: logStartOffset,
  }
  const { queues, endPhysicalOffset } = inspectQueues(files, layout, location, problems)
  return {
    directory,
    state: {
      lock: findLockHolder(layout.lock),
      isCleanlyStopped: !existsSync(layout.abort),
      configFiles: files.list(layout.config),
    },
    log: inspectLog(files, layout, segmentFiles, endPhysicalOffset),
    hold: inspectHold(layout, logStartOffset, problems),
    topics: inspectTopics(queues),
    queues,
    indexFiles: inspectIndex(files, layout, problems),
    checkpoint: existsSync(layout.checkpoint) ? loadCheckpoint(files, layout) : undefined,
    problems,
  }
}

/** The error of a start that would not find the store's log. */
export function missingLog(files: FileSystem, layout: StoreLayout): string[] {
  try {
    assertOwnLog({ files, layout })
    assertLogIsThere({ files, layout })
    return []
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    return [error.message]
  }
}

function inspectHold(
  layout: StoreLayout,
  logStartOffset: number,
  problems: string[],
): LogHold | undefined {
  const path = join(layout.work, LOG_HOLD_FILE)
  if (!existsSync(path)) return undefined
  try {
    const { hold } = decodeBody(LogHoldFile, readFileSync(path))
    // Another program may have deleted the segment since.
    return hold?.isInTier === true || (hold?.endOffset ?? 0) > logStartOffset ? hold : undefined
  } catch (error) {
    problems.push(`cannot read ${path}, which a broker writes again: ${describeError(error)}`)
    return undefined
  }
}

function inspectIndex(
  files: FileSystem,
  layout: StoreLayout,
  problems: string[],
): IndexInspection[] {
  const found: IndexInspection[] = []
  for (const name of listStoreFiles(files, layout.index)) {
    const path = join(layout.index, name)
    if (isIndexFileName(name)) found.push(inspectIndexFile(files, path))
    else problems.push(`${path} is not the name of an index file`)
  }
  return found
}

function inspectIndexFile(files: FileSystem, path: string): IndexInspection {
  const fd = files.open(path, 'read')
  try {
    const head = Buffer.alloc(INDEX_HEADER_BYTES)
    files.read(fd, head, 0, head.length, 0)
    const header = createIndexHeader()
    readIndexHeader(head, header)
    return {
      name: basename(path),
      keyCount: header.indexCount - FIRST_INDEX_ENTRY,
      sizeBytes: files.sizeBytes(fd),
      diskBytes: diskBytesOf(path),
      beginTimestampMs: header.beginTimestampMs,
      endTimestampMs: header.endTimestampMs,
      endPhysicalOffset: header.endPhysicalOffset,
    }
  } finally {
    files.close(fd)
  }
}

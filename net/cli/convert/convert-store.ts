/** Converts the store of a DLedger member into an ordinary one. The source is only read. */

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { StoreError } from '../../../engine/base/errors.ts'
import { listTopics } from '../../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeErrorOf } from '../../../engine/file/system-failure.ts'
import type { RaftPosition } from '../../../engine/format/dledger-format.ts'
import { DeletedTopics } from '../../../engine/queue/deleted-topics.ts'
import { createEmptyQueue } from '../../../engine/queue/empty-queue.ts'
import { saveDurableMark } from '../../../engine/store/durable-mark.ts'
import { type ConvertedLog, convertLog, type Progress, type Source } from './convert-log.ts'
import { convertTimer } from './convert-timer.ts'
import { DLedgerLog } from './dledger-log.ts'
import { openDLedgerStore, type SourceFolders } from './dledger-store.ts'
import { SourceQueues } from './source-queues.ts'
import { TargetFolder } from './target-folder.ts'

export interface ConversionRequest {
  readonly source: string
  /** A new or empty folder; undefined to only verify the source. */
  readonly target: string | undefined
  readonly folders?: SourceFolders
  readonly onProgress?: Progress
}

export interface Conversion extends ConvertedLog {
  /** Members compare their logs by it. Undefined for a log without entries. */
  readonly lastEntry: RaftPosition | undefined
  readonly expiredQueueCount: number
  /** Topics with deleted messages that are still in the log. They stay deleted. */
  readonly deletedTopics: readonly string[]
  /** DLedger continued an ordinary log that was not found. It may have expired. */
  readonly lacksOlderLog: boolean
}

/**
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_LOCKED`, `STORE_FORM_UNSUPPORTED`,
 * `STORE_FILE_INVALID`, `STORE_LOG_CORRUPT`, `STORE_LOG_MISSING`, `STORE_DISK_FULL`,
 * `STORE_IO_FAILED`
 */
export function convertStore(request: ConversionRequest): Conversion {
  try {
    return convert(request)
  } catch (error) {
    throw error instanceof StoreError ? error : storeErrorOf(error, 'convert', request.source)
  }
}

function convert(request: ConversionRequest): Conversion {
  const { folders = {}, onProgress = () => undefined } = request
  using store = openDLedgerStore(nodeFileSystem(), request.source, folders)
  using log = new DLedgerLog(store)
  const queues = new SourceQueues(store)
  const source = { store, log, queues }
  using target = request.target === undefined ? undefined : new TargetFolder(store, request.target)
  const { startOffsets, segmentBytes } = store.listing
  target?.prepare(startOffsets.length * segmentBytes)
  const converted = convertLog(source, target?.logDirectory, onProgress)
  if (target !== undefined) {
    writeState(source, target, converted)
    target.commit()
  }
  const isAllDLedger = log.first?.index === 0 && log.last!.index + 1 >= converted.recordCount
  return {
    ...converted,
    lastEntry: log.last && { term: log.last.term, index: log.last.index },
    expiredQueueCount: queues.expired.length,
    deletedTopics: queues.deletions.map(({ topic }) => topic),
    lacksOlderLog: isAllDLedger && startOffsets[0] !== 0,
  }
}

/** Everything that the first start cannot rebuild from the log. */
function writeState(source: Source, { layout }: TargetFolder, { endOffset }: ConvertedLog): void {
  const { store, queues } = source
  const { files } = store
  // Consumer offsets, delay levels and transactions refer to queue offsets, which stay the same.
  if (files.exists(store.layout.config)) {
    cpSync(store.layout.config, layout.config, { recursive: true, dereference: true })
  }
  convertTimer(source, layout.root)
  for (const topic of listTopics(files, store.layout.batchConsumeQueue)) {
    files.makeDirectory(join(layout.batchConsumeQueue, topic))
  }
  const { fileBytes, batches } = queues.place
  const place = {
    root: layout.consumeQueue,
    fileBytes,
    batches: batches && { ...batches, root: layout.batchConsumeQueue },
    workDirectory: layout.work,
  }
  files.makeDirectory(layout.work)
  const users = join(store.layout.work, 'access.json')
  if (files.exists(users)) cpSync(users, join(layout.work, 'access.json'))
  for (const queue of queues.expired) createEmptyQueue(files, place, queue)
  if (queues.deletions.length > 0) new DeletedTopics(files, layout.work).add(queues.deletions)
  const { segmentBytes } = store.listing
  saveDurableMark(files, layout, { durableOffset: endOffset, segmentBytes })
  // With this marker and no checkpoint, a start builds queues and index from the whole log.
  files.close(files.open(layout.abort, 'create'))
}

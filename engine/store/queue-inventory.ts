/**
 * The oldest and the newest flushed file of each queue, as of the last checkpoint. A start after a
 * kill scans only the end of the log, so nothing else would tell it that a file is lost:
 *
 *   <root>/agena/queue-files.json    [["Orders",0,0,96,4096],["Orders",0,6000000,4200,-1],…]
 *
 *   topic, queue id, name of the file, physical offsets of its first and last record (-1: growing)
 *
 * The offsets show whether retention, a cut or a deletion has removed the file, so those need not
 * update the list. Java does not know it.
 */
import { dirname, join } from 'node:path'
import { type FileSystem, openIfExists, readWholeFile } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { loadJson } from '../file/json-files.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { type StoreLayout, segmentPath } from '../file/store-layout.ts'
import { unitPhysicalOffset, unitRecordBytes } from '../format/consume-queue-format.ts'
import { parseSegmentName } from '../format/segment-name.ts'
import type { QueueKey } from '../queue/built-counts.ts'
import {
  type ConsumeQueueLocation,
  locateQueue,
  type QueuesPlace,
  unitBytesOf,
} from '../queue/consume-queue-files.ts'
import { listConsumeQueues } from '../queue/consume-queue-store.ts'
import { DeletedTopics } from '../queue/deleted-topics.ts'
import { readUnit } from '../queue/unit-search.ts'

const QUEUE_INVENTORY_FILE = 'queue-files.json'

type Row = readonly [topic: string, queueId: number, start: number, first: number, last: number]
type ListedQueue = QueueKey & { readonly location: ConsumeQueueLocation }

const GROWING = -1

/** Keeps the list in an open store. */
export class QueueInventory {
  readonly #files: FileSystem
  readonly #layout: StoreLayout
  /** By the folder of the queue. A queue that was written since is not in here. */
  #known = new Map<string, readonly Row[]>()
  #savedText: string | undefined

  constructor(files: FileSystem, layout: StoreLayout) {
    this.#files = files
    this.#layout = layout
  }

  noteWritten(paths: readonly string[]): void {
    for (const path of paths) this.#known.delete(dirname(path))
  }

  /** Lists the files with flushed records before `untilOffset`. Writes only changes. */
  save(untilOffset: number): void {
    const files = this.#files
    const { work: workDirectory } = this.#layout
    const found = new Map<string, readonly Row[]>()
    for (const queue of listConsumeQueues(files, foldersOf(this.#layout))) {
      const { directory } = queue.location
      const known = this.#known.get(directory)
      const isTrimmed = known?.length === 2 && !files.exists(segmentPath(directory, known[0]![2]))
      found.set(
        directory,
        known === undefined || isTrimmed ? rowsOf(files, queue, untilOffset) : known,
      )
    }
    this.#known = found
    const path = join(workDirectory, QUEUE_INVENTORY_FILE)
    const text = `${JSON.stringify([...found.values()].flat())}\n`
    this.#savedText ??= readWholeFile(files, path)?.toString()
    if (text !== this.#savedText)
      replaceSmallFile(files, { path, workDirectory }, Buffer.from(text))
    this.#savedText = text
  }
}

/**
 * The queues that have lost a file.
 * @param builtOffset files with only later records are not expected, since they are built again
 */
export function findIncompleteQueues(
  files: FileSystem,
  layout: StoreLayout,
  { logStartOffset, builtOffset }: { logStartOffset: number; builtOffset: number },
): ListedQueue[] {
  const rows = loadJson(files, layout.work, QUEUE_INVENTORY_FILE)
  if (rows === undefined) return []
  const deleted = new DeletedTopics(files, layout.work)
  const folders = foldersOf(layout)
  const incomplete = new Map<string, ListedQueue>()
  for (const [topic, queueId, start, first, last] of rows) {
    const isExpired = last !== GROWING && last < logStartOffset
    if (isExpired || first >= builtOffset || deleted.has(topic, first)) continue
    const location = locateQueue(files, folders, topic, queueId)
    if (files.exists(segmentPath(location.directory, start))) continue
    incomplete.set(location.directory, { topic, queueId, location })
  }
  return [...incomplete.values()]
}

/** The topics that had queues at the last checkpoint, and were not deleted since. */
export function listInventoryTopics(
  files: FileSystem,
  layout: StoreLayout,
  deleted: DeletedTopics,
): string[] {
  const rows = loadJson(files, layout.work, QUEUE_INVENTORY_FILE) ?? []
  return rows.flatMap(([topic, , , first]) => (deleted.has(topic, first) ? [] : [topic]))
}

/** The length of the files plays no part here. */
function foldersOf({ consumeQueue, batchConsumeQueue }: StoreLayout): QueuesPlace {
  return { root: consumeQueue, fileBytes: 0, batches: { root: batchConsumeQueue, fileBytes: 0 } }
}

function rowsOf(files: FileSystem, queue: ListedQueue, untilOffset: number): Row[] {
  const { topic, queueId, location } = queue
  const starts = listStoreFiles(files, location.directory)
    .map(parseSegmentName)
    .filter((start) => start !== undefined)
  const recordOf = (start: number, end: 'first' | 'last') => recordAt(files, location, start, end)
  for (const newest of starts.toReversed()) {
    const first = recordOf(newest, 'first')
    if (first === undefined || first >= untilOffset) continue
    const growing: Row = [topic, queueId, newest, first, GROWING]
    const oldest = starts[0]!
    if (oldest === newest) return [growing]
    const [from, to] = [recordOf(oldest, 'first'), recordOf(oldest, 'last')]
    if (from === undefined || to === undefined) return [growing]
    return [[topic, queueId, oldest, from, to], growing]
  }
  return []
}

/** Undefined when the unit is not written, or reput has just deleted the file. */
function recordAt(
  files: FileSystem,
  location: ConsumeQueueLocation,
  start: number,
  end: 'first' | 'last',
): number | undefined {
  const fd = openIfExists(files, segmentPath(location.directory, start), 'read')
  if (fd === undefined) return undefined
  try {
    const unitBytes = unitBytesOf(location)
    const index = end === 'first' ? 0 : Math.max(0, Math.floor(files.sizeBytes(fd) / unitBytes) - 1)
    const unit = readUnit(files, fd, index, unitBytes)
    return unitRecordBytes(unit, 0) > 0 ? unitPhysicalOffset(unit, 0) : undefined
  } finally {
    files.close(fd)
  }
}

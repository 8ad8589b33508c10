/**
 * A start overwrites its own files, and moves those that it cannot use out of its folders. So a new
 * store rejects a folder in which another program's file has one of these places. The form of a
 * file decides: RocketMQ before its first message, and an interrupted first start, leave some too.
 */
import { basename, join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { isObject, parseJson } from '../base/json-checks.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { listQueueIds, listStoreFiles, listTopics } from '../file/folder-entries.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { withStoreCode } from '../file/system-failure.ts'
import { CHECKPOINT_BYTES } from '../format/checkpoint-format.ts'
import { isIndexFileName } from '../format/index-format.ts'
import { parseSegmentName } from '../format/segment-name.ts'
import { TIMER_CHECK_BYTES, TIMER_WHEEL_BYTES } from '../format/timer-format.ts'
import { listLogFiles, listSegmentStarts } from '../log/segment-listing.ts'
import { IDENTITY_FILE } from './store-identity.ts'
import { restoringPath } from './tier-mark.ts'

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
}

/** The fields of a checkpoint, also those of later releases, are in this first part of its page. */
const CHECKPOINT_FIELDS_BYTES_MAX = 256
const MARK_BYTES_MAX = 64
/** Java writes its process id. A power loss can leave zeros. */
const ABORT_TEXT = /^(\d*|\0+|\{"stopOffset":\d+\})\s*$/
const LOCK_TEXT = /^(lock|\0*)$/

/** The field that holds the entries of each table in `config`. */
const TABLE_FIELDS = {
  'topics.json': 'topicConfigTable',
  'subscriptionGroup.json': 'subscriptionGroupTable',
  'consumerOffset.json': 'offsetTable',
  'delayOffset.json': 'offsetTable',
  'consumerFilter.json': 'filterDataByTopic',
  'messageRequestMode.json': 'messageRequestModeMap',
}

/**
 * Only reads. Accepts any folder that has a store.
 * @param user only a broker, or the restore of one, writes tables and the files of the timer
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` with the file; `STORE_IO_FAILED`
 */
export function assertNoFileInTheWay(place: Place, user: 'engine' | 'broker' = 'engine'): void {
  const { root } = place.layout
  let path: string | undefined
  try {
    if (hasStore(place)) return
    path = findForEngine(place) ?? (user === 'broker' ? findForBroker(place) : undefined)
  } catch (error) {
    throw withStoreCode(error, 'open the store in', root)
  }
  if (path === undefined) return
  throw new StoreError(
    'STORE_DIRECTORY_UNUSABLE',
    `${path} is not a file of a store, and a new store in ${root} would replace or move it. ` +
      'Nothing was changed. Give the store a folder of its own, or move the file away',
  )
}

function hasStore({ files, layout }: Place): boolean {
  const marks = [join(layout.work, IDENTITY_FILE), restoringPath(layout)]
  if (marks.some((path) => files.exists(path))) return true
  const folders = layout.logFolders.filter((folder) => files.isDirectory(folder))
  return listSegmentStarts(files, folders).length > 0
}

function findForEngine({ files, layout }: Place): string | undefined {
  const { abort, checkpoint, consumeQueue, batchConsumeQueue, index, lock, logFolders } = layout
  const hasText = (path: string, form: RegExp) => (bytes: number) =>
    bytes <= MARK_BYTES_MAX && form.test(readWholeFile(files, path)?.toString() ?? '')
  const isCheckpoint = (bytes: number) =>
    bytes === CHECKPOINT_BYTES &&
    !readWholeFile(files, checkpoint)?.subarray(CHECKPOINT_FIELDS_BYTES_MAX).some(Boolean)
  const queues = [consumeQueue, batchConsumeQueue].flatMap((root) => listQueues(files, root))
  return [
    unless(files, checkpoint, isCheckpoint),
    unless(files, abort, hasText(abort, ABORT_TEXT)),
    // A start in progress has made this folder before it locks the file, which Windows then hides.
    files.exists(layout.work) ? undefined : unless(files, lock, hasText(lock, LOCK_TEXT)),
    strangerIn(files, index, isIndexFileName),
    ...queues.map((folder) => strangerIn(files, folder, isSegmentName)),
    ...listLogFiles(files, logFolders).filter((path) => !isSegmentName(basename(path))),
  ].find((path) => path !== undefined)
}

function findForBroker({ files, layout: { config, root } }: Place): string | undefined {
  const tables = Object.entries(TABLE_FIELDS).map(([name, field]) => {
    const content = readWholeFile(files, join(config, name))
    // What is not JSON is Java's dialect of it, or fails the start as a corrupt table.
    const value = content && parseJson(content, isStructure)
    const keys = Object.keys(value ?? {}).filter((key) => key !== 'dataVersion')
    return keys.length === 0 || keys.includes(field) ? undefined : join(config, name)
  })
  return [
    ...tables,
    unless(files, join(config, 'timercheck'), (bytes) => bytes === TIMER_CHECK_BYTES),
    unless(files, join(root, 'timerwheel'), (bytes) => bytes === TIMER_WHEEL_BYTES),
    strangerIn(files, join(root, 'timerlog'), isSegmentName),
  ].find((path) => path !== undefined)
}

/** @returns the path, unless the file is missing, empty, or accepted with its size */
function unless(
  files: FileSystem,
  path: string,
  isOfStore: (sizeBytes: number) => boolean,
): string | undefined {
  if (!files.exists(path)) return undefined
  if (files.isDirectory(path)) return path
  const fd = files.open(path, 'read')
  try {
    const sizeBytes = files.sizeBytes(fd)
    return sizeBytes === 0 || isOfStore(sizeBytes) ? undefined : path
  } finally {
    files.close(fd)
  }
}

/** The first entry with a name that no store gives, or a file in the place of the folder. */
function strangerIn(
  files: FileSystem,
  folder: string,
  isOfStore: (name: string) => boolean,
): string | undefined {
  if (!files.isDirectory(folder)) return files.exists(folder) ? folder : undefined
  const name = listStoreFiles(files, folder).find((one) => !isOfStore(one))
  return name && join(folder, name)
}

function listQueues(files: FileSystem, root: string): string[] {
  return listTopics(files, root).flatMap((topic) =>
    listQueueIds(files, root, topic).map((id) => join(root, topic, String(id))),
  )
}

function isStructure(value: unknown): value is object {
  return isObject(value) || Array.isArray(value)
}

function isSegmentName(name: string): boolean {
  return parseSegmentName(name) !== undefined
}

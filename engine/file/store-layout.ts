/**
 * Paths of the parts of a store (StorePathConfigHelper).
 *
 *   root/commitlog/00000000000000000000        segments, named by their first physical offset
 *   root/consumequeue/TOPIC/QUEUE/0000…0000     queue files, named by their first byte
 *   root/batchconsumequeue/TOPIC/QUEUE/0000…0   queue files of topics that store batches whole
 *   root/index/20260101120000123                index files, named by their time of creation
 *   root/config/*.json                          tables of the broker
 *   root/checkpoint  root/abort  root/lock
 *   root/agena/                                 files that Java does not know
 *
 * Other folders may hold the segments instead, see {@link LogFolderOptions}.
 */
import { join, normalize, parse, sep } from 'node:path'
import { segmentName } from '../format/segment-name.ts'
import type { FileSystem } from './file-system.ts'

/** The folder that holds the log's segments, or all such folders. */
export type SegmentFolders = string | readonly string[]

/** The store options that name folders of the log. */
export interface LogFolderOptions {
  readonly logDirectories?: readonly string[] | undefined
  readonly readOnlyLogDirectories?: readonly string[] | undefined
}

export interface StoreLayout {
  readonly root: string
  /**
   * The first folder of the log. Find segments through `logFolders`, since there may be several.
   */
  readonly commitLog: string
  /** All folders that hold segments. */
  readonly logFolders: readonly string[]
  /** Folders for new segments, in the order that RocketMQ uses them. */
  readonly newLogFolders: readonly string[]
  readonly consumeQueue: string
  /** A topic stores batches whole exactly when it has a folder here, even an empty one. */
  readonly batchConsumeQueue: string
  readonly index: string
  readonly config: string
  /** Unfinished files, and files that Java must not find in its own folders. */
  readonly work: string
  readonly checkpoint: string
  readonly abort: string
  readonly lock: string
}

export function storeLayout(root: string, options: LogFolderOptions = {}): StoreLayout {
  const { logDirectories = [], readOnlyLogDirectories = [] } = options
  // A start asks for a dozen layouts, so the root is normalized once for all parts.
  const prefix = join(root, '_').slice(0, -1)
  const inside = `${prefix}commitlog`
  const named = logDirectories.length === 0 ? [inside] : logDirectories.map(folderPath)
  const readOnly = readOnlyLogDirectories.map(folderPath)
  const logFolders = [...new Set([...named, ...readOnly])]
  return Object.freeze({
    root,
    commitLog: logFolders[0] ?? inside,
    logFolders,
    newLogFolders: logFolders.filter((folder) => !readOnly.includes(folder)).sort(),
    consumeQueue: `${prefix}consumequeue`,
    batchConsumeQueue: `${prefix}batchconsumequeue`,
    index: `${prefix}index`,
    config: `${prefix}config`,
    work: `${prefix}agena`,
    checkpoint: `${prefix}checkpoint`,
    abort: `${prefix}abort`,
    lock: `${prefix}lock`,
  })
}

/** Normalizes a path, so that each folder is listed only once. */
function folderPath(path: string): string {
  const normal = normalize(path)
  return normal.endsWith(sep) && normal !== parse(normal).root ? normal.slice(0, -1) : normal
}

/** Path of the segment that starts at `startOffset` in a folder. */
export function segmentPath(directory: string, startOffset: number): string {
  return join(directory, segmentName(startOffset))
}

/** Path of a segment in the folder that has it; in the first folder when none has it. */
export function findSegment(
  files: Pick<FileSystem, 'exists'>,
  folders: SegmentFolders,
  startOffset: number,
): string {
  if (typeof folders === 'string') return segmentPath(folders, startOffset)
  const paths = folders.map((folder) => segmentPath(folder, startOffset))
  const found = paths.length === 1 ? undefined : paths.find((path) => files.exists(path))
  return found ?? paths[0] ?? segmentName(startOffset)
}

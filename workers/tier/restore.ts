/**
 * Makes a store from a tier. The result is what a kill would leave of the uploaded log, without
 * queues and index, so its first start recovers it in the usual way. Only the newest segments come
 * back to the disk; the others stay readable in the tier.
 */
import { open, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { StoreError } from '../../engine/base/errors.ts'
import { replaceFile } from '../../engine/base/replace-file.ts'
import { alignDown } from '../../engine/base/units.ts'
import { makeDurableDirectory } from '../../engine/file/durable-directory.ts'
import { type FileSystem, readWholeFile } from '../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { prepareFile } from '../../engine/file/preallocator.ts'
import { replaceSmallFile } from '../../engine/file/replace-small-file.ts'
import { storeFiles } from '../../engine/file/store-files.ts'
import { findSegment, type StoreLayout, segmentPath } from '../../engine/file/store-layout.ts'
import { takeStoreLock } from '../../engine/file/store-lock.ts'
import { listSegmentStarts } from '../../engine/log/segment-listing.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import { markOpen } from '../../engine/store/abort-marker.ts'
import { saveDurableMark } from '../../engine/store/durable-mark.ts'
import { assertNoFileInTheWay } from '../../engine/store/files-in-the-way.ts'
import { markLostEnd } from '../../engine/store/lost-end-mark.ts'
import { hasOldLog } from '../../engine/store/new-log.ts'
import { saveQueueEnds } from '../../engine/store/queue-ends.ts'
import { nextIdentity, saveIdentity } from '../../engine/store/store-identity.ts'
import { manifestCopyPath, restoringPath } from '../../engine/store/tier-mark.ts'
import {
  encodeManifest,
  endOf,
  LostObject,
  type Manifest,
  objectsOf,
  sealedEndOf,
  type TierSegment,
} from '../../engine/tier/manifest.ts'
import { STREAM_ENDS_FILE, TABLE_FILES } from '../../engine/tier/saved-tables.ts'
import { endingAt } from './history-changes.ts'
import { HistoryIndex } from './history-index.ts'
import type { ObjectStore } from './object-store.ts'
import { SharedManifest } from './shared-manifest.ts'
import { chunksOf, loadTables, piecesOf, type TableIds } from './tier-contents.ts'

/** Segments that a restore can do without take at most this share of the free space. */
const DISK_SHARE_MAX = 0.5
/** One of the tables has the passwords of users. */
const PRIVATE_MODE = 0o600
const ATTEMPT_COUNT_MAX = 5

export interface Restore {
  readonly objects: ObjectStore
  readonly manifest: Manifest
  readonly layout: StoreLayout
  /**
   * Makes a store of its own, with the log from this offset on, that needs no tier.
   * @default a store that continues the tier
   */
  readonly detachedFrom?: number | undefined
  /** The local log begins no earlier. */
  readonly floorOffset?: number | undefined
  /** The starts of segments that have lost an object. Readers skip those that are not local. */
  readonly lostOffsets?: readonly number[] | undefined
  /** @default those of the manifest */
  readonly tables?: TableIds | undefined
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined
}

/** The local log. */
export interface RestoredRange {
  readonly startOffset: number
  readonly endOffset: number
}

/**
 * An interrupted restore leaves a folder in which no store opens, and begins again there.
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`, `STORE_LOCKED`, `STORE_TIER_UNAVAILABLE`,
 * `STORE_TIER_CORRUPT`; an error of the system
 */
export async function restoreStore(restore: Restore): Promise<RestoredRange> {
  const { objects, manifest, layout, detachedFrom } = restore
  const files = nodeFileSystem()
  assertNoFileInTheWay({ files, layout }, 'broker')
  makeDurableDirectory(files, layout.work)
  const lock = takeStoreLock(files, layout.lock)
  try {
    if (!isRestorable(files, layout)) {
      throw new StoreError('STORE_DIRECTORY_UNUSABLE', `there is a store in ${layout.root} already`)
    }
    const mark = { path: restoringPath(layout), workDirectory: layout.work }
    replaceSmallFile(files, mark, foldersText(layout))
    for (const folder of layout.logFolders) makeDurableDirectory(files, folder)
    for (const start of listSegmentStarts(files, layout.logFolders)) {
      await rm(findSegment(files, layout.logFolders, start))
    }
    const kept = keptDecisions(files, layout)
    for (const name of TABLE_FILES) {
      if (!kept.has(name)) await rm(join(layout.root, name), { force: true })
    }
    const tables = await loadTables(objects, restore.tables ?? manifest)
    const startOffset = chooseStart(files, restore, tables.has(STREAM_ENDS_FILE))
    await restoreLog(files, restore, startOffset)
    await restoreQueues(files, restore, startOffset)
    for (const [name, content] of tables) {
      if (!kept.has(name)) await replaceFile(join(layout.root, name), content, PRIVATE_MODE)
    }
    const isDetached = detachedFrom !== undefined
    saveIdentity(files, layout.work, nextIdentity(isDetached ? undefined : manifest.writer))
    if (isDetached) await rm(manifestCopyPath(layout), { force: true })
    else {
      const copy = encodeManifest(withLosses(restore, startOffset))
      await replaceFile(manifestCopyPath(layout), copy, PRIVATE_MODE)
    }
    markLostEnd(files, layout)
    markOpen(files, layout)
    await rm(restoringPath(layout))
    files.syncDirectory(layout.work)
    return { startOffset, endOffset: endOf(manifest) }
  } finally {
    lock.release()
  }
}

/** Begins again when it fails at an object that a running writer has replaced or deleted. */
export async function restoreLatest(restore: Restore, attempt = 1): Promise<RestoredRange> {
  try {
    return await restoreStore(restore)
  } catch (error) {
    if (!(error instanceof LostObject)) throw error
    const manifest = await new SharedManifest(restore.objects).load()
    if (manifest === undefined || objectsOf(manifest).has(error.key)) {
      const advice = 'put it back, or restore the rest with "agena store tier fetch --salvage"'
      throw new StoreError(error.code, `${error.message}: ${advice}`)
    }
    if (attempt < ATTEMPT_COUNT_MAX) return restoreLatest({ ...restore, manifest }, attempt + 1)
    const advice = 'stop it, or give it a longer tierGraceMs'
    const message = `the writer keeps deleting objects before their download: ${advice}`
    throw new StoreError('STORE_TIER_UNAVAILABLE', message)
  }
}

/** A local segment is not lost: its store uploads it again. */
function withLosses({ manifest, lostOffsets = [] }: Restore, localOffset: number): Manifest {
  const { history } = manifest
  const isNew = ({ startOffset, isLost }: TierSegment): boolean =>
    isLost !== true && startOffset < localOffset && lostOffsets.includes(startOffset)
  if (!history.segments.some(isNew)) return manifest
  const segments = history.segments.map((one) => (isNew(one) ? { ...one, isLost: true } : one))
  return { ...manifest, history: { ...history, segments }, isSalvaged: true }
}

export function isRestorable(files: FileSystem, layout: StoreLayout): boolean {
  const hasLog = listSegmentStarts(files, layout.logFolders).length > 0
  const unfinished = readWholeFile(files, restoringPath(layout))
  if (unfinished !== undefined) {
    // Segments in other folders than those of the first attempt belong to somebody else.
    if (!hasLog || unfinished.equals(foldersText(layout))) return true
    const advice = 'name the same ones as before, or restore into new folders'
    const message = `${layout.root} has an unfinished restore with other log folders: ${advice}`
    throw new StoreError('STORE_DIRECTORY_UNUSABLE', message)
  }
  // A store whose log is on a disk that is not mounted must stay as it is.
  const traces = [layout.checkpoint, manifestCopyPath(layout)]
  if (!hasOldLog(files, layout)) traces.push(join(layout.config, 'topics.json'))
  return !hasLog && !traces.some((path) => files.exists(path))
}

/** A store that has lost only its log has later decisions than the tier. */
function keptDecisions(files: FileSystem, layout: StoreLayout): Set<string> {
  if (!hasOldLog(files, layout)) return new Set()
  const paths = storeFiles(({ kind }) => kind === 'decision').map(({ path }) => path)
  return new Set(paths.filter((path) => files.exists(join(layout.root, path))))
}

function foldersText({ logFolders }: StoreLayout): Buffer {
  return Buffer.from(logFolders.map((folder) => `${resolve(folder)}\n`).join(''))
}

/** @param hasStreams streams are read from the local log alone, so none of that may be left out */
function chooseStart(files: FileSystem, restore: Restore, hasStreams: boolean): number {
  const { history, progress } = restore.manifest
  const { segmentBytes } = history
  const sealedEnd = sealedEndOf(history)
  const roomBytes = restore.layout.newLogFolders.length * leastRoom(files, restore.layout)
  const fittingStart =
    lastStartOf(restore.manifest) + segmentBytes - alignDown(roomBytes, segmentBytes)
  const neededOffset = progress?.neededOffset ?? 0
  const asked = restore.detachedFrom ?? Math.max(neededOffset, fittingStart)
  const lostEnd = history.segments.findLast(({ isLost }) => isLost)?.endOffset ?? 0
  const wanted = Math.max(
    restore.detachedFrom === undefined ? lostEnd : 0,
    hasStreams ? Math.min(asked, neededOffset) : asked,
    restore.floorOffset ?? 0,
  )
  return Math.max(history.startOffset, Math.min(alignDown(wanted, segmentBytes), sealedEnd))
}

/** The tail may reach beyond a sealed segment whose own upload was not complete. */
function lastStartOf(manifest: Manifest): number {
  return alignDown(endOf(manifest), manifest.history.segmentBytes)
}

function leastRoom(files: FileSystem, { newLogFolders }: StoreLayout): number {
  const rooms = newLogFolders.map((folder) => files.space(folder).availableBytes)
  return Math.floor(Math.min(...rooms) * DISK_SHARE_MAX)
}

async function restoreLog(files: FileSystem, restore: Restore, startOffset: number): Promise<void> {
  const { objects, manifest, layout, onProgress } = restore
  const { newLogFolders, work: workDirectory } = layout
  const { segmentBytes } = manifest.history
  const pieces = piecesOf(manifest)
  let doneBytes = 0
  // The tail first: a running writer soon replaces its pieces.
  for (let start = lastStartOf(manifest); start >= startOffset; start -= segmentBytes) {
    const path = segmentPath(newLogFolders[(start / segmentBytes) % newLogFolders.length]!, start)
    const segment = { path, sizeBytes: segmentBytes, workDirectory, durable: true }
    prepareFile(files, { ...segment, preparation: 'allocate' })
    await using file = await open(path, 'r+')
    for (const piece of pieces.filter(
      (one) => alignDown(one.startOffset, segmentBytes) === start,
    )) {
      for await (const chunk of chunksOf(objects, piece)) {
        await file.writeFile(chunk)
        doneBytes += chunk.length
        onProgress?.(doneBytes, endOf(manifest) - startOffset)
      }
    }
    await file.datasync()
  }
  saveDurableMark(files, layout, { durableOffset: endOf(manifest), segmentBytes })
}

/** Saves what the local log will not tell about the queues. */
async function restoreQueues(files: FileSystem, restore: Restore, offset: number): Promise<void> {
  const { objects, layout } = restore
  const { history } = restore.manifest
  const deletions = history.deletions.map(([topic, untilOffset]) => ({ topic, untilOffset }))
  new DeletedTopics(files, layout.work).add(deletions)
  const { queues } = await endingAt(new HistoryIndex(objects, history), offset)
  saveQueueEnds(files, layout.work, queues)
  for (const { topic } of history.queues.filter(({ keepsBatches }) => keepsBatches)) {
    makeDurableDirectory(files, join(layout.batchConsumeQueue, topic))
  }
}

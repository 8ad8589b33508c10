/**
 * Keeps a store from using the log of another one: of a different store, of the original of which
 * it is a copy, or of its own before or after a restore or repair. Every folder of the log is
 * locked and has the store's identity, however its path is spelled. The store's own `commitlog`
 * gets no entry for that. Others have a subfolder `agena`, whose lock also works between machines.
 *
 * A start that finds everything in order writes nothing. So snapshots of a store and of its log
 * still fit when they were taken at different times.
 */

import { basename, dirname, join, resolve } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { unlessFull } from '../file/disk-reserve.ts'
import { makeDurableDirectory } from '../file/durable-directory.ts'
import type { FileSystem } from '../file/file-system.ts'
import { realPath } from '../file/real-path.ts'
import { type StoreLayout, storeLayout } from '../file/store-layout.ts'
import { StoreLocks } from '../file/store-lock.ts'
import { innerWorkFolder, workFolderFor } from '../file/work-folder.ts'
import { listSegmentStarts } from '../log/segment-listing.ts'
import { loadLogFolders, outerLogFolders } from './log-folders.ts'
import { markLostEnd } from './lost-end-mark.ts'
import {
  IDENTITY_FILE,
  isOfStore,
  loadFolderIdentity,
  loadIdentity,
  nextIdentity,
  type StoreIdentity,
  saveFolderIdentity,
  saveIdentity,
} from './store-identity.ts'

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
}

/**
 * Takes the locks that the store and the folders of its log have already, and checks that the log
 * is the store's. Creates and changes nothing.
 * @throws {StoreError} `STORE_LOCKED`, and as {@link assertOwnLog}
 */
export function claimStore(place: Place): StoreLocks {
  const { files, layout } = place
  assertDistinctFolders(place)
  const locks = new StoreLocks(files)
  try {
    if (files.exists(layout.lock)) locks.take(layout.lock)
    for (const folder of presentFolders(place)) {
      locks.takeOfFolder(folder)
      const path = lockPath(layout, folder)
      if (files.exists(path)) locks.takeOfLog(folder, path)
    }
    assertOwnLog(place)
    return locks
  } catch (error) {
    locks.release()
    throw error
  }
}

/**
 * Creates and takes the remaining locks, before the first change of a claimed store.
 * @throws {StoreError} as {@link claimStore}
 */
export function lockStore(place: Place, locks: StoreLocks): void {
  const { files, layout } = place
  locks.take(layout.lock)
  for (const folder of presentFolders(place)) {
    locks.takeOfFolder(folder)
    if (!isOuter(place, folder)) continue
    const path = lockPath(layout, folder)
    // A full store must open, because only an open one deletes segments.
    unlessFull(() => {
      makeDurableDirectory(files, dirname(path))
      locks.takeOfLog(folder, path)
    })
  }
  // Another store may have come and gone since the claim.
  assertOwnLog(place)
}

/** @throws {StoreError} `STORE_LOG_FOREIGN` with the folder, its owner and the solution */
export function assertOwnLog(place: Place): void {
  const { files, layout } = place
  const store = identityOf(place)
  for (const folder of layout.logFolders) {
    const log = identityIn(place, folder)
    const owner = otherOwner(place, folder, log)
    if (owner !== undefined) throw ownedError(place, folder, owner)
    if (store === undefined || log === undefined || isOfStore(log, store)) continue
    if (!holdsSegments(files, folder) || isRestoredInPlace(place, folder, log)) continue
    throw foreignError(place, folder, { log, store })
  }
}

/**
 * Gives a locked store an identity if it has none, and copies it to the folders of the log. The
 * next call finishes one that was interrupted.
 * @returns false when the disk is too full for it
 */
export function adoptLog(place: Place): boolean {
  return unlessFull(() => spreadIdentity(place, identityOf(place) ?? nextIdentity(undefined)))
}

/** Call it on a locked store, before records are removed from the end of its log. */
export function beginGeneration(place: Place): void {
  markLostEnd(place.files, place.layout)
  const former = identityOf(place)
  const formerGenerations = former && [former.generation, ...(former.formerGenerations ?? [])]
  spreadIdentity(place, { ...nextIdentity(former), formerGenerations })
}

function spreadIdentity(place: Place, identity: StoreIdentity): void {
  const { files, layout } = place
  const { storeId, generation, formerGenerations } = identity
  saveIdentity(files, layout.work, { storeId, generation, formerGenerations })
  const ofLog = { storeId, generation, root: realPath(files, layout.root) }
  for (const folder of presentFolders(place)) {
    // A folder that was moved into the store keeps its file.
    const hasFile = isOuter(place, folder) || files.exists(identityPath(layout, folder))
    if (hasFile) {
      const work = innerWorkFolder(folder, layout.work)
      makeDurableDirectory(files, work)
      saveIdentity(files, work, ofLog)
    }
    saveFolderIdentity(files, folder, hasFile ? undefined : ofLog)
  }
  saveIdentity(files, layout.work, { storeId, generation })
}

/** A store that has lost its identity, or all but its log, takes that of the log. */
function identityOf(place: Place): StoreIdentity | undefined {
  const { files, layout } = place
  return (
    loadIdentity(files, layout.work) ??
    layout.logFolders
      .filter((folder) => holdsSegments(files, folder))
      .map((folder) => identityIn(place, folder))
      .find((identity) => identity !== undefined)
  )
}

function identityIn({ files, layout }: Place, folder: string): StoreIdentity | undefined {
  const work = innerWorkFolder(folder, layout.work)
  return loadIdentity(files, work) ?? loadFolderIdentity(files, folder)
}

/**
 * Tools such as rsync and tar replace the files of a store, but leave the attribute of its
 * `commitlog`. That says nothing then, unless the folder is a link or a disk of its own.
 */
function isRestoredInPlace({ files, layout }: Place, folder: string, log: StoreIdentity): boolean {
  const root = realPath(files, layout.root)
  if (log.root !== root || realPath(files, folder) !== join(root, 'commitlog')) return false
  if (files.exists(identityPath(layout, folder))) return false
  return workFolderFor(files, folder, layout.work) === layout.work
}

/**
 * The folder of another store that still has `folder` in its log. This tells a copy of a store,
 * which has the same identity, from a store that has moved. It also protects the `commitlog` of a
 * store without an identity.
 */
function otherOwner(
  { files, layout }: Place,
  folder: string,
  log: StoreIdentity | undefined,
): string | undefined {
  const real = realPath(files, folder)
  return [log?.root ?? dirname(real), dirname(real)].find((root) => {
    if (realPath(files, root) === realPath(files, layout.root)) return false
    const other = storeLayout(root)
    if (!files.isDirectory(other.consumeQueue)) return false
    const folders = [other.commitLog, ...(loadLogFolders(files, other) ?? [])]
    if (!folders.some((one) => realPath(files, one) === real)) return false
    const store = loadIdentity(files, other.work)
    return log === undefined || store === undefined || isOfStore(log, store)
  })
}

function assertDistinctFolders({ files, layout: { logFolders } }: Place): void {
  const reals = logFolders.map((folder) => realPath(files, folder))
  for (const [at, real] of reals.entries()) {
    const first = reals.indexOf(real)
    if (first === at) continue
    const message = `${logFolders[first]} and ${logFolders[at]} are the same folder of the log`
    throw new StoreError('STORE_OPTION_INVALID', `${message}: name it in one way`)
  }
}

function presentFolders({ files, layout }: Place): string[] {
  return layout.logFolders.filter((folder) => files.exists(folder))
}

function isOuter({ files, layout }: Place, folder: string): boolean {
  return outerLogFolders(files, layout).includes(resolve(folder))
}

function identityPath({ work }: StoreLayout, folder: string): string {
  return join(innerWorkFolder(folder, work), IDENTITY_FILE)
}

function holdsSegments(files: FileSystem, folder: string): boolean {
  return listSegmentStarts(files, folder).length > 0
}

function lockPath({ work }: StoreLayout, folder: string): string {
  return join(innerWorkFolder(folder, work), 'lock')
}

const OWN_LOG =
  'To use the log that this store came with, remove or correct storePathCommitLog ' +
  '(logDirectories) and readOnlyCommitLogStorePaths, or the link that leads there'

function ownedError({ files, layout }: Place, folder: string, owner: string): StoreError {
  const real = realPath(files, folder)
  const isInOwner = dirname(real) === realPath(files, owner)
  const solution = isInOwner ? `move ${basename(real)} out of that one` : `rename ${owner}`
  return new StoreError(
    'STORE_LOG_FOREIGN',
    `${folder} is the log of the store in ${owner}, not of that in ${layout.root}. Nothing was ` +
      `changed. ${OWN_LOG}. If this store replaces the other, ${solution}`,
  )
}

function foreignError(
  { files, layout }: Place,
  folder: string,
  { log, store }: Readonly<Record<'log' | 'store', StoreIdentity>>,
): StoreError {
  const order = log.generation < store.generation ? 'before' : 'after'
  const whose =
    log.storeId === store.storeId
      ? `from ${order} a backup or repair of the store in ${layout.root}: it has generation ` +
        `${log.generation}, and the store ${store.generation}`
      : `of the store ${log.storeId}, but ${layout.root} is the store ${store.storeId}`
  const inLog = identityPath(layout, folder)
  // Either of the two takes the identity of the other, and an attribute is harder to delete.
  const path = files.exists(inLog) ? inLog : join(layout.work, IDENTITY_FILE)
  return new StoreError(
    'STORE_LOG_FOREIGN',
    `${folder} has a log ${whose}. Nothing was changed. ${OWN_LOG}. If you have put this ` +
      `store's segments there, delete ${path}`,
  )
}

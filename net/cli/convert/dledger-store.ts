/** Finds and locks the source of a conversion. Nothing in it is opened for writing. */
import { join, resolve } from 'node:path'
import { StoreError } from '../../../engine/base/errors.ts'
import { type FileSystem, readWholeFile } from '../../../engine/file/file-system.ts'
import { tryLockFirstByte } from '../../../engine/file/posix.ts'
import { type StoreLayout, storeLayout } from '../../../engine/file/store-layout.ts'
import { holdLock } from '../../../engine/file/store-lock.ts'
import type { SegmentListing } from '../../../engine/log/segment-listing.ts'
import { checkConvertible, listDLedgerFolders } from '../../../engine/store/data-forms.ts'
import { listStoreSegments } from '../../../engine/store/store-segments.ts'

/** Folders of the log that are not in their usual places. */
export interface SourceFolders {
  /** The log from before DLedger was enabled. @default `commitlog` */
  readonly commitLog?: readonly string[] | undefined
  /** @default `data` in the member's folder */
  readonly dledger?: readonly string[] | undefined
  /** @default none */
  readonly readOnly?: readonly string[] | undefined
}

/** The store of one member of a DLedger group. No broker can start on it until it is disposed. */
export interface DLedgerStore extends Disposable {
  readonly files: FileSystem
  /** Its `logFolders` hold segments of both formats. */
  readonly layout: StoreLayout
  readonly listing: SegmentListing
  /** From the member's checkpoint, which can lag; -1 if unknown. */
  readonly committedIndex: number
}

/**
 * @throws {StoreError} `STORE_DIRECTORY_UNUSABLE` without exactly one member, `STORE_LOCKED`,
 * `STORE_FORM_UNSUPPORTED`, `STORE_FILE_INVALID` for segments that do not form a log
 */
export function openDLedgerStore(
  files: FileSystem,
  root: string,
  folders: SourceFolders,
): DLedgerStore {
  const member = onlyMember(files, root)
  const { commitLog = [join(root, 'commitlog')], dledger = [join(member, 'data')] } = folders
  const all = [...commitLog, ...dledger, ...(folders.readOnly ?? [])]
  const layout = storeLayout(root, { logDirectories: all.map((folder) => resolve(folder)) })
  const tryLock = (fd: number) => tryLockFirstByte(fd, 'shared')
  const refusal = `stop the broker first: ${layout.lock} is locked`
  const lock = files.exists(layout.lock)
    ? holdLock(files, { path: layout.lock, intent: 'read', tryLock }, refusal)
    : undefined
  const unlock = (): void => lock?.release()
  try {
    checkConvertible(files, root)
    const checkpoint = readWholeFile(files, join(member, 'checkpoint'))?.toString() ?? ''
    const committedIndex = Number(/^committedIndex=(\d+)/m.exec(checkpoint)?.[1] ?? -1)
    const listing = listStoreSegments(files, layout)
    return { files, layout, listing, committedIndex, [Symbol.dispose]: unlock }
  } catch (error) {
    unlock()
    throw error
  }
}

function onlyMember(files: FileSystem, root: string): string {
  const names = listDLedgerFolders(files, root)
  const [name] = names
  if (name !== undefined && names.length === 1) return join(root, name)
  const message =
    name === undefined
      ? `${root} is no DLedger store: it has no folder dledger-*. Other stores need no conversion`
      : `${root} has several DLedger logs (${names.join(', ')}): keep only that of dLegerSelfId`
  throw new StoreError('STORE_DIRECTORY_UNUSABLE', message)
}

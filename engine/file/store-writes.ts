/**
 * Writes the files of the catalogue for code outside of the engine. On a full disk, a write takes
 * as much of the store's reserve as the file's row allows, and a failure is a `StoreError`.
 * `scripts/tidy/write-rule.ts` keeps other writers out.
 */
import { type FileHandle, open, rm } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { FILE_MODE, newMode } from '../base/new-modes.ts'
import { replaceFile, syncFolder } from '../base/replace-file.ts'
import { DiskReserve, isDiskFull, type ReserveUse, withReserve } from './disk-reserve.ts'
import type { FileSystem } from './file-system.ts'
import { nodeFileSystem } from './node-file-system.ts'
import { replaceSmallFile } from './replace-small-file.ts'
import { storeFileOf } from './store-files.ts'
import { storeLayout } from './store-layout.ts'
import { withStoreCode } from './system-failure.ts'

/** The disk for the engine's functions and for files that stay open. It throws system errors. */
export function storeDisk(work: string, use: ReserveUse = 'progress'): FileSystem {
  return withReserve(nodeFileSystem(), work, use)
}

/**
 * As {@link replaceFile}.
 * @param work the folder with the reserve. @default that of the file's store
 */
export function replaceStoreFile(
  path: string,
  contents: string | Uint8Array | Uint8Array[],
  mode?: number,
  work?: string,
): Promise<void> {
  return write(path, () => replaceFile(path, contents, mode), work)
}

/** As {@link replaceSmallFile}. */
export function replaceStoreFileSync(path: string, contents: Buffer): void {
  writeSync(path, (files, workDirectory) =>
    replaceSmallFile(files, { path, workDirectory }, contents),
  )
}

/**
 * Changes a file in place, and syncs it unless its row is `isVolatile`.
 * @param change is repeated on a full disk, so it has to write at fixed positions
 */
export function changeStoreFile<T>(
  path: string,
  flags: string | number,
  change: (file: FileHandle) => Promise<T>,
): Promise<T> {
  return write(path, async () => {
    await using file = await open(path, flags, newMode(path, FILE_MODE))
    const result = await change(file)
    if (placeOf(path).row?.isVolatile !== true) await file.datasync()
    return result
  })
}

/** Does not wait for the disk: the name is durable after {@link syncStoreName}. */
export function renameStoreFile(from: string, to: string): void {
  writeSync(to, (files) => files.rename(from, to))
}

export function syncStoreName(path: string): Promise<void> {
  return write(path, () => syncFolder(dirname(path)))
}

/** Removes a file durably, if it exists. */
export async function removeStoreFile(path: string): Promise<void> {
  await write(path, () => rm(path, { force: true }))
  await syncStoreName(path)
}

async function write<T>(path: string, attempt: () => Promise<T>, work?: string): Promise<T> {
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      const place = placeOf(path)
      const reserve = new DiskReserve(nodeFileSystem(), work ?? place.work)
      if (!isDiskFull(error) || !reserve.release(place.use))
        throw withStoreCode(error, 'write', path)
    }
  }
}

function writeSync(path: string, change: (files: FileSystem, work: string) => void): void {
  const { work, use } = placeOf(path)
  try {
    change(storeDisk(work, use), work)
  } catch (error) {
    throw withStoreCode(error, 'write', path)
  }
}

/** A small file is in the root of its store, or in a folder of the root. */
function placeOf(path: string) {
  const folder = dirname(path)
  const inRoot = storeFileOf(basename(path))
  const row = inRoot ?? storeFileOf(`${basename(folder)}/${basename(path)}`)
  const { work } = storeLayout(inRoot === undefined ? dirname(folder) : folder)
  return { row, work, use: row?.reserve ?? 'progress' }
}

/**
 * The folder that gets a backup. The copy grows in a subfolder and is moved up when it is whole, so
 * the target may be a mount point or a link. While that subfolder exists, no store opens there.
 * A target that does not exist yet is made under another name, and appears only at the end.
 */
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { StoreError } from '../../engine/base/errors.ts'
import { FOLDER_MODE, OTHERS } from '../../engine/base/new-modes.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { isLitter } from '../../engine/file/folder-entries.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { UNFINISHED_BACKUP_FOLDER } from '../../engine/store/data-forms.ts'

export class BackupTarget {
  /** The root of the growing copy. */
  readonly unfinished: string
  readonly #files: FileSystem
  readonly #path: string
  /** The target, or the folder that will get its name. */
  #place: string
  readonly #isNew: boolean
  /** Names that were moved up from the growing copy. */
  readonly #moved: string[] = []

  /** @throws {StoreError} `STORE_DIRECTORY_UNUSABLE`; the operating system's error */
  constructor(files: FileSystem, source: StoreLayout, path: string) {
    assertUsable(files, source, path)
    this.#files = files
    this.#path = path
    this.#isNew = !files.exists(path)
    if (this.#isNew) files.makeDirectory(dirname(path))
    this.#place = this.#isNew ? fs.mkdtempSync(`${path}.unfinished-`) : path
    this.unfinished = join(this.#place, UNFINISHED_BACKUP_FOLDER)
    try {
      // Of two backups into the same folder, one fails here.
      fs.mkdirSync(this.unfinished, FOLDER_MODE & ~OTHERS)
    } catch (error) {
      if (this.#isNew) files.removeDirectory(this.#place)
      throw error
    }
  }

  /** Call this for each folder of the store: a link there may lead to the target. */
  assertOutside(folder: fs.BigIntStats): void {
    if (isSameFolder(folder, statOf(this.#place))) throw unusable(this.#path, INSIDE)
  }

  /** Call this when the copy is whole and durable. */
  finish(): void {
    const files = this.#files
    // The subfolder has to be durable before any part of the copy is visible beside it.
    files.syncDirectory(this.#place)
    for (const name of files.list(this.unfinished)) {
      const path = join(this.#place, name)
      if (isLitter(name) && files.exists(path)) continue
      files.rename(join(this.unfinished, name), path)
      this.#moved.push(name)
    }
    files.syncDirectory(this.#place)
    fs.rmSync(this.unfinished, { recursive: true })
    files.syncDirectory(this.#place)
    if (!this.#isNew) return
    files.rename(this.#place, this.#path)
    this.#place = this.#path
    files.syncDirectory(dirname(this.#path))
  }

  /** Removes what was copied. The subfolder goes last, so that no part can pass for a backup. */
  discard(): void {
    const remove = (path: string) => fs.rmSync(path, { recursive: true, force: true })
    fs.mkdirSync(join(this.#place, UNFINISHED_BACKUP_FOLDER), { recursive: true })
    for (const name of this.#moved) remove(join(this.#place, name))
    remove(this.#isNew ? this.#place : this.unfinished)
  }
}

const INSIDE = 'is inside the store'

function assertUsable(files: FileSystem, { root, logFolders }: StoreLayout, path: string): void {
  const parts = [root, ...logFolders, ...files.list(root).map((name) => join(root, name))]
  const partStats = parts.map(statOf)
  const existing = ancestorsOf(path).find((one) => fs.lstatSync(one, { throwIfNoEntry: false }))!
  // Such a link usually leads to a disk that is not mounted.
  if (!files.exists(existing)) throw unusable(path, `leads nowhere: ${existing} is a broken link`)
  const outer = [...ancestorsOf(existing), ...ancestorsOf(fs.realpathSync.native(existing))]
  for (const stats of outer.map(statOf)) {
    if (partStats.some((part) => isSameFolder(part, stats))) throw unusable(path, INSIDE)
  }
  if (existing !== path) return
  if (files.exists(join(path, UNFINISHED_BACKUP_FOLDER))) {
    throw unusable(path, 'has an unfinished backup: wait for it, or choose another folder')
  }
  if (!files.isDirectory(path) || !files.list(path).every(isLitter)) {
    throw unusable(path, 'exists, and is not an empty folder')
  }
}

function unusable(path: string, why: string): StoreError {
  return new StoreError('STORE_DIRECTORY_UNUSABLE', `${path} ${why}`)
}

/** The path itself, its parent, and so on. */
function ancestorsOf(path: string): string[] {
  return path === dirname(path) ? [path] : [path, ...ancestorsOf(dirname(path))]
}

/** Follows links. Undefined when there is nothing. */
export function statOf(path: string): fs.BigIntStats | undefined {
  return fs.statSync(path, { bigint: true, throwIfNoEntry: false })
}

/** Also tells the same folder under two mount points. */
export function isSameFolder(
  one: fs.BigIntStats | undefined,
  other: fs.BigIntStats | undefined,
): boolean {
  return one?.isDirectory() === true && one.ino === other?.ino && one.dev === other.dev
}

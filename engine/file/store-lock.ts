import { StoreError } from '../base/errors.ts'
import { unlessFull } from './disk-reserve.ts'
import type { FileSystem, OpenIntent } from './file-system.ts'
import { folderCallsOf } from './folder-calls.ts'

/** Java writes this text into the lock file (DefaultMessageStore.start). */
const LOCK_CONTENT = Buffer.from('lock', 'utf8')

/** Reserves a store for one process, Java's or ours, until it is released or the process ends. */
export interface StoreLock {
  release(): void
}

/** A disk that locks a file or folder by opening it. Not part of `FileSystem`, which is public. */
export interface LockingOpen {
  /** @returns undefined when another process holds the lock */
  openLocked(path: string, intent: OpenIntent): number | undefined
}

type LockingFiles = FileSystem | (FileSystem & LockingOpen)

/**
 * Takes the store's lock. Do this before reading anything in the store.
 * @throws {StoreError} `STORE_LOCKED` when this or another process holds it
 */
export function takeStoreLock(files: FileSystem, path: string): StoreLock {
  const lock = takeLock(
    files,
    path,
    `this store is already open, in this or another process: ${path} is locked`,
  )
  try {
    // Nobody reads it, and with copy-on-write even an overwrite takes space.
    unlessFull(() => files.write(lock.fd, LOCK_CONTENT, 0, LOCK_CONTENT.length, 0))
  } catch (error) {
    lock.release()
    throw error
  }
  return lock
}

function takeLock(files: FileSystem, path: string, refusal: string): StoreLock & { fd: number } {
  return holdLock(files, { path, intent: 'create', tryLock: (fd) => files.lock(fd) }, refusal)
}

interface WantedLock {
  readonly path: string
  readonly intent: OpenIntent
  /** For a disk without {@link LockingOpen}. */
  readonly tryLock: (fd: number) => boolean
}

/** @throws {StoreError} `STORE_LOCKED` with the message `refusal` */
export function holdLock(
  files: LockingFiles,
  wanted: WantedLock,
  refusal: string,
): StoreLock & { fd: number } {
  const fd =
    'openLocked' in files
      ? files.openLocked(wanted.path, wanted.intent)
      : openAndLock(files, wanted)
  if (fd === undefined) throw new StoreError('STORE_LOCKED', refusal)
  return { fd, release: () => files.close(fd) }
}

function openAndLock(files: FileSystem, { path, intent, tryLock }: WantedLock): number | undefined {
  const fd = files.open(path, intent)
  let isTaken = false
  try {
    isTaken = tryLock(fd)
  } finally {
    if (!isTaken) files.close(fd)
  }
  return isTaken ? fd : undefined
}

function logInUse(folder: string, locked: string): string {
  return (
    `another store that is open has its log in ${folder}: ${locked} is locked. Does ` +
    'storePathCommitLog (logDirectories), or a link, lead to the wrong folder?'
  )
}

/** Several locks that are released together. */
export class StoreLocks implements StoreLock {
  readonly #files: FileSystem
  readonly #locks = new Map<string, StoreLock>()

  constructor(files: FileSystem) {
    this.#files = files
  }

  /** Takes another lock, unless it is held already. @throws {StoreError} `STORE_LOCKED` */
  take(path: string): void {
    if (!this.#locks.has(path)) this.#locks.set(path, takeStoreLock(this.#files, path))
  }

  /** The same for a folder of the log itself, however its path is spelled. */
  takeOfFolder(folder: string): void {
    const calls = folderCallsOf(this.#files)
    if ((calls === undefined && !('openLocked' in this.#files)) || this.#locks.has(folder)) return
    const tryLock = (fd: number) => calls!.lockFolder(fd)
    const refusal = logInUse(folder, 'the folder')
    const lock = holdLock(this.#files, { path: folder, intent: 'read', tryLock }, refusal)
    this.#locks.set(folder, lock)
  }

  /** The same for the lock file in a folder of the log. It stays empty, so it needs no space. */
  takeOfLog(folder: string, path: string): void {
    if (this.#locks.has(path)) return
    this.#locks.set(path, takeLock(this.#files, path, logInUse(folder, path)))
  }

  release(): void {
    for (const lock of this.#locks.values()) lock.release()
    this.#locks.clear()
  }
}

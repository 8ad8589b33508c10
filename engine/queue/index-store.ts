import { basename, join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { systemClock } from '../base/real-timers.ts'
import type { FileSystem } from '../file/file-system.ts'
import { listStoreFiles } from '../file/folder-entries.ts'
import { prepareFile } from '../file/preallocator.ts'
import type { UnsyncedFiles } from '../file/sync-files.ts'
import {
  FIRST_INDEX_ENTRY,
  indexFileBytes,
  indexFileName,
  isIndexFileName,
  nextIndexFileName,
} from '../format/index-format.ts'
import { IndexFile, type IndexFileSize } from './index-file.ts'
import { type IndexMark, loadIndexMark, saveIndexMark } from './index-mark.ts'
import { indexLeadsBefore } from './queue-trim.ts'
import type { RecordDigests } from './record-digests.ts'

export interface IndexLocation extends IndexFileSize {
  readonly directory: string
  readonly workDirectory: string
}

const NOTHING_BEFORE = -1

/** Paths of the index files, oldest first. */
export function listIndexFiles(files: FileSystem, directory: string): string[] {
  return listStoreFiles(files, directory).map((name) => {
    if (isIndexFileName(name)) return join(directory, name)
    const message = `${join(directory, name)} is not the name of an index file`
    throw new StoreError('STORE_FILE_INVALID', message)
  })
}

/** Writes the index (IndexService). Starts a new file when the current one is full. */
export class IndexStore {
  readonly #files: FileSystem
  readonly #location: IndexLocation
  #current: IndexFile | undefined
  /** The newest message from an earlier process. Some of its keys may be missing. */
  #lastOffsetBefore = NOTHING_BEFORE
  #isCutUnfinished = false
  /** Full files that are not synced yet. */
  readonly #full: IndexFile[] = []

  constructor(files: FileSystem, location: IndexLocation) {
    this.#files = files
    this.#location = location
    this.#openNewest()
  }

  /**
   * Removes all entries of records at or after a physical offset, because reput adds them again.
   * After a crash the index may be ahead of the log. A failed cut can be repeated.
   * @param wasAborted also removes entries that may not have been on the disk
   */
  cut(physicalOffset: number, { wasAborted }: { readonly wasAborted: boolean }): void {
    if (this.#isCutUnfinished) {
      this.close()
      this.#openNewest()
    }
    this.#isCutUnfinished = true
    const { workDirectory } = this.#location
    const known = loadIndexMark(this.#files, workDirectory)
    const mark = wasAborted && (known?.untilOffset ?? -1) >= physicalOffset ? known : undefined
    const useless: string[] = []
    let count = this.#countKept(physicalOffset, mark)
    while (this.#current !== undefined && count <= FIRST_INDEX_ENTRY) {
      useless.push(this.#current.path)
      this.#current.close()
      this.#openNewest(useless)
      count = this.#countKept(physicalOffset, mark)
    }
    // Save the mark first: it must never claim entries that are about to be removed.
    const name = basename(this.#current?.path ?? '')
    if (known !== undefined && (known.name !== name || known.entryCount > count)) {
      const lower = { name, entryCount: count, untilOffset: physicalOffset }
      saveIndexMark(this.#files, workDirectory, lower)
    }
    for (const path of useless) this.#files.unlink(path)
    // After a clean stop usually nothing is to remove, and a cut looks at millions of slots.
    if (wasAborted || count !== this.#current?.entryCount) this.#current?.cut(count)
    this.#current?.endStep()
    this.#isCutUnfinished = false
    this.#lastOffsetBefore = this.#current?.endPhysicalOffset ?? NOTHING_BEFORE
  }

  #countKept(physicalOffset: number, mark: IndexMark | undefined): number {
    if (this.#current === undefined) return 0
    const name = basename(this.#current.path)
    if (mark !== undefined && name > mark.name) return 0
    const whole = name === mark?.name ? mark.entryCount : undefined
    return this.#current.countBefore(physicalOffset, whole)
  }

  /**
   * The mark to save after the index is synced. It must contain every message before `untilOffset`.
   */
  mark(untilOffset: number): IndexMark {
    const name = basename(this.#current?.path ?? '')
    return { name, entryCount: this.#current?.entryCount ?? 0, untilOffset }
  }

  /** The index contains the messages before this physical offset. */
  get endPhysicalOffset(): number {
    return this.#current?.endPhysicalOffset ?? 0
  }

  put(keyHash: number, physicalOffset: number, storeTimestampMs: number): void {
    const isRepeated = physicalOffset === this.#lastOffsetBefore
    if (isRepeated && this.#holds(keyHash, physicalOffset)) return
    if (this.#current === undefined || this.#current.isFull) this.#roll()
    this.#current?.put(keyHash, physicalOffset, storeTimestampMs)
  }

  /** After a failure, the keys of the newest message are put again. Some of them may be missing. */
  expectRepetition(): void {
    this.#current?.endStep()
    this.#lastOffsetBefore = this.#current?.endPhysicalOffset ?? NOTHING_BEFORE
  }

  /** Adds the keys of digested records, see {@link IndexFile.putDigests}. */
  putDigests(digests: RecordDigests, from: number, to: number, physicalOffset: number): number {
    return this.#current?.putDigests(digests, from, to, physicalOffset) ?? from
  }

  /** The first keys of a message may be the last entries of the previous file. */
  #holds(keyHash: number, physicalOffset: number): boolean {
    const current = this.#current
    if (current === undefined) return false
    if (current.holds(keyHash, physicalOffset)) return true
    if (current.beginPhysicalOffset !== physicalOffset) return false
    const paths = listIndexFiles(this.#files, this.#location.directory)
    const path = paths[paths.indexOf(current.path) - 1]
    if (path === undefined) return false
    const before = new IndexFile(this.#files, path, this.#location)
    const isHeld = before.holds(keyHash, physicalOffset)
    before.close()
    return isHeld
  }

  writeHeader(): void {
    this.#current?.writeHeader()
  }

  /** Store time of the newest message in the index, in ms; 0 for none. */
  get endTimestampMs(): number {
    return this.#current?.endTimestampMs ?? 0
  }

  /** Adds the files to sync, to make all current entries durable. */
  takeUnsynced(unsynced: UnsyncedFiles): void {
    for (const file of this.#full.splice(0)) {
      file.takeUnsynced(unsynced)
      file.close()
    }
    this.#current?.takeUnsynced(unsynced)
  }

  /**
   * Deletes the oldest index files whose messages are all before the log's start, but never the
   * newest file (IndexService.deleteExpiredFile).
   */
  trim(logStartOffset: number): void {
    const kept = new Set([this.#current, ...this.#full].map((file) => file?.path))
    for (const path of listIndexFiles(this.#files, this.#location.directory)) {
      if (kept.has(path) || !indexLeadsBefore(this.#files, path, logStartOffset)) return
      this.#files.unlink(path)
    }
  }

  close(): void {
    for (const file of this.#full.splice(0)) file.close()
    this.#current?.close()
    this.#current = undefined
  }

  #openNewest(except: readonly string[] = []): void {
    const paths = listIndexFiles(this.#files, this.#location.directory)
    const newest = paths.filter((path) => !except.includes(path)).at(-1)
    this.#current =
      newest === undefined ? undefined : new IndexFile(this.#files, newest, this.#location)
    this.#lastOffsetBefore = this.#current?.endPhysicalOffset ?? NOTHING_BEFORE
  }

  /** Changes nothing when it fails. */
  #roll(): void {
    this.#current?.writeHeader()
    const next = this.#create(this.#newPath())
    if (this.#current !== undefined) this.#full.push(this.#current)
    this.#current = next
  }

  #create(path: string): IndexFile {
    prepareFile(this.#files, {
      path,
      sizeBytes: indexFileBytes(this.#location.slotCount, this.#location.entryCount),
      workDirectory: this.#location.workDirectory,
      preparation: 'sparse',
      durable: false,
    })
    const file = new IndexFile(this.#files, path, this.#location)
    try {
      file.reserveNext()
    } catch (error) {
      file.close()
      this.#files.unlink(path)
      throw error
    }
    return file
  }

  #newPath(): string {
    const newest = this.#current?.path
    const name =
      newest === undefined
        ? indexFileName(systemClock())
        : nextIndexFileName(basename(newest), systemClock())
    return join(this.#location.directory, name)
  }
}

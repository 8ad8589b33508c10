/**
 * Copies files that may be changing, durably, with their times, and their permissions for owner and
 * group. Holes are not read, and pages of zeros become holes.
 */
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { OTHERS } from '../../engine/base/new-modes.ts'
import { KIB, MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import { type FileSystem, openIfExists, writeFully } from '../../engine/file/file-system.ts'
import { disableReadAhead } from '../../engine/file/hints.ts'
import { findDataRanges } from '../../engine/file/posix.ts'
import { syncSteps } from '../../engine/file/sync-files.ts'

const CHUNK_BYTES_MIN = 64 * KIB
const CHUNK_BYTES_MAX = MIB
const ZEROS = Buffer.alloc(PAGE_BYTES)
/** Flush after this many bytes. More dirty pages would hold up the flushes of the store's log. */
const UNSYNCED_BYTES_MAX = 16 * MIB
/** A table is changed in place, so it is read until two reads agree. */
const TABLE_READS_MAX = 20
const TABLE_BYTES_MAX = 256 * MIB

/**
 * - `table`: small, and rewritten in place
 * - `appended`: filled from its start, so that a long run of zeros is its end
 * - `scattered`: may have data anywhere
 */
export type FileKind = 'table' | 'appended' | 'scattered'

export class FileCopier {
  readonly #files: FileSystem
  readonly #throwIfStopped: () => void
  readonly #chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES_MAX)
  /** Small files are synced at the end, when the disk has written them in parallel. */
  readonly #smallFiles: string[] = []
  readonly #folders = new Set<string>()
  #unsyncedBytes = 0

  constructor(files: FileSystem, throwIfStopped: () => void) {
    this.#files = files
    this.#throwIfStopped = throwIfStopped
  }

  makeFolder(path: string): void {
    if (this.#folders.has(path)) return
    this.#files.makeDirectory(path)
    this.#folders.add(path).add(dirname(path))
  }

  /** Copies nothing when the file was deleted meanwhile. */
  copy(from: string, to: string, kind: FileKind): void {
    const source = openIfExists(this.#files, from, 'read')
    if (source === undefined) return
    try {
      const isTable = kind === 'table' && this.#files.sizeBytes(source) <= TABLE_BYTES_MAX
      const table = isTable ? readStable(from) : undefined
      this.#create(source, to, (target, sizeBytes) => {
        this.#files.setLength(target, table?.length ?? sizeBytes)
        if (table === undefined) this.#copyData({ source, target }, sizeBytes, kind)
        else this.#writeSparse(target, table, 0)
      })
    } catch (error) {
      const isGone =
        systemErrorCode(error) === 'ENOENT' && (error as { path?: string }).path === from
      if (!isGone) throw error
    } finally {
      this.#files.close(source)
    }
  }

  /** The copy has the full length, and zeros after `usedBytes`. */
  copyStart(
    source: number,
    to: string,
    usedBytes: number,
    onCopied: (bytes: number) => void,
  ): void {
    this.#create(source, to, (target, sizeBytes) => {
      this.#files.setLength(target, sizeBytes)
      for (let position = 0; position < usedBytes;) {
        const bytes = this.#read(source, position, usedBytes - position)
        if (bytes.length === 0) return
        this.#writeSparse(target, bytes, position)
        position += bytes.length
        onCopied(bytes.length)
      }
    })
  }

  /** Makes all copies and their names durable. */
  sync(): void {
    const unsynced = { paths: this.#smallFiles.splice(0), folders: this.#folders }
    for (const _ of syncSteps(this.#files, unsynced)) this.#throwIfStopped()
  }

  #copyData(
    { source, target }: { readonly source: number; readonly target: number },
    sizeBytes: number,
    kind: FileKind,
  ): void {
    // Reserved blocks count as data once they are in the page cache.
    disableReadAhead(source)
    let hasData = false
    for (const { start, end } of findDataRanges(source, sizeBytes)) {
      for (let position = start; position < end;) {
        const wantedBytes = Math.min(end - position, Math.max(CHUNK_BYTES_MIN, position - start))
        const bytes = this.#read(source, position, wantedBytes)
        if (bytes.length === 0) return
        if (this.#writeSparse(target, bytes, position)) hasData = true
        else if (kind === 'appended' && hasData && bytes.length >= CHUNK_BYTES_MIN) return
        position += bytes.length
      }
    }
  }

  #read(source: number, position: number, wantedBytes: number): Buffer {
    this.#throwIfStopped()
    const lengthBytes = Math.min(CHUNK_BYTES_MAX, wantedBytes)
    return this.#chunk.subarray(0, this.#files.read(source, this.#chunk, 0, lengthBytes, position))
  }

  /** @returns false when there were only zeros */
  #writeSparse(target: number, bytes: Buffer, position: number): boolean {
    let hasData = false
    for (let start = 0; start < bytes.length;) {
      let end = start
      while (end < bytes.length && !isZeroPage(bytes, end)) end += PAGE_BYTES
      const lengthBytes = Math.min(end, bytes.length) - start
      writeFully(this.#files, target, bytes, { start, lengthBytes, position: position + start })
      hasData ||= lengthBytes > 0
      this.#unsyncedBytes += lengthBytes
      start = end + PAGE_BYTES
    }
    if (this.#unsyncedBytes >= UNSYNCED_BYTES_MAX) {
      this.#files.sync(target)
      this.#unsyncedBytes = 0
    }
    return hasData
  }

  #create(source: number, path: string, fill: (target: number, sizeBytes: number) => void): void {
    this.#throwIfStopped()
    const { mode, size, atime, mtime } = fs.fstatSync(source)
    this.makeFolder(dirname(path))
    const target = fs.openSync(path, 'wx', mode & ~OTHERS)
    try {
      this.#unsyncedBytes = 0
      fill(target, size)
      // Retention goes by the time of a segment's last change.
      fs.futimesSync(target, atime, mtime)
      // A read-only copy cannot be opened for its sync later.
      const isSyncedNow =
        this.#unsyncedBytes >= CHUNK_BYTES_MAX || (mode & fs.constants.S_IWUSR) === 0
      if (isSyncedNow) fs.fsyncSync(target)
      else this.#smallFiles.push(path)
    } finally {
      this.#files.close(target)
    }
  }
}

function readStable(path: string): Buffer {
  let content = fs.readFileSync(path)
  for (let count = 1; count < TABLE_READS_MAX; count += 1) {
    const again = fs.readFileSync(path)
    if (again.equals(content)) return content
    content = again
  }
  throw new Error(`${path} changes faster than it can be read`)
}

function isZeroPage(bytes: Buffer, start: number): boolean {
  const end = Math.min(start + PAGE_BYTES, bytes.length)
  return ZEROS.compare(bytes, start, end, 0, end - start) === 0
}

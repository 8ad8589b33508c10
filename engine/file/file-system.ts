/**
 * The engine's only access to the disk, so that tests can simulate one. All calls are synchronous
 * and throw the operating system's error (`code` is `ENOSPC`, `EIO` …).
 */

import { assert } from '../base/assert.ts'
import { systemErrorCode } from '../base/errors.ts'
import { MIB } from '../base/units.ts'
import type { DiskSpace } from './disk-space.ts'
import type { MappedRegion } from './mapped-region.ts'

/** `create` also creates a missing file; it reads and writes, as `write` does. */
export type OpenIntent = 'read' | 'write' | 'create'

export interface FileSystem {
  open(path: string, intent: OpenIntent): number
  close(fd: number): void
  sizeBytes(fd: number): number
  /** When the bytes of a file were last changed, in ms. */
  modifiedMs(path: string): number
  /** Free and used space of the file system that holds `path`. */
  space(path: string): DiskSpace
  /**
   * Reads up to `lengthBytes` at `position`.
   * @returns the number of bytes read; 0 at the end of the file
   */
  read(fd: number, target: Buffer, start: number, lengthBytes: number, position: number): number
  /**
   * Reads like {@link read}, but only from memory. Fewer bytes do not mean that the file ends.
   * @returns -1 when the first byte would have to come from the disk
   */
  readCached(
    fd: number,
    target: Buffer,
    start: number,
    lengthBytes: number,
    position: number,
  ): number
  /**
   * Writes up to `lengthBytes` at `position`.
   * @returns the number of bytes written, which may be fewer
   */
  write(fd: number, source: Buffer, start: number, lengthBytes: number, position: number): number
  /**
   * Reserves blocks for a range. `keepSize` leaves the file's length unchanged.
   * @returns false when the file system reserves no blocks and the whole range had to be written
   */
  allocate(fd: number, start: number, lengthBytes: number, keepSize: boolean): boolean
  /** Makes a range read as zeros. */
  zero(fd: number, start: number, lengthBytes: number): void
  /** Makes a range read as zeros and frees its blocks. */
  discard(fd: number, start: number, lengthBytes: number): void
  setLength(fd: number, lengthBytes: number): void
  /** Makes a file's data durable (fdatasync). */
  sync(fd: number): void
  /** Begins to write a file to the disk, so that its {@link sync} has less to do. */
  startSync?(fd: number): void
  /**
   * Throws as {@link sync} would for a write-back that has failed already, but does not
   * wait for the disk.
   */
  assertWritten?(fd: number): void
  rename(from: string, to: string): void
  unlink(path: string): void
  removeDirectory(path: string): void
  /** Makes a directory and its parents. */
  makeDirectory(path: string): void
  exists(path: string): boolean
  /** False for a file and for a path that does not exist. */
  isDirectory(path: string): boolean
  /** Names in a directory, sorted; none when it does not exist. */
  list(path: string): string[]
  /** Makes a directory's entries durable. */
  syncDirectory(path: string): void
  /**
   * Locks byte 0 of an open file until the file is closed.
   * @returns false when another process holds the lock
   */
  lock(fd: number): boolean
  /**
   * Maps `lengthBytes` of a file that is at least that long.
   * @param position start of a page. @default 0
   */
  map(fd: number, lengthBytes: number, position?: number): MappedRegion
}

/** Writes the whole range. Continues after a short write. */
export function writeFully(
  files: FileSystem,
  fd: number,
  source: Buffer,
  { start, lengthBytes, position }: { start: number; lengthBytes: number; position: number },
): void {
  let done = 0
  while (done < lengthBytes) {
    const count = files.write(fd, source, start + done, lengthBytes - done, position + done)
    assert(count > 0, 'a write returns at least one byte or throws')
    done += count
  }
}

/**
 * Reads until the range or the file ends.
 * @returns the number of bytes read
 */
export function readFully(
  files: FileSystem,
  fd: number,
  target: Buffer,
  { start, lengthBytes, position }: { start: number; lengthBytes: number; position: number },
): number {
  let done = 0
  while (done < lengthBytes) {
    const count = files.read(fd, target, start + done, lengthBytes - done, position + done)
    if (count === 0) break
    done += count
  }
  return done
}

/**
 * Writes a range again with its own contents, so that the next sync covers it. After a failed sync,
 * Linux keeps the unwritten pages in its cache as clean ones, and later syncs succeed without them.
 */
export function rewriteRange(files: FileSystem, fd: number, from: number, end: number): void {
  const chunk = Buffer.allocUnsafe(Math.min(MIB, Math.max(0, end - from)))
  for (let position = from; position < end; position += chunk.length) {
    const range = { start: 0, lengthBytes: Math.min(chunk.length, end - position), position }
    writeFully(files, fd, chunk, { ...range, lengthBytes: readFully(files, fd, chunk, range) })
  }
}

/** Opens a file that another thread may have just deleted. Undefined when it does not exist. */
export function openIfExists(
  files: FileSystem,
  path: string,
  intent: OpenIntent,
): number | undefined {
  try {
    return files.open(path, intent)
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}

/** The contents of a small file; undefined when it does not exist. */
export function readWholeFile(files: FileSystem, path: string): Buffer | undefined {
  // Another process may delete it between the two calls.
  const fd = files.exists(path) ? openIfExists(files, path, 'read') : undefined
  if (fd === undefined) return undefined
  try {
    const content = Buffer.alloc(files.sizeBytes(fd))
    const range = { start: 0, lengthBytes: content.length, position: 0 }
    return content.subarray(0, readFully(files, fd, content, range))
  } finally {
    files.close(fd)
  }
}

/** Reads a whole range if that needs no wait for the disk. The portable mode always reads it. */
export function readIfCached(
  files: FileSystem,
  fd: number,
  target: Buffer,
  range: { readonly start: number; readonly lengthBytes: number; readonly position: number },
): boolean {
  const { start, lengthBytes, position } = range
  return files.readCached(fd, target, start, lengthBytes, position) === lengthBytes
}

import * as fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { systemErrorCode } from '../base/errors.ts'
import { FOLDER_MODE, newMode } from '../base/new-modes.ts'
import { pathExists } from '../base/path-exists.ts'
import { PAGE_BYTES } from '../base/units.ts'
import type { DiskSpace } from './disk-space.ts'
import { fileAccess } from './file-access.ts'
import type { FileSystem, OpenIntent } from './file-system.ts'
import { fragmentBytes } from './posix.ts'

export const OPEN_FLAGS: Readonly<Record<OpenIntent, number>> = {
  read: fs.constants.O_RDONLY,
  write: fs.constants.O_RDWR,
  create: fs.constants.O_RDWR | fs.constants.O_CREAT,
}
/** Java's permissions. */
const FILE_MODE = 0o644

/** Opens a file of a store, which `flags` may create. */
export function openFile(path: string, flags: number): number {
  const mayCreate = (flags & fs.constants.O_CREAT) !== 0
  return fs.openSync(path, flags, mayCreate ? newMode(path, FILE_MODE) : undefined)
}

/** The calls that Node offers, as they work on Linux. Both modes build on them. */
export const plainCalls = {
  open: (path, intent) => openFile(path, OPEN_FLAGS[intent]),
  close: (fd) => fs.closeSync(fd),
  sizeBytes: (fd) => fs.fstatSync(fd).size,
  modifiedMs: (path) => fs.statSync(path).mtimeMs,
  space: diskSpace,
  read: (fd, target, start, lengthBytes, position) =>
    fs.readSync(fd, target, start, lengthBytes, position),
  write: (fd, source, start, lengthBytes, position) =>
    fs.writeSync(fd, source, start, lengthBytes, position),
  setLength: (fd, lengthBytes) => fs.ftruncateSync(fd, lengthBytes),
  sync: (fd) => fs.fdatasyncSync(fd),
  rename: (from, to) => fs.renameSync(from, to),
  unlink: (path) => fs.unlinkSync(path),
  removeDirectory: (path) => fs.rmdirSync(path),
  makeDirectory,
  exists: pathExists,
  isDirectory: (path) => fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false,
  list,
  syncDirectory,
} satisfies Partial<FileSystem>

function list(path: string): string[] {
  try {
    return fs.readdirSync(path).sort()
  } catch (error) {
    // A start lists thousands of folders, so none is looked up twice.
    if (systemErrorCode(error) === 'ENOENT') return []
    throw error
  }
}

/** @param stats of `path`, if the caller has them */
export function diskSpace(path: string, stats: fs.StatsFs = fs.statfsSync(path)): DiskSpace {
  const blockBytes = blockBytesOf(path, stats)
  return {
    totalBytes: stats.blocks * blockBytes,
    freeBytes: stats.bfree * blockBytes,
    availableBytes: stats.bavail * blockBytes,
    format: { type: stats.type, blockBytes, inodeCount: stats.files },
  }
}

/**
 * Linux counts blocks in `f_frsize`, which libuv reports only from 1.52 on. `f_bsize` is the
 * preferred size of a transfer, and much larger in a folder that Docker Desktop shares.
 */
function blockBytesOf(path: string, { bsize, frsize }: fs.StatsFs & { frsize?: number }): number {
  if (frsize !== undefined) return frsize
  // Local file systems have the same size for both, and need no second call.
  return bsize > PAGE_BYTES && fileAccess() === 'native' ? fragmentBytes(path) : bsize
}

function makeDirectory(given: string): void {
  // For a relative path in a deleted folder, Node.js would try for ever.
  const path = resolve(given)
  const mode = newMode(path, FOLDER_MODE)
  try {
    fs.mkdirSync(path, { recursive: true, mode })
  } catch (error) {
    // When a folder cannot be created, Node reports only that it does not exist. Creating one after
    // the other gives the real reason.
    if (systemErrorCode(error) !== 'ENOENT') throw error
    if (!pathExists(dirname(path))) makeDirectory(dirname(path))
    fs.mkdirSync(path, mode)
  }
}

function syncDirectory(path: string): void {
  const fd = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY)
  try {
    fs.fsyncSync(fd)
  } finally {
    fs.closeSync(fd)
  }
}

/**
 * Creates files of full length. A file grows in the work folder and moves to its place when it is
 * complete. Java refuses a store that contains a file of the wrong length, so a crash at any step
 * still leaves a folder that Java can open.
 */
import { basename, dirname, join } from 'node:path'
import { makeDurableDirectory } from './durable-directory.ts'
import type { FileSystem } from './file-system.ts'
import { removeEmptyWorkFolder, withWorkFolder } from './work-folder.ts'

/**
 * How to prepare the blocks of a new file:
 * - `sparse`: set the length only. A full disk shows when the file is written.
 * - `allocate`: reserve the blocks. A full disk shows here.
 */
export type FilePreparation = 'sparse' | 'allocate'

export interface FileToPrepare {
  /** Path of the finished file. */
  readonly path: string
  readonly sizeBytes: number
  /** Folder in which the file grows, if it can be moved from there: see {@link withWorkFolder}. */
  readonly workDirectory: string
  readonly preparation: FilePreparation
  /** Whether to sync the file and both folders before returning. */
  readonly durable: boolean
}

/**
 * Creates a file of full length, filled with zeros, and moves it to its place. After a failure
 * there is no file, so that nobody trusts one whose name is not durable.
 */
export function prepareFile(files: FileSystem, file: FileToPrepare): void {
  const { path, workDirectory } = file
  const directory = dirname(path)
  makeFolder(files, file, workDirectory)
  makeFolder(files, file, directory)
  withWorkFolder(files, directory, workDirectory, (folder) => growIn(files, file, folder))
  if (!file.durable) return
  try {
    files.syncDirectory(directory)
    files.syncDirectory(workDirectory)
  } catch (error) {
    files.unlink(path)
    throw error
  }
}

function growIn(files: FileSystem, file: FileToPrepare, folder: string): void {
  const { path, workDirectory, preparation } = file
  const directory = dirname(path)
  const isInner = folder !== workDirectory
  // A sparse file gets its length at once, so it needs no work folder among queues and index.
  // RocketMQ treats an empty file, which a crash may leave, as one that was never created.
  const unfinished =
    isInner && preparation === 'sparse'
      ? path
      : join(folder, `making-${basename(directory)}-${basename(path)}`)
  makeFolder(files, file, dirname(unfinished))
  if (files.exists(unfinished)) files.unlink(unfinished)
  try {
    create(files, unfinished, file)
    if (unfinished !== path) files.rename(unfinished, path)
  } catch (error) {
    if (files.exists(unfinished)) files.unlink(unfinished)
    throw error
  }
  if (isInner) removeEmptyWorkFolder(files, directory, workDirectory)
}

function makeFolder(files: FileSystem, { durable }: FileToPrepare, path: string): void {
  if (durable) makeDurableDirectory(files, path)
  else files.makeDirectory(path)
}

function create(files: FileSystem, path: string, file: FileToPrepare): void {
  const fd = files.open(path, 'create')
  try {
    if (file.preparation === 'sparse') files.setLength(fd, file.sizeBytes)
    else files.allocate(fd, 0, file.sizeBytes, false)
    if (file.durable) files.sync(fd)
  } finally {
    files.close(fd)
  }
}

/** Removes unfinished files of an earlier process from the work folder. */
export function removeUnfinishedFiles(files: FileSystem, workDirectory: string): void {
  for (const name of files.list(workDirectory)) {
    if (name.startsWith('making-')) files.unlink(join(workDirectory, name))
  }
}

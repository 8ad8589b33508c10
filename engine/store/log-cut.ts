/**
 * Cuts the log, and keeps the removed data in `agena/`, where Java ignores it:
 *
 *   torn-00000000000000012345   the torn end of the log from this offset on, at most 64 MiB
 *   cut-00000000000000012345    the rest of a damaged segment from this offset on
 *   cut-00000000001073741824    a whole segment after the end of the log
 *   aside-consumequeue-T-0-x    a file that does not belong to the store
 *   cut-00000000000000012345-2  the second file of the same name
 *
 * A whole segment stays on its disk. If that is another disk, `agena/` is in the log's folder.
 */
import { basename, dirname, join, relative, sep } from 'node:path'
import { describeError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { MIB } from '../base/units.ts'
import { type FileSystem, readFully, writeFully } from '../file/file-system.ts'
import type { StoreLayout } from '../file/store-layout.ts'
import { innerWorkFolder, withWorkFolder } from '../file/work-folder.ts'
import { segmentName } from '../format/segment-name.ts'
import { placeOf } from '../log/segment-listing.ts'

/**
 * Number of bytes of a torn end to search and keep. It cannot contain more than was not flushed.
 */
const TORN_BYTES_MAX = 64 * MIB
/** Number of torn ends to keep. Older ones are deleted. */
const TORN_FILES_MAX = 8
const CHUNK_BYTES = MIB
const TORN_PREFIX = 'torn-'

export interface LogCut {
  readonly segmentBytes: number
  /** Physical offset of the first removed byte. */
  readonly offset: number
  /**
   * `torn` data was never flushed, so a failure to keep it does not prevent the cut. `damaged` data
   * must be kept before it is cut. `discarded` data is not kept.
   */
  readonly kind: 'torn' | 'damaged' | 'discarded'
  /** Only zeros follow this physical offset. @default unknown */
  readonly usedUntilOffset?: number | undefined
}

interface Place {
  readonly files: FileSystem
  readonly layout: StoreLayout
  readonly logger: Logger
}

/**
 * Fills a segment with zeros from an offset on, so that nothing there is taken for a record again.
 * Saves the old contents first.
 * @param beforeCut called after saving and before the first change
 */
export function cutSegment(place: Place, cut: LogCut, beforeCut: () => void = () => {}): void {
  const { files, layout } = place
  const { path, position } = placeOf(
    files,
    { directory: layout.logFolders, segmentBytes: cut.segmentBytes },
    cut.offset,
  )
  const fd = files.open(path, 'write')
  try {
    const isDiscarded = cut.kind === 'discarded'
    if (!isDiscarded) keep(place, cut, { fd, path, position })
    beforeCut()
    files.zero(fd, position, isDiscarded ? restBytesOf(cut, position) : cut.segmentBytes - position)
    files.sync(fd)
  } finally {
    files.close(fd)
  }
}

/** Path for the removed end of a damaged segment. */
export function cutPath({ files, layout }: Omit<Place, 'logger'>, offset: number): string {
  return freePath(files, join(layout.work, `cut-${segmentName(offset)}`))
}

/** A folder with parts of the log that were cut off. Only an operator deletes them. */
export function folderOfCuts(files: FileSystem, layout: StoreLayout): string | undefined {
  const inner = layout.logFolders.map((folder) => innerWorkFolder(folder, layout.work))
  return [layout.work, ...inner].find((folder) => {
    return files.exists(folder) && files.list(folder).some((name) => name.startsWith('cut-'))
  })
}

/** Avoids overwriting files from earlier cuts. */
function freePath(files: FileSystem, path: string): string {
  let free = path
  for (let number = 2; files.exists(free); number += 1) free = `${path}-${number}`
  return free
}

/**
 * Moves a file out of the store.
 * @returns its new path
 */
export function setAside({ files, layout, logger }: Place, path: string): string {
  const folder = dirname(path)
  const isSegment = layout.logFolders.includes(folder)
  const name = isSegment
    ? `cut-${basename(path)}`
    : `aside-${relative(layout.root, path).replaceAll(sep, '-')}`
  const moveTo = (workDirectory: string): string => {
    files.makeDirectory(workDirectory)
    const free = freePath(files, join(workDirectory, name))
    files.rename(path, free)
    return free
  }
  // The index tolerates no folder among its files.
  const target =
    folder === layout.index
      ? moveTo(layout.work)
      : withWorkFolder(files, folder, layout.work, moveTo)
  logger.warn(`${path} does not fit the rest of the store: moving it to ${target}`)
  return target
}

interface CutPlace {
  readonly fd: number
  readonly path: string
  readonly position: number
}

/** The part of a segment after the cut that may have data. */
function restBytesOf(cut: LogCut, position: number): number {
  const usedBytes = (cut.usedUntilOffset ?? Number.POSITIVE_INFINITY) - cut.offset
  return Math.min(usedBytes, cut.segmentBytes - position)
}

function keep(place: Place, cut: LogCut, source: CutPlace): void {
  const { layout, logger, files } = place
  const isTorn = cut.kind === 'torn'
  const target = isTorn
    ? join(layout.work, `${TORN_PREFIX}${segmentName(cut.offset)}`)
    : cutPath(place, cut.offset)
  const restBytes = restBytesOf(cut, source.position)
  const lengthBytes = isTorn ? Math.min(restBytes, TORN_BYTES_MAX) : restBytes
  try {
    const keptBytes = copyUsed(place, source, lengthBytes, target)
    if (keptBytes === 0) return
    logger.warn(
      `cutting ${source.path} at byte ${source.position}: the ${keptBytes} bytes after it are ` +
        `not complete records. They are kept in ${target}`,
    )
    if (isTorn) removeOldTorn(files, layout)
  } catch (error) {
    if (!isTorn) throw error
    logger.warn(`cannot keep the torn end of ${source.path}: ${describeError(error)}`)
  }
}

/**
 * Copies a range durably, without the zeros at its end.
 * @returns the number of copied bytes
 */
function copyUsed(
  { files, layout }: Place,
  { fd, position }: CutPlace,
  lengthBytes: number,
  target: string,
): number {
  const unfinished = join(layout.work, `making-${basename(target)}`)
  const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, lengthBytes))
  let copy = -1
  let usedBytes = 0
  try {
    for (let done = 0; done < lengthBytes; done += chunk.length) {
      const wanted = Math.min(chunk.length, lengthBytes - done)
      const range = { start: 0, lengthBytes: wanted, position: position + done }
      const chunkBytes = usedBytesOf(chunk, readFully(files, fd, chunk, range))
      if (chunkBytes === 0) continue
      if (copy === -1) copy = files.open(unfinished, 'create')
      writeFully(files, copy, chunk, { start: 0, lengthBytes: chunkBytes, position: done })
      usedBytes = done + chunkBytes
    }
    if (copy !== -1) files.sync(copy)
  } catch (error) {
    // On a full disk, the part that was copied has taken the last space.
    if (copy !== -1) files.unlink(unfinished)
    throw error
  } finally {
    if (copy !== -1) files.close(copy)
  }
  if (usedBytes > 0) {
    files.rename(unfinished, target)
    files.syncDirectory(layout.work)
  }
  return usedBytes
}

let zeros: Buffer | undefined

/** Number of bytes up to the last one that is not zero. */
function usedBytesOf(bytes: Buffer, lengthBytes: number): number {
  zeros ??= Buffer.alloc(CHUNK_BYTES)
  if (bytes.compare(zeros, 0, lengthBytes, 0, lengthBytes) === 0) return 0
  let used = lengthBytes
  while (used > 0 && bytes[used - 1] === 0) used -= 1
  return used
}

function removeOldTorn(files: FileSystem, layout: StoreLayout): void {
  const torn = files.list(layout.work).filter((name) => name.startsWith(TORN_PREFIX))
  for (const name of torn.slice(0, -TORN_FILES_MAX)) files.unlink(join(layout.work, name))
}

/**
 * The files of the unit log. All have the same length, and are named by their first unit:
 *
 *     root/agena/streams/units-00000000000002097152
 */
import { join } from 'node:path'
import { dataViewOf } from '../base/data-view.ts'
import { StoreError } from '../base/errors.ts'
import { openFilesMax } from '../base/host.ts'
import { alignDown } from '../base/units.ts'
import type { ColdRange } from '../file/cold-range.ts'
import { DescriptorCache } from '../file/descriptor-cache.ts'
import { canMap } from '../file/disk-abilities.ts'
import {
  type FileSystem,
  openIfExists,
  readFully,
  readIfCached,
  rewriteRange,
  writeFully,
} from '../file/file-system.ts'
import { segmentName } from '../format/segment-name.ts'
import { type MappedFile, ResidentBlocks, SCATTERED_CACHED_MS } from '../read/resident-blocks.ts'
import type { Steps } from './stream-steps.ts'

export const UNIT_BYTES = 24
const PREFIX = 'units-'
/** A read this close to the one before also takes the units around it. */
const NEAR_UNITS = 128
const WINDOW_UNITS = 1024
/** Further files are read with `pread`. */
const MAPPED_COUNT_MAX = 1024

export interface UnitPlace {
  readonly files: FileSystem
  readonly folder: string
  readonly unitsPerFile: number
}

interface UnitFile {
  readonly path: string
  /** Null when it is read with `pread`. */
  mapped?: (MappedFile & { readonly view: DataView }) | null
}

/** The error for derived files that are missing or corrupt. They are then rebuilt. */
export class CorruptStreamFile extends StoreError {
  readonly isMissing: boolean

  constructor(path: string, flaw?: string) {
    super('STORE_FILE_INVALID', `${path} ${flaw ?? 'is missing'}`)
    this.isMissing = flaw === undefined
  }
}

export class UnitFiles {
  /** Where {@link find} has found the unit. */
  view: DataView
  /** Number of reads that may have waited for the disk. */
  readCount = 0
  /** The monotonic time, for the cache of what is in memory. While it is 0, nothing is mapped. */
  nowMs = 0
  readonly #place: UnitPlace
  readonly #descriptors: DescriptorCache
  readonly #resident = new ResidentBlocks(SCATTERED_CACHED_MS)
  /** By first unit, divided by the units per file. */
  readonly #known = new Map<number, UnitFile>()
  readonly #window = Buffer.alloc(WINDOW_UNITS * UNIT_BYTES)
  readonly #windowView = dataViewOf(this.#window)
  #windowStart = 0
  #windowEnd = 0
  #mappedCount = 0
  #hasSyncFailed = false
  #written: { readonly start: number; readonly fd: number } | undefined

  constructor(place: UnitPlace) {
    this.#place = place
    this.view = this.#windowView
    const countMax = openFilesMax('queue-readers')
    this.#descriptors = new DescriptorCache(place.files, { intent: 'read', countMax })
  }

  pathOf(unit: number): string {
    const { folder, unitsPerFile } = this.#place
    return join(folder, PREFIX + segmentName(alignDown(unit, unitsPerFile)))
  }

  /**
   * @param end the files have the units before this one
   * @param cold gets the range to load, instead of a wait for the disk
   * @returns the position of a unit in {@link view}; -1 after adding to `cold`
   */
  find(unit: number, end: number, cold?: ColdRange[]): number {
    const { unitsPerFile } = this.#place
    const number = Math.floor(unit / unitsPerFile)
    const at = (unit - number * unitsPerFile) * UNIT_BYTES
    const file = this.#known.get(number) ?? this.#add(number)
    if (this.nowMs > 0) {
      if (file.mapped === undefined) file.mapped = this.#map(file.path, number)
      const { mapped } = file
      if (mapped && this.#resident.has(mapped, at, UNIT_BYTES, end * UNIT_BYTES, this.nowMs)) {
        this.view = mapped.view
        return at
      }
    }
    const isInWindow = unit >= this.#windowStart && unit < this.#windowEnd
    if (!isInWindow && !this.#fill(file.path, unit, end, cold)) return -1
    this.view = this.#windowView
    return (unit - this.#windowStart) * UNIT_BYTES
  }

  /** Writes units of one file. */
  write(unit: number, bytes: Buffer, start: number, lengthBytes: number): void {
    const { files, folder, unitsPerFile } = this.#place
    const fileStart = alignDown(unit, unitsPerFile)
    if (this.#written?.start !== fileStart) {
      this.#closeWritten()
      files.makeDirectory(folder)
      const fd = files.open(this.pathOf(unit), 'create')
      try {
        files.setLength(fd, unitsPerFile * UNIT_BYTES)
      } catch (error) {
        files.close(fd)
        throw error
      }
      this.#written = { start: fileStart, fd }
    }
    const position = (unit - fileStart) * UNIT_BYTES
    writeFully(files, this.#written.fd, bytes, { start, lengthBytes, position })
  }

  /** Makes the units from `from` up to `end` durable. */
  *sync(from: number, end: number): Steps {
    const { files, folder, unitsPerFile } = this.#place
    if (from >= end) return
    for (let unit = alignDown(from, unitsPerFile); unit < end; unit += unitsPerFile) {
      const fd = openIfExists(files, this.pathOf(unit), 'write')
      if (fd === undefined) throw new CorruptStreamFile(this.pathOf(unit))
      try {
        if (this.#hasSyncFailed) {
          const endBytes = Math.min(end - unit, unitsPerFile) * UNIT_BYTES
          rewriteRange(files, fd, Math.max(0, from - unit) * UNIT_BYTES, endBytes)
        }
        yield { kind: 'sync', fd }
      } catch (error) {
        this.#hasSyncFailed = true
        throw error
      } finally {
        files.close(fd)
      }
    }
    this.#hasSyncFailed = false
    yield { kind: 'sync-folder', path: folder }
  }

  /** Whether the files of the units from `from` up to `end` exist. */
  has(from: number, end: number): boolean {
    const { files, folder, unitsPerFile } = this.#place
    const paths = new Set(files.list(folder).map((name) => join(folder, name)))
    for (let unit = from; unit < end; unit = alignDown(unit, unitsPerFile) + unitsPerFile) {
      if (!paths.has(this.pathOf(unit))) return false
    }
    return true
  }

  /** Deletes the files that end at or before a unit. */
  *deleteBefore(unit: number): Steps {
    const { files, folder, unitsPerFile } = this.#place
    for (const name of files.list(folder)) {
      const start = Number(name.slice(PREFIX.length))
      if (!name.startsWith(PREFIX) || start + unitsPerFile > unit) continue
      const path = join(folder, name)
      this.#forget(start / unitsPerFile)
      this.#descriptors.closeWhere((open) => open === path)
      if (this.#written?.start === start) this.#closeWritten()
      yield { kind: 'unlink', path }
    }
  }

  /** Closes all files. A later call opens them again. */
  close(): void {
    for (const number of this.#known.keys()) this.#forget(number)
    this.#descriptors.close()
    this.#windowEnd = this.#windowStart
    this.#closeWritten()
  }

  #add(number: number): UnitFile {
    const file = { path: this.pathOf(number * this.#place.unitsPerFile) }
    this.#known.set(number, file)
    return file
  }

  #forget(number: number): void {
    const mapped = this.#known.get(number)?.mapped
    this.#known.delete(number)
    if (!mapped) return
    mapped.region.close()
    this.#mappedCount -= 1
  }

  #closeWritten(): void {
    const written = this.#written
    this.#written = undefined
    if (written !== undefined) this.#place.files.close(written.fd)
  }

  #map(path: string, number: number): NonNullable<UnitFile['mapped']> | null {
    const { files, unitsPerFile } = this.#place
    const mayMap = canMap(files) && this.#mappedCount < MAPPED_COUNT_MAX
    const fd = mayMap ? openIfExists(files, path, 'write') : undefined
    if (fd === undefined) return null
    const sizeBytes = unitsPerFile * UNIT_BYTES
    try {
      if (files.sizeBytes(fd) < sizeBytes) return null
      const region = files.map(fd, sizeBytes)
      this.#mappedCount += 1
      return { startOffset: number * sizeBytes, sizeBytes, region, view: dataViewOf(region.bytes) }
    } catch {
      // A mapping only saves time. If the file is at fault, `pread` reports that.
      return null
    } finally {
      files.close(fd)
    }
  }

  #fill(path: string, unit: number, end: number, cold: ColdRange[] | undefined): boolean {
    const { files, unitsPerFile } = this.#place
    const fileStart = alignDown(unit, unitsPerFile)
    const isBefore = unit < this.#windowStart && unit >= this.#windowStart - NEAR_UNITS
    const isAfter = unit === this.#windowEnd
    const start = isBefore ? Math.max(fileStart, unit + 1 - WINDOW_UNITS) : unit
    const until = isAfter ? Math.min(fileStart + unitsPerFile, end, unit + WINDOW_UNITS) : unit + 1
    const fd = this.#descriptors.get(path)
    if (fd === undefined) throw new CorruptStreamFile(path)
    const lengthBytes = (until - start) * UNIT_BYTES
    const range = { start: 0, lengthBytes, position: (start - fileStart) * UNIT_BYTES }
    this.#windowEnd = this.#windowStart
    this.readCount += 1
    if (cold === undefined) {
      const count = readFully(files, fd, this.#window, range)
      if (count < lengthBytes) throw new CorruptStreamFile(path, 'is too short')
    } else if (!readIfCached(files, fd, this.#window, range)) {
      const isShort = files.sizeBytes(fd) < range.position + lengthBytes
      if (isShort) throw new CorruptStreamFile(path, 'is too short')
      // A chain leads backwards.
      const from = Math.max(fileStart, unit + 1 - WINDOW_UNITS)
      const position = (from - fileStart) * UNIT_BYTES
      cold.push({ path, position, lengthBytes: (until - from) * UNIT_BYTES })
      return false
    }
    this.#windowStart = start
    this.#windowEnd = until
    return true
  }
}

import { StoreError } from '../base/errors.ts'
import { alignDown } from '../base/units.ts'
import type { DescriptorCache } from '../file/descriptor-cache.ts'
import { type FileSystem, readFully, writeFully } from '../file/file-system.ts'
import type { MappedRegion } from '../file/mapped-region.ts'
import { systemPageBytes } from '../file/posix.ts'
import { prepareFile } from '../file/preallocator.ts'
import { segmentPath } from '../file/store-layout.ts'
import { addFolders, type UnsyncedFiles } from '../file/sync-files.ts'
import { unitRecordBytes } from '../format/consume-queue-format.ts'
import type { BuiltCounts, QueueKey } from './built-counts.ts'
import { type ConsumeQueueLocation, findUnitEnd, unitBytesOf } from './consume-queue-files.ts'
import type { MappedPages, PageOwner } from './mapped-pages.ts'

const STAGED_UNITS_AT_FIRST = 8
const STAGED_UNITS_MAX = 8192
/**
 * A write with at most this many units is a small one. Mapping a page takes as long as a few
 * writes, so a queue that gets more units in each step writes them together.
 */
const SMALL_WRITE_UNITS = 32
/** Number of small writes in a row after which a page is mapped. */
const SMALL_WRITES_MIN = 2
const NOTHING: Buffer = Buffer.alloc(0)

/** Tools that all writers of a store share. */
export interface UnitWriterTools {
  readonly files: FileSystem
  readonly workDirectory: string
  readonly descriptors: DescriptorCache
  readonly pages: MappedPages
  readonly counts: BuiltCounts
  /** The queues that may have more than one file, by their folder. */
  readonly longQueues: Map<string, ConsumeQueueLocation>
}

/**
 * Writes the files of one queue, in one of two ways:
 *
 * - Many units in a step are staged and written together, with one `pwrite`.
 * - Few units in each step, as in a store with thousands of queues, go directly into the mapped
 *   page that contains the end of the queue.
 *
 * A page is mapped only after a `pwrite` to it, and used only while the `MappingGuard` allows it.
 */
export class UnitWriter implements PageOwner {
  /** Bytes written since the last sync. */
  unsyncedBytes = 0
  /** The buffer for the next unit, at the position that {@link place} returned. */
  target: Buffer = NOTHING
  pageNumber = 0
  isPageUsed = false
  readonly #tools: UnitWriterTools
  readonly #root: string
  readonly #location: ConsumeQueueLocation
  readonly #unitBytes: number
  readonly #countSlot: number
  /** Index after the last unit that was placed, and its value when readers were last told. */
  #unitEnd: number
  #publishedEnd: number
  /** Index of the first unit that no checkpoint has taken. No gap follows it. */
  #untakenFrom: number
  #staging: Buffer = NOTHING
  #stagedBytes = 0
  /** Index of the first staged unit in the queue. */
  #stagedFrom = 0
  /** The mapped page, the buffer with its bytes, and its position in the queue. */
  #page: MappedRegion | undefined
  #pageBytes: Buffer = NOTHING
  #pageStart = 0
  #smallWrites = 0
  /** Start offset of the last file that was written. */
  #lastFileStart = -1
  #lastPath = ''
  /** Files with unsynced bytes. */
  readonly #unsyncedFiles = new Set<string>()
  /**
   * The newest file whose folder was synced. The process that created a file may have been killed
   * before it synced the folder.
   */
  #namedFile = ''

  /** @param root folder of all queues of this kind */
  constructor(
    tools: UnitWriterTools,
    root: string,
    queue: QueueKey & { readonly location: ConsumeQueueLocation },
  ) {
    const { location } = queue
    this.#tools = tools
    this.#root = root
    this.#location = location
    this.#unitBytes = unitBytesOf(location)
    this.#unitEnd = findUnitEnd(tools.files, location)
    this.#publishedEnd = this.#unitEnd
    this.#untakenFrom = this.#unitEnd
    this.#countSlot = tools.counts.open(queue, this.#unitEnd)
  }

  /** Index of the next unit. */
  get unitEnd(): number {
    return this.#unitEnd
  }

  get hasUnpublished(): boolean {
    return this.#unitEnd > this.#publishedEnd
  }

  /**
   * Finds the place for the unit `index`, which must follow the last one. Write the unit to
   * {@link target}, at the returned position.
   */
  place(index: number): number {
    const pageBytes = this.#pageBytes
    const at = index * this.#unitBytes - this.#pageStart
    const isInPage = at >= 0 && at + this.#unitBytes <= pageBytes.length
    if (this.#stagedBytes > 0 || !isInPage || !this.#mayUsePage) return this.#stage(index)
    this.#unitEnd = index + 1
    this.isPageUsed = true
    if (this.unsyncedBytes === 0) this.#unsyncedFiles.add(this.#lastPath)
    this.unsyncedBytes += this.#unitBytes
    this.target = pageBytes
    return at
  }

  /**
   * Stages the units in `source` from `start` on as far as there is room, the first as the unit
   * `index`. @returns their number, at least 1
   */
  stageSome(index: number, source: Buffer, start: number): number {
    const at = this.#stage(index)
    const bytes = source.copy(this.#staging, at, start)
    this.#stagedBytes = at + bytes
    this.#unitEnd = index + bytes / this.#unitBytes
    return bytes / this.#unitBytes
  }

  /** Writes the staged units, and lets readers see all that were placed. */
  publish(): void {
    this.writeStaged()
    this.#publishedEnd = this.#unitEnd
    this.#tools.counts.publish(this.#countSlot, this.#unitEnd)
  }

  /** Call this before the queue's files are deleted. */
  retract(): void {
    this.closePage()
    this.#tools.counts.release(this.#countSlot)
  }

  /** Writes the staged units. */
  writeStaged(): void {
    const stagedBytes = this.#stagedBytes
    if (stagedBytes === 0) return
    let written = 0
    while (written < stagedBytes) {
      const at = this.#stagedFrom * this.#unitBytes + written
      const room = this.#location.fileBytes - (at % this.#location.fileBytes)
      const lengthBytes = Math.min(stagedBytes - written, room)
      this.write(this.#staging, written, lengthBytes, at)
      written += lengthBytes
    }
    this.#stagedBytes = 0
    const isSmall = stagedBytes <= SMALL_WRITE_UNITS * this.#unitBytes
    this.#smallWrites = isSmall ? this.#smallWrites + 1 : 0
    if (this.#smallWrites >= SMALL_WRITES_MIN && this.#tools.pages.guard.allowsNew(this.#root)) {
      this.#mapPage(this.#stagedFrom * this.#unitBytes + stagedBytes)
    }
  }

  /** Writes bytes to one file. `at` is the position in the queue. */
  write(source: Buffer, start: number, lengthBytes: number, at: number): void {
    this.closePage()
    const position = at % this.#location.fileBytes
    const path = this.#pathOf(at - position)
    const fd = this.#tools.descriptors.get(path) ?? this.#create(path)
    writeFully(this.#tools.files, fd, source, { start, lengthBytes, position })
    this.unsyncedBytes += lengthBytes
    this.#unsyncedFiles.add(path)
  }

  /** Adds the files that were written since the last call. @throws if a write of them was lost */
  takeUnsynced(unsynced: UnsyncedFiles): void {
    const { descriptors, files } = this.#tools
    if (descriptors.hasOverflowed) this.#assertPresent(this.#untakenFrom, this.#publishedEnd)
    this.#untakenFrom = Math.max(this.#untakenFrom, this.#publishedEnd)
    for (const path of this.#unsyncedFiles) {
      const fd = descriptors.peek(path)
      if (fd !== undefined) files.assertWritten?.(fd)
      unsynced.paths.push(path)
      if (path > this.#namedFile) {
        addFolders(unsynced, path, this.#root)
        this.#namedFile = path
      }
    }
    this.#unsyncedFiles.clear()
    this.unsyncedBytes = 0
  }

  /** Call this before the queue's files are deleted, or another process may use them. */
  closePage(): void {
    if (this.#page === undefined) return
    this.#tools.pages.remove(this)
    this.losePage()
  }

  losePage(): void {
    this.#page?.close()
    this.#page = undefined
    this.#pageBytes = NOTHING
    this.target = NOTHING
  }

  get #mayUsePage(): boolean {
    return this.#tools.pages.guard.allows(this.#root)
  }

  /**
   * Linux keeps the error of a write-back with the inode, which it may evict while the file is
   * closed. The pages go with the inode, so the lost units then read as zeros.
   */
  #assertPresent(from: number, end: number): void {
    const { descriptors, files } = this.#tools
    const { directory, fileBytes } = this.#location
    const unitBytes = this.#unitBytes
    for (let at = from * unitBytes; at < end * unitBytes;) {
      const position = at % fileBytes
      const restBytes = Math.min(end * unitBytes - at, fileBytes - position)
      const lengthBytes = Math.min(restBytes, STAGED_UNITS_MAX * unitBytes)
      const path = segmentPath(directory, at - position)
      at += lengthBytes
      const fd = descriptors.get(path)
      // Retention has deleted the file.
      if (fd === undefined) continue
      const units = Buffer.alloc(lengthBytes)
      readFully(files, fd, units, { start: 0, lengthBytes, position })
      for (let unitAt = 0; unitAt < lengthBytes; unitAt += unitBytes) {
        if (unitRecordBytes(units, unitAt) > 0) continue
        throw new StoreError('STORE_IO_FAILED', `the disk has lost a write to ${path}`)
      }
    }
  }

  #stage(index: number): number {
    if (this.#stagedBytes === this.#staging.length) this.#makeRoom()
    if (index !== this.#unitEnd) this.#untakenFrom = index
    // Only now, because the unit is placed again after that write has failed.
    this.#unitEnd = index + 1
    if (this.#stagedBytes === 0) this.#stagedFrom = index
    const at = this.#stagedBytes
    this.#stagedBytes += this.#unitBytes
    this.target = this.#staging
    return at
  }

  #makeRoom(): void {
    if (this.#staging.length >= STAGED_UNITS_MAX * this.#unitBytes) {
      this.writeStaged()
      return
    }
    const lengthBytes = Math.max(this.#staging.length * 2, STAGED_UNITS_AT_FIRST * this.#unitBytes)
    const larger = Buffer.alloc(lengthBytes)
    this.#staging.copy(larger, 0, 0, this.#stagedBytes)
    this.#staging = larger
  }

  /** Maps the page that contains the end of the queue, which was just written. */
  #mapPage(end: number): void {
    const position = end % this.#location.fileBytes
    const isPageWritten = position % systemPageBytes() > 0
    if (!isPageWritten) return
    const pageAt = alignDown(position, systemPageBytes())
    const lengthBytes = Math.min(systemPageBytes(), this.#location.fileBytes - pageAt)
    const fd = this.#tools.descriptors.get(this.#lastPath)
    if (fd === undefined) return
    const page = this.#tools.pages.map(this, { fd, position: pageAt, lengthBytes })
    if (page === undefined) return
    this.#page = page
    this.#pageBytes = page.bytes
    this.#pageStart = end - position + pageAt
    // Few units are staged from now on.
    this.#staging = NOTHING
  }

  #pathOf(fileStart: number): string {
    if (fileStart !== this.#lastFileStart) {
      this.#lastFileStart = fileStart
      this.#lastPath = segmentPath(this.#location.directory, fileStart)
    }
    return this.#lastPath
  }

  /** Queue files are sparse, because thousands of queues would otherwise reserve terabytes. */
  #create(path: string): number {
    this.#tools.longQueues.set(this.#location.directory, this.#location)
    prepareFile(this.#tools.files, {
      path,
      sizeBytes: this.#location.fileBytes,
      workDirectory: this.#tools.workDirectory,
      preparation: 'sparse',
      durable: false,
    })
    const fd = this.#tools.descriptors.get(path)
    if (fd === undefined) throw new StoreError('STORE_IO_FAILED', `${path} is missing`)
    return fd
  }
}

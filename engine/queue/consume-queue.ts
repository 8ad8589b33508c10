import type { ColdRange } from '../file/cold-range.ts'
import type { DescriptorCache } from '../file/descriptor-cache.ts'
import type { FileSystem } from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  isPreBlankUnit,
  readConsumeQueueUnit,
} from '../format/consume-queue-format.ts'
import type { ExtendedUnit } from '../format/extended-unit-format.ts'
import {
  type ConsumeQueueLocation,
  extendedDirectory,
  findUnit,
  listConsumeQueueFiles,
} from './consume-queue-files.ts'
import type { ExtendedUnits } from './extended-units.ts'

/** Reads one consume queue. */
export class ConsumeQueue {
  readonly topic: string
  /** UTF-8, as a record holds it. */
  readonly topicBytes: Buffer
  readonly queueId: number
  readonly location: ConsumeQueueLocation
  /** Its complete units; ask before they are read. Undefined outside of an open store. */
  builtCount: () => number | undefined = () => undefined
  readonly #files: FileSystem
  readonly #descriptors: DescriptorCache
  readonly #extended: ExtendedUnits | undefined
  readonly #extendedDirectory: string
  /** Extended units that the last read did not find in memory. */
  /** A new path for each read would have to be joined and hashed. */
  #lastFile: { readonly start: number; readonly path: string } | undefined
  #coldExtended: ColdRange | undefined
  #minQueueOffset = 0
  /** Start of the log for which the minimum is valid; -1 for none. */
  #minLogStartOffset = -1

  constructor(
    files: FileSystem,
    queue: {
      readonly topic: string
      readonly queueId: number
      readonly location: ConsumeQueueLocation
      readonly descriptors: DescriptorCache
      /** Resolves tagsCodes that are addresses of extended units. @default none are resolved */
      readonly extended?: ExtendedUnits | undefined
    },
  ) {
    this.#files = files
    this.topic = queue.topic
    this.topicBytes = Buffer.from(queue.topic)
    this.queueId = queue.queueId
    this.location = queue.location
    this.#descriptors = queue.descriptors
    this.#extended = queue.extended
    this.#extendedDirectory = extendedDirectory(queue.location.directory)
  }

  /**
   * Reads units from `queueOffset` on into `target`: as many as fit into `lengthBytes`, all from
   * one file, without waiting for the disk.
   * @returns the number of complete units; 0 when the file does not exist (yet); -1 when they are
   * not in memory, see {@link coldRange}
   */
  readUnits(queueOffset: number, target: Buffer, lengthBytes: number): number {
    this.#coldExtended = undefined
    const count = this.#readPlainUnits(queueOffset, target, lengthBytes)
    if (this.#extended === undefined || count <= 0) return count
    if (this.#extended.resolve(this.#extendedDirectory, target, count)) return count
    this.#coldExtended = this.#extended.coldRange
    return -1
  }

  /** The range to warm when {@link readUnits} returned -1. */
  coldRange(queueOffset: number, lengthBytes: number): ColdRange {
    return this.#coldExtended ?? this.fileRange(queueOffset, lengthBytes)
  }

  /** The extended unit of a message, if it has one that is in memory. Valid until the next read. */
  extendedUnit(queueOffset: number): ExtendedUnit | undefined {
    if (this.#extended === undefined) return undefined
    const unitBytes = Buffer.alloc(CONSUME_QUEUE_UNIT_BYTES)
    if (this.#readPlainUnits(queueOffset, unitBytes, unitBytes.length) !== 1) return undefined
    return this.#extended.get(this.#extendedDirectory, unitBytes)
  }

  #readPlainUnits(queueOffset: number, target: Buffer, lengthBytes: number): number {
    const { path, position, lengthBytes: bytes } = this.fileRange(queueOffset, lengthBytes)
    const fd = this.#descriptors.get(path)
    if (fd === undefined) return 0
    const count = this.#files.readCached(fd, target, 0, bytes, position)
    // The page with the start of a unit may be in memory when the next page is not.
    const isHalfThere = count > 0 && count < Math.min(bytes, CONSUME_QUEUE_UNIT_BYTES)
    return count < 0 || isHalfThere ? -1 : Math.floor(count / CONSUME_QUEUE_UNIT_BYTES)
  }

  /** File and range of the units from `queueOffset` on. */
  fileRange(queueOffset: number, lengthBytes: number): ColdRange {
    const { directory, fileBytes } = this.location
    const at = queueOffset * CONSUME_QUEUE_UNIT_BYTES
    const position = at % fileBytes
    const start = at - position
    if (this.#lastFile?.start !== start)
      this.#lastFile = { start, path: segmentPath(directory, start) }
    const { path } = this.#lastFile
    return { path, position, lengthBytes: Math.min(lengthBytes, fileBytes - position) }
  }

  /**
   * Queue offset of the oldest unit whose record is still in the log; 0 for a queue without files.
   */
  minQueueOffset(logStartOffset: number): number {
    return this.minOffsetIn(this.#files, logStartOffset)
  }

  /** {@link minQueueOffset}, through another view of the same files. */
  minOffsetIn(files: FileSystem, logStartOffset: number): number {
    if (this.#minLogStartOffset !== logStartOffset) {
      const found = this.searchIn(files, logStartOffset)
      if (found === undefined) return 0
      this.#minQueueOffset = found
      this.#minLogStartOffset = logStartOffset
    }
    return this.#minQueueOffset
  }

  /** Whether {@link minQueueOffset} needs no search. */
  knowsMinOffset(logStartOffset: number): boolean {
    return this.#minLogStartOffset === logStartOffset || this.builtCount() === 0
  }

  /** Queue offset of the oldest unit in the files; undefined without files. */
  firstQueueOffset(): number | undefined {
    const [start] = listConsumeQueueFiles(this.#files, this.location)
    return start === undefined ? undefined : start / CONSUME_QUEUE_UNIT_BYTES
  }

  /**
   * Queue offset of the first unit whose record starts at or after `physicalOffset`; undefined for
   * a queue without units.
   */
  findByPhysicalOffset(physicalOffset: number): number | undefined {
    return this.searchIn(this.#files, physicalOffset)
  }

  /** {@link findByPhysicalOffset}, through another view of the same files. */
  searchIn(files: FileSystem, physicalOffset: number): number | undefined {
    const unitEnd = this.builtCount()
    if (unitEnd === 0) return undefined
    const unit = createConsumeQueueUnit()
    const isBefore = (bytes: Buffer) => {
      readConsumeQueueUnit(bytes, 0, unit)
      // The log had already lost the messages of pre-blank units when the queue was built.
      return unit.recordBytes > 0 && (isPreBlankUnit(unit) || unit.physicalOffset < physicalOffset)
    }
    return findUnit(files, this.location, isBefore, unitEnd)
  }
}

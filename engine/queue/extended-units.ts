/**
 * Reads the extended units that a RocketMQ broker with `enableConsumeQueueExt` wrote, for all
 * queues.
 *
 *   consumequeue_ext/TOPIC/QUEUE/00000000000000000000   named by their first byte, of equal length
 *
 * Agena writes plain units instead, which RocketMQ accepts just as well. Java calls extended units
 * weakly reliable: a loss of power can remove one whose address is still in the queue. The tagsCode
 * then has to be taken from the record.
 */
import type { ColdRange } from '../file/cold-range.ts'
import type { DescriptorCache } from '../file/descriptor-cache.ts'
import type { FileSystem } from '../file/file-system.ts'
import { segmentPath } from '../file/store-layout.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES,
  createConsumeQueueUnit,
  isExtendedAddress,
  readConsumeQueueUnit,
  UNIT_TAGS_CODE_AT,
} from '../format/consume-queue-format.ts'
import {
  copyExtendedTagsCode,
  EXTENDED_UNIT_BYTES_MAX,
  EXTENDED_UNIT_BYTES_MIN,
  type ExtendedUnit,
  extendedOffset,
  readExtendedUnit,
} from '../format/extended-unit-format.ts'
import { isOffset } from '../format/segment-name.ts'
import { extendedRoot } from './consume-queue-files.ts'
import { foundQueueFileBytes } from './consume-queue-store.ts'

/** Consecutive units of a queue are close together in its extended files. */
const WINDOW_BYTES = EXTENDED_UNIT_BYTES_MAX + 1

export class ExtendedUnits {
  readonly #files: FileSystem
  readonly #descriptors: DescriptorCache
  readonly #fileBytes: number
  readonly #unit = createConsumeQueueUnit()
  /** The last range that was read from a queue's extended files. */
  readonly #window = Buffer.alloc(WINDOW_BYTES)
  #startOffset = 0
  #endOffset = 0
  /** The range that the last call did not find in memory. */
  coldRange: ColdRange | undefined

  /** @returns undefined for a store without extended units, as most are */
  static find(
    files: FileSystem,
    consumeQueueRoot: string,
    descriptors: DescriptorCache,
  ): ExtendedUnits | undefined {
    const fileBytes = foundQueueFileBytes(files, extendedRoot(consumeQueueRoot))
    // An emptied file does not tell the length, so no address can be followed.
    if (fileBytes === undefined || fileBytes === 0) return undefined
    return new ExtendedUnits(files, fileBytes, descriptors)
  }

  private constructor(files: FileSystem, fileBytes: number, descriptors: DescriptorCache) {
    this.#files = files
    this.#fileBytes = fileBytes
    this.#descriptors = descriptors
  }

  /**
   * Replaces addresses in units by the tagsCodes that they lead to. Keeps an address whose extended
   * unit is gone, or that is corrupt.
   * @param directory folder of the queue's extended files
   * @returns false when some are not in memory, see {@link coldRange}
   */
  resolve(directory: string, units: Buffer, count: number): boolean {
    this.#forget()
    const unit = this.#unit
    for (let index = 0; index < count; index += 1) {
      const at = index * CONSUME_QUEUE_UNIT_BYTES
      readConsumeQueueUnit(units, at, unit)
      if (!isExtendedAddress(unit.tagsCode)) continue
      const offset = extendedOffset(unit)
      if (!isOffset(offset)) continue
      if (!this.#reach(directory, offset, EXTENDED_UNIT_BYTES_MIN)) return false
      const from = offset - this.#startOffset
      const end = this.#endOffset - this.#startOffset
      copyExtendedTagsCode(this.#window, from, end, units, at + UNIT_TAGS_CODE_AT)
    }
    return true
  }

  /**
   * The extended unit of a queue's unit, valid until the next call. Undefined when there is none,
   * or when it is gone or not in memory.
   */
  get(directory: string, unitBytes: Buffer): ExtendedUnit | undefined {
    this.#forget()
    readConsumeQueueUnit(unitBytes, 0, this.#unit)
    if (!isExtendedAddress(this.#unit.tagsCode)) return undefined
    const offset = extendedOffset(this.#unit)
    if (!isOffset(offset)) return undefined
    if (!this.#reach(directory, offset, EXTENDED_UNIT_BYTES_MAX)) return undefined
    return readExtendedUnit(this.#window, 0, this.#endOffset - this.#startOffset)
  }

  #forget(): void {
    this.coldRange = undefined
    this.#startOffset = 0
    this.#endOffset = 0
  }

  /**
   * Makes the window contain `lengthBytes` from `offset` on, or the rest of the file.
   * @returns false when they are not in memory
   */
  #reach(directory: string, offset: number, lengthBytes: number): boolean {
    if (offset >= this.#startOffset && offset + lengthBytes <= this.#endOffset) return true
    this.#startOffset = offset
    this.#endOffset = offset
    const position = offset % this.#fileBytes
    const path = segmentPath(directory, offset - position)
    const fd = this.#descriptors.get(path)
    if (fd === undefined) return true
    const restBytes = Math.max(0, this.#files.sizeBytes(fd) - position)
    const wantedBytes = Math.min(WINDOW_BYTES, restBytes)
    const count = this.#files.readCached(fd, this.#window, 0, wantedBytes, position)
    if (count < Math.min(lengthBytes, wantedBytes)) {
      this.coldRange = { path, position, lengthBytes: wantedBytes }
      return false
    }
    this.#endOffset = offset + count
    return true
  }
}

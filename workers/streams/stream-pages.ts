/**
 * Copies the records of a stream, which lie far apart. Those in the page cache are read with
 * `pread` on the event loop, in slices, and the others after the loader has brought them there. A
 * mapping is faster still, but only for pages that it has touched before, which then count as
 * memory of the process. So only a busy reader uses it.
 */
import { StoreError } from '../../engine/base/errors.ts'
import { openFilesMax } from '../../engine/base/host.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { KIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { DescriptorCache } from '../../engine/file/descriptor-cache.ts'
import { canMap } from '../../engine/file/disk-abilities.ts'
import { type FileSystem, readFully, readIfCached } from '../../engine/file/file-system.ts'
import { readInt32, readInt64 } from '../../engine/format/big-endian.ts'
import { PHYSICAL_OFFSET_AT, RECORD_SIZE_AT } from '../../engine/format/record-format.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import { ResidentBlocks, SCATTERED_CACHED_MS } from '../../engine/read/resident-blocks.ts'
import type { ChainWalk } from '../../engine/stream/stream-chain.ts'
import { SLICE_MS } from './stream-steps.ts'

/** The usual limit of a page. It has at least one record. */
const PAGE_BYTES = 256 * KIB
/** A reader is busy for a period after this many ranges within one. */
const BUSY_RANGE_COUNT = 16_384
const BUSY_PERIOD_MS = 1_000
/** Longer ranges are read as fast with `pread`. */
const MAPPED_BYTES_MAX = 16 * KIB

/** Consecutive events of a stream. */
export interface StreamPage {
  /** Offset in the stream of the first one. */
  readonly firstOffset: number
  /** Their records, back to back, in memory that belongs to the caller. No checksum is verified. */
  readonly bytes: Buffer
  /** The position of each record, and then the end of the last. */
  readonly starts: readonly number[]
}

/** The log, for the reads of all pages. */
export class PageSource {
  readonly canMap: boolean
  readonly #files: FileSystem
  readonly #log: CommitLog
  readonly #segments: CommitLog['segments']
  readonly #resident = new ResidentBlocks(SCATTERED_CACHED_MS)
  readonly #descriptors: DescriptorCache
  #periodEndMs = 0
  #rangeCount = 0
  #busyUntilMs = 0

  constructor(files: FileSystem, log: CommitLog) {
    this.#files = files
    this.#log = log
    this.#segments = log.segments
    this.canMap = canMap(files)
    const countMax = openFilesMax('queue-readers')
    this.#descriptors = new DescriptorCache(files, { intent: 'read', countMax })
  }

  /** Whether to use mappings. */
  isBusy(nowMs: number): boolean {
    if (this.#rangeCount >= BUSY_RANGE_COUNT) this.#busyUntilMs = nowMs + BUSY_PERIOD_MS
    if (nowMs >= this.#periodEndMs || this.#rangeCount >= BUSY_RANGE_COUNT) {
      this.#periodEndMs = nowMs + BUSY_PERIOD_MS
      this.#rangeCount = 0
    }
    return this.canMap && nowMs < this.#busyUntilMs
  }

  /** The mapping of a range's segment, if the reader is busy and the range is in memory. */
  mapped(offset: number, lengthBytes: number, nowMs: number): Buffer | undefined {
    this.#rangeCount += 1
    if (!this.canMap || nowMs >= this.#busyUntilMs || lengthBytes > MAPPED_BYTES_MAX) {
      return undefined
    }
    const segment = this.#segments.find(offset)!
    const start = offset - segment.startOffset
    const isThere = this.#resident.has(segment, start, lengthBytes, this.#log.writtenOffset, nowMs)
    return isThere ? segment.region.bytes : undefined
  }

  positionOf(offset: number): number {
    return offset - this.#segments.find(offset)!.startOffset
  }

  inFile(offset: number, lengthBytes: number): ColdRange {
    const { path, startOffset } = this.#segments.find(offset)!
    return { path, position: offset - startOffset, lengthBytes }
  }

  /** @returns false when the range is on the disk, unless `mayWait` */
  read(wanted: ColdRange, target: Buffer, start: number, mayWait: boolean): boolean {
    const { path, position, lengthBytes } = wanted
    const fd = this.#descriptors.get(path)
    const range = { start, lengthBytes, position }
    if (fd !== undefined && !mayWait) return readIfCached(this.#files, fd, target, range)
    if (fd !== undefined && readFully(this.#files, fd, target, range) === lengthBytes) return true
    throw new StoreError('STORE_IO_FAILED', `cannot read ${path}: it is missing or too short`)
  }

  /** Whether a range is within one segment of the log. */
  has(offset: number, lengthBytes: number): boolean {
    const segment = this.#segments.find(offset)
    return segment !== undefined && offset + lengthBytes <= segment.endOffset
  }

  corrupt(offset: number): StoreError {
    const segment = this.#segments.find(offset)
    const place = segment ? `${segment.path} at byte ${offset - segment.startOffset}` : 'the log'
    return new StoreError('STORE_RECORD_CORRUPT', `the record of a stream is not in ${place}`)
  }

  /** Closes the files. A later read opens them again. */
  close(): void {
    this.#descriptors.close()
  }
}

/** The read of one page, which can be continued in a later turn of the event loop. */
export class PageRead {
  /** The ranges to load, and to remove from here, before the next {@link advance}. */
  readonly cold: ColdRange[] = []
  readonly #source: PageSource
  readonly #walk: ChainWalk
  readonly #isReverse: boolean
  #page: (StreamPage & { readonly starts: number[] }) | undefined
  #copiedCount = 0
  /** Whether the remaining records were handed to the loader. That happens once. */
  #isLoaded = false

  /** @param isReverse a page that is too large keeps its last records, not its first */
  constructor(source: PageSource, walk: ChainWalk, isReverse: boolean) {
    this.#source = source
    this.#walk = walk
    this.#isReverse = isReverse
  }

  /**
   * @param nowMs monotonic
   * @returns undefined when the slice has ended first, or {@link cold} has ranges
   * @throws {StoreError} `STORE_RECORD_CORRUPT`; as {@link ChainWalk.step}; errors of the system
   */
  advance(nowMs: number): StreamPage | undefined {
    const source = this.#source
    const walk = this.#walk
    const endMs = nowMs + SLICE_MS
    while (!walk.step(this.cold)) {
      if (this.cold.length > 0 || performance.now() > endMs) return undefined
    }
    this.#page ??= this.#plan()
    const { firstOffset, bytes, starts } = this.#page
    while (this.#copiedCount < starts.length - 1) {
      const index = firstOffset - walk.from + this.#copiedCount
      const offset = walk.physicalOffsets[index]!
      const count = this.#countAdjacent(index, starts.length - 1 - this.#copiedCount)
      const at = starts[this.#copiedCount]!
      const lengthBytes = starts[this.#copiedCount + count]! - at
      const mapped = source.mapped(offset, lengthBytes, nowMs)
      if (mapped !== undefined) {
        const start = mapped.byteOffset + source.positionOf(offset)
        bytes.set(new Uint8Array(mapped.buffer, start, lengthBytes), at)
      } else if (!source.read(source.inFile(offset, lengthBytes), bytes, at, this.#isLoaded)) {
        return this.#loadRest()
      }
      for (let done = 0; done < count; done += 1) this.#check(index + done)
      // The portable mode knows a cold page only by its time.
      if (mapped === undefined && performance.now() > endMs) {
        return source.canMap || this.#isLoaded ? undefined : this.#loadRest()
      }
    }
    return this.#page
  }

  #loadRest(): undefined {
    const { firstOffset, starts } = this.#page!
    const { from, physicalOffsets, sizes } = this.#walk
    this.#isLoaded = true
    for (let count = this.#copiedCount; count < starts.length - 1; count += 1) {
      const index = firstOffset - from + count
      this.cold.push(this.#source.inFile(physicalOffsets[index]!, sizes[index]!))
    }
  }

  /** The number of records from an index on that follow each other in the log. */
  #countAdjacent(first: number, countMax: number): number {
    const { physicalOffsets, sizes } = this.#walk
    let last = first
    while (last + 1 < first + countMax) {
      if (physicalOffsets[last + 1] !== physicalOffsets[last]! + sizes[last]!) break
      last += 1
    }
    return last + 1 - first
  }

  #check(index: number): void {
    const { bytes, starts } = this.#page!
    const at = starts[this.#copiedCount]!
    const offset = this.#walk.physicalOffsets[index]!
    const isSame =
      readInt32(bytes, at + RECORD_SIZE_AT) === this.#walk.sizes[index] &&
      readInt64(bytes, at + PHYSICAL_OFFSET_AT) === offset
    if (!isSame) throw this.#source.corrupt(offset)
    this.#copiedCount += 1
  }

  #plan(): StreamPage & { readonly starts: number[] } {
    const { from, sizes, physicalOffsets } = this.#walk
    let count = 0
    for (let totalBytes = 0; count < sizes.length; count += 1) {
      const index = this.#isReverse ? sizes.length - 1 - count : count
      const isLost = sizes[index] === 0
      totalBytes += sizes[index]!
      if (count > 0 && (isLost || totalBytes > PAGE_BYTES)) break
      if (isLost) {
        throw new StoreError(
          'STORE_RECORD_CORRUPT',
          `the log lacks event ${from + index} of the stream`,
        )
      }
    }
    const first = this.#isReverse ? sizes.length - count : 0
    const starts = [0]
    let end = 0
    for (let index = first; index < first + count; index += 1) {
      const offset = physicalOffsets[index]!
      if (!this.#source.has(offset, sizes[index]!)) throw this.#source.corrupt(offset)
      end += sizes[index]!
      starts.push(end)
    }
    return { firstOffset: from + first, bytes: Buffer.allocUnsafe(end), starts }
  }
}

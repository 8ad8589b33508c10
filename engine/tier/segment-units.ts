/**
 * Gathers the queue object of a segment from the local queue files. That costs a few reads per
 * queue and no step per message, and history has exactly the units that consumers saw before.
 */
import { crc32 } from 'node:zlib'
import { StoreError } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import { unitPhysicalOffset, unitRecordBytes } from '../format/consume-queue-format.ts'
import type { LogLocation } from '../log/log-scanner.ts'
import type { BuiltCounts, QueueKey } from '../queue/built-counts.ts'
import {
  type ConsumeQueueLocation,
  findLastRecord,
  findQueueEnd,
  findUnit,
  findUnitEnd,
  isBatchQueue,
  readBatch,
  unitBytesOf,
} from '../queue/consume-queue-files.ts'
import { readRange, timestampAt } from '../queue/record-time.ts'
import { queueKeyOf, type TierQueue } from './manifest.ts'
import type { PageEntry, QueueEntry } from './queue-object.ts'

/** A reader downloads a page at a time: 40 KiB of a plain queue. */
export const PAGE_UNITS_MAX = 2048

export interface LocalLog {
  readonly files: FileSystem
  readonly log: LogLocation
}

type LocalQueue = QueueKey & { readonly location: ConsumeQueueLocation }

export class SegmentUnits {
  /** The queues after the segment. */
  readonly queues = new Map<string, TierQueue>()
  readonly table = new Map<string, QueueEntry>()
  unitBytes = 0
  /** Physical offset of the last record with a unit, or the segment's start. */
  lastRecordOffset: number
  readonly #local: LocalLog
  readonly #startOffset: number
  readonly #endOffset: number
  readonly #pages: { location: ConsumeQueueLocation; index: number; entry: PageEntry }[] = []

  /** @param before the queues before the segment, without deleted ones */
  constructor(local: LocalLog, range: readonly [number, number], before: readonly TierQueue[]) {
    this.#local = local
    ;[this.#startOffset, this.#endOffset] = range
    this.lastRecordOffset = this.#startOffset
    for (const queue of before) {
      const { minOffset, endOffset } = queue
      this.queues.set(queueKeyOf(queue), queue)
      if (minOffset === endOffset) continue
      this.table.set(queueKeyOf(queue), { firstOffset: endOffset, endOffset, pages: [] })
    }
  }

  /** @param counts tells which units are complete, since reput is writing */
  add(queue: LocalQueue, counts: BuiltCounts): void {
    const { files, log } = this.#local
    const { topic, queueId, location } = queue
    const [first, end] = this.#indexesOf(queue, counts)
    const key = queueKeyOf(queue)
    const known = this.queues.get(key)
    if (first >= end && (known !== undefined || end === 0)) return
    const pages = this.#addPages(location, first, end)
    const endOffset = findQueueEnd(files, location, end)
    const firstOffset = pages[0]?.firstOffset ?? endOffset
    // Offsets that go back belong to a new topic of the same name.
    const earlier = this.table.has(key) && known!.endOffset <= firstOffset ? known : undefined
    const lastRecordOffset =
      first < end ? findLastRecord(files, location, end) : this.#startOffset - 1
    this.queues.set(key, {
      topic,
      queueId,
      keepsBatches: isBatchQueue(location),
      minOffset: earlier?.minOffset ?? firstOffset,
      endOffset,
      sinceOffset: earlier?.sinceOffset ?? this.#startOffset,
      lastRecordOffset,
      lastMs: first < end ? (timestampAt(files, log, lastRecordOffset) ?? 0) : 0,
    })
    this.table.set(key, { firstOffset: earlier?.endOffset ?? firstOffset, endOffset, pages })
    this.lastRecordOffset = Math.max(this.lastRecordOffset, lastRecordOffset)
  }

  /** Reads the pages again, so that they need not fit into memory together. */
  *pages(): Generator<Buffer> {
    for (const { location, index, entry } of this.#pages) {
      const bytes = this.#read(location, index, entry.lengthBytes)
      if (crc32(bytes) !== entry.crc) throw changed(location)
      yield bytes
    }
  }

  /** The units of the segment. */
  #indexesOf(queue: LocalQueue, counts: BuiltCounts): [first: number, end: number] {
    const { files } = this.#local
    const { location } = queue
    const builtEnd = counts.watch(queue, () => findUnitEnd(files, location))()
    const newestOffset = findLastRecord(files, location, builtEnd)
    const indexAt = (offset: number): number => {
      if (newestOffset < offset) return builtEnd
      const isBefore = (unit: Buffer) =>
        unitRecordBytes(unit, 0) > 0 && unitPhysicalOffset(unit, 0) < offset
      return findUnit(files, location, isBefore, builtEnd) ?? 0
    }
    return [indexAt(this.#startOffset), indexAt(this.#endOffset)]
  }

  #addPages(location: ConsumeQueueLocation, first: number, end: number): PageEntry[] {
    const { files, log } = this.#local
    const unitsPerFile = location.fileBytes / unitBytesOf(location)
    const entries: PageEntry[] = []
    for (let index = first; index < end;) {
      const count = Math.min(PAGE_UNITS_MAX, end - index, unitsPerFile - (index % unitsPerFile))
      const bytes = this.#read(location, index, count * unitBytesOf(location))
      const physicalOffset = unitPhysicalOffset(bytes, 0)
      const batch = isBatchQueue(location) ? readBatch(files, location, index) : undefined
      const entry = {
        firstOffset: batch?.firstOffset ?? index,
        endOffset: findQueueEnd(files, location, index + count),
        position: this.unitBytes,
        lengthBytes: bytes.length,
        crc: crc32(bytes),
        physicalOffset,
        storeTimestampMs: timestampAt(files, log, physicalOffset) ?? 0,
      }
      entries.push(entry)
      this.#pages.push({ location, index, entry })
      this.unitBytes += bytes.length
      index += count
    }
    return entries
  }

  #read(location: ConsumeQueueLocation, index: number, lengthBytes: number): Buffer {
    const { directory, fileBytes } = location
    const at = index * unitBytesOf(location)
    const bytes = readRange(this.#local.files, directory, fileBytes, at, lengthBytes)
    if (bytes === undefined) throw changed(location)
    return bytes
  }
}

/** Its topic was deleted meanwhile. The next attempt does without it. */
function changed({ directory }: ConsumeQueueLocation): StoreError {
  return new StoreError('STORE_IO_FAILED', `${directory} has changed during its upload`)
}

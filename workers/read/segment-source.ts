/** Where the bytes of the log come from. No reader of the store knows which source it has. */
import { isSharedArrayBuffer } from 'node:util/types'
import type { MappedRegion } from '../../engine/file/mapped-region.ts'
import type { LogSegment } from '../../engine/log/log-segment.ts'
import type { LogSegments } from '../../engine/log/log-segments.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { ClockSteps } from '../../engine/queue/clock-steps.ts'
import type { TimeEdge } from '../../engine/queue/time-search.ts'
import type { ResidentHistory } from '../../engine/read/history-units.ts'
import type { FlatRanges, LogRange, LogSpan } from '../../engine/read/log-span.ts'
import type { MappedLog } from '../../engine/read/mapped-log.ts'
import type { ResidentLog } from '../../engine/read/resident-log.ts'
import { REACH_BYTES } from './disk-limits.ts'
import type { Checks, FileRanges } from './load-plan.ts'
import type { LoadFiles } from './loader.ts'

/**
 * Memory that `find` has returned stays as it is until the end of the tick, and while it is
 * retained. A source need not repeat, log or count anything: the reader does.
 */
export interface SegmentSource extends ResidentLog {
  readonly history?: QueueHistory | undefined
  /**
   * Brings ranges into memory, so that `find` has each of them in one piece. It must settle: a
   * source that can hang needs a time limit.
   * @throws a {@link StoreError} `STORE_IO_FAILED`, or an error of the system
   */
  load(ranges: readonly LogRange[]): Promise<void>
  /**
   * Like {@link load}, for single records or regions of the local segments.
   * @returns whether all are intact, and `findLoaded` may be used for them
   */
  loadRecords?(ranges: FlatRanges, checks: Checks): Promise<boolean>
  /** Drops what it has copied, because the log was cut or the store closes. */
  forget?(): void
}

export interface HistorySearch {
  /** Range of queue offsets, without the end. */
  readonly minOffset: number
  readonly endOffset: number
  readonly edge: TimeEdge
  readonly timestampMs: number
}

/** What the local files no longer tell about the segments before them. */
export interface QueueHistory extends ResidentHistory {
  readonly clockSteps: ClockSteps
  /** Store time of its first record. */
  readonly oldestMs: number | undefined
  /** The physical offset before which the messages of a topic are deleted; 0 for none. */
  deletedOffsetOf(topic: string): number
  /** At or before a queue's first record from a physical offset on; infinite for none. */
  firstRecordFrom(queue: QueueKey, physicalOffset: number): number
  /** Tells each queue's first message from the start of a segment on. */
  offsetsAt(startOffset: number): Promise<(queue: QueueKey) => number>
  /** See `searchTime`. @returns for the edge `end`, the start of the unit before it, or -1 */
  search(queue: QueueKey, wanted: HistorySearch): Promise<number>
  storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number>
}

export function loadRecords(
  source: SegmentSource,
  records: FlatRanges,
  checks: Checks,
): Promise<boolean> {
  if (source.loadRecords !== undefined) return source.loadRecords(records, checks)
  const ranges: LogRange[] = []
  for (let index = 0; index < records.length; index += 2) {
    ranges.push({ physicalOffset: records[index]!, lengthBytes: records[index + 1]! })
  }
  return source.load(ranges).then(() => false)
}

/** The mapped segments on the local disk. */
export class MappedSource implements SegmentSource {
  readonly verified: MappedLog['verified']
  readonly #log: MappedLog
  readonly #segments: LogSegments
  readonly #loadFiles: LoadFiles

  constructor(log: MappedLog, segments: LogSegments, loadFiles: LoadFiles) {
    this.verified = log.verified
    this.#log = log
    this.#segments = segments
    this.#loadFiles = loadFiles
  }

  get startOffset(): number {
    return this.#log.startOffset
  }

  get trustedOffset(): number {
    return this.#log.trustedOffset
  }

  find(physicalOffset: number, lengthBytes: number, nowMs: number): LogSpan | undefined {
    return this.#log.find(physicalOffset, lengthBytes, nowMs)
  }

  reachOf(span: LogSpan, nowMs: number): number {
    return this.#log.reachOf(span, nowMs)
  }

  findLoaded(physicalOffset: number, lengthBytes: number): LogSpan | undefined {
    return this.#log.findLoaded(physicalOffset, lengthBytes)
  }

  async load(ranges: readonly LogRange[]): Promise<void> {
    const flat = ranges.flatMap(({ physicalOffset, lengthBytes }) => [physicalOffset, lengthBytes])
    await this.#load(flat)
  }

  loadRecords(ranges: FlatRanges, checks: Checks): Promise<boolean> {
    return this.#load(ranges, checks)
  }

  /** Ranges that have expired are left out. */
  async #load(ranges: FlatRanges, checks?: Checks): Promise<boolean> {
    const files: FileRanges[] = []
    const retained: MappedRegion[] = []
    const lingering: Promise<unknown>[] = []
    let segment: LogSegment | undefined
    try {
      for (let index = 0; index < ranges.length; index += 2) {
        const offset = ranges[index]!
        if (segment === undefined || offset < segment.startOffset || offset >= segment.endOffset) {
          segment = this.#segments.find(offset)
          if (segment === undefined) continue
          const { path, region } = segment
          region.retain()
          retained.push(region)
          const mapped = isSharedArrayBuffer(region.bytes.buffer) ? region.bytes : undefined
          const writtenBytes = this.#log.writtenOffset - segment.startOffset
          files.push({ path, ranges: [], mapped, checks, writtenBytes })
        }
        files[files.length - 1]!.ranges.push(offset - segment.startOffset, ranges[index + 1]!)
      }
      this.#distrust(ranges)
      return await this.#loadFiles(files, (work) => lingering.push(work))
    } finally {
      const release = (): void => {
        for (const region of retained) region.release()
      }
      if (lingering.length === 0) release()
      else void Promise.allSettled(lingering).then(release)
    }
  }

  /** The loader may read the log around a range. */
  #distrust(ranges: FlatRanges): void {
    let [from, to] = [0, 0]
    for (let index = 0; index < ranges.length; index += 2) {
      const start = ranges[index]!
      const end = start + ranges[index + 1]!
      if (start >= from && end <= to) continue
      from = start
      to = end + REACH_BYTES
      this.#log.distrust(from - REACH_BYTES, to - from + 2 * REACH_BYTES)
    }
  }
}

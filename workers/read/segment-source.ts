/** Where the bytes of the log come from. No reader of the store knows which source it has. */
import type { ColdRange } from '../../engine/file/cold-range.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { ClockSteps } from '../../engine/queue/clock-steps.ts'
import type { TimeEdge } from '../../engine/queue/time-search.ts'
import type { ResidentHistory } from '../../engine/read/history-units.ts'
import type { LogRange, LogSpan } from '../../engine/read/log-span.ts'
import type { MappedLog } from '../../engine/read/mapped-log.ts'
import type { ResidentLog } from '../../engine/read/resident-log.ts'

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

/** Brings ranges of local files into the page cache. */
export type LoadFiles = (ranges: readonly ColdRange[]) => Promise<void>

/** The mapped segments on the local disk. */
export class MappedSource implements SegmentSource {
  readonly verified: MappedLog['verified']
  readonly #log: MappedLog
  readonly #loadFiles: LoadFiles

  constructor(log: MappedLog, loadFiles: LoadFiles) {
    this.verified = log.verified
    this.#log = log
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

  noteRead(spans: readonly LogSpan[], totalBytes: number, nowMs: number): void {
    this.#log.noteRead(spans, totalBytes, nowMs)
  }

  async load(ranges: readonly LogRange[]): Promise<void> {
    await this.#loadFiles(this.#log.inFiles(ranges))
    this.#log.settle(ranges)
  }
}

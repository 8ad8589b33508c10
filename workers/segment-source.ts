/** Where the bytes of the log come from. No reader of the store knows which source it has. */
import type { ColdRange } from '../engine/file/cold-range.ts'
import type { LogRange, LogSpan } from '../engine/read/log-span.ts'
import type { MappedLog } from '../engine/read/mapped-log.ts'
import type { ResidentLog } from '../engine/read/resident-log.ts'

/**
 * Memory that `find` has returned stays as it is until the end of the tick, and while it is
 * retained. A source need not repeat, log or count anything: the reader does.
 */
export interface SegmentSource extends ResidentLog {
  /**
   * Brings ranges into memory, so that `find` has each of them in one piece. It must settle: a
   * source that can hang needs a time limit.
   * @throws a {@link StoreError} `STORE_IO_FAILED`, or an error of the system
   */
  load(ranges: readonly LogRange[]): Promise<void>
  /** Drops what it has copied, because the log was cut or the store closes. */
  forget?(): void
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

  load(ranges: readonly LogRange[]): Promise<void> {
    return this.#loadFiles(this.#log.inFiles(ranges))
  }
}

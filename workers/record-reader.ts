/**
 * Reads single records for work that must miss none, such as the delivery of scheduled messages.
 * It never waits for the disk on the event loop, and has one policy for errors:
 *
 * - A read that fails (no descriptor, a bad sector, no mapping) is counted, logged and repeated for
 *   as long as it takes.
 * - Only a record that has expired, or was read and is corrupt, is given up.
 */
import type { Logger } from '../engine/base/logger.ts'
import { toError } from '../engine/base/realms.ts'
import type { ColdRange } from '../engine/file/cold-range.ts'
import { createRecordView, RecordVerdict, readRecord } from '../engine/format/record-decoder.ts'
import type { LogSlice } from '../engine/read/get-result.ts'
import { FailedReads, isFailedRead, READ_RETRY_MS, readCountsOf } from './failed-reads.ts'
import type { ThreadedStore } from './threaded-store.ts'

/** Records that are read from the disk together. */
const COLD_RECORDS_MAX = 64
/** A record that left memory this often between a read from the disk and its use is used anyway. */
const DISK_READS_MAX = 8

export const RecordStep = {
  /** {@link RecordReader.view} and {@link RecordReader.bytes} have the record. */
  READY: 0,
  /** Read again after `onResume`. */
  WAITING: 1,
  /** Retention has deleted it. */
  EXPIRED: 2,
  /** See {@link RecordReader.flaw}. */
  CORRUPT: 3,
} as const
export type RecordStep = (typeof RecordStep)[keyof typeof RecordStep]

export interface RecordPlace {
  readonly physicalOffset: number
  readonly recordBytes: number
}

export interface RecordReaderParts {
  readonly store: ThreadedStore
  readonly logger: Logger
  /** What waits for the reads, as in `delay level 3`. */
  readonly name: string
  /** A wait has ended: read again after `delayMs`, which is 0 unless the read failed. */
  readonly onResume: (delayMs: number) => void
  /** The records that are wanted next. They come from the disk together. @default none */
  readonly following?: () => Iterable<RecordPlace>
  /**
   * What this process wrote this recently, in bytes, counts as in memory. For records that are read
   * at once, because asking the operating system takes longer than reading them.
   * @default 0
   */
  readonly freshBytes?: number | undefined
}

export class RecordReader {
  readonly view = createRecordView()
  /** What is wrong with the last record that was corrupt. */
  flaw = ''
  readonly #parts: RecordReaderParts
  readonly #failures: FailedReads
  /** This process wrote everything after it. */
  readonly #ownOffset: number
  #slice: LogSlice | undefined
  /** Reads from the disk since the last record, or the last failure. */
  #diskReadCount = 0
  #isFailing = false
  #isWaiting = false

  constructor(parts: RecordReaderParts) {
    this.#parts = parts
    this.#failures = new FailedReads(parts.store, parts.logger, parts.name)
    this.#ownOffset = parts.store.log.writtenOffset
  }

  /** Mapped memory with the last record. Use it before the next tick, which may unmap it. */
  get bytes(): Buffer {
    return this.#slice!.segment.region.bytes
  }

  /** Where the last record is, for messages. */
  get location(): string {
    return `byte ${this.#slice!.start} of ${this.#slice!.segment.path}`
  }

  /** Whether `onResume` is still to come. */
  get isWaiting(): boolean {
    return this.#isWaiting
  }

  /** Reads a record and verifies its checksum: after hours of waiting it comes from the disk. */
  read(place: RecordPlace): RecordStep {
    if (this.#isWaiting) return RecordStep.WAITING
    try {
      return this.#read(place)
    } catch (error) {
      this.retryAfter(error)
      return RecordStep.WAITING
    }
  }

  /** Brings parts of other files into memory, with the same policy. */
  load(ranges: readonly ColdRange[]): void {
    if (!this.#isWaiting) this.#waitFor(this.#parts.store.warm(ranges))
  }

  /** Treats the owner's own failed read like any other. @throws `error` if it is of another kind */
  retryAfter(error: unknown): void {
    if (!isFailedRead(error)) throw error
    if (!this.#isWaiting) this.#waitFor(Promise.reject(toError(error)))
  }

  /** Gives up the last record, which is whole but not the expected one. */
  reject(flaw: string): RecordStep {
    this.flaw = flaw
    readCountsOf(this.#parts.store).corruptCount += 1
    return RecordStep.CORRUPT
  }

  #read({ physicalOffset, recordBytes }: RecordPlace): RecordStep {
    const { store, freshBytes = 0 } = this.#parts
    const slice = store.reader.slice(physicalOffset, recordBytes)
    if (slice === undefined) return RecordStep.EXPIRED
    const freshOffset = Math.max(this.#ownOffset, store.log.writtenOffset - freshBytes)
    const isInMemory = physicalOffset >= freshOffset || store.reader.isInMemory(slice)
    if (!isInMemory && this.#diskReadCount < DISK_READS_MAX) {
      this.load(this.#coldRanges(slice))
      this.#diskReadCount += 1
      return RecordStep.WAITING
    }
    this.#slice = slice
    this.#diskReadCount = 0
    this.#isFailing = false
    const { bytes, view } = this
    const { start } = slice
    const verdict = readRecord(bytes, start, start + recordBytes, view, { checkCrc: true })
    if (verdict !== RecordVerdict.WHOLE) return this.reject(verdict)
    const isWanted = view.totalBytes === recordBytes && view.physicalOffset === physicalOffset
    return isWanted ? RecordStep.READY : this.reject('the record belongs to another message')
  }

  #coldRanges(next: LogSlice): ColdRange[] {
    const { store, following } = this.#parts
    const ranges = [rangeOf(next)]
    // A later record that cannot be read must not hold up this one.
    if (this.#isFailing || following === undefined) return ranges
    let count = 1
    for (const { physicalOffset, recordBytes } of following()) {
      const slice = store.reader.slice(physicalOffset, recordBytes)
      if (slice !== undefined && !store.reader.isInMemory(slice)) ranges.push(rangeOf(slice))
      count += 1
      if (count === COLD_RECORDS_MAX) break
    }
    return ranges
  }

  #waitFor(read: Promise<void>): void {
    const resume = (delayMs: number): void => {
      this.#isWaiting = false
      this.#parts.onResume(delayMs)
    }
    this.#isWaiting = true
    read.then(
      () => resume(0),
      (error: unknown) => {
        this.#failures.report(error)
        this.#isFailing = true
        // A mapped page that the disk cannot return is never touched: that would end the process.
        this.#diskReadCount = 0
        resume(READ_RETRY_MS)
      },
    )
  }
}

function rangeOf({ segment, start, lengthBytes }: LogSlice): ColdRange {
  return { path: segment.path, position: start, lengthBytes }
}

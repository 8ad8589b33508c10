/**
 * `store.reader` as programs know it: reads that return slices of mapped segments, or `COLD`.
 * Agena itself reads through `workers/read/store-reader.ts`.
 */
import { I32_BYTES } from '../base/units.ts'
import { loadedPages } from '../file/loaded-pages.ts'
import { readInt32 } from '../format/big-endian.ts'
import type { CommitLog } from '../log/commit-log.ts'
import type { QueueTail } from '../log/queue-tail.ts'
import type { DelayLevels } from '../queue/delay-levels.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import { ANSWER_LIMITS, type AnswerLimits } from './answer-limits.ts'
import type { GetResult, LogSlice } from './get-result.ts'
import { GetStatus } from './get-status.ts'
import { Missing } from './log-span.ts'
import { MappedLog } from './mapped-log.ts'
import { createQueueRecords } from './queue-records.ts'
import { type GetRequest, ResidentReader, type ResidentReaderParts } from './resident-reader.ts'

export type { GetRequest } from './resident-reader.ts'

interface ReaderParts extends ResidentReaderParts {
  readonly source: MappedLog
}

export class MessageReader {
  /** Upper limits for every response. */
  limits: AnswerLimits = ANSWER_LIMITS
  /** @internal For readers with another source. */
  readonly parts: ReaderParts
  readonly #log: CommitLog
  readonly #mapped: MappedLog
  readonly #resident: ResidentReader
  readonly #records = createQueueRecords()
  readonly #missing = new Missing()

  constructor(log: CommitLog, reputOffset: () => number, delayLevels: DelayLevels) {
    this.#log = log
    this.#mapped = new MappedLog(log)
    const limits = (): AnswerLimits => this.limits
    this.parts = { log, source: this.#mapped, reputOffset, delayLevels, limits }
    this.#resident = new ResidentReader(this.parts)
  }

  /**
   * Fills `result` with messages of a queue on the local disk, from an offset on.
   * @throws {StoreError} `STORE_RECORD_CORRUPT` when the first of them is damaged on the disk
   */
  get(queue: ReadableQueue, tail: QueueTail, request: GetRequest, result: GetResult): void {
    const missing = this.#missing
    missing.clear()
    this.#resident.queue(queue, tail, request, this.#records, missing)
    const { spans, ...counts } = this.#records
    Object.assign(result, counts)
    const slices = spans.map(({ physicalOffset, start, lengthBytes }) => {
      return { segment: this.#log.segments.find(physicalOffset)!, start, lengthBytes }
    })
    const coldRanges = [...missing.files, ...this.#mapped.inFiles(missing.log)]
    result.slices.splice(0, result.slices.length, ...slices)
    result.coldRanges.splice(0, result.coldRanges.length, ...coldRanges)
    if (missing.isEmpty) return
    result.status = GetStatus.COLD
    result.nextBeginOffset = request.queueOffset
  }

  /**
   * The part of the log at a physical offset; undefined outside the log. The caller must check that
   * a record starts there.
   * @param lengthBytes @default the length in the first word
   */
  slice(physicalOffset: number, lengthBytes?: number): LogSlice | undefined {
    const segment = this.#log.segments.find(physicalOffset)
    if (segment === undefined || physicalOffset >= this.#log.writtenOffset) return undefined
    const start = physicalOffset - segment.startOffset
    const room = segment.sizeBytes - start
    const bytes = lengthBytes ?? (room < I32_BYTES ? 0 : readInt32(segment.region.bytes, start))
    if (bytes <= 0 || bytes > room) return undefined
    return { segment, start, lengthBytes: bytes }
  }

  /** True when reading this part of the log will not wait for the disk. */
  isInMemory({ segment, start, lengthBytes }: LogSlice): boolean {
    const { region, path } = segment
    return region.isResident(start, lengthBytes) || loadedPages.has(path, start, lengthBytes)
  }

  /** Whether RocketMQ would assume that the record is in memory. */
  isCountedAsHot(physicalOffset: number): boolean {
    return this.#resident.isCountedAsHot(physicalOffset)
  }
}

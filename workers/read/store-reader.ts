/**
 * The one way to read a store. Every read returns its result now, or a promise of it.
 *
 *    pull   pop   timer, levels, transactions   query   slave feed   library
 *      └─────┴──────────────┬─────────────────────┴─────────┴───────────┘
 *                      StoreReader ── loads what is missing, repeats what has failed
 *                           ├─ queue kinds:     plain, batch, light (`ResidentReader`)
 *                           └─ segment source:  mapped files, cached blocks, a tier
 *
 * Data in memory costs no promise and no copy. Spans are valid until the end of the tick in which
 * they arrive; {@link StoreReader.leases} keep them longer.
 */

import type { Logger } from '../../engine/base/logger.ts'
import { alignDown, MIB, PAGE_BYTES } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { canMap } from '../../engine/file/disk-abilities.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { isLightName } from '../../engine/format/light-names.ts'
import { createRecordView, RecordVerdict, readRecord } from '../../engine/format/record-decoder.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import { timestampIn } from '../../engine/queue/record-time.ts'
import { ANSWER_LIMITS, type AnswerLimits } from '../../engine/read/answer-limits.ts'
import { GetStatus } from '../../engine/read/get-status.ts'
import type { HistoryUnits } from '../../engine/read/history-units.ts'
import { copyOf, type LogRange, type LogSpan, Missing } from '../../engine/read/log-span.ts'
import { createQueueRecords, type QueueRecords } from '../../engine/read/queue-records.ts'
import { ReadWindows } from '../../engine/read/read-windows.ts'
import {
  type GetRequest,
  type ListedQueue,
  ResidentReader,
} from '../../engine/read/resident-reader.ts'
import { REGION_LOAD_BYTES, SharedWindow } from '../../engine/read/shared-window.ts'
import { type MessageStore } from '../../engine/store/message-store.ts'
import { CachedSource } from './cached-source.ts'
import { Leases } from './leases.ts'
import { byFile } from './load-plan.ts'
import type { LoadFiles } from './loader.ts'
import { lookUpInMemory, lookUpWithLoads } from './memory-look-up.ts'
import { isTransient, ReadRetryPolicy } from './read-retry-policy.ts'
import { SegmentLoader } from './segment-loader.ts'
import {
  loadRecords,
  MappedSource,
  type QueueHistory,
  type SegmentSource,
} from './segment-source.ts'
import { type ReadStep, WaitingReads } from './waiting-reads.ts'

/** How far the log is read ahead of somebody who copies all of it. */
const SEQUENCE_BYTES = 4 * MIB
/** Messages that a read of a light queue looks at if it skips some. It has to read each record. */
const LIGHT_SCAN_COUNT = 128

/** The result of a read. */
export interface ReadResult {
  readonly status: GetStatus
  /** Queue offset to continue with. */
  readonly nextBeginOffset: number
  readonly minOffset: number
  readonly maxOffset: number
  readonly messageCount: number
  /** The records as stored in the log, in memory that belongs to the caller. */
  readonly records: Buffer
}

export type NowOrLater<Result> = Result | Promise<Result>

/** Hides messages that the log still has, see `topic-expiry.ts`. */
export interface QueueExpiry {
  /** Grows whenever messages expire. */
  readonly version: number
  /** Whether the messages of a topic have a lifetime. */
  concerns(topic: string): boolean
  /** In milliseconds; 0 for none. */
  lifetimeOf(topic: string): number
  hasExpired(topic: string, storeTimestampMs: number): boolean
  minOffsetOf(queue: ReadableQueue): number
  /** Whether a read has found a message that {@link advance} would hide. */
  isOutdated(queue: ReadableQueue, records: QueueRecords): boolean
  advance(queue: ReadableQueue): Promise<void>
}

/** A request for messages of a queue. */
export interface QueueRequest extends GetRequest {
  /**
   * Begins after the messages that {@link QueueExpiry} hides. Otherwise the offset is too small,
   * and in a busy queue so is the one that the reader tries next. @default false
   */
  readonly skipsHidden?: boolean | undefined
}

/** See `ReputListener`. */
interface ReadLimit {
  readonly limitOffset: number
}

/** See `light-queues.ts`. */
export interface LightSource {
  readonly isReady: boolean
  assertReady(): void
  minOffset(name: string): number
  /** The units from an offset on; undefined when they are missing. */
  list(name: string, from: number, countMax: number, missing: Missing): ListedQueue | undefined
}

/**
 * Reads that wait throw a {@link StoreError} as {@link ReadRetryPolicy} describes. A read that has
 * to be repeated never throws at once, but returns a promise.
 */
export class StoreReader {
  readonly leases = new Leases()
  readonly retryPolicy: ReadRetryPolicy
  /** Upper limits for every read of a queue. */
  limits: AnswerLimits = ANSWER_LIMITS
  /** Records that the broker's own deliveries have skipped, since the store was opened. */
  corruptCount = 0
  /** Applies to queues. Reads by physical offset return every record, as replicas need them. */
  expiry: QueueExpiry | undefined
  /** With it, the name of a light queue is a topic with one queue. */
  light: LightSource | undefined
  readonly #store: MessageStore
  readonly #limit: ReadLimit | undefined
  readonly #loadFiles: LoadFiles
  readonly #waiting: WaitingReads
  readonly #windows = new ReadWindows((records) =>
    this.#track(loadRecords(this.#source, records, 'records')),
  )
  /** Only with mappings: the portable mode has too little room for it. */
  readonly #shared: SharedWindow | undefined
  readonly #loads = new Set<Promise<unknown>>()
  readonly #minSearches = new Map<ReadableQueue, Promise<unknown>>()
  readonly #recentMinOffsets = new WeakMap<ReadableQueue, number>()
  readonly #view = createRecordView()
  /** For look-ups that load nothing, and may be made within another read. */
  readonly #ignored = new Missing()
  #source: SegmentSource
  #resident: ResidentReader
  #missing = new Missing()

  constructor(store: MessageStore, loadFiles: LoadFiles, logger: Logger, limit?: ReadLimit) {
    this.#store = store
    this.#limit = limit
    this.#loadFiles = (files, onLingering) =>
      loadFiles(files, (work) => {
        void this.#track(work)
        onLingering?.(work)
      })
    this.retryPolicy = new ReadRetryPolicy(logger)
    this.#waiting = new WaitingReads((missing) => this.#load(missing), this.retryPolicy)
    this.#source = localSource(store, this.#loadFiles)
    if (canMap(store.files)) {
      this.#shared = new SharedWindow(
        (offsets, isGuess) => this.#loadRegions(offsets, isGuess),
        (queue, queueOffset) => this.#resident.locate(queue, queueOffset),
      )
    }
    this.#resident = this.#createResident()
  }

  get source(): SegmentSource {
    return this.#source
  }

  /** Replaces the source, usually by one that falls back on it. */
  set source(source: SegmentSource) {
    this.#source = source
    this.#windows.clear()
    this.#shared?.clear()
    this.#resident = this.#createResident()
  }

  /**
   * Physical offset of the oldest byte that can be read. The oldest one on the local disk is
   * `log.segments.startOffset`.
   */
  get startOffset(): number {
    return this.#source.startOffset
  }

  /**
   * Offset of the oldest message of a queue that can be read. After retention has moved the log's
   * start, it searches the queue's files, and blocks if they are on the disk.
   */
  minOffsetSync(topic: string, queueId: number): number {
    if (this.isLight(topic)) return this.light!.minOffset(topic)
    const queue = this.#store.readableQueue(topic, queueId)
    return Math.max(this.#resident.minQueueOffset(queue), this.expiry?.minOffsetOf(queue) ?? 0)
  }

  /** Like {@link minOffsetSync}, but leaves the wait to the loader. */
  async readMinOffset(topic: string, queueId: number): Promise<number> {
    if (!this.isLight(topic)) await this.loadMinOffset(topic, queueId)
    return this.minOffsetSync(topic, queueId)
  }

  /** Blocks only at the first call: later ones repeat the last result while the loader works. */
  recentMinOffsetSync(topic: string, queueId: number): number {
    if (this.isLight(topic)) return this.minOffsetSync(topic, queueId)
    const queue = this.#store.readableQueue(topic, queueId)
    const last = this.#recentMinOffsets.get(queue)
    if (last !== undefined && this.findMinOffset(queue) instanceof Promise) return last
    const offset = this.minOffsetSync(topic, queueId)
    if (offset !== last) this.#recentMinOffsets.set(queue, offset)
    return offset
  }

  /** Offset of a queue's oldest message on the local disk, even if {@link expiry} hides it. */
  localMinOffsetSync(topic: string, queueId: number): number {
    if (this.isLight(topic)) return this.minOffsetSync(topic, queueId)
    return this.localQueueOffset(this.#store.readableQueue(topic, queueId))
  }

  /** Afterwards {@link minOffsetSync} reads no file, until the log's start moves. */
  loadMinOffset(topic: string, queueId: number): NowOrLater<unknown> {
    if (this.isLight(topic)) return undefined
    return this.findMinOffset(this.#store.readableQueue(topic, queueId))
  }

  /** Whether only the tier has a message. */
  isInTierSync(topic: string, queueId: number, queueOffset: number): boolean {
    if (this.history === undefined) return false
    return this.isInHistory(this.#store.readableQueue(topic, queueId), queueOffset)
  }

  /** False for light queues while they are rebuilt: reads then wait, and their ranges throw. */
  isReady(topic: string): boolean {
    return !this.isLight(topic) || this.light!.isReady
  }

  /** @throws {StoreError} unless {@link isReady}: `STORE_NOT_READY`, or why the rebuild failed */
  assertReady(topic: string): void {
    if (this.isLight(topic)) this.light!.assertReady()
  }

  isLight(topic: string): boolean {
    return this.light !== undefined && isLightName(topic)
  }

  get history(): QueueHistory | undefined {
    return this.#source.history
  }

  /** Physical offset from which the queue files have the units. {@link history} has the others. */
  get unitsOffset(): number {
    return this.#resident.unitsOffset
  }

  /** Offset of the oldest message in a queue's files, even if it is hidden. */
  localQueueOffset(queue: ReadableQueue): number {
    return queue.minQueueOffset(this.unitsOffset)
  }

  isInHistory(queue: ReadableQueue, queueOffset: number): boolean {
    return this.#resident.isInHistory(queue, queueOffset)
  }

  /** The units from a message in {@link history} on, as a part of a step for {@link run}. */
  historyUnitsIn(
    missing: Missing,
    queue: ReadableQueue,
    queueOffset: number,
  ): HistoryUnits | undefined {
    return this.#resident.historyUnits(queue, queueOffset, missing)
  }

  /** Tells each queue's first message from the start of a segment on. */
  offsetsAt(startOffset: number): NowOrLater<(queue: QueueKey) => NowOrLater<number>> {
    const { history } = this
    if (history !== undefined && startOffset < this.unitsOffset)
      return history.offsetsAt(startOffset)
    return ({ topic, queueId }) => {
      const queue = this.#store.readableQueue(topic, queueId)
      return this.#search((files) => queue.searchIn(files, startOffset) ?? 0)
    }
  }

  /** See {@link loadMinOffset}. */
  findMinOffset(queue: ReadableQueue): NowOrLater<unknown> {
    if (queue.knowsMinOffset(this.unitsOffset)) return undefined
    const running = this.#minSearches.get(queue)
    if (running !== undefined) return running
    const search = this.#search((files) => queue.minOffsetIn(files, this.unitsOffset))
    if (!(search instanceof Promise)) return undefined
    const end = (): boolean => this.#minSearches.delete(queue)
    this.#minSearches.set(queue, search)
    search.then(end, end)
    return search
  }

  /** Store time of the oldest record; undefined for an empty log. It never waits for a tier. */
  async oldestTime(): Promise<number | undefined> {
    if (this.startOffset < this.unitsOffset) return this.history?.oldestMs
    const record = await this.copyRecord(this.startOffset)
    return record && timestampIn(record, 0)
  }

  /** Attempts to read that have failed, since the store was opened. */
  get failedCount(): number {
    return this.retryPolicy.failedCount
  }

  /**
   * Messages of a queue, from an offset on.
   * @param reused is filled and returned if the read does not wait
   * @throws {StoreError} `STORE_RECORD_CORRUPT` when the first of them is damaged
   */
  queue(
    topic: string,
    queueId: number,
    request: GetRequest,
    reused = createQueueRecords(),
  ): NowOrLater<QueueRecords> {
    return (
      this.queueInMemory(topic, queueId, request, reused) ??
      this.#queueLater(topic, queueId, request)
    )
  }

  /** Like {@link queue}, but undefined when that would wait. */
  queueInMemory(
    topic: string,
    queueId: number,
    request: GetRequest,
    reused = createQueueRecords(),
  ): QueueRecords | undefined {
    const missing = this.#missing
    missing.clear()
    try {
      this.#queue(topic, queueId, request, reused, missing)
      return missing.isEmpty && !this.#isOutdated(topic, queueId, reused) ? reused : undefined
    } catch (error) {
      // A read that waits meets it again, and reports it.
      if (isTransient(error)) return undefined
      throw error
    }
  }

  /**
   * A range of the log, within one segment; undefined outside of the log. Nothing is verified.
   * @param lengthBytes @default the length in the first word, which is that of a record
   */
  span(physicalOffset: number, lengthBytes?: number): NowOrLater<LogSpan | undefined> {
    return (
      this.spanInMemory(physicalOffset, lengthBytes) ??
      this.run((missing) => this.spanIn(missing, physicalOffset, lengthBytes))
    )
  }

  /** Like {@link span}, for a reader that continues after the range. */
  spanInSequence(physicalOffset: number, lengthBytes: number): NowOrLater<LogSpan | undefined> {
    const span = this.span(physicalOffset, lengthBytes)
    if (span instanceof Promise) void this.#preload([physicalOffset + lengthBytes], SEQUENCE_BYTES)
    return span
  }

  /** Loads the beginnings of records together, before they are read one by one. Never rejects. */
  preloadRecords(physicalOffsets: readonly number[]): NowOrLater<unknown> {
    return this.#preload(
      physicalOffsets.toSorted((left, right) => left - right),
      PAGE_BYTES,
    )
  }

  /** Like {@link span}, but undefined when that would wait. */
  spanInMemory(physicalOffset: number, lengthBytes?: number): LogSpan | undefined {
    try {
      this.#ignored.clear()
      return this.spanIn(this.#ignored, physicalOffset, lengthBytes)
    } catch (error) {
      // A read that waits meets it again, and reports it.
      if (isTransient(error)) return undefined
      throw error
    }
  }

  /** Like {@link span}, as a part of a step for {@link run}. */
  spanIn(missing: Missing, physicalOffset: number, lengthBytes?: number): LogSpan | undefined {
    return this.#resident.span(physicalOffset, lengthBytes, missing)
  }

  /**
   * Repeats a step until it misses nothing. For reads that have several parts, or read other files
   * of the store. A step must not call another read of this class but {@link spanIn}.
   */
  run<Result>(step: ReadStep<Result>): NowOrLater<Result> {
    const missing = this.#missing
    missing.clear()
    try {
      const result = step(missing)
      if (missing.isEmpty) return result
    } catch (error) {
      if (!isTransient(error)) throw error
    }
    return this.#later(step)
  }

  /** Like {@link queue}, with the records copied. */
  async copyQueue(topic: string, queueId: number, request: GetRequest): Promise<ReadResult> {
    const read = this.queue(topic, queueId, request)
    const { status, nextBeginOffset, minOffset, maxOffset, messageCount, spans } =
      read instanceof Promise ? await read : read
    return { status, nextBeginOffset, minOffset, maxOffset, messageCount, records: copyOf(spans) }
  }

  /** A verified copy of the record that starts at a physical offset, if one does. */
  async copyRecord(physicalOffset: number): Promise<Buffer | undefined> {
    const read = this.span(physicalOffset)
    const span = read instanceof Promise ? await read : read
    if (span === undefined) return undefined
    const { memory, start, lengthBytes } = span
    const view = this.#view
    const verdict = readRecord(memory.bytes, start, start + lengthBytes, view, { checkCrc: true })
    const isRecord = verdict === RecordVerdict.WHOLE && view.physicalOffset === physicalOffset
    return isRecord ? copyOf([span]) : undefined
  }

  /** Where a physical offset is, for the operator: `byte 7 of FILE`. */
  describe(physicalOffset: number): string {
    const { path, position } = this.#resident.placeOf(physicalOffset)
    return `byte ${position} of ${path}`
  }

  /** Brings ranges of the store's files into the page cache. @throws as {@link LoadFiles} */
  async loadFiles(ranges: readonly ColdRange[]): Promise<void> {
    await this.#track(this.#loadFiles(byFile(ranges)))
  }

  /** Drops all that is known about the log's contents, because it was cut. */
  forget(): void {
    this.#windows.clear()
    this.#shared?.clear()
    this.#source.forget?.()
  }

  /** Ends the reads that wait. */
  close(): void {
    this.retryPolicy.close()
    this.forget()
  }

  /** Waits for the loads in progress: their open files would keep a volume busy. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#loads)
  }

  /** Only in the local segments. The reads that follow meet a failure again, and report it. */
  #preload(physicalOffsets: readonly number[], bytesMax: number): NowOrLater<unknown> {
    const cold = this.#coldOf(this.#localRanges(physicalOffsets, bytesMax))
    return cold.length > 0 && Promise.allSettled([this.#track(this.#source.load(cold))])
  }

  /** See `LoadRegions`. It begins at once, since one tick may serve all queues of a catch-up. */
  #loadRegions(offsets: readonly number[], isGuess: boolean): Promise<number[]> | undefined {
    const local = this.#localRanges(offsets, REGION_LOAD_BYTES)
    const regions = isGuess ? this.#coldOf(local) : local
    return regions.length === 0 ? undefined : this.#track(this.#verifyRegions(regions))
  }

  async #verifyRegions(regions: readonly LogRange[]): Promise<number[]> {
    const ranges = regions.flatMap(({ physicalOffset, lengthBytes }) => [
      physicalOffset,
      lengthBytes,
    ])
    const [load] = await Promise.allSettled([loadRecords(this.#source, ranges, 'regions')])
    if (load.status === 'rejected' || !load.value) return []
    const whole = regions.filter(({ lengthBytes }) => lengthBytes === REGION_LOAD_BYTES)
    return whole.map(({ physicalOffset }) => physicalOffset)
  }

  #coldOf(ranges: readonly LogRange[]): LogRange[] {
    return ranges.filter((one) => !this.spanInMemory(one.physicalOffset, one.lengthBytes))
  }

  /** None goes beyond its segment or the log. */
  #localRanges(physicalOffsets: readonly number[], bytesMax: number): LogRange[] {
    const { segments, writtenOffset } = this.#store.log
    const { segmentBytes, startOffset } = segments
    return physicalOffsets.flatMap((physicalOffset): LogRange[] => {
      const end = Math.min(alignDown(physicalOffset, segmentBytes) + segmentBytes, writtenOffset)
      const lengthBytes = Math.min(bytesMax, end - physicalOffset)
      if (physicalOffset < startOffset || lengthBytes <= 0) return []
      return [{ physicalOffset, lengthBytes }]
    })
  }

  /** Searches the files of a queue, which may be on the disk. */
  #search(search: (files: FileSystem) => number): NowOrLater<number> {
    const { files } = this.#store
    const end = lookUpInMemory(files, search)
    if (end.kind === 'found') return end.found
    const attempt = () => {
      this.retryPolicy.assertOpen()
      return lookUpInMemory(files, search)
    }
    const loading = lookUpWithLoads(attempt, (ranges) => this.loadFiles(ranges))
    return this.#track(loading.then((loaded) => loaded?.found ?? search(files)))
  }

  #createResident(): ResidentReader {
    const limit = this.#limit
    const limitOffset = limit && (() => limit.limitOffset)
    const limits = (): AnswerLimits => this.limits
    const parts = { ...this.#store.readerParts, source: this.#source, limits, limitOffset }
    return new ResidentReader(parts, this.#windows, this.#shared)
  }

  /** The result need not be awaited: failed loads are logged where they happen. */
  #track<Result>(load: Promise<Result>): Promise<Result> {
    const end = (): boolean => this.#loads.delete(load)
    this.#loads.add(load)
    load.then(end, end)
    return load
  }

  #queue(
    topic: string,
    queueId: number,
    request: QueueRequest,
    result: QueueRecords,
    missing: Missing,
  ): QueueRecords {
    const store = this.#store
    try {
      if (this.isLight(topic)) return this.#lightQueue(topic, request, result, missing)
      const queue = store.readableQueue(topic, queueId)
      const tail = store.tails.tail(topic, queueId)
      const searching = tail.nextQueueOffset > 0 && this.findMinOffset(queue)
      if (searching instanceof Promise) {
        missing.addPending(searching)
        return result
      }
      const hiddenCount = this.expiry?.minOffsetOf(queue) ?? 0
      const isSkipping = hiddenCount > 0 && request.skipsHidden && request.queueOffset < hiddenCount
      const asked = isSkipping ? movedTo(hiddenCount, request) : request
      this.#resident.queue(queue, tail, asked, result, missing, hiddenCount)
      if (missing.isEmpty) this.#shared?.note(queue, result, this.#source.trustedOffset)
      if (isSkipping && result.status === GetStatus.OFFSET_OVERFLOW_ONE) {
        result.status = GetStatus.NO_MATCHED_MESSAGE
      }
      return result
    } catch (error) {
      throw isTransient(error) ? error : store.failures.report(error)
    }
  }

  #lightQueue(
    name: string,
    request: GetRequest,
    result: QueueRecords,
    missing: Missing,
    count = Math.min(request.messageCountMax, this.limits.inMemory.countMax),
  ): QueueRecords {
    const listed = this.light!.list(name, request.queueOffset, count, missing)
    if (listed === undefined) return result
    this.#resident.listed(listed, request, result, missing)
    if (result.status !== GetStatus.NO_MATCHED_MESSAGE || count >= LIGHT_SCAN_COUNT) return result
    return this.#lightQueue(name, request, result, missing, LIGHT_SCAN_COUNT)
  }

  #queueLater(topic: string, queueId: number, request: GetRequest): Promise<QueueRecords> {
    const result = createQueueRecords()
    const step = (missing: Missing) => this.#queue(topic, queueId, request, result, missing)
    const read = this.#later(step)
    if (this.expiry?.concerns(topic) !== true) return read
    return read.then(async () => {
      if (!this.#isOutdated(topic, queueId, result)) return result
      await this.expiry?.advance(this.#store.readableQueue(topic, queueId))
      return this.run(step)
    })
  }

  #isOutdated(topic: string, queueId: number, records: QueueRecords): boolean {
    const { expiry } = this
    if (expiry?.concerns(topic) !== true) return false
    return expiry.isOutdated(this.#store.readableQueue(topic, queueId), records)
  }

  /** Hands a read over, with what its first attempt has missed. */
  #later<Result>(step: ReadStep<Result>): Promise<Result> {
    const missing = this.#missing
    this.#missing = new Missing()
    return this.#waiting.complete(step, missing)
  }

  async #load({ log, files, others }: Missing): Promise<void> {
    await Promise.all([
      log.length > 0 ? this.#track(this.#source.load([...log])) : undefined,
      files.length > 0 ? this.loadFiles(files) : undefined,
      ...others.map((load) => load()),
    ])
  }
}

function localSource(store: MessageStore, loadFiles: LoadFiles): SegmentSource {
  const { segments } = store.log
  if (canMap(store.files)) return new MappedSource(store.readerParts.source, segments, loadFiles)
  return new CachedSource(store.log, new SegmentLoader(segments, store.failures))
}

function movedTo(queueOffset: number, request: GetRequest): GetRequest {
  const { messageCountMax, bytesMax, filter } = request
  return { queueOffset, messageCountMax, bytesMax, filter }
}

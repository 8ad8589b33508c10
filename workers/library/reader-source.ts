/**
 * Scans of a store that another process or thread writes. They read up to the writer's marks:
 * checksums alone would also accept a write that is taken back or cut later.
 */

import { type FSWatcher, realpathSync, statSync, watch } from 'node:fs'
import { join } from 'node:path'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { silentLogger } from '../../engine/base/logger.ts'
import { nextTurn, systemClock } from '../../engine/base/real-timers.ts'
import { DescriptorCache } from '../../engine/file/descriptor-cache.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { findSegment, type StoreLayout } from '../../engine/file/store-layout.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { BLANK_RECORD_BYTES } from '../../engine/format/record-format.ts'
import { scanRun } from '../../engine/log/log-run.ts'
import { LogScanner } from '../../engine/log/log-scanner.ts'
import { ScannedQueues } from '../../engine/log/scanned-queues.ts'
import { listSegmentStarts } from '../../engine/log/segment-listing.ts'
import { type ClockSteps, loadClockSteps } from '../../engine/queue/clock-steps.ts'
import { DeletedTopics } from '../../engine/queue/deleted-topics.ts'
import { countQueues } from '../../engine/queue/queue-recovery.ts'
import { foundQueuesPlace } from '../../engine/queue/queues-place.ts'
import { openQueue } from '../../engine/queue/readable-queue.ts'
import { loadDurableMark } from '../../engine/store/durable-mark.ts'
import { loadEndMark } from '../../engine/store/end-mark.ts'
import { loadLibrarySettings } from '../../engine/store/library-settings.ts'
import { QueueEnds, type QueueEndsPlace } from '../../engine/store/queue-ends.ts'
import { findIncompleteQueues } from '../../engine/store/queue-inventory.ts'
import { loadCheckpoint, safeTimestampMs } from '../../engine/store/store-checkpoint.ts'
import { ReadRetryPolicy } from '../read/read-retry-policy.ts'
import type { QueueName } from './arguments.ts'
import { FollowedHistory } from './followed-history.ts'
import { Followers } from './followers.ts'
import { ForeignStreams } from './foreign-streams.ts'
import type { LazyRecord } from './log-record.ts'
import type {
  LogRange,
  LogSource,
  QueuePart,
  QueueRange,
  ScanTarget,
  StreamPart,
  StreamRange,
} from './log-source.ts'
import { listedQueues, QueueFiles } from './queue-files.ts'
import { closedError, type Pages } from './scan-pages.ts'
import { SegmentFiles } from './segment-files.ts'
import { listStreams, type NumberedStreams, rangeOfStream } from './stream-listing.ts'
import { UnbuiltQueues } from './unbuilt-queues.ts'

/** A log as a recovery has found it. */
export interface RecoveredLog {
  readonly segmentBytes: number
  readonly endOffset: number
  /** The queue files are complete before this offset. */
  readonly builtOffset: number
}

export class ReaderSource implements LogSource {
  readonly segments: SegmentFiles
  readonly retryPolicy = new ReadRetryPolicy(silentLogger)
  readonly clock = systemClock
  isOpen = true
  readonly #files: FileSystem
  readonly #filledFiles: FileSystem
  readonly #layout: StoreLayout
  readonly #queues: QueueFiles
  readonly #recovered: RecoveredLog | undefined
  readonly #history: FollowedHistory
  /** By whether the scans are durable, since those end earlier. */
  readonly #unbuilt = new Map<boolean, UnbuiltQueues>()
  readonly #streams = new Map<boolean, ForeignStreams>()
  readonly #followers = new Map<boolean, Followers>()
  readonly #watcher: FSWatcher | undefined
  #startOffset = 0
  #writtenOffset = 0
  #built = { checkpointOffset: -1, offset: 0 }
  #counted = { endOffset: -1, hasAll: true }
  /** Whether the queues had all their files once. Losses under a running writer are not sought. */
  #wasComplete = false
  readonly #place: QueueEndsPlace
  /** Walks of the log run one after the other. */
  #walk: Promise<unknown> = Promise.resolve()

  /**
   * @param recovered reads this log, instead of following the writer's marks
   * @throws {StoreError} `STORE_FORM_UNSUPPORTED`
   */
  constructor(files: FileSystem, layout: StoreLayout, recovered?: RecoveredLog) {
    // The first read may overlap with a write.
    const mark = recovered ?? loadDurableMark(files, layout) ?? loadDurableMark(files, layout)
    if (mark === undefined) {
      const message = `${layout.root} has no durable mark: Agena has to open the store first`
      throw new StoreError('STORE_FORM_UNSUPPORTED', message)
    }
    const { segmentBytes } = mark
    const found = foundQueuesPlace(files, layout)
    const { consumeQueueFileBytes: fileBytes = found.fileBytes } =
      loadLibrarySettings(files, layout.root)?.sizes ?? {}
    this.segments = new SegmentFiles(files, { directory: layout.logFolders, segmentBytes })
    this.#files = files
    this.#filledFiles = withoutEmptyFiles(files)
    this.#layout = layout
    this.#recovered = recovered
    this.#history = new FollowedHistory(files, layout)
    this.#place = { ...found, fileBytes, workDirectory: layout.work }
    this.#queues = new QueueFiles(files, this.#place, this.segments)
    if (recovered !== undefined) return
    this.#watcher = watchFolder(layout.work, () => {
      for (const followers of this.#followers.values()) followers.noteChange()
    })
  }

  async readable({ queue, stream, durable }: ScanTarget): Promise<LogRange> {
    if (stream !== undefined) {
      const { topic, stream: name } = stream
      return this.#streamsOf(durable).use((view) => rangeOfStream(view, view.find(topic, name)))
    }
    if (queue === undefined) return this.#logRange(durable)
    return this.#withUnbuilt(durable, (unbuilt) => this.#rangeOf(queue, unbuilt))
  }

  async nextOffset({ queue, stream, durable }: ScanTarget): Promise<number> {
    if (stream !== undefined)
      return this.#streamsOf(durable).nextOffset(stream, (from) => this.#scanRest(from).endOffset)
    if (queue === undefined) {
      return this.#coded(() => this.#scanRest(this.#logRange(durable).maxOffset).endOffset)
    }
    return this.#withUnbuilt(durable, (unbuilt) => {
      const later = [...this.#scanRest(unbuilt.endOffset).queues].find(
        ({ topic, queueId }) => topic === queue.topic && queueId === queue.queueId,
      )
      return later?.nextQueueOffset ?? this.#rangeOf(queue, unbuilt).maxOffset
    })
  }

  async clockSteps(): Promise<ClockSteps> {
    return this.#coded(() => loadClockSteps(this.#files, this.#layout.work))
  }

  queues(topic?: string): Promise<QueueRange[]> {
    return this.#withUnbuilt(true, (unbuilt) => {
      const ends = new QueueEnds(this.#files, this.#place)
      return listedQueues([...this.#queues.names(), ...unbuilt.names(), ...ends.queues], topic)
        .map((queue) => ({ ...queue, ...this.#rangeOf(queue, unbuilt, ends) }))
        .filter(({ maxOffset }) => maxOffset > 0)
    })
  }

  async readQueue(part: QueuePart): Promise<LazyRecord[]> {
    try {
      return await this.#queues.read(part)
    } catch {
      // The units may be missing or half written. A lasting failure is thrown below.
      for (const durable of [...this.#unbuilt.keys()]) {
        const records = await this.#withUnbuilt(durable, (unbuilt) => unbuilt.read(part))
        if (records !== undefined) return records
      }
      // By now they may have been built and checkpointed.
      return this.#queues.read(part)
    }
  }

  readStream(part: StreamPart): Promise<LazyRecord[]> {
    return this.#streamsOf(part.durable).read(part)
  }

  listStreams(topic: string): Pages<StreamRange> {
    // A later view may number the streams differently.
    let first: NumberedStreams | undefined
    return listStreams(topic, (step) =>
      this.#streamsOf(true).use((view) => step((first ??= view.index))),
    )
  }

  async whenBeyond(target: ScanTarget, offset: number, signal: AbortSignal): Promise<void> {
    const { durable } = target
    const followers =
      this.#followers.get(durable) ??
      new Followers(this.segments, () => this.#logRange(durable).maxOffset)
    this.#followers.set(durable, followers)
    const hasRecords = async () => (await this.readable(target)).maxOffset > offset
    await followers.wait(target, hasRecords, signal)
  }

  /** Call it after a read. @throws {StoreError} `STORE_GENERATION_CHANGED` */
  assertUnchanged(): void {
    this.#coded(() => this.#history.durableOffset())
  }

  close(): void {
    this.isOpen = false
    this.#watcher?.close()
    this.retryPolicy.close()
    for (const streams of this.#streams.values()) streams.close()
    for (const followers of this.#followers.values()) followers.wakeAll()
  }

  #streamsOf(durable: boolean): ForeignStreams {
    if (!this.isOpen) throw closedError()
    const streams =
      this.#streams.get(durable) ??
      new ForeignStreams(this.#layout, this.segments, () => this.#logRange(durable))
    this.#streams.set(durable, streams)
    return streams
  }

  #logRange(durable: boolean): LogRange {
    if (!this.isOpen) throw closedError()
    return this.#coded(() => this.#readMarks(durable))
  }

  #coded<T>(read: () => T): T {
    try {
      return read()
    } catch (error) {
      throw this.#errorOf(error)
    }
  }

  #errorOf(error: unknown): StoreError {
    if (error instanceof StoreError) return error
    return storeErrorOf(error, 'read the store in', this.#layout.root)
  }

  /** Scans the records after the writer's mark, which a crash may still remove. */
  #scanRest(from: number): { endOffset: number; queues: ScannedQueues } {
    const log = { directory: this.#layout.logFolders, segmentBytes: this.segments.segmentBytes }
    const scanner = new LogScanner(this.#files, log, { checkCrc: true })
    const queues = new ScannedQueues()
    try {
      for (let offset = from; ; offset = scanner.segmentEnd(offset)) {
        const { endOffset, finding } = scanRun(scanner, offset, scanner.segmentEnd(offset), queues)
        if (finding !== undefined && finding !== 'blank') return { endOffset, queues }
      }
    } finally {
      scanner.close()
    }
  }

  /** A mark that is just being written is invalid, and the last one still holds. */
  #readMarks(durable: boolean): LogRange {
    const [files, layout] = [this.#files, this.#layout]
    const durableOffset = this.#history.durableOffset()
    const writtenOffset = () => loadDurableMark(files, layout, 'written')?.durableOffset
    if (!durable) this.#writtenOffset = writtenOffset() ?? writtenOffset() ?? 0
    if (!files.exists(findSegment(files, layout.logFolders, this.#startOffset))) {
      this.#startOffset = listSegmentStarts(files, layout.logFolders)[0] ?? this.#startOffset
    }
    const minOffset = this.#startOffset
    const markedOffset = Math.max(durableOffset, durable ? 0 : this.#writtenOffset)
    return { minOffset, maxOffset: Math.max(minOffset, this.#recovered?.endOffset ?? markedOffset) }
  }

  /** Walks the log to its present end, and then calls `use`. */
  #withUnbuilt<T>(durable: boolean, use: (unbuilt: UnbuiltQueues) => T | Promise<T>): Promise<T> {
    const walk = async (): Promise<T> => {
      for (;;) {
        const range = this.#logRange(durable)
        try {
          return await use(await this.#walkTo(range, durable))
        } catch (error) {
          // Unless retention has deleted a file meanwhile.
          if (this.#logRange(durable).minOffset === range.minOffset) throw this.#errorOf(error)
        }
      }
    }
    const own = this.#walk.then(walk, walk)
    this.#walk = own
    return own
  }

  async #walkTo(range: LogRange, durable: boolean): Promise<UnbuiltQueues> {
    const { maxOffset } = range
    const builtOffset = Math.min(await this.#builtOffset(range), maxOffset)
    let unbuilt = this.#unbuilt.get(durable)
    if (
      unbuilt === undefined ||
      builtOffset < unbuilt.startOffset ||
      maxOffset < unbuilt.endOffset
    ) {
      unbuilt = new UnbuiltQueues(this.segments, builtOffset)
      this.#unbuilt.set(durable, unbuilt)
    }
    unbuilt.deleted = new DeletedTopics(this.#files, this.#layout.work)
    unbuilt.moveStart(builtOffset)
    while (unbuilt.endOffset < maxOffset) {
      await unbuilt.extend(maxOffset)
      if (unbuilt.endOffset < maxOffset) await nextTurn()
    }
    return unbuilt
  }

  /** The queue files are complete before this offset, and a writer's recovery leaves them alone. */
  async #builtOffset(range: LogRange): Promise<number> {
    const builtOffset = await this.#markedOffset(range)
    if (builtOffset === range.minOffset) return builtOffset
    const expected = { logStartOffset: range.minOffset, builtOffset }
    this.#wasComplete ||=
      findIncompleteQueues(this.#filledFiles, this.#layout, expected).length === 0
    return this.#wasComplete ? builtOffset : range.minOffset
  }

  /** How far the writer has built the queues, by its marks. */
  async #markedOffset({ minOffset, maxOffset }: LogRange): Promise<number> {
    if (this.#recovered !== undefined) return Math.max(minOffset, this.#recovered.builtOffset)
    if (!this.#files.exists(this.#layout.abort)) {
      return this.#hasAllQueues(maxOffset) ? maxOffset : minOffset
    }
    const checkpoint = loadCheckpoint(this.#files, this.#layout)
    const checkpointOffset = Math.min(checkpoint.consumeQueueOffset, maxOffset - 1)
    if (checkpointOffset !== this.#built.checkpointOffset) {
      const safeMs = safeTimestampMs(checkpoint, { index: true })
      let offset = this.segments.startOf(Math.max(0, checkpointOffset))
      for (; offset > minOffset; offset -= this.segments.segmentBytes) {
        const { records } = await this.segments.readRun(offset, maxOffset, BLANK_RECORD_BYTES)
        if ((records[0]?.storeTimestampMs ?? 0) <= safeMs) break
      }
      this.#built = { checkpointOffset, offset }
    }
    return Math.max(minOffset, this.#built.offset)
  }

  /** Whether a closed store still has the queues that it counted. Checked once for each stop. */
  #hasAllQueues(endOffset: number): boolean {
    if (this.#counted.endOffset !== endOffset) {
      const { queueCount = 0 } = loadEndMark(this.#files, this.#layout) ?? {}
      this.#counted = { endOffset, hasAll: countQueues(this.#files, this.#layout) >= queueCount }
    }
    return this.#counted.hasAll
  }

  #rangeOf(name: QueueName, unbuilt: UnbuiltQueues, ends?: QueueEnds): LogRange {
    const found = unbuilt.offsetsOf(name)
    const descriptors = new DescriptorCache(this.#files, { intent: 'read', countMax: 1 })
    try {
      const location = this.#queues.locate(name)
      const queue = openQueue(this.#filledFiles, { ...name, location, descriptors })
      const maxOffset = found?.next ?? queue.minQueueOffset(unbuilt.startOffset)
      if (unbuilt.startOffset <= this.#startOffset) {
        if (found !== undefined) return { minOffset: found.first, maxOffset }
        const saved = ends ?? new QueueEnds(this.#files, this.#place)
        const end = Math.max(maxOffset, saved.endOf(name, this.#startOffset))
        return { minOffset: end, maxOffset: end }
      }
      // A crash can leave the files of a deleted topic.
      const from = Math.max(this.#startOffset, unbuilt.deleted?.untilOffsetOf(name.topic) ?? 0)
      return {
        minOffset: Math.min(queue.minQueueOffset(from), found?.first ?? maxOffset),
        maxOffset,
      }
    } finally {
      descriptors.close()
    }
  }
}

/** A power loss can leave a new queue file empty. Its units are then read from the log. */
function withoutEmptyFiles(files: FileSystem): FileSystem {
  const isEmpty = (path: string) => statSync(path, { throwIfNoEntry: false })?.size === 0
  return {
    ...files,
    exists: (path) => files.exists(path) && !isEmpty(path),
    list: (path) => files.list(path).filter((name) => !isEmpty(join(path, name))),
  }
}

/** Undefined when the system has no watch left: polling then finds the changes. */
function watchFolder(path: string, onChange: () => void): FSWatcher | undefined {
  try {
    // On Windows, libuv asserts that an event's long path begins with the watched one. A short
    // name such as RUNNER~1 would abort the process.
    const watcher = watch(realpathSync.native(path), { persistent: false }, onChange)
    return watcher.on('error', () => watcher.close())
  } catch (error) {
    const code = systemErrorCode(error)
    if (code === 'ENOSPC' || code === 'EMFILE') return undefined
    throw error
  }
}

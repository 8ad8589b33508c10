/**
 * The store within one thread: the appender, the readers of queues, and the steps to open and close
 * a directory. Flush and reput are separate steps that other threads run.
 */

import { join } from 'node:path'
import { StoreError } from '../base/errors.ts'
import { openFilesMax } from '../base/host.ts'
import type { Logger } from '../base/logger.ts'
import type { Clock } from '../base/real-timers.ts'
import { DISK_BLOCK_BYTES, I32_BYTES } from '../base/units.ts'
import { DescriptorCache } from '../file/descriptor-cache.ts'
import { canMap } from '../file/disk-abilities.ts'
import { unlessFull, withReserve } from '../file/disk-reserve.ts'
import { makeDurableDirectory } from '../file/durable-directory.ts'
import { type FileSystem, readFully } from '../file/file-system.ts'
import { listQueueIds, listTopics } from '../file/folder-entries.ts'
import { findSegment, type StoreLayout, storeLayout } from '../file/store-layout.ts'
import type { StoreLock, StoreLocks } from '../file/store-lock.ts'
import { storeErrorOf, withStoreCode } from '../file/system-failure.ts'
import { workFolderFor } from '../file/work-folder.ts'
import { CommitLog, type CommitLogListener } from '../log/commit-log.ts'
import type { ScannedRuns } from '../log/log-run.ts'
import { LogSegment } from '../log/log-segment.ts'
import { QueueTails } from '../log/queue-tail.ts'
import { BatchQueue } from '../queue/batch-queue.ts'
import { BuiltCounts } from '../queue/built-counts.ts'
import { ConsumeQueue } from '../queue/consume-queue.ts'
import {
  type ConsumeQueueLocation,
  extendedRoot,
  findQueueEnd,
  findUnitEnd,
  locateQueue,
} from '../queue/consume-queue-files.ts'
import { DelayLevels } from '../queue/delay-levels.ts'
import { ExtendedUnits } from '../queue/extended-units.ts'
import { countQueues } from '../queue/queue-recovery.ts'
import { queuesPlace } from '../queue/queues-place.ts'
import type { ReadableQueue } from '../queue/readable-queue.ts'
import { MappedLog } from '../read/mapped-log.ts'
import { ReadFailures } from '../read/read-failures.ts'
import type { RecentUnitsParts } from '../read/recent-units.ts'
import { markClosed, markOpen, markUnbuilt } from './abort-marker.ts'
import { checkDataForms } from './data-forms.ts'
import { saveDurableMark } from './durable-mark.ts'
import { saveEndMark } from './end-mark.ts'
import { assertNoFileInTheWay } from './files-in-the-way.ts'
import { saveLogFolders } from './log-folders.ts'
import { claimStore, lockStore } from './log-ownership.ts'
import { resumeTruncation } from './log-truncation.ts'
import { checkMappings } from './mapping-check.ts'
import { assertLogIsThere } from './missing-log.ts'
import type { StoreConfig } from './store-options.ts'
import {
  planRecovery,
  type RecoveredStore,
  type RecoveryPlan,
  recoverStore,
} from './store-recovery.ts'
import { TopicNames } from './topic-names.ts'

/** The directory to open, with its settings. */
export interface MessageStorePlace {
  readonly files: FileSystem
  readonly directory: string
  readonly config: StoreConfig
  readonly logger: Logger
  /**
   * Topics that store batches whole, see {@link MessageStore.keepBatches}. @default the existing
   * ones
   */
  readonly batchTopics?: readonly string[] | undefined
  /** @default the system's */
  readonly clock?: Clock | undefined
  /** See `CommitLogConfig`. @default a broker's */
  readonly appenderBytes?: number | undefined
}

/** A locked directory with its recovery plan. Nothing in it has been changed yet. */
export interface PreparedStore {
  readonly layout: StoreLayout
  readonly lock: StoreLock
  readonly plan: RecoveryPlan
  readonly names: TopicNames
}

export interface MessageStoreParts extends MessageStorePlace {
  /** @default the result of {@link MessageStore.prepare} */
  readonly prepared?: PreparedStore
  /** Parts of the log that were scanned in the meantime. @default none */
  readonly scannedRuns?: ScannedRuns
  /** Receives the results of appends. */
  readonly listener: CommitLogListener
  /** Returns how far queues and index are built. */
  readonly reputOffset: () => number
}

interface StoreStop {
  /** Whether log, queues and index are on the disk. */
  readonly isClean: boolean
  /** The last record that queues and index have; -1 when unknown. */
  readonly lastRecordOffset: number
  /** Whether they have all records. @default true */
  readonly isBuilt?: boolean
}

export class MessageStore {
  /** The table that the store's reput has to write. */
  readonly builtCounts = new BuiltCounts()
  readonly files: FileSystem
  readonly topicNames: TopicNames
  readonly layout: StoreLayout
  readonly config: StoreConfig
  readonly log: CommitLog
  readonly tails: QueueTails
  /** For a `ResidentReader` of the local log. */
  readonly readerParts: RecentUnitsParts & { readonly source: MappedLog }
  readonly failures: ReadFailures
  /** Result of the recovery. */
  readonly recovered: RecoveredStore
  readonly #lock: StoreLock
  readonly #queues = new Map<string, (ConsumeQueue | undefined)[]>()
  /** The topics of which every queue has a tail. */
  readonly #listedTopics = new Set<string>()
  /** Topics that store batches whole, with their queues by id. */
  readonly #batchQueues = new Map<string, (BatchQueue | undefined)[]>()
  readonly #descriptors: DescriptorCache
  readonly #extended: ExtendedUnits | undefined

  /**
   * Locks a directory and plans its recovery. Creates the directory if it does not exist.
   * Afterwards, either open the store or release the lock.
   * @throws {StoreError} `STORE_LOCKED`, `STORE_LOG_MISSING`, `STORE_LOG_FOREIGN`,
   * `STORE_DIRECTORY_UNUSABLE`, `STORE_FORM_UNSUPPORTED`, `STORE_FILE_INVALID`, `STORE_IO_FAILED`
   */
  static prepare(place: MessageStorePlace): PreparedStore {
    const { directory } = place
    const layout = storeLayout(directory, place.config)
    const files = withReserve(place.files, layout.work, 'opening')
    let lock: StoreLocks | undefined
    try {
      checkDataForms(files, layout.root)
      assertNoFileInTheWay({ files, layout })
      // Create and change nothing before it is certain that the log is there, and is its own.
      lock = claimStore({ files, layout })
      assertLogIsThere({ files, layout })
      const { work, logFolders, consumeQueue, index } = layout
      for (const path of [work, ...logFolders, consumeQueue, index]) {
        makeDurableDirectory(files, path)
      }
      lockStore({ files, layout }, lock)
      const names = new TopicNames(files, layout)
      names.adopt(place.batchTopics ?? [])
      resumeTruncation({ files, layout, logger: place.logger })
      for (const topic of place.batchTopics ?? []) keepBatchesOf(files, layout, topic)
      return { layout, lock, names, plan: planRecovery({ ...place, layout }) }
    } catch (error) {
      lock?.release()
      throw openError(error, directory)
    }
  }

  /**
   * Recovers and opens a directory.
   * @throws {StoreError} like {@link prepare}; `STORE_DISK_FULL`, `STORE_LOG_CORRUPT`,
   * `STORE_MAPPING_INCOHERENT`, `STORE_MAPPING_FAILED`
   */
  static open(parts: MessageStoreParts): MessageStore {
    const prepared = parts.prepared ?? MessageStore.prepare(parts)
    try {
      return new MessageStore(parts, prepared)
    } catch (error) {
      prepared.lock.release()
      throw openError(error, parts.directory)
    }
  }

  private constructor(parts: MessageStoreParts, { layout, lock, plan, names }: PreparedStore) {
    const { files, config, logger, scannedRuns = new Map() } = parts
    this.layout = layout
    this.config = config
    this.failures = new ReadFailures(logger)
    this.files = files
    this.#lock = lock
    this.#descriptors = new DescriptorCache(files, {
      intent: 'read',
      countMax: openFilesMax('queue-readers'),
    })
    this.#extended = ExtendedUnits.find(files, layout.consumeQueue, this.#descriptors)
    const { work, newLogFolders } = layout
    for (const folder of new Set([
      work,
      ...newLogFolders.map((one) => workFolderFor(files, one, work)),
    ])) {
      // A store that has to open on a full disk has passed this at an earlier start.
      unlessFull(() => checkMappings(files, folder))
    }
    const opening = withReserve(files, work, 'opening')
    saveLogFolders(opening, layout)
    this.tails = new QueueTails((topic, queueId) => this.#findQueueEnd(topic, queueId))
    const place = { files: opening, layout, config, logger }
    this.recovered = recoverStore({ ...place, names }, plan, scannedRuns, this.tails)
    // The recovery may restore such a topic.
    for (const topic of listTopics(files, layout.batchConsumeQueue))
      this.#batchQueues.set(topic, [])
    if (canMap(files)) this.#mapNewest()
    unlessFull(() => this.#warnOfSlowPreparation(logger))
    const logConfig = { ...config, clock: parts.clock, appenderBytes: parts.appenderBytes }
    this.log = new CommitLog(files, this.recovered, logConfig, parts.listener)
    this.topicNames = names
    if (this.recovered.nextSegment !== undefined) this.log.offerSegment(this.recovered.nextSegment)
    this.readerParts = {
      log: this.log,
      source: new MappedLog(this.log),
      reputOffset: parts.reputOffset,
      delayLevels: new DelayLevels(config.delayLevels),
    }
    markOpen(opening, layout)
  }

  /** Maps the newest segment at once. Readers need it, and if that fails, the start should fail. */
  #mapNewest(): void {
    const { segment, nextSegment, segments } = this.recovered
    try {
      segment.map()
    } catch (error) {
      nextSegment?.close()
      segments.close()
      throw error
    }
  }

  #warnOfSlowPreparation(logger: Logger): void {
    const { path, fd } = this.recovered.segment
    if (this.files.allocate(fd, 0, DISK_BLOCK_BYTES, true)) return
    const effect = 'each new segment is filled with zeros, which takes longer'
    logger.warn(`the file system of ${path} cannot reserve blocks (fallocate): ${effect}`)
  }

  /** Physical offset of the last record in the log; -1 when unknown. */
  get lastRecordOffset(): number {
    const { writtenOffset, lastPhysicalOffset, lastRecordBytes } = this.log
    const isLast = lastRecordBytes > 0 && lastPhysicalOffset + lastRecordBytes === writtenOffset
    if (isLast) return lastPhysicalOffset
    return writtenOffset === this.recovered.endOffset ? this.recovered.lastRecordOffset : -1
  }

  /** The reader of a queue, even if the queue is empty. */
  queue(topic: string, queueId: number): ConsumeQueue {
    let queues = this.#queues.get(topic)
    if (queues === undefined) {
      queues = []
      this.#queues.set(topic, queues)
    }
    let queue = queues[queueId]
    if (queue === undefined) {
      const location = this.#queueLocation(topic, queueId)
      const tools = { descriptors: this.#descriptors, extended: this.#extended }
      queue = this.#watched(new ConsumeQueue(this.files, { topic, queueId, location, ...tools }))
      queues[queueId] = queue
    }
    return queue
  }

  /** The reader of a queue of either kind. */
  readableQueue(topic: string, queueId: number): ReadableQueue {
    const queues = this.#batchQueues.get(topic)
    if (queues === undefined) return this.queue(topic, queueId)
    const known = queues[queueId]
    if (known !== undefined) return known
    const location = this.#queueLocation(topic, queueId)
    const descriptors = this.#descriptors
    const queue = this.#watched(
      new BatchQueue(this.files, { topic, queueId, location, descriptors }),
    )
    queues[queueId] = queue
    return queue
  }

  /** Whether a topic stores batches whole, see {@link keepBatches}. */
  keepsBatches(topic: string): boolean {
    return this.#batchQueues.has(topic)
  }

  /**
   * Makes a topic store batches whole, durably. Call it before the topic's first message. The
   * topic's folder then shows this to all readers and builders of its queues.
   */
  keepBatches(topic: string): void {
    keepBatchesOf(this.files, this.layout, topic)
    if (!this.keepsBatches(topic)) this.#batchQueues.set(topic, [])
  }

  /** Loads the ends of all queues of a topic from their files. */
  loadTails(topic: string): void {
    for (const root of [this.layout.consumeQueue, this.layout.batchConsumeQueue]) {
      for (const queueId of listQueueIds(this.files, root, topic)) this.tails.tail(topic, queueId)
    }
  }

  /**
   * The ids of a topic's queues that have had messages, from `firstId` on. Only the first
   * call for a topic reads the disk: later queues begin with a tail.
   * @throws {StoreError} when that fails
   */
  usedQueueIds(topic: string, firstId: number): number[] {
    if (!this.#listedTopics.has(topic)) {
      try {
        this.loadTails(topic)
      } catch (error) {
        throw withStoreCode(error, 'read', `the queues of ${topic}`)
      }
      this.#listedTopics.add(topic)
    }
    return this.tails.usedIds(topic, firstId)
  }

  /** Closes the files of a topic whose queues were deleted. */
  forgetTopic(topic: string): void {
    this.#queues.delete(topic)
    this.#batchQueues.delete(topic)
    this.#listedTopics.delete(topic)
    const { consumeQueue, batchConsumeQueue } = this.layout
    for (const root of [consumeQueue, extendedRoot(consumeQueue), batchConsumeQueue]) {
      const prefix = join(root, topic, '/')
      this.#descriptors.closeWhere((path) => path.startsWith(prefix))
    }
  }

  /** Closes deleted queue files, so that the disk can reuse their blocks. */
  forgetFiles(paths: readonly string[]): void {
    const gone = new Set(paths)
    this.#descriptors.closeWhere((path) => gone.has(path))
  }

  /**
   * Opens a prepared segment under its final name.
   * @throws {StoreError} `STORE_IO_FAILED`, `STORE_DIRECTORY_UNUSABLE`
   */
  openSegment(startOffset: number): LogSegment {
    const path = findSegment(this.files, this.layout.logFolders, startOffset)
    const sizeBytes = this.log.segments.segmentBytes
    try {
      return new LogSegment(this.files, { startOffset, sizeBytes, path })
    } catch (error) {
      throw storeErrorOf(error, 'open', path)
    }
  }

  /**
   * Closes the directory. After a clean stop it writes the marks for the next start, Java's or
   * ours, and removes the unused next segment.
   * @throws {StoreError} when that fails. The directory is closed, and the next start recovers it.
   */
  close({ isClean, lastRecordOffset, isBuilt = true }: StoreStop): void {
    this.#descriptors.close()
    const unused = this.log.withdrawSegment()
    unused?.close()
    try {
      if (!isClean) return
      const unusedPath = unused?.path ?? this.#findLateSegment()
      if (unusedPath !== undefined) this.files.unlink(unusedPath)
      // Without the marks, the next start recovers as after a kill.
      unlessFull(() => this.#leaveMarks(lastRecordOffset, isBuilt))
    } catch (error) {
      throw withStoreCode(error, 'mark the clean stop of', this.layout.root)
    } finally {
      this.log.segments.close()
      this.#lock.release()
    }
  }

  /** A next segment that became ready while the store was closing, so the log never got it. */
  #findLateSegment(): string | undefined {
    const { last } = this.log.segments
    if (last === undefined) return undefined
    const path = findSegment(this.files, this.layout.logFolders, last.endOffset)
    return this.files.exists(path) ? path : undefined
  }

  #leaveMarks(lastRecordOffset: number, isBuilt: boolean): void {
    const { writtenOffset, segments } = this.log
    const { segmentBytes } = segments
    const files = withReserve(this.files, this.layout.work, 'progress')
    saveDurableMark(files, this.layout, { durableOffset: writtenOffset, segmentBytes })
    const endOffset = this.#endOfRecord(lastRecordOffset)
    if (endOffset !== undefined) {
      const queueCount = countQueues(this.files, this.layout)
      saveEndMark(files, this.layout, { lastRecordOffset, endOffset, queueCount })
    }
    if (isBuilt) markClosed(this.files, this.layout)
    else if (endOffset !== undefined) markUnbuilt(files, this.layout, writtenOffset)
  }

  /** Undefined for a record that is unknown or has expired. */
  #endOfRecord(offset: number): number | undefined {
    const segment = this.log.segments.find(offset)
    if (segment === undefined) return undefined
    const size = Buffer.alloc(I32_BYTES)
    const position = offset - segment.startOffset
    readFully(this.files, segment.fd, size, { start: 0, lengthBytes: size.length, position })
    return offset + size.readInt32BE(0)
  }

  #watched<Queue extends ReadableQueue>(queue: Queue): Queue {
    const countInFiles = (): number => findUnitEnd(this.files, queue.location)
    queue.builtCount = this.builtCounts.watch(queue, countInFiles)
    return queue
  }

  #findQueueEnd(topic: string, queueId: number): number {
    try {
      return findQueueEnd(this.files, this.#queueLocation(topic, queueId))
    } catch (error) {
      throw withStoreCode(error, 'read', `queue ${queueId} of ${topic}`)
    }
  }

  #queueLocation(topic: string, queueId: number): ConsumeQueueLocation {
    return locateQueue(this.files, queuesPlace(this), topic, queueId)
  }
}

function keepBatchesOf(files: FileSystem, layout: StoreLayout, topic: string): void {
  makeDurableDirectory(files, join(layout.batchConsumeQueue, topic))
}

function openError(error: unknown, directory: string): StoreError {
  return error instanceof StoreError ? error : storeErrorOf(error, 'open the store in', directory)
}

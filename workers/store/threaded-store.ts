/**
 * A store with its threads. Appends and reads run on the event loop; flush, reput and housekeeping
 * each have their own thread. `store.ts` declares the part that the broker's capabilities use.
 */

import { describeError, StoreError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearImmediate, setImmediate } from '../../engine/base/real-timers.ts'
import type { TimeHistogram } from '../../engine/base/time-histogram.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { listTopics } from '../../engine/file/folder-entries.ts'
import type { RecordSource } from '../../engine/format/record-encoder.ts'
import type { AppendOutcome } from '../../engine/log/append-outcome.ts'
import { BlockFiller } from '../../engine/log/block-filler.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { UrgencyListener, WriteTimer } from '../../engine/log/commit-log-listener.ts'
import { WRITE_BACK_BYTES } from '../../engine/log/log-flusher.ts'
import { messageCountOf, type QueueTail } from '../../engine/log/queue-tail.ts'
import type { QueueKey } from '../../engine/queue/built-counts.ts'
import { listConsumeQueues } from '../../engine/queue/consume-queue-store.ts'
import type { TimeBoundary } from '../../engine/queue/queue-time-search.ts'
import { queuesPlace } from '../../engine/queue/queues-place.ts'
import type { ReadableQueue } from '../../engine/queue/readable-queue.ts'
import type { GetRequest } from '../../engine/read/resident-reader.ts'
import { MessageStore } from '../../engine/store/message-store.ts'
import {
  changeStoreConfig,
  type StoreConfig,
  type StoreOptions,
} from '../../engine/store/store-options.ts'
import type { SavedTable } from '../../engine/stream/table-file.ts'
import { reportBuild } from '../jobs/build-report.ts'
import { startJobs } from '../jobs/late-threads.ts'
import { ReputListener } from '../jobs/reput-signals.ts'
import { SegmentAllocator } from '../jobs/segment-allocator.ts'
import type { StoreJobs } from '../jobs/store-threads.ts'
import { TopicDeletions } from '../jobs/topic-deletions.ts'
import type { FileRanges } from '../read/load-plan.ts'
import { loader, type OnLingering } from '../read/loader.ts'
import { QueryPool } from '../read/query-pool.ts'
import { offsetAtTime, storeTimeOf } from '../read/queue-times.ts'
import { type ReadResult, StoreReader } from '../read/store-reader.ts'
import { UnitPage } from '../read/unit-pages.ts'
import { type BackgroundScrub, startScrub } from '../recovery/background-scrub.ts'
import { Holds } from '../retention/holds.ts'
import { RetentionLoop } from '../retention/retention-loop.ts'
import { LightQueues } from '../streams/light-queues.ts'
import { hasStreams, StoreStreams } from '../streams/store-streams.ts'
import { LogProgress } from '../threads/log-progress.ts'
import type { Report } from '../threads/messages.ts'
import { orClose } from '../threads/or-close.ts'
import { SharedState } from '../threads/shared-state.ts'
import { type StoreListener, StoreListeners } from '../threads/store-listener.ts'
import type { ThreadedStoreOptions } from '../threads/threaded-store-options.ts'
import { openTier } from '../tier/open-tier.ts'
import type { StoreTier } from '../tier/store-tier.ts'
import { DiskStalls } from './disk-stalls.ts'
import { LiveCuts } from './live-cut.ts'
import { prepareStore, type StoreStart } from './prepare-store.ts'

export type { ReadResult } from '../read/store-reader.ts'
export type { StoreListener } from '../threads/store-listener.ts'
export type { ThreadedStoreOptions } from '../threads/threaded-store-options.ts'

const READ_ONLY = 'the store is read-only from now on'

export class ThreadedStore extends Lifecycle {
  /** Promises for written, flushed and built offsets. */
  readonly progress = new LogProgress(this)
  /** Deletes old segments, if the store expires any, and what queues and index have of them. */
  readonly retention: RetentionLoop
  /** Can limit what is built, and so what consumers get. */
  readonly building: ReputListener
  readonly deletions: TopicDeletions
  /** Everybody who may need a segment that is due for deletion. */
  readonly holds = new Holds()
  /** The one way to read. */
  readonly reads: StoreReader
  readonly cuts: LiveCuts
  /** Set while the store opens, if it has one. */
  tier: StoreTier | undefined
  /** Undefined while the store has never had any, see {@link useStreams}. */
  streams: StoreStreams | undefined
  /** See {@link openLightQueues}. */
  light: LightQueues | undefined
  /** Has the appended messages written in this tick. A broker does that in its own. */
  scheduleWrite = (): void => {
    this.#commitImmediate ??= setImmediate(() => this.#commitStaged())
  }
  #config: StoreConfig
  readonly #state = new SharedState()
  readonly #store: MessageStore
  readonly #threads: StoreJobs
  readonly #listeners = new StoreListeners(this.progress)
  readonly #logger: Logger
  readonly #queries: QueryPool
  readonly #scrub: BackgroundScrub
  readonly #stalls: DiskStalls
  readonly #filler: BlockFiller
  readonly #buildsAhead: boolean
  #flushWokenAt = 0
  /** Whether a thread has died, possibly while the store was being closed. */
  #hasFailed = false
  readonly #allocator: SegmentAllocator
  #commitImmediate: NodeJS.Immediate | undefined

  /**
   * Opens the store in a directory, and creates the directory when it is missing.
   * @param batchTopics topics that store batches as one record, see {@link keepBatches}
   * @param isOwnerReady no segment is deleted while it is false: the owner can add its holds only
   * to an open store
   * @throws {StoreError} see {@link MessageStore.open}; `STORE_OPTION_INVALID`,
   * `STORE_WORKER_FAILED`
   */
  static async open(
    directory: string,
    options: ThreadedStoreOptions = {},
    batchTopics: readonly string[] = [],
    hasReaders = false,
    isOwnerReady = (): boolean => true,
  ): Promise<ThreadedStore> {
    const start = await prepareStore(directory, options, batchTopics)
    const store = new ThreadedStore(start, hasReaders)
    store.holds.add('assembly', { holds: () => !isOwnerReady() })
    try {
      // Replaying the streams needs no thread, but a tier may know of deleted topics.
      if (start.table !== undefined && start.config.tier === '') store.useStreams(start.table)
      await store.#threads.ready()
    } catch (error) {
      await store.streams?.close(false)
      await store.#scrub.close()
      store.#store.close({ isClean: false, lastRecordOffset: -1 })
      throw error
    }
    store.markOpen()
    await orClose(store, () => store.#startParts(start.table))
    return store
  }

  async #startParts(table: SavedTable | undefined): Promise<void> {
    const { builtCounts, recovered } = this.#store
    await openTier(this, this.#listeners, builtCounts, this.#logger)
    // A failure is logged, and each use tries again.
    if (hasStreams(this.layout.work)) await this.useStreams(table).settled()
    reportBuild(this.#logger, this, recovered)
    this.#allocator.start(recovered.segment, this.#threads.awaitsWrite)
    this.retention.start()
    this.#threads.onOpened?.()
  }

  private constructor(start: StoreStart, hasReaders: boolean) {
    super()
    const { files, directory, config, logger } = start
    this.#config = config
    this.#logger = logger
    this.#stalls = new DiskStalls({ state: this.#state, config: () => this.#config, logger })
    const urgency: UrgencyListener & WriteTimer = {
      onSegmentMissing: () => this.#allocator.requestDeferred(),
      onSegmentUrgent: () => this.#allocator.hurry(),
      onRoomUrgent: () => this.#allocator.useReserve(),
      onWriteTimed: (durationMs) => this.#stalls.noteWrite(durationMs),
    }
    this.#store = MessageStore.open({
      ...start,
      listener: {
        onWritten: (offset, timestampMs, queues) => this.#onWritten(offset, timestampMs, queues),
        onRolledBack: (offset, error) => this.#onRolledBack(offset, error),
        onSegmentWanted: (startOffset) => this.#onRolled(startOffset),
        ...urgency,
        onFirstStaged: () => this.scheduleWrite(),
      },
      reputOffset: () => this.#state.reputOffset,
    })
    this.deletions = new TopicDeletions({
      store: this.#store,
      askReput: (message) => this.#threads.askReput(message),
      deletedOffsetOf: (topic) => this.reads.history?.deletedOffsetOf(topic) ?? 0,
      dropStreams: () => this.streams?.dropDeleted(),
      onDeleted: () => {
        this.#listeners.onQueuesDeleted()
        this.#listeners.onReput(this.#state.reputOffset)
      },
    })
    const { recovered, layout, failures } = this.#store
    const { endOffset, redoFromOffset, cutOffset, restartOffsets, wasAborted } = recovered
    const { segmentBytes } = this.log.segments
    this.building = new ReputListener(this.#state, endOffset)
    this.#flushWokenAt = endOffset
    this.#filler = new BlockFiller(files, endOffset)
    const writable = [recovered.segment, recovered.nextSegment].filter((one) => one !== undefined)
    this.#state.start(writable, recovered)
    this.#buildsAhead = start.buildsAhead
    this.#limitReads(start.isBuildingLimited)
    const warm = this.warm.bind(this)
    this.reads = new StoreReader(this.#store, this.#load.bind(this), logger, this.building)
    const { retryPolicy } = this.reads
    const queryParts = { files, layout, config, segmentBytes, warm, failures, retryPolicy }
    this.#queries = new QueryPool(queryParts)
    this.#scrub = startScrub(this, { files, layout, logger })
    const begin = { endOffset, redoFromOffset, cutOffset, restartOffsets, wasAborted }
    const counts = this.#store.builtCounts.buffer
    const setup = { directory, config, segmentBytes, hasReaders, counts, ...begin }
    this.#threads = startJobs(this.#state, setup, {
      threads: start.threads,
      onMessage: (message) => this.#onMessage(message),
      onDeath: (cause) => this.#refuse(cause),
    })
    this.#allocator = this.#createAllocator()
    this.retention = this.#createRetention()
    const workers = { threads: this.#threads, allocator: this.#allocator, scrub: this.#scrub }
    const [engine, state, listeners] = [this.#store, this.#state, this.#listeners]
    this.cuts = new LiveCuts(this, { engine, state, listeners, logger, ...workers })
  }

  #limitReads(awaitsReplicas: boolean): void {
    if (awaitsReplicas) this.building.limit(0)
    this.building.onLimit = () => this.#listeners.onLimitMoved()
    this.#applyFlushMode()
  }

  #applyFlushMode(): void {
    const isSync = this.#config.flush === 'sync'
    this.building.awaitsFlush = isSync && !this.#buildsAhead
    if (isSync && this.log.writtenOffset > this.flushedOffset)
      this.wantFlush(this.log.writtenOffset)
  }

  /** The settings as they are now. */
  get config(): StoreConfig {
    return this.#config
  }

  /**
   * Changes all given settings, or none, while the store is open.
   * @throws {StoreError} `STORE_OPTION_INVALID`, also for an option that only a start can set
   */
  configure(changes: StoreOptions): void {
    this.#config = changeStoreConfig(this.#config, changes)
    this.log.messageBytesMax = this.#config.messageBytesMax
    this.#threads.configure(this.#config)
    // The messages of a failed flush were rejected, and stay unreadable.
    if (this.isFlushing) this.#applyFlushMode()
    this.retention.checkSoon()
    this.#scrub.checkSoon()
    this.#listeners.onConfigured()
  }

  get log(): CommitLog {
    return this.#store.log
  }

  /** Physical offset of the last record in the log; -1 when unknown. */
  get lastRecordOffset(): number {
    return this.#store.lastRecordOffset
  }

  get topicNames(): MessageStore['topicNames'] {
    return this.#store.topicNames
  }

  get layout(): MessageStore['layout'] {
    return this.#store.layout
  }

  /** Look-ups by key, tag and time. */
  get queries(): QueryPool {
    return this.#queries
  }

  get flushedOffset(): number {
    return this.#state.flushedOffset
  }

  /** See `ReadFailures`. */
  get corruptAtMs(): number {
    return this.#store.failures.corruptAtMs
  }

  get flushTimes(): TimeHistogram {
    return this.#state.flushTimes
  }

  get reputOffset(): number {
    return this.#state.reputOffset
  }

  /** False once the thread that builds queues and index has failed: they get no further. */
  get isBuilding(): boolean {
    return this.#threads.isReputAlive
  }

  /** False once the flush thread has failed: nothing more is flushed. */
  get isFlushing(): boolean {
    return this.#threads.isFlushAlive
  }

  /** Why the store is unfit for a master: appends fail, or a flush is overdue. */
  get obstacle(): StoreError | undefined {
    return this.log.obstacle ?? this.#stalls.obstacle
  }

  /** See {@link DiskStalls.isOverdue}. */
  get isFlushOverdue(): boolean {
    return this.#stalls.isOverdue
  }

  unref(): void {
    this.#threads.unref()
  }

  /** The named streams. Their first use loads them, beginning with `table` if given. */
  useStreams(table?: SavedTable): StoreStreams {
    this.streams ??= new StoreStreams(this, this.#listeners, this.#threads, this.#logger, table)
    return this.streams
  }

  /** Makes the streams readable as light queues. @throws why they cannot be loaded */
  async openLightQueues(): Promise<LightQueues> {
    const light = new LightQueues(this)
    await light.streams.whenReady()
    this.light = this.reads.light = light
    return light
  }

  /** A light queue can be read like a topic, but has no {@link tail} and no files. */
  isLight(topic: string): boolean {
    return this.reads.isLight(topic)
  }

  /** @returns a function that ends it */
  listen(listener: StoreListener): () => void {
    return this.#listeners.add(listener)
  }

  /** The end of a queue. Get it once and reuse it until the topic is deleted. */
  tail(topic: string, queueId: number): QueueTail {
    return this.#store.tails.tail(topic, queueId)
  }

  /** The queues that were read or written since the start. */
  get tails(): readonly QueueTail[] {
    return this.#store.tails.all()
  }

  queue(topic: string, queueId: number): ReturnType<MessageStore['queue']> {
    return this.#store.queue(topic, queueId)
  }

  /** A queue of any kind; the topic decides which. */
  readableQueue(topic: string, queueId: number): ReadableQueue {
    return this.#store.readableQueue(topic, queueId)
  }

  /** Appends a message, to be written at the end of this tick. `log.last…` tells its offsets. */
  append(source: RecordSource, tail: QueueTail): AppendOutcome {
    return this.#store.log.append(source, tail)
  }

  /**
   * Copies messages of a queue, starting at an offset. It waits for the disk when necessary.
   * @throws {StoreError} `STORE_IO_FAILED`
   */
  read(topic: string, queueId: number, request: GetRequest): Promise<ReadResult> {
    return this.reads.copyQueue(topic, queueId, request)
  }

  /** Copies the record that starts at a physical offset, if one does. @throws as {@link read} */
  readRecord(physicalOffset: number): Promise<Buffer | undefined> {
    return this.reads.copyRecord(physicalOffset)
  }

  /** Offset of the oldest message that can be read. */
  minQueueOffset(topic: string, queueId: number): number {
    return this.reads.minOffsetSync(topic, queueId)
  }

  /** Queue offset of the next message. */
  maxQueueOffset(topic: string, queueId: number): number {
    if (this.isLight(topic)) return this.light!.maxOffset(topic)
    return this.tail(topic, queueId).nextQueueOffset
  }

  /** See {@link MessageStore.usedQueueIds}. */
  usedQueueIds(topic: string, firstId: number): number[] {
    return this.isLight(topic) ? [] : this.#store.usedQueueIds(topic, firstId)
  }

  storeTimeOf(queue: QueueKey, queueOffset: number): Promise<number | undefined> {
    return storeTimeOf(this, queue, queueOffset)
  }

  offsetAtTime(queue: QueueKey, timestampMs: number, boundary: TimeBoundary): Promise<number> {
    return offsetAtTime(this, queue, timestampMs, boundary)
  }

  unitPage(topic: string, queueId: number): UnitPage {
    return new UnitPage(this, () => this.queue(topic, queueId))
  }

  storedTopicsSync(): string[] {
    const roots = [this.layout.consumeQueue, this.layout.batchConsumeQueue]
    return [...new Set(roots.flatMap((root) => listTopics(this.#store.files, root)))]
  }

  /** The files of a queue that is in use may not be built yet. */
  storedQueuesSync(): QueueKey[] {
    return [...this.tails, ...listConsumeQueues(this.#store.files, queuesPlace(this))]
  }

  /**
   * Makes a new topic store each batch as one record. Resolves when that is saved and the queues of
   * an earlier topic with this name are gone.
   */
  async keepBatches(topic: string): Promise<void> {
    await this.deletions.whenDeleted(topic)
    this.#store.keepBatches(topic)
  }

  /** Whether a topic stores each batch as one record. */
  keepsBatches(topic: string): boolean {
    return this.#store.keepsBatches(topic)
  }

  /** Remembers the newest records of a queue for consumers that wait at its end, if possible. */
  follow(tail: QueueTail): void {
    // In a topic that stores batches as one record, only the built units tell which messages a
    // record contains.
    if (!this.keepsBatches(tail.topic)) tail.follow()
  }

  /** Like {@link follow}, for a queue of any kind. */
  followQueue(topic: string, queueId: number): QueueTail | undefined {
    if (this.isLight(topic)) return undefined
    const tail = this.tail(topic, queueId)
    this.follow(tail)
    return tail
  }

  /** Loads ranges from the disk into memory without blocking the event loop. */
  warm(ranges: readonly ColdRange[]): Promise<void> {
    return this.reads.loadFiles(ranges)
  }

  /**
   * Requests one {@link StoreListener.onReput} when the reput offset has moved beyond `seenOffset`.
   * @returns false when it already has, so there is no need to wait.
   */
  wantReput(seenOffset: number): boolean {
    this.#threads.need?.()
    return this.building.request(seenOffset)
  }

  /** Requests a {@link StoreListener.onFlushed} when the log is flushed up to `offset`. */
  wantFlush(offset: number): void {
    if (this.#state.flushWantedOffset >= offset) return
    this.#state.wantFlush(offset)
    this.#stalls.watch()
    loader.expectFlushes()
  }

  /**
   * From now on, the flush thread allocates the log's next pages of the page cache.
   * Writes then take less time, and all threads up to a tenth more: it is for spare cores.
   */
  preparePages(isOn: boolean): void {
    this.#state.preparePages(isOn)
  }

  /**
   * Deletes the queues of a topic; its records stay in the log until they expire. New messages for
   * the topic continue the old offsets until this resolves, and start at 0 afterwards.
   * @param untilOffset see {@link TopicDeletions.delete}. @default the end of the log
   * @throws {StoreError} why the store is read-only, or `STORE_CLOSED`: a restart may then bring
   * the queues back.
   */
  async deleteTopic(topic: string, untilOffset?: number): Promise<void> {
    this.#commitStaged()
    const offset = untilOffset ?? this.log.writtenOffset
    const deleted = this.progress.unlessPaused(() => this.deletions.delete(topic, offset))
    this.wantFlush(this.log.writtenOffset)
    await deleted
  }

  /** Deletes a queue, because a record that is copied next has the queue offset 0 again. */
  async restartQueue(tail: QueueTail): Promise<void> {
    await this.progress.whenBuilt(this.log.appendedOffset)
    await this.deletions.restart(tail)
  }

  protected override async drain(): Promise<void> {
    clearImmediate(this.#commitImmediate)
    this.#commitStaged()
    const isHealthy = this.log.refusal === undefined
    // Refuse appends from here on: they would be too late to be flushed and built.
    const closed = new StoreError('STORE_CLOSED', 'the store is closed')
    this.log.refuse(closed)
    if (isHealthy) {
      this.progress.onReadOnly(closed)
      this.building.limitForStop()
      await this.#threads.stop()
    }
    await this.#leave(closed, isHealthy && !this.#hasFailed)
  }

  /** Written messages stay, others are lost. The next start recovers as after a kill. */
  protected override async abort(reason: Error): Promise<void> {
    clearImmediate(this.#commitImmediate)
    const refusal = new StoreError('STORE_CLOSED', 'the store was destroyed', { cause: reason })
    this.log.refuse(refusal)
    this.#reportReadOnly(refusal)
    await this.#leave(refusal, false)
  }

  async #leave(reason: StoreError, isClean: boolean): Promise<void> {
    this.progress.end(reason)
    await this.#threads.terminate()
    this.#stalls.close()
    this.#allocator.stop()
    this.retention.close(reason)
    this.deletions.fail(reason)
    this.reads.close()
    const notUploaded = await this.tier?.close(isClean)
    await this.streams?.close(isClean)
    await Promise.all([this.#queries.close(), this.#scrub.close(), this.reads.settled()])
    const isBuilt = this.reputOffset >= this.log.writtenOffset
    const isLastKnown = isBuilt && this.lastRecordOffset >= 0
    const lastRecordOffset = isLastKnown ? this.lastRecordOffset : this.building.lastBuiltOffset
    this.#store.close({ isClean, lastRecordOffset, isBuilt })
    if (notUploaded !== undefined) throw notUploaded
  }

  async #load(files: readonly FileRanges[], onLingering?: OnLingering): Promise<boolean> {
    const { failures } = this.#store
    this.#scrub.giveWay()
    const isFlushSync = this.#config.flush === 'sync'
    try {
      const onThreadFailure = (failure: StoreError) => failures.report(failure)
      return await loader.load(files, { isFlushSync, onThreadFailure, onLingering })
    } catch (error) {
      throw failures.report(error)
    }
  }

  #commitStaged(): void {
    this.#commitImmediate = undefined
    this.log.commitStaged()
  }

  #onWritten(writtenOffset: number, timestampMs: number, queues: readonly QueueTail[]): void {
    const isSync = this.#config.flush === 'sync'
    if (isSync) this.#filler.onWritten(this.log.segments.last!, writtenOffset)
    this.#state.publishWritten(writtenOffset, timestampMs)
    if (isSync) {
      this.#state.addWritten(messageCountOf(queues))
      // Also if no sender waits: readers do.
      this.wantFlush(writtenOffset)
    }
    this.streams?.noteWritten(writtenOffset)
    this.#listeners.onWritten(writtenOffset, queues)
    this.building.onWritten(writtenOffset)
    this.#threads.onWritten?.(writtenOffset, queues)
    this.#allocator.onWritten(writtenOffset)
    if (!isSync && writtenOffset - this.#flushWokenAt >= WRITE_BACK_BYTES) {
      this.#flushWokenAt = writtenOffset
      this.#state.wake('FLUSH')
    }
  }

  #onRolledBack(fromOffset: number, error: StoreError): void {
    const isFinal = this.log.refusal !== undefined
    this.#logger.error(`${isFinal ? `${READ_ONLY}: ` : ''}${describeError(error)}`)
    this.streams?.noteRolledBack()
    this.#listeners.onRolledBack(fromOffset, error)
    if (this.log.refusal !== undefined) this.#reportReadOnly(error)
  }

  #onRolled(nextStartOffset: number): void {
    this.wantFlush(this.log.writtenOffset)
    this.#allocator.onRolled(nextStartOffset)
    this.retention.checkSoon()
    this.#scrub.checkSoon()
  }

  #onMessage(message: Report): void {
    switch (message.kind) {
      case 'flushed':
        return this.#onFlushed()
      case 'reput':
        return this.#onReput()
      case 'trimmed':
        return this.#store.forgetFiles(message.paths)
      case 'warning':
        return this.#logger.warn(message.message)
      case 'prepared':
        if (this.status === 'open') this.#allocator.onPrepared(message.startOffset)
        return
      case 'not-prepared':
        if (this.status === 'open') this.#allocator.onFailed(message.startOffset, message)
        return
      case 'paused':
        this.progress.notePause(message.reason)
        return this.retention.checkSoon()
      case 'disk-checked':
        if (this.status === 'open') this.#allocator.onDiskChecked(message.space, this.#config)
        return this.retention.receive(message)
      case 'segment-deleted':
      case 'segment-not-deleted':
        return this.retention.receive(message)
      case 'deletions-saved':
      case 'topic-deleted':
      case 'queue-deleted':
        return this.deletions.receive(message)
      case 'deletions-expired':
        return this.deletions.forget(message.deletions)
      default:
    }
  }

  #onFlushed(): void {
    if (this.status === 'open') this.#allocator.onFlushed()
    if (this.deletions.hasUnsaved) this.#state.wake('REPUT')
    this.#filler.onFlushed(this.#state.flushedOffset)
    this.building.onFlushed()
    this.#listeners.onFlushed(this.#state.flushedOffset)
  }

  #onReput(): void {
    this.building.onReported()
    this.#listeners.onReput(this.#state.reputOffset)
  }

  #createAllocator(): SegmentAllocator {
    return new SegmentAllocator({
      store: this.#store,
      state: this.#state,
      logger: this.#logger,
      askHousekeeping: (message) => this.#threads.askHousekeeping(message),
      explain: (shortage) => this.retention.explain(shortage),
      onTaken: () => this.#listeners.onReady(),
      onFailure: () => {
        this.retention.checkSoon()
        this.#listeners.onReady()
      },
    })
  }

  #createRetention(): RetentionLoop {
    return new RetentionLoop({
      store: this,
      logger: this.#logger,
      askHousekeeping: (message) => this.#threads.askHousekeeping(message),
      askReput: (message) => this.#threads.askReput(message),
      isNeeded: (segment) => this.#listeners.needsSegment(segment),
      onHeld: (segment) => {
        this.reads.leases.recall(segment)
        this.#listeners.onSegmentHeld(segment)
      },
      onRoomChange: () => {
        this.#allocator.retry()
        this.#listeners.onReady()
      },
    })
  }

  #refuse(cause: StoreError): void {
    this.#hasFailed = true
    this.#logger.error(`${READ_ONLY}: ${describeError(cause)}`)
    this.log.refuse(cause)
    this.building.onFlushed()
    if (!this.isFlushing) this.#stalls.close()
    this.#reportReadOnly(cause)
  }

  #reportReadOnly(cause: StoreError): void {
    this.deletions.fail(cause)
    this.retention.failTrims(cause)
    this.#listeners.onReadOnly(cause)
  }
}

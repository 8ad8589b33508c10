import { resolve } from 'node:path'
import { assert } from '../../engine/base/assert.ts'
import { BackgroundLifecycle } from '../../engine/base/background-lifecycle.ts'
import { StoreError } from '../../engine/base/errors.ts'
import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { isError } from '../../engine/base/realms.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import { backUpStore } from '../backup/backup.ts'
import { Positions } from '../retention/kept-positions.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { TierStatus } from '../tier/tier-status.ts'
import {
  checkCount,
  checkOptions,
  checkPath,
  checkQueue,
  checkSignal,
  invalid,
  listOf,
  type StreamName,
} from './arguments.ts'
import { Backpressure } from './backpressure.ts'
import { type CommitOptions, commit } from './commit.ts'
import { checkQuery, type QueryRange, queryByKey } from './key-query.ts'
import { type AppendResult, LogAppender } from './log-appender.ts'
import type { LogInput } from './log-message.ts'
import { type LogQueue, type QueueOptions, type Scanner, writableQueue } from './log-queue.ts'
import { type KeyedMessage, type LazyRecord, type LogRecord, withOwnBodies } from './log-record.ts'
import type { LogRange, QueueRange, StreamRange } from './log-source.ts'
import { type LogStream, StreamHandle, type StreamOptions, type StreamOwner } from './log-stream.ts'
import { checkNoOptions } from './misspelt-fields.ts'
import { type LogStoreOptions, markAsLibraryStore, openEngine } from './open-engine.ts'
import { PendingReads, readOrExplain } from './pending-reads.ts'
import { checkPositionName, loadPositions } from './positions.ts'
import { type LogRead, readPage } from './read-page.ts'
import { PagedScan, type Scan } from './scan.ts'
import { checkRangeTarget, planScan, type ScanOptions } from './scan-options.ts'
import { closedError, type Pages, scanAtOnce, scanPages } from './scan-pages.ts'
import { StoreSource } from './store-source.ts'
import {
  findHolders,
  type LogHolder,
  type RemovalParts,
  type TrimOptions,
  trim,
  withoutReleases,
} from './trim.ts'
import { type TruncateOptions, truncate } from './truncation.ts'
import { Truncations, TruncationWatch } from './truncation-watch.ts'
import { keepWaitingMessages } from './waiting-messages.ts'

/** Options of `backup`. */
export interface BackupOptions {
  /** Ends the backup with the signal's reason, and removes what it has copied. @default none */
  readonly signal?: AbortSignal | undefined
}

const READ_COUNT_DEFAULT = 32

/**
 * An append-only log with queues and a key index, in RocketMQ's formats and without any socket.
 * Only one process at a time can open a directory. An open store does not keep the process running,
 * and is closed when the process ends. Every call can throw `STORE_ARGUMENT_INVALID` and
 * `STORE_CLOSED`. Reads include everything that was appended before them. Except in `async` mode,
 * they wait for its flush, and so return nothing that a power loss could remove.
 */
export class LogStore extends BackgroundLifecycle {
  readonly #store: ThreadedStore
  readonly #appender: LogAppender
  readonly #source: StoreSource
  readonly #backpressure = new Backpressure()
  readonly #reads = new PendingReads()
  readonly #trims = new PendingReads()
  readonly #truncations = new Truncations()
  readonly #logger: LimitedLogger
  #positions!: Positions

  /** @internal */
  static async open(store: ThreadedStore, { logger }: LogStoreOptions): Promise<LogStore> {
    const opened = new LogStore(store, logger ?? silentLogger)
    try {
      keepWaitingMessages(store, logger ?? silentLogger)
      const saved = await loadPositions(opened.#source, store.layout, false)
      const put = opened.#appender.appendDespiteLimits.bind(opened.#appender)
      opened.#positions = new Positions(store, put, saved, logger ?? silentLogger)
    } catch (error) {
      await opened.close()
      throw withStoreCode(error, 'read the positions in', store.layout.root)
    }
    return opened
  }

  private constructor(store: ThreadedStore, logger: Logger) {
    super()
    this.#logger = new LimitedLogger(logger)
    this.#store = store
    this.#appender = new LogAppender(store, this.hold)
    this.#source = new StoreSource(store, this.#appender, this.hold)
    store.unref()
    this.markOpen()
  }

  /** The mode in which the store was opened, see the option of this name. */
  get fileAccess(): 'native' | 'portable' {
    return this.#store.config.fileAccess === 'native' ? 'native' : 'portable'
  }

  /** End of the last written record, as a physical offset. */
  get writtenOffset(): number {
    return this.#store.log.writtenOffset
  }

  /** Physical offset up to which the log is flushed to the disk. */
  get flushedOffset(): number {
    return this.#store.flushedOffset
  }

  /** The state of the tier; undefined without one. */
  get tier(): TierStatus | undefined {
    return this.#store.tier?.status
  }

  /**
   * Appends one message. Resolves when it is flushed, or in `async` mode when it is written. Calls
   * in one tick of the event loop share one write and one flush. Messages get their offsets in the
   * order of the calls.
   * @throws `STORE_MESSAGE_ILLEGAL`, `STORE_CONFLICT`, `STORE_FULL`, `STORE_SPACE_SHORT`,
   * `STORE_DISK_FULL`, or why the store is read-only
   */
  append(message: LogInput): Promise<AppendResult> {
    try {
      this.#assertOpen()
      // oxlint-disable-next-line prefer-rest-params -- the type allows no second argument
      checkNoOptions(arguments[1])
      return this.#appender.append(message)
    } catch (error) {
      assert(isError(error), 'only errors are thrown')
      return Promise.reject(error)
    }
  }

  /**
   * Appends messages in order, with one promise for all. It is not atomic: when a message is
   * rejected, or the process is killed, earlier ones may be stored.
   * @throws as `append`
   */
  async appendBatch(messages: Iterable<LogInput>): Promise<AppendResult[]> {
    this.#assertOpen()
    // oxlint-disable-next-line prefer-rest-params -- as above
    checkNoOptions(arguments[1])
    return this.#appender.appendBatch(listOf('messages', messages))
  }

  /**
   * Appends messages to any queues and streams, and stores positions: all or nothing, even after a
   * crash. The records must fit into one write, which is about `messageBytesMax` and at least
   * 4 MiB, and into one segment.
   * @throws `STORE_CONFLICT` when a queue or stream does not end where it should; as `append`
   */
  async commit(messages: Iterable<LogInput>, options: CommitOptions = {}): Promise<AppendResult[]> {
    this.#assertOpen()
    return commit(this.#parts, messages, options)
  }

  /** The value of a position from the last completed commit; undefined when it has none. */
  position(name: string): number | undefined {
    this.#assertOpen()
    return this.#positions.completedValue(checkPositionName(name))
  }

  /** All positions that have a value, by name. The map is a copy. */
  positions(): Map<string, number> {
    this.#assertOpen()
    return withoutReleases(this.#positions.completed)
  }

  /**
   * Iterates over a queue, a stream or the whole log. Unless it follows, it ends where the data
   * ended when its first record was requested.
   * @throws `STORE_OFFSET_GONE`, `STORE_OFFSET_AHEAD`, `STORE_RECORD_CORRUPT`, `STORE_IO_FAILED`;
   * `STORE_GENERATION_CHANGED` when its range is truncated meanwhile
   */
  scan(options: ScanOptions = {}): Scan<LogRecord> {
    return this.#scanner(options, withOwnBodies)
  }

  /**
   * The offsets of a queue, or with `{ topic, stream }` of a stream. Without a topic, the physical
   * offsets of the whole log.
   * @throws `STORE_NOT_READY` for a stream, while the streams are rebuilt from the log
   */
  range(topic?: string | StreamName, queueId?: number): LogRange {
    this.#assertOpen()
    const { queue, stream } = checkRangeTarget(topic, queueId)
    const source = this.#source
    return readOrExplain(() => (stream ? source.streams.range(stream) : source.range(queue)))
  }

  /** All queues that have had a message, by topic and queue id. */
  queues(): QueueRange[] {
    this.#assertOpen()
    return readOrExplain(() => this.#source.queues())
  }

  /** Iterates over the streams of a topic that have had a message, in no particular order. */
  streams(topic: string): Scan<StreamRange> {
    this.#assertOpen()
    checkQueue(topic)
    return new PagedScan(
      () => this.#source.listStreams(topic),
      (page: StreamRange[]) => page,
    )
  }

  /** One stream, with values instead of bodies. A handle is cheap, and needs no closing. */
  stream<T = unknown>(topic: string, name: string, options: StreamOptions<T> = {}): LogStream<T> {
    return new StreamHandle(topic, name, options, this.#streamOwner)
  }

  /** One queue, with values instead of bodies. */
  queue<T = unknown>(topic: string, options: QueueOptions<T> = {}): LogQueue<T> {
    const removal = { trim: this.trim.bind(this), truncate: this.truncate.bind(this) }
    return writableQueue(topic, options, { ...this.#streamOwner, ...removal })
  }

  /**
   * Resolves when all earlier `write` calls of typed queues are done, as an `append` would.
   * @throws why one of them has failed
   */
  drained(): Promise<void> {
    return this.#backpressure.drained()
  }

  /**
   * Reads `countMax` messages of a queue from an offset on, or fewer at its end.
   * @throws `STORE_RECORD_CORRUPT`, `STORE_IO_FAILED`
   */
  async read(
    topic: string,
    queueId: number,
    offset: number,
    countMax: number = READ_COUNT_DEFAULT,
  ): Promise<LogRead> {
    this.#assertOpen()
    if (!Number.isSafeInteger(offset)) throw invalid('offset', offset, 'a whole number')
    const wanted = { offset, countMax: checkCount('countMax', countMax), durable: this.#isSync }
    return this.#reads.run(() => readPage(this.#source, checkQueue(topic, queueId), wanted))
  }

  /**
   * Follows a queue from an offset until the store closes. Unlike `scan`, it skips deleted messages
   * and decodes all fields at once.
   * @throws `STORE_OFFSET_AHEAD`; why the store is read-only, after all existing messages
   */
  messages(topic: string, queueId: number, fromOffset = 0): AsyncGenerator<KeyedMessage> {
    const [source, isSync] = [this.#source, this.#isSync]
    async function* open(stop: AbortSignal): Pages {
      if (!Number.isSafeInteger(fromOffset)) throw invalid('offset', fromOffset, 'a whole number')
      const options = { ...checkQueue(topic, queueId), from: Math.max(0, fromOffset), follow: true }
      yield* scanPages(source, { ...planScan(options, isSync), skipsGone: true }, stop)
    }
    const range = { from: fromOffset, to: undefined, reverse: false, signal: undefined }
    const watch = new TruncationWatch(this.#truncations, { queue: { topic, queueId }, ...range })
    return new PagedScan(open, (page) => page.map((record) => record.toMessage()), watch)
  }

  /**
   * Finds the messages of a topic that have a key, oldest first.
   * @throws `STORE_OPTION_INVALID` with `index: false`; `STORE_IO_FAILED`; `STORE_DISK_FULL` while
   * the index cannot be built
   */
  query(topic: string, key: string, range: QueryRange = {}): Promise<KeyedMessage[]> {
    const find = async (): Promise<KeyedMessage[]> => {
      const query = checkQuery(topic, key, range)
      const { maxOffset } = await this.#source.readable({ queue: undefined, durable: this.#isSync })
      await this.#store.progress.whenBuiltSoon(maxOffset)
      return queryByKey(this.#store, query, maxOffset)
    }
    return this.#reads.run(() => this.hold.during(find))
  }

  /**
   * Deletes old segments, but never the current one. Without a topic: those that end at or before
   * a physical offset. With a topic it releases the queue's messages before a queue offset, and
   * deletes the segments before the first message of any queue that is not released. Resolves with
   * the offset at which the log or the queue starts then. If another queue keeps released segments,
   * `holders` names it, and so does a warning to the store's `logger`.
   * @throws `STORE_OFFSET_AHEAD` beyond the end of the queue; `STORE_SEGMENT_NEEDED` at a segment
   * in which a broker's message may still wait
   */
  trim(options: TrimOptions): Promise<number> {
    return this.hold.during(async () => {
      this.#assertOpen()
      return this.#trims.run(() => trim(this.#parts, options))
    })
  }

  /**
   * The queues with messages that no `trim` has released, oldest first. The first one keeps the
   * trims of all other queues from deleting its segment and the later ones.
   * @throws `STORE_IO_FAILED`; `STORE_DISK_FULL` while the queues cannot be built
   */
  holders(): Promise<LogHolder[]> {
    return this.#reads.run(() => this.hold.during(() => findHolders(this.#parts)))
  }

  /**
   * Removes the end of a queue or of the whole log, atomically and durably. The queue's next
   * message gets the offset `from`. Positions keep their values. Later calls wait for it.
   * @throws `STORE_TRUNCATION_REJECTED`, `STORE_OFFSET_AHEAD`, `STORE_OFFSET_GONE`; or why the disk
   * fails, which destroys the store if files were changed
   */
  truncate(options: TruncateOptions): Promise<void> {
    return this.hold.during(async () => {
      this.#assertOpen()
      const earlier = Promise.all([this.#reads.settled(), this.#trims.settled()])
      const parts = { ...this.#parts, truncations: this.#truncations }
      await truncate(parts, options, earlier).catch(async (error: Error) => {
        if (this.#store.cuts.isHalfCut) await this.destroy(error)
        throw error
      })
    })
  }

  /**
   * Copies the store into a new folder while it is in use. The copy has every append before the
   * call, and only whole commits. With a tier it has only the local segments, and opens without
   * the tier once its `agena/tier.json` is deleted.
   * @throws `STORE_DIRECTORY_UNUSABLE` when the folder is not empty, `STORE_DISK_FULL`,
   * `STORE_GENERATION_CHANGED` after a truncation meanwhile
   */
  backup(target: string, options: BackupOptions = {}): Promise<void> {
    return this.hold.during(async () => {
      this.#assertOpen()
      const path = resolve(checkPath('target', target))
      const given = checkSignal(checkOptions(options, ['signal']).signal)
      const { layout, log } = this.#store
      await this.#flushAppended()
      const signal = AbortSignal.any([this.#truncations.signal, ...(given ? [given] : [])])
      const endHold = this.#store.holds.add('backup')
      const writer = { endOffset: () => log.writtenOffset, onSegmentsOpened: endHold }
      await backUpStore(layout, path, { signal, writer }).finally(endHold)
    })
  }

  /**
   * Resolves when everything that was appended before the call is flushed.
   * @throws as `drained`; why the store is read-only
   */
  flush(): Promise<void> {
    return this.hold.during(async () => {
      await Promise.all([this.#flushAppended(), this.#backpressure.drained()])
    })
  }

  /**
   * Resolves when everything that was appended before the call is in the tier, and so survives the
   * loss of the disk.
   * @throws `STORE_OPTION_INVALID` without a tier; `STORE_TIER_UNAVAILABLE`, `STORE_TIER_FENCED`
   */
  upload(): Promise<void> {
    return this.hold.during(async () => {
      this.#assertOpen()
      const tier = this.#store.tier
      if (tier === undefined) throw new StoreError('STORE_OPTION_INVALID', 'the store has no tier')
      await this.#flushAppended()
      await tier.upload()
    })
  }

  protected override async drain(): Promise<void> {
    await this.#reads.finish()
    this.#source.close()
    if (this.#appender.isBlocked) await this.#appender.whenAppended()
    try {
      await this.#store.close()
    } finally {
      await this.#backpressure.drained()
    }
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#source.close()
    this.#appender.abort(
      new StoreError('STORE_CLOSED', 'the store was destroyed', { cause: reason }),
    )
    await this.#store.destroy(reason)
  }

  readonly #scanner: Scanner = <T>(options: ScanOptions, convert: (page: LazyRecord[]) => T[]) => {
    this.#assertOpen()
    const plan = planScan(options, this.#isSync)
    const source = this.#source
    const atOnce =
      plan.stream && (() => (source.isOpen ? scanAtOnce(source.streams, plan) : undefined))
    const watch = new TruncationWatch(this.#truncations, plan)
    return new PagedScan((stop) => scanPages(source, plan, stop), convert, watch, atOnce)
  }

  readonly #streamOwner: StreamOwner = {
    scanner: this.#scanner,
    range: (name, queueId) => this.range(name, queueId),
    append: (message) => this.append(message),
    drained: () => this.drained(),
    write: (message) => {
      this.#assertOpen()
      this.#appender.write(message, this.#backpressure)
      return this.#backpressure.hasRoom
    },
  }

  get #isSync(): boolean {
    return this.#store.config.flush === 'sync'
  }

  get #parts(): RemovalParts {
    const [store, appender, source] = [this.#store, this.#appender, this.#source]
    return { store, appender, source, positions: this.#positions, logger: this.#logger }
  }

  async #flushAppended(): Promise<void> {
    if (this.#appender.isBlocked) await this.#appender.whenAppended()
    await this.#store.progress.whenFlushed(this.#store.log.appendedOffset)
  }

  #assertOpen(): void {
    if (this.status !== 'open') throw closedError()
  }
}

/**
 * Opens the store in a directory, and creates the directory when it is missing.
 * @throws `STORE_LOCKED`, `STORE_OPTION_INVALID`, `STORE_DIRECTORY_UNUSABLE`, `STORE_DISK_FULL`,
 * `STORE_FILE_INVALID`, `STORE_LOG_CORRUPT`, `STORE_MAPPING_INCOHERENT`, `STORE_MAPPING_FAILED`,
 * `STORE_IO_FAILED`
 */
export async function openStore(
  directory: string,
  options: LogStoreOptions = {},
): Promise<LogStore> {
  return openStoreOf('library', directory, options)
}

/** @param owner a broker's store does not get the library's sizes and retention rule */
export async function openStoreOf(
  owner: 'library' | 'broker',
  directory: string,
  options: LogStoreOptions,
): Promise<LogStore> {
  let opened: LogStore | undefined
  const store = await openEngine(directory, options, () => opened !== undefined)
  if (owner === 'library') await markAsLibraryStore(store)
  opened = await LogStore.open(store, options)
  return opened
}

/**
 * The named streams of a threaded store, see engine/stream/README.md. They live on the event loop,
 * and do their long work in slices. A store loads them at its start if it has ever had any, and
 * otherwise at their first use.
 */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { nextTurn, performance } from '../../engine/base/real-timers.ts'
import { SerialTasks } from '../../engine/base/serial-tasks.ts'
import { MIB } from '../../engine/base/units.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import { loadIdentity } from '../../engine/store/store-identity.ts'
import { LiveStreams } from '../../engine/stream/live-streams.ts'
import { streamEndsPath } from '../../engine/stream/stream-ends.ts'
import { streamsFolder } from '../../engine/stream/stream-index.ts'
import { StreamKeeper } from '../../engine/stream/stream-keeper.ts'
import { tablePath } from '../../engine/stream/stream-recovery.ts'
import type { Steps } from '../../engine/stream/stream-steps.ts'
import { loadTable, type SavedTable } from '../../engine/stream/table-file.ts'
import { CorruptStreamFile } from '../../engine/stream/unit-files.ts'
import { unlessExpired } from '../read/memory-look-up.ts'
import { isTransient } from '../read/read-retry-policy.ts'
import { type NowOrLater, type StoreReader } from '../read/store-reader.ts'
import type { ToReput } from '../threads/messages.ts'
import type { StoreListener } from '../threads/store-listener.ts'
import { PageRead, PageSource, type StreamPage } from './stream-pages.ts'
import { runSteps, type StepDriver } from './stream-steps.ts'

export type { StreamPage } from './stream-pages.ts'

/** The pause after a failure to save the table. */
const SAVE_AGAIN_MS = 5_000
/** Events are small, so the usual checkpoint for each GiB would leave millions to a recovery. */
const CHECKPOINT_BYTES = 256 * MIB
/** The time of a recovery grows with the number of messages. */
const CHECKPOINT_EVENTS = 100_000
/** A checkpoint syncs each written queue, so with many queues a library writes it less often. */
const CHECKPOINT_EVENTS_PER_QUEUE = 1_000

/** The parts of a threaded store that its streams use. */
interface Store {
  readonly log: CommitLog
  readonly reads: StoreReader
  readonly tails: readonly unknown[]
  readonly layout: { readonly work: string; readonly logFolders: readonly string[] }
  readonly progress: { whenFlushed(offset: number): Promise<void> }
  wantFlush(offset: number): void
  readonly deletions: { untilOffsetOf(topic: string): number }
}

interface Threads {
  askReput(message: ToReput): void
}

/** Whether a store has ever had streams. */
export function hasStreams(work: string): boolean {
  return [streamEndsPath(work), streamsFolder(work)].some((path) => nodeFileSystem().exists(path))
}

/** Loads the saved table before its store is open. After a failure, the streams try and report. */
export async function loadTableEarly(work: string): Promise<SavedTable | undefined> {
  const files = nodeFileSystem()
  const driver = { files, flushLog: () => Promise.resolve(), assertOpen: () => undefined }
  const [loaded] = await Promise.allSettled([runSteps(loadTable(files, tablePath(work)), driver)])
  return loaded.status === 'fulfilled' ? loaded.value : undefined
}

export class StoreStreams extends LiveStreams {
  /** Why the streams are not ready, after an attempt has failed. */
  failure: StoreError | undefined
  /** Called when the streams are ready again, and may have other ends than before. */
  onReset: (() => void) | undefined
  readonly #store: Store
  readonly #listener: Required<StoreListener>
  readonly #threads: Threads
  readonly #keeper: StreamKeeper
  readonly #tasks = new SerialTasks()
  readonly #driver: StepDriver
  readonly #pages: PageSource
  #preparing: Promise<void> | undefined
  #saveAfterMs = 0
  #checkpointOffset: number
  #checkpointUnit = 0
  #checkpointEvents = CHECKPOINT_EVENTS
  /** Grows whenever the records that a read has found may be gone. */
  #version = 0
  #isClosed = false

  constructor(
    store: Store,
    listener: Required<StoreListener>,
    threads: Threads,
    logger: Logger,
    table?: SavedTable,
  ) {
    const files = nodeFileSystem()
    const { log, layout } = store
    const place = {
      files,
      work: layout.work,
      log: { directory: layout.logFolders, segmentBytes: log.segments.segmentBytes },
      logger,
      identity: () => loadIdentity(files, layout.work),
      deletedOffsetOf: (topic: string) => store.deletions.untilOffsetOf(topic),
    }
    super(place, log)
    this.#keeper = new StreamKeeper(this, table)
    this.#store = store
    this.#listener = listener
    this.#threads = threads
    this.#checkpointOffset = log.writtenOffset
    this.#pages = new PageSource(files, log)
    const flushLog = (offset: number) => store.progress.whenFlushed(offset)
    this.#driver = { files, flushLog, assertOpen: () => this.#assertOpen() }
    this.#prepareSoon()
  }

  /** @throws {StoreError} why the streams cannot be loaded or rebuilt */
  whenReady(): Promise<void> {
    if (this.isReady) return Promise.resolve()
    this.#preparing ??= this.#prepare()
    return this.#preparing
  }

  /** Resolves when the streams are ready, or have failed. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.whenReady()])
  }

  /**
   * The first events of a range that exist, or with `reverse` the last ones.
   * @throws {StoreError} `STORE_RECORD_CORRUPT`; as {@link whenReady}, and as any read that waits
   */
  read(id: number, from: number, to: number, reverse = false): NowOrLater<StreamPage> {
    const later = (read?: PageRead) => this.#readLater({ id, from, to, reverse }, read)
    if (!this.isReady) return later()
    try {
      const read = this.#beginRead(id, from, to, reverse)
      return this.#advance(read) ?? later(read)
    } catch (error) {
      // A read that waits meets it again, and reports it.
      if (error instanceof CorruptStreamFile || isTransient(error)) return later()
      throw error
    }
  }

  /** Like {@link read}, but undefined when that would wait. */
  readInMemory(id: number, from: number, to: number, reverse = false): StreamPage | undefined {
    try {
      return this.isReady ? this.#advance(this.#beginRead(id, from, to, reverse)) : undefined
    } catch (error) {
      if (error instanceof CorruptStreamFile || isTransient(error)) return undefined
      throw error
    }
  }

  override noteWritten(writtenOffset: number): void {
    super.noteWritten(writtenOffset)
    this.#reserveSpace()
    this.#saveIfDue()
    this.#checkpointIfDue(writtenOffset)
  }

  override noteRolledBack(): void {
    const { isReady } = this
    super.noteRolledBack()
    if (this.isReady !== isReady) this.#prepareSoon()
  }

  /** Drops the events before a physical offset. Await it before their segment leaves the log. */
  async trim(offset: number): Promise<void> {
    await this.#run(this.#keeper.trim(offset))
    this.#version += 1
    this.#pages.close()
    this.#saveIfDue()
  }

  /** A segment was deleted, so what the disk was too full for may fit now. */
  noteRoom(): void {
    this.#keeper.reserve.forget()
    this.#reserveSpace()
    if (this.#saveAfterMs !== Number.POSITIVE_INFINITY) this.#saveAfterMs = 0
    this.#saveIfDue()
  }

  /** Await it before a {@link cut}: a save in progress waits for the flush of the old end. */
  async whenIdle(): Promise<void> {
    await this.settled()
    await this.#tasks.settled()
  }

  /** The log, in a new generation, now ends at this physical offset. */
  cut(offset: number): Promise<void> {
    this.#version += 1
    this.#pages.close()
    this.#keeper.cut(offset)
    return this.settled()
  }

  /** Call it after a topic was deleted. */
  async dropDeleted(): Promise<void> {
    if (this.isReady && !this.hasDeletedTopic) return
    this.#invalidate()
    await this.settled()
  }

  /** @param isClean whether the log is flushed. Then the table is saved, for a fast start. */
  async close(isClean: boolean): Promise<void> {
    if (isClean && this.isReady) await this.#save(true)
    this.#isClosed = true
    await this.#tasks.settled()
    this.pause()
    this.units.files.close()
    this.#pages.close()
  }

  #beginRead(id: number, from: number, to: number, reverse: boolean): PageRead {
    this.nextOffset(id)
    if (this.isStaged(id)) this.log.commitStaged()
    return new PageRead(this.#pages, this.walk(id, from, to, reverse), reverse)
  }

  #advance(read: PageRead): StreamPage | undefined {
    // A fraction would be boxed for each record.
    const nowMs = Math.ceil(performance.now())
    this.units.files.nowMs = this.#pages.isBusy(nowMs) ? nowMs : 0
    try {
      return read.advance(nowMs)
    } finally {
      this.units.files.nowMs = 0
    }
  }

  #readLater(
    { id, from, to, reverse }: { id: number; from: number; to: number; reverse: boolean },
    begun: PageRead | undefined,
  ): Promise<StreamPage> {
    let read = begun
    let version = this.#version
    let isRebuilt = false
    return this.#store.reads.retryPolicy.repeat(async () => {
      for (;;) {
        if (read !== undefined && read.cold.length > 0 && version === this.#version) {
          await this.#store.reads.loadFiles(read.cold).catch(unlessExpired)
          read.cold.length = 0
        } else await (this.isReady ? nextTurn() : this.whenReady())
        this.#assertOpen()
        if (!this.isReady) continue
        if (version !== this.#version) read = undefined
        version = this.#version
        try {
          read ??= this.#beginRead(id, from, to, reverse)
          const page = this.#advance(read)
          if (page !== undefined) return page
        } catch (error) {
          if (!(error instanceof CorruptStreamFile) || isRebuilt) throw error
          isRebuilt = true
          this.rebuild(error)
        }
      }
    })
  }

  /** Replaces the derived files, of which one is corrupt. */
  rebuild({ message }: CorruptStreamFile): void {
    this.place.logger.warn(`${message}: the streams are rebuilt from the log`)
    this.#invalidate()
    this.#prepareSoon()
  }

  #invalidate(): void {
    this.#version += 1
    this.#keeper.invalidate()
  }

  #prepareSoon(): void {
    void this.settled()
  }

  async #prepare(): Promise<void> {
    this.failure = undefined
    try {
      while (!this.isReady) await this.#run(this.#keeper.prepare())
    } catch (error) {
      this.failure = error as StoreError
      if (!this.#isClosed) this.place.logger.error(describeError(error))
      throw error
    } finally {
      this.#preparing = undefined
      this.#listener.onReady()
    }
    this.#checkpointUnit = this.units.end
    this.onReset?.()
    this.#reserveSpace()
    this.#saveIfDue()
  }

  #reserveSpace(): void {
    try {
      this.#keeper.reserve.fit(this.table)
    } catch (error) {
      this.place.logger.warn(
        `no space is reserved for the ends of streams: ${describeError(error)}`,
      )
    }
  }

  #checkpointIfDue(writtenOffset: number): void {
    const { isReady, units } = this
    const eventCount = isReady ? units.end - this.#checkpointUnit : 0
    const logBytes = writtenOffset - this.#checkpointOffset
    if (eventCount >= this.#checkpointEvents) {
      const queueCount = this.table.hasColumns ? 0 : this.#store.tails.length
      this.#checkpointEvents = Math.max(CHECKPOINT_EVENTS, queueCount * CHECKPOINT_EVENTS_PER_QUEUE)
    }
    if (logBytes < CHECKPOINT_BYTES && eventCount < this.#checkpointEvents) return
    this.#checkpointOffset = writtenOffset
    this.#checkpointUnit = units.end
    // The checkpoint covers only the flushed log.
    this.#store.wantFlush(writtenOffset)
    this.#threads.askReput({ kind: 'sync' })
  }

  #saveIfDue(): void {
    if (!this.#keeper.isSaveDue || performance.now() < this.#saveAfterMs) return
    this.#saveAfterMs = Number.POSITIVE_INFINITY
    void this.#save()
  }

  /** Without a newer table, a start only replays more of the log. */
  async #save(isLast = false): Promise<void> {
    try {
      await this.#run(this.#keeper.save(isLast))
      this.#saveAfterMs = 0
    } catch (error) {
      this.#saveAfterMs = performance.now() + SAVE_AGAIN_MS
      if (error instanceof CorruptStreamFile) this.rebuild(error)
      else if ((error as StoreError).code !== 'STORE_CLOSED') {
        this.place.logger.warn(`the table of streams is not saved: ${describeError(error)}`)
      }
    }
  }

  /** @throws {StoreError} */
  #run<Result>(steps: Steps<Result>): Promise<Result> {
    return this.#tasks.run(async () => {
      const { units } = this
      try {
        return await runSteps(steps, this.#driver)
      } catch (error) {
        if (error instanceof StoreError) throw error
        throw storeErrorOf(error, 'keep the streams in', this.place.work)
      } finally {
        // A trim may have rebuilt the streams, while calls began to wait for that.
        if (units !== this.units) this.#version += 1
        if (this.#preparing === undefined && units !== this.units) this.#listener.onReady()
      }
    })
  }

  #assertOpen(): void {
    if (this.#isClosed) throw new StoreError('STORE_CLOSED', 'the store is closed')
  }
}

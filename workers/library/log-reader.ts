import { resolve } from 'node:path'
import { StoreError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { sleep } from '../../engine/base/real-timers.ts'
import { requestFileAccess } from '../../engine/file/file-access.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { type StoreLayout, storeLayout } from '../../engine/file/store-layout.ts'
import { storeErrorOf } from '../../engine/file/system-failure.ts'
import { findStore } from '../../engine/store/found-store.ts'
import { isTruncating, unfinishedTruncation } from '../../engine/store/log-truncation.ts'
import type { StoreOptions } from '../../engine/store/store-options.ts'
import { checkOptions, checkPath, checkQueue, type StreamName } from './arguments.ts'
import {
  type HandleOwner,
  type QueueOptions,
  type ReadableLogQueue,
  readableQueue,
  type Scanner,
} from './log-queue.ts'
import { type LazyRecord, type LogRecord, withOwnBodies } from './log-record.ts'
import type { LogRange, QueueRange, StreamRange } from './log-source.ts'
import { type ReadableLogStream, ReadableStreamHandle, type StreamOptions } from './log-stream.ts'
import { PendingReads } from './pending-reads.ts'
import { checkPositionName, loadPositions } from './positions.ts'
import { ReaderSource } from './reader-source.ts'
import { PagedScan, type Scan } from './scan.ts'
import { checkRangeTarget, planScan, type ScanOptions, type ScanPlan } from './scan-options.ts'
import { closedError, type Pages, scanPages } from './scan-pages.ts'
import { withoutReleases } from './trim.ts'

const TRUNCATION_POLL_MS = 10
const TRUNCATION_POLLS_MAX = 300

/**
 * Reads a store that another process or thread may be writing. It takes no lock, starts no thread
 * and changes no file. It sees flushed records, unless a scan says otherwise.
 */
export class LogReader extends Lifecycle {
  readonly #layout: StoreLayout
  readonly #source: ReaderSource
  readonly #reads = new PendingReads()

  constructor(directory: string) {
    super()
    const files = nodeFileSystem()
    this.#layout = findStore(files, directory)
    this.#source = new ReaderSource(files, this.#layout)
    this.markOpen()
  }

  /** Like the store's `scan`. One that follows keeps the process running, and outlives writers. */
  scan(options: ScanOptions = {}): Scan<LogRecord> {
    return this.#scanner(options, withOwnBodies)
  }

  /** Like the store's `queue`, for reading. */
  queue<T = unknown>(topic: string, options: QueueOptions<T> = {}): ReadableLogQueue<T> {
    return readableQueue(topic, options, this.#handleOwner)
  }

  /** Like the store's `range`. */
  async range(topic?: string | StreamName, queueId?: number): Promise<LogRange> {
    const target = checkRangeTarget(topic, queueId)
    return this.#reads.run(() => this.#source.readable({ ...target, durable: true }))
  }

  /** Like the store's `stream`, for reading. The first read loads the names of all streams. */
  stream<T = unknown>(
    topic: string,
    name: string,
    options: StreamOptions<T> = {},
  ): ReadableLogStream<T> {
    return new ReadableStreamHandle(topic, name, options, this.#handleOwner)
  }

  /** Like the store's `streams`. */
  streams(topic: string): Scan<StreamRange> {
    if (this.status !== 'open') throw closedError()
    checkQueue(topic)
    return new PagedScan(
      () => this.#source.listStreams(topic),
      (page: StreamRange[]) => page,
    )
  }

  /** Like the store's `queues`. */
  queues(): Promise<QueueRange[]> {
    return this.#reads.run(() => this.#source.queues())
  }

  /** Like the store's `position`. */
  async position(name: string): Promise<number | undefined> {
    checkPositionName(name)
    return (await this.#loadPositions()).get(name)
  }

  /** Like the store's `positions`. */
  async positions(): Promise<Map<string, number>> {
    return withoutReleases(await this.#loadPositions())
  }

  async #loadPositions(): Promise<ReadonlyMap<string, number>> {
    const { values } = await this.#reads.run(() => loadPositions(this.#source, this.#layout, true))
    this.#source.assertUnchanged()
    return values
  }

  protected override async drain(): Promise<void> {
    await this.#reads.finish()
    this.#source.close()
  }

  readonly #scanner: Scanner = <T>(options: ScanOptions, convert: (page: LazyRecord[]) => T[]) => {
    if (this.status !== 'open') throw closedError()
    const plan = planScan(options, true)
    return new PagedScan((stop) => this.#pages(plan, stop), convert, plan.signal)
  }

  readonly #handleOwner: HandleOwner<Promise<LogRange>> = {
    scanner: this.#scanner,
    range: (name, queueId) => this.range(name, queueId),
  }

  /** After a truncation, a page may continue the old records with new ones. */
  async *#pages(plan: ScanPlan, stop: AbortSignal): Pages {
    for await (const page of scanPages(this.#source, plan, stop)) {
      this.#source.assertUnchanged()
      yield page
    }
  }
}

/**
 * Opens a reader of the store in a directory.
 * @throws `STORE_DIRECTORY_UNUSABLE` when there is no store, `STORE_FORM_UNSUPPORTED` when only
 * RocketMQ has written it, `STORE_GENERATION_CHANGED` until a killed writer has finished its
 * truncation
 */
export async function openReader(
  directory: string,
  options: Pick<StoreOptions, 'fileAccess'> = {},
): Promise<LogReader> {
  requestFileAccess(checkOptions(options, ['fileAccess']).fileAccess ?? 'auto')
  const root = resolve(checkPath('directory', directory))
  try {
    await outwaitTruncation(root)
    return new LogReader(root)
  } catch (error) {
    throw error instanceof StoreError ? error : storeErrorOf(error, 'read the store in', root)
  }
}

/** A program opens a new reader as soon as its last one has noticed a truncation. */
async function outwaitTruncation(root: string): Promise<void> {
  const layout = storeLayout(root)
  for (let count = 0; isTruncating(nodeFileSystem(), layout); count += 1) {
    if (count === TRUNCATION_POLLS_MAX) throw unfinishedTruncation(layout)
    await sleep(TRUNCATION_POLL_MS)
  }
}

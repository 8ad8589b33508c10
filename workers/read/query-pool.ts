import { assert } from '../../engine/base/assert.ts'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import { nextTurn } from '../../engine/base/real-timers.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { locateQueue } from '../../engine/queue/consume-queue-files.ts'
import type { IndexMatches, IndexQuery } from '../../engine/queue/index-query.ts'
import type { QueueTimeQuery, TimeBoundary } from '../../engine/queue/queue-time-search.ts'
import { queuesPlace } from '../../engine/queue/queues-place.ts'
import type { ReadFailures } from '../../engine/read/read-failures.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import { TaskThread } from '../threads/task-thread.ts'
import { threadScript } from '../threads/thread-script.ts'
import { lookUpInMemory, lookUpWithLoads } from './memory-look-up.ts'
import { lookUp, type QueryAnswer, type QueryTask } from './query-task.ts'
import { isTransient, type ReadRetryPolicy } from './read-retry-policy.ts'

const IDLE_MS = 10_000

/** A search in a queue that reput may be writing. Its count is not part of the public type. */
export type BuiltTimeQuery = Parameters<QueryPool['findByTime']>[0] &
  Pick<QueueTimeQuery, 'builtCount'>

export interface QueryPoolParts {
  readonly files: FileSystem
  readonly layout: StoreLayout
  readonly config: StoreConfig
  readonly segmentBytes: number
  /** Loads ranges from the disk into memory. */
  readonly warm: (ranges: readonly ColdRange[]) => Promise<void>
  /** Is told of look-ups that fail. */
  readonly failures?: ReadFailures
}

/** The constructor's type is public, and does not show this. */
export interface RetryingPoolParts extends QueryPoolParts {
  /** Repeats look-ups that fail. @default none is repeated */
  readonly retryPolicy?: ReadRetryPolicy
}

/**
 * Look-ups that read many places of the store's files. Short ones run on the event loop, see
 * {@link lookUpInMemory}; for the others a thread is started. They reject with `STORE_IO_FAILED`
 * when a file cannot be read, and with `STORE_CLOSED` after {@link QueryPool.close}.
 */
export class QueryPool {
  readonly #parts: RetryingPoolParts
  readonly #running = new Set<Promise<QueryAnswer>>()
  readonly #thread = new TaskThread<QueryTask, QueryAnswer>(
    threadScript('read/query-task'),
    IDLE_MS,
  )
  #isClosed = false

  constructor(parts: QueryPoolParts) {
    this.#parts = parts
  }

  /** Finds messages by the hash of a key, newest first, or by several. */
  async findByKey(
    query: Omit<IndexQuery, 'directory' | 'slotCount' | 'entryCount'>,
  ): Promise<IndexMatches> {
    const { config, layout } = this.#parts
    const found = await this.#run({
      kind: 'key',
      query: {
        ...query,
        directory: layout.index,
        slotCount: config.indexSlotCount,
        entryCount: config.indexEntryCount,
      },
    })
    assert(typeof found === 'object', 'a look-up by key finds offsets')
    return found
  }

  /** Finds the queue offset of the message stored at a time, see {@link QueueTimeQuery}. */
  async findByTime(query: {
    readonly topic: string
    readonly queueId: number
    readonly minOffset: number
    readonly endOffset: number
    readonly timestampMs: number
    readonly boundary: TimeBoundary
  }): Promise<number> {
    const { topic, queueId, ...range }: BuiltTimeQuery = query
    const { files, layout, segmentBytes } = this.#parts
    const timeQuery: QueueTimeQuery = {
      ...range,
      queue: locateQueue(files, queuesPlace(this.#parts), topic, queueId),
      log: { directory: layout.logFolders, segmentBytes },
      workDirectory: layout.work,
    }
    const found = await this.#run({ kind: 'time', query: timeQuery })
    assert(typeof found === 'number', 'a look-up by time finds one offset')
    return found
  }

  /** Waits for look-ups in progress. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled(this.#running)
    await this.#thread.close()
  }

  async #run(task: QueryTask): Promise<QueryAnswer> {
    if (this.#isClosed) throw new StoreError('STORE_CLOSED', 'the store is closed')
    const { retryPolicy, failures } = this.#parts
    const running = retryPolicy?.repeat(() => this.#find(task)) ?? this.#find(task)
    this.#running.add(running)
    try {
      return await running
    } catch (error) {
      if (systemErrorCode(error) === 'STORE_CLOSED') throw error
      const message = `a look-up by ${task.kind} failed`
      const failure = new StoreError('STORE_IO_FAILED', message, { cause: error })
      if (retryPolicy === undefined || !isTransient(error)) failures?.report(failure)
      throw failure
    } finally {
      this.#running.delete(running)
    }
  }

  async #find(task: QueryTask): Promise<QueryAnswer> {
    const { files, warm } = this.#parts
    const end = await lookUpWithLoads(async () => {
      // Run one look-up in each tick: a request may start one for each queue of a topic, and would
      // block the event loop.
      await nextTurn()
      return lookUpInMemory(files, (inMemory) => lookUp(inMemory, task))
    }, warm)
    if (end !== undefined) return end.found
    return this.#thread.canRun ? this.#thread.run(task) : lookUp(files, task)
  }
}

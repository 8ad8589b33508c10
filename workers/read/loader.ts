/**
 * Brings ranges of files into the page cache, for all stores of a process. See README.md.
 *
 * Occasional loads go through Node's thread pool, because a thread of our own takes memory, and as
 * long to start as a hundred reads. It starts when the pool is busy, and ends when it is idle.
 * A load that is slow in the pool moves to the thread, which can join it with others.
 */
import { statSync } from 'node:fs'
import { StoreError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { hasRoomForThread } from '../../engine/base/supervised-thread.ts'
import { MIB } from '../../engine/base/units.ts'
import type { ColdRange } from '../../engine/file/cold-range.ts'
import { fileAccess } from '../../engine/file/file-access.ts'
import { loadedPages } from '../../engine/file/loaded-pages.ts'
import { threadScript } from '../threads/thread-script.ts'
import { BLOCK_BYTES } from './dense-blocks.ts'
import type { LoadReport } from './load-pipeline.ts'
import { extentsOf, type FileRanges } from './load-plan.ts'
import { LoadPool, type PoolLoad, unreadable } from './load-pool.ts'
import { LoadThread } from './load-thread.ts'

/** The thread starts when the pool gets more than this within the period. */
const POOL_COUNT_MAX = 128
const POOL_BYTES_MAX = 4 * MIB
const POOL_PERIOD_MS = 1_000
/** On a slow disk, few requests keep it busy for this long. */
const POOL_BUSY_MS = 200
/** With so many extents left after this time, the rest of a load outlasts the thread's start. */
const MOVED_COUNT_MIN = 16
const MOVED_AFTER_MS = 100
/** After the thread has failed or found no room, the pool does all loads for this long. */
const PAUSE_MS = 10_000
/** Further flushes are expected for this long after one. */
const FLUSHES_MS = 2_000

/** Is told of work that may still use the files and mappings of a load after that has ended. */
export type OnLingering = (work: Promise<unknown>) => void

/**
 * @returns whether all ranges are now mapped, and have passed their checks
 * @throws {StoreError} `STORE_IO_FAILED` when the disk cannot read them
 */
export type LoadFiles = (
  files: readonly FileRanges[],
  onLingering?: OnLingering,
) => Promise<boolean>

export interface LoadOptions {
  /** Of the store that has the files. @default false */
  readonly isFlushSync?: boolean
  /** Is told why the load was left to the pool, which is slower. */
  readonly onThreadFailure?: (failure: StoreError) => void
  readonly onLingering?: OnLingering | undefined
}

type Outcome = Omit<LoadReport, 'id'>

export class Loader {
  readonly #script: URL
  readonly #pool: LoadPool
  #period = { endMs: 0, count: 0, bytes: 0 }
  #thread: LoadThread | undefined
  #pausedUntilMs = 0
  #flushesUntilMs = 0

  constructor(script = threadScript('read/load-worker'), pool = new LoadPool()) {
    this.#script = script
    this.#pool = pool
  }

  /** See {@link LoadFiles}. */
  async load(files: readonly FileRanges[], options: LoadOptions = {}): Promise<boolean> {
    const { failure, isDeclined, isShort, isVerified } =
      (this.#isOccasional(files) ? await this.#loadInPoolWhileQuick(files) : undefined) ??
      (this.#isStalled ? await this.#loadInPoolWhileStalled(files) : undefined) ??
      (await this.#loadInThread(files, options)) ??
      (await this.#loadInPool(files))
    if (failure !== undefined) {
      const { message, code } = failure
      throw unreadable(failure, Object.assign(new Error(message), { code }))
    }
    // The readers of verified records ask no hint.
    if (isVerified) return true
    if (isDeclined === true) return false
    for (const { path, ranges } of files) {
      loadedPages.add(path, ranges, isShort === true ? sizeOf(path) : undefined)
    }
    return false
  }

  /** Keeps the disk's queue short for a while, at the cost of CPU time in dense backlogs. */
  expectFlushes(): void {
    this.#flushesUntilMs = performance.now() + FLUSHES_MS
  }

  /** See {@link LoadPool.copy}. */
  copy(range: ColdRange, room: () => Buffer): Promise<boolean> {
    return this.#pool.copy(range, room)
  }

  /** @returns undefined to leave the load to the pool */
  async #loadInThread(
    files: readonly FileRanges[],
    { isFlushSync, onLingering, onThreadFailure }: LoadOptions,
  ): Promise<Outcome | undefined> {
    try {
      const thread = this.#availableThread()
      if (thread === undefined) return undefined
      const expected = performance.now() < this.#flushesUntilMs ? 'occasional' : undefined
      const load = thread.load(files, isFlushSync === true ? 'each send' : expected)
      for (;;) {
        const report = await load.reportOrStall()
        if (report !== undefined) return report
        const inPool = this.#loadInPoolWhileStalled(files).catch(() => 'failed' as const)
        onLingering?.(load.report)
        onLingering?.(inPool)
        const outcome = await Promise.race([load.report, inPool])
        // If the pool fails, the thread's report decides.
        if (outcome !== undefined) return outcome === 'failed' ? await load.report : outcome
      }
    } catch (cause) {
      this.#pausedUntilMs = performance.now() + PAUSE_MS
      onThreadFailure?.(new StoreError('STORE_WORKER_FAILED', 'the loader has failed', { cause }))
      return undefined
    }
  }

  /** @returns undefined to leave the load to the thread */
  #loadInPoolWhileQuick(files: readonly FileRanges[]): Promise<Outcome | undefined> {
    const untilMs = performance.now() + MOVED_AFTER_MS
    return this.#loadInPoolUntil(
      files,
      (leftCount) => leftCount >= MOVED_COUNT_MIN && performance.now() >= untilMs,
    )
  }

  /**
   * The pool's small requests cost the event loop far more, and would slow the resumed thread down.
   * @returns undefined to leave the load to the thread
   */
  #loadInPoolWhileStalled(files: readonly FileRanges[]): Promise<Outcome | undefined> {
    return this.#loadInPoolUntil(files, () => !this.#isStalled)
  }

  /** @returns undefined if the condition has ended the load early */
  async #loadInPoolUntil(
    files: readonly FileRanges[],
    condition: (leftCount: number) => boolean,
  ): Promise<Outcome | undefined> {
    let hasEnded = false
    const isWanted = (leftCount: number): boolean => !(hasEnded ||= condition(leftCount))
    const outcome = await this.#loadInPool(files, isWanted)
    return hasEnded ? undefined : outcome
  }

  async #loadInPool(
    files: readonly FileRanges[],
    isWanted?: PoolLoad['isWanted'],
  ): Promise<Outcome> {
    // Its few threads are for the loads that a reader waits for.
    if (files[0]?.checks === 'regions') return { isVerified: false, isDeclined: true }
    const isJoined = this.#isStalled
    // The request on which the thread hangs may be a whole block.
    const reachBytes = isJoined ? BLOCK_BYTES : 0
    const isWhole = await this.#pool.load(extentsOf(files), { reachBytes, isJoined, isWanted })
    return { isVerified: false, isShort: !isWhole }
  }

  /** Counts a load. @returns whether it is not worth starting the thread */
  #isOccasional(files: readonly FileRanges[]): boolean {
    if (this.#thread?.isRunning === true || !this.#mayUseThread) return false
    const nowMs = performance.now()
    if (nowMs >= this.#period.endMs) {
      this.#period = { endMs: nowMs + POOL_PERIOD_MS, count: 0, bytes: 0 }
    }
    const period = this.#period
    for (const { lengthBytes } of extentsOf(files)) {
      period.count += 1
      period.bytes += lengthBytes
    }
    const isFew = period.count <= POOL_COUNT_MAX && period.bytes <= POOL_BYTES_MAX
    return isFew && this.#pool.busyMs < POOL_BUSY_MS
  }

  get #isStalled(): boolean {
    return this.#thread?.isStalled === true
  }

  get #mayUseThread(): boolean {
    if (this.#thread?.isRunning === true) return !this.#thread.isStalled
    return fileAccess() === 'native' && performance.now() >= this.#pausedUntilMs
  }

  /** Starts it if necessary. */
  #availableThread(): LoadThread | undefined {
    if (!this.#mayUseThread) return undefined
    if (this.#thread?.isRunning === true) return this.#thread
    if (hasRoomForThread()) return (this.#thread = new LoadThread(this.#script))
    this.#pausedUntilMs = performance.now() + PAUSE_MS
    return undefined
  }
}

export const loader = new Loader()

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

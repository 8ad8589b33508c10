/**
 * Hashes segments soon after they are sealed, and scrubs all of them regularly if that is
 * configured. One thread of low priority does the work at a limited speed. While the event loop is
 * busy, new hashes wait for up to a minute: they take memory bandwidth from it. While clients
 * wait for the disk, the thread leaves it to them.
 */
import { describeError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { alignDown } from '../../engine/base/units.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { StoreConfig } from '../../engine/store/store-options.ts'
import { listHashedSegments, removeStaleHashes } from '../../engine/verify/block-hashes.ts'
import { type DamageReport, describeDamage } from '../../engine/verify/damage-report.ts'
import type { HashStep, ScrubStep } from '../../engine/verify/scrub.ts'
import { TaskThread } from '../threads/task-thread.ts'
import { threadScript } from '../threads/thread-script.ts'
import { createJobWords, giveWay, JobWord, stopJobs } from '../threads/thread-throttle.ts'
import type { CompareTask, HashTask } from './scrub-task.ts'

/** Time for the segment to be flushed. A store that is open only briefly does no such work. */
const DELAY_MS = 5_000
/** Time until the next attempt after a failure. */
const RETRY_MS = 600_000
/** Check at least this often, because the clock may be set. */
const WAIT_MS_MAX = 3_600_000
const IDLE_MS = 30_000
/** Part of the time for which a busy event loop works. */
const BUSY_PART = 0.5
/** Hashes wait no longer for a busy event loop, since the segment may leave the page cache. */
const POSTPONED_MS_MAX = 60_000

export interface BackgroundScrubParts {
  readonly files: FileSystem
  readonly layout: StoreLayout
  readonly store: {
    /** The current settings. */
    readonly config: StoreConfig
    /** Physical offsets. */
    readonly flushedOffset: number
    readonly log: { readonly writtenOffset: number }
  }
  readonly segmentBytes: number
  /** Start offsets of the existing segments. */
  readonly startOffsets: readonly number[]
  /** Only this process writes the segments that start at or after this physical offset. */
  readonly trustedOffset: number
  readonly logger: Logger
  /** Delay after a start or a new segment, in ms. @default 5000 */
  readonly delayMs?: number
  /** Longest wait for a busy event loop, in ms. @default 60000 */
  readonly postponedMsMax?: number
}

/** For a store that has just opened. */
export function startScrub(
  store: BackgroundScrubParts['store'] & { readonly log: CommitLog },
  place: Pick<BackgroundScrubParts, 'files' | 'layout' | 'logger'>,
): BackgroundScrub {
  const { segments, writtenOffset: trustedOffset } = store.log
  const startOffsets = [...segments].map(({ startOffset }) => startOffset)
  const { segmentBytes } = segments
  return new BackgroundScrub({ ...place, store, startOffsets, segmentBytes, trustedOffset })
}

export class BackgroundScrub {
  readonly #parts: BackgroundScrubParts
  readonly #delayMs: number
  readonly #words = createJobWords()
  readonly #wordsView = new Int32Array(this.#words)
  #damaged: number[] = []
  readonly #thread = new TaskThread<HashTask | CompareTask, HashStep | ScrubStep>(
    threadScript('recovery/scrub-task'),
    IDLE_MS,
  )
  /** All sealed segments before this physical offset have been handled. */
  #hashedOffset: number
  #loopUsage = performance.eventLoopUtilization()
  /** Since when a segment waits for the event loop, by `performance.now()`. */
  #postponedSinceMs: number | undefined
  #timer: NodeJS.Timeout | undefined
  #dueMs = Number.POSITIVE_INFINITY
  #work: Promise<void> | undefined
  #isClosed = false

  /** Removes the hashes of a segment that is written again after damage was cut away. */
  constructor(parts: BackgroundScrubParts) {
    const { files, layout, startOffsets, segmentBytes, store, delayMs = DELAY_MS } = parts
    this.#parts = parts
    this.#delayMs = delayMs
    const writtenStart = alignDown(store.log.writtenOffset, segmentBytes)
    removeStaleHashes(files, layout, startOffsets, writtenStart)
    const hashed = new Set(listHashedSegments(files, layout))
    this.#hashedOffset = startOffsets.find((start) => !hashed.has(start)) ?? writtenStart
    this.#wakeIn(delayMs)
  }

  /** Call it when a segment was sealed or the settings have changed. */
  checkSoon(): void {
    this.#wakeIn(this.#delayMs)
  }

  /** Call it when a client's read has to wait for the disk. */
  giveWay(): void {
    giveWay(this.#wordsView)
  }

  /** Stops the current scan, and starts no other. */
  async pause(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#timer)
    stopJobs(this.#words)
    await this.#work
  }

  /** Continues after {@link pause}, with a log that may be shorter now. */
  resume(): void {
    const sealedOffset = this.#sealedOffset()
    this.#hashedOffset = Math.min(this.#hashedOffset, sealedOffset)
    this.#damaged = this.#damaged.filter((startOffset) => startOffset < sealedOffset)
    Atomics.store(this.#wordsView, JobWord.STOP, 0)
    this.#isClosed = false
    this.#dueMs = Number.POSITIVE_INFINITY
    this.checkSoon()
  }

  async close(): Promise<void> {
    await this.pause()
    await this.#thread.close()
  }

  #wakeIn(delayMs: number): void {
    const { blockHashBytesPerSecond, scrubBytesPerSecond } = this.#parts.store.config
    const isOff = blockHashBytesPerSecond === 0 && scrubBytesPerSecond === 0
    const dueMs = performance.now() + delayMs
    if (isOff || this.#isClosed || this.#work !== undefined || dueMs >= this.#dueMs) return
    clearTimeout(this.#timer)
    this.#loopUsage = performance.eventLoopUtilization()
    this.#dueMs = dueMs
    this.#timer = setTimeout(() => {
      this.#dueMs = Number.POSITIVE_INFINITY
      this.#work = this.#run()
    }, delayMs)
    this.#timer.unref()
  }

  async #run(): Promise<void> {
    let waitMs = RETRY_MS
    try {
      waitMs = await this.#runUntilDone()
    } catch (error) {
      this.#parts.logger.error(`scrubbing failed: ${describeError(error)}`)
    }
    this.#work = undefined
    if (waitMs !== Number.POSITIVE_INFINITY) this.#wakeIn(waitMs)
  }

  /** @returns the time until the next check, in ms */
  async #runUntilDone(): Promise<number> {
    const { config } = this.#parts.store
    for (;;) {
      if (this.#isClosed) return Number.POSITIVE_INFINITY
      if (config.blockHashBytesPerSecond > 0 && this.#hashedOffset < this.#sealedOffset()) {
        if (this.#mustPostpone()) return this.#delayMs
        await this.#hash()
      } else if (config.scrubBytesPerSecond > 0) {
        const waitMs = await this.#compare()
        if (waitMs > 0) return Math.min(waitMs, this.#untilFlushedMs())
      } else {
        return this.#untilFlushedMs()
      }
    }
  }

  /** Whether the event loop was busy since the last call, and the hashes can still wait. */
  #mustPostpone(): boolean {
    const usage = performance.eventLoopUtilization()
    const { utilization } = performance.eventLoopUtilization(usage, this.#loopUsage)
    this.#loopUsage = usage
    const { postponedMsMax = POSTPONED_MS_MAX } = this.#parts
    this.#postponedSinceMs ??= performance.now()
    const canWait = performance.now() - this.#postponedSinceMs < postponedMsMax
    return utilization > BUSY_PART && canWait
  }

  /** Short while a sealed segment is not flushed yet. */
  #untilFlushedMs(): number {
    const { segmentBytes, store } = this.#parts
    const isSealed = alignDown(store.log.writtenOffset, segmentBytes) > this.#hashedOffset
    return isSealed && store.config.blockHashBytesPerSecond > 0 ? this.#delayMs : WAIT_MS_MAX
  }

  #sealedOffset(): number {
    const { store, segmentBytes } = this.#parts
    return alignDown(store.flushedOffset, segmentBytes)
  }

  async #hash(): Promise<void> {
    const { store, trustedOffset } = this.#parts
    const { config } = store
    const place = this.#place(config.blockHashBytesPerSecond)
    const task: HashTask = { kind: 'hash', ...place, trustedOffset, damaged: this.#damaged }
    const step = await this.#thread.run(task)
    if (step.kind === 'idle') {
      this.#hashedOffset = task.sealedOffset
      this.#postponedSinceMs = undefined
    }
    if (step.kind !== 'damaged') return
    this.#damaged.push(step.startOffset)
    this.#report(step.damages)
  }

  /** @returns the time until the next segment, in ms */
  async #compare(): Promise<number> {
    const { scrubBytesPerSecond, scrubIntervalMs: intervalMs } = this.#parts.store.config
    const place = this.#place(scrubBytesPerSecond)
    const step = await this.#thread.run({ kind: 'compare', ...place, intervalMs })
    if (step.kind === 'waiting') return Math.min(Math.max(1, step.forMs), WAIT_MS_MAX)
    if (step.kind === 'scrubbed') this.#report(step.damages)
    return 0
  }

  #report(damages: readonly DamageReport[]): void {
    for (const damage of damages) this.#parts.logger.error(describeDamage(damage))
  }

  #place(bytesPerSecond: number): Omit<CompareTask, 'kind' | 'intervalMs'> {
    const { layout, segmentBytes } = this.#parts
    const sealedOffset = this.#sealedOffset()
    return {
      layout,
      segmentBytes,
      sealedOffset,
      bytesPerSecond,
      words: this.#words,
    }
  }
}

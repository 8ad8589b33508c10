/**
 * Truncates the log of an open store. The threads stop as they do at a close, the event loop cuts
 * the files in one step, and the threads start again at the new end. So no thread ever sees an
 * offset go back, and no caller sees half of a cut.
 */
import type { Logger } from '../../engine/base/logger.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import type { CommitLog } from '../../engine/log/commit-log.ts'
import type { MessageStore } from '../../engine/store/message-store.ts'
import { type TruncationPlan, truncateOpenStore } from '../../engine/store/open-truncation.ts'
import type { SegmentAllocator } from '../jobs/segment-allocator.ts'
import type { StoreThreads } from '../jobs/store-threads.ts'
import type { StoreReader } from '../read/store-reader.ts'
import type { BackgroundScrub } from '../recovery/background-scrub.ts'
import type { Holds } from '../retention/holds.ts'
import type { RetentionLoop } from '../retention/retention-loop.ts'
import type { StoreStreams } from '../streams/store-streams.ts'
import type { LogProgress } from '../threads/log-progress.ts'
import { type SharedState, StopStage } from '../threads/shared-state.ts'
import type { StoreListeners } from '../threads/store-listener.ts'

/** The members of a threaded store that a cut changes. */
export interface CutParts {
  readonly engine: MessageStore
  readonly state: SharedState
  readonly threads: Pick<StoreThreads, 'stop' | 'restart' | 'askHousekeeping'>
  readonly allocator: SegmentAllocator
  readonly scrub: BackgroundScrub
  readonly listeners: StoreListeners
  readonly logger: Logger
}

interface CutStore {
  readonly log: CommitLog
  readonly progress: LogProgress
  readonly reads: StoreReader
  readonly holds: Holds
  readonly streams: StoreStreams | undefined
  readonly retention: RetentionLoop
}

/** The caller's part. It appends nothing until the cut has ended. */
export interface CutSteps {
  /** Gets a log that is flushed, built and at rest. Undefined when there is nothing to remove. */
  plan(): Promise<TruncationPlan | undefined>
  /** Called in the same tick as the cut. `onWritten` follows, with the new end. */
  onCut(plan: TruncationPlan): void
}

export class LiveCuts {
  /** Whether a cut has failed while the threads were stopped. Destroy the store then. */
  isHalfCut = false
  readonly #store: CutStore
  readonly #parts: CutParts

  constructor(store: CutStore, parts: CutParts) {
    this.#store = store
    this.#parts = parts
  }

  /**
   * Resolves when the cut is durable.
   * @throws {StoreError} what `plan` throws, or why the disk fails. See {@link isHalfCut}; the
   * next start has the old tail or the new one.
   */
  async cut(steps: CutSteps): Promise<void> {
    const { log, progress, retention, holds } = this.#store
    const endHold = holds.add('truncation')
    try {
      log.commitStaged()
      await Promise.all([
        // This waits for a deletion in progress.
        retention.deleteBefore(0),
        progress.whenFlushed(log.writtenOffset),
        progress.whenBuiltSoon(log.writtenOffset),
      ])
      await this.#store.streams?.whenIdle()
      const plan = await steps.plan()
      if (plan !== undefined) await this.#run(plan, steps)
    } finally {
      endHold()
    }
  }

  async #run(plan: TruncationPlan, steps: CutSteps): Promise<void> {
    const { threads, scrub, allocator, engine, state } = this.#parts
    const { log, layout } = engine
    this.#throwRefusal()
    this.isHalfCut = true
    await Promise.all([threads.stop(), scrub.pause()])
    this.#throwRefusal()
    allocator.onFlushed()
    allocator.stop()
    try {
      this.#cut(plan, steps)
    } catch (error) {
      if (log.refusal === undefined) await this.#resume(log.writtenOffset, state.lastBuiltOffset)
      throw withStoreCode(error, 'truncate the log of', layout.root)
    }
    await this.#resume(plan.offset, plan.lastRecordOffset)
    await this.#store.streams?.settled()
  }

  #cut(plan: TruncationPlan, steps: CutSteps): void {
    const { engine, logger, listeners } = this.#parts
    const onCut = (): void => {
      this.#store.reads.forget()
      void this.#store.streams?.cut(plan.offset)
      steps.onCut(plan)
      listeners.onWritten(engine.log.writtenOffset, [])
    }
    truncateOpenStore({ store: engine, files: nodeFileSystem(), logger, onCut }, plan)
  }

  async #resume(redoFromOffset: number, lastBuiltOffset: number): Promise<void> {
    const { threads, scrub, allocator, state } = this.#parts
    const { log, retention } = this.#store
    const endOffset = log.writtenOffset
    const segment = log.segments.last!
    state.stop(StopStage.NONE)
    state.start([segment], { endOffset, redoFromOffset, lastBuiltOffset })
    state.wantFlush(endOffset)
    const ready = threads.restart({ endOffset, redoFromOffset })
    if (!log.hasNextSegment) allocator.request(segment.endOffset)
    // Retention may wait for an answer from the threads that have ended.
    const { startOffset } = log.segments
    threads.askHousekeeping({ kind: 'check-disk', startOffset })
    retention.trim()
    scrub.resume()
    await ready
    this.isHalfCut = false
  }

  /** A thread has failed, or the store was destroyed. */
  #throwRefusal(): void {
    const { refusal } = this.#store.log
    if (refusal !== undefined) throw refusal
  }
}

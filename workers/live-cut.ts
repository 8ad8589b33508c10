/**
 * Truncates the log of an open store. The threads stop as they do at a close, the event loop cuts
 * the files in one step, and the threads start again at the new end. So no thread ever sees an
 * offset go back, and no caller sees half of a cut.
 */
import type { Logger } from '../engine/base/logger.ts'
import { nodeFileSystem } from '../engine/file/node-file-system.ts'
import { withStoreCode } from '../engine/file/system-failure.ts'
import type { CommitLog } from '../engine/log/commit-log.ts'
import type { MessageStore } from '../engine/store/message-store.ts'
import { type TruncationPlan, truncateOpenStore } from '../engine/store/open-truncation.ts'
import type { BackgroundScrub } from './background-scrub.ts'
import { type BuildingStore, whenBuiltSoon } from './building-pause.ts'
import { type DeletionGuard, guardDeletions, guardOf } from './deletion-guard.ts'
import type { RetentionLoop } from './retention-loop.ts'
import type { SegmentAllocator } from './segment-allocator.ts'
import { keepingSharedThreads } from './shared-job.ts'
import { type SharedState, StopStage } from './shared-state.ts'
import type { StoreListeners } from './store-listener.ts'
import { readerOf } from './store-reader.ts'
import { streamsInUse } from './store-streams.ts'
import type { StoreThreads } from './store-threads.ts'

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

interface CutStore extends BuildingStore {
  readonly retention: RetentionLoop
}

/** The caller's part. It appends nothing until {@link cutLive} has ended. */
export interface CutSteps {
  /** Gets a log that is flushed, built and at rest. Undefined when there is nothing to remove. */
  plan(): Promise<TruncationPlan | undefined>
  /** Called in the same tick as the cut. `onWritten` follows, with the new end. */
  onCut(plan: TruncationPlan): void
}

const KEEP_ALL: DeletionGuard = {
  keptReason: undefined,
  onChecked: () => undefined,
  review: () => 'wait',
  onDeleting: () => undefined,
}

/** They are not members of the store, because its type is public. */
const partsByLog = new WeakMap<CommitLog, CutParts>()

/** Logs whose threads were stopped for a cut, and not started again. */
const stopped = new WeakSet<CommitLog>()

/** Whether a cut has failed so that the store has to be destroyed. */
export function isHalfCut({ log }: { readonly log: CommitLog }): boolean {
  return stopped.has(log)
}

export function allowCuts(parts: CutParts): void {
  partsByLog.set(parts.engine.log, parts)
}

/**
 * Resolves when the cut is durable.
 * @throws {StoreError} what `plan` throws, or why the disk fails. See {@link isHalfCut}; the
 * next start has the old tail or the new one.
 */
export async function cutLive(store: CutStore, steps: CutSteps): Promise<void> {
  const { log, progress } = store
  const guard = guardOf(store)
  guardDeletions(store, KEEP_ALL)
  try {
    log.commitStaged()
    await Promise.all([
      // This waits for a deletion in progress.
      store.retention.deleteBefore(0),
      progress.whenFlushed(log.writtenOffset),
      whenBuiltSoon(store, log.writtenOffset),
    ])
    await streamsInUse(store)?.whenIdle()
    const plan = await steps.plan()
    if (plan !== undefined) await keepingSharedThreads(() => new LiveCut(store, plan).run(steps))
  } finally {
    guardDeletions(store, guard)
  }
}

class LiveCut {
  readonly #store: CutStore
  readonly #parts: CutParts
  readonly #plan: TruncationPlan

  constructor(store: CutStore, plan: TruncationPlan) {
    this.#store = store
    this.#parts = partsByLog.get(store.log)!
    this.#plan = plan
  }

  async run(steps: CutSteps): Promise<void> {
    const { threads, scrub, allocator, engine, state } = this.#parts
    const { log, layout } = engine
    this.#throwRefusal()
    stopped.add(log)
    await Promise.all([threads.stop(), scrub.pause()])
    this.#throwRefusal()
    allocator.onFlushed()
    allocator.stop()
    try {
      this.#cut(steps)
    } catch (error) {
      if (log.refusal === undefined) await this.#resume(log.writtenOffset, state.lastBuiltOffset)
      throw withStoreCode(error, 'truncate the log of', layout.root)
    }
    await this.#resume(this.#plan.offset, this.#plan.lastRecordOffset)
    await streamsInUse(engine)?.settled()
  }

  #cut(steps: CutSteps): void {
    const { engine, logger, listeners } = this.#parts
    const onCut = (): void => {
      readerOf(engine).source.forget?.()
      void streamsInUse(engine)?.cut(this.#plan.offset)
      steps.onCut(this.#plan)
      listeners.onWritten(engine.log.writtenOffset, [])
    }
    truncateOpenStore({ store: engine, files: nodeFileSystem(), logger, onCut }, this.#plan)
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
    stopped.delete(log)
  }

  /** A thread has failed, or the store was destroyed. */
  #throwRefusal(): void {
    const { refusal } = this.#store.log
    if (refusal !== undefined) throw refusal
  }
}

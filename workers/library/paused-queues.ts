/**
 * Reads queues from the log while a full disk keeps them from being built. A program can then still
 * load its positions and consume what it has to consume before it may trim.
 */

import { nextTurn } from '../../engine/base/real-timers.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import type { QueueName } from './arguments.ts'
import type { LazyRecord } from './log-record.ts'
import type { QueuePart } from './log-source.ts'
import type { QueueFiles } from './queue-files.ts'
import type { SegmentFiles } from './segment-files.ts'
import { UnbuiltQueues } from './unbuilt-queues.ts'

export class PausedQueues {
  readonly #store: ThreadedStore
  readonly #segments: SegmentFiles
  readonly #files: QueueFiles
  #unbuilt: UnbuiltQueues | undefined
  /** The last walk of the log. They run one after another. */
  #walk: Promise<void> = Promise.resolve()

  constructor(store: ThreadedStore, segments: SegmentFiles, files: QueueFiles) {
    this.#store = store
    this.#segments = segments
    this.#files = files
  }

  /** Resolves when {@link read} finds the records before a written offset. */
  async whenReadable(offset: number): Promise<void> {
    try {
      await this.#store.progress.whenBuiltSoon(offset)
    } catch (error) {
      if (this.#store.log.refusal !== undefined) throw error
      const walk = () => this.#walkTo(offset)
      this.#walk = this.#walk.then(walk, walk)
      await this.#walk
    }
  }

  /** The offset of a queue's oldest message, if nothing of the log is built. */
  minOffsetOf(queue: QueueName): number | undefined {
    const unbuilt = this.#current()
    const isAll = unbuilt !== undefined && unbuilt.startOffset <= this.#store.reads.startOffset
    return isAll ? unbuilt.offsetsOf(queue)?.first : undefined
  }

  /** See `LogSource.readQueue`. */
  async read(part: QueuePart): Promise<LazyRecord[]> {
    const unbuilt = this.#current()
    const first = unbuilt?.offsetsOf(part)?.first
    if (unbuilt === undefined || first === undefined) return this.#files.read(part)
    const wanted = part.reverse ? part.to - 1 : part.from
    if (wanted < first) return this.#files.read({ ...part, to: Math.min(part.to, first) })
    return (await unbuilt.read(part)) ?? this.#files.read(part)
  }

  /** Call it when the log was cut. */
  forget(): void {
    this.#unbuilt = undefined
  }

  /** Undefined once reput has caught up. */
  #current(): UnbuiltQueues | undefined {
    const { reputOffset, log } = this.#store
    const isBuilt =
      this.#store.progress.pause === undefined && reputOffset >= (this.#unbuilt?.endOffset ?? 0)
    if (isBuilt) this.#unbuilt = undefined
    this.#unbuilt?.moveStart(Math.max(this.#unbuilt.startOffset, log.segments.startOffset))
    return this.#unbuilt
  }

  async #walkTo(offset: number): Promise<void> {
    const store = this.#store
    while (store.reputOffset < offset) {
      const unbuilt = this.#current() ?? new UnbuiltQueues(this.#segments, store.reputOffset)
      this.#unbuilt = unbuilt
      if (unbuilt.endOffset >= offset) return
      await unbuilt.extend(offset)
      await nextTurn()
    }
  }
}

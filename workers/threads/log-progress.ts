import { StoreError } from '../../engine/base/errors.ts'
import { setImmediate } from '../../engine/base/real-timers.ts'
import type { Reason } from './messages.ts'
import type { StoreListener } from './store-listener.ts'

/** The part of a store that {@link LogProgress} reads and asks. */
export interface ProgressSource {
  readonly log: {
    readonly appendedOffset: number
    readonly writtenOffset: number
    readonly refusal: StoreError | undefined
  }
  readonly flushedOffset: number
  readonly reputOffset: number
  readonly isFlushing: boolean
  readonly isBuilding: boolean
  readonly building: { readonly awaitsFlush: boolean }
  wantFlush(offset: number): void
  wantReput(seenOffset: number): boolean
}

/**
 * Promises for the progress of the log. Each waits for a physical offset, and rejects with a
 * `StoreError` as soon as the log can no longer get there: the write failed, the thread died, or
 * the store closes.
 *
 * Sends and pulls of a broker do not wait here. They wait in reused objects, because a promise for
 * each message would cost more than its answer.
 */
export class LogProgress implements StoreListener {
  /**
   * Why queues and index are not being built for now. A shortage, such as a full disk,
   * can last for any time. Background work waits through it; a request or a call fails instead.
   */
  pause: StoreError | undefined
  /** The calls of {@link unlessPaused} that wait. */
  readonly #rejects = new Set<(error: StoreError) => void>()
  readonly #store: ProgressSource
  readonly #written = new OffsetPromises()
  readonly #flushed = new OffsetPromises()
  readonly #built = new OffsetPromises()
  #end: StoreError | undefined

  constructor(store: ProgressSource) {
    this.#store = store
  }

  /** Resolves when the log is in the files up to `offset`, which was appended before. */
  whenWritten(offset: number): Promise<void> {
    if (this.#store.log.writtenOffset >= offset) return Promise.resolve()
    return this.#end === undefined ? this.#written.add(offset) : Promise.reject(this.#end)
  }

  /** Requests a flush up to `offset`, which was appended before, and resolves when it is done. */
  whenFlushed(offset: number): Promise<void> {
    const { flushedOffset, isFlushing, log } = this.#store
    if (flushedOffset >= offset) return Promise.resolve()
    const refusal = this.#end ?? (isFlushing ? undefined : log.refusal)
    if (refusal !== undefined) return Promise.reject(refusal)
    const flushed = this.#flushed.add(offset)
    if (log.writtenOffset >= offset) this.#store.wantFlush(offset)
    return flushed
  }

  /**
   * Resolves when queues and index hold the log up to `offset`. The offset may lie ahead of the
   * log: then this waits for new messages.
   */
  whenBuilt(offset: number): Promise<void> {
    const { reputOffset, log } = this.#store
    if (reputOffset >= offset) return Promise.resolve()
    const refusal = this.#end ?? (offset > this.#buildableOffset ? log.refusal : undefined)
    if (refusal !== undefined) return Promise.reject(refusal)
    const built = this.#built.add(offset)
    this.#watchReput()
    return built
  }

  /** Like {@link whenBuilt}. @throws also {@link pause} */
  whenBuiltSoon(offset: number): Promise<void> {
    if (this.#store.reputOffset >= offset) return Promise.resolve()
    return this.unlessPaused(() => this.whenBuilt(offset))
  }

  /**
   * Waits for work that needs the reput thread. Work that has begun continues after a
   * pause. @throws {StoreError} {@link pause}
   */
  unlessPaused(work: () => Promise<void>): Promise<void> {
    if (this.pause !== undefined) return Promise.reject(this.pause)
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#rejects.add(reject)
    void work()
      .then(resolve, reject)
      .finally(() => this.#rejects.delete(reject))
    return promise
  }

  /** @param reason undefined when building continues */
  notePause(reason: Reason | undefined): void {
    const error = reason && new StoreError(reason.code, reason.message)
    this.pause = error
    if (error === undefined) return
    // First resolve the calls whose offset was built before the pause.
    this.onReput()
    const rejects = [...this.#rejects]
    setImmediate(() => {
      for (const reject of rejects) reject(error)
    })
  }

  onWritten(writtenOffset: number): void {
    this.#written.resolveUpTo(writtenOffset)
    if (this.#flushed.count > 0) this.#store.wantFlush(writtenOffset)
  }

  onRolledBack(fromOffset: number, error: StoreError): void {
    this.#written.rejectBeyond(fromOffset, error)
    this.#flushed.rejectBeyond(fromOffset, error)
    // The messages after `fromOffset` no longer exist, so do not wait for them.
    this.#built.lowerTo(fromOffset)
    this.#watchReput()
  }

  onFlushed(flushedOffset: number): void {
    this.#flushed.resolveUpTo(flushedOffset)
  }

  onReput(): void {
    this.#watchReput()
  }

  /** The log gets no more messages; threads that are still running finish their work on it. */
  onReadOnly(error: StoreError): void {
    if (!this.#store.isFlushing) this.#flushed.rejectBeyond(this.#store.flushedOffset, error)
    this.#built.rejectBeyond(this.#buildableOffset, error)
  }

  /** Rejects all promises that are still pending, because the threads end or have ended. */
  end(error: StoreError): void {
    this.#end = error
    for (const promises of [this.#written, this.#flushed, this.#built]) {
      promises.rejectBeyond(-1, error)
    }
  }

  /** The offset that queues and index can reach if nothing more is appended. */
  get #buildableOffset(): number {
    const { isBuilding, isFlushing, building, log, reputOffset, flushedOffset } = this.#store
    if (!isBuilding) return reputOffset
    return isFlushing || !building.awaitsFlush ? log.appendedOffset : flushedOffset
  }

  /** The reput thread reports once for each request, so ask again while promises are pending. */
  #watchReput(): void {
    for (;;) {
      const { reputOffset } = this.#store
      this.#built.resolveUpTo(reputOffset)
      if (this.#built.count === 0 || this.#store.wantReput(reputOffset)) return
    }
  }
}

interface OffsetPromise {
  readonly offset: number
  readonly done: PromiseWithResolvers<void>
}

/** Promises that each wait for an offset, in any order. */
class OffsetPromises {
  #waiting: OffsetPromise[] = []

  get count(): number {
    return this.#waiting.length
  }

  add(offset: number): Promise<void> {
    const done = Promise.withResolvers<void>()
    this.#waiting.push({ offset, done })
    return done.promise
  }

  resolveUpTo(reachedOffset: number): void {
    if (this.#waiting.length === 0) return
    for (const { done } of this.#take(({ offset }) => offset <= reachedOffset)) done.resolve()
  }

  rejectBeyond(lastOffset: number, error: StoreError): void {
    for (const { done } of this.#take(({ offset }) => offset > lastOffset)) done.reject(error)
  }

  /** Reduces all offsets to at most `lastOffset`. */
  lowerTo(lastOffset: number): void {
    this.#waiting = this.#waiting.map(({ offset, done }) => {
      return { offset: Math.min(offset, lastOffset), done }
    })
  }

  #take(isDue: (promise: OffsetPromise) => boolean): readonly OffsetPromise[] {
    const due = this.#waiting.filter(isDue)
    if (due.length > 0) this.#waiting = this.#waiting.filter((promise) => !isDue(promise))
    return due
  }
}

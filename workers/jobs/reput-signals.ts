/**
 * Signals between the event loop and the reput thread: "queues were built" and "there is more to
 * build".
 *
 *   event loop, request()              reput thread, after a step
 *     1. increments the request count    1. publishes the reput offset
 *     2. reads the reput offset          2. reads the request count; reports if it has changed
 *
 *   event loop, written()              reput thread, before it sleeps
 *     1. publishes the written offset    1. sets its idle word
 *     2. reads the idle word             2. reads the written offset
 *
 * Each side writes before it reads, so at least one of them sees the other's change and no signal
 * is lost. After work the thread only naps instead of setting its idle word. That way the event
 * loop does not have to wake it for each message.
 */
import { nextTick } from '../../engine/base/real-timers.ts'
import { MIB } from '../../engine/base/units.ts'
import type { SharedState } from '../threads/shared-state.ts'

/**
 * Wake a napping thread after this many bytes even without a request, so that it never falls far
 * behind.
 */
const WAKE_BYTES = MIB
/** A replica that stops builds no more than this. */
const STOP_BYTES_MAX = 16 * MIB
const NO_LIMIT = Number.MAX_SAFE_INTEGER

/**
 * The event loop's side. It also owns the limit of reads: consumers get only what may be built.
 * That excludes messages that replicas have not confirmed, and with sync flush the unflushed ones.
 */
export class ReputListener {
  /** Called when {@link limitOffset} has changed. */
  onLimit: (() => void) | undefined
  readonly #state: SharedState
  /** Whether a request is open. If so, the next write wakes the thread at once. */
  #isRequested = false
  #wokenAt: number
  #confirmedOffset = NO_LIMIT
  #awaitsFlush = false
  #limitOffset = NO_LIMIT
  readonly #soon: (wake: () => void) => void
  readonly #wake = (): void => this.#wakeFor(this.#state.buildableOffset)

  /** @param soon calls a function when the answers to the last write have left */
  constructor(
    state: SharedState,
    writtenOffset: number,
    soon: (wake: () => void) => void = (wake) => nextTick(wake),
  ) {
    this.#state = state
    this.#wokenAt = writtenOffset
    this.#soon = soon
  }

  /** Whether replicas decide how much of the log is built, see {@link limit}. */
  get isLimited(): boolean {
    return this.#confirmedOffset !== NO_LIMIT
  }

  /** Whether only the flushed log is built. */
  get awaitsFlush(): boolean {
    return this.#awaitsFlush
  }

  set awaitsFlush(isOn: boolean) {
    this.#awaitsFlush = isOn
    this.#moveLimit()
  }

  /** No record beyond this physical offset may be delivered. It can exceed the log. */
  get limitOffset(): number {
    return this.#limitOffset
  }

  /** The end of the log, or of the part that may be built. */
  get buildableOffset(): number {
    return this.#state.buildableOffset
  }

  /** Physical offset of the last record with a unit; -1 when unknown. */
  get lastBuiltOffset(): number {
    return this.#state.lastBuiltOffset
  }

  /** The replicas have confirmed the log up to `offset`. No more is built until the next call. */
  limit(offset: number): void {
    this.#confirmedOffset = offset
    this.#moveLimit()
  }

  /** Call this when the flush thread has reported progress, or has failed. */
  onFlushed(): void {
    if (this.#awaitsFlush) this.#moveLimit()
  }

  /**
   * Builds without waiting for the last flush, since nobody reads any more. A replica leaves a long
   * rebuild to its next start.
   */
  limitForStop(): void {
    const { reputOffset } = this.#state
    this.#awaitsFlush = false
    if (this.isLimited) this.limit(Math.min(this.#confirmedOffset, reputOffset + STOP_BYTES_MAX))
    else this.#moveLimit()
  }

  /**
   * Requests a report once the queues are built beyond `seenOffset`.
   * @returns false when they already are, so there is no need to wait
   */
  request(seenOffset: number): boolean {
    this.#state.wantReput()
    this.#isRequested = true
    const { reputOffset } = this.#state
    if (reputOffset > seenOffset) return false
    if (reputOffset < this.#state.buildableOffset) this.#state.wake('REPUT')
    return true
  }

  /** Call this after publishing the written offset. */
  onWritten(writtenOffset: number): void {
    if (writtenOffset <= this.#limitOffset) this.#onBuildable(writtenOffset)
  }

  /** The thread has reported progress. Listeners that still wait request again. */
  onReported(): void {
    this.#isRequested = false
  }

  #moveLimit(): void {
    const flushedOffset = this.#awaitsFlush ? this.#state.flushedOffset : NO_LIMIT
    const offset = Math.min(this.#confirmedOffset, flushedOffset)
    if (offset === this.#limitOffset) return
    this.#limitOffset = offset
    this.#state.limitBuilding(offset)
    this.#onBuildable(this.#state.buildableOffset)
    this.onLimit?.()
  }

  #onBuildable(buildableOffset: number): void {
    // Waking the thread takes as long as sending an answer.
    if (this.#state.isReputIdle) this.#soon(this.#wake)
    else this.#wakeFor(buildableOffset)
  }

  #wakeFor(buildableOffset: number): void {
    const isDue = this.#isRequested || buildableOffset - this.#wokenAt >= WAKE_BYTES
    if (!isDue && !this.#state.isReputIdle) return
    this.#wokenAt = buildableOffset
    this.#state.wake('REPUT')
  }
}

/** The reput thread's side. */
export class ReputPublisher {
  readonly #state: SharedState
  #requestsSeen = 0

  constructor(state: SharedState) {
    this.#state = state
  }

  publish(reputOffset: number): void {
    this.#state.publishReput(reputOffset)
  }

  /** Call this after {@link publish}. Returns whether there was a request since the last call. */
  takeRequest(): boolean {
    const requests = this.#state.reputWanted
    if (requests === this.#requestsSeen) return false
    this.#requestsSeen = requests
    return true
  }
}

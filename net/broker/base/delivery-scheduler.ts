/**
 * Shares the event loop between deliveries and everything else. In one tick all sources together
 * append a limited number of messages, which are written together with those of clients. Sources
 * with more to deliver continue in the next tick, after those that had to wait.
 */
import { clearImmediate, setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB } from '../../../engine/base/units.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import {
  AppendOutcome,
  isFailedRead,
  type QueueTail,
  READ_RETRY_MS,
  type Store,
  type StoreListener,
} from '../../../workers/store/store.ts'
import { appendAgain, appenderFor, despiteShortage } from './stored-again.ts'

/** Limits for one tick of the event loop: well under a millisecond, at about 1.5 µs a message. */
const TICK_MESSAGES_MAX = 256
const TICK_BYTES_MAX = 512 * KIB

/** The result of {@link DeliverySource.deliver}. */
export const DeliverOutcome = {
  /**
   * Nothing to do now. The source calls {@link DeliveryScheduler.schedule} later: at a time, after
   * a read from the disk, or for its next message.
   */
  IDLE: 0,
  /** The limit is reached, and more messages are due. */
  MORE: 1,
  /** The log has no room at the moment. */
  NOT_READY: 2,
  /** The next message is stored, but its unit is not built yet. */
  UNBUILT: 3,
} as const
export type DeliverOutcome = (typeof DeliverOutcome)[keyof typeof DeliverOutcome]

/** Delivers stored messages when they are due, such as a delay level. */
export interface DeliverySource {
  /**
   * Appends the messages that are due, with {@link DeliveryScheduler.append}, until
   * {@link DeliveryScheduler.isLimitReached}.
   */
  deliver(scheduler: DeliveryScheduler): DeliverOutcome
  /** All messages that it appended are written. */
  onWritten(): void
  /** The messages that it appended since the last {@link onWritten} were taken back. */
  onRolledBack(): void
}

export class DeliveryScheduler implements StoreListener {
  readonly #store: Store
  readonly #unlisten: () => void
  #scheduled: DeliverySource[] = []
  readonly #notReady = new Set<DeliverySource>()
  readonly #unbuilt = new Set<DeliverySource>()
  /** Sources that wait after a failed read. */
  readonly #failed = new Set<DeliverySource>()
  /** Sources with messages that are not written yet. */
  readonly #touched = new Set<DeliverySource>()
  #immediate: NodeJS.Immediate | undefined
  #messagesLeft = 0
  #bytesLeft = 0
  #isOver = false

  constructor(store: Store) {
    this.#store = store
    this.#unlisten = store.listen(this)
  }

  /** Lets a source deliver in the next tick. */
  schedule(source: DeliverySource): void {
    if (this.#isOver || this.#scheduled.includes(source)) return
    this.#scheduled.push(source)
    this.#immediate ??= setImmediate(() => this.#deliver())
  }

  /** The limits of this tick are reached. */
  get isLimitReached(): boolean {
    return this.#messagesLeft <= 0 || this.#bytesLeft <= 0
  }

  /**
   * Appends one message for a source, and calls its `onWritten` when it is written.
   * @param releasedOffset see {@link appenderFor}
   */
  append(
    source: DeliverySource,
    record: RecordSource,
    tail: QueueTail,
    releasedOffset: number,
  ): AppendOutcome {
    if (this.#store.retention.isSlavesRoomUnknown) return AppendOutcome.NOT_READY
    return this.#noteAppend(
      source,
      appendAgain(appenderFor(this.#store, releasedOffset), record, tail),
    )
  }

  /** Like {@link append}, for messages that have to leave a segment before it is deleted. */
  appendDespiteShortage(
    source: DeliverySource,
    record: RecordSource,
    tail: QueueTail,
  ): AppendOutcome {
    return this.#noteAppend(source, appendAgain(despiteShortage(this.#store), record, tail))
  }

  /** Counts work that appended nothing, such as skipping a message. */
  countSkipped(): void {
    this.#messagesLeft -= 1
  }

  /** Stops deliveries. Resolves when the messages that were appended are written. */
  async close(): Promise<void> {
    this.#isOver = true
    clearImmediate(this.#immediate)
    while (this.#touched.size > 0 && this.#store.log.refusal === undefined) {
      await new Promise((resolve) => setImmediate(resolve))
    }
    this.#unlisten()
  }

  onWritten(): void {
    if (this.#touched.size === 0) return
    for (const source of this.#touched) source.onWritten()
    this.#touched.clear()
  }

  onRolledBack(): void {
    for (const source of this.#touched) source.onRolledBack()
    this.#touched.clear()
  }

  onReput(): void {
    this.#release(this.#unbuilt)
  }

  onReady(): void {
    this.#release(this.#notReady)
  }

  onReadOnly(): void {
    this.#isOver = true
  }

  #noteAppend(source: DeliverySource, outcome: AppendOutcome): AppendOutcome {
    if (outcome !== AppendOutcome.APPENDED) return outcome
    this.#touched.add(source)
    this.#messagesLeft -= 1
    this.#bytesLeft -= this.#store.log.lastRecordBytes
    return outcome
  }

  #deliver(): void {
    this.#immediate = undefined
    this.#messagesLeft = TICK_MESSAGES_MAX
    this.#bytesLeft = TICK_BYTES_MAX
    const sources = this.#scheduled
    this.#scheduled = []
    const unfinished: DeliverySource[] = []
    for (const source of sources) {
      if (this.isLimitReached) this.schedule(source)
      else if (this.#serve(source) === DeliverOutcome.MORE) unfinished.push(source)
    }
    for (const source of unfinished) this.schedule(source)
  }

  #serve(source: DeliverySource): DeliverOutcome {
    const { reputOffset } = this.#store
    const outcome = this.#tryToDeliver(source)
    if (outcome === DeliverOutcome.NOT_READY) this.#notReady.add(source)
    if (outcome === DeliverOutcome.UNBUILT) {
      this.#unbuilt.add(source)
      // Ask for the event first, then look again: so no unit built in between is missed.
      if (!this.#store.wantReput(reputOffset)) this.#release(this.#unbuilt)
    }
    return outcome
  }

  /** Besides its records, a source reads the ends of the queues that it delivers to. */
  #tryToDeliver(source: DeliverySource): DeliverOutcome {
    try {
      return source.deliver(this)
    } catch (error) {
      if (!isFailedRead(error)) throw error
      this.#store.reads.retryPolicy.report(error)
      if (this.#failed.size === 0)
        setTimeout(() => this.#release(this.#failed), READ_RETRY_MS).unref()
      this.#failed.add(source)
      return DeliverOutcome.IDLE
    }
  }

  #release(waiting: Set<DeliverySource>): void {
    const released = [...waiting]
    waiting.clear()
    for (const source of released) this.schedule(source)
  }
}

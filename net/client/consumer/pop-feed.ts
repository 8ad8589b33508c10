import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { within } from '../../../engine/base/within.ts'
import { Share } from '../../protocol/lite-rules.ts'
import type { PoppedMessage, PopSource } from '../pop/pop-source.ts'

/** Options of a {@link PopFeed}. */
export interface PopFeedOptions {
  readonly source: PopSource
  readonly countMax: number
  readonly invisibleMs: number
  /** Pause after a pop that brings messages. */
  readonly intervalMs: number
  /** Whether the consumer can hold a larger number of messages of this feed. */
  readonly hasRoom: (feed: PopFeed) => boolean
  /** Limit of {@link PopFeed.heldBytes}, which one message may exceed. */
  readonly bytesMax: () => number
  /** Resolves when the consumer is not paused. */
  readonly resumed: () => Promise<void>
  /** Takes the messages of a pop that lasted `ms` milliseconds. */
  readonly accept: (feed: PopFeed, messages: readonly PoppedMessage[], ms: number) => void
}

/** Longest time that a broker holds a pop, in milliseconds, as with Java's push consumer. */
const WAIT_MS = 15_000
/** Pause after a wait without a message, in milliseconds. A broker may end each wait at once. */
const SPACING_MS = 10
/** Size that the first pop expects: the default limit of a message. */
const FIRST_MESSAGE_BYTES = 4 * MIB

/** Pops from one source, one request after the other, until it is stopped. */
export class PopFeed {
  /** Totals of its messages that the consumer holds. */
  heldCount = 0
  heldBytes = 0
  readonly share: Share = new Share()
  /** Ends after the last pop, and the release of its messages if the feed is stopped. */
  lastPop: Promise<unknown> | undefined
  readonly #options: PopFeedOptions
  #isStopped = false
  #interval: Promise<void> | undefined
  /** Size of the largest message in the last pop. A pop can ask only for a number of them. */
  #messageBytes = FIRST_MESSAGE_BYTES
  #room: PromiseWithResolvers<void> | undefined
  /** The last release, or pop that the broker does not hold. It probably brings messages. */
  #promptPop: Promise<unknown> | undefined

  constructor(options: PopFeedOptions) {
    this.#options = options
    void this.#run()
  }

  get source(): PopSource {
    return this.#options.source
  }

  /** Whether the next pop has to wait for room. */
  get isFull(): boolean {
    return !this.#options.hasRoom(this) || this.#freeBytes <= 0
  }

  /** Lets the feed check its room again. */
  wake(): void {
    this.#room?.resolve()
  }

  /** Pops no more. Resolves when the messages that were on their way are released. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.wake()
    await this.#promptPop
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    const { resumed } = this.#options
    for (let waitMs = 0; ;) {
      await resumed()
      if (this.#isStopped) return
      if (!this.isFull) {
        const step = this.#step(waitMs)
        this.lastPop = step
        if (waitMs === 0) this.#promptPop = step
        waitMs = await step
        await this.#interval
      } else {
        this.#room = Promise.withResolvers()
        const leftMs = this.share.fallsAtMs - performance.now()
        await (Number.isFinite(leftMs) ? within(leftMs, this.#room.promise) : this.#room.promise)
      }
    }
  }

  /** Pops once, and returns the wait of the next pop. Never rejects. */
  async #step(waitMs: number): Promise<number> {
    const { invisibleMs, source } = this.#options
    const fitting = Math.ceil(this.#freeBytes / this.#messageBytes)
    const countMax = Math.min(this.#options.countMax, fitting)
    const startedMs = performance.now()
    try {
      const result = await source.pop({ countMax, invisibleMs, waitMs })
      if (this.#isStopped) await source.release(result.messages)
      else if (result.messages.length > 0) await this.#take(result.messages, startedMs)
      else if (waitMs > 0 && !result.hasMore) await pause(SPACING_MS)
      return result.hasMore ? 0 : WAIT_MS
    } catch (error) {
      if (!this.#isStopped) await pause(source.noteFailure(error))
      return WAIT_MS
    }
  }

  /** Releases what does not fit, because the messages are larger than those before. */
  async #take(messages: readonly PoppedMessage[], startedMs: number): Promise<void> {
    const { accept, intervalMs, source } = this.#options
    if (intervalMs > 0) this.#interval = pause(intervalMs)
    this.#messageBytes = Math.max(...messages.map(({ pulled }) => pulled.memoryBytes))
    let [count, freeBytes] = [0, this.#freeBytes]
    do freeBytes -= messages[count++]!.pulled.memoryBytes
    while (count < messages.length && freeBytes > 0)
    accept(this, messages.slice(0, count), performance.now() - startedMs)
    if (count === messages.length) return
    this.#promptPop = source.release(messages.slice(count))
    await this.#promptPop
  }

  get #freeBytes(): number {
    return this.#options.bytesMax() - this.heldBytes
  }
}

function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false })
}

import { setTimeout as sleep } from 'node:timers/promises'
import { type Deferred, deferred } from '../../../engine/base/deferred.ts'
import type { PopResult, PopSource } from '../pop/pop-source.ts'

/** Options of a {@link PopFeed}. */
export interface PopFeedOptions {
  readonly source: PopSource
  readonly countMax: number
  readonly invisibleMs: number
  /** Whether the consumer can hold more messages of this feed. */
  readonly hasRoom: (feed: PopFeed) => boolean
  /** Resolves when the consumer is not paused. */
  readonly resumed: () => Promise<void>
  /** Takes the messages of a pop that lasted `ms` milliseconds. */
  readonly accept: (feed: PopFeed, result: PopResult, ms: number) => void
}

/** Longest time that a broker holds a pop, in milliseconds, as with Java's push consumer. */
const WAIT_MS = 15_000
/** Pause after a wait without a message, in milliseconds. A broker may end each wait at once. */
const SPACING_MS = 10

/** Pops from one source, one request after the other, until it is stopped. */
export class PopFeed {
  /** Totals of its messages that the consumer holds. */
  heldCount = 0
  heldBytes = 0
  readonly #options: PopFeedOptions
  #isStopped = false
  #room: Deferred<void> | undefined
  /** The last pop that the broker does not hold. It probably brings messages. */
  #promptPop: Promise<unknown> | undefined

  constructor(options: PopFeedOptions) {
    this.#options = options
    void this.#run()
  }

  get source(): PopSource {
    return this.#options.source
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
    const { hasRoom, resumed } = this.#options
    for (let waitMs = 0; ; ) {
      await resumed()
      if (this.#isStopped) return
      if (hasRoom(this)) {
        const step = this.#step(waitMs)
        if (waitMs === 0) this.#promptPop = step
        waitMs = await step
      } else {
        this.#room = deferred()
        await this.#room.promise
      }
    }
  }

  /** Pops once, and returns the wait of the next pop. Never rejects. */
  async #step(waitMs: number): Promise<number> {
    const { accept, countMax, invisibleMs, source } = this.#options
    const startedMs = performance.now()
    try {
      const result = await source.pop({ countMax, invisibleMs, waitMs })
      if (this.#isStopped) await source.release(result.messages)
      else if (result.messages.length > 0) accept(this, result, performance.now() - startedMs)
      else if (waitMs > 0 && !result.hasMore) await pause(SPACING_MS)
      return result.hasMore ? 0 : WAIT_MS
    } catch (error) {
      if (!this.#isStopped) await pause(source.noteFailure(error))
      return WAIT_MS
    }
  }
}

function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false })
}

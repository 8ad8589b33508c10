import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { PoppedMessage } from '../pop/pop-source.ts'
import type { ConsumeSource } from './dispatcher.ts'
import type { PopFeed } from './pop-feed.ts'
import { ProcessQueue, type QueueLimits } from './process-queue.ts'

/** The feed of a batch has the limits. */
const NO_LIMITS: QueueLimits = {
  countMax: Number.MAX_SAFE_INTEGER,
  bytesMax: Number.MAX_SAFE_INTEGER,
  spanMax: Number.MAX_SAFE_INTEGER,
}

export interface BatchOwner {
  readonly isOrderly: boolean
  /** Has to acknowledge the messages. */
  readonly onConsumed: (batch: PoppedBatch, messages: readonly PoppedMessage[]) => void
  readonly onFailure: (batch: PoppedBatch, messageCount: number, pauseMs: number) => void
}

/** The first messages of an orderly batch, from their first call until they are consumed. */
interface Head {
  readonly messages: readonly PulledMessage[]
  /** By `performance.now()`. */
  readonly calledMs: number
  readonly hasFailed: boolean
}

/** Messages of one queue from one pop, or several with `batchWaitMs`, until they are consumed. */
export class PoppedBatch implements ConsumeSource {
  readonly queue: MessageQueue
  readonly key: string
  readonly feed: PopFeed
  readonly processQueue: ProcessQueue
  readonly hasOneTopic = true
  /** Messages that this consumer keeps invisible, by their offset. */
  readonly #held = new Map<number, PoppedMessage>()
  readonly #owner: BatchOwner
  #head: Head | undefined
  /** Its part of the feed's `dueCount`. */
  #dueCount = 0

  /** `messages` have rising offsets. */
  constructor(feed: PopFeed, messages: readonly PoppedMessage[], owner: BatchOwner) {
    const { message, queueOffset } = messages[0]!.pulled
    this.queue = message.queue
    this.feed = feed
    this.key = queueKey(message.queue)
    this.#owner = owner
    this.processQueue = new ProcessQueue(queueOffset, () => NO_LIMITS)
    this.add(messages)
  }

  /** `messages` have rising offsets, from `processQueue.nextOffset` on. */
  add(messages: readonly PoppedMessage[]): void {
    const { feed, processQueue } = this
    const all = messages.map(({ pulled }) => pulled)
    processQueue.put(all, processQueue.nextOffset)
    for (const popped of messages) {
      this.#held.set(popped.pulled.queueOffset, popped)
      feed.heldCount += 1
      feed.heldBytes += popped.pulled.memoryBytes
    }
    this.#recount()
  }

  get held(): readonly PoppedMessage[] {
    return [...this.#held.values()]
  }

  get isEmpty(): boolean {
    return this.#held.size === 0
  }

  /** The messages that wait behind those of the last orderly call. */
  get uncalled(): readonly PulledMessage[] {
    const lastOffset = this.#head?.messages.at(-1)?.queueOffset ?? -1
    return this.held.map(({ pulled }) => pulled).filter((one) => one.queueOffset > lastOffset)
  }

  /** Whether its orderly call has failed, or has lasted since this time. */
  isStuck(sinceMs: number): boolean {
    return this.#head !== undefined && (this.#head.hasFailed || this.#head.calledMs <= sinceMs)
  }

  onCall(messages: readonly PulledMessage[], calledMs: number): void {
    if (!this.#owner.isOrderly) return
    this.#head = { messages, calledMs, hasFailed: this.#head?.hasFailed ?? false }
    this.#recount()
  }

  onFailure(messages: readonly PulledMessage[], pauseMs: number): void {
    this.#head = { messages, calledMs: 0, hasFailed: true }
    this.#recount()
    this.#owner.onFailure(this, messages.length, pauseMs)
  }

  /** The held message of which `pulled` is a delivery; undefined when it is of another batch. */
  find(pulled: PulledMessage): PoppedMessage | undefined {
    const popped = this.#held.get(pulled.queueOffset)
    // A repeated delivery is a copy, which shares the body.
    return popped?.pulled.message.body === pulled.message.body ? popped : undefined
  }

  onSuccess(): void {
    this.feed.share.noteSuccess()
  }

  readonly complete = (messages: readonly PulledMessage[]): void => {
    this.processQueue.remove(messages)
    this.#head = undefined
    this.#owner.onConsumed(this, this.take(messages))
  }

  /** Holds these messages no more. Returns those that were held. */
  take(messages: readonly PulledMessage[]): readonly PoppedMessage[] {
    const taken = messages.flatMap(({ queueOffset }) => this.#held.get(queueOffset) ?? [])
    for (const { pulled } of taken) {
      this.#held.delete(pulled.queueOffset)
      this.feed.heldCount -= 1
      this.feed.heldBytes -= pulled.memoryBytes
    }
    this.#recount()
    return taken
  }

  /** Tells the feed how many messages keep the listener busy: not those behind an orderly call. */
  #recount(): void {
    const head = this.#head
    const callable = head === undefined ? this.#held.size : head.messages.length
    const dueCount = Math.min(callable, this.#held.size)
    this.feed.share.dueCount += dueCount - this.#dueCount
    this.#dueCount = dueCount
    this.feed.wake()
  }
}

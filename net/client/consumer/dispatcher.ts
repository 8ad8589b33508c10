import { Fifo } from '../instance/fifo.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import { isRetryTopic } from '../message/resource-name.ts'
import type { ProcessQueue } from './process-queue.ts'
import type { QueuePauses } from './queue-pauses.ts'

/** The messages that share the limits of flow control. */
export interface Flow {
  /** Whether no more arrive until some are consumed. */
  readonly isFull: boolean
}

/** An assigned queue, or the messages of one pop from a queue. */
export interface ConsumeSource {
  readonly queue: MessageQueue
  readonly processQueue: ProcessQueue
  /** For popped messages, which count for its limits instead of those of `processQueue`. */
  readonly feed?: Flow
  /** Whether even a retry queue has only one topic, so that its pause holds up no other. */
  readonly hasOneTopic?: boolean
  /** Removes consumed messages from `processQueue`, and advances the offset to commit. `nowMs` is
   *  by `performance.now`, and saves a reading of the clock. */
  readonly complete: (messages: readonly PulledMessage[], nowMs?: number) => void
  /** The listener gets these messages. `nowMs` is by `performance.now`. */
  onCall?(messages: readonly PulledMessage[], nowMs: number): void
  /** The listener has consumed messages. A dead letter is completed without this. */
  onSuccess?(): void
  /** An orderly call has failed, and is repeated with these messages after `pauseMs`. */
  onFailure?(messages: readonly PulledMessage[], pauseMs: number): void
}

/** Takes the messages of sources. */
export interface MessageTarget {
  /** Adds messages in the order of their offsets. */
  add(source: ConsumeSource, messages: readonly PulledMessage[]): void
  /** Delivers no more messages of a source. Resolves when a call in progress, whose result still
   *  counts, has ended; returns undefined without one. */
  finish(source: ConsumeSource): Promise<void> | undefined
}

/** A change of the inbox after each message would defeat the CPU's caches. */
const TURN_MS = 5

/** The waiting messages of one source and topic. Only a retry queue has several topics. */
export class Inbox {
  readonly source: ConsumeSource
  readonly topic: string
  readonly queueKey: string
  readonly waiting = new Fifo<PulledMessage>()
  /** Messages that an orderly listener has got but not committed (`autoCommit` is false). */
  readonly uncommitted: PulledMessage[] = []
  /** Number of reasons for which the inbox has to wait. */
  blockCount = 0
  isInRotation = false

  constructor(source: ConsumeSource, topic: string) {
    this.source = source
    this.topic = topic
    this.queueKey = queueKey(source.queue)
  }

  /**
   * Removes the first message, and up to `countMax` in all. An unreadable one comes alone.
   * @param isBeyond true for a later message that has to stay
   */
  take(
    countMax: number,
    isBeyond?: (message: ReceivedMessage) => boolean,
  ): readonly PulledMessage[] {
    const { waiting } = this
    const taken = [waiting.shift()!]
    if (taken[0]!.failure !== undefined) return taken
    while (taken.length < countMax && waiting.size > 0 && waiting.first!.failure === undefined) {
      if (isBeyond?.(waiting.first!.message)) break
      taken.push(waiting.shift()!)
    }
    return taken
  }
}

/**
 * Holds the prefetched messages of a consumer, and decides which are delivered next, to a listener
 * or a poll. Topics take turns, and so do the queues of a topic: no backlog delays the others.
 */
export class Dispatcher implements MessageTarget {
  readonly #pauses: QueuePauses | undefined
  readonly #onReady: () => void
  readonly #postponesRetries: boolean
  readonly #inboxes = new Map<ConsumeSource, Map<string, Inbox>>()
  /** Inboxes by topic, both in the order of their turns. One that is not ready drops out. */
  readonly #rotation = new Map<string, Fifo<Inbox>>()
  #current: Inbox | undefined
  #turnEndMs = 0

  /**
   * @param onReady called when {@link next} may have an inbox again
   * @param pauses given when a paused topic, with its retries, is not to be delivered
   * @param postponesRetries the caller takes the retries of a paused topic too, to send them back
   */
  constructor(onReady: () => void, pauses?: QueuePauses, postponesRetries = false) {
    this.#postponesRetries = postponesRetries
    this.#pauses = pauses
    this.#onReady = onReady
  }

  add(source: ConsumeSource, messages: readonly PulledMessage[]): void {
    if (source.processQueue.isDropped) return
    const inboxes = this.#inboxes.get(source) ?? new Map<string, Inbox>()
    this.#inboxes.set(source, inboxes)
    const isSplit = this.#pauses !== undefined && isRetryTopic(source.queue.topic)
    let inbox: Inbox | undefined
    for (const pulled of messages) {
      const { topic } = isSplit ? pulled.message : source.queue
      if (inbox?.topic !== topic) {
        inbox = inboxes.get(topic) ?? new Inbox(source, topic)
        inboxes.set(topic, inbox)
      }
      inbox.waiting.push(pulled)
    }
    for (const each of inboxes.values()) this.#offer(each)
  }

  finish(source: ConsumeSource): undefined {
    for (const inbox of this.#inboxes.get(source)?.values() ?? []) {
      inbox.blockCount += 1
      // A pause or a hung listener may keep the inbox for long.
      while (inbox.waiting.size > 0) inbox.waiting.shift()
    }
    this.#inboxes.delete(source)
  }

  /** Delivers no message of a source from this offset on. */
  truncate(source: ConsumeSource, queueOffset: number): void {
    for (const { waiting } of this.#inboxes.get(source)?.values() ?? []) {
      for (let count = waiting.size; count > 0; count -= 1) {
        const pulled = waiting.shift()!
        if (pulled.queueOffset < queueOffset) waiting.push(pulled)
      }
    }
  }

  /** The inbox whose turn is next; undefined when no message can be delivered. */
  rotate(): Inbox | undefined {
    for (const [topic, inboxes] of this.#rotation) {
      this.#rotation.delete(topic)
      for (let inbox = inboxes.shift(); inbox !== undefined; inbox = inboxes.shift()) {
        inbox.isInRotation = this.#isReady(inbox)
        if (!inbox.isInRotation) continue
        inboxes.push(inbox)
        this.#rotation.set(topic, inboxes)
        return inbox
      }
    }
    return undefined
  }

  /** Does the same as {@link rotate}, but lets an inbox keep its turn for {@link TURN_MS}. */
  next(nowMs: number): Inbox | undefined {
    const current = this.#current
    if (current !== undefined && nowMs < this.#turnEndMs && this.#isReady(current)) return current
    this.#turnEndMs = nowMs + TURN_MS
    this.#current = this.rotate()
    return this.#current
  }

  /** Skips `inbox` until the returned function is called. */
  block(inbox: Inbox): () => void {
    inbox.blockCount += 1
    return () => {
      inbox.blockCount -= 1
      this.#offer(inbox)
    }
  }

  #offer(inbox: Inbox): void {
    if (!this.#isReady(inbox)) return
    if (!inbox.isInRotation) {
      inbox.isInRotation = true
      const inboxes = this.#rotation.get(inbox.topic) ?? new Fifo()
      inboxes.push(inbox)
      this.#rotation.set(inbox.topic, inboxes)
    }
    this.#onReady()
  }

  /** Blocks an inbox that it finds paused. */
  #isReady(inbox: Inbox): boolean {
    if (inbox.blockCount > 0 || inbox.waiting.size === 0) return false
    const isPostponed = this.#postponesRetries && inbox.source.hasOneTopic !== true
    const { topic } = isPostponed ? inbox.source.queue : inbox
    if (!this.#pauses?.has(topic)) return true
    void this.#pauses.resumed(topic).then(this.block(inbox))
    return false
  }
}

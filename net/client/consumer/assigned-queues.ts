import { assert } from '../../../engine/base/assert.ts'
import { within } from '../../../engine/base/within.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { EMPTY_BODY } from '../../remoting/remoting-command.ts'
import type { ClientLog } from '../instance/client-log.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { decodePulled } from '../message/pulled-messages.ts'
import type { ConsumeStats } from './consume-stats.ts'
import type { OffsetStore, QueueOffset } from './offset-store.ts'
import type { CachedMessages } from './process-queue.ts'
import type { PullClient } from './pull-client.ts'
import type { PullCounts } from './pull-size.ts'
import type { QueueBuffer } from './queue-buffer.ts'
import type { QueueLocks } from './queue-locks.ts'
import { QueuePauses } from './queue-pauses.ts'
import { QueuePuller } from './queue-puller.ts'
import { hasSameFilter, wants } from './subscription.ts'

/** Options of {@link AssignedQueues}. */
export interface AssignedQueuesOptions {
  readonly store: OffsetStore
  readonly pullClient: PullClient
  readonly pullCounts: PullCounts
  readonly pullIntervalMs: number
  /** Locks for consuming in order; undefined when queues need none. */
  readonly locks: QueueLocks | undefined
  readonly log: ClientLog
  /** Whether pulls carry the offset to commit. */
  readonly commitsWithPull: boolean
  readonly stats: ConsumeStats
  /** Makes the buffer for the messages of a queue. */
  readonly openSink: (queue: MessageQueue, startOffset: number) => QueueBuffer
  /** Finds out where to start in a queue. */
  readonly startOffsetOf: (queue: MessageQueue) => Promise<number>
  /** The current subscription to a topic. */
  readonly subscriptionTo: (topic: string) => SubscriptionData
  /** Runs the filter hooks; undefined when there are none. */
  readonly isWanted: ((message: ReceivedMessage) => boolean) | undefined
  /** Called when a broker does not know the subscription. */
  readonly onUnknownSubscription: () => Promise<void>
  /** Called when a queue can be assigned again that was busy when it was revoked. */
  readonly onFree: () => void
  /** Tells the application of a queue that it has gained or lost. */
  readonly announce: (event: 'onAssigned' | 'onRevoked', queue: MessageQueue) => void
}

/** State of an assigned queue. */
export interface QueueState {
  readonly queue: MessageQueue
  readonly cached: CachedMessages
  /** Start of the last pull, in ms since 1970. */
  readonly lastPullAtMs: number
}

/** A queue that is being revoked or restarted. */
interface Transition {
  readonly puller: QueuePuller
  /** Never rejects. */
  readonly ended: Promise<void>
}

/** The queues that are assigned to a consumer, each with its puller. */
export class AssignedQueues {
  readonly pauses = new QueuePauses()
  readonly #options: AssignedQueuesOptions
  readonly #pullers = new Map<string, QueuePuller>()
  /** The queues of the latest assignments. An earlier one may still wait for a broker. */
  readonly #wanted = new Map<string, MessageQueue>()
  readonly #transitions = new Map<string, Transition>()
  /** Offsets of revoked queues that could not be stored. */
  readonly #unstored = new Map<string, number>()
  /** Queues that the application knows as assigned. A seek or a restart is no event. */
  readonly #announced = new Map<string, MessageQueue>()
  #isStopped = false

  constructor(options: AssignedQueuesOptions) {
    this.#options = options
  }

  get count(): number {
    return this.#pullers.size
  }

  get list(): readonly MessageQueue[] {
    return [...this.#pullers.values()].map(({ queue }) => queue)
  }

  get states(): readonly QueueState[] {
    return [...this.#pullers.values()].map(({ lastPullAtMs, queue, sink }) => ({
      queue,
      cached: sink.cached,
      lastPullAtMs,
    }))
  }

  sinkOf(queue: MessageQueue): QueueBuffer | undefined {
    return this.#pullers.get(queueKey(queue))?.sink
  }

  /**
   * Assigns exactly these queues and revokes all others.
   * @throws {ClientError} when the offset to start at cannot be found out
   */
  async assignAll(queues: readonly MessageQueue[]): Promise<void> {
    await this.#revokeAllBut(queues, () => true)
    await Promise.all(queues.map((queue) => this.#assign(queue)))
  }

  /** Assigns exactly these queues of a topic. Returns false when some of them are not free yet. */
  async assignTopic(topic: string, queues: readonly MessageQueue[]): Promise<boolean> {
    await this.#revokeAllBut(queues, (queue) => queue.topic === topic)
    const missing = queues.filter((queue) => !this.#pullers.has(queueKey(queue)))
    const free = missing.filter((queue) => !this.#transitions.has(queueKey(queue)))
    const { locks } = this.#options
    const held = locks === undefined || free.length === 0 ? free : await locks.lock(free)
    const results = await Promise.all(held.map((queue) => this.#tryAssign(queue)))
    return held.length === missing.length && results.every((isAssigned) => isAssigned)
  }

  /** Removes a queue that another member has locked. Results of its messages do not count. */
  drop(queue: MessageQueue): void {
    const key = queueKey(queue)
    this.#pullers.get(key)?.close()
    this.#pullers.delete(key)
    // A call of the listener may be in progress for a queue that is being revoked.
    this.#transitions.get(key)?.puller.close()
    this.#forget(queue)
  }

  /** Restarts a queue that another member may have had meanwhile, from its committed offset. */
  reacquire(queue: MessageQueue): void {
    const puller = this.#pullers.get(queueKey(queue))
    if (puller === undefined) return
    this.#pullers.delete(queueKey(queue))
    const restarted = this.#transition(puller, () => this.#restartFromStore(puller))
    void restarted.then(() => this.#options.onFree())
  }

  /** Continues at another offset, and drops the messages that were pulled. */
  seek(queue: MessageQueue, offset: number): void {
    const puller = this.#pullers.get(queueKey(queue))
    assert(puller !== undefined, 'the queue is assigned')
    puller.close()
    this.#start(queue, offset)
  }

  /** Continues at new offsets in those of the queues that are assigned, and stores them. */
  async reset(offsets: readonly QueueOffset[]): Promise<void> {
    const { store } = this.#options
    for (const { queue } of offsets) this.#unstored.delete(queueKey(queue))
    const assigned = offsets.filter(({ queue }) => this.#pullers.has(queueKey(queue)))
    for (const { queue, offset } of assigned) {
      this.seek(queue, offset)
      store.set(queue, offset)
    }
    await store.persistAll()
  }

  /** Stops pulling and assigning. Pulled messages can still be consumed. */
  stop(): void {
    this.#isStopped = true
    for (const puller of this.#pullers.values()) puller.stop()
  }

  /** Resolves when all revoked queues are free, or after `timeoutMs`. */
  async settled(timeoutMs: number): Promise<void> {
    const ends = [...this.#transitions.values()].map(({ ended }) => ended)
    await within(timeoutMs, Promise.allSettled(ends))
  }

  /** Stops, and drops the messages that were pulled. */
  close(): void {
    this.stop()
    for (const puller of this.#pullers.values()) puller.close()
    for (const queue of this.#announced.values()) this.#announceLoss(queue)
  }

  async #revokeAllBut(
    kept: readonly MessageQueue[],
    isConcerned: (queue: MessageQueue) => boolean,
  ): Promise<void> {
    for (const [key, queue] of this.#wanted) if (isConcerned(queue)) this.#wanted.delete(key)
    for (const queue of kept) this.#wanted.set(queueKey(queue), queue)
    const lost = this.list.filter((queue) => !this.#wanted.has(queueKey(queue)))
    await Promise.all(lost.map((queue) => this.#revoke(queue)))
  }

  async #revoke(queue: MessageQueue): Promise<void> {
    const puller = this.#pullers.get(queueKey(queue))
    assert(puller !== undefined, 'the queue is assigned')
    this.#pullers.delete(queueKey(queue))
    const finishing = puller.finish()
    const revoked = this.#transition(puller, () => this.#finishRevoke(puller, finishing))
    if (finishing === undefined) return revoked
    // A listener may take long; the other queues do not wait for it.
    void revoked.then(() => this.#options.onFree())
  }

  /** Keeps a queue from being assigned until `work`, which must not reject, has ended. */
  #transition(puller: QueuePuller, work: () => Promise<void>): Promise<void> {
    const key = queueKey(puller.queue)
    const ended = work().finally(() => this.#transitions.delete(key))
    this.#transitions.set(key, { puller, ended })
    return ended
  }

  async #finishRevoke(puller: QueuePuller, finishing: Promise<void> | undefined): Promise<void> {
    const { locks, store } = this.#options
    const { queue } = puller
    await finishing
    puller.close()
    const offset = store.get(queue)
    const isStored = await store.persist(queue)
    if (!isStored && offset !== undefined) this.#unstored.set(queueKey(queue), offset)
    await locks?.unlock([queue])
    this.#forget(queue)
  }

  async #restartFromStore(puller: QueuePuller): Promise<void> {
    const { locks, startOffsetOf, store } = this.#options
    const { queue } = puller
    await puller.finish()
    puller.close()
    try {
      const offset = await startOffsetOf(queue)
      // The queue may have been lost again since the broker was asked.
      const isLost = locks?.isHeld(queue) === false || !this.#wanted.has(queueKey(queue))
      if (isLost) return await this.#release(queue)
      if (this.#isStopped) return
      const startOffset = Math.max(offset, store.get(queue) ?? 0)
      store.set(queue, startOffset)
      this.#start(queue, startOffset)
      // A new master may have an older offset.
      if (startOffset > offset) await store.persist(queue)
    } catch (error) {
      this.#logFailure(queue, error)
      await this.#release(queue)
    }
  }

  /** Unlocks a queue without storing its offset, because another member may be further. */
  async #release(queue: MessageQueue): Promise<void> {
    const { locks, store } = this.#options
    const offset = store.get(queue)
    if (offset !== undefined) this.#unstored.set(queueKey(queue), offset)
    this.#forget(queue)
    await locks?.unlock([queue])
  }

  #forget(queue: MessageQueue): void {
    const { pullClient, store } = this.#options
    store.remove(queue)
    pullClient.forget(queue)
    this.#announceLoss(queue)
  }

  #announceLoss(queue: MessageQueue): void {
    if (this.#announced.delete(queueKey(queue))) this.#options.announce('onRevoked', queue)
  }

  async #tryAssign(queue: MessageQueue): Promise<boolean> {
    try {
      await this.#assign(queue)
      return true
    } catch (error) {
      this.#logFailure(queue, error)
      await this.#options.locks?.unlock([queue])
      return false
    }
  }

  #logFailure(queue: MessageQueue, error: unknown): void {
    this.#options.log.failed('start', `cannot start with ${queueKey(queue)}`, error)
  }

  async #assign(queue: MessageQueue): Promise<void> {
    const key = queueKey(queue)
    await this.#transitions.get(key)?.ended
    if (this.#pullers.has(key)) return
    const offset = await this.#options.startOffsetOf(queue)
    if (this.#isStopped || this.#pullers.has(key)) return
    if (!this.#wanted.has(key)) return this.#options.locks?.unlock([queue])
    // The queue may have been revoked while its broker was away and could not store the offset.
    this.#start(queue, Math.max(offset, this.#unstored.get(key) ?? 0))
    this.#unstored.delete(key)
  }

  #start(assigned: MessageQueue, startOffset: number): void {
    // The application gets this object with each message.
    const queue = Object.freeze({ ...assigned })
    const { commitsWithPull, isWanted, locks, log, pullClient, pullCounts } = this.#options
    const { onUnknownSubscription, openSink, stats, store, subscriptionTo } = this.#options
    const puller = new QueuePuller({
      queue,
      startOffset,
      sink: openSink(queue, startOffset),
      log,
      counts: pullCounts,
      intervalMs: this.#options.pullIntervalMs,
      pull: async (offset, countMax) => {
        const mayCommit = commitsWithPull && locks?.isHeld(queue) !== false
        const commitOffset = mayCommit ? store.get(queue) : undefined
        const asked = subscriptionTo(queue.topic)
        const result = await pullClient.pull(queue, asked, { offset, countMax, commitOffset })
        const isCurrent = hasSameFilter(asked, subscriptionTo(queue.topic))
        if (isCurrent || result.status === 'OFFSET_ILLEGAL') return result
        // The earlier filter may have skipped messages that are wanted now.
        return { status: 'NO_NEW_MESSAGE', nextOffset: offset, body: EMPTY_BODY }
      },
      decode: (body, range) => {
        const subscription = subscriptionTo(queue.topic)
        const hasTags = subscription.tagsSet.length > 0
        const matches = (tags: string | undefined): boolean => wants(subscription, tags)
        return decodePulled(body, queue, {
          ...range,
          matches: hasTags ? matches : undefined,
          isWanted,
        })
      },
      onPulled: (count, ms) => stats.recordPull(queue.topic, count, ms),
      onFailed: () => {
        stats.failedPullCount += 1
      },
      resumed: () => this.pauses.resumed(queue.topic, queueKey(queue)),
      onUnknownSubscription,
    })
    this.#pullers.set(queueKey(queue), puller)
    if (this.#announced.has(queueKey(queue))) return
    this.#announced.set(queueKey(queue), queue)
    this.#options.announce('onAssigned', queue)
  }
}

import { performance } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import { POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { WorkInProgress } from '../instance/work-in-progress.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import { type PopContext, type PoppedMessage, PopSource } from '../pop/pop-source.ts'
import type { Consumption } from './consumption.ts'
import type { GroupMember } from './group-member.ts'
import { popContextOf } from './pop-context.ts'
import { PopFeed } from './pop-feed.ts'
import { type BatchOwner, PoppedBatch } from './popped-batch.ts'
import type { QueueLimits } from './process-queue.ts'
import {
  type MessageListener,
  type PushConsumerConfig,
  reconsumeTimesMaxOf,
} from './push-options.ts'
import { delayMsOf, retryLevelOf, TO_DEAD_LETTERS } from './retry-delays.ts'
import type { SendBack } from './send-back.ts'

/** Number of checks for messages to renew during one invisible time. */
const RENEWAL_CHECKS = 8
/** An orderly queue is stuck when a call for it has failed, or has lasted this many ms. */
const STUCK_MS = 1_000
/** The part of a feed's limits that stuck queues keep when these are reached. */
const STUCK_SHARE = 0.5

/**
 * The POP mode of a push consumer: pops from every broker of its topics, keeps the messages
 * invisible while they wait for the listener or are in it, and acknowledges them afterwards.
 * RocketMQ: `ConsumeMessagePopConcurrentlyService`, and the renewal of its proxy.
 */
export class PushPopping {
  readonly #config: PushConsumerConfig
  readonly #member: GroupMember
  readonly #consumption: Consumption
  readonly #limits: () => QueueLimits
  readonly #context: PopContext
  readonly #feeds = new Set<PopFeed>()
  readonly #batches = new Set<PoppedBatch>()
  /** The same by `queueKey`, if they are orderly: such a queue has one batch in flight. */
  readonly #ordered = new Map<string, PoppedBatch>()
  /** With `batchWaitMs`, the batch of each queue that later pops add to. */
  readonly #growing = new Map<string, PoppedBatch>()
  readonly #owner: BatchOwner
  /** Requests that a close waits for. */
  readonly #requests = new WorkInProgress()
  /** Stopped feeds whose pop may still bring messages. */
  readonly #stopping = new Set<PopFeed>()
  readonly #tasks: PeriodicTask[]
  #isStopped = false

  /** @param limits those of each feed */
  constructor(
    config: PushConsumerConfig,
    member: GroupMember,
    consumption: Consumption,
    limits: () => QueueLimits,
  ) {
    this.#config = config
    this.#member = member
    this.#consumption = consumption
    this.#limits = limits
    this.#context = popContextOf(member, config, config.invisibleMs)
    if (member.lite !== undefined) member.lite.onRemoved = () => this.#revokeUnwanted()
    const { isOrderly } = this.#context
    this.#owner = {
      isOrderly,
      onConsumed: (batch, messages) => this.#acknowledge(batch, messages),
      onFailure: (batch, messageCount, pauseMs) => this.#handBack(batch, messageCount, pauseMs),
    }
    const every = (intervalMs: number, name: string, run: () => void) =>
      new PeriodicTask({ name, intervalMs, log: member.instance.log, run: async () => run() })
    const renewalMs = config.invisibleMs / RENEWAL_CHECKS
    this.#tasks = [every(renewalMs, 'renewal of popped messages', () => this.#renew())]
    if (!isOrderly) return
    const makeRoom = () => {
      for (const feed of this.#feeds) this.#makeRoom(feed)
    }
    this.#tasks.push(every(STUCK_MS, 'release of stuck messages', makeRoom))
  }

  get feedCount(): number {
    return this.#feeds.size
  }

  /** Pops a topic from exactly these brokers, and releases the messages of the others. */
  assign(topic: string, brokerNames: ReadonlySet<string>): void {
    const missing = new Set(this.#isStopped ? [] : brokerNames)
    for (const feed of this.#feeds) {
      if (feed.source.topic !== topic || missing.delete(feed.source.brokerName)) continue
      void this.#stopFeed(feed)
      for (const batch of this.#batches) if (batch.feed === feed) void this.#revoke(batch)
    }
    for (const brokerName of missing) this.#feeds.add(this.#openFeed(topic, brokerName))
  }

  /** Whether the consumer still has the batch of an orderly queue. Drops one that has expired. */
  keeps(queue: MessageQueue): boolean {
    const batch = this.#ordered.get(queueKey(queue))
    if (batch === undefined) return false
    if (!isExpired(batch)) return true
    this.#drop(batch)
    return false
  }

  /**
   * Has the broker deliver a failed message again after a delay. Messages that were pulled, and
   * dead letters, go to `failed`.
   * @throws {ClientError} as any request
   */
  async sendBack(
    pulled: PulledMessage,
    delayLevel: number,
    failed: Pick<SendBack, 'send'>,
  ): Promise<void> {
    const batch = [...this.#batches].find((each) => each.find(pulled) !== undefined)
    if (batch === undefined) return failed.send(pulled, delayLevel)
    const { reconsumeTimes } = pulled.message
    const isDead = delayLevel < 0 || reconsumeTimes >= reconsumeTimesMaxOf(this.#config)
    if (isDead) return failed.send(pulled, TO_DEAD_LETTERS)
    const invisibleMs = delayMsOf(retryLevelOf(delayLevel, reconsumeTimes))
    for (const { receipt } of batch.take([pulled])) {
      void this.#track(batch.feed.source.settle('release', receipt.change({ invisibleMs })))
    }
  }

  /** Pops no more. */
  stop(): void {
    this.#isStopped = true
    for (const feed of this.#feeds) void this.#stopFeed(feed)
  }

  /** Releases the messages that are not consumed, and waits at most `timeoutMs` for brokers. */
  async end(timeoutMs: number): Promise<void> {
    this.stop()
    await Promise.all(this.#tasks.map((task) => task.stop()))
    for (const batch of this.#batches) this.#drop(batch)
    await within(timeoutMs, Promise.allSettled([this.#requests.ended()]))
  }

  /** Resolves when the pops of all stopped feeds have ended. */
  async popsEnded(): Promise<void> {
    for (const feed of this.#stopping) await feed.lastPop
  }

  async #stopFeed(feed: PopFeed): Promise<void> {
    this.#feeds.delete(feed)
    this.#stopping.add(feed)
    await this.#track(feed.stop())
    await feed.lastPop
    this.#stopping.delete(feed)
  }

  #openFeed(topic: string, brokerName: string): PopFeed {
    const { invisibleMs, pullCountMax } = this.#config
    const { queues, stats } = this.#member
    return new PopFeed({
      source: new PopSource(this.#context, { topic, brokerName }),
      countMax: Math.min(pullCountMax, POP_MESSAGE_COUNT_MAX),
      invisibleMs,
      intervalMs: this.#config.pullIntervalMs,
      hasRoom: (feed) => this.#hasRoom(feed),
      bytesMax: () => this.#limits().bytesMax,
      resumed: () => queues.pauses.resumed(topic),
      accept: (feed, messages, ms) => {
        stats.recordPull(topic, messages.length, ms)
        for (const ofQueue of byQueue(messages)) this.#add(feed, ofQueue)
      },
    })
  }

  /** Takes little more than the listener can use, because other members may be idle. */
  #hasRoom({ heldCount, share }: PopFeed): boolean {
    const { batchSizeMax, consumeConcurrency, pullCountMax } = this.#config
    const usable = consumeConcurrency * batchSizeMax + pullCountMax
    return share.countAt(performance.now()) < usable && heldCount < this.#limits().countMax
  }

  /**
   * Keeps stuck orderly queues from filling a feed. The messages behind the stuck ones go back to
   * the broker, where the queue stays locked.
   */
  #makeRoom(feed: PopFeed): void {
    const { bytesMax, countMax } = this.#limits()
    if (feed.heldCount < countMax && feed.heldBytes < bytesMax) return
    const sinceMs = performance.now() - STUCK_MS
    const stuck = [...this.#batches].filter((one) => one.feed === feed && one.isStuck(sinceMs))
    const held = stuck.flatMap((batch) => batch.held)
    const otherCount = feed.heldCount - held.length
    const otherBytes = held.reduce((rest, { pulled }) => rest - pulled.memoryBytes, feed.heldBytes)
    const isCrowded = () =>
      feed.heldCount - otherCount > STUCK_SHARE * countMax ||
      feed.heldBytes - otherBytes > STUCK_SHARE * bytesMax
    for (const batch of stuck) if (isCrowded()) this.#releaseUncalled(batch)
  }

  #releaseUncalled(batch: PoppedBatch): void {
    const { uncalled } = batch
    if (uncalled.length === 0) return
    this.#consumption.truncate(batch, uncalled[0]!.queueOffset)
    void this.#track(batch.feed.source.release(batch.take(uncalled)))
  }

  /**
   * Lets a failed orderly queue pause at its broker, which counts the attempt. Any member may then
   * make the next one. A broker that cannot count leaves that to this member.
   */
  #handBack(batch: PoppedBatch, messageCount: number, pauseMs: number): void {
    const { feed } = batch
    if (!feed.source.hasExactAttempts) return this.#makeRoom(feed)
    feed.share.noteFailure(messageCount, pauseMs, performance.now())
    this.#releaseUncalled(batch)
    const change = { invisibleMs: pauseMs }
    for (const { receipt } of this.#forget(batch)) {
      void this.#track(feed.source.settle('release', receipt.change(change)))
    }
  }

  #add(feed: PopFeed, messages: readonly PoppedMessage[]): void {
    const batch = this.#batchWith(feed, messages)
    if (this.#context.isOrderly) {
      // After a failover, a second batch may repeat the one in flight.
      const repeated = this.#ordered.get(batch.key)
      if (repeated !== undefined) this.#forget(repeated)
      this.#ordered.set(batch.key, batch)
    }
    this.#batches.add(batch)
    const all = messages.map(({ pulled }) => pulled)
    // It waits for the call of an earlier batch, and is stuck if that one is.
    if (this.#consumption.isBusy(batch.queue)) batch.onCall(all.slice(0, 1), performance.now())
    this.#consumption.add(batch, all)
  }

  /** A call of the listener has messages of one batch, so a call that waits needs that to grow. */
  #batchWith(feed: PopFeed, messages: readonly PoppedMessage[]): PoppedBatch {
    if (this.#config.batchWaitMs === 0) return new PoppedBatch(feed, messages, this.#owner)
    const { message, queueOffset } = messages[0]!.pulled
    const known = this.#growing.get(queueKey(message.queue))
    if (known?.feed === feed && known.processQueue.nextOffset <= queueOffset) {
      known.add(messages)
      return known
    }
    const batch = new PoppedBatch(feed, messages, this.#owner)
    this.#growing.set(batch.key, batch)
    return batch
  }

  #acknowledge(batch: PoppedBatch, messages: readonly PoppedMessage[]): void {
    const { source } = batch.feed
    for (const { receipt } of messages) void this.#track(source.settle('ack', receipt.ack()))
    if (batch.isEmpty) this.#forget(batch)
  }

  #renew(): void {
    const { invisibleMs } = this.#config
    for (const batch of this.#batches) {
      if (isExpired(batch)) this.#drop(batch)
      for (const { receipt } of batch.held) {
        if (receipt.isBusy || receipt.leftMs > invisibleMs / 2) continue
        void batch.feed.source.settle('renewal', receipt.change({ invisibleMs }))
      }
    }
  }

  #revokeUnwanted(): void {
    for (const batch of this.#batches) {
      if (this.#member.lite?.wants(batch.queue.liteTopic) === false) void this.#revoke(batch)
    }
  }

  /** No other member may get the messages of an orderly call in progress. */
  async #revoke(batch: PoppedBatch): Promise<void> {
    await this.#consumption.finish(batch)
    this.#drop(batch)
  }

  /** Gives up a batch, and lets other members have its messages. */
  #drop(batch: PoppedBatch): void {
    void this.#track(batch.feed.source.release(this.#forget(batch)))
  }

  /** Returns the messages that were still held. Their results do not count. */
  #forget(batch: PoppedBatch): readonly PoppedMessage[] {
    this.#batches.delete(batch)
    if (this.#ordered.get(batch.key) === batch) this.#ordered.delete(batch.key)
    if (this.#growing.get(batch.key) === batch) this.#growing.delete(batch.key)
    batch.processQueue.drop()
    void this.#consumption.finish(batch)
    return batch.take(batch.held.map(({ pulled }) => pulled))
  }

  /** `request` must not reject. */
  async #track(request: Promise<void>): Promise<void> {
    this.#requests.begin()
    await request
    this.#requests.end()
  }
}

/**
 * Makes a manual commit a failure of the listener. It would wait for later messages of the queue,
 * which a broker sends only when the earlier ones are acknowledged.
 */
export function withoutManualCommits(onMessage: MessageListener): MessageListener {
  return async (messages, context) => {
    const result = await onMessage(messages, context)
    if (context.autoCommit) return result
    context.autoCommit = true
    throw invalidOption('autoCommit', false, "true with requestMode 'pop'")
  }
}

function isExpired(batch: PoppedBatch): boolean {
  return batch.held.some(({ receipt }) => receipt.leftMs <= 0)
}

function byQueue(messages: readonly PoppedMessage[]): Iterable<readonly PoppedMessage[]> {
  const queues = new Map<string, PoppedMessage[]>()
  for (const popped of messages) {
    const key = queueKey(popped.pulled.message.queue)
    const ofQueue = queues.get(key) ?? []
    queues.set(key, ofQueue)
    ofQueue.push(popped)
  }
  return queues.values()
}

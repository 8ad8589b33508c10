import { types } from 'node:util'
import { BackgroundLifecycle } from '../../../engine/base/background-lifecycle.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { checkedQueue, checkedText } from '../instance/arguments.ts'
import { ClientCounters, type ConsumerStats } from '../instance/client-stats.ts'
import type { ConsumeHooks } from '../instance/hook-calls.ts'
import {
  invalidOption,
  listOf,
  requireInteger,
  requireOptions,
  TIMEOUT_MS_MAX,
} from '../instance/option-merge.ts'
import { retryWhileAway } from '../instance/retry-while-away.ts'
import { findQueues } from '../instance/route-lookup.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { unwrapMessage, unwrapQueue, wrapNamespace, wrapQueue } from '../message/namespace.ts'
import { hasTime, nextSlice } from '../message/time-slice.ts'
import { warnUnknownOptions } from '../producer/unknown-fields.ts'
import { queueLimitsOf } from './consumer-options.ts'
import { openConsumeHooks } from './consumer-trace.ts'
import { Dispatcher, type Inbox } from './dispatcher.ts'
import { GroupMember } from './group-member.ts'
import {
  type LitePullConsumerConfig,
  type LitePullConsumerOptions,
  POLL_TIMEOUT_MS,
  type PollOptions,
  parseLitePullConsumerOptions,
} from './lite-pull-options.ts'
import { type PullCounts, pullCountsOf } from './pull-size.ts'
import { QueueBuffer } from './queue-buffer.ts'
import type { Filter } from './subscription.ts'

/** Place in a queue: an offset, the first message, the end after the last one, or the first
 *  message that was stored at a time or later. */
export type SeekTarget = number | 'first' | 'last' | Date

/** Longest time that a broker holds a pull until messages arrive, and time limit for its answer, in
 *  milliseconds (Java: brokerSuspendMaxTimeMillis, consumerTimeoutMillisWhenSuspend). */
const SUSPEND_MS = 20_000
const PULL_TIMEOUT_MS = 30_000
/** Pulls are limited only by their number of messages (Java: Integer.MAX_VALUE). */
const PULL_BYTES_MAX = 0x7fff_ffff

/**
 * Returns messages when the application polls them, and pulls them ahead. It either subscribes to
 * topics and shares their queues with the other consumers of the group, or consumes the queues that
 * the application assigns.
 *
 * ```ts
 * await using consumer = await LitePullConsumer.start({
 *   nameServers: ['127.0.0.1:9876'],
 *   group: 'audit',
 *   subscriptions: { Orders: '*' },
 * })
 * for await (const message of consumer) await archive(message.body)
 * ```
 *
 * With `autoCommit`, messages count as consumed at the next poll: if the process dies before, they
 * are delivered again. After the last poll, such as that of a loop that ends with `break`, call
 * `commit`.
 */
export class LitePullConsumer
  extends BackgroundLifecycle
  implements AsyncIterable<ReceivedMessage>
{
  readonly #config: LitePullConsumerConfig
  readonly #member: GroupMember
  readonly #dispatcher = new Dispatcher(() => this.#wakePollers())
  /** Polls that wait for a message. */
  readonly #pollers = new Set<() => void>()
  readonly #counters = new ClientCounters()
  readonly #hooks: ConsumeHooks
  #mode: 'none' | 'subscribe' | 'assign' = 'none'
  #isBeyond: ((message: ReceivedMessage) => boolean) | undefined

  private constructor(config: LitePullConsumerConfig, pullCounts: PullCounts) {
    super()
    this.#config = config
    const { hooks, trace } = openConsumeHooks(config)
    if (trace !== undefined) this.attach(trace)
    this.#hooks = hooks
    this.#member = this.attach(
      new GroupMember({
        config,
        consumeType: 'CONSUME_ACTIVELY',
        producerGroups: [],
        commitsWithPull: false,
        pullCounts,
        pull: {
          isLite: true,
          messageBytesMax: PULL_BYTES_MAX,
          suspendMs: SUSPEND_MS,
          timeoutMs: PULL_TIMEOUT_MS,
        },
        openSink: (queue, startOffset) => this.#openQueue(queue, startOffset),
        properties: new Map([
          ['autoCommit', String(config.autoCommit)],
          ['pullBatchSize', String(config.pullCountMax)],
          ['pullThresholdForAll', String(config.totalCountMax)],
        ]),
      }),
    )
    this.markOpen()
  }

  /**
   * Starts a consumer. With `subscriptions` it joins the group, and resolves when it has its share
   * of the queues.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`, `CLIENT_SUBSCRIPTION_INVALID`,
   *   `CLIENT_NAME_SERVER_UNREACHABLE`, `CLIENT_OFFSET_FILE_UNREADABLE`, and
   *   `CLIENT_REQUEST_REFUSED` when a broker does not support a filter
   */
  static async start(options: LitePullConsumerOptions): Promise<LitePullConsumer> {
    const config = parseLitePullConsumerOptions(options)
    warnUnknownOptions(options, config.logger)
    const consumer = new LitePullConsumer(config, pullCountsOf(options, config))
    const filters = new Map<string, Filter>(Object.entries(config.subscriptions))
    try {
      await consumer.#member.store.load()
      if (filters.size > 0) await consumer.#subscribe(filters)
    } catch (error) {
      await consumer.close()
      throw error
    }
    return consumer
  }

  /** Id of this consumer at the brokers: `ip@instanceName`. */
  get clientId(): string {
    return this.#member.instance.clientId
  }

  /** Returns the total of polled messages, without a request. */
  stats(): ConsumerStats {
    return this.#counters.ofConsumer(this.#member.stats.failedPullCount)
  }

  /** Queues that are assigned to this consumer at the moment. */
  get assigned(): readonly MessageQueue[] {
    return this.#member.queues.list.map((queue) => this.#unwrapped(queue))
  }

  /**
   * Subscribes to one more topic, or to the same topic with another filter. The filter applies to
   * all messages that are sent after this has resolved.
   * @throws {ClientError} as {@link start}
   */
  subscribe(topic: string, filter: Filter = '*'): Promise<void> {
    return this.#subscribe(new Map([[topic, filter]]))
  }

  /** Unsubscribes from a topic. When this resolves, no poll returns its messages any more. */
  async unsubscribe(topic: string): Promise<void> {
    const inner = wrapNamespace(this.#config.namespace, topic)
    await this.hold.during(() => this.#member.unsubscribe(inner))
  }

  /**
   * Consumes exactly these queues, also if other consumers do so. Starts at the offsets that the
   * group has committed, or else as `consumeFrom` says. When this resolves, no poll returns
   * messages of other queues.
   * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID` after `subscribe`, and as any request
   */
  async assign(queues: readonly MessageQueue[]): Promise<void> {
    const wanted = this.#wrappedAll(queues)
    this.#enter('assign')
    await this.#ask(() => this.#member.queues.assignAll(wanted))
  }

  /**
   * Returns the queues of `topic` that can be consumed.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  async fetchQueues(topic: string): Promise<readonly MessageQueue[]> {
    this.#assertOpen()
    const inner = wrapNamespace(this.#config.namespace, checkedText('topic', topic))
    const { instance } = this.#member
    const lookUp = async () => (await instance.routes.refresh(inner))?.readQueues
    const message = `topic ${topic} has no queue to consume`
    const queues = await this.#ask(() => findQueues(instance, message, lookUp))
    return queues.map((queue) => this.#unwrapped(queue))
  }

  /**
   * Returns messages of one queue. Waits for them if there are none, and returns an empty list when
   * none arrive in time. Do not call it again before it has resolved.
   * @throws {ClientError} `CLIENT_CLOSED`, `CLIENT_OPTION_INVALID`, and `CLIENT_BODY_UNREADABLE`
   *   each  time until `seek` skips the message
   */
  async poll(options: PollOptions = {}): Promise<readonly ReceivedMessage[]> {
    requireOptions(options)
    const { timeoutMs = POLL_TIMEOUT_MS, countMax = this.#config.pullCountMax } = options
    requireInteger({ timeoutMs }, 'timeoutMs', 0)
    requireInteger({ countMax }, 'countMax', 1)
    this.#assertOpen()
    if (this.#config.autoCommit) this.#updateOffsets()
    const deadlineMs = performance.now() + timeoutMs
    for (;;) {
      if (!hasTime()) await nextSlice()
      if (this.status !== 'open') return []
      const inbox = this.#nextInbox()
      if (inbox !== undefined) return this.#take(inbox, countMax)
      const leftMs = deadlineMs - performance.now()
      if (leftMs <= 0) return []
      await this.#nextPull(Math.min(leftMs, TIMEOUT_MS_MAX))
    }
  }

  /** Polls one message after the other until the consumer is closed. */
  async *[Symbol.asyncIterator](): AsyncGenerator<ReceivedMessage, void, undefined> {
    while (this.status === 'open') yield* await this.poll({ countMax: 1 })
  }

  /**
   * Commits the offsets after all polled messages of the assigned queues. When this resolves, the
   * brokers have them, or the offset file of a broadcasting consumer. Messages are delivered again
   * if their queue was revoked before, or if a broker is killed before it has saved its offsets.
   * @throws {ClientError} `CLIENT_OFFSET_FILE_UNWRITABLE` when broadcasting, and as any request
   */
  async commit(): Promise<void> {
    this.#assertOpen()
    this.#updateOffsets()
    await this.#ask(() => this.#member.store.commitAll())
  }

  /**
   * Returns the offset that the group has committed for `queue`; undefined when there is none.
   * @throws {ClientError} as any request
   */
  async committed(queue: MessageQueue): Promise<number | undefined> {
    this.#assertOpen()
    return this.#ask(() => this.#member.store.fetch(this.#wrapped(queue), false))
  }

  /**
   * Continues at another place in an assigned queue. From the call on, no poll returns a message
   * from the former place, unless the seek fails. Seeks take effect in the order of their calls.
   * @throws {ClientError} `CLIENT_QUEUE_NOT_ASSIGNED`, `CLIENT_OFFSET_OUT_OF_RANGE`, and as any
   *   request
   */
  async seek(at: MessageQueue, to: SeekTarget): Promise<void> {
    this.#assertOpen()
    const queue = this.#wrapped(at)
    this.#assertAssigned(queue)
    const key = queueKey(queue)
    const { seeks } = this.#member.queues.pauses
    const seeking = this.#seek(queue, to, seeks.get(key))
    const ended: Promise<unknown> = Promise.allSettled([seeking]).then(() => {
      if (seeks.get(key) === ended) seeks.delete(key)
    })
    seeks.set(key, ended)
    await seeking
  }

  async #seek(queue: MessageQueue, to: SeekTarget, earlier?: Promise<unknown>): Promise<void> {
    await earlier
    const { offsets } = this.#member
    const { max, min, offset } = await this.#ask(async () => {
      const [first, last] = await Promise.all([offsets.min(queue), offsets.max(queue)])
      return { min: first, max: last, offset: await this.#offsetAt(queue, to, first, last) }
    })
    if (!Number.isSafeInteger(offset) || offset < min || offset > max) {
      const message = `offset ${offset} of ${queueKey(queue)} is not between ${min} and ${max}`
      throw new ClientError('CLIENT_OFFSET_OUT_OF_RANGE', message)
    }
    // A close or a rebalance may have taken the queue away meanwhile.
    this.#assertOpen()
    this.#assertAssigned(queue)
    this.#member.queues.seek(queue, offset)
  }

  /** Stops pulling these queues until {@link resume}. Pulled messages can still be polled, also
   *  those of a pull in progress. */
  pause(queues: readonly MessageQueue[]): void {
    for (const queue of this.#wrappedAll(queues)) this.#member.queues.pauses.pause(queueKey(queue))
  }

  /** Continues to pull these queues after {@link pause}. */
  resume(queues: readonly MessageQueue[]): void {
    for (const queue of this.#wrappedAll(queues)) this.#member.queues.pauses.resume(queueKey(queue))
  }

  /** @internal Ends each queue before its first message for which `isBeyond` is true. */
  stopAt(isBeyond: (message: ReceivedMessage) => boolean): void {
    this.#isBeyond = isBeyond
  }

  /** @internal All messages before it are polled, filtered or gone; undefined unless assigned. */
  positionOf(queue: MessageQueue): number | undefined {
    return this.#member.queues.sinkOf(this.#wrapped(queue))?.position
  }

  protected override async drain(): Promise<void> {
    this.#wakePollers()
    await this.#member.stopPulling()
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#wakePollers()
    await this.#member.destroy(reason)
  }

  async #subscribe(filters: ReadonlyMap<string, Filter>): Promise<void> {
    this.#enter('subscribe')
    const { namespace } = this.#config
    const wrapped = [...filters].map(
      ([topic, filter]) => [wrapNamespace(namespace, topic), filter] as const,
    )
    await this.hold.during(() => this.#member.subscribe(new Map(wrapped)))
  }

  #enter(mode: 'subscribe' | 'assign'): void {
    this.#assertOpen()
    if (this.#mode !== 'none' && this.#mode !== mode) {
      const message = 'a consumer can either subscribe to topics or assign queues, not both'
      throw new ClientError('CLIENT_SUBSCRIPTION_INVALID', message)
    }
    this.#mode = mode
  }

  #assertOpen(): void {
    if (this.status === 'open') return
    throw new ClientError('CLIENT_CLOSED', 'the consumer is closed')
  }

  #assertAssigned(queue: MessageQueue): void {
    if (this.#member.queues.sinkOf(queue) !== undefined) return
    throw new ClientError(
      'CLIENT_QUEUE_NOT_ASSIGNED',
      `${queueKey(queue)} is not assigned to this consumer`,
    )
  }

  /** Runs `call`, and repeats it while servers are away. */
  #ask<T>(call: () => Promise<T>): Promise<T> {
    return this.hold.during(() => retryWhileAway(this.#config.requestTimeoutMs, call))
  }

  /** Blocks the inboxes whose queue has a seek in progress, or has come to its stop. */
  #nextInbox(): Inbox | undefined {
    for (;;) {
      const inbox = this.#dispatcher.rotate()
      if (inbox === undefined) return undefined
      const seek = this.#member.queues.pauses.seeks.get(inbox.queueKey)
      if (seek !== undefined) void seek.then(this.#dispatcher.block(inbox))
      else if (this.#isBeyond?.(inbox.waiting.first!.message)) this.#dispatcher.block(inbox)
      else return inbox
    }
  }

  /** @throws {ClientError} `CLIENT_BODY_UNREADABLE`, until a seek skips the message */
  #take(inbox: Inbox, countMax: number): readonly ReceivedMessage[] {
    const { failure } = inbox.waiting.first!
    if (failure !== undefined) throw failure
    const taken = inbox.take(countMax, this.#isBeyond)
    const messages = taken.map(({ message }) => unwrapMessage(this.#config.namespace, message))
    inbox.source.complete(taken)
    this.#counters.succeededCount += messages.length
    this.#hooks.returned(this.#config.group, messages)
    return messages
  }

  /** Resolves when messages have arrived, after `timeoutMs`, or at the close. */
  #nextPull(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer)
        this.#pollers.delete(wake)
        resolve()
      }
      const timer = setTimeout(wake, timeoutMs)
      this.#pollers.add(wake)
    })
  }

  #wakePollers(): void {
    for (const wake of this.#pollers) wake()
  }

  #wrapped(queue: MessageQueue): MessageQueue {
    return wrapQueue(this.#config.namespace, checkedQueue(queue))
  }

  /** @throws {ClientError} `CLIENT_OPTION_INVALID` unless `queues` is a list of queues */
  #wrappedAll(queues: readonly MessageQueue[]): readonly MessageQueue[] {
    return listOf('queues', queues).map((queue) => this.#wrapped(queue))
  }

  #unwrapped(queue: MessageQueue): MessageQueue {
    return unwrapQueue(this.#config.namespace, queue)
  }

  #offsetAt(
    queue: MessageQueue,
    to: SeekTarget,
    min: number,
    max: number,
  ): number | Promise<number> {
    if (typeof to === 'number') return to
    if (to === 'first') return min
    if (to === 'last') return max
    if (!types.isDate(to)) throw invalidOption('target', to, "an offset, 'first', 'last' or a Date")
    return this.#member.offsets.atTime(queue, to.getTime())
  }

  #openQueue(queue: MessageQueue, startOffset: number): QueueBuffer {
    const limits = () => queueLimitsOf(this.#config, this.#member.queues.count)
    return new QueueBuffer({ queue, startOffset, limits, target: this.#dispatcher })
  }

  /** Marks all polled messages as consumed. */
  #updateOffsets(): void {
    for (const queue of this.#member.queues.list) {
      this.#member.store.set(queue, this.#member.queues.sinkOf(queue)!.position)
    }
  }
}

import { BackgroundLifecycle } from '../../../engine/base/background-lifecycle.ts'
import { clearTimeout, setTimeout, sleep } from '../../../engine/base/real-timers.ts'
import { checkedText } from '../instance/arguments.ts'
import type { ConsumerStats } from '../instance/client-stats.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapNamespace, unwrapQueue, wrapNamespace } from '../message/namespace.ts'
import { checkTopic, retryTopicOf } from '../message/resource-name.ts'
import type { LiteStart } from '../pop/lite-subscription.ts'
import { warnUnknownOptions } from '../producer/unknown-fields.ts'
import { consumeDirectly } from './consume-directly.ts'
import { queueLimitsOf } from './consumer-options.ts'
import { openConsumeHooks } from './consumer-trace.ts'
import { Consumption } from './consumption.ts'
import { DropFailed } from './drop-failed.ts'
import { GroupMember, type OrderOptions, type PopOptions } from './group-member.ts'
import { ListenerCalls } from './listener-calls.ts'
import { ListenerLog } from './listener-log.ts'
import { CONSUME_POP } from './pop-options.ts'
import type { QueueLimits } from './process-queue.ts'
import { type PullCounts, pullCountsOf } from './pull-size.ts'
import {
  type PushConsumerConfig,
  type PushConsumerOptions,
  parsePushConsumerOptions,
  pushPropertiesOf,
  reconsumeTimesMaxOf,
} from './push-options.ts'
import { PushPopping, withoutManualCommits } from './push-popping.ts'
import { QueueBuffer } from './queue-buffer.ts'
import { ALL_TOPICS } from './queue-pauses.ts'
import { INNER_PRODUCER_GROUP, SendBack } from './send-back.ts'
import type { Filter } from './subscription.ts'

/** Longest time that a broker holds a pull until messages arrive, and time limit for its answer, in
 *  milliseconds (Java: BROKER_SUSPEND_MAX_TIME_MILLIS, CONSUMER_TIMEOUT_MILLIS_WHEN_SUSPEND). */
const SUSPEND_MS = 15_000
const PULL_TIMEOUT_MS = 30_000
/** Time for which a close waits for a listener that called it without `await`, in milliseconds. */
const OWN_CALL_MS = 50
/** After so many milliseconds a close logs what it waits for. */
const CLOSE_LOG_MS = 2_000

/**
 * Calls a listener with the messages of its topics as they arrive. The consumers of a group share
 * the messages: each goes to one of them, at least once. A message that fails is delivered again
 * later.
 *
 * ```ts
 * await using consumer = await PushConsumer.start({
 *   nameServers: ['127.0.0.1:9876'],
 *   group: 'billing',
 *   subscriptions: { Orders: 'paid || refunded' },
 *   onMessage: async ([message]) => {
 *     await book(message.body)
 *     return 'success'
 *   },
 * })
 * ```
 */
export class PushConsumer extends BackgroundLifecycle {
  readonly #config: PushConsumerConfig
  readonly #member: GroupMember
  readonly #calls: ListenerCalls
  readonly #consumption: Consumption
  /** Undefined unless the consumer pops. */
  readonly #popping: PushPopping | undefined
  /** Number of calls of the listener that await a close of this consumer. */
  #closingCallCount = 0
  /** The last limits. A full queue asks for them after each message. */
  #shared: { readonly queueCount: number; readonly limits: QueueLimits } | undefined

  private constructor(config: PushConsumerConfig, pullCounts: PullCounts) {
    super()
    this.#config = config
    this.#member = this.attach(
      new GroupMember({
        config,
        consumeType: this.#isPopping ? CONSUME_POP : 'CONSUME_PASSIVELY',
        producerGroups: [INNER_PRODUCER_GROUP],
        commitsWithPull: config.messageModel === 'clustering',
        pullCounts,
        pull: {
          isLite: false,
          messageBytesMax: config.pullBytesMax,
          suspendMs: SUSPEND_MS,
          timeoutMs: PULL_TIMEOUT_MS,
        },
        openSink: (queue, startOffset) => this.#openQueue(queue, startOffset),
        properties: pushPropertiesOf(config),
        consumeDirectly: (record, brokerName) =>
          consumeDirectly(this.#calls, { record, brokerName, isOrderly: this.#isOrderly }),
        listenerCalls: () => this.#calls.inProgress,
        order: this.#orderOptions(),
        pop: this.#popOptions(),
      }),
    )
    const { consumeTimeoutMs, group, logger, namespace, onMessage } = config
    const { hooks, trace } = openConsumeHooks(config)
    if (trace !== undefined) this.attach(trace)
    this.#calls = new ListenerCalls({
      group,
      namespace,
      onMessage: this.#isPopping && this.#isOrderly ? withoutManualCommits(onMessage) : onMessage,
      isOrderly: this.#isOrderly,
      consumeTimeoutMs,
      stats: this.#member.stats,
      hooks,
      listenerLog: new ListenerLog({
        group: unwrapNamespace(namespace, group),
        isOrderly: this.#isOrderly,
        isBroadcast: config.messageModel === 'broadcasting',
        reconsumeTimesMax: reconsumeTimesMaxOf(config),
        logger,
      }),
      logger,
    })
    this.#consumption = this.#openConsumption()
    if (this.#isPopping) {
      this.#popping = new PushPopping(config, this.#member, this.#consumption, () => this.#limits())
    }
    // Keeps the process alive until the consumer is closed.
    this.hold.begin()
    void this.closed.then(() => this.hold.end())
    this.markOpen()
  }

  /**
   * Starts a consumer, which joins the group. Resolves when it has its share of the queues. Topics
   * need not exist yet.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`, `CLIENT_SUBSCRIPTION_INVALID`,
   *   `CLIENT_NAME_SERVER_UNREACHABLE`, `CLIENT_OFFSET_FILE_UNREADABLE`, and
   *   `CLIENT_REQUEST_REFUSED` when a broker does not support a filter
   */
  static async start(options: PushConsumerOptions): Promise<PushConsumer> {
    const config = parsePushConsumerOptions(options)
    warnUnknownOptions(options, config.logger)
    const consumer = new PushConsumer(config, pullCountsOf(options, config))
    const filters = new Map<string, Filter>(
      Object.entries(config.subscriptions).map(([topic, filter]) => [
        wrapNamespace(config.namespace, topic),
        filter,
      ]),
    )
    // Broadcast messages are retried here, and have no retry topic.
    if (config.messageModel === 'clustering') filters.set(retryTopicOf(config.group), '*')
    try {
      await consumer.#member.store.load()
      await consumer.#member.subscribe(filters)
      await consumer.#member.lite?.begin(config.liteTopics)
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

  /** Returns the totals of messages, failures and listener time, without a request. */
  stats(): ConsumerStats {
    return this.#consumption.counters.ofConsumer(this.#member.stats.failedPullCount)
  }

  /** Queues that are assigned to this consumer at the moment, with those of the retry topic. Popped
   *  topics have none. */
  get assigned(): readonly MessageQueue[] {
    const { namespace } = this.#config
    return this.#member.queues.list.map((queue) => unwrapQueue(namespace, queue))
  }

  /**
   * Subscribes to one more topic, or to the same topic with another filter. The filter applies to
   * all messages that are sent after this has resolved.
   * @throws {ClientError} as {@link start}
   */
  subscribe(topic: string, filter: Filter = '*'): Promise<void> {
    return this.#member.subscribe(new Map([[wrapNamespace(this.#config.namespace, topic), filter]]))
  }

  /** Unsubscribes from a topic. When this resolves, no further call of the listener starts for it,
   *  except with retries from the group's retry queue. Calls in progress go on. */
  unsubscribe(topic: string): Promise<void> {
    return this.#member.unsubscribe(wrapNamespace(this.#config.namespace, topic))
  }

  /** The lite topics that this consumer subscribes to. */
  get liteTopics(): readonly string[] {
    return this.#member.lite?.names ?? []
  }

  /**
   * Subscribes to more lite topics of the `parentTopic`. They need not exist yet. `from` moves the
   * whole group in those that are new to this consumer; otherwise it continues at its offset.
   * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, `CLIENT_OPTION_INVALID`, and as any
   *   request, for example over a quota. Then it has subscribed to none of them
   */
  async subscribeLite(liteTopics: string | readonly string[], from?: LiteStart): Promise<void> {
    await this.#member.requireLite().add(liteTopics, from)
  }

  /**
   * Unsubscribes from lite topics. No further call of the listener starts for them.
   * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request
   */
  async unsubscribeLite(liteTopics: string | readonly string[]): Promise<void> {
    await this.#member.requireLite().remove(liteTopics)
  }

  /** Starts no more pulls and calls of the listener until {@link resume}. Calls in progress go on,
   *  and the consumer keeps its queues. RocketMQ: `DefaultMQPushConsumer.suspend`. */
  pause(): void {
    this.#member.queues.pauses.pause(ALL_TOPICS)
  }

  /** Continues after {@link pause}. Topics with a pause of their own stay paused. */
  resume(): void {
    this.#member.queues.pauses.resume(ALL_TOPICS)
  }

  /**
   * Does the same as {@link pause} for one topic and its retries, until {@link resumeTopic}.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  pauseTopic(topic: string): void {
    this.#member.queues.pauses.pause(this.#checkedTopic(topic))
  }

  /**
   * Continues after {@link pauseTopic}.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  resumeTopic(topic: string): void {
    this.#member.queues.pauses.resume(this.#checkedTopic(topic))
  }

  /**
   * Waits for the calls of the listener in progress, at most `closeTimeoutMs`, commits the offsets
   * and leaves the group. No further call starts, and popped messages that are not consumed are
   * visible again. When the listener itself calls it, it resolves before that call has
   * ended, whose result still counts.
   */
  override close(): Promise<void> {
    const closing = super.close()
    if (!this.#calls.isCalling()) return closing
    this.#closingCallCount += 1
    return Promise.race([closing, this.#othersEnded()])
  }

  protected override async drain(): Promise<void> {
    const { closeTimeoutMs, logger } = this.#config
    const timer = setTimeout(() => {
      const calls = `${this.#calls.count} calls of its listener, at most ${closeTimeoutMs} ms`
      logger.warn(`a consumer of ${this.#config.group} is closing and waits for ${calls}`)
    }, CLOSE_LOG_MS)
    this.#popping?.stop()
    await Promise.all([this.#member.stopPulling(), this.#consumption.end(closeTimeoutMs)])
    clearTimeout(timer)
    await this.#popping?.end(this.#config.requestTimeoutMs)
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#popping?.stop()
    await Promise.all([this.#consumption.end(0), this.#member.destroy(reason)])
    await this.#popping?.end(0)
  }

  /** Resolves when no call is in progress but those that await a close, which cannot end before. */
  async #othersEnded(): Promise<void> {
    await this.#calls.atMost(this.#closingCallCount)
    await sleep(OWN_CALL_MS)
  }

  #checkedTopic(topic: string): string {
    checkTopic(checkedText('topic', topic), 'CLIENT_OPTION_INVALID')
    return wrapNamespace(this.#config.namespace, topic)
  }

  get #isOrderly(): boolean {
    return this.#config.consumeMode === 'orderly'
  }

  get #isPopping(): boolean {
    return this.#config.requestMode === 'pop'
  }

  /** The group's retry topic is always pulled: it may have messages from the time of pulls. */
  #isPopped(topic: string): boolean {
    return this.#isPopping && topic !== retryTopicOf(this.#config.group)
  }

  #popOptions(): PopOptions {
    return {
      lite: this.#config,
      isPopped: (topic) => this.#isPopped(topic),
      assign: (topic, brokerNames) => this.#popping?.assign(topic, brokerNames),
      ended: async () => this.#popping?.popsEnded(),
    }
  }

  #limits(): QueueLimits {
    const queueCount = this.#member.queues.count + (this.#popping?.feedCount ?? 0)
    if (this.#shared?.queueCount !== queueCount) {
      this.#shared = { queueCount, limits: this.#limitsOf(queueCount) }
    }
    return this.#shared.limits
  }

  #limitsOf(queueCount: number): QueueLimits {
    const { batchSizeMax, consumeConcurrency, queueSpanMax } = this.#config
    return {
      ...queueLimitsOf(this.#config, queueCount),
      // Messages that are consumed in order leave no gaps, so their number limits the span.
      spanMax: this.#isOrderly ? Number.MAX_SAFE_INTEGER : queueSpanMax,
      busyCountMax: (this.#isOrderly ? 1 : consumeConcurrency) * batchSizeMax,
    }
  }

  /** Broadcasting consumers need no locks: each of them consumes every queue. */
  #orderOptions(): OrderOptions | undefined {
    const { lockIntervalMs, messageModel } = this.#config
    if (!this.#isOrderly || messageModel === 'broadcasting') return undefined
    return {
      lockIntervalMs,
      isBusy: (queue) => this.#consumption.isBusy(queue),
    }
  }

  #openConsumption(): Consumption {
    const { locks, queues } = this.#member
    const failed = this.#openSendBack()
    return new Consumption({
      config: this.#config,
      calls: this.#calls,
      retries: this.#member.store.retries,
      pauses: queues.pauses,
      isHeld: (queue) =>
        (this.#isPopped(queue.topic) ? this.#popping?.keeps(queue) : locks?.isHeld(queue)) ?? true,
      postpone:
        failed instanceof SendBack && !this.#isOrderly
          ? (pulled) => failed.postpone(pulled)
          : undefined,
      sendBack: (pulled, delayLevel) => {
        if (this.#isOrderly) return failed.sendAsNew(pulled)
        return (
          this.#popping?.sendBack(pulled, delayLevel, failed) ?? failed.send(pulled, delayLevel)
        )
      },
    })
  }

  /** Decides what happens to messages that the listener fails to consume. */
  #openSendBack(): Pick<SendBack, 'send' | 'sendAsNew'> {
    const { group, logger, messageModel } = this.#config
    if (messageModel === 'broadcasting') return new DropFailed(logger)
    const reconsumeTimesMax = reconsumeTimesMaxOf(this.#config)
    const isClosed = () => this.status === 'closed'
    return new SendBack(this.#member.instance, { group, reconsumeTimesMax, isClosed })
  }

  #openQueue(queue: MessageQueue, startOffset: number): QueueBuffer {
    const { retries } = this.#member.store
    const consumption = this.#consumption
    retries?.open(queue, startOffset)
    return new QueueBuffer({
      queue,
      startOffset,
      limits: () => this.#limits(),
      target: {
        add: (source, pulled) => consumption.add(source, retries?.admit(source, pulled) ?? pulled),
        finish: (source) => consumption.finish(source),
      },
      onProgress: (offset) => this.#member.store.set(queue, offset),
    })
  }
}

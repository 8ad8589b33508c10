import { BackgroundLifecycle } from '../../../engine/base/background-lifecycle.ts'
import { POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import { checkedTimeoutMs } from '../instance/arguments.ts'
import { ClientCounters, type ConsumerStats } from '../instance/client-stats.ts'
import { itemsOf } from '../instance/given-values.ts'
import type { ConsumeHooks } from '../instance/hook-calls.ts'
import { invalidOption, requireInteger, requireOptions } from '../instance/option-merge.ts'
import { WorkInProgress } from '../instance/work-in-progress.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { queueKey } from '../message/message-queue.ts'
import { unwrapMessage, wrapNamespace } from '../message/namespace.ts'
import type { LiteStart } from '../pop/lite-subscription.ts'
import type { PoppedMessage } from '../pop/pop-source.ts'
import type { Receipt } from '../pop/receipt.ts'
import { Receiver } from '../pop/receiver.ts'
import { warnUnknownOptions } from '../producer/unknown-fields.ts'
import { openConsumeHooks } from './consumer-trace.ts'
import { GroupMember, WITHOUT_PULLS } from './group-member.ts'
import { popContextOf } from './pop-context.ts'
import { CONSUME_POP, INVISIBLE_MS_MAX, INVISIBLE_MS_MIN, type PopConfig } from './pop-options.ts'
import {
  parseSimpleConsumerOptions,
  RECEIVE_TIMEOUT_MS,
  type ReceiveOptions,
  type SimpleConsumerOptions,
} from './simple-options.ts'
import type { Filter } from './subscription.ts'

/**
 * Receives messages and acknowledges each of them (POP). A received message is invisible to the
 * group for a time, and is delivered again unless it is acknowledged by then. All members of a
 * group receive from all queues, so there is no rebalance. When `close` resolves, all calls of
 * `ack` have ended, and only messages that `receive` has returned are still invisible.
 *
 * ```ts
 * await using consumer = await SimpleConsumer.start({
 *   nameServers: ['127.0.0.1:9876'],
 *   group: 'thumbnails',
 *   subscriptions: { Uploads: '*' },
 * })
 * for (const message of await consumer.receive()) {
 *   await render(message.body)
 *   await consumer.ack(message)
 * }
 * ```
 */
export class SimpleConsumer extends BackgroundLifecycle implements AsyncIterable<ReceivedMessage> {
  readonly #config: PopConfig
  readonly #member: GroupMember
  readonly #receiver: Receiver
  readonly #counters = new ClientCounters()
  readonly #hooks: ConsumeHooks
  readonly #receipts = new WeakMap<ReceivedMessage, Receipt>()
  readonly #receiving = new WorkInProgress(this.hold)
  /** Calls of `ack` and `extend`. */
  readonly #settling = new WorkInProgress(this.hold)

  private constructor(config: PopConfig) {
    super()
    this.#config = config
    const { hooks, trace } = openConsumeHooks(config)
    if (trace !== undefined) this.attach(trace)
    this.#hooks = hooks
    this.#member = this.attach(
      new GroupMember({
        ...WITHOUT_PULLS,
        config,
        consumeType: CONSUME_POP,
        producerGroups: [],
        properties: new Map([['popInvisibleTime', String(config.invisibleMs)]]),
        pop: {
          lite: config,
          isPopped: () => true,
          assign: (topic, brokerNames) => this.#receiver.assign(topic, brokerNames),
          ended: () => this.#receiving.ended(),
        },
      }),
    )
    this.#receiver = new Receiver(popContextOf(this.#member, config, config.requestTimeoutMs))
    this.markOpen()
  }

  /**
   * Starts a consumer, which joins the group. Topics need not exist yet.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`, `CLIENT_SUBSCRIPTION_INVALID`,
   *   `CLIENT_NAME_SERVER_UNREACHABLE`, and `CLIENT_REQUEST_REFUSED` when a broker does not support
   *   a filter
   */
  static async start(options: SimpleConsumerOptions): Promise<SimpleConsumer> {
    const config = parseSimpleConsumerOptions(options)
    warnUnknownOptions(options, config.logger)
    const consumer = new SimpleConsumer(config)
    try {
      await consumer.#subscribe(Object.entries(config.subscriptions))
      await consumer.hold.during(async () => consumer.#member.lite?.begin(config.liteTopics))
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

  /** Returns the total of received messages, without a request. */
  stats(): ConsumerStats {
    return this.#counters.ofConsumer(this.#member.stats.failedPullCount)
  }

  /**
   * Subscribes to one more topic, or to the same topic with another filter. The filter applies to
   * all messages that are sent after this has resolved.
   * @throws {ClientError} as {@link start}
   */
  subscribe(topic: string, filter: Filter = '*'): Promise<void> {
    return this.#subscribe([[topic, filter]])
  }

  /** Unsubscribes from a topic. When this resolves, `receive` returns none of its messages any
   *  more. Its received messages can still be acknowledged. */
  async unsubscribe(topic: string): Promise<void> {
    const inner = wrapNamespace(this.#config.namespace, topic)
    await this.hold.during(() => this.#member.unsubscribe(inner))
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
    await this.hold.during(() => this.#member.requireLite().add(liteTopics, from))
  }

  /**
   * Unsubscribes from lite topics. Their received messages can still be acknowledged.
   * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, and as any request
   */
  async unsubscribeLite(liteTopics: string | readonly string[]): Promise<void> {
    await this.hold.during(() => this.#member.requireLite().remove(liteTopics))
  }

  /**
   * Returns messages of one topic and broker, which take turns. Waits at all brokers if there are
   * none, and returns an empty list when none arrive in time, also while brokers are unreachable.
   * Several calls may be in progress.
   * @throws {ClientError} `CLIENT_CLOSED`, `CLIENT_OPTION_INVALID`, and `CLIENT_REQUEST_REFUSED`
   *   when every broker rejects the consumer until the timeout, for example without permission
   */
  async receive(options: ReceiveOptions = {}): Promise<readonly ReceivedMessage[]> {
    requireOptions(options)
    const { countMax = POP_MESSAGE_COUNT_MAX, invisibleMs = this.#config.invisibleMs } = options
    const waitMs = checkedTimeoutMs(options.timeoutMs ?? RECEIVE_TIMEOUT_MS)
    requireInteger({ countMax }, 'countMax', 1, POP_MESSAGE_COUNT_MAX)
    requireInteger({ invisibleMs }, 'invisibleMs', INVISIBLE_MS_MIN, INVISIBLE_MS_MAX)
    this.#assertOpen()
    const request = { countMax, invisibleMs, waitMs }
    this.#receiving.begin()
    return this.#deliver(await this.#receiver.receive(request).finally(() => this.#receiving.end()))
  }

  /** Receives one message after the other until the consumer is closed. Each needs an `ack`. */
  async *[Symbol.asyncIterator](): AsyncGenerator<ReceivedMessage, void, undefined> {
    while (this.status === 'open') yield* await this.receive({ countMax: 1 })
  }

  /**
   * Acknowledges messages that `receive` has returned, so that they are not delivered again. Calls
   * of the same tick of the event loop share a request.
   * @throws {ClientError} `CLIENT_RECEIPT_EXPIRED` after the invisible time, `CLIENT_CLOSED`,
   *   `CLIENT_OPTION_INVALID` for another message, and as any request
   */
  async ack(messages: ReceivedMessage | readonly ReceivedMessage[]): Promise<void> {
    await this.#settle(messages, (receipt) => receipt.ack())
  }

  /**
   * Makes messages invisible for `invisibleMs` from now on: longer to go on with their work, or
   * shorter for an early retry, with 0 at once. RocketMQ: `changeInvisibleDuration`.
   * @throws {ClientError} as {@link ack}, and `CLIENT_RECEIPT_EXPIRED` after an `ack`
   */
  async extend(
    messages: ReceivedMessage | readonly ReceivedMessage[],
    invisibleMs: number,
  ): Promise<void> {
    requireInteger({ invisibleMs }, 'invisibleMs', 0, INVISIBLE_MS_MAX)
    await this.#settle(messages, (receipt) => receipt.change({ invisibleMs }))
  }

  protected override async drain(): Promise<void> {
    this.#receiver.close()
    await this.#settling.ended()
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#receiver.close()
    await this.#member.destroy(reason)
  }

  async #subscribe(filters: readonly (readonly [string, Filter])[]): Promise<void> {
    this.#assertOpen()
    const { namespace } = this.#config
    const wrapped = new Map(
      filters.map(([name, filter]) => [wrapNamespace(namespace, name), filter]),
    )
    await this.hold.during(() => this.#member.subscribe(wrapped))
  }

  /** Makes one request for each message, and throws the first failure when all have ended. */
  async #settle(
    given: ReceivedMessage | readonly ReceivedMessage[],
    request: (receipt: Receipt) => Promise<void>,
  ): Promise<void> {
    const receipts = (itemsOf(given) ?? [given]).map((message) => {
      const receipt = this.#receipts.get(message as ReceivedMessage)
      if (receipt !== undefined) return receipt
      throw invalidOption('messages', message, 'a message from `receive` of this consumer, no copy')
    })
    this.#assertOpen()
    this.#settling.begin()
    const results = await Promise.allSettled(receipts.map(request))
    this.#settling.end()
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  /** Leaves out messages whose body is unreadable. The broker delivers them again. */
  #deliver(popped: readonly PoppedMessage[]): readonly ReceivedMessage[] {
    const { consumeMode, group, namespace } = this.#config
    const blockedQueues = new Set<string>()
    const messages: ReceivedMessage[] = []
    for (const { pulled, receipt } of popped) {
      if (pulled.failure !== undefined) {
        this.#member.instance.log.failed('unreadable', 'not delivered', pulled.failure)
        if (consumeMode === 'orderly') blockedQueues.add(queueKey(pulled.message.queue))
      } else if (blockedQueues.size === 0 || !blockedQueues.has(queueKey(pulled.message.queue))) {
        const message = unwrapMessage(namespace, pulled.message)
        this.#receipts.set(message, receipt)
        messages.push(message)
      }
    }
    this.#counters.succeededCount += messages.length
    this.#hooks.returned(group, messages)
    return messages
  }

  #assertOpen(): void {
    if (this.status === 'open') return
    throw new ClientError('CLIENT_CLOSED', 'the consumer is closed')
  }
}

import { BackgroundLifecycle } from '../../../engine/base/background-lifecycle.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { UniqueMessageIds } from '../../../engine/format/message-id.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import { MessageQuery, type QueryOptions } from '../admin/message-query.ts'
import { checkedQueue, checkedText, checkedTimeoutMs } from '../instance/arguments.ts'
import { SEND_CHANNEL, traceSend } from '../instance/channels.ts'
import { ClientInstance } from '../instance/client-instance.ts'
import type { ProducerStats } from '../instance/client-stats.ts'
import { listOf } from '../instance/option-merge.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { QueueOffsets } from '../instance/queue-offsets.ts'
import { toClientError } from '../instance/remote-failure.ts'
import { retryWhileAway } from '../instance/retry-while-away.ts'
import { WorkInProgress } from '../instance/work-in-progress.ts'
import { ClientError } from '../message/client-error.ts'
import type {
  BatchSendResult,
  Message,
  ReceivedMessage,
  SendableMessage,
  SendOptions,
  SendResult,
} from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapMessage, unwrapQueue, wrapNamespace, wrapQueue } from '../message/namespace.ts'
import { yieldIfDue } from '../message/time-slice.ts'
import { sendTraceHook } from '../trace/trace-hooks.ts'
import { AutoBatch } from './auto-batch.ts'
import { sendParts, splitBatch } from './batch-split.ts'
import { checkPriority, checkSendOptions, toMessage } from './given-message.ts'
import { messageIdsOf } from './message-ids.ts'
import { recallMessage } from './message-recall.ts'
import { openTrace } from './open-trace.ts'
import {
  type MessageIds,
  type OutgoingMessage,
  prepareBatchEntries,
  prepareMessage,
} from './outgoing-message.ts'
import { type Outcome, ProducerCall } from './producer-call.ts'
import {
  type ProducerConfig,
  type ProducerOptions,
  parseProducerOptions,
} from './producer-options.ts'
import { choiceOf, chosenQueue } from './queue-choice.ts'
import { PendingReplies, type ReplyMessage, type RequestOptions } from './request-reply.ts'
import type { SendPlan } from './send.ts'
import { SendPipeline } from './send-pipeline.ts'
import { linkIn } from './send-waves.ts'
import { withSystemProperties } from './system-properties.ts'
import { SentFieldCheck, warnUnknownOptions } from './unknown-fields.ts'

const NO_OPTIONS: SendOptions = Object.freeze({})
/** Interval at which the producer looks for lost brokers (Java: LatencyFaultToleranceImpl). */
const DETECTOR_INTERVAL_MS = 3_000

/** The parts of a producer that its subclasses use. */
interface ProducerInternals {
  readonly config: ProducerConfig
  readonly instance: ClientInstance
  /** Runs `work` so that a close waits for its end. */
  readonly track: <T>(work: () => Promise<T>) => Promise<T>
  /** Sends a message alone, with properties whose names applications may not use. Calls `onId` with
   *  its unique id before each attempt that has a new one. Resolves with any status. */
  readonly sendWith: (
    message: SendableMessage,
    options: SendOptions,
    properties: Iterable<readonly [string, string]>,
    onId: (messageId: string) => void,
  ) => Promise<SendResult>
}

/**
 * Sends messages. One producer serves a whole process: it has one connection to each broker, and
 * may have thousands of sends in flight. When `close` resolves, all of them have ended.
 *
 * ```ts
 * await using producer = await Producer.start({ nameServers: ['127.0.0.1:9876'], group: 'orders' })
 * const { messageId } = await producer.send({ topic: 'Orders', body: 'paid', keys: '17' })
 * ```
 */
export class Producer extends BackgroundLifecycle {
  readonly #config: ProducerConfig
  readonly #instance: ClientInstance
  readonly #pipeline: SendPipeline
  readonly #ids: UniqueMessageIds
  readonly #offsets: QueueOffsets
  readonly #query: MessageQuery
  readonly #autoBatch: AutoBatch | undefined
  readonly #detector: PeriodicTask | undefined
  readonly #replies: PendingReplies
  readonly #sending = new WorkInProgress(this.hold)
  readonly #fields: SentFieldCheck
  readonly #log: LimitedLogger

  /** @internal @param moreHandlers handlers of a subclass for requests of any broker */
  protected constructor(
    config: ProducerConfig,
    moreHandlers?: (code: number) => RequestHandler | undefined,
  ) {
    super()
    this.#config = config
    this.#fields = new SentFieldCheck(config.logger)
    this.#ids = messageIdsOf(config.clientIp)
    this.#replies = new PendingReplies(config.logger)
    this.#instance = this.attach(
      new ClientInstance(config, {
        producerGroups: [config.group],
        isBackground: true,
        joinsAllBrokers: moreHandlers !== undefined,
        handlerOf: (code) => moreHandlers?.(code) ?? this.#replies.handlerOf(code),
      }),
    )
    this.#pipeline = new SendPipeline(this.#instance, this.#openTrace(config))
    this.#log = new LimitedLogger(config.logger)
    this.#offsets = new QueueOffsets(this.#instance)
    this.#query = new MessageQuery(this.#instance)
    if (config.autoBatch) this.#autoBatch = new AutoBatch(this.#pipeline)
    if (config.sendLatencyFaultEnable && config.startDetectorEnable) {
      this.#detector = new PeriodicTask({
        name: 'search for lost brokers',
        intervalMs: DETECTOR_INTERVAL_MS,
        log: this.#instance.log,
        run: () => this.#pipeline.attempts.detectFaults(),
      })
    }
    this.markOpen()
  }

  /**
   * Starts a producer. It connects to servers with the first send.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  static async start(options: ProducerOptions): Promise<Producer> {
    const config = parseProducerOptions(options)
    warnUnknownOptions(options, config.logger)
    return new Producer(config)
  }

  /** Id of this producer at the brokers: `ip@instanceName`. */
  get clientId(): string {
    return this.#instance.clientId
  }

  /** Returns the totals of sends, failures, retries and latency, without a request. */
  stats(): ProducerStats {
    return this.#pipeline.counters.ofProducer()
  }

  /**
   * Sends a message and resolves when it is stored, flushed and replicated as the broker's settings
   * demand. Queues are used by round robin, and a failed send is tried again on other brokers,
   * unless `options` choose a queue. The body may change when the call has resolved or failed.
   * After a failure, `mayBeStored` of the error says whether a broker may have the message.
   * @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`, `CLIENT_OPTION_INVALID`,
   *   `CLIENT_SEND_FORBIDDEN`, `CLIENT_SEND_NOT_DURABLE`, `CLIENT_TOPIC_NOT_FOUND`, and as any
   *   request
   */
  send(message: SendableMessage, options: SendOptions = NO_OPTIONS): Promise<SendResult> {
    if (SEND_CHANNEL.hasSubscribers) {
      return this.#track(() =>
        this.#traced([message], options, ([given]) => {
          return new Promise((resolve, reject) => this.#send(given!, options, { resolve, reject }))
        }),
      )
    }
    return this.#call((call) => this.#send(this.#checked(message, options), options, call))
  }

  /**
   * Sends a message without a response from the broker, so the application never knows whether it
   * is stored. Resolves when the connection has a copy of the message: its body may then change.
   * @throws {ClientError} as {@link send}, for failures before that
   */
  sendOneway(
    message: SendableMessage,
    options: Omit<SendOptions, 'timeoutMs'> = NO_OPTIONS,
  ): Promise<void> {
    return this.#track(() =>
      this.#traced([message], options, ([given]) => this.#sendOneway(given!, options)),
    )
  }

  /**
   * Sends messages of one topic in as few requests as `messageBytesMax` allows, one after the
   * other, and resolves with a result for each request. The messages of a request are stored
   * together, one after the other in one queue, or not at all.
   *
   * All messages must have the same `waitForStore`, no delay and no priority, and be no replies.
   * They are not compressed. The first request that fails ends the batch: `batchesStored` of the
   * error has the results before it. The bodies may change when the call has resolved or failed.
   * @throws {ClientError} as {@link send}
   */
  sendBatch(
    messages: readonly SendableMessage[],
    options: Omit<SendOptions, 'shardingKey'> = NO_OPTIONS,
  ): Promise<readonly BatchSendResult[]> {
    return this.#track(() => {
      const list = Array.from(listOf('messages', messages))
      return this.#traced(list, options, (given) => {
        // The priority of a received message gives way.
        const isInherited = (at: number) => given[at]!.priority !== list[at]!.priority
        const own = given.map((one, at) =>
          isInherited(at) ? { ...one, priority: undefined } : one,
        )
        return this.#sendBatch(own, options)
      })
    })
  }

  /**
   * Sends a message and resolves with the reply, which a consumer makes with {@link createReply}
   * and sends. The body is copied at the call. RocketMQ: `DefaultMQProducer.request`.
   * @throws {ClientError} `CLIENT_REPLY_TIMEOUT`, `CLIENT_BODY_UNREADABLE`, and as {@link send}
   */
  request(message: SendableMessage, options: RequestOptions = NO_OPTIONS): Promise<ReplyMessage> {
    return this.#track(() =>
      this.#traced([message], options, ([given]) => this.#request(given!, options)),
    )
  }

  /**
   * Recalls a message that waits for its delivery: no consumer will get it. `recallHandle` is that
   * of its {@link SendResult}. Resolves with the message's unique id. RocketMQ recalls messages
   * only with `recallMessageEnable=true`.
   * @throws {ClientError} `CLIENT_RECALL_TOO_LATE`, `CLIENT_OPTION_INVALID`, and as any request
   */
  recall(topic: string, recallHandle: string): Promise<string> {
    const { group, namespace } = this.#config
    const header = { producerGroup: group, topic: wrapNamespace(namespace, topic), recallHandle }
    return this.#ask(() => recallMessage(this.#instance, header))
  }

  /**
   * Returns the queues that messages to `topic` go to.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  fetchQueues(topic: string): Promise<readonly MessageQueue[]> {
    const { namespace } = this.#config
    return this.#ask(async () => {
      const inner = wrapNamespace(namespace, checkedText('topic', topic))
      return (await this.#pipeline.queuesOf(inner)).map((queue) => unwrapQueue(namespace, queue))
    })
  }

  /**
   * Returns the offset that the next message in `queue` will get.
   * @throws {ClientError} as any request
   */
  maxOffset(queue: MessageQueue): Promise<number> {
    return this.#ask(() => this.#offsets.max(this.#wrapped(queue)))
  }

  /**
   * Returns the offset of the oldest message in `queue`.
   * @throws {ClientError} as any request
   */
  minOffset(queue: MessageQueue): Promise<number> {
    return this.#ask(() => this.#offsets.min(this.#wrapped(queue)))
  }

  /**
   * Returns the offset of the first message in `queue` that was stored at `timestampMs` or later,
   * in milliseconds since 1970; the end of the queue when there is none.
   * @throws {ClientError} as any request
   */
  searchOffset(queue: MessageQueue, timestampMs: number): Promise<number> {
    return this.#ask(() => this.#offsets.atTime(this.#wrapped(queue), timestampMs))
  }

  /**
   * Returns the store time of the oldest message in `queue`, in milliseconds since 1970; undefined
   * when the queue is empty. RocketMQ: `earliestMsgStoreTime`.
   * @throws {ClientError} as any request
   */
  earliestStoreTime(queue: MessageQueue): Promise<number | undefined> {
    return this.#ask(() => this.#offsets.earliestStoreTime(this.#wrapped(queue)))
  }

  /**
   * Finds a message of `topic` by its unique id or offset message id; undefined when there is none.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, `CLIENT_BODY_UNREADABLE`, and as any request
   */
  viewMessage(topic: string, id: string): Promise<ReceivedMessage | undefined> {
    const { namespace } = this.#config
    return this.#ask(async () => {
      const message = await this.#query.view(wrapNamespace(namespace, topic), id)
      return message === undefined ? undefined : unwrapMessage(namespace, message)
    })
  }

  /**
   * Finds all messages of `topic` with this key, oldest first. Brokers that fail are skipped, with
   * a call of `onIncomplete`, as long as one responds.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, `CLIENT_OPTION_INVALID`,
   *   `CLIENT_BODY_UNREADABLE`, and as any request when no broker responds
   */
  queryMessages(
    topic: string,
    key: string,
    options: QueryOptions = {},
  ): Promise<readonly ReceivedMessage[]> {
    const { namespace } = this.#config
    return this.#ask(async () => {
      const found = await this.#query.byKey(wrapNamespace(namespace, topic), key, options)
      return found.map((message) => unwrapMessage(namespace, message))
    })
  }

  /** @internal The parts that a subclass needs. */
  protected get internals(): ProducerInternals {
    return {
      config: this.#config,
      instance: this.#instance,
      track: (work) => this.#track(work),
      sendWith: async (message, options, properties, onId) => {
        const next = (): string => {
          const id = this.#ids.next()
          onId(id)
          return id
        }
        return this.#traced([message], options, ([given]) => {
          const outgoing = this.#prepare(withSystemProperties(given!, properties), options, {
            next,
          })
          return this.#pipeline.send(outgoing, {
            ...this.#plan(given!, options),
            acceptsAnyStatus: true,
          })
        })
      },
    }
  }

  protected override async drain(): Promise<void> {
    this.#autoBatch?.flush()
    await this.#detector?.stop()
    await this.#sending.ended()
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#replies.abort(reason)
    await Promise.all([this.#detector?.stop(), this.#instance.destroy(reason)])
    // Fails the messages that wait for others.
    this.#autoBatch?.flush()
  }

  /** @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`; other failures go to `outcome` */
  #send(message: Message, options: SendOptions, outcome: Outcome<SendResult>): void {
    const content = this.#autoBatch?.accepts(message, options)
      ? prepareBatchEntries([message], this.#ids, this.#config)[0]!
      : this.#prepare(message, options)
    try {
      if ('body' in content)
        return this.#pipeline.start(content, this.#plan(message, options), outcome)
      const queue = options.queue && chosenQueue(message, options.queue, this.#config.namespace)
      this.#autoBatch?.add(content, queue, outcome)
    } catch (error) {
      outcome.reject(error as Error)
    }
  }

  async #request(message: Message, options: RequestOptions): Promise<ReplyMessage> {
    const plan = this.#plan(message, options)
    return this.#replies.ask(message, this.clientId, plan.timeoutMs, async (request) => {
      const prepared = this.#prepare(request, options)
      // The reply, or its time limit, can end the request before its send.
      const outgoing = { ...prepared, body: Buffer.from(prepared.body) }
      const isKnown = this.#instance.routes.get(outgoing.topic) !== undefined
      const after = isKnown ? undefined : this.#joinBrokersOf(outgoing.topic, plan.timeoutMs)
      return Promise.all([after, this.#pipeline.send(outgoing, { ...plan, after })])
    })
  }

  /** A reply may come through any broker of the topic, so all of them must know this client. */
  async #joinBrokersOf(topic: string, timeoutMs: number): Promise<void> {
    await retryWhileAway(timeoutMs, () => this.#pipeline.queuesOf(topic))
    await this.#instance.heartbeat()
  }

  #sendOneway(message: Message, options: SendOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeoutMs = this.#config.sendTimeoutMs
      const plan = { ...this.#plan(message, options), timeoutMs, isOneway: true }
      this.#pipeline.start(this.#prepare(message, options), plan, {
        // No response is awaited, so nothing else lets a loop of these sends yield.
        resolve: () => resolve(yieldIfDue()),
        reject,
      })
    })
  }

  async #sendBatch(
    messages: readonly Message[],
    options: SendOptions,
  ): Promise<readonly BatchSendResult[]> {
    const entries = prepareBatchEntries(messages, this.#ids, this.#config)
    const parts = splitBatch(entries, this.#config.messageBytesMax)
    return sendParts(parts, this.#plan(messages[0]!, options), this.#pipeline)
  }

  /** Plans a send that enters the pipeline next, behind the collected messages for its queue. */
  #plan(message: Message, options: SendOptions): SendPlan {
    const { namespace } = this.#config
    const choice = choiceOf(message, options, namespace)
    if (choice) this.#autoBatch?.flushBefore(wrapNamespace(namespace, message.topic), choice)
    return { timeoutMs: this.#timeoutOf(options), choice }
  }

  /** Checks `given`, and calls `send` within the tracing channel. */
  #traced<T>(
    given: readonly SendableMessage[],
    options: SendOptions,
    send: (messages: readonly Message[]) => Promise<T>,
  ): Promise<T> {
    const messages = Array.from(given, (message) => this.#checked(message, options))
    return traceSend(this.#config.group, messages, send)
  }

  /** Adds the hook for traces after those of the application, if traces are enabled. */
  #openTrace(config: ProducerConfig): ProducerConfig {
    if (!config.enableTrace) return config
    const { customizedTraceTopic, group, sendHooks } = config
    const trace = this.attach(openTrace({ group, type: 'PRODUCE' }, config))
    return {
      ...config,
      sendHooks: [...sendHooks, sendTraceHook(customizedTraceTopic, trace.append)],
    }
  }

  #timeoutOf({ timeoutMs }: SendOptions): number {
    return timeoutMs === undefined ? this.#config.sendTimeoutMs : checkedTimeoutMs(timeoutMs)
  }

  #wrapped(queue: MessageQueue): MessageQueue {
    return wrapQueue(this.#config.namespace, checkedQueue(queue))
  }

  /** @throws {ClientError} `CLIENT_MESSAGE_ILLEGAL`, `CLIENT_OPTION_INVALID` */
  #checked(given: SendableMessage, options: SendOptions): Message {
    if (options !== NO_OPTIONS) checkSendOptions(options)
    const message = toMessage(given)
    this.#fields.check(message, options)
    if (given.priority !== undefined) checkPriority(message, options)
    return message
  }

  #prepare(message: Message, options: SendOptions, ids: MessageIds = this.#ids): OutgoingMessage {
    const prepared = prepareMessage(message, options.shardingKey, ids, this.#config)
    const link = linkIn(options)
    return link === undefined ? prepared : { ...prepared, link }
  }

  /** Runs `call`, and repeats it while servers are away. */
  #ask<T>(call: () => Promise<T>): Promise<T> {
    return this.#track(() => retryWhileAway(this.#config.requestTimeoutMs, async () => call()))
  }

  #track<T>(work: () => Promise<T>): Promise<T> {
    return this.#call((call) => {
      work().then(
        (result) => call.resolve(result),
        (error: Error) => call.reject(error),
      )
    })
  }

  /** Begins a {@link ProducerCall}. If `start` throws, the result is an ordinary rejection. */
  #call<T>(start: (call: Outcome<T>) => void): Promise<T> {
    if (this.status !== 'open') {
      return Promise.reject(new ClientError('CLIENT_CLOSED', 'the producer is closed'))
    }
    const call = new ProducerCall<T>(this.#sending, this.#log)
    try {
      start(call)
      return call.promise
    } catch (error) {
      this.#sending.end()
      return Promise.reject(toClientError(error, 'a producer'))
    }
  }
}

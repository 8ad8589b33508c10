import { KIB, MIB, MINUTE_MS } from '../../../engine/base/units.ts'
import { inNamespace, parseClientOptions } from '../instance/client-options.ts'
import {
  type Filled,
  INT32_MAX,
  invalidOption,
  requireInteger,
  requirePositive,
  TIMEOUT_MS_MAX,
} from '../instance/option-merge.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { rejectForeignOptions } from '../producer/unknown-fields.ts'
import {
  CONSUMER_DEFAULTS,
  type ConsumerOptions,
  checkConsumerConfig,
  consumerDefaultsFor,
  TOTAL_BYTES_DEFAULT,
  UNLIMITED,
} from './consumer-options.ts'
import { checkPopConfig, LITE_DEFAULTS, type LiteOptions, withLiteTopics } from './pop-options.ts'

/**
 * Result of a listener. `'success'`: the messages count as consumed. `'later'`: they are delivered
 * again later. `{ failed }` means `'later'` for these messages of the call, and `'success'` for the
 * others; with `consumeMode: 'orderly'` it is invalid.
 *
 * With `consumeMode: 'orderly'`, a listener can set `context.autoCommit` to false. `'success'` then
 * leaves the messages uncommitted; `'commit'` commits them with all uncommitted ones before, and
 * `'rollback'` has all of these delivered again after a pause. With `autoCommit`, both mean
 * `'success'`; without `consumeMode: 'orderly'`, both mean `'later'`. RocketMQ:
 * `ConsumeOrderlyStatus`.
 */
export type ConsumeResult =
  'success' | 'later' | 'commit' | 'rollback' | { readonly failed: readonly ReceivedMessage[] }

/** Second argument of a listener, whose fields it may set in each call. */
export interface ConsumeContext {
  /** Queue that the messages come from. */
  readonly queue: MessageQueue
  /** Delay after `'later'`: a level of the broker's table of delays. With 0 the broker chooses,
   *  longer each time; with -1 the messages become dead letters at once. Popped and broadcast
   *  messages use RocketMQ's default table. Not used with `consumeMode: 'orderly'`. @default 0 */
  delayLevel: number
  /** Pause of the queue after `'later'` with `consumeMode: 'orderly'`, 10 to 30000 milliseconds. At
   *  first it is -1, which means the consumer's `suspendMs`. */
  suspendMs: number
  /** Whether `'success'` commits the messages, with `consumeMode: 'orderly'`. Otherwise only
   *  `'commit'` does, and another consumer that gets the queue gets uncommitted messages again.
   *  @default true (RocketMQ `ConsumeOrderlyContext.autoCommit`) */
  autoCommit: boolean
  /** Aborted after `consumeTimeoutMs`, when the queue is lost, and when a close begins.
   *  The `code` of its reason is `CLIENT_TIMEOUT`, `CLIENT_QUEUE_NOT_ASSIGNED` or `CLIENT_CLOSED`.
   *  A consumer always provides it, as a getter that `{ ...context }` does not copy. */
  readonly signal?: AbortSignal
}

/**
 * Order in which the listener gets messages. `'concurrently'`: many at the same time, and failed
 * ones again later. `'orderly'`: those of a queue one after the other as they are stored, by one
 * consumer of the group at a time; a failed one is tried again before later ones.
 */
export type ConsumeMode = 'concurrently' | 'orderly'

/**
 * How a push consumer gets messages. `'pull'`: the members divide the queues and commit offsets.
 * `'pop'`: every member takes messages from all queues and acknowledges each of them, so a slow or
 * dead member blocks no queue. RocketMQ: `MessageRequestMode`.
 */
export type RequestMode = 'pull' | 'pop'

/**
 * Handles one message, or up to `batchSizeMax` messages of a queue. An error, and any other result
 * than those of {@link ConsumeResult}, is logged and means `'later'` for all of them. RocketMQ:
 * `MessageListenerConcurrently`, `MessageListenerOrderly`.
 */
export type MessageListener = (
  messages: readonly ReceivedMessage[],
  context: ConsumeContext,
) => Promise<ConsumeResult>

/** Options of a {@link PushConsumer}. */
export interface PushConsumerOptions extends ConsumerOptions, LiteOptions {
  /** Listener that is called for every message. */
  readonly onMessage: MessageListener
  /** Order in which the listener gets messages. @default concurrently */
  readonly consumeMode?: ConsumeMode | undefined
  /** Whether to pull or pop, the same for all consumers of a group. With `'pop'`, the limits of a
   *  queue apply to a topic on one broker. @default pull */
  readonly requestMode?: RequestMode | undefined
  /** With `requestMode: 'pop'`, time after which other members get the messages of a dead consumer,
   *  1000 to 43200000 milliseconds. A running one renews it.
   *  @default 30000 (RocketMQ `popInvisibleTime`) */
  readonly invisibleMs?: number | undefined
  /** Pause of a queue after `'later'` with `consumeMode: 'orderly'`, 10 to 30000 milliseconds.
   *  Otherwise the delay of a broadcast message's first retry, which doubles up to 30000.
   *  @default 1000 (RocketMQ `suspendCurrentQueueTimeMillis`) */
  readonly suspendMs?: number | undefined
  /** Interval at which the locks of queues are renewed with `consumeMode: 'orderly'`, in
   *  milliseconds. @default 20000 (RocketMQ `rocketmq.client.rebalance.lockInterval`) */
  readonly lockIntervalMs?: number | undefined
  /** Largest number of calls of the listener in progress. With `consumeMode: 'orderly'`, each is
   *  for another queue. @default 20 (RocketMQ `consumeThreadMax`) */
  readonly consumeConcurrency?: number | undefined
  /** Largest number of messages in one call of the listener.
   *  @default 1 (RocketMQ `consumeMessageBatchMaxSize`) */
  readonly batchSizeMax?: number | undefined
  /** Longest time that a message waits for its queue to fill a batch, in milliseconds. Not for
   *  orderly POP and lite topics. @default 0 */
  readonly batchWaitMs?: number | undefined
  /** Largest number of messages in one pull. Unless it is set, pulls grow beyond the default while
   *  the consumer lags, up to half of `queueCountMax`. Brokers have a limit of their own.
   *  @default 32 (RocketMQ `pullBatchSize`) */
  readonly pullCountMax?: number | undefined
  /** Largest size of one pull with several messages, in bytes.
   *  @default 262144 (RocketMQ `pullBatchSizeInBytes`) */
  readonly pullBytesMax?: number | undefined
  /** Largest distance between the offsets of a queue that are pulled and not consumed. Not used
   *  with `consumeMode: 'orderly'`.
   *  @default 2000 (RocketMQ `consumeConcurrentlyMaxSpan`), and 1000000 with broadcasting */
  readonly queueSpanMax?: number | undefined
  /** Largest number of messages of all queues that are pulled and not consumed. Each queue has an
   *  equal part; -1 means no limit. @default -1 (RocketMQ `pullThresholdForTopic`) */
  readonly totalCountMax?: number | undefined
  /** Memory limit for the messages of all queues that are pulled and not consumed, in bytes. Each
   *  queue has an equal part; -1 means no limit.
   *  @default 268435456 (RocketMQ `pullThresholdSizeForTopic`, there in MiB and off) */
  readonly totalBytesMax?: number | undefined
  /** Time limit for a call of the listener, in milliseconds. After it the messages are delivered
   *  again, perhaps to another consumer, and the result of the call does not count. With
   *  `consumeMode: 'orderly'` it only aborts `context.signal`.
   *  @default 900000 (RocketMQ `consumeTimeout`, in minutes) */
  readonly consumeTimeoutMs?: number | undefined
  /** Number of times that a message is delivered again before it becomes a dead letter, or is
   *  dropped with broadcasting. -1 means 16, and no limit with `consumeMode: 'orderly'`.
   *  @default -1 (RocketMQ `maxReconsumeTimes`) */
  readonly reconsumeTimesMax?: number | undefined
  /** Time for which `close` waits for calls of the listener, in milliseconds. @default 10000 */
  readonly closeTimeoutMs?: number | undefined
}

export type PushConsumerConfig = Filled<PushConsumerOptions>

export const PUSH_CONSUMER_DEFAULTS = Object.freeze({
  ...CONSUMER_DEFAULTS,
  ...LITE_DEFAULTS,
  consumeMode: 'concurrently',
  requestMode: 'pull',
  invisibleMs: 30_000,
  suspendMs: 1_000,
  lockIntervalMs: 20_000,
  consumeConcurrency: 20,
  batchSizeMax: 1,
  batchWaitMs: 0,
  pullCountMax: 32,
  pullBytesMax: 256 * KIB,
  queueSpanMax: 2_000,
  totalCountMax: -1,
  totalBytesMax: TOTAL_BYTES_DEFAULT,
  consumeTimeoutMs: 900_000,
  reconsumeTimesMax: -1,
  closeTimeoutMs: 10_000,
}) satisfies Partial<PushConsumerConfig>

export const CONSUME_MODES: ReadonlySet<unknown> = new Set<ConsumeMode>(['concurrently', 'orderly'])

/** Limits of a queue's pause, in milliseconds
 *  (Java: ConsumeMessageOrderlyService.submitConsumeRequestLater). */
export const SUSPEND_MS_MIN = 10
export const SUSPEND_MS_MAX = 30_000
/** Java: DefaultMQPushConsumerImpl.getMaxReconsumeTimes and, in order, Integer.MAX_VALUE. */
const RECONSUME_TIMES_CONCURRENTLY = 16
const RECONSUME_TIMES_UNLIMITED = 0x7fff_ffff

/** Lets a broadcast queue go on while one of its messages waits for a retry. */
const BROADCAST_DEFAULTS = Object.freeze({ ...PUSH_CONSUMER_DEFAULTS, queueSpanMax: 1_000_000 })

/** Properties of a push consumer for administrators, by Java's names
 *  (Java: ConsumerRunningInfo, DefaultMQPushConsumer). */
export function pushPropertiesOf(config: PushConsumerConfig): ReadonlyMap<string, string> {
  const mibOf = (bytes: number): number =>
    bytes === UNLIMITED ? UNLIMITED : Math.floor(bytes / MIB)
  return new Map(
    Object.entries({
      PROP_CONSUMEORDERLY: String(config.consumeMode === 'orderly'),
      PROP_THREADPOOL_CORE_SIZE: String(config.consumeConcurrency),
      consumeThreadMax: String(config.consumeConcurrency),
      consumeMessageBatchMaxSize: String(config.batchSizeMax),
      consumeConcurrentlyMaxSpan: String(config.queueSpanMax),
      consumeTimeout: String(Math.ceil(config.consumeTimeoutMs / MINUTE_MS)),
      maxReconsumeTimes: String(config.reconsumeTimesMax),
      pullBatchSize: String(config.pullCountMax),
      pullBatchSizeInBytes: String(config.pullBytesMax),
      pullThresholdForTopic: String(config.totalCountMax),
      pullThresholdSizeForTopic: String(mibOf(config.totalBytesMax)),
      suspendCurrentQueueTimeMillis: String(config.suspendMs),
    }),
  )
}

/** The value of `reconsumeTimesMax`, or its default when it is -1. */
export function reconsumeTimesMaxOf(config: PushConsumerConfig): number {
  const { consumeMode, reconsumeTimesMax } = config
  if (reconsumeTimesMax >= 0) return reconsumeTimesMax
  return consumeMode === 'orderly' ? RECONSUME_TIMES_UNLIMITED : RECONSUME_TIMES_CONCURRENTLY
}

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function parsePushConsumerOptions(options: PushConsumerOptions): PushConsumerConfig {
  const isBroadcast = options?.messageModel === 'broadcasting'
  const defaults = consumerDefaultsFor(
    options,
    isBroadcast ? BROADCAST_DEFAULTS : PUSH_CONSUMER_DEFAULTS,
  )
  const config = withLiteTopics(inNamespace(parseClientOptions(options, defaults)), options)
  checkConsumerConfig(config)
  rejectForeignOptions(options, 'PushConsumer', { autoCommit: true })
  requirePositive(config, [
    'consumeConcurrency',
    'batchSizeMax',
    'queueSpanMax',
    'lockIntervalMs',
    'consumeTimeoutMs',
  ])
  requireInteger(config, 'pullCountMax', 1, INT32_MAX)
  requireInteger(config, 'pullBytesMax', 1, INT32_MAX)
  for (const name of ['totalCountMax', 'totalBytesMax'] as const) {
    if (config[name] !== UNLIMITED) requireInteger(config, name, 1)
  }
  const { consumeMode, requestMode } = config
  if (requestMode === 'pop') checkPopConfig(config)
  else if (requestMode !== 'pull') throw invalidOption('requestMode', requestMode)
  if (!CONSUME_MODES.has(consumeMode)) throw invalidOption('consumeMode', consumeMode)
  checkBatchWait(config)
  requireInteger(config, 'suspendMs', SUSPEND_MS_MIN, SUSPEND_MS_MAX)
  requireInteger(config, 'reconsumeTimesMax', -1, RECONSUME_TIMES_UNLIMITED)
  requireInteger(config, 'closeTimeoutMs', 0)
  if (typeof config.onMessage !== 'function') throw invalidOption('onMessage', config.onMessage)
  return config
}

/** Rejects a wait that could not fill any batch. */
function checkBatchWait(config: PushConsumerConfig): void {
  const { batchSizeMax, batchWaitMs, consumeMode, requestMode } = config
  requireInteger(config, 'batchWaitMs', 0, TIMEOUT_MS_MAX)
  if (batchWaitMs === 0) return
  if (batchSizeMax === 1)
    throw invalidOption('batchWaitMs', batchWaitMs, '0 unless batchSizeMax is above 1')
  if (consumeMode !== 'orderly' || requestMode !== 'pop') return
  const why = 'a broker sends no more until the popped messages are consumed'
  throw invalidOption('batchWaitMs', batchWaitMs, `0 with orderly POP or lite topics: ${why}`)
}

import { KIB, MIB } from '../../../engine/base/units.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  CLIENT_DEFAULTS,
  type ClientOptions,
  inNamespace,
  parseClientOptions,
} from '../instance/client-options.ts'
import { isInt32 } from '../instance/given-values.ts'
import type { CheckForbiddenHook, SendHook } from '../instance/hooks.ts'
import {
  type Filled,
  INT32_MAX,
  invalidOption,
  requireHooks,
  requireInteger,
  requirePositive,
} from '../instance/option-merge.ts'
import { COMPRESS_ALGORITHMS, type CompressType } from '../message/compress.ts'
import { checkGroup, checkTopic } from '../message/resource-name.ts'

/** Options of a {@link Producer}. */
export interface ProducerOptions extends ClientOptions {
  /** Name of the producers that send the same kind of messages, at most 120 characters. */
  readonly group: string
  /** Time limit for one send with all its retries, in milliseconds.
   *  @default 3000 (RocketMQ `sendMsgTimeout`) */
  readonly sendTimeoutMs?: number | undefined
  /** Number of times that a failed send is tried again on other brokers. A lost response can then
   *  cause a duplicate. With 0, a send also fails at once while its broker is unreachable.
   *  @default 2 (RocketMQ `retryTimesWhenSendFailed` and `retryTimesWhenSendAsyncFailed`) */
  readonly retryCountMax?: number | undefined
  /** Whether to try again when a message is stored with another status than `SEND_OK`. It is then
   *  stored twice. @default false (RocketMQ `retryAnotherBrokerWhenNotStoreOK`) */
  readonly retryWhenNotSafe?: boolean | undefined
  /** Time limit for one attempt, in milliseconds; the last attempt has all the time that is left.
   *  With 0 there is no such limit, and a broker that hangs can use up `sendTimeoutMs`.
   *  @default 0 (RocketMQ `sendMsgMaxTimeoutPerRequest`, there -1) */
  readonly attemptTimeoutMs?: number | undefined
  /** Response codes after which a send is tried again on another broker.
   *  @default SYSTEM_ERROR 1, SYSTEM_BUSY 2, SERVICE_NOT_AVAILABLE 14, NO_PERMISSION 16,
   *  TOPIC_NOT_EXIST 17, NO_BUYER_ID 204, NOT_IN_CURRENT_UNIT 205, GO_AWAY 1500
   *  (RocketMQ `retryResponseCodes`) */
  readonly retryResponseCodes?: readonly number[] | undefined
  /** Whether to avoid brokers that were slow or failed, for a while and as long as there are
   *  others.
   *  @default false (RocketMQ `sendLatencyFaultEnable`) */
  readonly sendLatencyFaultEnable?: boolean | undefined
  /** Latencies from which on a broker is avoided as long as `notAvailableMs` says, ascending, in
   *  milliseconds. A failed send counts as 10000. Needs `sendLatencyFaultEnable`.
   *  @default 50, 100, 550, 1800, 3000, 5000, 15000 (RocketMQ `latencyMax`) */
  readonly latencyStepsMs?: readonly number[] | undefined
  /** Time for which a broker is avoided, for each of `latencyStepsMs`, in milliseconds.
   *  @default 0, 0, 2000, 5000, 6000, 10000, 30000 (RocketMQ `notAvailableDuration`) */
  readonly notAvailableMs?: readonly number[] | undefined
  /** Whether to probe unreachable brokers, and to prefer slow brokers to them meanwhile.
   *  Needs `sendLatencyFaultEnable`. @default false (RocketMQ `startDetectorEnable`) */
  readonly startDetectorEnable?: boolean | undefined
  /** Shortest time between two such requests to one broker, in milliseconds.
   *  @default 2000 (RocketMQ `detectInterval`) */
  readonly detectIntervalMs?: number | undefined
  /** Time limit for such a request, in milliseconds. @default 200 (RocketMQ `detectTimeout`) */
  readonly detectTimeoutMs?: number | undefined
  /** Size from which on bodies are compressed, in bytes.
   *  @default 4096 (RocketMQ `compressMsgBodyOverHowmuch`) */
  readonly compressFromBytes?: number | undefined
  /** Compression of bodies. Consumers of RocketMQ 4.x read only `zlib`.
   *  @default zlib (RocketMQ `compressType`) */
  readonly compressType?: CompressType | undefined
  /** Compression level: 1 to 9 for `zlib`, 1 to 22 for `zstd`; `lz4` has none.
   *  @default 5 (RocketMQ `compressLevel`) */
  readonly compressLevel?: number | undefined
  /** Largest body, before compression, and largest request of a batch, in bytes. Brokers have a
   *  limit of their own. @default 4194304 (RocketMQ `maxMessageSize`) */
  readonly messageBytesMax?: number | undefined
  /** Whether to collect single messages and send them as batches: higher throughput, higher
   *  latency. Replies, and messages with a selector, a sharding key, a delay, a priority, a
   *  `timeoutMs` of their own or a body to compress, are sent alone.
   *  @default false (RocketMQ `autoBatch`) */
  readonly autoBatch?: boolean | undefined
  /** Longest time that a message waits for others, in milliseconds, at most 30000.
   *  @default 10 (RocketMQ `batchMaxDelayMs`) */
  readonly autoBatchDelayMs?: number | undefined
  /** Size from which on a collected batch is sent without waiting, in bytes, at most 2097152.
   *  @default 32768 (RocketMQ `batchMaxBytes`) */
  readonly autoBatchBytes?: number | undefined
  /** With so many bytes collected or in flight, messages are sent alone.
   *  @default 33554432 (RocketMQ `totalBatchMaxBytes`) */
  readonly autoBatchTotalBytes?: number | undefined
  /** Largest number of sends in flight, without one-way ones. Further sends wait, within their time
   *  limit. With 0 there is no such limit.
   *  @default 0 (RocketMQ `backPressureForAsyncSendNum`, there off, or 1024) */
  readonly sendsInFlightMax?: number | undefined
  /** Largest size of all bodies in flight, in bytes before compression. Further sends wait, within
   *  their time limit. With 0 there is no such limit.
   *  @default 0 (RocketMQ `backPressureForAsyncSendSize`, there off, or 104857600) */
  readonly sendBytesInFlightMax?: number | undefined
  /** Hooks around each attempt to send. @default none */
  readonly sendHooks?: readonly SendHook[] | undefined
  /** Hooks that can stop an attempt to send. @default none */
  readonly forbiddenHooks?: readonly CheckForbiddenHook[] | undefined
  /** Topic from which new topics have their queues and permission.
   *  @default TBW102 (RocketMQ `createTopicKey`) */
  readonly templateTopic?: string | undefined
  /** Number of queues that a new topic gets on each broker; at most as many as the template has.
   *  @default 4 (RocketMQ `defaultTopicQueueNums`) */
  readonly topicQueueCount?: number | undefined
}

export type ProducerConfig = Filled<ProducerOptions>

export const PRODUCER_DEFAULTS = Object.freeze({
  ...CLIENT_DEFAULTS,
  sendTimeoutMs: 3_000,
  retryCountMax: 2,
  retryWhenNotSafe: false,
  attemptTimeoutMs: 0,
  retryResponseCodes: Object.freeze([
    ResponseCode.SYSTEM_ERROR,
    ResponseCode.SYSTEM_BUSY,
    ResponseCode.SERVICE_NOT_AVAILABLE,
    ResponseCode.NO_PERMISSION,
    ResponseCode.TOPIC_NOT_EXIST,
    ResponseCode.NO_BUYER_ID,
    ResponseCode.NOT_IN_CURRENT_UNIT,
    ResponseCode.GO_AWAY,
  ]),
  sendLatencyFaultEnable: false,
  latencyStepsMs: Object.freeze([50, 100, 550, 1_800, 3_000, 5_000, 15_000]),
  notAvailableMs: Object.freeze([0, 0, 2_000, 5_000, 6_000, 10_000, 30_000]),
  startDetectorEnable: false,
  detectIntervalMs: 2_000,
  detectTimeoutMs: 200,
  compressFromBytes: 4 * KIB,
  compressType: 'zlib',
  compressLevel: 5,
  messageBytesMax: 4 * MIB,
  autoBatch: false,
  autoBatchDelayMs: 10,
  autoBatchBytes: 32 * KIB,
  autoBatchTotalBytes: 32 * MIB,
  sendsInFlightMax: 0,
  sendBytesInFlightMax: 0,
  sendHooks: [],
  forbiddenHooks: [],
  templateTopic: 'TBW102',
  topicQueueCount: 4,
}) satisfies Partial<ProducerConfig>

const AUTO_BATCH_DELAY_MS_MAX = 30_000

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function parseProducerOptions(options: ProducerOptions): ProducerConfig {
  const config = inNamespace(parseClientOptions(options, PRODUCER_DEFAULTS))
  checkGroup(config.group)
  checkTopic(config.templateTopic, 'CLIENT_OPTION_INVALID')
  requirePositive(config, [
    'sendTimeoutMs',
    'compressFromBytes',
    'messageBytesMax',
    'detectIntervalMs',
    'detectTimeoutMs',
    'autoBatchTotalBytes',
  ])
  requireInteger(config, 'topicQueueCount', 1, INT32_MAX)
  requireInteger(config, 'retryCountMax', 0)
  if (!config.retryResponseCodes.every(isInt32)) {
    throw invalidOption('retryResponseCodes', config.retryResponseCodes, 'a list of integers')
  }
  requireInteger(config, 'attemptTimeoutMs', 0)
  requireInteger(config, 'sendsInFlightMax', 0)
  requireInteger(config, 'sendBytesInFlightMax', 0)
  requireInteger(config, 'autoBatchDelayMs', 1, AUTO_BATCH_DELAY_MS_MAX)
  requireInteger(config, 'autoBatchBytes', 1, 2 * MIB)
  requireHooks(config, 'sendHooks', ['before', 'after'])
  requireHooks(config, 'forbiddenHooks', ['check'])
  checkLatencyTables(config)
  checkCompression(config)
  return config
}

function checkLatencyTables({ latencyStepsMs, notAvailableMs }: ProducerConfig): void {
  const isTable = (table: unknown): boolean =>
    Array.isArray(table) && table.every((ms) => Number.isSafeInteger(ms) && ms >= 0)
  if (!isTable(latencyStepsMs)) throw invalidOption('latencyStepsMs', latencyStepsMs)
  const isAscending = latencyStepsMs.every((ms, at) => at === 0 || ms > latencyStepsMs[at - 1]!)
  if (!isAscending) throw invalidOption('latencyStepsMs', latencyStepsMs)
  if (isTable(notAvailableMs) && notAvailableMs.length === latencyStepsMs.length) return
  throw invalidOption('notAvailableMs', notAvailableMs)
}

function checkCompression(config: ProducerConfig): void {
  const { compressType } = config
  if (!Object.hasOwn(COMPRESS_ALGORITHMS, compressType)) {
    throw invalidOption('compressType', compressType)
  }
  requireInteger(config, 'compressLevel', 1, COMPRESS_ALGORITHMS[compressType].levelMax)
}

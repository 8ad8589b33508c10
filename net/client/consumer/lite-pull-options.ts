import { inNamespace, parseClientOptions } from '../instance/client-options.ts'
import {
  type Filled,
  INT32_MAX,
  requireInteger,
  requirePositive,
} from '../instance/option-merge.ts'
import { rejectForeignOptions } from '../producer/unknown-fields.ts'
import {
  CONSUMER_DEFAULTS,
  type ConsumerOptions,
  checkConsumerConfig,
  consumerDefaultsFor,
  TOTAL_BYTES_DEFAULT,
  UNLIMITED,
} from './consumer-options.ts'

/** Options of a {@link LitePullConsumer}. */
export interface LitePullConsumerOptions extends ConsumerOptions {
  /** Whether each `poll` marks the messages of the polls before as consumed, to be committed at the
   *  next interval. Otherwise only `commit` does. @default true (RocketMQ `autoCommit`) */
  readonly autoCommit?: boolean | undefined
  /** Largest number of messages in one pull. Unless it is set, pulls grow beyond the default while
   *  the consumer lags, up to half of `queueCountMax`. Brokers have a limit of their own.
   *  @default 10 (RocketMQ `pullBatchSize`) */
  readonly pullCountMax?: number | undefined
  /** Largest number of messages of all queues that are pulled and not polled. Each queue has an
   *  equal part. @default 10000 (RocketMQ `pullThresholdForAll`) */
  readonly totalCountMax?: number | undefined
  /** Memory limit for these messages, in bytes. Each queue has an equal part; -1 means no limit.
   *  @default 268435456 */
  readonly totalBytesMax?: number | undefined
}

export type LitePullConsumerConfig = Filled<LitePullConsumerOptions>

export const LITE_PULL_CONSUMER_DEFAULTS = Object.freeze({
  ...CONSUMER_DEFAULTS,
  autoCommit: true,
  pullCountMax: 10,
  totalCountMax: 10_000,
  totalBytesMax: TOTAL_BYTES_DEFAULT,
}) satisfies Partial<LitePullConsumerConfig>

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function parseLitePullConsumerOptions(
  options: LitePullConsumerOptions,
): LitePullConsumerConfig {
  const defaults = consumerDefaultsFor(options, LITE_PULL_CONSUMER_DEFAULTS)
  const config = inNamespace(parseClientOptions(options, defaults))
  checkConsumerConfig(config)
  rejectForeignOptions(options, 'LitePullConsumer', {
    consumeMode: 'concurrently',
    liteTopics: undefined,
    onMessage: undefined,
    parentTopic: undefined,
    reconsumeTimesMax: -1,
    requestMode: 'pull',
  })
  requireInteger(config, 'pullCountMax', 1, INT32_MAX)
  requirePositive(config, ['totalCountMax'])
  if (config.totalBytesMax !== UNLIMITED) requireInteger(config, 'totalBytesMax', 1)
  return config
}

/** Options of one poll. */
export interface PollOptions {
  /** Time for which to wait for a message, in milliseconds.
   *  @default 5000 (RocketMQ `pollTimeoutMillis`) */
  readonly timeoutMs?: number | undefined
  /** Largest number of messages to return, of those that are already pulled.
   *  @default `pullCountMax` of the consumer */
  readonly countMax?: number | undefined
}

export const POLL_TIMEOUT_MS = 5_000

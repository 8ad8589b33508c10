import { type ClientOptions, inNamespace, parseClientOptions } from '../instance/client-options.ts'
import type { ConsumeHook, FilterHook } from '../instance/hooks.ts'
import { invalidOption } from '../instance/option-merge.ts'
import { rejectForeignOptions } from '../producer/unknown-fields.ts'
import {
  CONSUMER_DEFAULTS,
  type ConsumerOptions,
  checkConsumerConfig,
  consumerDefaultsFor,
} from './consumer-options.ts'
import {
  checkPopConfig,
  LITE_DEFAULTS,
  type LiteOptions,
  type PopConfig,
  withLiteTopics,
} from './pop-options.ts'
import { CONSUME_MODES, type ConsumeMode } from './push-options.ts'
import type { Filter } from './subscription.ts'

/** Options of a {@link SimpleConsumer}. */
export interface SimpleConsumerOptions extends ClientOptions, LiteOptions {
  /** Name of the consumers that share the messages, at most 120 characters. */
  readonly group: string
  /** Topics to consume, each with a filter. `subscribe` adds more later. @default none */
  readonly subscriptions?: Readonly<Record<string, Filter>> | undefined
  /** Start in a queue for which the group has no offset. With `'last'`, a group still starts at the
   *  first message of a young queue. @default last (RocketMQ `initMode`) */
  readonly consumeFrom?: 'first' | 'last' | undefined
  /** With `'orderly'`, no member of the group receives further messages of a queue until those in
   *  flight are acknowledged or visible again. @default concurrently (RocketMQ `order`) */
  readonly consumeMode?: ConsumeMode | undefined
  /** Time after which a received message is delivered again unless it is acknowledged, 1000 to
   *  43200000 milliseconds. @default 30000 (RocketMQ `invisibleDuration`) */
  readonly invisibleMs?: number | undefined
  /** Time for which a start or `subscribe` waits for servers that are away, in milliseconds. With 0
   *  it fails at once. @default 60000 (RocketMQ waits without limit) */
  readonly startTimeoutMs?: number | undefined
  /** Hooks around each `receive` that returns messages. @default none */
  readonly consumeHooks?: readonly ConsumeHook[] | undefined
  /** Hooks that filter messages. A message that they reject is acknowledged. @default none */
  readonly filterHooks?: readonly FilterHook[] | undefined
}

/** Options of one `receive`. */
export interface ReceiveOptions {
  /** Time for which to wait for a message, in milliseconds.
   *  @default 5000 (RocketMQ `awaitDuration`) */
  readonly timeoutMs?: number | undefined
  /** Largest number of messages to return, 1 to 32. @default 32 (RocketMQ `maxMessageNum`) */
  readonly countMax?: number | undefined
  /** Invisible time of these messages, in milliseconds.
   *  @default 30000 unless the consumer has another `invisibleMs` */
  readonly invisibleMs?: number | undefined
}

/** With the options of other consumers, whose defaults the group member needs. */
type SimpleOptionsInFull = SimpleConsumerOptions & ConsumerOptions

export const RECEIVE_TIMEOUT_MS = 5_000

export const SIMPLE_CONSUMER_DEFAULTS = Object.freeze({
  ...CONSUMER_DEFAULTS,
  ...LITE_DEFAULTS,
  consumeMode: 'concurrently',
  invisibleMs: 30_000,
}) satisfies Partial<PopConfig>

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function parseSimpleConsumerOptions(options: SimpleConsumerOptions): PopConfig {
  const defaults = consumerDefaultsFor(options, SIMPLE_CONSUMER_DEFAULTS)
  const parsed = parseClientOptions<SimpleOptionsInFull, typeof defaults>(options, defaults)
  const config = withLiteTopics(inNamespace(parsed), options)
  checkConsumerConfig(config)
  checkPopConfig(config)
  rejectForeignOptions(options, 'SimpleConsumer', {
    autoCommit: false,
    onMessage: undefined,
    reconsumeTimesMax: -1,
    requestMode: 'pop',
  })
  if (!CONSUME_MODES.has(config.consumeMode)) throw invalidOption('consumeMode', config.consumeMode)
  return config
}

import { types } from 'node:util'
import { MIB } from '../../../engine/base/units.ts'
import { allocateAveragely } from '../allocation/averagely.ts'
import type { AllocateStrategy } from '../allocation/strategy.ts'
import { CLIENT_DEFAULTS, type ClientOptions } from '../instance/client-options.ts'
import type { ConsumeHook, FilterHook } from '../instance/hooks.ts'
import {
  type Filled,
  invalidOption,
  requireHooks,
  requireInteger,
  requirePositive,
} from '../instance/option-merge.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { checkGroup } from '../message/resource-name.ts'
import { defaultOffsetFolder } from './local-offset-store.ts'
import type { QueueLimits } from './process-queue.ts'
import type { ConsumeFrom } from './start-offset.ts'
import type { Filter } from './subscription.ts'

/**
 * Distribution of messages in a group. `'clustering'`: each message goes to one consumer, and the
 * brokers store the group's offsets. `'broadcasting'`: each message goes to every consumer, which
 * stores its offsets in a file, and retries a failed message itself. RocketMQ: `MessageModel`.
 */
export type MessageModel = 'clustering' | 'broadcasting'

/** Options of every consumer. */
export interface ConsumerOptions extends ClientOptions {
  /** Name of the consumers that share the messages, at most 120 characters. */
  readonly group: string
  /** Topics to consume, each with a filter. `subscribe` adds more later. @default none */
  readonly subscriptions?: Readonly<Record<string, Filter>> | undefined
  /** Distribution of messages, the same for all consumers of a group. A broadcasting consumer
   *  needs the same client id after a restart: its `instanceName` is `DEFAULT`, so two of them
   *  on one host must set another one. @default clustering (RocketMQ `messageModel`) */
  readonly messageModel?: MessageModel | undefined
  /** Folder for the offset files of broadcasting consumers.
   *  @default `.rocketmq_offsets` in the user's home
   *  (RocketMQ `rocketmq.client.localOffsetStoreDir`) */
  readonly offsetFolder?: string | undefined
  /** Start in a queue for which the group has committed no offset.
   *  @default last (RocketMQ `consumeFromWhere`) */
  readonly consumeFrom?: ConsumeFrom | undefined
  /** Strategy that divides the queues among the consumers, the same for all of a group.
   *  @default `allocateAveragely` (RocketMQ `allocateMessageQueueStrategy`) */
  readonly allocateStrategy?: AllocateStrategy | undefined
  /** Time for which a start or `subscribe` waits for servers that are away, in milliseconds. With 0
   *  it fails at once. @default 60000 (RocketMQ waits without limit) */
  readonly startTimeoutMs?: number | undefined
  /** Interval at which the queues are divided again, in milliseconds. A change of members or routes
   *  does so at once. @default 20000 (RocketMQ `rocketmq.client.rebalance.waitInterval`) */
  readonly rebalanceIntervalMs?: number | undefined
  /** Interval at which offsets are committed, in milliseconds.
   *  @default 5000 (RocketMQ `persistConsumerOffsetInterval`) */
  readonly persistIntervalMs?: number | undefined
  /** Largest number of messages of one queue that are pulled and not consumed.
   *  @default 1000 (RocketMQ `pullThresholdForQueue`) */
  readonly queueCountMax?: number | undefined
  /** Memory limit for the messages of one queue that are pulled and not consumed, in bytes.
   *  @default 104857600 (RocketMQ `pullThresholdSizeForQueue`) */
  readonly queueBytesMax?: number | undefined
  /** Pause of a queue after each pull or pop that brings messages, 0 to 65535 milliseconds. With a
   *  pause, pulls do not grow beyond `pullCountMax`. @default 0 (RocketMQ `pullInterval`) */
  readonly pullIntervalMs?: number | undefined
  /** Hooks around each call of the listener, or around each poll. @default none */
  readonly consumeHooks?: readonly ConsumeHook[] | undefined
  /** Hooks that filter pulled messages. @default none */
  readonly filterHooks?: readonly FilterHook[] | undefined
  /** Called for each queue that this consumer gains, before its first message, also during `start`.
   *  Popped topics have no assigned queues. @default none */
  readonly onAssigned?: ((queue: MessageQueue) => void) | undefined
  /** Called for each queue that it has lost, after its last commit, also during `close`.
   *  @default none */
  readonly onRevoked?: ((queue: MessageQueue) => void) | undefined
}

export type ConsumerConfig = Filled<ConsumerOptions>

export const CONSUMER_DEFAULTS = Object.freeze({
  ...CLIENT_DEFAULTS,
  subscriptions: {},
  messageModel: 'clustering',
  consumeFrom: 'last',
  allocateStrategy: allocateAveragely,
  startTimeoutMs: 60_000,
  rebalanceIntervalMs: 20_000,
  persistIntervalMs: 5_000,
  queueCountMax: 1_000,
  queueBytesMax: 100 * MIB,
  pullIntervalMs: 0,
  consumeHooks: [],
  filterHooks: [],
  onAssigned: () => {},
  onRevoked: () => {},
}) satisfies Partial<ConsumerConfig>

/** Value of `totalCountMax` and `totalBytesMax` without a limit. */
export const UNLIMITED = -1
export const TOTAL_BYTES_DEFAULT = 256 * MIB

/** Java: DefaultMQPushConsumerImpl.checkConfig. */
const PULL_INTERVAL_MS_MAX = 65_535
const MESSAGE_MODELS: ReadonlySet<unknown> = new Set<MessageModel>(['clustering', 'broadcasting'])
/** Java: ClientConfig.instanceName, which only clustering consumers change to their process id. */
const LASTING_INSTANCE_NAME = 'DEFAULT'

/** Adds the defaults that depend on the user and on other options. */
export function consumerDefaultsFor<D extends object>(options: ConsumerOptions, defaults: D): D {
  if (options?.messageModel !== 'broadcasting') return { ...defaults, offsetFolder: '' }
  const offsetFolder = options.offsetFolder ?? defaultOffsetFolder()
  return { ...defaults, offsetFolder, instanceName: LASTING_INSTANCE_NAME }
}

/** Checks the options of every consumer. @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function checkConsumerConfig(config: ConsumerConfig): void {
  checkGroup(config.group)
  requirePositive(config, [
    'rebalanceIntervalMs',
    'persistIntervalMs',
    'queueCountMax',
    'queueBytesMax',
  ])
  requireInteger(config, 'startTimeoutMs', 0)
  requireInteger(config, 'pullIntervalMs', 0, PULL_INTERVAL_MS_MAX)
  requireHooks(config, 'consumeHooks', ['before', 'after'])
  requireHooks(config, 'filterHooks', ['wants'])
  const { allocateStrategy, consumeFrom, messageModel, offsetFolder } = config
  if (typeof allocateStrategy?.allocate !== 'function') {
    throw invalidOption('allocateStrategy', allocateStrategy)
  }
  if (!MESSAGE_MODELS.has(messageModel)) throw invalidOption('messageModel', messageModel)
  if (typeof offsetFolder !== 'string') throw invalidOption('offsetFolder', offsetFolder)
  const isDate = types.isDate(consumeFrom) && !Number.isNaN(consumeFrom.getTime())
  if (consumeFrom !== 'first' && consumeFrom !== 'last' && !isDate) {
    throw invalidOption('consumeFrom', consumeFrom)
  }
}

/** Gives each queue an equal part of the total limits, so that a slow queue does not block
 *  the others (Java: RebalancePushImpl.messageQueueChanged). */
export function queueLimitsOf(
  config: ConsumerConfig & { readonly totalCountMax: number; readonly totalBytesMax: number },
  queueCount: number,
): QueueLimits {
  const within = (own: number, total: number): number =>
    total === UNLIMITED
      ? own
      : Math.min(own, Math.max(1, Math.floor(total / Math.max(1, queueCount))))
  return {
    countMax: within(config.queueCountMax, config.totalCountMax),
    bytesMax: within(config.queueBytesMax, config.totalBytesMax),
    spanMax: Number.MAX_SAFE_INTEGER,
  }
}

/** Describes a running consumer for administrators. RocketMQ: `ConsumerRunningInfo`. */

import { MIB } from '../../../engine/base/units.ts'
import type { ConsumerRunningInfo, ProcessQueueInfo } from '../../protocol/consumer-running-info.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import type { AssignedQueues, QueueState } from './assigned-queues.ts'
import type { ConsumeStats } from './consume-stats.ts'
import type { ConsumerConfig } from './consumer-options.ts'
import type { OffsetStore } from './offset-store.ts'
import type { QueueLocks } from './queue-locks.ts'
import { ALL_TOPICS } from './queue-pauses.ts'
import { consumeFromWhereOf } from './start-offset.ts'

/** Version of RocketMQ whose behaviour the client has (Java: MQVersion.getVersionDesc). */
const VERSION_TEXT = 'V5_5_0'
/** Agena's own property: the keys of the pauses, with commas between them. */
const PAUSED = 'paused'

/** Facts about a consumer that do not change. */
export interface ConsumerProfile {
  readonly config: ConsumerConfig
  /** CONSUME_PASSIVELY (push) or CONSUME_ACTIVELY (pull). */
  readonly consumeType: string
  /** Properties for administrators, by Java's names, besides those of every consumer. */
  readonly properties: ReadonlyMap<string, string>
}

/** The parts of a consumer that change while it runs. */
export interface ConsumerState {
  readonly store: OffsetStore
  readonly queues: AssignedQueues
  readonly stats: ConsumeStats
  readonly locks: QueueLocks | undefined
  readonly subscriptions: readonly SubscriptionData[]
}

/** Makes the answer to GET_CONSUMER_RUNNING_INFO. */
export function runningInfoOf(
  state: ConsumerState,
  profile: ConsumerProfile,
  startedAtMs: number,
): ConsumerRunningInfo {
  const { queues, stats, subscriptions } = state
  const properties = new Map([...commonPropertiesOf(profile, startedAtMs), ...profile.properties])
  if (queues.pauses.keys.length > 0) properties.set(PAUSED, queues.pauses.keys.join(','))
  return {
    jstack: undefined,
    mqPopTable: [],
    mqTable: queues.states.map((queue) => [queue.queue, queueInfoOf(state, queue)]),
    properties,
    statusTable: new Map(subscriptions.map(({ topic }) => [topic, stats.statusOf(topic)])),
    subscriptionSet: [...subscriptions],
    userConsumerInfo: new Map(),
  }
}

/** Whether a consumer reports that its application has paused a queue. Java's reports no pause. */
export function isPausedIn({ properties }: ConsumerRunningInfo, queue: MessageQueue): boolean {
  const keys = properties.get(PAUSED)?.split(',') ?? []
  return [ALL_TOPICS, queue.topic, queueKey(queue)].some((key) => keys.includes(key))
}

function queueInfoOf(
  { locks, store }: ConsumerState,
  { cached, lastPullAtMs, queue }: QueueState,
): ProcessQueueInfo {
  return {
    cachedMsgCount: cached.count,
    cachedMsgMaxOffset: cached.maxOffset,
    cachedMsgMinOffset: cached.minOffset,
    cachedMsgSizeInMiB: Math.floor(cached.bytes / MIB),
    commitOffset: store.get(queue) ?? -1,
    droped: false,
    lastConsumeTimestamp: cached.lastConsumeAtMs,
    lastLockTimestamp: locks?.confirmedAtMs(queue) ?? 0,
    lastPullTimestamp: lastPullAtMs,
    locked: locks?.isHeld(queue) ?? false,
    transactionMsgCount: 0,
    transactionMsgMaxOffset: 0,
    transactionMsgMinOffset: 0,
    tryUnlockTimes: 0,
  }
}

/** Properties of every consumer, by Java's names (Java: ConsumerRunningInfo, DefaultMQPushConsumer,
 *  DefaultLitePullConsumer). */
function commonPropertiesOf(
  { config, consumeType }: ConsumerProfile,
  startedAtMs: number,
): ReadonlyMap<string, string> {
  return new Map(
    Object.entries({
      PROP_NAMESERVER_ADDR: config.nameServers.map((address) => `${address};`).join(''),
      PROP_CONSUME_TYPE: consumeType,
      PROP_CLIENT_VERSION: VERSION_TEXT,
      PROP_CONSUMER_START_TIMESTAMP: String(startedAtMs),
      consumerGroup: config.group,
      instanceName: config.instanceName,
      clientIP: config.clientIp,
      messageModel: config.messageModel.toUpperCase(),
      consumeFromWhere: consumeFromWhereOf(config.consumeFrom),
      allocateMessageQueueStrategy: config.allocateStrategy.name,
      pullInterval: String(config.pullIntervalMs),
      pullThresholdForQueue: String(config.queueCountMax),
      pullThresholdSizeForQueue: String(Math.floor(config.queueBytesMax / MIB)),
      pollNameServerInterval: String(config.routeIntervalMs),
      heartbeatBrokerInterval: String(config.heartbeatIntervalMs),
      persistConsumerOffsetInterval: String(config.persistIntervalMs),
      mqClientApiTimeout: String(config.requestTimeoutMs),
    }),
  )
}

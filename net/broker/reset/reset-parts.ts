import type { Logger } from '../../../engine/base/logger.ts'
import type { Store } from '../../../workers/store/store.ts'
import type { ResetOffsetBody, ResetOffsetRequestHeader } from '../../protocol/reset-offset.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { type ConsumerOffsets, OFFSET_UNKNOWN } from '../offsets/consumer-offsets.ts'
import type { ConsumerPositions } from '../offsets/consumer-positions.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { offsetAtTime } from '../query/offset-at-time.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { unreadQueueIdsOf } from '../topics/queue-ids.ts'
import type { Topic } from '../topics/topic.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { GroupHistories } from './group-histories.ts'

export interface ResetParts {
  readonly config: Pick<BrokerConfig, 'brokerName' | 'useServerSideResetOffset'>
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'neededOffset'>
  readonly positions: Pick<ConsumerPositions, 'noteTold'>
  readonly histories: Pick<GroupHistories, 'noteReset'>
  readonly clients: ClientRegistry
  /** Waiting pulls, which are answered at once after a reset. */
  readonly pulls: { releaseGroup(group: string, topic: string): void }
  readonly logger: Logger
}

/** The new offset of each queue. */
export type QueueOffsets = ResetOffsetBody['offsetTable']

/** The offset of a queue at a time, or the end of the queue for a negative time. */
export function resetTarget(
  store: Store,
  topic: string,
  queueId: number,
  timestampMs: number,
): Promise<number> | number {
  if (timestampMs < 0) return store.maxQueueOffset(topic, queueId)
  return offsetAtTime(store, { topic, queueId }, timestampMs)
}

/** By queue id. Where no consumer reads, a reset can give up a lag, but must not make one. */
export async function unreadTargets(
  { groupTopics, store }: ResetParts,
  topic: Topic,
  { group, timestamp }: ResetOffsetRequestHeader,
): Promise<Map<number, number>> {
  const targets = new Map<number, number>()
  for (const queueId of unreadQueueIdsOf(store, topic)) {
    const needed = groupTopics.neededOffset(group, topic.name, queueId)
    if (needed === OFFSET_UNKNOWN) continue
    const target = await resetTarget(store, topic.name, queueId, timestamp)
    if (target > needed) targets.set(queueId, target)
  }
  return targets
}

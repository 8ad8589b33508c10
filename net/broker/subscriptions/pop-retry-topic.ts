/** The topic from which a group pops its retries. */
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { topicConfig } from '../topics/first-topics.ts'
import type { Topic } from '../topics/topic.ts'
import { isPriorityTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { hasOffset, isSharedRetryName, type RetryTables } from './retry-owners.ts'
import type { SubscriptionGroups } from './subscription-groups.ts'

export interface PopRetryTopicParts {
  readonly config: Pick<BrokerConfig, 'enableRetryTopicV2' | 'useSeparateRetryQueue'>
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: RetryTables['offsets'] & {
    commit(group: string, topic: string, queueId: number, offset: number, by: string): void
  }
}

/** Whether each queue of a topic has a retry queue of its own. */
export function separatesRetries(
  { useSeparateRetryQueue }: Pick<BrokerConfig, 'useSeparateRetryQueue'>,
  topic: Topic,
): boolean {
  return useSeparateRetryQueue === 'priority'
    ? isPriorityTopic(topic.config)
    : useSeparateRetryQueue
}

/** Creates it, or adds the queues that it lacks. */
export function popRetryTopic(parts: PopRetryTopicParts, group: string, topic: string): Topic {
  const { offsets, topics } = parts
  const name = storedTopicOf(topic, group, retryKindFor(parts, group, topic))
  if (!hasOffset(parts, group, name)) offsets.commit(group, name, 0, 0, 'the broker')
  const own = topics.existing(topic)
  const queueCount = separatesRetries(parts.config, own) ? own.queueCount : 1
  const known = topics.find(name)
  if (known !== undefined && known.config.readQueueNums >= queueCount) return known
  return topics.put(topicConfig(name, queueCount))
}

/** The old form of the name, which all clients know, unless someone else may have used it. */
function retryKindFor(parts: PopRetryTopicParts, group: string, topic: string): RetryKind {
  const name = storedTopicOf(topic, group, RetryKind.V1)
  const isTaken = parts.topics.find(name) !== undefined && !hasOffset(parts, group, name)
  const isV2 = parts.config.enableRetryTopicV2 || isTaken || isSharedRetryName(parts, group, topic)
  return isV2 || !parts.topics.isStorable(name) ? RetryKind.V2 : RetryKind.V1
}

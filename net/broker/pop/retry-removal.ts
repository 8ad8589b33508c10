import { poppedTopicOf, RetryKind, retryKindOf } from '../../protocol/pop/retry-topics.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import { isSharedRetryName } from '../subscriptions/retry-owners.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { removeTopic, type TopicRemovalParts } from '../topics/topic-removal.ts'

export interface RetryRemovalParts extends TopicRemovalParts {
  readonly offsets: ConsumerOffsets
  readonly groups: SubscriptionGroups
}

/**
 * Deletes the retry topics of a group that is about to lose its offsets. A new group of that name
 * would pop all their messages again.
 */
export async function removeRetries(parts: RetryRemovalParts, group: string): Promise<void> {
  const own = parts.offsets.topicsOf(group).filter((storedTopic) => {
    const topic = poppedTopicOf(storedTopic, group)
    if (topic === undefined) return false
    return retryKindOf(storedTopic) === RetryKind.V2 || !isSharedRetryName(parts, group, topic)
  })
  await Promise.all(own.map((name) => removeTopic(parts, name)))
}

/** The checks that pulls and pops share. They throw the codes on which consumers branch. */

import { liteTopicOf } from '../../../engine/format/light-names.ts'
import { poppedTopicOf, RetryKind, retryKindOf } from '../../protocol/pop/retry-topics.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { isSharedRetryName } from '../subscriptions/retry-owners.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { isReadablePermission } from '../topics/permission.ts'
import type { Topic } from '../topics/topic.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { ForbiddenType, PullForbidden } from './pull-forbidden.ts'

export interface ConsumableParts {
  readonly config: BrokerConfig
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: Pick<ConsumerOffsets, 'queuesOf'>
}

/** Checks that broker, group and topic exist and allow reading, and that the queue exists. */
export function checkConsumable(
  parts: ConsumableParts,
  asked: { readonly group: string; readonly topic: string; readonly queueId: number },
): { group: SubscriptionGroupConfig; topic: Topic } {
  const { config, groups, topics } = parts
  const { group: groupName, topic: topicName, queueId } = asked
  if (!isReadablePermission(config.brokerPermission)) {
    const remark = `broker ${config.brokerIP1} has no read permission (brokerPermission)`
    throw new PullForbidden(remark, ForbiddenType.BROKER)
  }
  const group = groups.find(groupName)
  if (group === undefined) {
    const remark = `group ${groupName} does not exist`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  if (!group.consumeEnable) {
    const remark = `consumption is disabled for group ${groupName} (consumeEnable)`
    throw new PullForbidden(remark, ForbiddenType.GROUP)
  }
  const topic = topics.findForReading(topicName)
  if (topic === undefined) {
    const remark = `topic ${topicName} does not exist`
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
  }
  if (!topic.isReadable) {
    const remark = `topic ${topicName} has no read permission`
    throw new PullForbidden(remark, ForbiddenType.TOPIC)
  }
  const { readQueueNums } = topic.config
  if (queueId < 0 || queueId >= readQueueNums) {
    const remark = `topic ${topicName} has no queue ${queueId}: readQueueNums is ${readQueueNums}`
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
  if (config.accessControl === 'enforce') checkNotShared(parts, groupName, topicName)
  return { group, topic }
}

/** Checks that an administrator has not forbidden the topic to the group. */
export function checkNotForbidden(groups: SubscriptionGroups, group: string, topic: string): void {
  if (groups.mayRead(group, liteTopicOf(topic)?.parent ?? topic)) return
  const remark = `group ${group} is barred from reading topic ${topic}`
  throw new PullForbidden(remark, ForbiddenType.SUBSCRIPTION)
}

/** The permissions for a group and a topic cover their retry topic, but not another group's. */
function checkNotShared(parts: ConsumableParts, group: string, storedTopic: string): void {
  if (retryKindOf(storedTopic) !== RetryKind.V1) return
  const topic = poppedTopicOf(storedTopic, group)
  if (topic === undefined || !isSharedRetryName(parts, group, topic)) return
  const remark = `topic[${storedTopic}] may hold the retries of another group than ${group}`
  throw new PullForbidden(remark, ForbiddenType.TOPIC)
}

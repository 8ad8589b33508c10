/** What a heartbeat does, in any protocol. */
import type { ConsumerData, HeartbeatData } from '../../protocol/heartbeat.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { ClientMember } from './client-member.ts'
import type { ClientRegistry } from './client-registry.ts'

export interface JoinParts {
  readonly clients: ClientRegistry
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
}

type Groups = Omit<HeartbeatData, 'clientID'>

/**
 * Adds a client to its groups, or renews it there.
 * @returns true when the client has to send its subscriptions with its next heartbeat
 */
export function joinGroups(parts: JoinParts, member: ClientMember, data: Groups): boolean {
  let wantsSubscriptions = false
  for (const consumer of data.consumerDataSet) {
    if (joinConsumers(parts, member, consumer, data)) wantsSubscriptions = true
  }
  for (const { groupName } of data.producerDataSet) {
    parts.clients.registerProducer(groupName, member)
  }
  return wantsSubscriptions
}

function joinConsumers(
  { clients, topics, groups }: JoinParts,
  member: ClientMember,
  consumer: ConsumerData,
  data: Groups,
): boolean {
  const config = groups.find(consumer.groupName)
  // A group that may not be created is left out. Its pulls get the reason.
  if (config === undefined) return false
  if (!groups.isLight(consumer.groupName)) {
    topics.createRetryTopic(consumer.groupName, config.retryQueueNums, consumer.unitMode)
  }

  const known = clients.consumerGroup(consumer.groupName)?.fingerprint
  const subscriptions = data.withoutSub ? undefined : consumer.subscriptionDataSet
  clients.registerConsumer(member, consumer, subscriptions)
  const group = clients.consumerGroup(consumer.groupName)
  if (group !== undefined && !data.withoutSub) group.fingerprint = data.heartbeatFingerprint
  // After a restart the broker does not have subscriptions that the client thinks it has.
  // RocketMQ's own broker never asks for them again.
  if (known === undefined) return data.withoutSub
  return known !== data.heartbeatFingerprint
}

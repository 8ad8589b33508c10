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

  const { heartbeatFingerprint: fingerprint, withoutSub } = data
  const known = clients.consumerGroup(consumer.groupName)?.lastFull
  const isSame = known?.fingerprint === fingerprint
  // A client that has reconnected leaves them out, and its old connection takes them along.
  const implied = isSame && fingerprint !== 0 ? known.subscriptions : undefined
  const subscriptions = withoutSub ? implied : consumer.subscriptionDataSet
  clients.registerConsumer(member, consumer, subscriptions)
  if (!withoutSub) {
    const group = clients.consumerGroup(consumer.groupName)!
    group.lastFull = { fingerprint, subscriptions: consumer.subscriptionDataSet }
  }
  // After a restart the broker does not have subscriptions that the client thinks it has.
  // RocketMQ's own broker never asks for them again.
  return known === undefined ? withoutSub : !isSame
}

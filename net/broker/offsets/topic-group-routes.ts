/**
 * The groups that consume a topic, and the topics that a group consumes (AdminBrokerProcessor).
 * DELETE_SUBSCRIPTION is Agena's own.
 */
import {
  GroupList,
  QueryTopicConsumeByWhoRequestHeader,
  QueryTopicsByConsumerRequestHeader,
} from '../../protocol/connections.ts'
import { DeleteSubscriptionRequestHeader } from '../../protocol/group-query.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { TopicList } from '../../protocol/name-server-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { offsetKeyOf } from './consumer-offsets.ts'
import type { GroupTopics } from './group-topics.ts'

export interface TopicGroupParts {
  /** `host:port` under which the broker is registered. */
  readonly address: string
  readonly clients: Pick<ClientRegistry, 'consumerGroup' | 'groupsOf'>
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly topics: Pick<TopicConfigs, 'existing'>
  readonly groupTopics: GroupTopics
}

export function topicGroupRoutes(parts: TopicGroupParts): Capability {
  return {
    tables: [parts.groupTopics.keyed],
    decisionRoutes: [
      [RequestCode.DELETE_SUBSCRIPTION, (request) => deleteSubscription(parts, request)],
    ],
    routes: [
      [RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, (request) => groupsOfTopic(parts, request)],
      [RequestCode.QUERY_TOPICS_BY_CONSUMER, (request) => topicsOfGroup(parts, request)],
    ],
  }
}

function deleteSubscription(
  { clients, groups, groupTopics, topics }: TopicGroupParts,
  request: RemotingCommand,
): RemotingCommand {
  const { group, topic } = decodeHeader(DeleteSubscriptionRequestHeader, request.extFields)
  topics.existing(topic)
  if (groups.get(group) === undefined) {
    const remark = `group ${group} does not exist`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  const members = clients.consumerGroup(group)
  // Their next commit would undo it. Remoting's broadcasting consumers commit nothing.
  if (members?.subscriptions.has(topic) === true && !members.isBroadcasting) {
    const remark = `consumers of group ${group} subscribe to ${topic}: stop them first`
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
  groupTopics.remove(offsetKeyOf(topic, group))
  return createResponse(request, ResponseCode.SUCCESS)
}

/** Groups that subscribe to a topic now, or are known to read it. */
function groupsOfTopic(
  { clients, groupTopics }: TopicGroupParts,
  request: RemotingCommand,
): RemotingCommand {
  const { topic } = decodeHeader(QueryTopicConsumeByWhoRequestHeader, request.extFields)
  const groupList = [...new Set([...clients.groupsOf(topic), ...groupTopics.groupsOf(topic)])]
  const body = encodeBody(GroupList, { groupList })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function topicsOfGroup(
  { address, groupTopics }: TopicGroupParts,
  request: RemotingCommand,
): RemotingCommand {
  const { group } = decodeHeader(QueryTopicsByConsumerRequestHeader, request.extFields)
  const topicList = groupTopics.topicsOf(group)
  const body = encodeBody(TopicList, { brokerAddr: address, topicList })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/**
 * Heartbeats, and lists of connected clients (ClientManageProcessor, ConsumerManageProcessor and
 * AdminBrokerProcessor).
 */
import {
  ConsumerConnection,
  GetConsumerConnectionListRequestHeader,
  GetProducerConnectionListRequestHeader,
  ProducerConnection,
} from '../../protocol/connections.ts'
import { ConsumerList, GetConsumerListByGroupRequestHeader } from '../../protocol/consumer-list.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { CheckClientRequestBody, UnregisterClientRequestHeader } from '../../protocol/heartbeat.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Route } from '../base/routes.ts'
import { checkEnabled, compileExpression, isTagType } from '../filter/filter-expression.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { clientConnectionOf } from './client-member.ts'
import type { ClientRegistry } from './client-registry.ts'
import type { GroupConflicts } from './group-conflicts.ts'
import { HeartbeatHandler } from './heartbeat-handler.ts'
import type { JoinParts } from './join-groups.ts'

/** Encoded client ids. After a change of a group, each of its members asks for them. */
const LISTS = new WeakMap<readonly string[], Buffer>()

export interface ClientRouteParts extends JoinParts {
  readonly config: Pick<BrokerConfig, 'enablePropertyFilter'>
  readonly conflicts: Pick<GroupConflicts, 'describe'>
}

export function clientRoutes(parts: ClientRouteParts): readonly Route[] {
  const { clients, config } = parts
  const heartbeats = new HeartbeatHandler(parts)
  return [
    [RequestCode.HEART_BEAT, (request, connection) => heartbeats.handle(request, connection)],
    [
      RequestCode.UNREGISTER_CLIENT,
      (request, connection) => unregister(clients, request, connection),
    ],
    [RequestCode.CHECK_CLIENT_CONFIG, (request) => checkClientConfig(config, request)],
    [RequestCode.GET_CONSUMER_LIST_BY_GROUP, (request) => consumerList(clients, request)],
    [RequestCode.GET_CONSUMER_CONNECTION_LIST, (request) => consumers(parts, request)],
    [RequestCode.GET_PRODUCER_CONNECTION_LIST, (request) => producers(clients, request)],
  ]
}

function unregister(
  clients: ClientRegistry,
  request: RemotingCommand,
  connection: Connection,
): RemotingCommand {
  const header = decodeHeader(UnregisterClientRequestHeader, request.extFields)
  const { consumerGroup, producerGroup } = header
  if (producerGroup !== undefined) clients.unregisterProducer(producerGroup, connection)
  if (consumerGroup !== undefined) clients.leaveGroup(consumerGroup, connection)
  return createResponse(request, ResponseCode.SUCCESS)
}

/** Consumers send their filter when they start, and fail if it is refused. */
function checkClientConfig(
  config: ClientRouteParts['config'],
  request: RemotingCommand,
): RemotingCommand {
  const { subscriptionData } = decodeBody(CheckClientRequestBody, request.body)
  const { expressionType, subString } = subscriptionData
  checkEnabled(expressionType, config.enablePropertyFilter)
  if (!isTagType(expressionType)) compileExpression(expressionType, subString)
  return createResponse(request, ResponseCode.SUCCESS)
}

function consumerList(clients: ClientRegistry, request: RemotingCommand): RemotingCommand {
  const { consumerGroup } = decodeHeader(GetConsumerListByGroupRequestHeader, request.extFields)
  const clientIds = clients.consumerGroup(consumerGroup)?.clientIds
  if (clientIds === undefined) {
    // RocketMQ's words: the code is the general one, so callers can only tell this case by them.
    const remark = `no consumer for this group, ${consumerGroup}`
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }
  const body = LISTS.getOrInsertComputed(clientIds, () =>
    encodeBody(ConsumerList, { consumerIdList: [...clientIds] }),
  )
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** The remark, which is empty in Java, names the group's conflicts. */
function consumers(
  { clients, conflicts }: ClientRouteParts,
  request: RemotingCommand,
): RemotingCommand {
  const { consumerGroup } = decodeHeader(GetConsumerConnectionListRequestHeader, request.extFields)
  const group = clients.consumerGroup(consumerGroup)
  if (group === undefined) {
    const remark = `the consumer group[${consumerGroup}] not online`
    throw new BrokerError(ResponseCode.CONSUMER_NOT_ONLINE, remark)
  }
  const { consumeFromWhere, consumeType, messageModel, subscriptions } = group
  const members = [...group.members]
  const body = encodeBody(ConsumerConnection, {
    connectionSet: members.map(clientConnectionOf),
    consumeFromWhere,
    consumeType: members.at(-1)?.channel.listedType ?? consumeType,
    messageModel,
    subscriptionTable: new Map(subscriptions),
  })
  const remark = conflicts.describe(group)
  return createResponse(request, ResponseCode.SUCCESS, { body, remark })
}

function producers(clients: ClientRegistry, request: RemotingCommand): RemotingCommand {
  const { producerGroup } = decodeHeader(GetProducerConnectionListRequestHeader, request.extFields)
  const members = clients.producers(producerGroup)
  if (members === undefined) {
    const remark = `the producer group[${producerGroup}] not exist`
    throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
  }
  const body = encodeBody(ProducerConnection, { connectionSet: members.map(clientConnectionOf) })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

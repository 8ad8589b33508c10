/** Requests of admin tools about groups and their members (AdminBrokerProcessor). */
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import {
  ProducerTableInfo,
  QuerySubscriptionRequestHeader,
  QuerySubscriptionResponseBody,
} from '../../protocol/group-query.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { Route } from '../base/routes.ts'
import type { ClientRegistry } from './client-registry.ts'

export function groupQueryRoutes(clients: ClientRegistry): readonly Route[] {
  return [
    [RequestCode.QUERY_SUBSCRIPTION_BY_CONSUMER, (request) => subscription(clients, request)],
    [RequestCode.GET_ALL_PRODUCER_INFO, (request) => allProducers(clients, request)],
  ]
}

function subscription(clients: ClientRegistry, request: RemotingCommand): RemotingCommand {
  const { group, topic } = decodeHeader(QuerySubscriptionRequestHeader, request.extFields)
  const subscriptionData = clients.subscriptionOf(group, topic ?? '')
  const body = encodeBody(QuerySubscriptionResponseBody, { group, subscriptionData, topic })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function allProducers(clients: ClientRegistry, request: RemotingCommand): RemotingCommand {
  const data: ProducerTableInfo['data'] = new Map()
  const startedAtMs = systemClock() - performance.now()
  for (const group of clients.producerGroups) {
    const members = clients.producers(group) ?? []
    const rows = members.map(({ connection, clientId, language, version, seenMs }) => {
      const remoteIP = `/${connection.remoteAddress}`
      const lastUpdateTimestamp = Math.round(startedAtMs + seenMs)
      return { clientId, language, lastUpdateTimestamp, remoteIP, version }
    })
    data.set(group, rows)
  }
  const body = encodeBody(ProducerTableInfo, { data })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/**
 * Requests of clients that look for brokers. The answers have addresses that this client reaches.
 */
import {
  BrokerMemberGroupBody,
  ClusterInfo,
  GetBrokerMemberGroupRequestHeader,
} from '../protocol/cluster-info.ts'
import { INCOMPLETE_GROUPS } from '../protocol/expected-brokers.ts'
import { parseBoolean } from '../protocol/field-value.ts'
import { decodeHeader } from '../protocol/header-table.ts'
import { encodeBody } from '../protocol/json-shape.ts'
import { NAMESPACE_ORDER_TOPIC_CONFIG } from '../protocol/kv-config.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { DEPARTURES } from '../protocol/topic-layout.ts'
import { GetRouteInfoRequestHeader, TopicRouteData } from '../protocol/topic-route.ts'
import { ZONE_MODE, ZONE_NAME } from '../protocol/zone.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import { departures, incompleteGroups } from './health-request.ts'
import type { NameServerHandler } from './name-server-context.ts'
import { addressesFor } from './name-server-context.ts'
import { addressesOf, brokerDataOf, routeOf, withAbsentShards, withinZone } from './route-answer.ts'

/**
 * GET_ROUTEINFO_BY_TOPIC (105). The answer is always standard JSON, also without the header's
 * `acceptStandardJsonOnly`.
 */
export const getRouteInfoByTopic: NameServerHandler = (context, request, connection) => {
  const { extFields } = request
  const { topic, registeredOnly, watch } = decodeHeader(GetRouteInfoRequestHeader, extFields)
  const { settings, table, kvConfigs } = context
  if (!context.isReady()) {
    const remark = 'the name server waits for brokers to register'
    return createResponse(request, ResponseCode.SYSTEM_ERROR, { remark })
  }
  const { supportActingMaster, orderMessageEnable } = settings.current
  const addressFor = addressesFor(context, connection)
  const registered = routeOf(table, topic, { addressFor, supportActingMaster })
  if (registered === undefined) {
    // Java's admin API passes these words on, and programs search for them.
    const remark = `No topic route info in name server for the topic: ${topic}`
    return createResponse(request, ResponseCode.TOPIC_NOT_EXIST, { remark })
  }
  if (watch) context.watches.add(topic, connection)
  const route = registeredOnly ? registered : withAbsentShards(registered, table, topic)
  const zoneName = extFields.get(ZONE_NAME)?.trim() ?? ''
  const inZone = parseBoolean(extFields.get(ZONE_MODE) ?? '') && zoneName !== ''
  const answer = inZone ? withinZone(route, zoneName) : route
  if (orderMessageEnable) answer.orderTopicConf = kvConfigs.get(NAMESPACE_ORDER_TOPIC_CONFIG, topic)
  const body = encodeBody(TopicRouteData, answer)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** GET_BROKER_CLUSTER_INFO (106). */
export const getBrokerClusterInfo: NameServerHandler = (context, request, connection) => {
  const { table } = context
  const addressFor = addressesFor(context, connection)
  const clusters = [...table.clusters()]
  const body = encodeBody(ClusterInfo, {
    brokerAddrTable: new Map(
      table.groups().map((group) => [group.brokerName, brokerDataOf(group, addressFor)]),
    ),
    clusterAddrTable: new Map(clusters.map(([cluster, names]) => [cluster, [...names]])),
  })
  const isAsked = request.extFields.has(INCOMPLETE_GROUPS)
  const extFields = new Map(isAsked ? [[INCOMPLETE_GROUPS, incompleteGroups(context)]] : [])
  if (request.extFields.has(DEPARTURES)) extFields.set(DEPARTURES, departures(context))
  return createResponse(request, ResponseCode.SUCCESS, { body, extFields })
}

/**
 * GET_BROKER_MEMBER_GROUP (901): an unknown group has no members. Only brokers send it, so it has
 * no advertised addresses.
 */
export const getBrokerMemberGroup: NameServerHandler = (context, request, connection) => {
  const header = decodeHeader(GetBrokerMemberGroupRequestHeader, request.extFields)
  const { clusterName, brokerName } = header
  const group = context.table.group(brokerName)
  const { brokerAddressFor } = context.settings.current
  const brokerAddrs =
    group === undefined
      ? new Map<number, string>()
      : addressesOf(group, (address) => brokerAddressFor(address, connection))
  const brokerMemberGroup = { brokerAddrs, brokerName, cluster: clusterName }
  const body = encodeBody(BrokerMemberGroupBody, { brokerMemberGroup })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

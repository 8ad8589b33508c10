/** Requests of admin tools about the broker as a whole (AdminBrokerProcessor). */

import { CREDENTIALS_ID_ROW } from '../../protocol/access.ts'
import {
  GetConsumeStatsInBrokerRequestHeader,
  QueryConsumeTimeSpanBody,
  QueryConsumeTimeSpanRequestHeader,
} from '../../protocol/consume-progress.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { KVTable } from '../../protocol/runtime-info.ts'
import {
  ConsumeStats,
  GetConsumeStatsRequestHeader,
  GetTopicStatsInfoRequestHeader,
  TopicStatsTable,
} from '../../protocol/topic-stats.ts'
import type { Peer } from '../../remoting/peer.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { connectionState } from '../base/connection-state.ts'
import type { Route } from '../base/routes.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import { cleaningRoutes } from './cleaning-routes.ts'
import { allConsumeStats, type ConsumeStatsParts, consumeStats } from './consume-stats.ts'
import { consumeTimeSpans } from './consume-time-span.ts'
import { runtimeTable } from './runtime-table.ts'
import { topicStats } from './topic-stats.ts'

export interface AdminRouteParts extends ConsumeStatsParts {
  /** Rows of the runtime table that the capabilities provide. */
  readonly runtimeRows: () => RuntimeRows
}

export function adminRoutes(parts: AdminRouteParts): readonly Route[] {
  return [
    [
      RequestCode.GET_BROKER_RUNTIME_INFO,
      (request, connection) => showRuntime(parts, request, connection),
    ],
    [RequestCode.GET_TOPIC_STATS_INFO, (request) => showTopic(parts, request)],
    [RequestCode.GET_CONSUME_STATS, (request) => showGroup(parts, request)],
    [RequestCode.GET_BROKER_CONSUME_STATS, (request) => showAllGroups(parts, request)],
    [RequestCode.QUERY_CONSUME_TIME_SPAN, (request) => showTimes(parts, request)],
    ...cleaningRoutes(parts),
  ]
}

async function showRuntime(
  { store, runtimeRows }: AdminRouteParts,
  request: RemotingCommand,
  connection: Peer,
): Promise<RemotingCommand> {
  // The connection's next request may have another signer.
  const credentialsId = connectionState(connection).signer?.credentialsId
  const table = await runtimeTable(store, runtimeRows())
  if (credentialsId !== undefined) table.set(CREDENTIALS_ID_ROW, credentialsId)
  const body = encodeBody(KVTable, { table })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function showTopic(
  parts: AdminRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topic, withHidden } = decodeHeader(GetTopicStatsInfoRequestHeader, request.extFields)
  const body = encodeBody(TopicStatsTable, await topicStats(parts, topic, withHidden))
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function showGroup(
  parts: AdminRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const asked = decodeHeader(GetConsumeStatsRequestHeader, request.extFields)
  const body = encodeBody(ConsumeStats, await consumeStats(parts, asked))
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function showAllGroups(
  parts: AdminRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { isOrder } = decodeHeader(GetConsumeStatsInBrokerRequestHeader, request.extFields)
  const body = await allConsumeStats(parts, isOrder)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function showTimes(
  parts: AdminRouteParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const asked = decodeHeader(QueryConsumeTimeSpanRequestHeader, request.extFields)
  const consumeTimeSpanSet = await consumeTimeSpans(parts, asked)
  const body = encodeBody(QueryConsumeTimeSpanBody, { consumeTimeSpanSet })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

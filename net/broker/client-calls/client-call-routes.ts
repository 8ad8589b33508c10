/** Requests of admin tools that the broker forwards to a consumer (AdminBrokerProcessor). */
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import type { Store } from '../../../workers/store/store.ts'
import {
  ConsumeMessageDirectlyResult,
  ConsumerRunningInfo,
} from '../../protocol/consumer-running-info.ts'
import {
  ConsumeMessageDirectlyRequestHeader,
  GetConsumerRunningInfoRequestHeader,
} from '../../protocol/consumer-status.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import { readLiveRecord } from '../base/messages-by-key.ts'
import type { Route } from '../base/routes.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { callConsumer, findConsumer } from './call-consumer.ts'
import { consumerStatus } from './consumer-status.ts'
import { withReadableDump } from './readable-dump.ts'

export interface ClientCallParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly store: Store
  readonly clients: ClientRegistry
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly guard: Pick<AccessGuard, 'readable' | 'readableTopics'>
  readonly logger: Logger
}

export function clientCallRoutes(parts: ClientCallParts): readonly Route[] {
  const status = RequestCode.INVOKE_BROKER_TO_GET_CONSUMER_STATUS
  return [
    [status, (request) => consumerStatus(parts, request)],
    [
      RequestCode.GET_CONSUMER_RUNNING_INFO,
      (request, connection) => runningInfo(parts, request, connection),
    ],
    [
      RequestCode.CONSUME_MESSAGE_DIRECTLY,
      (request, connection) => consumeDirectly(parts, request, connection),
    ],
  ]
}

async function runningInfo(
  parts: ClientCallParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const header = decodeHeader(GetConsumerRunningInfoRequestHeader, request.extFields)
  const { clientId, consumerGroup } = header
  const member = findConsumer(parts.clients, consumerGroup, clientId)
  if (member.channel.runningInfo === undefined) {
    const response = await callConsumer(member, request, consumerGroup)
    const body = withReadableDump(response.body, parts.guard.readableTopics(request, connection))
    return createResponse(request, response.code, { ...response, body })
  }
  const info = await member.channel.runningInfo(header.jstackEnable === true)
  const body = encodeBody(ConsumerRunningInfo, info)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** Lets one consumer consume one message, whatever its offsets, and returns the result. */
async function consumeDirectly(
  parts: ClientCallParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  const { clients, guard, topics, groups } = parts
  const header = decodeHeader(ConsumeMessageDirectlyRequestHeader, request.extFields)
  const { consumerGroup, clientId = '', msgId = '', topic = '' } = header
  const extFields = new Map(request.extFields).set('brokerName', parts.config.brokerName)
  const topicFlag = topics.find(topic)?.config.topicSysFlag
  if (topicFlag !== undefined) extFields.set('topicSysFlag', String(topicFlag))
  const groupFlag = groups.get(consumerGroup)?.groupSysFlag
  if (groupFlag !== undefined) extFields.set('groupSysFlag', String(groupFlag))
  const record = guard.readable(await recordOf(parts, msgId), request, connection)
  if (record === undefined) throw notFound(msgId)
  const member = findConsumer(clients, consumerGroup, clientId)
  if (member.channel.consume === undefined) {
    return callConsumer(member, { ...request, extFields, body: record }, consumerGroup)
  }
  const startMs = performance.now()
  const isConsumed = await member.channel.consume(record)
  const body = encodeBody(ConsumeMessageDirectlyResult, {
    autoCommit: true,
    consumeResult: isConsumed ? 'CR_SUCCESS' : 'CR_LATER',
    order: false,
    remark: undefined,
    spentTimeMills: Math.round(performance.now() - startMs),
  })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function recordOf(
  { store }: ClientCallParts,
  messageId: string,
): Promise<Buffer | undefined> {
  const physicalOffset = parseOffsetMessageId(messageId)?.physicalOffset
  return physicalOffset === undefined ? undefined : readLiveRecord(store, physicalOffset)
}

function notFound(messageId: string): BrokerError {
  const remark = `no message has the offset message id ${messageId}`
  return new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
}

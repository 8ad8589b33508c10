/** POP_LITE_MESSAGE (200070) and LITE_SUBSCRIPTION_CTL (200071), which Apache's proxy also uses. */
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import {
  LiteSubscriptionBody,
  type LiteSubscriptionChange,
  NEXT_VERSION_FIELD,
  NotifyUnsubscribeLiteHeader,
  PopLiteMessageRequestHeader,
} from '../../protocol/lite-topic.ts'
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import {
  createRequest,
  createResponse,
  isOneway,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Route } from '../base/routes.ts'
import type { PopRequest } from '../pop/pop-operations.ts'
import { PopResponder, type ReceiveRouteParts } from '../pop/receive-routes.ts'
import { type LiteConsumers, liteDisabled } from './lite-consumers.ts'

export interface LiteRouteParts extends ReceiveRouteParts {
  /** Undefined without `enableLmq`. */
  readonly lite: LiteConsumers | undefined
}

export function liteRoutes(parts: LiteRouteParts): readonly Route[] {
  return [
    [RequestCode.POP_LITE_MESSAGE, (request, connection) => pop(parts, request, connection)],
    [
      RequestCode.LITE_SUBSCRIPTION_CTL,
      (request, connection) => change(parts, request, connection),
    ],
  ]
}

function pop(parts: LiteRouteParts, command: RemotingCommand, connection: Connection): undefined {
  if (parts.lite === undefined) throw liteDisabled()
  const header = decodeHeader(PopLiteMessageRequestHeader, command.extFields)
  const request: PopRequest = {
    group: header.consumerGroup,
    topic: header.topic,
    clientId: header.clientId,
    queueId: ALL_QUEUES,
    waitMs: Math.max(0, header.pollTime),
    isOrderly: true,
    attemptId: header.attemptId || undefined,
    messageCountMax: header.maxMsgNum,
    invisibleMs: header.invisibleTime,
    startAt: 'first',
    lite: parts.lite,
  }
  // Nobody would get its messages.
  if (isOneway(command)) return
  parts.pops.pop(request, new PopResponder(parts, command, connection, request))
}

async function change(
  { config, lite }: LiteRouteParts,
  request: RemotingCommand,
  connection: Connection,
): Promise<RemotingCommand> {
  if (lite === undefined) throw liteDisabled()
  const { body } = request
  const changes = body.length === 0 ? [] : decodeBody(LiteSubscriptionBody, body).subscriptionSet
  if (changes.length === 0) {
    throw new BrokerError(ResponseCode.ILLEGAL_OPERATION, 'the request has no subscriptions')
  }
  const extFields = new Map<string, string>()
  for (const one of changes) {
    const version = await lite.change(one, notifierOf(connection, config.brokerName, one))
    if (version !== undefined) extFields.set(NEXT_VERSION_FIELD, String(version))
  }
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

function notifierOf(
  connection: Connection,
  bname: string,
  { clientId, group }: LiteSubscriptionChange,
) {
  return (liteTopic: string): void => {
    if (!connection.callable) return
    const header = { liteTopic, consumerGroup: group, clientId, bname }
    const extFields = encodeHeaderFields(NotifyUnsubscribeLiteHeader, header)
    connection.invokeOneway(createRequest(RequestCode.NOTIFY_UNSUBSCRIBE_LITE, { extFields }))
  }
}

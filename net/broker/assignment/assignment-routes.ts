/**
 * Allocates queues for clients that leave that to the broker, like Java's push consumers without
 * `clientRebalance` (QueryAssignmentProcessor).
 */
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import {
  MessageRequestMode,
  MessageRequestModeTable,
  MODE_PULL,
  QueryAssignmentRequestBody,
  QueryAssignmentResponseBody,
} from '../../protocol/assignment.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { compareQueues, compareText, type MessageQueue } from '../../protocol/message-queue.ts'
import { averageShare, circleShare } from '../../protocol/queue-share.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { MessageRequestModes } from './message-request-modes.ts'
import { TopicQueues, type TopicQueuesParts } from './topic-queues.ts'

const BROADCASTING = 'BROADCASTING'

type Share = (queues: readonly MessageQueue[], index: number, count: number) => MessageQueue[]

/** By Java's names. */
const STRATEGIES: ReadonlyMap<string, Share> = new Map([
  ['AVG', averageShare],
  ['AVG_BY_CIRCLE', circleShare],
])

export interface AssignmentRouteParts extends TopicQueuesParts {
  readonly config: Pick<BrokerConfig, 'serverLoadBalancerEnable'>
  readonly store: Pick<ThreadedStore, 'layout'>
  readonly clients: ClientRegistry
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
}

interface AssignmentParts extends AssignmentRouteParts {
  readonly modes: MessageRequestModes
  readonly queues: TopicQueues
}

/** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
export function assignmentRoutes(given: AssignmentRouteParts): Capability {
  const modes = new MessageRequestModes(given.store.layout.config, given.logger)
  const parts = { ...given, modes, queues: new TopicQueues(given) }
  return {
    tables: [modes],
    decisionRoutes: [[RequestCode.SET_MESSAGE_REQUEST_MODE, (request) => setMode(parts, request)]],
    routes: [
      [RequestCode.QUERY_ASSIGNMENT, (request) => queryAssignment(parts, request)],
      [RequestCode.GET_ALL_MESSAGE_REQUEST_MODE, (request) => allModes(modes, request)],
    ],
  }
}

async function queryAssignment(
  parts: AssignmentParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const asked = decodeBody(QueryAssignmentRequestBody, request.body)
  const queues = await allocateQueues(parts, asked)
  const body = encodeBody(QueryAssignmentResponseBody, {
    messageQueueAssignments: queues?.map((messageQueue) => {
      return { attachments: undefined, messageQueue, mode: MODE_PULL }
    }),
  })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** Returns undefined when the client has to keep its queues (doLoadBalance). */
async function allocateQueues(
  { config, clients, queues }: AssignmentParts,
  asked: QueryAssignmentRequestBody,
): Promise<readonly MessageQueue[] | undefined> {
  const all = await queues.find(asked.topic)
  if (all === undefined || asked.messageModel === BROADCASTING) return all
  if (!config.serverLoadBalancerEnable) return all
  const clientIds = clients.consumerGroup(asked.consumerGroup)?.clientIds
  const share = STRATEGIES.get(asked.strategyName)
  if (clientIds === undefined || share === undefined) return undefined
  if (all.length === 0 || asked.clientId === '') return undefined
  const index = clientIds.toSorted(compareText).indexOf(asked.clientId)
  return index === -1 ? [] : share(all.toSorted(compareQueues), index, clientIds.length)
}

function setMode(parts: AssignmentParts, request: RemotingCommand): RemotingCommand {
  const { topics, groups, modes } = parts
  const mode = decodeBody(MessageRequestMode, request.body)
  if (mode.topic.startsWith(RETRY_PREFIX)) {
    throw new BrokerError(ResponseCode.NO_PERMISSION, 'retry topic is not allowed to set mode')
  }
  topics.existing(mode.topic)
  if (groups.find(mode.consumerGroup) === undefined) {
    throw new BrokerError(
      ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
      'subscription group does not exist',
    )
  }
  // In another mode consumers would pop, which this broker does not support.
  if (mode.mode !== MODE_PULL) {
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, `mode ${mode.mode} is not supported yet`)
  }
  modes.put(mode)
  return createResponse(request, ResponseCode.SUCCESS)
}

function allModes(modes: MessageRequestModes, request: RemotingCommand): RemotingCommand {
  const body = encodeBody(MessageRequestModeTable, modes.table())
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

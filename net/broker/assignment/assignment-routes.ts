/**
 * Allocates queues for clients that leave that to the broker, like Java's push consumers without
 * `clientRebalance` (QueryAssignmentProcessor).
 */

import type { Store } from '../../../workers/store/store.ts'
import {
  MessageRequestMode,
  MODE_POP,
  MODE_PULL,
  QueryAssignmentRequestBody,
  QueryAssignmentResponseBody,
} from '../../protocol/assignment.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { compareQueues, compareText, type MessageQueue } from '../../protocol/message-queue.ts'
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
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
  readonly config: Pick<BrokerConfig, 'serverLoadBalancerEnable' | 'defaultMessageRequestMode'>
  readonly store: Pick<Store, 'layout'>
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
    tables: [modes.keyed],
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
  const { mode, popShareQueueNum } = modeOf(parts, asked)
  const queues = await allocateQueues(
    parts,
    asked,
    mode === MODE_POP ? popShareQueueNum : undefined,
  )
  const body = encodeBody(QueryAssignmentResponseBody, {
    messageQueueAssignments: queues?.map((messageQueue) => {
      return { attachments: undefined, messageQueue, mode }
    }),
  })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** Retry topics are always pulled, and so is what a group broadcasts. */
function modeOf(
  { config, modes }: AssignmentParts,
  { topic, consumerGroup, messageModel }: QueryAssignmentRequestBody,
): Pick<MessageRequestMode, 'mode' | 'popShareQueueNum'> {
  const isPulled = topic.startsWith(RETRY_PREFIX) || messageModel === BROADCASTING
  if (isPulled) return { mode: MODE_PULL, popShareQueueNum: 0 }
  const fallback = { mode: config.defaultMessageRequestMode, popShareQueueNum: 0 }
  return modes.get(topic, consumerGroup) ?? fallback
}

/**
 * Returns undefined when the client has to keep its queues (doLoadBalance).
 * @param sharedCount see `popShareQueueNum`; undefined for a client that pulls
 */
async function allocateQueues(
  { config, clients, queues }: AssignmentParts,
  asked: QueryAssignmentRequestBody,
  sharedCount: number | undefined,
): Promise<readonly MessageQueue[] | undefined> {
  const all = await queues.find(asked.topic)
  if (all === undefined || asked.messageModel === BROADCASTING) return all
  if (!config.serverLoadBalancerEnable) return all
  const clientIds = clients.consumerGroup(asked.consumerGroup)?.clientIds
  const share = STRATEGIES.get(asked.strategyName)
  if (clientIds === undefined || share === undefined) return undefined
  if (all.length === 0 || asked.clientId === '') return undefined
  const index = ranksOf(clientIds).get(asked.clientId) ?? -1
  const sorted = all.toSorted(compareQueues)
  const memberCount = clientIds.length
  if (sharedCount === undefined) return index === -1 ? [] : share(sorted, index, memberCount)
  return popShare(sorted, share, { index, memberCount, sharedCount })
}

/** The place of each member in its sorted group, which all members ask for in turn. */
const RANKS = new WeakMap<readonly string[], ReadonlyMap<string, number>>()

function ranksOf(clientIds: readonly string[]): ReadonlyMap<string, number> {
  return RANKS.getOrInsertComputed(
    clientIds,
    () => new Map(clientIds.toSorted(compareText).map((id, at) => [id, at])),
  )
}

/** A client that pops gets its share and those of the next members, or all (allocate4Pop). */
function popShare(
  queues: readonly MessageQueue[],
  share: Share,
  member: { readonly index: number; readonly memberCount: number; readonly sharedCount: number },
): MessageQueue[] {
  const { index, memberCount, sharedCount } = member
  if (sharedCount <= 0 || sharedCount >= memberCount - 1) {
    const ofBrokers = new Map(queues.map((queue) => [queue.brokerName, queue]))
    return [...ofBrokers.values()].map((queue) => ({ ...queue, queueId: ALL_QUEUES }))
  }
  if (index === -1) return []
  if (memberCount > queues.length) return [queues[index % queues.length]!]
  return Array.from({ length: sharedCount + 1 }, (_, step) =>
    share(queues, (index + step) % memberCount, memberCount),
  ).flat()
}

function setMode(parts: AssignmentParts, request: RemotingCommand): RemotingCommand {
  const { topics, groups, modes } = parts
  const mode = decodeBody(MessageRequestMode, request.body)
  if (mode.topic.startsWith(RETRY_PREFIX)) {
    throw new BrokerError(
      ResponseCode.NO_PERMISSION,
      'a retry topic has no request mode of its own',
    )
  }
  topics.existing(mode.topic)
  if (groups.find(mode.consumerGroup) === undefined) {
    throw new BrokerError(
      ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
      `group ${mode.consumerGroup} does not exist`,
    )
  }
  if (mode.mode !== MODE_PULL && mode.mode !== MODE_POP) {
    throw new BrokerError(
      ResponseCode.INVALID_PARAMETER,
      `mode ${mode.mode} is neither PULL nor POP`,
    )
  }
  modes.put(mode)
  return createResponse(request, ResponseCode.SUCCESS)
}

function allModes(modes: MessageRequestModes, request: RemotingCommand): RemotingCommand {
  const body = modes.keyed.snapshot(undefined)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

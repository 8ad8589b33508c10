/** The requests of `net/protocol/consumer-offset.ts`. */
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { MIB } from '../../../engine/base/units.ts'
import type { Store } from '../../../workers/store/store.ts'
import {
  QueryConsumerOffsetRequestHeader,
  QueryConsumerOffsetResponseHeader,
  UpdateConsumerOffsetRequestHeader,
} from '../../protocol/consumer-offset.ts'
import { IS_RESET_FIELD } from '../../protocol/group-history.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Route } from '../base/routes.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { type ConsumerOffsets, OFFSET_UNKNOWN } from './consumer-offsets.ts'
import type { ConsumerPositions } from './consumer-positions.ts'
import { hasFirstMessage } from './first-message.ts'
import type { GroupTopics } from './group-topics.ts'
import { listLightOffsets, listLightQueues } from './light-listing.ts'

/** RocketMQ takes frames of 16 MiB. The other offsets may grow while the light ones are listed. */
const ALL_OFFSETS_BYTES_MAX = 15 * MIB

export interface OffsetRouteParts {
  readonly offsets: ConsumerOffsets
  readonly groupTopics: Pick<GroupTopics, 'neededOffset'>
  readonly groups: SubscriptionGroups
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
  readonly topics: TopicConfigs
  readonly store: Store
  readonly positions: Pick<ConsumerPositions, 'commit'>
  /** Called before an operator's commit. */
  readonly noteReset: (group: string, topic: string, queueId: number, offset: number) => void
  readonly logger: Logger
}

export function offsetRoutes(parts: OffsetRouteParts): readonly Route[] {
  const { offsets, store } = parts
  const log = new LimitedLogger(parts.logger)
  return [
    [RequestCode.QUERY_CONSUMER_OFFSET, (request) => queryOffset(parts, request)],
    [
      RequestCode.UPDATE_CONSUMER_OFFSET,
      (request, connection) => updateOffset(parts, request, connection),
    ],
    [RequestCode.GET_ALL_CONSUMER_OFFSET, (request) => allOffsets(parts, log, request)],
    [
      RequestCode.LIST_LIGHT_QUEUES,
      (request) => listLightQueues(store.light, offsets.light, request),
    ],
  ]
}

function queryOffset(parts: OffsetRouteParts, request: RemotingCommand): RemotingCommand {
  const header = decodeHeader(QueryConsumerOffsetRequestHeader, request.extFields)
  const { consumerGroup, topic, queueId } = header
  const mayStart = header.setZeroIfNotFound !== false
  parts.store.reads.assertReady(topic)
  const committed = parts.offsets.get(consumerGroup, topic, queueId)
  const offset = committed < 0 ? startOf(parts, consumerGroup, topic, queueId) : committed
  if (offset !== undefined && (committed >= 0 || mayStart)) return offsetResponse(request, offset)
  const remark = mayStart
    ? 'the group has no offset in this queue, and its client has to choose one'
    : 'the group has no offset in this queue'
  throw new BrokerError(ResponseCode.QUERY_NOT_FOUND, remark)
}

/**
 * The first offset of a group, whether it asks for the start or the end of the queue; undefined
 * when its consumers have to choose.
 *
 * A group that reads the topic starts at the oldest message, if that is unconsumed. In a light
 * queue, every group does. Push consumers that want the end get the end of the time when their
 * group began: they may come to this queue much later. Java's pull consumers name the end in their
 * heartbeats wherever they start, so pull consumers have to choose.
 *
 * If a queue still has its first message on the disk, a group starts there. RocketMQ does so only
 * when that message is in memory, but on Java 17 it takes every message for being in memory
 * (`DefaultMappedFile.isLoaded`).
 *
 * For an empty queue the answer is its end. If the consumer had to ask for the end next, as with
 * Java's broker, it would miss the messages sent in between. Retry topics have no such gap, since
 * every consumer starts them at 0. With an answer it would commit that 0, and tools would list a
 * queue that never had a message.
 */
function startOf(
  { clients, groupTopics, topics, store }: OffsetRouteParts,
  group: string,
  topic: string,
  queueId: number,
): number | undefined {
  // The store makes every queue that it is asked for.
  if (topics.findForReading(topic)?.hasQueue(queueId) !== true) return undefined
  const first = store.reads.minOffsetSync(topic, queueId)
  if (store.isLight(topic)) return first
  const isEmpty = first >= store.maxQueueOffset(topic, queueId)
  if (isEmpty && topic.startsWith(RETRY_PREFIX)) return undefined
  const start = groupTopics.neededOffset(group, topic, queueId)
  const isNew = start !== OFFSET_UNKNOWN && start <= first
  if (isEmpty || isNew || hasFirstMessage(store, topic, queueId)) return Math.max(first, 0)
  const members = clients.consumerGroup(group)
  const wantsLast =
    members?.consumeType === 'CONSUME_PASSIVELY' &&
    members.consumeFromWhere === 'CONSUME_FROM_LAST_OFFSET'
  return wantsLast && start !== OFFSET_UNKNOWN ? start : undefined
}

function updateOffset(
  { groups, noteReset, topics, positions, store }: OffsetRouteParts,
  request: RemotingCommand,
  connection: Connection,
): RemotingCommand {
  const header = decodeHeader(UpdateConsumerOffsetRequestHeader, request.extFields)
  const { consumerGroup, topic, queueId, commitOffset } = header
  if (!groups.has(consumerGroup)) {
    const remark = `group ${consumerGroup} does not exist`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  if (topics.findForReading(topic) === undefined) {
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `topic ${topic} does not exist`)
  }
  if (store.isLight(topic) && queueId !== 0) {
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, `${topic} has only queue 0`)
  }
  if (request.extFields.has(IS_RESET_FIELD)) noteReset(consumerGroup, topic, queueId, commitOffset)
  const position = { connection, group: consumerGroup, topic, queueId, offset: commitOffset }
  return createResponse(request, ResponseCode.SUCCESS, { remark: positions.commit(position) })
}

async function allOffsets(
  { offsets, store: { light } }: OffsetRouteParts,
  log: LimitedLogger,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  let body = offsets.encode()
  if (light?.isReady === true) {
    const listed = await listLightOffsets(light, offsets.light, ALL_OFFSETS_BYTES_MAX - body.length)
    if (!listed.isComplete) {
      const result = 'slaves of RocketMQ and tools get only a part of them'
      log.warn('frame', `the offsets in light queues exceed one frame: ${result}`)
    }
    body = offsets.encode(listed)
  }
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function offsetResponse(request: RemotingCommand, offset: number): RemotingCommand {
  const extFields = encodeHeaderFields(QueryConsumerOffsetResponseHeader, { offset })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

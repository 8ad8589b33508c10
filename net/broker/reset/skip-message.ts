/**
 * SKIP_MESSAGE, which RocketMQ does not have. The dead letter is durable before the group moves, so
 * a failure in between loses nothing.
 *
 *     the group            then
 *     pulls                is reset to the next offset, and told so: a full consumer does not pull
 *     pops in order        is reset, which also unlocks the queue
 *     pops without order   loses only this delivery, since it may have acknowledged later ones
 */
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import type { MessageFilter } from '../../../workers/store/store.ts'
import { decodeHeader, type HeaderOf } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { poppedTopicOf, RetryKind } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SkipMessageRequestHeader, SkippedMessage } from '../../protocol/skip-message.ts'
import { deadLetterTopicOf } from '../../protocol/system-topics.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import { ExpressionFilters } from '../filter/expression-filters.ts'
import type { PopQueue } from '../pop/pop-queue.ts'
import type { PopService } from '../pop/pop-service.ts'
import { readsRetries } from '../retry/resent-letters.ts'
import { type SendBackParts, storeDeadLetter } from '../retry/send-back.ts'
import { boundTopicOf, isBroadcastGroup } from '../subscriptions/group-attributes.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import { wantsWholeBatches } from '../topics/topic-attributes.ts'
import { tellConsumer } from './client-reset.ts'
import type { ResetParts } from './reset-parts.ts'

export interface SkipParts
  extends Omit<ResetParts, 'config' | 'histories' | 'positions'>,
    SendBackParts {
  readonly pops: Pick<PopService, 'queueOf' | 'deadLetter'>
}

type Asked = HeaderOf<typeof SkipMessageRequestHeader>

export function skipRoutes(parts: SkipParts): Capability {
  return { decisionRoutes: [[RequestCode.SKIP_MESSAGE, (request) => skipMessage(parts, request)]] }
}

async function skipMessage(parts: SkipParts, request: RemotingCommand): Promise<RemotingCommand> {
  const asked = decodeHeader(SkipMessageRequestHeader, request.extFields)
  checkGroup(parts, asked)
  await whenCaughtUp(parts.store)
  const { offset, record } = await nextMessage(parts, asked)
  if (asked.offset !== undefined && asked.offset !== offset) {
    const next = `the next message of ${placeOf(asked)} is at offset ${offset}, not ${asked.offset}`
    throw new BrokerError(ResponseCode.NO_MESSAGE, `${next}: commits take a few seconds`)
  }
  const popped = poppedQueue(parts, asked)
  checkDeliveries(parts, asked, popped)
  const { messageId, properties } = decodeMessage(record)
  const msgId = properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? messageId
  if (!asked.isDryRun) {
    if (popped?.isOrderly === false && popped.inFlightCount > 0)
      await endDelivery(parts, popped, offset)
    else await movePast(parts, asked, offset, record)
    parts.logger.warn(`skipped message ${msgId} at offset ${offset} for ${placeOf(asked)}`)
  }
  const body = encodeBody(SkippedMessage, { offset, msgId })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function checkGroup({ clients, groups, offsets, store, topics }: SkipParts, asked: Asked): void {
  const { group, queueId, topic: name } = asked
  const topic = topics.findForReading(name)
  if (topic === undefined) {
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `topic ${name} does not exist`)
  }
  // A name with a typing error must not create a group.
  const config = groups.get(group)
  if (config === undefined) {
    const remark = `group ${group} does not exist`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  if (!isQueueOf(store, topic, queueId)) throw illegal(`topic ${name} has no queue ${queueId}`)
  if (isBroadcastGroup(config) || clients.consumerGroup(group)?.isBroadcasting === true) {
    throw illegal(`group ${group} broadcasts: each of its consumers has a position of its own`)
  }
  if (store.light !== undefined && boundTopicOf(config) === name) {
    throw illegal(`group ${group} consumes the lite topics of ${name}: name one of them`)
  }
  if (poppedTopicOf(name, group) !== undefined || name === deadLetterTopicOf(group)) {
    throw illegal(`topic ${name} has POP retries or dead letters, which hold up no other message`)
  }
  if (wantsWholeBatches(topic.config)) {
    throw illegal(`topic ${name} stores batches whole (queue.type=BatchCQ): reset the offset`)
  }
  const isKnown = store.isLight(name) || offsets.queuesOf(group, name).size > 0
  if (!isKnown && clients.subscriptionOf(group, name) === undefined && asked.offset === undefined) {
    throw illegal(`group ${group} has not consumed ${name}: name the offset to skip anyway`)
  }
}

function checkDeliveries({ store }: SkipParts, asked: Asked, queue: PopQueue | undefined): void {
  if (queue?.isOrderly !== true || queue.inFlightCount < 2) return
  if (!queue.isHeld(queue.oldest(1)[0]!, store.log.clock())) return
  throw illegal(
    `a gRPC push consumer has this message of ${placeOf(asked)} and later ones, and cannot be ` +
      'told to drop them. Stop it first, or wait until it gives up after retryMaxTimes',
  )
}

/** A consumer that is stuck commits no offset past the messages that its filter excludes. */
async function nextMessage(
  parts: SkipParts,
  asked: Asked,
): Promise<{ offset: number; record: Buffer }> {
  const { offsets, store } = parts
  const { group, queueId, topic } = asked
  const isInFlight = (poppedQueue(parts, asked)?.inFlightCount ?? 0) > 0
  const filter = isInFlight ? undefined : filterOf(parts, asked)
  let queueOffset = Math.max(
    offsets.get(group, topic, queueId),
    store.reads.minOffsetSync(topic, queueId),
  )
  for (;;) {
    const read = await store.read(topic, queueId, { queueOffset, messageCountMax: 1, filter })
    if (read.messageCount > 0) return { offset: read.nextBeginOffset - 1, record: read.records }
    if (read.nextBeginOffset <= queueOffset) {
      throw new BrokerError(ResponseCode.NO_MESSAGE, `no message waits for ${placeOf(asked)}`)
    }
    queueOffset = read.nextBeginOffset
    await nextTurn()
  }
}

/** Undefined while members differ: a message that one of them wants must not be passed over. */
function filterOf({ clients, config }: SkipParts, asked: Asked): MessageFilter | undefined {
  const subscription = clients.subscriptionOf(asked.group, asked.topic)
  if (subscription === undefined) return undefined
  const kinds = clients.consumerGroup(asked.group)?.kinds ?? []
  if (new Set(kinds.map(({ filterKeys }) => filterKeys.get(asked.topic))).size > 1) return undefined
  const { expressionType, subString } = subscription
  return new ExpressionFilters().get(expressionType, subString, config.enablePropertyFilter)
}

async function endDelivery({ pops }: SkipParts, queue: PopQueue, offset: number): Promise<void> {
  const { group, queueId, retryKind, topic } = queue
  const { popTimeMs, queueOffset } = queue.oldest(1)[0]!
  const handle = { group, topic, retryKind, queueId, queueOffset, popTimeMs }
  if (queueOffset === offset && (await pops.deadLetter(handle))) return
  throw new BrokerError(ResponseCode.NO_MESSAGE, `the delivery of offset ${offset} has just ended`)
}

async function movePast(
  parts: SkipParts,
  asked: Asked,
  offset: number,
  record: Buffer,
): Promise<void> {
  const { clients, config, offsets, pulls } = parts
  const { group, queueId, topic } = asked
  const before = offsets.get(group, topic, queueId)
  await storeDeadLetter(parts, record, { group, readsRetries: readsRetries(parts, group) })
  // Meanwhile, the group may have consumed it, or been reset.
  const committed = offsets.get(group, topic, queueId)
  if (committed > offset || committed < before) return
  const members = clients.consumerGroup(group)
  const isTold = members?.consumeType === 'CONSUME_PASSIVELY' && !poppedQueue(parts, asked)
  offsets.reset(group, topic, queueId, offset + 1)
  // Java's consumer would start over twice if its waiting pull told it, too.
  if (!isTold) return pulls.releaseGroup(group, topic)
  const queue = { brokerName: config.brokerName, queueId, topic }
  for (const member of members.members) {
    const header = { topic, group, timestamp: -1 }
    tellConsumer(parts.logger, member, header, [[queue, offset + 1]], member.language === 'CPP')
  }
}

function poppedQueue({ pops }: SkipParts, asked: Asked): PopQueue | undefined {
  return pops.queueOf({ ...asked, retryKind: RetryKind.NONE })
}

function placeOf({ group, queueId, topic }: Asked): string {
  return `group ${group} in queue ${queueId} of ${topic}`
}

function illegal(remark: string): BrokerError {
  return new BrokerError(ResponseCode.ILLEGAL_OPERATION, remark)
}

/**
 * RESET_CONSUMER_CLIENT_OFFSET: tells connected consumers to reset their offsets
 * (Broker2Client.resetOffset), for brokers without `useServerSideResetOffset`.
 */
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import {
  ResetOffsetBody,
  ResetOffsetBodyForC,
  ResetOffsetRequestHeader,
} from '../../protocol/reset-offset.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { type ClientMember, checkVersions } from '../clients/client-member.ts'
import { OFFSET_UNKNOWN } from '../offsets/consumer-offsets.ts'
import type { Topic } from '../topics/topic.ts'
import { type QueueOffsets, type ResetParts, resetTarget, unreadTargets } from './reset-parts.ts'

/** First client version that knows this request (Java: MQVersion.V3_0_7_SNAPSHOT). */
const RESET_VERSION_MIN = 28

/**
 * Tells every consumer of the group its new offsets.
 * @param isForC whether the bodies are for clients in C++
 * @throws {BrokerError} TOPIC_NOT_EXIST, CONSUMER_NOT_ONLINE, SYSTEM_ERROR for a group that has
 *   read nothing of the topic, or a client that is too old
 */
export async function resetInClients(
  parts: ResetParts,
  asked: ResetOffsetRequestHeader,
  isForC: boolean,
): Promise<QueueOffsets> {
  const { topic, group, timestamp } = asked
  const found = parts.topics.find(topic)
  if (found === undefined) {
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `topic ${topic} does not exist`)
  }
  const targets = await queueTargets(parts, found, asked)
  const unread = asked.isForce ? await unreadTargets(parts, found, asked) : []
  const members = [...(parts.clients.consumerGroup(group)?.members ?? [])]
  if (members.length === 0) {
    const remark = `no consumer of group ${group} is connected to reset its offsets in ${topic}`
    throw new BrokerError(ResponseCode.CONSUMER_NOT_ONLINE, remark)
  }
  checkVersions(members, RESET_VERSION_MIN)
  for (const [{ queueId }, offset] of targets) {
    parts.histories.noteReset(group, topic, queueId, offset)
  }
  // No consumer would commit these.
  for (const [queueId, offset] of unread) {
    parts.histories.noteReset(group, topic, queueId, offset)
    parts.offsets.reset(group, topic, queueId, offset)
  }
  for (const member of members) {
    for (const [{ queueId }, offset] of targets) {
      parts.positions.noteTold(member.connection, topic, queueId, offset)
    }
    tellConsumer(parts.logger, member, { topic, group, timestamp }, targets, isForC)
  }
  return targets
}

/** Sends one consumer the new offsets, without waiting for it. */
export function tellConsumer(
  logger: Logger,
  { channel, clientId }: ClientMember,
  reset: Pick<ResetOffsetRequestHeader, 'topic' | 'group' | 'timestamp'>,
  targets: QueueOffsets,
  isForC: boolean,
): void {
  const body = isForC ? bodyForC(targets) : encodeBody(ResetOffsetBody, { offsetTable: targets })
  const extFields = encodeHeaderFields(ResetOffsetRequestHeader, { ...reset, isForce: false })
  const push = createRequest(RequestCode.RESET_CONSUMER_CLIENT_OFFSET, { extFields, body })
  try {
    // Consumers of other protocols keep no offsets.
    channel.remoting?.invokeOneway(push)
  } catch (error) {
    // This one is gone or consumes nothing.
    logger.warn(`${clientId} of ${reset.group} was not told to reset: ${describeError(error)}`)
  }
}

async function queueTargets(
  { config, store, offsets }: ResetParts,
  { config: { writeQueueNums } }: Topic,
  { topic, group, timestamp, isForce }: ResetOffsetRequestHeader,
): Promise<QueueOffsets> {
  const { brokerName } = config
  const targets: QueueOffsets = []
  for (let queueId = 0; queueId < writeQueueNums; queueId += 1) {
    const current = offsets.get(group, topic, queueId)
    if (current === OFFSET_UNKNOWN) {
      const remark = `group ${group} has no offset in queue ${queueId} of ${topic}`
      throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
    }
    const target = await resetTarget(store, topic, queueId, timestamp)
    targets.push([{ brokerName, queueId, topic }, isForce ? target : Math.min(target, current)])
  }
  return targets
}

function bodyForC(targets: QueueOffsets): Buffer {
  const offsetTable = targets.map(([queue, offset]) => ({ ...queue, offset }))
  return encodeBody(ResetOffsetBodyForC, { offsetTable })
}

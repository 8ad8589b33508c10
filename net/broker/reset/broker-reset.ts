/** Resets a group's offsets in the broker (AdminBrokerProcessor.resetOffsetInner). */
import type { ResetOffsetRequestHeader } from '../../protocol/reset-offset.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { Topic } from '../topics/topic.ts'
import { type QueueOffsets, type ResetParts, resetTarget, unreadTargets } from './reset-parts.ts'

/** This offset means that none is given. */
const OFFSET_UNSET = -1

/**
 * Resets the offsets of a group, whether its consumers are connected or not. Connected consumers
 * learn of it with their next pull; pulls that wait for messages are answered at once.
 * @throws {BrokerError} TOPIC_NOT_EXIST, SUBSCRIPTION_GROUP_NOT_EXIST, SYSTEM_ERROR
 */
export async function resetInBroker(
  parts: ResetParts,
  asked: ResetOffsetRequestHeader,
): Promise<QueueOffsets> {
  const { groups, offsets, topics, pulls } = parts
  const { topic: name, group } = asked
  const topic = topics.findForReading(name)
  if (topic === undefined) {
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `topic ${name} does not exist`)
  }
  if (!groups.has(group)) {
    const remark = `group ${group} does not exist`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  const targets =
    asked.queueId >= 0 ? await oneQueue(parts, topic, asked) : await allQueues(parts, topic, asked)
  if (targets.size === 0) throw refusal(`topic ${name} has no queue whose offset can be reset`)
  for (const [queueId, offset] of targets) {
    parts.histories.noteReset(group, name, queueId, offset)
    offsets.reset(group, name, queueId, offset)
  }
  pulls.releaseGroup(group, name)
  const { brokerName } = parts.config
  return [...targets].map(([queueId, offset]) => [{ brokerName, queueId, topic: name }, offset])
}

async function allQueues(
  parts: ResetParts,
  topic: Topic,
  asked: ResetOffsetRequestHeader,
): Promise<Map<number, number>> {
  const targets = new Map<number, number>()
  for (let queueId = 0; queueId < topic.config.readQueueNums; queueId += 1) {
    targets.set(queueId, await resetTarget(parts.store, topic.name, queueId, asked.timestamp))
  }
  return new Map([...targets, ...(await unreadTargets(parts, topic, asked))])
}

async function oneQueue(
  { store }: ResetParts,
  topic: Topic,
  { queueId, offset = OFFSET_UNSET, timestamp }: ResetOffsetRequestHeader,
): Promise<Map<number, number>> {
  const { name } = topic
  if (!isQueueOf(store, topic, queueId)) throw refusal(`topic ${name} has no queue ${queueId}`)
  if (offset === OFFSET_UNSET) {
    return new Map([[queueId, await resetTarget(store, name, queueId, timestamp)]])
  }
  const least = store.reads.minOffsetSync(name, queueId)
  const most = store.maxQueueOffset(name, queueId)
  if (offset < Math.max(0, least) || offset > most + 1) {
    throw refusal(`offset ${offset} is outside the queue, which has ${least} to ${most}`)
  }
  return new Map([[queueId, offset]])
}

function refusal(remark: string): BrokerError {
  return new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
}

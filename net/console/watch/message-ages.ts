/** Asks brokers how long the next messages of a group have waited. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { consumeTimes, groupConfig } from '../../client/admin/group-requests.ts'
import type { AdminClient, BrokerAddress } from '../../client/admin/index.ts'
import type { QueueTimeSpan } from '../../protocol/consume-progress.ts'
import { LITE_PARENT_ATTRIBUTE } from '../../protocol/subscription-group.ts'
import type { GroupTrack } from './group-track.ts'

/**
 * Confirms the ages in the queues of a topic on one broker, and takes expired messages off the lag.
 * @throws {ClientError} as any request
 */
export async function confirmAges(
  admin: AdminClient,
  broker: BrokerAddress,
  group: GroupTrack,
  topic: string,
): Promise<void> {
  const times = await consumeTimes(admin, broker, group.name, topic)
  const lacksMessage = times.some(({ delayTime }) => isSince1970(delayTime))
  const config = lacksMessage ? await groupConfig(admin, broker, group.name) : undefined
  const nowMs = systemClock()
  if (config?.attributes?.get(LITE_PARENT_ATTRIBUTE) === topic) {
    // The sums over its lite topics stand for queue 0, with the time of the oldest waiting message.
    const sums = group.queueLike({ topic, brokerName: broker.brokerName, queueId: 0 })
    const oldestMs = sums?.progress.lastTimestampMs ?? 0
    if (oldestMs > 0) sums?.confirm(Math.max(0, nowMs - oldestMs), nowMs)
    return
  }
  for (const time of times) {
    const ageMs = waitingMs(time, nowMs)
    if (!isSince1970(ageMs)) group.queueLike(time.messageQueue)?.confirm(ageMs, nowMs)
  }
  if (!lacksMessage) return
  for (const queue of (await admin.topics.status(topic)).queues) {
    const track = group.queueLike(queue)
    if (track !== undefined) track.firstOffset = queue.minOffset
  }
}

/** Brokers report that if the group has no offset, or its message cannot be read. */
function isSince1970(ageMs: number): boolean {
  return ageMs > systemClock() / 2
}

/**
 * The age of the next message. For a group without an offset, brokers answer the time since 1970,
 * so the first message of the queue is the limit.
 */
export function waitingMs(
  { delayTime, minTimeStamp }: Pick<QueueTimeSpan, 'delayTime' | 'minTimeStamp'>,
  nowMs: number,
): number {
  return minTimeStamp > 0 ? Math.min(delayTime, Math.max(0, nowMs - minTimeStamp)) : delayTime
}

/** What happened to a message, as far as the brokers know. */
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { AdminClient, MessageTrace, ReceivedMessage } from '../../client/admin/index.ts'
import { listWaitingMessages } from '../../client/admin/waiting-messages.ts'
import { ConflictKind } from '../../protocol/group-conflicts.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { Sentence } from '../answers.ts'
import type { MessageEvent } from '../message-answers.ts'
import { counted } from '../text/duration.ts'
import { sentence, t } from '../text/translate.ts'
import { groupPage } from '../verdict/connection-causes.ts'
import type { ClusterWatch } from '../watch/cluster-watch.ts'
import type { GroupTrack } from '../watch/group-track.ts'
import { hostOf } from '../watch/inspection.ts'
import { isOfGroup } from '../watch/system-names.ts'
import { MATCHES_MAX } from './every-topic.ts'
import { excludingFilter } from './excluding-filter.ts'

/** With more groups, only these are asked for retries and filters. */
const GROUPS_MAX = 24
const LATE_MS = Number.MAX_SAFE_INTEGER

export async function timelineOf(
  admin: AdminClient,
  watch: ClusterWatch,
  message: ReceivedMessage,
): Promise<readonly MessageEvent[]> {
  const { queue } = message
  const groups = isOfGroup(queue.topic)
    ? []
    : watch.groups.filter((group) => group.queueLike(queue) !== undefined)
  const [calls, ...retries] = await Promise.all([
    tracedCalls(admin, message.messageId),
    ...groups.slice(0, GROUPS_MAX).map((group) => retriesIn(admin, group.name, message.messageId)),
  ])
  const isTraced = (group: GroupTrack): boolean => calls.some((call) => call.group === group.name)
  const master = watch.masters.find(({ brokerName }) => brokerName === queue.brokerName)
  const deliveries = await Promise.all(
    groups.map(async (group, at) => {
      if (isTraced(group)) return []
      // A retry shows that the group has got it, with an earlier filter.
      const isAsked = retries[at]?.length === 0 && !hasDifferingMembers(watch, group)
      const filter = isAsked ? await excludingFilter(admin, group.name, message, master) : undefined
      return [filter === undefined ? deliveryTo(group, message) : filteredBy(group, filter)]
    }),
  )
  const events = [
    ...birthOf(message),
    ...calls.map(consumption),
    ...deliveries.flat(),
    ...retries.flat(),
    ...(await waitingCopies(admin, watch, message)),
  ]
  // What has no time happened after everything that has one.
  return events.sort((left, right) => (left.timeMs ?? LATE_MS) - (right.timeMs ?? LATE_MS))
}

function birthOf(message: ReceivedMessage): MessageEvent[] {
  const { bornHost, bornTimestampMs, queue, queueOffset, storeTimestampMs } = message
  const producer = message.properties.get(PropertyName.PRODUCER_GROUP)
  const host = hostOf(bornHost)
  const sent =
    producer === undefined
      ? t('Sent from {host}', { host })
      : t('Sent from {host} by {producer}', { host, producer })
  const stored = t('Stored in queue {queueId} of {brokerName} at offset {queueOffset}', {
    ...queue,
    queueOffset,
  })
  return [
    { timeMs: bornTimestampMs, kind: 'done', says: [sent] },
    { timeMs: storeTimestampMs, kind: 'done', says: [stored] },
  ]
}

/** The ends of listeners' calls. Empty when clients send no traces, which is their default. */
async function tracedCalls(
  admin: AdminClient,
  messageId: string,
): Promise<readonly MessageTrace[]> {
  try {
    const steps = await admin.messages.trace(messageId)
    // Old clients leave out the time and the group.
    return steps.filter(({ group, type }) => type === 'SubAfter' && group !== '')
  } catch {
    // A cluster without traces may have no topic for them.
    return []
  }
}

function consumption({ costMs, group, isSuccess, timestampMs }: MessageTrace): MessageEvent {
  const name = { text: group, to: groupPage(group) }
  const says = isSuccess
    ? sentence('{name} consumed it in {costMs} ms', { name, costMs })
    : sentence('{name} failed to consume it in {costMs} ms', { name, costMs })
  return { timeMs: timestampMs, kind: isSuccess ? 'done' : 'failed', says }
}

/** Brokers tell one filter of a group, and another member may have got the message. */
function hasDifferingMembers({ known }: ClusterWatch, { name }: GroupTrack): boolean {
  return known.all
    .flatMap(({ groupConflicts }) => groupConflicts)
    .some(({ group, kind }) => group === name && kind === ConflictKind.SUBSCRIPTIONS)
}

function filteredBy(group: GroupTrack, filter: string): MessageEvent {
  const name = { text: group.name, to: groupPage(group.name) }
  const says = sentence('{name} filters it out: it now subscribes to {filter}', { name, filter })
  return { timeMs: null, kind: 'filtered', says }
}

function deliveryTo(group: GroupTrack, { queue, queueOffset }: ReceivedMessage): MessageEvent {
  const track = group.queueLike(queue)
  const { consumerOffset = 0, pullOffset = 0, pop } = track?.progress ?? {}
  const name = { text: group.name, to: groupPage(group.name) }
  if (pop !== undefined && queueOffset >= pop.committedOffset && queueOffset < pullOffset) {
    // The broker tells only which message in flight is the oldest.
    const says =
      queueOffset === pop.committedOffset
        ? sentence('{name} has popped it, and has not acknowledged it', { name })
        : sentence('{name} has popped it, and may have acknowledged it', { name })
    return { timeMs: null, kind: 'waits', says }
  }
  if (consumerOffset > queueOffset) {
    const says = sentence('{name} has committed an offset past it', { name })
    return { timeMs: null, kind: 'done', says }
  }
  const before = queueOffset - Math.max(consumerOffset, track?.firstOffset ?? 0)
  const says =
    pullOffset > queueOffset
      ? sentence('{name} has received it and not committed it yet', { name })
      : sentence('{name} has not received it: {messages} ahead of it', {
          name,
          messages: counted(before, 'message'),
        })
  return { timeMs: null, kind: 'waits', says }
}

/** Copies of a message that a group failed to consume, which keep its unique id. */
async function retriesIn(
  admin: AdminClient,
  group: string,
  messageId: string,
): Promise<MessageEvent[]> {
  const name = { text: group, to: groupPage(group) }
  const [retries, deadLetters] = await Promise.all([
    copiesIn(admin, RETRY_PREFIX + group, messageId),
    copiesIn(admin, DEAD_LETTER_PREFIX + group, messageId),
  ])
  const failed = ({ reconsumeTimes }: ReceivedMessage): Sentence =>
    sentence('{name} had failed {times}', { name, times: counted(reconsumeTimes, 'time') })
  const queue = { text: t('dead-letter queue'), to: `/dead-letters/${encodeURIComponent(group)}` }
  const events = deadLetters.map((dead): MessageEvent => {
    const says = sentence('Moved to the {queue} after {failed}', { queue, failed: failed(dead) })
    return { timeMs: dead.storeTimestampMs, kind: 'failed', says }
  })
  // Only the last of a series of retries is shown. A resent dead letter starts again at 0.
  for (const [index, retry] of retries.entries()) {
    const timeMs = retry.storeTimestampMs
    if (retry.reconsumeTimes === 0) {
      events.push({ timeMs, kind: 'done', says: sentence('Resent to {name}', { name }) })
    } else if ((retries[index + 1]?.reconsumeTimes ?? 0) === 0) {
      const says = sentence('Retried after {failed}', { failed: failed(retry) })
      events.push({ timeMs, kind: 'failed', says })
    }
  }
  return events
}

/** The oldest first. */
async function copiesIn(
  admin: AdminClient,
  topic: string,
  messageId: string,
): Promise<readonly ReceivedMessage[]> {
  try {
    return await admin.messages.byUniqueId(topic, messageId, { countMax: MATCHES_MAX })
  } catch {
    // A group without retries or dead letters has no topic for them.
    return []
  }
}

/** Only Agena's brokers can tell. */
async function waitingCopies(
  admin: AdminClient,
  watch: ClusterWatch,
  { messageId }: ReceivedMessage,
): Promise<MessageEvent[]> {
  const lists = await Promise.all(
    watch.masters.map(async (broker) => {
      try {
        return (await listWaitingMessages(admin, broker, { key: messageId })).messages
      } catch {
        // Brokers of other makes do not know this request.
        return []
      }
    }),
  )
  return lists.flat().map(({ deliverTimestamp, topic }) => ({
    timeMs: deliverTimestamp,
    kind: 'waits',
    says: [
      topic.startsWith(RETRY_PREFIX)
        ? t('Scheduled for a retry by {group}', { group: topic.slice(RETRY_PREFIX.length) })
        : t('Scheduled for {topic}', { topic }),
    ],
  }))
}

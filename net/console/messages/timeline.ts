/** What happened to a message, as far as the brokers know. */
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { AdminClient, MessageTrace, ReceivedMessage } from '../../client/admin/index.ts'
import { listWaitingMessages } from '../../client/admin/waiting-messages.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { WaitingMessage } from '../../protocol/waiting-message.ts'
import type { MessageEvent } from '../message-answers.ts'
import { sentence, t } from '../text/translate.ts'
import { hostOf } from '../watch/inspection.ts'
import { isOfGroup } from '../watch/system-names.ts'
import type { Workspace } from '../workspace.ts'
import { MATCHES_MAX } from './every-topic.ts'
import { deliveryTo, failuresOf, nameOf } from './group-events.ts'
import { knowledgeOf } from './group-filter.ts'

type Cluster = Pick<Workspace, 'admin' | 'watch'>

interface ScheduledCopy extends WaitingMessage {
  readonly isCancelled: boolean
}

/** With more groups, only these are asked for retries, filters and resets. */
const GROUPS_MAX = 24
const LATE_MS = Number.MAX_SAFE_INTEGER

export async function timelineOf(
  cluster: Cluster,
  message: ReceivedMessage,
): Promise<readonly MessageEvent[]> {
  const { admin, watch } = cluster
  const { messageId, queue } = message
  const groups = isOfGroup(queue.topic)
    ? []
    : watch.groups.filter((group) => group.queueLike(queue) !== undefined)
  const [calls, scheduled] = await Promise.all([
    tracedCalls(admin, messageId),
    scheduledCopies(cluster, messageId),
  ])
  const ofGroups = await Promise.all(
    groups.map(async (group, at) => {
      const { name } = group
      const isAsked = at < GROUPS_MAX
      const [retries, deadLetters, knowledge] = await Promise.all([
        isAsked ? copiesIn(admin, RETRY_PREFIX + name, messageId) : [],
        isAsked ? copiesIn(admin, DEAD_LETTER_PREFIX + name, messageId) : [],
        isAsked ? knowledgeOf(cluster, name, queue) : {},
      ])
      const own = scheduled.filter(({ topic }) => topic === RETRY_PREFIX + name)
      const copies = { retries, deadLetters, scheduled: own }
      const isTraced = calls.some((call) => call.group === name)
      const delivery = isTraced ? undefined : deliveryTo(group, message, copies, knowledge)
      return [...failuresOf(name, copies), ...(delivery === undefined ? [] : [delivery])]
    }),
  )
  const events = [
    ...birthOf(message),
    ...calls.map(consumption),
    ...ofGroups.flat(),
    ...scheduled.map(scheduling),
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
  const name = nameOf(group)
  const says = isSuccess
    ? sentence('{name} consumed it in {costMs} ms', { name, costMs })
    : sentence('{name} failed to consume it in {costMs} ms', { name, costMs })
  return { timeMs: timestampMs, kind: isSuccess ? 'done' : 'failed', says }
}

/** A retry or a dead letter keeps the unique id of its message. The oldest first. */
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
async function scheduledCopies({ admin, watch }: Cluster, key: string): Promise<ScheduledCopy[]> {
  const lists = await Promise.all(
    watch.masters.map(async (broker) => {
      try {
        const page = await listWaitingMessages(admin, broker, { key, withCancelled: true })
        return [
          ...page.messages.map((copy) => ({ ...copy, isCancelled: false })),
          ...(page.cancelled ?? []).map((copy) => ({ ...copy, isCancelled: true })),
        ]
      } catch {
        // Brokers of other makes do not know this request.
        return []
      }
    }),
  )
  return lists.flat()
}

function scheduling({ deliverTimestamp, isCancelled, topic }: ScheduledCopy): MessageEvent {
  const group = topic.startsWith(RETRY_PREFIX) ? topic.slice(RETRY_PREFIX.length) : undefined
  if (isCancelled) {
    const says =
      group === undefined
        ? [t('A scheduled delivery to {topic} was cancelled', { topic })]
        : sentence('{name} failed to consume it, and its retry was cancelled', {
            name: nameOf(group),
          })
    return { timeMs: null, kind: 'failed', says }
  }
  const says =
    group === undefined
      ? t('Scheduled for {topic}', { topic })
      : t('Scheduled for a retry by {group}', { group })
  return { timeMs: deliverTimestamp, kind: 'waits', says: [says] }
}

/** What one group has done with a message. A committed offset alone proves no consumption. */
import type { ReceivedMessage } from '../../client/admin/index.ts'
import type { WaitingMessage } from '../../protocol/waiting-message.ts'
import type { Piece, Sentence } from '../answers.ts'
import type { MessageEvent } from '../message-answers.ts'
import { counted } from '../text/duration.ts'
import { sentence, t } from '../text/translate.ts'
import { groupPage } from '../verdict/connection-causes.ts'
import type { GroupTrack } from '../watch/group-track.ts'
import type { GroupKnowledge } from './group-filter.ts'

/** The copies of a message that a group has failed to consume, each list the oldest first. */
export interface Copies {
  readonly retries: readonly ReceivedMessage[]
  readonly deadLetters: readonly ReceivedMessage[]
  /** Retries that wait for their time, or were cancelled. */
  readonly scheduled: readonly WaitingMessage[]
}

/** Where a group stands; undefined if the event of a copy has the last word. */
export function deliveryTo(
  group: GroupTrack,
  message: ReceivedMessage,
  { deadLetters, retries, scheduled }: Copies,
  knowledge: GroupKnowledge,
): MessageEvent | undefined {
  const ahead = pendingDelivery(group, message)
  const endsMs = [
    ...deadLetters.map(({ storeTimestampMs }) => storeTimestampMs),
    ...scheduled.map(({ storeTimestamp }) => storeTimestamp),
  ]
  const retry = retries.at(-1)
  const name = nameOf(group.name)
  if (retry === undefined && endsMs.length === 0) {
    const filterStart = knowledge.history?.filterStarts.get(message.queue.queueId) ?? 0
    const hadOtherFilter = ahead === undefined && message.queueOffset < filterStart
    const known = hadOtherFilter ? { history: knowledge.history } : knowledge
    return filteredBy(name, message, known) ?? ahead ?? passedBy(name, message, known)
  }
  // A copy shows that the group has got the message, whatever its filter is now.
  if (retry === undefined || endsMs.some((endMs) => endMs >= retry.storeTimestampMs)) return ahead
  const says = sentence('{name} has committed an offset past the retry', { name })
  return ahead ?? pendingDelivery(group, retry) ?? { timeMs: null, kind: 'done', says }
}

function filteredBy(
  name: Piece,
  message: ReceivedMessage,
  { filter }: GroupKnowledge,
): MessageEvent | undefined {
  if (filter === undefined || filter.wants(message)) return undefined
  const values = { name, filter: filter.expression }
  const says = filter.isConnected
    ? sentence('{name} filters it out: it now subscribes to {filter}', values)
    : sentence('{name} filters it out: it last subscribed to {filter}', values)
  return { timeMs: null, kind: 'filtered', says }
}

function passedBy(
  name: Piece,
  { queue: { queueId }, queueOffset, storeTimestampMs }: ReceivedMessage,
  { filter, history }: GroupKnowledge,
): MessageEvent {
  const skip = history?.skipped.findLast((range) => {
    return range.queueId === queueId && range.from <= queueOffset && queueOffset < range.to
  })
  if (skip !== undefined) {
    const says = sentence('{name} skipped it in a reset of its offsets', { name })
    return { timeMs: skip.timestamp, kind: 'skipped', says }
  }
  const isKnown =
    filter !== undefined &&
    history !== undefined &&
    storeTimestampMs >= history.sinceTimestamp &&
    queueOffset >= (history.starts.get(queueId) ?? 0)
  const says = isKnown
    ? sentence('{name} has committed an offset past it', { name })
    : sentence('{name} is past it, and may have consumed, filtered or skipped it', { name })
  return { timeMs: null, kind: isKnown ? 'done' : 'unknown', says }
}

/** Undefined when the group is past the message. */
function pendingDelivery(
  group: GroupTrack,
  { queue, queueOffset }: ReceivedMessage,
): MessageEvent | undefined {
  const track = group.queueLike(queue)
  const { consumerOffset = 0, pullOffset = 0, pop } = track?.progress ?? {}
  const name = nameOf(group.name)
  if (pop !== undefined && queueOffset >= pop.committedOffset && queueOffset < pullOffset) {
    // The broker tells only which message in flight is the oldest.
    const says =
      queueOffset === pop.committedOffset
        ? sentence('{name} has popped it, and has not acknowledged it', { name })
        : sentence('{name} has popped it, and may have acknowledged it', { name })
    return { timeMs: null, kind: 'waits', says }
  }
  if (consumerOffset > queueOffset) return undefined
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

/** The retries and dead letters of a group. */
export function failuresOf(group: string, { deadLetters, retries }: Copies): MessageEvent[] {
  const name = nameOf(group)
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

export function nameOf(group: string): Piece {
  return { text: group, to: groupPage(group) }
}

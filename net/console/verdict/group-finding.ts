/** Says in one sentence how far a group is behind, and why. */
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { Finding, Sentence, Step } from '../answers.ts'
import { counted, longDuration, wholeNumber } from '../text/duration.ts'
import { sentence, sentences, t } from '../text/translate.ts'
import { doneInMs, type Pace } from '../watch/group-track.ts'
import type { Cause } from './cause.ts'
import { connectionCause, groupPage, settingCause, topicPage } from './connection-causes.ts'
import { divisionCause } from './division-causes.ts'
import {
  type ConsumerAnswer,
  type GroupFacts,
  type Inspection,
  isAdvancing,
} from './group-facts.ts'
import { holderCause } from './holder-causes.ts'
import { inFlightCause, notPopping } from './pop-causes.ts'

/** Without a consumer for longer than this, a group is probably not in use. */
const ABANDONED_MS = 24 * 3_600_000
/** A backlog that shrinks more slowly than this share of the arrivals does not count as such. */
const SHRINKS_BY = 0.02
/** A consumer that holds more of a queue than one pull returns does not wait for the broker. */
const PULLED_MAX = 32

/** The trouble of a group, or undefined when it has none of its own. */
export function groupFinding(facts: GroupFacts): Finding | undefined {
  const { group, inspection, queue } = facts
  // Its consumers keep their offsets themselves, and those at the broker mean nothing.
  if (inspection?.isBroadcast === true) return undefined
  const cause = causeOf(facts)
  const isShrinking = cause === undefined && shrinks(facts)
  const isAbandoned = cause?.code === 'nobody-connected' && facts.behindMs > ABANDONED_MS
  // No message of the queue waits for a consumer, and those in flight come again by themselves.
  const isPostponed = cause?.code === 'unacknowledged' && queue.pullOffset >= queue.brokerOffset
  return {
    key: `group ${group}`,
    isUrgent: !isShrinking && !isAbandoned && !isPostponed && cause?.code !== 'dividing-queues',
    says: headline(facts, cause),
    detail: cause?.detail ?? progressOf(facts),
    steps: cause?.steps ?? [groupStep(group)],
  }
}

/** The cause that the facts prove, or undefined. */
export function causeOf(facts: GroupFacts): Cause | undefined {
  const { inspection, topicInspection } = facts
  if (inspection === undefined) {
    return topicInspection === undefined || shrinks(facts)
      ? undefined
      : rateLimited(topicInspection)
  }
  const { consumers } = inspection
  const found =
    settingCause(facts, inspection) ?? inFlightCause(facts) ?? connectionCause(facts, inspection)
  if (found !== undefined || consumers.length === 0 || shrinks(facts)) return found
  const { pop } = facts.queue
  if (pop !== undefined) return rateLimited(inspection) ?? notPopping(facts, pop) ?? tooSlow(facts)
  const ofConsumers =
    (inspection.isComplete ? divisionCause(facts, consumers) : undefined) ??
    holderCause(facts, consumers)
  // A consumer whose pulls wait for a limit looks idle.
  if (ofConsumers !== undefined && ofConsumers.code !== 'takes-nothing') return ofConsumers
  return rateLimited(inspection) ?? ofConsumers ?? tooSlow(facts)
}

function rateLimited({ consumers, limitedBy }: Inspection): Cause | undefined {
  const isBusy = consumers.some(({ answer }) => (answer?.held?.cachedCount ?? 0) > PULLED_MAX)
  if (limitedBy === undefined || consumers.length === 0 || isBusy) return undefined
  return {
    code: 'rate-limited',
    clause: [t('the rate limit of {resource} delays its consumers', { resource: limitedBy })],
    detail: [t('Adding consumers will not help: raise or remove the limit.')],
    steps: [{ text: t('Show rate limits'), to: '/rate-limits' }],
  }
}

function headline(facts: GroupFacts, cause: Cause | undefined): Sentence {
  const lag = troubleOf(facts)
  if (cause !== undefined) return sentence('{lag}: {cause}.', { lag, cause: cause.clause })
  if (!shrinks(facts)) return sentence('{lag}.', { lag })
  const leftMs = doneInMs(facts.waitingCount, facts.pace)
  if (leftMs === null) return sentence('{lag} and is catching up.', { lag })
  const duration = longDuration(leftMs)
  return sentence('{lag} and will catch up in about {duration}.', { lag, duration })
}

function troubleOf({ behindMs, group, queue: { topic } }: GroupFacts): Sentence {
  const lag = { group: { text: group, to: groupPage(group) }, duration: longDuration(behindMs) }
  if (topic.startsWith(RETRY_PREFIX)) {
    return sentence('{group} has a <lag of {duration}> on its retry topic', lag)
  }
  return sentence('{group} has a <lag of {duration}> on {topic}', {
    ...lag,
    topic: { text: topic, to: topicPage(topic) },
  })
}

/** Whether the group catches up by itself. */
function shrinks(facts: GroupFacts): boolean {
  const { pace } = facts
  if (pace === undefined || !isAdvancing(facts)) return false
  return pace.consumes > pace.arrives * (1 + SHRINKS_BY)
}

function tooSlow(facts: GroupFacts): Cause | undefined {
  const { group, inspection, pace } = facts
  if (pace === undefined || pace.consumes === 0 || !isAdvancing(facts)) return undefined
  return {
    code: 'too-slow',
    clause: [t('it consumes {consumes} msg/s while {arrives} msg/s arrive', ratesOf(pace))],
    detail: slowDetail(inspection?.consumers.flatMap(({ answer }) => answer ?? []) ?? []),
    steps: [groupStep(group)],
  }
}

function slowDetail(answers: readonly ConsumerAnswer[]): Sentence {
  const callMs = Math.max(0, ...answers.map((answer) => answer.callMs))
  const idleCount = answers.filter((answer) => answer.listsQueues && answer.queueCount === 0).length
  // Clients report 0 before their first statistics.
  const time = callMs.toFixed(callMs < 10 ? 1 : 0)
  const details = callMs === 0 ? [] : [t('The mean listener time is {time} ms.', { time })]
  if (idleCount > 0) {
    const idle = t('No queue is assigned to {idleCount} of {consumers}', {
      idleCount,
      consumers: counted(answers.length, 'consumer'),
    })
    details.push(
      t('{idle}, so adding consumers will not help: the topic needs more queues.', { idle }),
    )
  }
  return [sentences(...details)]
}

function progressOf({ pace, waitingCount }: GroupFacts): Sentence {
  const lag = t('The lag is {messages}.', { messages: counted(waitingCount, 'message') })
  const progress =
    pace === undefined
      ? t('Looking for the cause …')
      : t('It consumes {consumes} msg/s, and {arrives} msg/s arrive.', ratesOf(pace))
  return [sentences(lag, progress)]
}

function ratesOf({ arrives, consumes }: Pace): Record<'arrives' | 'consumes', string> {
  return { arrives: perSecond(arrives), consumes: perSecond(consumes) }
}

function perSecond(rate: number): string {
  return rate > 0 && rate < 10 ? rate.toFixed(1) : wholeNumber(rate)
}

function groupStep(group: string): Step {
  return { text: t('Queues and consumers'), to: groupPage(group) }
}

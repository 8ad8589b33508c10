/** Causes for a queue that a consumer has. */
import { committedOffsetOf } from '../../client/admin/groups.ts'
import type { Piece, Step } from '../answers.ts'
import { counted, longDuration } from '../text/duration.ts'
import { skipPage } from '../text/skip-page.ts'
import { sentence, sentences, t } from '../text/translate.ts'
import type { Cause } from './cause.ts'
import { consumerName, consumerPage } from './consumer-name.ts'
import {
  type ConsumerAnswer,
  type ConsumerFacts,
  type GroupFacts,
  type HeldQueue,
  isAdvancing,
} from './group-facts.ts'

/** A consumer counts in steps of ten seconds, so its rates say nothing in the beginning. */
const MEASURED_MS = 45_000
/** Watching a queue for this long shows whether it moves: consumers commit every five seconds. */
const UNMOVED_MS = 30_000

/** The consumer that has the queue, with its answer. */
interface Holder {
  readonly facts: GroupFacts
  readonly answer: ConsumerAnswer
  readonly held: HeldQueue
  readonly name: Piece
  readonly page: string
  readonly isMeasured: boolean
}
type Rule = (holder: Holder) => Cause | undefined

export function holderCause(
  facts: GroupFacts,
  consumers: readonly ConsumerFacts[],
): Cause | undefined {
  const consumer = consumers.find(({ answer }) => answer?.held !== undefined)
  const answer = consumer?.answer
  if (consumer === undefined || answer?.held === undefined) return undefined
  const page = consumerPage(facts.group, consumer)
  const holder: Holder = {
    facts,
    answer,
    held: answer.held,
    name: { text: consumerName(consumer, consumers), to: page },
    page,
    isMeasured: facts.atMs - answer.startedMs > MEASURED_MS,
  }
  for (const rule of RULES) {
    const cause = rule(holder)
    if (cause !== undefined) return cause
  }
  return undefined
}

const paused: Rule = ({ held, name, page }) => {
  if (!held.isPaused) return undefined
  return {
    code: 'paused',
    clause: sentence('the application has paused {name}', { name }),
    detail: [t('It keeps its queues, and continues when the application resumes it.')],
    steps: [{ text: t('Consumer'), to: page }],
  }
}

const lockLost: Rule = ({ answer, facts, held, name, page }) => {
  if (!answer.isOrderly || held.isLocked) return undefined
  return {
    code: 'lock-lost',
    clause: sentence('{name} has lost the lock on queue {queueId}', {
      name,
      queueId: facts.queue.queueId,
    }),
    detail: [t('Ordered consumption pauses until the consumer has locked the queue again.')],
    steps: [{ text: t('Consumer'), to: page }],
  }
}

/** In a group that consumes in order, later messages wait for one that fails. */
const failsInOrder: Rule = ({ answer, facts, held, name, page }) => {
  const { failedPerSecond, isOrderly, succeededPerSecond } = answer
  const stands = succeededPerSecond === 0 || facts.unmovedMs >= UNMOVED_MS
  if (!isOrderly || held.cachedCount === 0 || failedPerSecond === 0 || !stands) return undefined
  const { queue } = facts
  return {
    code: 'message-fails-in-order',
    clause: sentence(
      'one message keeps failing on {name} and blocks its queue, because consumption is ordered',
      { name },
    ),
    detail: [
      t('It is at offset {offset} of queue {queueId}.', {
        offset: queue.consumerOffset,
        queueId: queue.queueId,
      }),
    ],
    steps: [
      { text: t('Message'), to: messagePage(facts) },
      skipStep(facts),
      { text: t('Consumer'), to: page },
    ],
  }
}

/** Nothing of any topic was finished for a minute by the consumer's own count, and by its clock. */
const listenerBusy: Rule = ({ answer, facts, held, isMeasured, name, page }) => {
  const { finishedPerSecond, lastConsumedMs } = answer.listener
  const idleMs = facts.atMs - lastConsumedMs
  if (held.cachedCount === 0 || finishedPerSecond > 0 || !isMeasured || idleMs < UNMOVED_MS)
    return undefined
  return {
    code: 'listener-busy',
    clause: sentence('the listener on {name} has been stalled since {time}', {
      name,
      time: { timeMs: lastConsumedMs },
    }),
    detail: [
      t('It has completed no message for {duration}, and has {messages} of this queue in flight.', {
        duration: longDuration(idleMs),
        messages: counted(held.cachedCount, 'message'),
      }),
    ],
    steps: [
      { text: t('Thread dump'), to: `${page}&threads` },
      { text: t('Oldest message'), to: messagePage(facts) },
    ],
  }
}

const oneMessageBusy: Rule = ({ answer, facts, held, name, page }) => {
  const { queue, unmovedMs } = facts
  const { failedPerSecond, isOrderly, listener, succeededPerSecond } = answer
  const completesOthers = listener.finishedPerSecond > failedPerSecond
  const isStuck = unmovedMs >= UNMOVED_MS && held.cachedCount > 0 && completesOthers
  // Java's orderly consumers do not report the offset of the message in their listener.
  const isFirst = isOrderly
    ? succeededPerSecond === 0 && facts.atMs - held.lastConsumedMs >= UNMOVED_MS
    : held.firstCached === queue.consumerOffset
  if (!isStuck || !isFirst) return undefined
  return {
    code: 'one-message-busy',
    clause: sentence('the listener on {name} is stuck on one message', { name }),
    detail: [
      sentences(
        t('It completes other messages, but cannot commit past offset {offset} of queue {id}.', {
          offset: queue.consumerOffset,
          id: queue.queueId,
        }),
        ...(isOrderly ? [] : [t('After a restart, all later messages are redelivered.')]),
      ),
    ],
    steps: [
      { text: t('Message'), to: messagePage(facts) },
      skipStep(facts),
      { text: t('Thread dump'), to: `${page}&threads` },
    ],
  }
}

const takesNothing: Rule = ({ answer, facts, held, isMeasured, name, page }) => {
  const { queue, unmovedMs } = facts
  const tookNothing = answer.pulledPerSecond === 0 && isMeasured
  const isIdle = held.cachedCount === 0 && queue.pullOffset <= queue.consumerOffset
  if (!isIdle || !(tookNothing || unmovedMs >= UNMOVED_MS)) return undefined
  return {
    code: 'takes-nothing',
    clause: sentence('{name} is assigned queue {queueId} but does not pull from it', {
      name,
      queueId: queue.queueId,
    }),
    detail: [t('It responds and is idle. The application may have paused it.')],
    steps: [{ text: t('Consumer'), to: page }],
  }
}

const mostFail: Rule = ({ answer, facts, name, page }) => {
  const { failedPerSecond, isOrderly, succeededPerSecond } = answer
  // All failures may be those of one message.
  if (isOrderly && !isAdvancing(facts)) return undefined
  if (failedPerSecond <= succeededPerSecond) return undefined
  const share = failedPerSecond / (failedPerSecond + succeededPerSecond)
  const percent = Math.floor(share * 100)
  return {
    code: 'most-fail',
    clause: sentence('{percent} % of the deliveries fail on {name}', { percent, name }),
    detail: [
      t('Failed messages are retried, and go to the dead-letter queue after the last attempt.'),
    ],
    steps: [{ text: t('Consumer'), to: page }],
  }
}

const RULES: readonly Rule[] = [
  paused,
  lockLost,
  failsInOrder,
  listenerBusy,
  oneMessageBusy,
  takesNothing,
  mostFail,
]

/** Address of the message that the group has to consume next in the queue. */
export function messagePage({ queue }: GroupFacts): string {
  const place = `${queue.brokerName}:${queue.queueId}:${committedOffsetOf(queue)}`
  return `/messages?topic=${encodeURIComponent(queue.topic)}&at=${encodeURIComponent(place)}`
}

export function skipStep({ group, queue }: GroupFacts): Step {
  return { text: t('Skip the message'), to: skipPage(group, queue, committedOffsetOf(queue)) }
}

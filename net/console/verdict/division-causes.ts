/** Causes for a queue that no consumer has. */
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { counted, longDuration } from '../text/duration.ts'
import type { Cause } from './cause.ts'
import { groupPage } from './connection-causes.ts'
import { consumerName, consumerPage } from './consumer-name.ts'
import type { ConsumerAnswer, ConsumerFacts, GroupFacts } from './group-facts.ts'

/** Consumers divide the queues every 20 s, and twice that after one has joined at a bad moment. */
const DIVIDING_MS = 45_000

/** @param consumers those connected to the queue's broker, at least one */
export function divisionCause(
  facts: GroupFacts,
  consumers: readonly ConsumerFacts[],
): Cause | undefined {
  const answers = consumers.flatMap(({ answer }) => (answer === undefined ? [] : [answer]))
  if (answers.some(({ held }) => held !== undefined)) return undefined
  // Without a list of its queues, a consumer may have any of them.
  if (answers.some(({ listsQueues }) => !listsQueues)) return undefined
  const silent = consumers.filter(({ answer }) => answer === undefined)
  if (silent.length > 0) return silentConsumer(facts, consumers, silent)
  return (
    dividingQueues(facts, answers) ??
    nobodySubscribes(facts, answers) ??
    subscriptionsDiffer(facts, answers) ??
    sameClientId(facts, consumers) ??
    queueNotTaken(facts, answers)
  )
}

function silentConsumer(
  { group, queue }: GroupFacts,
  consumers: readonly ConsumerFacts[],
  silent: readonly ConsumerFacts[],
): Cause {
  const [first] = silent
  const name = consumerName(first!, consumers)
  const isOne = silent.length === 1
  const others = consumers.length - silent.length
  return {
    code: 'silent-consumer',
    clause: isOne
      ? ['its consumer ', { text: name, to: consumerPage(group, first!) }, ' is not responding']
      : [`${silent.length} of its ${consumers.length} consumers are not responding`],
    detail: [
      'It is connected, but the request for its status timed out. ',
      others > 0
        ? `No other consumer is assigned queue ${queue.queueId}.`
        : 'Its process may be hung or suspended.',
    ],
    steps: [{ text: 'Consumers', to: groupPage(group) }],
  }
}

function dividingQueues(
  { atMs }: GroupFacts,
  answers: readonly ConsumerAnswer[],
): Cause | undefined {
  const startedMs = Math.max(...answers.map((answer) => answer.startedMs))
  const ageMs = Math.max(0, atMs - startedMs)
  if (ageMs > DIVIDING_MS) return undefined
  return {
    code: 'dividing-queues',
    clause: [`it is rebalancing after a consumer joined ${longDuration(ageMs)} ago`],
    detail: ['A rebalance takes up to 40 seconds.'],
    steps: [],
  }
}

function nobodySubscribes(
  { group, queue }: GroupFacts,
  answers: readonly ConsumerAnswer[],
): Cause | undefined {
  if (answers.some(({ topics }) => topics.includes(queue.topic))) return undefined
  return {
    code: 'nobody-subscribes',
    clause: [
      answers.length === 1
        ? 'its consumer does not subscribe to this topic'
        : `none of its ${answers.length} consumers subscribes to this topic`,
    ],
    detail: [`They subscribe to ${topicsOf(answers).join(', ') || 'no topic'}.`],
    steps: [{ text: 'Consumers', to: groupPage(group) }],
  }
}

function subscriptionsDiffer(
  { group, queue }: GroupFacts,
  answers: readonly ConsumerAnswer[],
): Cause | undefined {
  const count = answers.filter(({ topics }) => topics.includes(queue.topic)).length
  if (count === answers.length) return undefined
  return {
    code: 'subscriptions-differ',
    clause: [`this topic is subscribed by only ${count} of its ${answers.length} consumers`],
    detail: [
      'Queues are assigned across all consumers of a group, so all of them need the same ' +
        'subscriptions. Use a separate group for each kind of consumer.',
    ],
    steps: [{ text: 'Subscriptions', to: groupPage(group) }],
  }
}

function sameClientId(
  { group }: GroupFacts,
  consumers: readonly ConsumerFacts[],
): Cause | undefined {
  const ids = consumers.map(({ clientId }) => clientId)
  const twice = ids.find((id, index) => ids.indexOf(id) !== index)
  if (twice === undefined) return undefined
  return {
    code: 'same-client-id',
    clause: ['two of its consumers have the same client id, so both are assigned the same queues'],
    detail: [`Both are ${twice}. Give each process a unique instance name.`],
    steps: [{ text: 'Consumers', to: groupPage(group) }],
  }
}

function queueNotTaken({ group, queue }: GroupFacts, answers: readonly ConsumerAnswer[]): Cause {
  const isOrderly = answers.some((answer) => answer.isOrderly)
  return {
    code: 'queue-not-taken',
    clause: [
      answers.length === 1
        ? `queue ${queue.queueId} is not assigned to its consumer`
        : `queue ${queue.queueId} is not assigned to any of its ${answers.length} consumers`,
    ],
    detail: [
      isOrderly
        ? 'With ordered consumption, the queue lock of a lost consumer expires after a minute. ' +
          'Another consumer then takes over.'
        : `${counted(answers.length, 'consumer')} reported the assigned queues.`,
    ],
    steps: [{ text: 'Queue assignment', to: groupPage(group) }],
  }
}

function topicsOf(answers: readonly ConsumerAnswer[]): string[] {
  const names = answers.flatMap(({ topics }) => topics)
  return [...new Set(names)].filter((name) => !name.startsWith(RETRY_PREFIX)).sort()
}

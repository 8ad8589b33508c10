/** Causes that need no answer of a consumer. */
import { counted } from '../text/duration.ts'
import type { Cause } from './cause.ts'
import type { GroupFacts, Inspection } from './group-facts.ts'

type Rule = (facts: GroupFacts, inspection: Inspection) => Cause | undefined

const switchedOff: Rule = ({ group }, { isEnabled }) =>
  isEnabled
    ? undefined
    : {
        code: 'switched-off',
        clause: ['consumption is disabled for this group'],
        detail: ['consumeEnable is false, so brokers reject its pulls.'],
        steps: [{ text: 'Enable consumption', to: `${groupPage(group)}?enable` }],
      }

const topicNotReadable: Rule = ({ queue }, { isReadable }) =>
  isReadable
    ? undefined
    : {
        code: 'topic-not-readable',
        clause: [`the topic has no read permission on ${queue.brokerName}`],
        detail: ['Producers may still be able to send to it.'],
        steps: [{ text: 'Topic settings', to: topicPage(queue.topic) }],
      }

/** Consumers behind a RocketMQ proxy may be unknown to the brokers, but then the group moves. */
const nobodyConnected: Rule = (facts, { consumers, otherBrokers }) => {
  if (consumers.length > 0 || otherBrokers.length > 0 || isMoving(facts)) return undefined
  return {
    code: 'nobody-connected',
    clause: ['no consumer is connected'],
    detail: [`The lag is ${counted(facts.waitingCount, 'message')}.`],
    steps: [{ text: 'Delete the group if it is unused', to: groupPage(facts.group) }],
  }
}

const notConnectedToBroker: Rule = (facts, { consumers, otherBrokers }) => {
  if (consumers.length > 0 || otherBrokers.length === 0 || isMoving(facts)) return undefined
  const { brokerName } = facts.queue
  return {
    code: 'not-connected-to-broker',
    clause: [`its consumers are not connected to ${brokerName}`],
    detail: [
      `They are connected to ${otherBrokers.join(', ')}. They may be unable to reach the ` +
        `advertised address of ${brokerName}.`,
    ],
    steps: [{ text: `Address of ${brokerName}`, to: '/brokers' }],
  }
}

const RULES: readonly Rule[] = [
  switchedOff,
  topicNotReadable,
  nobodyConnected,
  notConnectedToBroker,
]

export function connectionCause(facts: GroupFacts, inspection: Inspection): Cause | undefined {
  for (const rule of RULES) {
    const cause = rule(facts, inspection)
    if (cause !== undefined) return cause
  }
  return undefined
}

function isMoving({ pace, deliveredPerSecond }: GroupFacts): boolean {
  return pace === undefined ? deliveredPerSecond > 0 : pace.consumes > 0
}

export function groupPage(group: string): string {
  return `/groups/${encodeURIComponent(group)}`
}

export function topicPage(topic: string): string {
  return `/topics/${encodeURIComponent(topic)}`
}

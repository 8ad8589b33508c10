/** Causes that need no answer of a consumer. */
import { counted } from '../text/duration.ts'
import { listed, sentences, t } from '../text/translate.ts'
import type { Cause } from './cause.ts'
import type { GroupFacts, Inspection } from './group-facts.ts'

/** A consumer that has popped within this time is taken to be there. */
const POPPED_LATELY_MS = 30_000

type Rule = (facts: GroupFacts, inspection: Inspection) => Cause | undefined

const switchedOff: Rule = ({ group }, { isEnabled }) =>
  isEnabled
    ? undefined
    : {
        code: 'switched-off',
        clause: [t('consumption is disabled for this group')],
        detail: [t('consumeEnable is false, so brokers reject its pulls and pops.')],
        steps: [{ text: t('Enable consumption'), to: `${groupPage(group)}?enable` }],
      }

const topicNotReadable: Rule = ({ queue }, { isReadable }) =>
  isReadable
    ? undefined
    : {
        code: 'topic-not-readable',
        clause: [t('the topic has no read permission on {broker}', { broker: queue.brokerName })],
        detail: [t('Producers may still be able to send to it.')],
        steps: [{ text: t('Topic settings'), to: topicPage(queue.topic) }],
      }

const queueNotRead: Rule = ({ queue: { brokerName, queueId, topic } }, { readQueueCount }) =>
  readQueueCount === undefined || queueId < readQueueCount
    ? undefined
    : {
        code: 'queue-not-read',
        clause: [
          t('no consumer reads queue {queueId}, because readQueueNums is {count} on {broker}', {
            queueId,
            count: readQueueCount,
            broker: brokerName,
          }),
        ],
        detail: [t('Raise it until the group has caught up, or reset the offsets of the group.')],
        steps: [{ text: t('Topic settings'), to: topicPage(topic) }],
      }

/** Consumers behind a RocketMQ proxy may be unknown to the brokers, but then the group moves. */
const nobodyConnected: Rule = (facts, { consumers, otherBrokers }) => {
  if (consumers.length > 0 || otherBrokers.length > 0 || isMoving(facts)) return undefined
  return {
    code: 'nobody-connected',
    clause: [t('no consumer is connected')],
    detail: [t('The lag is {messages}.', { messages: counted(facts.waitingCount, 'message') })],
    steps: [{ text: t('Delete the group if it is unused'), to: groupPage(facts.group) }],
  }
}

const notConnectedToBroker: Rule = (facts, { consumers, otherBrokers }) => {
  if (consumers.length > 0 || otherBrokers.length === 0 || isMoving(facts)) return undefined
  const { brokerName } = facts.queue
  return {
    code: 'not-connected-to-broker',
    clause: [t('its consumers are not connected to {brokerName}', { brokerName })],
    detail: [
      sentences(
        t('They are connected to {brokers}.', { brokers: listed(otherBrokers) }),
        t('They may be unable to reach the advertised address of {brokerName}.', { brokerName }),
      ),
    ],
    steps: [{ text: t('Address of {brokerName}', { brokerName }), to: '/brokers' }],
  }
}

export const settingCause: Rule = (facts, inspection) =>
  switchedOff(facts, inspection) ??
  topicNotReadable(facts, inspection) ??
  queueNotRead(facts, inspection)

export const connectionCause: Rule = (facts, inspection) =>
  nobodyConnected(facts, inspection) ?? notConnectedToBroker(facts, inspection)

function isMoving({ pace, deliveredPerSecond, queue }: GroupFacts): boolean {
  // A pop needs no heartbeat, and moves no offset before its acknowledgement.
  if ((queue.pop?.oldest?.heldMs ?? POPPED_LATELY_MS) < POPPED_LATELY_MS) return true
  return pace === undefined ? deliveredPerSecond > 0 : pace.consumes > 0
}

export function groupPage(group: string): string {
  return `/groups/${encodeURIComponent(group)}`
}

export function topicPage(topic: string): string {
  return `/topics/${encodeURIComponent(topic)}`
}

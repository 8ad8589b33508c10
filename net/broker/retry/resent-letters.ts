/**
 * Finds the way by which a resent dead letter reaches its group. Only push consumers read the
 * group's retry topic, and only unordered pops read a POP retry topic.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { propertiesFromString } from '../../../engine/format/properties-codec.ts'
import { NO_RETRIES_PROPERTY, RESENT_FOR_PROPERTY } from '../../protocol/dead-letters.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import { groupOfRetryTopic, retryTopicOf } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { type ConsumerOffsets, offsetKeyOf } from '../offsets/consumer-offsets.ts'
import { boundTopicOf, isBroadcastGroup } from '../subscriptions/group-attributes.ts'
import { type PopRetryTopicParts, popRetryTopic } from '../subscriptions/pop-retry-topic.ts'
import type { Topic } from '../topics/topic.ts'
import { isFromConsumer } from './dead-letters.ts'

export interface ResentLetterParts extends PopRetryTopicParts {
  readonly offsets: ConsumerOffsets
  readonly clients: Pick<ClientRegistry, 'consumerGroup'>
}

/**
 * Tools resend a dead letter to `%RETRY%group`. For a group that pops, it goes to the POP retry
 * topic instead.
 * @returns undefined for a message that stays in its topic
 * @throws {BrokerError} when the group would not get it, or it or the original topic is missing
 */
export function topicOfResent(
  parts: ResentLetterParts,
  header: SendMessageRequestHeader,
): Topic | undefined {
  const group = groupOfRetryTopic(header.topic)
  if (group === undefined || header.batch || (header.reconsumeTimes ?? 0) > 0) return undefined
  const properties = propertiesFromString(header.properties ?? '')
  const { DLQ_ORIGIN_TOPIC, ORIGIN_GROUP, RETRY_TOPIC } = PropertyName
  const popped =
    properties.get(ORIGIN_GROUP) === group ? properties.get(DLQ_ORIGIN_TOPIC) : undefined
  const isResent =
    properties.get(RESENT_FOR_PROPERTY) === group && !isFromConsumer(0, header.maxReconsumeTimes)
  if (popped === undefined && !isResent) return undefined
  const topic = popped ?? properties.get(RETRY_TOPIC) ?? ''
  const letter = { topic, wasPopped: popped !== undefined, properties }
  const way = wayOf(parts, group, letter)
  if (way === 'retry') return undefined
  if (way === 'pop') return popRetryTopic(parts, group, topic)
  const remark = `group ${group} ${way.obstacle}: send the message to ${topic} instead (--to-topic)`
  throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
}

/** Whether the group's consumers subscribe to its retry topic, or did when they last ran. */
export function readsRetries(
  { clients, offsets }: Pick<ResentLetterParts, 'clients' | 'offsets'>,
  group: string,
): boolean {
  const topic = retryTopicOf(group)
  const members = clients.consumerGroup(group)
  return members?.subscriptions.has(topic) ?? offsets.queuesOf(group, topic).size > 0
}

interface Letter {
  readonly topic: string
  readonly wasPopped: boolean
  readonly properties: ReadonlyMap<string, string>
}

function wayOf(
  parts: ResentLetterParts,
  group: string,
  { properties, topic, wasPopped }: Letter,
): 'retry' | 'pop' | { readonly obstacle: string } {
  const config = parts.groups.existing(group)
  const members = parts.clients.consumerGroup(group)
  if (isBroadcastGroup(config) || members?.isBroadcasting === true) {
    return { obstacle: 'broadcasts and has no retry topic' }
  }
  if (boundTopicOf(config) !== undefined) {
    return { obstacle: 'consumes lite topics, and reads no retries' }
  }
  if (readsRetries(parts, group) && (members !== undefined || !wasPopped)) return 'retry'
  const key = offsetKeyOf(topic, group)
  const queues = [...parts.offsets.queuesOf(group, topic).keys()].flatMap(
    (queueId) => parts.offsets.popped.get(key, queueId) ?? [],
  )
  const pops = members === undefined ? wasPopped : members.consumeType === 'CONSUME_POP'
  if (pops || queues.length > 0) {
    if (members?.hasLeftTopic(topic) === true) return { obstacle: `no longer consumes ${topic}` }
    const isOrderly = config.consumeMessageOrderly || queues.some((queue) => queue.isOrderly)
    return isOrderly ? { obstacle: 'consumes in order, and reads no retries' } : 'pop'
  }
  if (members !== undefined) return { obstacle: 'has consumers that poll, and read no retries' }
  // Otherwise, a consumer has sent it back.
  if (!properties.has(NO_RETRIES_PROPERTY)) return 'retry'
  return { obstacle: 'has no running push or POP consumer, and is not known to read retries' }
}

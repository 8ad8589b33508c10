/** The attributes of topics (TopicAttributes), and the values that this broker does not support. */

import { MINUTE_MS } from '../../../engine/base/units.ts'
import type { AttributeChange } from '../../protocol/attribute-changes.ts'
import { parseReserveTime, RESERVE_TIME } from '../../protocol/reserve-time.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import {
  type AttributeRule,
  type AttributeRules,
  numberAttribute,
  wordAttribute,
} from '../base/attributes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const NONE = -1n
const LITE_EXPIRATION = 'lite.topic.expiration'
const LITE_EXPIRATION_MINUTES_MAX = 43_200n
/** How the queues of a topic store batches (CQType). */
const QUEUE_TYPE = 'queue.type'
const BATCH_QUEUE = 'BatchCQ'
const CLEANUP_POLICY = 'cleanup.policy'
const MESSAGE_TYPE = 'message.type'
/** Only Agena has it: who chooses the broker of a message group. */
export const GROUP_ROUTING = 'message.group.routing'

/** Values of `message.type` (TopicMessageType). */
const MESSAGE_TYPES = [
  'UNSPECIFIED',
  'NORMAL',
  'FIFO',
  'DELAY',
  'TRANSACTION',
  'PRIORITY',
  'LITE',
  'MIXED',
]

const RESERVE_TIME_RULE: AttributeRule = {
  isChangeable: true,
  expected: 'a whole number of hours, a time such as 90s, 30m, 12h or 2d, or -1 for none',
  accepts: (value) => parseReserveTime(value) !== undefined,
}

export const TOPIC_ATTRIBUTES: AttributeRules = new Map([
  [QUEUE_TYPE, wordAttribute(['SimpleCQ', BATCH_QUEUE], false)],
  [CLEANUP_POLICY, wordAttribute(['DELETE', 'COMPACTION'], false)],
  [MESSAGE_TYPE, wordAttribute(MESSAGE_TYPES)],
  [GROUP_ROUTING, wordAttribute(['client', 'server'])],
  [RESERVE_TIME, RESERVE_TIME_RULE],
  [LITE_EXPIRATION, numberAttribute(NONE, LITE_EXPIRATION_MINUTES_MAX)],
])

/** Values of features that this broker does not have. Java refuses them by default, too. */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  [`${CLEANUP_POLICY}=COMPACTION`, 'cleanup.policy COMPACTION is not supported yet'],
])

type Features = Pick<BrokerConfig, 'enableLmq'>

function missingFor(attribute: string, { enableLmq }: Features): string | undefined {
  const lacksLite = attribute === `${MESSAGE_TYPE}=LITE` && !enableLmq
  return lacksLite ? 'message.type LITE needs enableLmq=true' : UNSUPPORTED.get(attribute)
}

/** Why this broker cannot serve a topic of RocketMQ; undefined if it can. */
export function missingFeatureOf(
  { attributes }: Pick<TopicConfig, 'attributes'>,
  config: Features,
): string | undefined {
  return [...attributes].flatMap(([name, value]) => missingFor(`${name}=${value}`, config) ?? [])[0]
}

/** The attributes of a topic that keeps batches whole. */
export const WHOLE_BATCHES: ReadonlyMap<string, string> = new Map([[QUEUE_TYPE, BATCH_QUEUE]])

/** Whether a topic keeps batches whole (QueueTypeUtils.isBatchCq). */
export function wantsWholeBatches({ attributes }: Pick<TopicConfig, 'attributes'>): boolean {
  return attributes.get(QUEUE_TYPE) === BATCH_QUEUE
}

/** Whether the queue ids of a topic are priorities. */
export function isPriorityTopic({ attributes }: Pick<TopicConfig, 'attributes'>): boolean {
  return attributes.get(MESSAGE_TYPE) === 'PRIORITY'
}

export function isFifoTopic({ attributes }: Pick<TopicConfig, 'attributes'>): boolean {
  return attributes.get(MESSAGE_TYPE) === 'FIFO'
}

/** Whether a topic is the parent of lite topics. */
export function isLiteTopic({ attributes }: Pick<TopicConfig, 'attributes'>): boolean {
  return attributes.get(MESSAGE_TYPE) === 'LITE'
}

/** The time after its last message at which a lite topic expires; infinite for never. */
export function liteExpirationMs(parent: Pick<TopicConfig, 'attributes'> | undefined): number {
  const minutes = Number(parent?.attributes.get(LITE_EXPIRATION))
  return minutes > 0 ? minutes * MINUTE_MS : Number.POSITIVE_INFINITY
}

/** The attributes of a topic for messages of all types. */
export const MIXED_TYPES: ReadonlyMap<string, string> = new Map([[MESSAGE_TYPE, 'MIXED']])

/** The type of messages that a topic accepts over gRPC (TopicConfig.getTopicMessageType). */
export function acceptedMessageType({ attributes }: Pick<TopicConfig, 'attributes'>): string {
  return attributes.get(MESSAGE_TYPE) ?? 'NORMAL'
}

/** Whether brokers choose the queue of a message group among those of all brokers. */
export function routesGroups({ attributes }: Pick<TopicConfig, 'attributes'>): boolean {
  return attributes.get(GROUP_ROUTING) === 'server'
}

/** Turns {@link routesGroups} on for a topic that begins to take ordered messages: it has none. */
export function withGroupRouting(
  attributes: ReadonlyMap<string, string>,
  before?: ReadonlyMap<string, string>,
): Map<string, string> {
  const hasGroups = (some: typeof before) =>
    ['FIFO', 'LITE', 'MIXED'].includes(some?.get(MESSAGE_TYPE) ?? '')
  const isOpen = hasGroups(attributes) && !hasGroups(before) && !attributes.has(GROUP_ROUTING)
  return isOpen ? new Map(attributes).set(GROUP_ROUTING, 'server') : new Map(attributes)
}

const MIXED = `${MESSAGE_TYPE}=MIXED`

/**
 * Checks new attributes of a topic. As in RocketMQ, `message.type` applies to gRPC only: over the
 * remoting protocol, every topic accepts messages of every type.
 * @param current those that the topic has. Tools write them back with every change.
 * @param config `enableMixedMessageType` allows topics for messages of all types
 * @throws {BrokerError} INVALID_PARAMETER naming the missing feature
 */
export function checkTopicFeatures(
  changes: readonly AttributeChange[],
  current: ReadonlyMap<string, string> | undefined,
  config: Pick<BrokerConfig, 'enableLmq' | 'enableMixedMessageType'>,
): void {
  for (const { name, value } of changes) {
    if (value !== undefined && current?.get(name) === value) continue
    const asked = `${name}=${value}`
    const isMixed = asked === MIXED && !config.enableMixedMessageType
    const remark = isMixed
      ? 'message.type MIXED needs enableMixedMessageType=true'
      : missingFor(asked, config)
    if (remark !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
}

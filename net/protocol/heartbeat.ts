/** HEART_BEAT (34), UNREGISTER_CLIENT (35), CHECK_CLIENT_CONFIG (46). */

import { withDefault as headerDefault, optional, required } from './header-table.ts'
import type { JsonShape, ShapeOf } from './json-shape.ts'
import {
  boolean,
  int32,
  int64,
  list,
  object,
  optional as optionalMember,
  text,
  withDefault,
} from './json-shape.ts'

/** Types of filter expressions (Java: ExpressionType). A missing type is TAG. */
export const EXPRESSION_TYPE_TAG = 'TAG'
export const EXPRESSION_TYPE_SQL92 = 'SQL92'

/** Java: SubscriptionData. */
export const SubscriptionData = object({
  classFilterMode: boolean,
  /** Java hash codes of the tags. */
  codeSet: list(int32),
  expressionType: withDefault(text, EXPRESSION_TYPE_TAG),
  subString: withDefault(text, ''),
  /** Version of the subscription: its time in milliseconds. */
  subVersion: int64,
  tagsSet: list(text),
  topic: text,
})
export type SubscriptionData = ShapeOf<typeof SubscriptionData>

/** The name of a constant of Java's enum. The C++ client sends its ordinal instead. */
function enumName(names: readonly string[], fallback: string): JsonShape<string> {
  const name = withDefault(text, fallback)
  return {
    ...name,
    read(value, path) {
      const given = name.read(value, path)
      return (/^\d+$/.test(given) ? names[Number(given)] : undefined) ?? given
    },
  }
}

const STARTS = [
  'CONSUME_FROM_LAST_OFFSET',
  'CONSUME_FROM_LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST',
  'CONSUME_FROM_MIN_OFFSET',
  'CONSUME_FROM_MAX_OFFSET',
  'CONSUME_FROM_FIRST_OFFSET',
  'CONSUME_FROM_TIMESTAMP',
]
const CONSUME_TYPES = ['CONSUME_ACTIVELY', 'CONSUME_PASSIVELY', 'CONSUME_POP']
const MESSAGE_MODELS = ['BROADCASTING', 'CLUSTERING']

/** Java: ConsumerData. */
export const ConsumerData = object({
  /** CONSUME_FROM_LAST_OFFSET, CONSUME_FROM_FIRST_OFFSET or CONSUME_FROM_TIMESTAMP. */
  consumeFromWhere: enumName(STARTS, 'CONSUME_FROM_LAST_OFFSET'),
  /** CONSUME_PASSIVELY (push), CONSUME_ACTIVELY (pull) or CONSUME_POP. */
  consumeType: enumName(CONSUME_TYPES, 'CONSUME_PASSIVELY'),
  groupName: text,
  /** CLUSTERING or BROADCASTING. */
  messageModel: enumName(MESSAGE_MODELS, 'CLUSTERING'),
  subscriptionDataSet: list(SubscriptionData),
  unitMode: boolean,
})
export type ConsumerData = ShapeOf<typeof ConsumerData>

/** Java: ProducerData. */
export const ProducerData = object({ groupName: text })

/** The body of code 34 (Java: HeartbeatData). */
export const HeartbeatData = object({
  clientID: text,
  consumerDataSet: list(ConsumerData),
  /** Heartbeat v2: hash of the subscriptions; 0 is version 1. */
  heartbeatFingerprint: int32,
  producerDataSet: list(ProducerData),
  /** Heartbeat v2: the subscriptions are those of the last full heartbeat, and are left out. */
  withoutSub: boolean,
})
export type HeartbeatData = ShapeOf<typeof HeartbeatData>

/** Ext fields of the answer to a heartbeat (Java: MixAll). */
export const HeartbeatResponseHeader = {
  IS_SUPPORT_HEART_BEAT_V2: headerDefault('boolean', false),
  IS_SUB_CHANGE: headerDefault('boolean', false),
} as const

/** Java: UnregisterClientRequestHeader. */
export const UnregisterClientRequestHeader = {
  clientID: required('string'),
  producerGroup: optional('string'),
  consumerGroup: optional('string'),
} as const

/** The body of code 46 (Java: CheckClientRequestBody). */
export const CheckClientRequestBody = object({
  clientId: withDefault(text, ''),
  group: withDefault(text, ''),
  namespace: optionalMember(text),
  subscriptionData: SubscriptionData,
})

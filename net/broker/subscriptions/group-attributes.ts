/** The attributes that a group may have (SubscriptionGroupAttributes), and Agena's `broadcast`. */

import { isLightName } from '../../../engine/format/light-names.ts'
import type { LiteRules } from '../../protocol/lite-rules.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { LITE_PARENT_ATTRIBUTE } from '../../protocol/subscription-group.ts'
import {
  type AttributeRule,
  type AttributeRules,
  flagAttribute,
  numberAttribute,
  textAttribute,
  wordAttribute,
} from '../base/attributes.ts'
import { flawOfTopicName } from '../topics/topic-validator.ts'

const NONE = -1n
const INT64_MAX = 2n ** 63n - 1n
const PRIORITY_FACTOR_MAX = 100n
const LITE_EVENT_COUNT_MIN = 10n
const LITE_QUOTA_DEFAULT = 2000
/** A client repeats all its names in one request, which is handled in one step. */
export const LITE_QUOTA_MAX = 10_000
const BROADCAST = 'broadcast'
const LITE_MODEL = 'lite.sub.model'
const LITE_RESET_AT_EVICTION = 'lite.sub.reset.offset.exclusive'
const LITE_RESET_AT_REMOVAL = 'lite.sub.reset.offset.unsubscribe'
const LITE_QUOTA = 'lite.sub.client.quota'
const LITE_WILDCARD = 'lite.sub.wildcard'

const topicAttribute: AttributeRule = {
  isChangeable: true,
  expected: 'the name of a topic',
  accepts: (value) => flawOfTopicName(value) === undefined && !isLightName(value),
}

export const GROUP_ATTRIBUTES: AttributeRules = new Map([
  [BROADCAST, flagAttribute],
  ['priority.factor', numberAttribute(0n, PRIORITY_FACTOR_MAX)],
  [LITE_PARENT_ATTRIBUTE, topicAttribute],
  [LITE_MODEL, wordAttribute(['Shared', 'Exclusive'])],
  [LITE_RESET_AT_EVICTION, flagAttribute],
  [LITE_RESET_AT_REMOVAL, flagAttribute],
  [LITE_QUOTA, numberAttribute(NONE, INT64_MAX)],
  ['lite.sub.client.max.event.cnt', numberAttribute(LITE_EVENT_COUNT_MIN, INT64_MAX)],
  [LITE_WILDCARD, textAttribute],
])

/** Whether each gRPC consumer gets every message. `consumeBroadcastEnable` only permits pulls. */
export function isBroadcastGroup({ attributes }: SubscriptionGroupConfig): boolean {
  return attributes.size > 0 && attributes.get(BROADCAST)?.toLowerCase() === 'true'
}

/** The parent topic whose lite topics a group consumes, on a broker with `enableLmq`. */
export function boundTopicOf(group: SubscriptionGroupConfig | undefined): string | undefined {
  return group?.attributes.get(LITE_PARENT_ATTRIBUTE)
}

/** Whether a group consumes all lite topics of its parent. As in RocketMQ, any value counts. */
export function isWildcardGroup({ attributes }: SubscriptionGroupConfig): boolean {
  return attributes.has(LITE_WILDCARD)
}

export function liteRulesOf({ attributes }: SubscriptionGroupConfig): LiteRules {
  const quota = Number(attributes.get(LITE_QUOTA) ?? LITE_QUOTA_DEFAULT)
  return {
    isExclusive: attributes.get(LITE_MODEL) === 'Exclusive',
    resetsAtEviction: attributes.get(LITE_RESET_AT_EVICTION)?.toLowerCase() === 'true',
    resetsAtRemoval: attributes.get(LITE_RESET_AT_REMOVAL)?.toLowerCase() === 'true',
    quota: quota < 0 ? LITE_QUOTA_MAX : Math.min(quota, LITE_QUOTA_MAX),
  }
}

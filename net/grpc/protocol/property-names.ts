/** What the properties of a record mean to gRPC clients. */
import { PropertyName, RESERVED_PROPERTY_NAMES } from '../../../engine/format/message-const.ts'
import { ABANDONED_PROPERTY, ORIGIN_TIME_PROPERTY } from '../../protocol/pop/retry-topics.ts'
import type { MessageTypeName } from './messages.ts'

/** Consumers get these as fields of a message, or not at all. All others are user properties. */
export const HIDDEN_NAMES: ReadonlySet<string> = new Set([
  ...RESERVED_PROPERTY_NAMES,
  PropertyName.SHARDING_KEY,
  PropertyName.TRACE_CONTEXT,
  ABANDONED_PROPERTY,
  ORIGIN_TIME_PROPERTY,
])

export const DELAY_NAMES: readonly string[] = [
  PropertyName.DELAY_TIME_LEVEL,
  PropertyName.TIMER_DELIVER_MS,
  PropertyName.TIMER_DELAY_SEC,
  PropertyName.TIMER_DELAY_MS,
]

/** The type follows from the properties (TopicMessageType.parseFromMessageProperty). */
export function messageTypeOf(properties: ReadonlyMap<string, string>): MessageTypeName {
  if (properties.get(PropertyName.TRANSACTION_PREPARED) === 'true') return 'TRANSACTION'
  if (DELAY_NAMES.some((name) => properties.has(name))) return 'DELAY'
  if (properties.has(PropertyName.SHARDING_KEY)) return 'FIFO'
  if (properties.has(PropertyName.PRIORITY)) return 'PRIORITY'
  return properties.has(PropertyName.LITE_TOPIC) ? 'LITE' : 'NORMAL'
}

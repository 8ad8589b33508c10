/**
 * A Java consumer sends a received message on with all its properties, and sets a new delay on top
 * of them. The times that its last delivery has used up must neither delay the message again nor
 * hide the new one. RocketMQ delivers such a message at once.
 */
import { SECOND_MS } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { DELAYS, SPENT_MARK, WHEEL_TIMES } from '../timer/wheel-times.ts'

const { REAL_QUEUE_ID, REAL_TOPIC, TIMER_DELIVER_MS, TIMER_OUT_MS } = PropertyName
const TIMES = [...DELAYS, TIMER_DELIVER_MS]
const TIMER_NOTES = [TIMER_OUT_MS, PropertyName.TIMER_ROLL_TIMES, ...WHEEL_TIMES]

/** The header of a send without the times of the message's last delivery. */
export function withoutSpentTimes(header: SendMessageRequestHeader): SendMessageRequestHeader {
  const { properties: text = '', topic } = header
  if (!text.includes(REAL_QUEUE_ID) && !text.includes(TIMER_OUT_MS)) return header
  const properties = propertiesFromString(text)
  const hasTime = (): boolean => TIMES.some((name) => properties.has(name))
  if (!hasTime()) return header
  const cameByLevel =
    properties.has(REAL_QUEUE_ID) &&
    (!properties.has(TIMER_OUT_MS) || properties.get(REAL_TOPIC)?.startsWith(RETRY_PREFIX))
  if (properties.has(TIMER_OUT_MS)) dropSpent(properties, topic.startsWith(RETRY_PREFIX))
  // A level would win. But a wait at a level removes all times, so the time is the newer one.
  if (cameByLevel === true && hasTime()) properties.delete(PropertyName.DELAY_TIME_LEVEL)
  return { ...header, properties: propertiesToString(properties) }
}

/** @param isRetry a client hands the message back, and has set no time */
function dropSpent(properties: Map<string, string>, isRetry: boolean): void {
  const slotEndMs = Number(properties.get(TIMER_OUT_MS)) + SECOND_MS
  const deliveredMs = Number(properties.get(PropertyName.TIMER_DEQUEUE_MS) ?? slotEndMs)
  const isPast = Number(properties.get(TIMER_DELIVER_MS)) <= deliveredMs
  if (isRetry || isPast) properties.delete(TIMER_DELIVER_MS)
  for (const name of DELAYS) {
    if (isRetry || properties.get(name)?.startsWith(SPENT_MARK)) properties.delete(name)
  }
  for (const name of TIMER_NOTES) properties.delete(name)
}

/**
 * A Java slave that acts as a master sends scheduled messages that are due beyond its wheel to the
 * timer topic of another broker (TimerMessageStore.doPut, EscapeBridge). Java therefore lets every
 * client write there. Here such a send becomes an ordinary scheduled send to the message's own
 * topic, so that all checks apply, and every other send to the timer topic is rejected.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import { exactTimeOf } from '../timer/delivery-time.ts'

const { REAL_TOPIC, TIMER_DELIVER_MS, TIMER_OUT_MS, TIMER_ROLL_TIMES } = PropertyName
/** They would delay the message anew, or mark its time as used up. */
const REMOVED = [PropertyName.TIMER_DELAY_SEC, PropertyName.TIMER_DELAY_MS, TIMER_OUT_MS]
const ANY_QUEUE = -1

/** The header of a send as the broker handles it. */
export function unwrapRolled(header: SendMessageRequestHeader): SendMessageRequestHeader {
  if (header.topic !== TIMER_TOPIC) return header
  const properties = propertiesFromString(header.properties ?? '')
  const topic = properties.get(REAL_TOPIC)
  const slotMs = Number(properties.get(TIMER_OUT_MS))
  if (topic === undefined || !(slotMs > 0) || !properties.has(TIMER_ROLL_TIMES)) return header
  const dueMs = exactTimeOf(slotMs, Number(properties.get(TIMER_DELIVER_MS)))
  for (const name of REMOVED) properties.delete(name)
  properties.set(TIMER_DELIVER_MS, String(dueMs))
  return { ...header, topic, queueId: ANY_QUEUE, properties: propertiesToString(properties) }
}

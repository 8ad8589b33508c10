/**
 * The identity of a scheduled message, shared by its copies and its tombstones. The unique id alone
 * is not enough: Java's producer keeps it when an application sends the same message object to
 * another topic, or for another time.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { StoredMessage } from '../../../engine/format/stored-message.ts'
import { secondOf } from '../../../engine/timer/timer-wheel.ts'

export function timedKey(topic: string, slotMs: number, uniqueId: string): string {
  return `${secondOf(slotMs)} ${topic}+${uniqueId}`
}

/**
 * The key of the message that a tombstone cancels.
 * @param deleteKey the unique id, after the topic with Java's `appendTopicForTimerDeleteKey`
 */
export function cancelledTimedKey(topic: string, slotMs: number, deleteKey: string): string {
  const hasTopic = deleteKey.startsWith(`${topic}+`)
  return timedKey(topic, slotMs, hasTopic ? deleteKey.slice(topic.length + 1) : deleteKey)
}

/** The key of a message of the timer topic, or of the message that it cancels. */
export function timedKeyOf({ properties, messageId }: StoredMessage): string {
  const topic = properties.get(PropertyName.REAL_TOPIC) ?? ''
  const slotMs = Number(properties.get(PropertyName.TIMER_OUT_MS))
  const deleteKey = properties.get(PropertyName.TIMER_DEL_UNIQKEY)
  if (deleteKey !== undefined) return cancelledTimedKey(topic, slotMs, deleteKey)
  const uniqueId = properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
  return timedKey(topic, slotMs, uniqueId ?? messageId)
}

export function isTombstone({ properties }: StoredMessage): boolean {
  return properties.has(PropertyName.TIMER_DEL_UNIQKEY)
}

/**
 * The sends of one message. Java's producer keeps the unique id when it repeats a send, and a delay
 * then counts from the new send. So the same message can wait in several slots.
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { StoredMessage } from '../../../engine/format/stored-message.ts'
import { isTombstone, timedKeyOf } from './timed-key.ts'
import { MOVED_FROM } from './timed-record.ts'

const { KEYS, REAL_TOPIC, TAGS, TIMER_DELAY_MS, TIMER_DELAY_SEC, TIMER_DELIVER_MS } = PropertyName
/** An application that changes one of these, or the body, has made another message. */
const COMPARED = [REAL_TOPIC, TIMER_DELAY_SEC, TIMER_DELAY_MS, KEYS, TAGS]

/** The records that share a `timedKey`. */
export interface SlotSends {
  /** The last record of the message; undefined when there are only tombstones. */
  readonly newest: StoredMessage | undefined
  /** The tombstone that has recalled all sends; undefined when there is none. */
  readonly tombstone: StoredMessage | undefined
  /** The sends since the last recall, without those whose first records have expired. */
  readonly sends: readonly StoredMessage[]
}

/** @param records of the timer topic, newest first */
export function sendsByKey(records: readonly StoredMessage[]): Map<string, SlotSends> {
  const byKey = new Map<string, StoredMessage[]>()
  for (const record of records) {
    const key = timedKeyOf(record)
    byKey.set(key, [...(byKey.get(key) ?? []), record])
  }
  return new Map([...byKey].map(([key, own]) => [key, slotSendsOf(own)]))
}

function slotSendsOf(records: readonly StoredMessage[]): SlotSends {
  const decisive = records.filter((record) => isTombstone(record) || !isCopy(record))
  const recalledAt = decisive.findIndex(isTombstone)
  return {
    newest: records.find((record) => !isTombstone(record)),
    tombstone: recalledAt === 0 ? decisive[0] : undefined,
    sends: recalledAt === -1 ? decisive : decisive.slice(0, recalledAt),
  }
}

/** Whether two records with one unique id are the same message, sent again while it waited. */
export function isRepeatOf(one: StoredMessage, other: StoredMessage): boolean {
  const { properties, body } = one
  if (COMPARED.some((name) => properties.get(name) !== other.properties.get(name))) return false
  const seconds = properties.get(TIMER_DELAY_SEC)
  const delayMs =
    seconds === undefined ? Number(properties.get(TIMER_DELAY_MS)) : Number(seconds) * SECOND_MS
  return Math.abs(timeOf(one) - timeOf(other)) < delayMs && body.equals(other.body)
}

/** In ms since 1970. RocketMQ stores only the slot of a message with a delay. */
function timeOf({ properties }: StoredMessage): number {
  return Number(properties.get(TIMER_DELIVER_MS) ?? properties.get(PropertyName.TIMER_OUT_MS))
}

function isCopy({ properties }: StoredMessage): boolean {
  return properties.has(PropertyName.TIMER_ROLL_TIMES) || properties.has(MOVED_FROM)
}

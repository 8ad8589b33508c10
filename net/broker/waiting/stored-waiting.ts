/** Finds messages of the timer topic and the schedule topic, and tells which of them still wait. */
import { indexKeyHash } from '../../../engine/format/index-format.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import { decodeMessage, type StoredMessage } from '../../../engine/format/stored-message.ts'
import { DelayLevels } from '../../../engine/queue/delay-levels.ts'
import type { Store } from '../../../workers/store/store.ts'
import { RETRY_PREFIX, SCHEDULE_TOPIC, TIMER_TOPIC } from '../../protocol/system-topics.ts'
import type { WaitingMessage } from '../../protocol/waiting-message.ts'
import { messageAt, messagesByKey } from '../base/messages-by-key.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { ScheduleService } from '../schedule/schedule-service.ts'
import { exactTimeOf, slotMsOf } from '../timer/delivery-time.ts'
import { isTombstone, timedKey, timedKeyOf } from '../timer/timed-key.ts'
import type { TimerService } from '../timer/timer-service.ts'
import { isTimedWaiting } from '../timer/tombstone.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'

/** Messages that a look-up by key reads at most, of each topic. */
const MATCHES_MAX = 1000
/** Unique ids of one look-up in the index. */
const LOOKED_UP_TOGETHER = 64

const { KEYS, REAL_QUEUE_ID, REAL_TOPIC, RETRY_TOPIC, TAGS } = PropertyName
const { TIMER_DELIVER_MS, TIMER_OUT_MS, UNIQ_CLIENT_MESSAGE_ID_KEYIDX } = PropertyName

export interface StoredWaitingParts {
  readonly store: Store
  readonly schedule: ScheduleService
  readonly timer: TimerService
  readonly deletions: Pick<TopicDeletions, 'offsetOf'>
}

export class StoredWaiting {
  readonly #parts: StoredWaitingParts
  readonly #levels: DelayLevels

  constructor(parts: StoredWaitingParts) {
    this.#parts = parts
    this.#levels = new DelayLevels(parts.store.config.delayLevels)
  }

  describe(message: StoredMessage): WaitingMessage {
    const { messageId, properties, queueId, storeTimestampMs, topic } = message
    const delayLevel = topic === SCHEDULE_TOPIC ? queueId + 1 : 0
    const deliverTimestamp =
      delayLevel > 0
        ? this.#levels.deliverTimestampMs(delayLevel, storeTimestampMs)
        : exactTimeOf(
            Number(properties.get(TIMER_OUT_MS)),
            Number(properties.get(TIMER_DELIVER_MS)),
          )
    return {
      topic: properties.get(REAL_TOPIC) ?? '',
      queueId: Number(properties.get(REAL_QUEUE_ID)),
      msgId: uniqueIdOf(message) ?? messageId,
      offsetMsgId: messageId,
      deliverTimestamp,
      storeTimestamp: storeTimestampMs,
      delayLevel,
      keys: properties.get(KEYS) ?? '',
      tags: properties.get(TAGS) ?? '',
    }
  }

  /** Whether a message will be delivered. */
  async isWaiting(message: StoredMessage): Promise<boolean> {
    if (!this.isUndelivered(message)) return false
    return (await this.withoutRecalled([this.describe(message)])).length > 0
  }

  /** Whether a message is still to be delivered, unless it is {@link withoutRecalled recalled}. */
  isUndelivered(message: StoredMessage): boolean {
    const { schedule, timer, deletions } = this.#parts
    const topic = message.properties.get(REAL_TOPIC) ?? ''
    if (message.physicalOffset < deletions.offsetOf(topic)) return false
    if (message.topic === SCHEDULE_TOPIC) return schedule.isWaiting(message.queueId + 1, message)
    return isTimedWaiting(timer, message)
  }

  /** Leaves out the messages for which there is a tombstone. */
  async withoutRecalled(messages: readonly WaitingMessage[]): Promise<WaitingMessage[]> {
    const { store, timer } = this.#parts
    const timed = messages.filter(({ delayLevel }) => delayLevel === 0)
    const known = new Set(timed.map((message) => physicalOffsetOf(message)))
    const recalled = new Set<string>()
    for (let first = 0; first < timed.length; first += LOOKED_UP_TOGETHER) {
      const some = timed.slice(first, first + LOOKED_UP_TOGETHER)
      const { physicalOffsets } = await store.queries.findByKey({
        keyHash: some.map(({ msgId }) => indexKeyHash(TIMER_TOPIC, msgId)),
        beginTimestampMs: 0,
        endTimestampMs: Number.MAX_SAFE_INTEGER,
        countMax: Number.MAX_SAFE_INTEGER,
      })
      for (const physicalOffset of physicalOffsets) {
        if (known.has(physicalOffset)) continue
        // It is a tombstone, or another copy of a message.
        const record = await store.readRecord(physicalOffset)
        const message = record && decodeMessage(record)
        if (message !== undefined && isTombstone(message)) recalled.add(timedKeyOf(message))
      }
    }
    return messages.filter(({ delayLevel, deliverTimestamp, msgId, topic }) => {
      const key = timedKey(topic, slotMsOf(deliverTimestamp), msgId)
      return delayLevel > 0 || !(recalled.has(key) || timer.cancelled.has(key))
    })
  }

  /**
   * Finds the messages with a unique id, offset message id or key, whether they still wait or not.
   * Of a message that was stored again, it finds the newest copy.
   * @returns undefined when there are too many to read at once, or it takes an index that is off
   */
  async find(id: string): Promise<readonly StoredMessage[] | undefined> {
    const { store } = this.#parts
    const exact = await messageAt(store, [TIMER_TOPIC, SCHEDULE_TOPIC], id)
    if (exact?.topic === SCHEDULE_TOPIC) return [exact]
    if (!store.config.index) return exact && [exact]
    const key = exact === undefined ? id : (uniqueIdOf(exact) ?? id)
    const timed = await messagesByKey(store, TIMER_TOPIC, key, MATCHES_MAX)
    const newest = new Map<string, StoredMessage>()
    for (const message of timed) {
      const name = timedKeyOf(message)
      const isOther = newest.has(name) || isTombstone(message)
      if (!isOther && hasKey(message, key)) newest.set(name, message)
    }
    if (exact !== undefined) return newest.size === 0 ? [exact] : [...newest.values()]
    const delayed = await messagesByKey(store, SCHEDULE_TOPIC, key, MATCHES_MAX)
    if (Math.max(timed.length, delayed.length) >= MATCHES_MAX) return undefined
    return [...newest.values(), ...delayed.filter((message) => hasKey(message, key))]
  }

  /** Whether a message that waited is stored in its own topic. */
  async isDelivered(message: StoredMessage): Promise<boolean> {
    const id = uniqueIdOf(message)
    const topic = message.properties.get(REAL_TOPIC)
    if (id === undefined || topic === undefined) return true
    const { store } = this.#parts
    await store.progress.whenWritten(store.log.appendedOffset)
    await whenCaughtUp(store)
    const delivered = await messagesByKey(store, topic, id, MATCHES_MAX)
    return delivered.some((found) => {
      return uniqueIdOf(found) === id && found.physicalOffset > message.physicalOffset
    })
  }
}

function physicalOffsetOf({ offsetMsgId }: WaitingMessage): number | undefined {
  return parseOffsetMessageId(offsetMsgId)?.physicalOffset
}

/** The id that the message's producer gave it. */
export function uniqueIdOf({ properties }: StoredMessage): string | undefined {
  return properties.get(UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
}

/** The topic to which a waiting message was sent. A retry waits for that of its group. */
export function originOf({ properties }: StoredMessage): string {
  const topic = properties.get(REAL_TOPIC) ?? ''
  return topic.startsWith(RETRY_PREFIX) ? (properties.get(RETRY_TOPIC) ?? topic) : topic
}

function hasKey(message: StoredMessage, key: string): boolean {
  return uniqueIdOf(message) === key || isKeyIn(message.properties.get(KEYS) ?? '', key)
}

/** @param keys the property with all keys of a message */
export function isKeyIn(keys: string, key: string): boolean {
  return keys.split(KEY_SEPARATOR).includes(key)
}

/**
 * Stores messages with a delivery time in the timer topic. Their properties keep the topic and
 * queue that they are for, and the second and millisecond of their delivery
 * (HookUtils.transformTimerMessage).
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import { encodeRecallHandle } from '../../protocol/recall-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RETRY_PREFIX, TIMER_TOPIC } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'
import { setQueue } from '../base/message-source.ts'
import type { FastHook, FastPut, PutMessage, PutPlace } from '../base/put-hooks.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { slotMsOf } from './delivery-time.ts'
import { TimedProperties } from './timed-properties.ts'

const TOPIC_BYTES = Buffer.from(TIMER_TOPIC)
/** The handle names a time in the slot, not its start, which would belong to the slot before. */
const HANDLE_MS = 1
/** Leaves room for TIMER_ROLL_TIMES and TIMER_MOVED_FROM, which a waiting message may get. */
const PROPERTIES_BYTES_MAX = PROPERTIES_MAX_BYTES - 64

export interface TimedMessagesParts {
  readonly config: Pick<BrokerConfig, 'brokerName' | 'timerMaxDelaySeconds' | 'timerWheelEnable'>
  /** The store time that the next message will get. */
  readonly nowMs: () => number
  /** Returns the queue of the timer topic, to store a message there that is due at `dueMs`. */
  readonly place: (dueMs: number) => PutPlace
  /** Whether the timer has its files, so that {@link place} cannot fail. */
  readonly isRunning: () => boolean
  readonly announce: (put: FastPut) => void
}

export class TimedMessages implements FastHook {
  readonly #parts: TimedMessagesParts
  readonly #properties = new TimedProperties()

  constructor(parts: TimedMessagesParts) {
    this.#parts = parts
  }

  /** Takes messages that are to be delivered later. @throws {BrokerError} `MESSAGE_ILLEGAL` */
  redirect({ source, isTimed }: PutMessage): PutPlace | undefined {
    if (!isTimed) return undefined
    const properties = this.#properties
    properties.scan(source)
    const { config, nowMs, place } = this.#parts
    const now = nowMs()
    const deliveryMs = properties.deliveryMs(now)
    if (deliveryMs === undefined) return undefined
    if (!config.timerWheelEnable) {
      const remark = 'scheduled messages are disabled: timerWheelEnable is false'
      throw new BrokerError(ResponseCode.SYSTEM_ERROR, remark)
    }
    const maxMs = config.timerMaxDelaySeconds * SECOND_MS
    if (!(deliveryMs - now <= maxMs) || (deliveryMs <= now && properties.isTombstone)) {
      const remark =
        deliveryMs <= now
          ? 'a cancellation needs a delivery time in the future'
          : `the delivery time must be at most ${maxMs} ms ahead (timerMaxDelaySec)`
      throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
    }
    if (deliveryMs <= now) return undefined
    const slotMs = slotMsOf(deliveryMs)
    const topic = source.topic.toString('utf8', source.topicStart, source.topicEnd)
    const messageId = properties.uniqueKey
    properties.addTo(source, deliveryMs, slotMs)
    if (source.propertiesEnd - source.propertiesStart > PROPERTIES_BYTES_MAX) {
      const limit = `longer than ${PROPERTIES_BYTES_MAX} bytes`
      const remark = `the message is illegal: the properties of a scheduled message are ${limit}`
      throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
    }
    setQueue(source, TOPIC_BYTES, 0)
    if (messageId === undefined || topic.startsWith(RETRY_PREFIX)) return place(deliveryMs)
    const { brokerName } = config
    const timestampMs = slotMs + HANDLE_MS
    const recallHandle = encodeRecallHandle({ topic, brokerName, timestampMs, messageId })
    return { ...place(deliveryMs), recallHandle }
  }

  fastPlace(): PutPlace | undefined {
    return this.#parts.isRunning() ? this.#parts.place(Number.POSITIVE_INFINITY) : undefined
  }

  onFastPut(put: FastPut): void {
    this.#parts.announce(put)
  }
}

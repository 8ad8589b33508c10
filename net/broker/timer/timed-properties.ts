/** The properties of messages with a delivery time, as clients send them and as they are stored. */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  decodeProperties,
  encodeProperties,
  NAME_VALUE_SEPARATOR,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES, TOPIC_MAX_BYTES_V2 } from '../../../engine/format/record-format.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import { DECIMAL_BYTES_MAX, readDecimal, writeDecimal } from '../../remoting/decimal.ts'
import { MOVED_FROM } from './timed-record.ts'

/** In the order in which they count (HookUtils.transformTimerMessage). */
const TIMES = [
  { name: PropertyName.TIMER_DELAY_SEC, unitMs: SECOND_MS, isDelay: true },
  { name: PropertyName.TIMER_DELAY_MS, unitMs: 1, isDelay: true },
  { name: PropertyName.TIMER_DELIVER_MS, unitMs: 1, isDelay: false },
] as const
const DELIVER = 2
const UNIQUE_KEY = TIMES.length
const DELETE_KEY = UNIQUE_KEY + 1
const FIRST_REPLACED = DELETE_KEY + 1
/** Properties that clients do not set themselves. A message with one of them takes the slow way. */
const REPLACED = [
  PropertyName.TIMER_OUT_MS,
  PropertyName.REAL_TOPIC,
  PropertyName.REAL_QUEUE_ID,
  MOVED_FROM,
]
const NAMES = [
  ...TIMES.map(({ name }) => name),
  PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  PropertyName.TIMER_DEL_UNIQKEY,
  ...REPLACED,
]

const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const DELIVER_NAME = Buffer.from(PropertyName.TIMER_DELIVER_MS + NAME_END)
const OUT_NAME = Buffer.from(PropertyName.TIMER_OUT_MS + NAME_END)
const TOPIC_NAME = Buffer.from(PropertyName.REAL_TOPIC + NAME_END)
const QUEUE_NAME = Buffer.from(PropertyName.REAL_QUEUE_ID + NAME_END)
/** The longest properties with the additions. They are then refused for their length. */
const SCRATCH_BYTES = PROPERTIES_MAX_BYTES + TOPIC_MAX_BYTES_V2 + 3 * DECIMAL_BYTES_MAX + 256

/** One instance serves all messages, because its buffer is reused. */
export class TimedProperties {
  readonly #finder = new PropertyFinder(NAMES)
  readonly #scratch = Buffer.alloc(SCRATCH_BYTES)
  #bytes: Buffer = this.#scratch

  /** Reads the properties of a message. */
  scan({ properties, propertiesStart, propertiesEnd }: RecordSource): void {
    this.#bytes = properties
    this.#finder.scan(properties, propertiesStart, propertiesEnd)
  }

  /** Whether the message cancels another one. */
  get isTombstone(): boolean {
    return this.#finder.has(DELETE_KEY)
  }

  get uniqueKey(): string | undefined {
    return this.#finder.has(UNIQUE_KEY) ? this.#text(UNIQUE_KEY) : undefined
  }

  /**
   * When the message is to be delivered, in ms since 1970; undefined for one without a time, and
   * NaN when its time is no number.
   */
  deliveryMs(nowMs: number): number | undefined {
    const finder = this.#finder
    for (let index = 0; index < TIMES.length; index += 1) {
      if (!finder.has(index)) continue
      const { unitMs, isDelay } = TIMES[index]!
      return (isDelay ? nowMs : 0) + this.#number(index) * unitMs
    }
    return undefined
  }

  /**
   * Adds the time, slot, topic and queue of a message. Topic and queue are last, where a delivery
   * finds them fastest. The new bytes are valid until the next call.
   */
  addTo(source: RecordSource, deliveryMs: number, slotMs: number): void {
    const isPlain = !REPLACED.some((_, at) => this.#finder.has(FIRST_REPLACED + at))
    const isTimeSet = this.#finder.has(DELIVER)
    const isTimeRight = isTimeSet && this.#number(DELIVER) === deliveryMs
    if (!isPlain || isTimeSet !== isTimeRight) {
      this.#rewrite(source, deliveryMs, slotMs)
      return
    }
    const { properties, propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const scratch = this.#scratch
    let end = copyBytes(properties, propertiesStart, propertiesEnd, scratch, 0)
    if (end > 0 && scratch[end - 1] !== PROPERTY_SEPARATOR) end = endEntry(scratch, end)
    if (!isTimeSet) end = writeTime(scratch, end, DELIVER_NAME, deliveryMs)
    end = writeTime(scratch, end, OUT_NAME, slotMs)
    end = copyBytes(TOPIC_NAME, 0, TOPIC_NAME.length, scratch, end)
    end = endEntry(scratch, copyBytes(topic, topicStart, topicEnd, scratch, end))
    end = writeTime(scratch, end, QUEUE_NAME, source.queueId)
    setBytes(source, scratch, end)
  }

  /** Like {@link addTo}, for messages with properties that must be replaced. */
  #rewrite(source: RecordSource, deliveryMs: number, slotMs: number): void {
    const { propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const properties = decodeProperties(source.properties, propertiesStart, propertiesEnd)
    // MOVED_FROM is about the log of the broker from which an application got the message.
    for (const name of REPLACED) properties.delete(name)
    properties.set(PropertyName.TIMER_DELIVER_MS, String(deliveryMs))
    properties.set(PropertyName.TIMER_OUT_MS, String(slotMs))
    properties.set(PropertyName.REAL_TOPIC, topic.toString('utf8', topicStart, topicEnd))
    properties.set(PropertyName.REAL_QUEUE_ID, String(source.queueId))
    const bytes = encodeProperties(properties)
    setBytes(source, bytes, bytes.length)
  }

  /** As Java reads it: also with a sign, or with leading zeros. */
  #number(index: number): number {
    const finder = this.#finder
    const value = readDecimal(this.#bytes, finder.startOf(index), finder.endOf(index))
    if (!Number.isNaN(value)) return value
    const text = this.#text(index)
    return /^[+-]?\d{1,19}$/.test(text) ? Number(text) : Number.NaN
  }

  #text(index: number): string {
    const finder = this.#finder
    return this.#bytes.toString('utf8', finder.startOf(index), finder.endOf(index))
  }
}

function writeTime(bytes: Buffer, at: number, name: Buffer, value: number): number {
  const valueAt = copyBytes(name, 0, name.length, bytes, at)
  return endEntry(bytes, writeDecimal(bytes, valueAt, value))
}

function endEntry(bytes: Buffer, end: number): number {
  bytes[end] = PROPERTY_SEPARATOR
  return end + 1
}

function setBytes(source: RecordSource, bytes: Buffer, end: number): void {
  source.properties = bytes
  source.propertiesStart = 0
  source.propertiesEnd = end
}

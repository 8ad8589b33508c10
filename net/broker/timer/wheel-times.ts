/**
 * Adds to a delivered message when it was entered into the wheel, to the second, and when it left
 * it (TimerMessageStore.convert). Also marks its delay as used up.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  encodeProperties,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'

export const WHEEL_TIMES = [PropertyName.TIMER_ENQUEUE_MS, PropertyName.TIMER_DEQUEUE_MS]
export const DELAYS = [PropertyName.TIMER_DELAY_SEC, PropertyName.TIMER_DELAY_MS]
/**
 * Stands before the delay of a delivered message. Applications still read the same number. A setter
 * writes no sign, so a delay that was set again differs from the old one, even with the same value.
 */
export const SPENT_MARK = '+'
const MARK_BYTE = SPENT_MARK.charCodeAt(0)

/** One instance serves all messages, because its buffers are reused. */
export class WheelTimes {
  readonly #properties = Buffer.alloc(PROPERTIES_MAX_BYTES)
  readonly #delays = new PropertyFinder(DELAYS)
  /** The two properties of the last message. Those of the next one are often the same. */
  #added: Buffer = Buffer.alloc(0)
  #enteredMs = Number.NaN
  #leftMs = Number.NaN

  /** Leaves a message as it is when its properties have no room for more. */
  addTo(source: RecordSource, enteredMs: number, leftMs: number): void {
    if (enteredMs !== this.#enteredMs || leftMs !== this.#leftMs) {
      this.#enteredMs = enteredMs
      this.#leftMs = leftMs
      this.#added = encodeProperties(
        new Map([
          [PropertyName.TIMER_ENQUEUE_MS, String(enteredMs)],
          [PropertyName.TIMER_DEQUEUE_MS, String(leftMs)],
        ]),
      )
    }
    const added = this.#added
    const properties = this.#properties
    const lengthBytes = source.propertiesEnd - source.propertiesStart
    if (lengthBytes + DELAYS.length + 1 + added.length > PROPERTIES_MAX_BYTES) return
    let end = copyBytes(
      source.properties,
      source.propertiesStart,
      source.propertiesEnd,
      properties,
      0,
    )
    end = this.#markDelays(end)
    if (properties[end - 1] !== PROPERTY_SEPARATOR) properties[end++] = PROPERTY_SEPARATOR
    properties.set(added, end)
    source.properties = properties
    source.propertiesStart = 0
    source.propertiesEnd = end + added.length
  }

  /** @returns the new end of the properties */
  #markDelays(end: number): number {
    const properties = this.#properties
    this.#delays.scan(properties, 0, end)
    const [one, other] = [this.#delays.startOf(0), this.#delays.startOf(1)]
    // The later one first, so that the other keeps its place.
    return this.#mark(Math.min(one, other), this.#mark(Math.max(one, other), end))
  }

  #mark(valueAt: number, end: number): number {
    const properties = this.#properties
    if (valueAt < 0 || properties[valueAt] === MARK_BYTE) return end
    properties.copyWithin(valueAt + 1, valueAt, end)
    properties[valueAt] = MARK_BYTE
    return end + 1
  }
}

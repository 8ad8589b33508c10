import { javaHashOfUtf8 } from '../../../engine/format/java-hash.ts'
import type { TimedMessage } from '../../../engine/timer/timer-slots.ts'
import type { FastPut } from '../base/put-hooks.ts'
import { slotMsOf } from './delivery-time.ts'

/** More than arrive while their units are built. Older ones are read from the log. */
const CAPACITY = 0x8000
const QUEUE_OFFSET = 0
const DUE_MS = 1
const TOPIC_HASH = 2
const STORED_MS = 3
const FIELD_COUNT = 4

/**
 * What the fast path of sends knew of the newest scheduled messages, by their queue offsets. With
 * it the timer enters them into the wheel without reading their records, which would cost as much
 * as the send.
 */
export class AnnouncedMessages {
  readonly #fields = new Float64Array(CAPACITY * FIELD_COUNT).fill(-1)
  readonly #message: TimedMessage = {
    slotMs: 0,
    dueMs: 0,
    storedMs: 0,
    physicalOffset: 0,
    recordBytes: 0,
    realTopicHash: 0,
    isTombstone: false,
  }

  /** @returns Java's hash of the message's topic */
  add({ queueOffset, timeMs, storedMs, bytes, nameStart, nameEnd }: FastPut): number {
    const at = (queueOffset % CAPACITY) * FIELD_COUNT
    const topicHash = javaHashOfUtf8(bytes, nameStart, nameEnd)
    this.#fields[at + QUEUE_OFFSET] = queueOffset
    this.#fields[at + DUE_MS] = timeMs
    this.#fields[at + TOPIC_HASH] = topicHash
    this.#fields[at + STORED_MS] = storedMs
    return topicHash
  }

  /** The message of a unit, until the next call; undefined when it was not announced. */
  find(
    queueOffset: number,
    unit: { readonly physicalOffset: number; readonly recordBytes: number },
  ): TimedMessage | undefined {
    const at = (queueOffset % CAPACITY) * FIELD_COUNT
    if (this.#fields[at + QUEUE_OFFSET] !== queueOffset) return undefined
    const message = this.#message
    message.dueMs = this.#fields[at + DUE_MS]!
    message.storedMs = this.#fields[at + STORED_MS]!
    message.slotMs = slotMsOf(message.dueMs)
    message.realTopicHash = this.#fields[at + TOPIC_HASH]! | 0
    message.physicalOffset = unit.physicalOffset
    message.recordBytes = unit.recordBytes
    return message
  }

  /** After a failed write, other messages get the same queue offsets. */
  clear(): void {
    this.#fields.fill(-1)
  }
}

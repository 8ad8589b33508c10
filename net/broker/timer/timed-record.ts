/** Reads what the timer needs to know from a record of the timer topic. */
import { javaHash } from '../../../engine/format/java-hash.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import type { TimedMessage } from '../../../engine/timer/timer-slots.ts'
import { readDecimal } from '../../remoting/decimal.ts'
import { exactTimeOf } from './delivery-time.ts'
import { cancelledTimedKey, timedKey } from './timed-key.ts'

/** Our own property: the offset of the message of which this one is a copy. */
export const MOVED_FROM = 'TIMER_MOVED_FROM'

const OUT = 0
const DELIVER = 1
const DELETE_KEY = 2
const REAL_TOPIC = 3
const UNIQUE_KEY = 4
const ROLL_TIMES = 5
const MOVED = 6
const NAMES = [
  PropertyName.TIMER_OUT_MS,
  PropertyName.TIMER_DELIVER_MS,
  PropertyName.TIMER_DEL_UNIQKEY,
  PropertyName.REAL_TOPIC,
  PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  PropertyName.TIMER_ROLL_TIMES,
  MOVED_FROM,
] as const

/** One instance reads all records. */
export class TimedRecord {
  readonly message: TimedMessage = {
    slotMs: 0,
    dueMs: 0,
    storedMs: 0,
    physicalOffset: 0,
    recordBytes: 0,
    realTopicHash: 0,
    isTombstone: false,
  }
  readonly #finder = new PropertyFinder(NAMES)
  #bytes: Buffer = Buffer.alloc(0)
  #hashedTopic = ''
  #topicHash = 0

  /** Reads a record that lies in `bytes`, before they change. */
  read(bytes: Buffer, { propertiesStart, propertiesEnd }: RecordView): void {
    this.#bytes = bytes
    this.#finder.scan(bytes, propertiesStart, propertiesEnd)
  }

  /** Fills {@link message}. @returns false when the record has no valid time */
  describe({ physicalOffset, totalBytes, storeTimestampMs }: RecordView): boolean {
    const { message } = this
    const slotMs = this.#number(OUT)
    if (!(slotMs >= 0)) return false
    message.slotMs = slotMs
    message.dueMs = exactTimeOf(slotMs, this.#number(DELIVER))
    message.storedMs = storeTimestampMs
    message.physicalOffset = physicalOffset
    message.recordBytes = totalBytes
    message.isTombstone = this.#finder.has(DELETE_KEY)
    message.realTopicHash = this.#hashOf(this.#text(REAL_TOPIC) ?? '')
    return true
  }

  get isTombstone(): boolean {
    return this.#finder.has(DELETE_KEY)
  }

  /** The {@link timedKey} of the message, or of the message that this tombstone cancels. */
  get key(): string {
    const topic = this.realTopic ?? ''
    const deleteKey = this.#text(DELETE_KEY)
    if (deleteKey !== undefined) return cancelledTimedKey(topic, this.slotMs, deleteKey)
    return timedKey(topic, this.slotMs, this.#text(UNIQUE_KEY) ?? '')
  }

  get realTopic(): string | undefined {
    return this.#text(REAL_TOPIC)
  }

  /** The topic of the last {@link describe}. */
  get hashedTopic(): string {
    return this.#hashedTopic
  }

  get isTimed(): boolean {
    return this.#finder.has(OUT)
  }

  /** The time of its slot, in ms since 1970; NaN without one. */
  get slotMs(): number {
    return this.#number(OUT)
  }

  /** How often the message was stored again because it was due too late for the wheel. */
  get rollTimes(): number {
    return this.#finder.has(ROLL_TIMES) ? this.#number(ROLL_TIMES) : 0
  }

  /** Whether the message was stored again, because of its time or of its segment. */
  get isCopy(): boolean {
    return this.#finder.has(ROLL_TIMES) || this.#finder.has(MOVED)
  }

  /** Offset of the message of which this one is a copy; undefined for others. */
  get movedFrom(): number | undefined {
    return this.#finder.has(MOVED) ? this.#number(MOVED) : undefined
  }

  #text(index: number): string | undefined {
    const finder = this.#finder
    if (!finder.has(index)) return undefined
    return this.#bytes.toString('utf8', finder.startOf(index), finder.endOf(index))
  }

  #number(index: number): number {
    const finder = this.#finder
    if (!finder.has(index)) return Number.NaN
    return readDecimal(this.#bytes, finder.startOf(index), finder.endOf(index))
  }

  /** Most messages in a row are for the same topic. */
  #hashOf(topic: string): number {
    if (topic === this.#hashedTopic) return this.#topicHash
    this.#hashedTopic = topic
    this.#topicHash = javaHash(topic)
    return this.#topicHash
  }
}

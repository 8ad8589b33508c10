/**
 * The properties of a send: those that the broker obeys, and those that it adds
 * (SendMessageProcessor.sendMessage, AbstractSendMessageProcessor.buildMsgContext).
 */
import { equalBytes } from '../../../engine/base/equal-bytes.ts'
import { KIB } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  PROPERTY_CHARACTER,
  PROPERTY_SEPARATOR,
  PropertyFinder,
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import { decimalOf, parseBoolean } from '../../protocol/field-value.ts'
import { UTF8_BYTES_MAX } from '../../remoting/header-binary.ts'

/** Splits properties after each separator. */
const ENTRY_END = new RegExp(`(?<=${PROPERTY_CHARACTER})`)
/** Longer properties get a buffer of their own. */
const REUSED_BYTES = 8 * KIB
const FALSE = Buffer.from('false')

/** What a broker has added to a message that an application received and sends on. */
export const REMOVED_NAMES: readonly string[] = [
  PropertyName.MSG_REGION,
  PropertyName.TRACE_SWITCH,
  PropertyName.CLUSTER,
  PropertyName.POP_CK,
  PropertyName.INNER_MULTI_QUEUE_OFFSET,
]

/** The names that the broker looks for. The constants below are indexes of this list. */
const NAMES: string[] = []
const UNIQUE_KEY = sought(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
const WAIT = sought(PropertyName.WAIT_STORE_MSG_OK)
const INNER_NUM = sought(PropertyName.INNER_NUM)
const TRANSACTION = sought(PropertyName.TRANSACTION_PREPARED)
const DELAY_LEVEL = sought(PropertyName.DELAY_TIME_LEVEL)
const PRIORITY = sought(PropertyName.PRIORITY)
const TIMES = [
  sought(PropertyName.TIMER_DELIVER_MS),
  sought(PropertyName.TIMER_DELAY_SEC),
  sought(PropertyName.TIMER_DELAY_MS),
]
/** A message with one of these has another type, and its priority is void (TopicMessageType). */
const NO_PRIORITY_WITH = [DELAY_LEVEL, ...TIMES, sought(PropertyName.SHARDING_KEY)]
const REMOVED = REMOVED_NAMES.map(sought)

function sought(name: string): number {
  return NAMES.push(name) - 1
}

/** The broker's additions to every message. */
export interface PropertyStamp {
  readonly clusterName: string
  readonly regionId: string
  readonly traceOn: boolean
}

export function stampOf({ clusterName, regionId, traceOn }: PropertyStamp): string {
  return propertiesToString(
    new Map([
      [PropertyName.MSG_REGION, regionId],
      [PropertyName.TRACE_SWITCH, String(traceOn)],
      [PropertyName.CLUSTER, clusterName],
    ]),
  )
}

/** Reads the properties of one message after the other, as they were sent. */
export class SendProperties {
  readonly #finder = new PropertyFinder(NAMES)
  readonly #reused = Buffer.allocUnsafeSlow(REUSED_BYTES)
  #bytes: Buffer = this.#reused
  #start = 0
  #end = 0

  /** The bytes must stay as they are until the next message. */
  read(bytes: Buffer, start: number, end: number): this {
    this.#bytes = bytes
    this.#start = start
    this.#end = end
    this.#finder.scan(bytes, start, end)
    return this
  }

  readText(text: string): this {
    const reused = this.#reused
    if (text.length * UTF8_BYTES_MAX <= REUSED_BYTES)
      return this.read(reused, 0, reused.write(text))
    const bytes = Buffer.from(text)
    return this.read(bytes, 0, bytes.length)
  }

  /** No record may contain U+0000. */
  get holdsNul(): boolean {
    const bytes = this.#bytes
    const end = this.#end
    for (let at = this.#start; at < end; at += 1) if (bytes[at] === 0) return true
    return false
  }

  get uniqueKey(): string | undefined {
    return this.#text(UNIQUE_KEY)
  }

  /** Whether the sender waits for the flush (`WAIT` is not false). */
  get waitsForFlush(): boolean {
    return !equalBytes(this.#bytes, this.#finder.startOf(WAIT), this.#finder.endOf(WAIT), FALSE)
  }

  /** Whether the message names the number of messages in it (`INNER_NUM`). */
  get countsMessages(): boolean {
    return this.#finder.has(INNER_NUM)
  }

  /** Whether the message belongs to a transaction (`TRAN_MSG`). */
  get isTransactional(): boolean {
    return parseBoolean(this.#text(TRANSACTION) ?? '')
  }

  /** The delay level; 0 when the message is not delayed, NaN when the property is no number. */
  get delayLevel(): number {
    return Math.max(0, this.#number(DELAY_LEVEL) ?? 0)
  }

  /** Whether the message has a delivery time. A delay level wins over it. */
  get isTimed(): boolean {
    return this.#hasAny(TIMES)
  }

  /** The priority that chooses the queue of a single message. */
  get priority(): number | undefined {
    const priority = this.#givenPriority
    return priority === undefined || this.#isOfOtherType ? undefined : priority
  }

  /** What keeps a message out of a batch: neither this broker nor RocketMQ supports it there. */
  get featureOfSingles(): string | undefined {
    if (this.delayLevel !== 0) return 'delayed delivery (DELAY) of batches'
    if (this.isTransactional) return 'transactions (TRAN_MSG) of batches'
    return this.isTimed ? 'scheduled delivery (TIMER_DELIVER_MS) of batches' : undefined
  }

  /**
   * Sets the properties for the record: without the void ones, and with `stamp` and `added` after
   * them. They are valid until the next message.
   */
  store(source: RecordSource, stamp: Buffer, added = ''): void {
    const isPriorityVoid = this.#givenPriority !== undefined && this.#isOfOtherType
    const kept = isPriorityVoid || this.#hasAny(REMOVED) ? this.#kept(isPriorityVoid) : undefined
    const keptBytes = kept?.length ?? this.#end - this.#start
    const bytesMax = keptBytes + 1 + stamp.length + added.length * UTF8_BYTES_MAX
    const isInPlace = kept === undefined && this.#bytes === this.#reused && bytesMax <= REUSED_BYTES
    const stored = isInPlace ? this.#reused : Buffer.allocUnsafe(bytesMax)
    if (!isInPlace) stored.set(kept ?? this.#bytes.subarray(this.#start, this.#end))
    let end = keptBytes
    if (end > 0 && stored[end - 1] !== PROPERTY_SEPARATOR) stored[end++] = PROPERTY_SEPARATOR
    end = copyBytes(stamp, 0, stamp.length, stored, end)
    source.properties = stored
    source.propertiesStart = 0
    source.propertiesEnd = added === '' ? end : end + stored.write(added, end)
  }

  #kept(isPriorityVoid: boolean): Buffer {
    const names = isPriorityVoid ? [...REMOVED_NAMES, PropertyName.PRIORITY] : REMOVED_NAMES
    const isKept = (entry: string) => !names.some((name) => propertiesFromString(entry).has(name))
    const text = this.#bytes.toString('utf8', this.#start, this.#end)
    return Buffer.from(text.split(ENTRY_END).filter(isKept).join(''))
  }

  get #isOfOtherType(): boolean {
    return this.isTransactional || this.#hasAny(NO_PRIORITY_WITH)
  }

  get #givenPriority(): number | undefined {
    const priority = this.#number(PRIORITY) ?? -1
    return priority >= 0 ? priority : undefined
  }

  #hasAny(properties: readonly number[]): boolean {
    return properties.some((property) => this.#finder.has(property))
  }

  #text(property: number): string | undefined {
    const finder = this.#finder
    if (!finder.has(property)) return undefined
    return this.#bytes.toString('utf8', finder.startOf(property), finder.endOf(property))
  }

  /** Reads a property like Java's `parseInt`; NaN when it is no int. */
  #number(property: number): number | undefined {
    const text = this.#text(property)
    if (text === undefined) return undefined
    const number = decimalOf(text)
    return number === (number | 0) ? number : Number.NaN
  }
}

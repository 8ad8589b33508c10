/**
 * The properties of a send: those that the broker obeys, and those that it adds
 * (SendMessageProcessor.sendMessage, AbstractSendMessageProcessor.buildMsgContext).
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  PROPERTY_SEPARATOR,
  propertiesFromString,
  propertiesToString,
} from '../../../engine/format/properties-codec.ts'

const SEPARATOR = String.fromCharCode(PROPERTY_SEPARATOR)
/** Splits properties after each separator. */
const ENTRY_END = new RegExp(`(?<=${SEPARATOR})`)
const TIMES = [
  PropertyName.TIMER_DELIVER_MS,
  PropertyName.TIMER_DELAY_SEC,
  PropertyName.TIMER_DELAY_MS,
]
/** A message with one of these has another type, and its priority is void (TopicMessageType). */
const NO_PRIORITY_WITH = [PropertyName.DELAY_TIME_LEVEL, ...TIMES, PropertyName.SHARDING_KEY]

/** What a broker has added to a message that an application received and sends on. */
export const REMOVED_NAMES: readonly string[] = [
  PropertyName.MSG_REGION,
  PropertyName.TRACE_SWITCH,
  PropertyName.CLUSTER,
  PropertyName.POP_CK,
]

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

/** The properties of one message as it was sent. */
export class SendProperties {
  readonly #text: string
  readonly #values: ReadonlyMap<string, string>

  constructor(text: string) {
    this.#text = text
    this.#values = propertiesFromString(text)
  }

  /** No record may contain U+0000. */
  get holdsNul(): boolean {
    return this.#text.includes('\0')
  }

  get uniqueKey(): string | undefined {
    return this.#values.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
  }

  /** Whether the sender waits for the flush (`WAIT` is not false). */
  get waitsForFlush(): boolean {
    return this.#values.get(PropertyName.WAIT_STORE_MSG_OK) !== 'false'
  }

  /** Whether the message names the number of messages in it (`INNER_NUM`). */
  get countsMessages(): boolean {
    return this.#values.has(PropertyName.INNER_NUM)
  }

  /** Whether the message belongs to a transaction (`TRAN_MSG`). */
  get isTransactional(): boolean {
    return /^true$/i.test(this.#values.get(PropertyName.TRANSACTION_PREPARED) ?? '')
  }

  /** The delay level; 0 when the message is not delayed, NaN when the property is no number. */
  get delayLevel(): number {
    return Math.max(0, this.#number(PropertyName.DELAY_TIME_LEVEL) ?? 0)
  }

  /** Whether the message has a delivery time. A delay level wins over it. */
  get isTimed(): boolean {
    return TIMES.some((name) => this.#values.has(name))
  }

  /** The priority that chooses the queue of a single message. */
  get priority(): number | undefined {
    return this.#isOfOtherType ? undefined : this.#givenPriority
  }

  /** What keeps a message out of a batch: neither this broker nor RocketMQ supports it there. */
  get featureOfSingles(): string | undefined {
    if (this.delayLevel !== 0) return 'delayed delivery (DELAY) of batches'
    if (this.isTransactional) return 'transactions (TRAN_MSG) of batches'
    return this.isTimed ? 'scheduled delivery (TIMER_DELIVER_MS) of batches' : undefined
  }

  /** The properties for the record: without the void ones, and with `added` after them. */
  stored(added: string): Buffer {
    const isPriorityVoid = this.#isOfOtherType && this.#givenPriority !== undefined
    const removed = isPriorityVoid ? [...REMOVED_NAMES, PropertyName.PRIORITY] : REMOVED_NAMES
    const text = removed.some((name) => this.#values.has(name))
      ? this.#without(removed)
      : this.#text
    const isOpen = text !== '' && !text.endsWith(SEPARATOR)
    return Buffer.from(text + (isOpen ? SEPARATOR : '') + added)
  }

  #without(names: readonly string[]): string {
    const isKept = (entry: string) => !names.some((name) => propertiesFromString(entry).has(name))
    return this.#text.split(ENTRY_END).filter(isKept).join('')
  }

  get #isOfOtherType(): boolean {
    return this.isTransactional || NO_PRIORITY_WITH.some((name) => this.#values.has(name))
  }

  get #givenPriority(): number | undefined {
    const priority = this.#number(PropertyName.PRIORITY) ?? -1
    return priority >= 0 ? priority : undefined
  }

  /** Reads a property like Java's `parseInt`; NaN when it is no int. */
  #number(name: string): number | undefined {
    const text = this.#values.get(name)
    if (text === undefined) return undefined
    const number = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN
    return number === (number | 0) ? number : Number.NaN
  }
}

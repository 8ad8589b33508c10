/**
 * How a record names its streams: with the properties of RocketMQ's light queues (`LmqDispatch`).
 *
 *     INNER_MULTI_DISPATCH      %LMQ%$Accounts$alice,%LMQ%$Accounts$bob    keys: topic and name
 *     INNER_MULTI_QUEUE_OFFSET  7,0                                        the offset in each
 *
 * A key counts only in a record of its own topic, so a copy in a retry, dead-letter or system topic
 * enters no stream. In a key, control characters and `$ % , / \` are escaped as in a URL.
 *
 * A key without a topic, such as `%LMQ%alarms`, names a stream of {@link LIGHT_TOPIC}. It is not
 * escaped, and counts in a record of any topic that feeds light queues.
 */
import {
  feedsLightQueues,
  hasHalfMessages,
  LIGHT_PREFIX,
  lightNameOf,
} from '../format/light-names.ts'
import { PropertyName } from '../format/message-const.ts'
import {
  NAME_VALUE_CHARACTER,
  PROPERTY_CHARACTER,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../format/properties-codec.ts'
import type { RecordView } from '../format/record-decoder.ts'
import { RepeatedText } from '../format/repeated-text.ts'
import { entersConsumeQueue } from '../format/sys-flag.ts'

/** Longest name of a stream, in bytes of UTF-8. */
export const STREAM_NAME_BYTES_MAX = 1024
export const ESCAPED_NAME_BYTES_MAX = 3 * STREAM_NAME_BYTES_MAX
/** The most that the two properties take, with a topic of the library. */
export const STREAM_PROPERTIES_BYTES_MAX = ESCAPED_NAME_BYTES_MAX + 512
/** A record with more digits enters no stream. */
export const OFFSET_DIGITS_MAX = 14
/** Stands for the topic of light queues that have none. No real topic can have this name. */
export const LIGHT_TOPIC = '/'

const { INNER_MULTI_DISPATCH: KEYS, INNER_MULTI_QUEUE_OFFSET: OFFSETS } = PropertyName
const BEFORE_OFFSET = Buffer.from(PROPERTY_CHARACTER + OFFSETS + NAME_VALUE_CHARACTER)
const RESERVED = /[^ -\uffff]|[$%,/\\]/g
const IS_PLAIN = Uint8Array.from({ length: 0x80 }, (_, code) =>
  String.fromCharCode(code).search(RESERVED) < 0 ? 1 : 0,
)
const LIGHT_KEY = Buffer.from(LIGHT_PREFIX)
const DOLLAR = 0x24
const COMMA = 0x2c
const ZERO = 0x30

export function isStreamName(name: unknown): name is string {
  if (typeof name !== 'string' || name === '') return false
  const isShort = name.length * 3 <= STREAM_NAME_BYTES_MAX
  if (!isShort && Buffer.byteLength(name) > STREAM_NAME_BYTES_MAX) return false
  return name.isWellFormed()
}

/** Writes a name as keys have it, to the start of `target`. @returns its length */
export function writeName(name: string, target: Buffer): number {
  for (let at = 0; at < name.length; at += 1) {
    const code = name.charCodeAt(at)
    if (code >= IS_PLAIN.length || IS_PLAIN[code] === 0) return target.write(escaped(name))
    target[at] = code
  }
  return name.length
}

/** The reverse of {@link writeName}. */
export function unescapedName(name: string): string {
  if (!name.includes('%')) return name
  return name.replace(/%([0-5][\dA-F])/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  )
}

/** The name of a stream as a light queue. */
export function fullName(topic: string, name: string): string {
  return topic === LIGHT_TOPIC ? LIGHT_PREFIX + name : lightNameOf(topic, name)
}

/** The bytes of the properties before the name. */
export function propertiesHead(topic: string): Buffer {
  return Buffer.from(KEYS + NAME_VALUE_CHARACTER + keyPrefix(topic))
}

/** Writes the bytes of the properties after the name. @returns their end */
export function writePropertiesTail(offset: number, target: Buffer, at: number): number {
  target.set(BEFORE_OFFSET, at)
  let end = at + BEFORE_OFFSET.length + 1
  for (let scale = 10; scale <= offset; scale *= 10) end += 1
  target[end] = PROPERTY_SEPARATOR
  let rest = offset
  for (let digitAt = end - 1; digitAt >= at + BEFORE_OFFSET.length; digitAt -= 1) {
    const tens = Math.floor(rest / 10)
    target[digitAt] = ZERO + rest - 10 * tens
    rest = tens
  }
  return end + 1
}

/** The first stream that a record names. */
export function streamOfRecord(
  topic: string,
  properties: ReadonlyMap<string, string>,
): { readonly name: string; readonly offset: number } | undefined {
  const keys = properties.get(KEYS)?.split(',')
  const offsets = properties.get(OFFSETS)?.split(',')
  if (keys === undefined || keys.length !== offsets?.length) return undefined
  const prefix = keyPrefix(topic)
  const index = keys.findIndex(
    (key, at) => key.length > prefix.length && key.startsWith(prefix) && /^\d+$/.test(offsets[at]!),
  )
  if (index < 0) return undefined
  return { name: unescapedName(keys[index]!.slice(prefix.length)), offset: Number(offsets[index]) }
}

/** Lists the streams that a record names, without allocation. */
export class RecordStreams {
  /** The current stream. Its escaped name is a range of the record's buffer. */
  topic = ''
  nameStart = 0
  nameEnd = 0
  offset = 0
  readonly #finder = new PropertyFinder([KEYS, OFFSETS, PropertyName.LITE_TOPIC])
  readonly #topics = new RepeatedText((bytes, start, end) => bytes.toString('utf8', start, end))
  #recordTopic = ''
  /** Of the record's own keys. Brokers do not escape a `%` in the topic. */
  #prefixes: readonly Buffer[] = []
  #feedsLightQueues = false
  #keyAt = 0
  #offsetAt = 0

  /** Whether the record was sent to the current stream as a lite topic. */
  get isLite(): boolean {
    return this.#finder.has(2) && this.topic !== LIGHT_TOPIC
  }

  /** Begins with a record. @returns false when it names none; otherwise call {@link next} */
  open(bytes: Buffer, view: RecordView): boolean {
    const { propertiesStart, propertiesEnd } = view
    if (propertiesEnd - propertiesStart < KEYS.length + OFFSETS.length) return false
    const finder = this.#finder
    finder.scan(bytes, propertiesStart, propertiesEnd)
    if (!finder.has(0) || !finder.has(1) || !entersConsumeQueue(view.sysFlag)) return false
    this.#keyAt = finder.startOf(0)
    this.#offsetAt = finder.startOf(1)
    const topic = this.#topics.read(bytes, view.topicStart, view.topicEnd)
    if (topic !== this.#recordTopic) this.#turnTo(topic)
    // As in RocketMQ, lists of different lengths count for nothing.
    const keyCount = countItems(bytes, this.#keyAt, finder.endOf(0))
    return keyCount === countItems(bytes, this.#offsetAt, finder.endOf(1))
  }

  /** Moves to the next stream. @returns false after the last */
  next(bytes: Buffer): boolean {
    const keysEnd = this.#finder.endOf(0)
    while (this.#keyAt < keysEnd) {
      const keyStart = this.#keyAt
      const offsetEnd = endOfItem(bytes, this.#offsetAt, this.#finder.endOf(1))
      this.nameEnd = endOfItem(bytes, keyStart, keysEnd)
      this.nameStart = this.#readTopic(bytes, keyStart)
      this.offset = parseOffset(bytes, this.#offsetAt, offsetEnd)
      this.#keyAt = this.nameEnd + 1
      this.#offsetAt = offsetEnd + 1
      const nameBytes = this.nameEnd - this.nameStart
      const isName = nameBytes > 0 && nameBytes <= ESCAPED_NAME_BYTES_MAX
      if (isName && this.offset >= 0) return true
    }
    return false
  }

  #turnTo(topic: string): void {
    const prefixes = new Set([keyPrefix(topic), lightNameOf(topic, '')])
    this.#recordTopic = topic
    this.#prefixes = Array.from(prefixes, (prefix) => Buffer.from(prefix))
    this.#feedsLightQueues = feedsLightQueues(topic)
  }

  /** Sets {@link topic}. @returns the start of the name; its end for a key that does not count */
  #readTopic(bytes: Buffer, keyStart: number): number {
    const { nameEnd } = this
    this.topic = this.#recordTopic
    for (const prefix of this.#prefixes) {
      if (startsWith(bytes, keyStart, prefix)) return keyStart + prefix.length
    }
    if (!this.#feedsLightQueues || !startsWith(bytes, keyStart, LIGHT_KEY)) return nameEnd
    this.topic = LIGHT_TOPIC
    const start = keyStart + LIGHT_KEY.length
    if (bytes[start] !== DOLLAR) return start
    const topicEnd = bytes.subarray(0, nameEnd).indexOf(DOLLAR, start + 1)
    if (topicEnd < 0) return start
    if (!hasHalfMessages(this.#recordTopic)) return nameEnd
    // It has taken an offset in RocketMQ, and the stream would end at that gap.
    this.topic = bytes.toString('utf8', start + 1, topicEnd)
    return topicEnd + 1
  }
}

function keyPrefix(topic: string): string {
  return lightNameOf(escaped(topic), '')
}

function escaped(text: string): string {
  return text.replace(RESERVED, (character) => {
    return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  })
}

function startsWith(bytes: Buffer, start: number, prefix: Buffer): boolean {
  for (let at = 0; at < prefix.length; at += 1) if (bytes[start + at] !== prefix[at]) return false
  return true
}

function countItems(bytes: Buffer, start: number, end: number): number {
  let count = 1
  for (let at = start; at < end; at += 1) if (bytes[at] === COMMA) count += 1
  return count
}

function endOfItem(bytes: Buffer, start: number, end: number): number {
  let at = start
  while (at < end && bytes[at] !== COMMA) at += 1
  return at
}

/** -1 for anything but digits. */
function parseOffset(bytes: Buffer, start: number, end: number): number {
  if (end <= start || end - start > OFFSET_DIGITS_MAX) return -1
  let offset = 0
  for (let at = start; at < end; at += 1) {
    const digit = bytes[at]! - ZERO
    if (digit < 0 || digit > 9) return -1
    offset = 10 * offset + digit
  }
  return offset
}

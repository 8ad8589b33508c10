// The global `Buffer` is a getter.
import { Buffer } from 'node:buffer'
import { dataViewOf } from '../../../engine/base/data-view.ts'
import { HIGH_WORD, I16_BYTES, I32_BYTES, I64_BYTES } from '../../../engine/base/units.ts'
import { formatHost } from '../../../engine/format/host.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import { offsetMessageIdOf } from '../../../engine/format/message-id.ts'
import {
  BODY_AFTER_STORE_HOST,
  BODY_LENGTH_AFTER_STORE_HOST,
  BORN_HOST_AT,
  BORN_TIMESTAMP_AT,
  FLAG_AT,
  hostBytes,
  MAGIC_AT,
  PHYSICAL_OFFSET_AT,
  QUEUE_ID_AT,
  QUEUE_OFFSET_AT,
  RECONSUME_TIMES_AFTER_STORE_HOST,
  RECORD_MAGIC_V2,
  RECORD_SIZE_AT,
  SYS_FLAG_AT,
  topicLengthBytes,
} from '../../../engine/format/record-format.ts'
import { BORN_HOST_V6_FLAG, STORE_HOST_V6_FLAG } from '../../../engine/format/sys-flag.ts'
import { withLazyProperties } from './lazy-properties.ts'
import type { ReceivedMessage } from './message.ts'
import type { MessageQueue } from './message-queue.ts'
import { type FieldProperties, PropertyReader } from './property-reader.ts'
import { isRetryTopic } from './resource-name.ts'
import { TextCache } from './text-cache.ts'

const NO_KEYS: readonly string[] = Object.freeze([])
const TOPICS = new TextCache()
const BORN_HOSTS = new TextCache(formatHost)
const STORE_HOSTS = new TextCache(formatHost)

/** Makes messages of the records of one response. */
export class ReceivedRecords {
  /** Whether `properties` are decoded on first access. That is slower if they are accessed. */
  isLazy = false
  readonly #buffer: Buffer
  readonly #view: DataView
  readonly #memory: ArrayBufferLike
  readonly #memoryAt: number
  readonly #queueOf: (topic: string, queueId: number) => MessageQueue
  readonly #properties: PropertyReader

  constructor(buffer: Buffer, queueOf: (topic: string, queueId: number) => MessageQueue) {
    this.#buffer = buffer
    this.#view = dataViewOf(buffer)
    this.#memory = buffer.buffer
    this.#memoryAt = buffer.byteOffset
    this.#queueOf = queueOf
    this.#properties = new PropertyReader(buffer, this.#view)
  }

  /**
   * Makes a message of the record at `at`, which `readRecord` has found whole. Its body is a slice
   * of the buffer, as stored.
   */
  messageAt(at: number): ReceivedMessage {
    const buffer = this.#buffer
    const view = this.#view
    const sysFlag = view.getInt32(at + SYS_FLAG_AT)
    const bornHostEnd = at + BORN_HOST_AT + hostBytes((sysFlag & BORN_HOST_V6_FLAG) !== 0)
    const storeHostStart = bornHostEnd + I64_BYTES
    const storeHostEnd = storeHostStart + hostBytes((sysFlag & STORE_HOST_V6_FLAG) !== 0)
    const bodyStart = storeHostEnd + BODY_AFTER_STORE_HOST
    const bodyEnd = bodyStart + view.getInt32(storeHostEnd + BODY_LENGTH_AFTER_STORE_HOST)
    const isVersion2 = view.getInt32(at + MAGIC_AT) === RECORD_MAGIC_V2
    const topicStart = bodyEnd + topicLengthBytes(isVersion2)
    const topicEnd = topicStart + (isVersion2 ? view.getInt16(bodyEnd) : view.getInt8(bodyEnd))
    const end = at + view.getInt32(at + RECORD_SIZE_AT)
    const physicalOffset = int64At(view, at + PHYSICAL_OFFSET_AT)
    const start = topicEnd + I16_BYTES
    const topic = TOPICS.read(buffer, view, topicStart, topicEnd)
    const isRetry = isRetryTopic(topic)
    const properties = this.isLazy && !isRetry ? undefined : this.#properties.read(start, end)
    const { keys, tags, uniqueId } =
      properties === undefined ? this.#properties.readFields(start, end) : fieldsIn(properties)
    const origin = isRetry ? properties?.get(PropertyName.RETRY_TOPIC) : undefined
    const offsetMessageId = offsetMessageIdOf(buffer, storeHostStart, storeHostEnd, physicalOffset)
    const fields: Omit<ReceivedMessage, 'properties'> & { properties?: unknown } = {
      topic: origin ?? topic,
      queue: this.#queueOf(topic, view.getInt32(at + QUEUE_ID_AT)),
      queueOffset: int64At(view, at + QUEUE_OFFSET_AT),
      messageId: uniqueId ?? offsetMessageId,
      offsetMessageId,
      body: Buffer.from(this.#memory, this.#memoryAt + bodyStart, bodyEnd - bodyStart),
      tags,
      keys: splitKeys(keys),
      flag: view.getInt32(at + FLAG_AT),
      reconsumeTimes: view.getInt32(storeHostEnd + RECONSUME_TIMES_AFTER_STORE_HOST),
      bornTimestampMs: int64At(view, at + BORN_TIMESTAMP_AT),
      bornHost: BORN_HOSTS.read(buffer, view, at + BORN_HOST_AT, bornHostEnd),
      storeTimestampMs: int64At(view, bornHostEnd),
      storeHost: STORE_HOSTS.read(buffer, view, storeHostStart, storeHostEnd),
      physicalOffset,
    }
    if (properties === undefined) {
      return withLazyProperties(fields, { records: this, start, end, value: undefined })
    }
    fields.properties = properties
    return fields as ReceivedMessage
  }

  /** Decodes the properties of a lazy message. Those of the next ones will be read too. */
  propertiesAt(start: number, end: number): ReadonlyMap<string, string> {
    this.isLazy = false
    return this.#properties.read(start, end)
  }
}

function fieldsIn(properties: ReadonlyMap<string, string>): FieldProperties {
  return {
    tags: properties.get(PropertyName.TAGS),
    keys: properties.get(PropertyName.KEYS),
    uniqueId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX),
  }
}

function int64At(view: DataView, at: number): number {
  return view.getInt32(at) * HIGH_WORD + view.getUint32(at + I32_BYTES)
}

/** The keys in the value of the property KEYS. */
export function splitKeys(keys: string | undefined): readonly string[] {
  if (keys === undefined) return NO_KEYS
  // Most messages have one key, and `split` is slow.
  if (!keys.includes(KEY_SEPARATOR)) return [keys]
  const list: string[] = []
  for (let start = 0, end = 0; start < keys.length; start = end + 1) {
    const found = keys.indexOf(KEY_SEPARATOR, start)
    end = found < 0 ? keys.length : found
    if (end > start) list.push(keys.slice(start, end))
  }
  return list
}

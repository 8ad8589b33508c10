import { assert } from '../../../engine/base/assert.ts'
import { formatHost } from '../../../engine/format/host.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import { offsetMessageIdOf } from '../../../engine/format/message-id.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import type { ReceivedMessage } from './message.ts'
import type { MessageQueue } from './message-queue.ts'
import { PropertyReader } from './property-reader.ts'
import { isRetryTopic } from './resource-name.ts'
import { TextCache } from './text-cache.ts'

const NO_KEYS: readonly string[] = Object.freeze([])
const STRUCTURE_ONLY = Object.freeze({ checkCrc: false })
/** Reused for every record. */
const VIEW = createRecordView()
const TOPICS = new TextCache()
const HOSTS = new TextCache(formatHost)

/** Makes messages of the records of one response. */
export class ReceivedRecords {
  readonly #buffer: Buffer
  readonly #queueOf: (topic: string, queueId: number) => MessageQueue
  readonly #properties: PropertyReader

  constructor(buffer: Buffer, queueOf: (topic: string, queueId: number) => MessageQueue) {
    this.#buffer = buffer
    this.#queueOf = queueOf
    this.#properties = new PropertyReader(buffer)
  }

  /** Makes a message of the whole record at `at`. Its body is a slice of the buffer, as stored. */
  messageAt(at: number): ReceivedMessage {
    const buffer = this.#buffer
    const verdict = readRecord(buffer, at, buffer.length, VIEW, STRUCTURE_ONLY)
    assert(verdict === RecordVerdict.WHOLE, 'the record was checked before')
    const { physicalOffset, storeHostEnd, storeHostStart } = VIEW
    const properties = this.#properties.read(VIEW.propertiesStart, VIEW.propertiesEnd)
    const topic = TOPICS.read(buffer, VIEW.topicStart, VIEW.topicEnd)
    const origin = isRetryTopic(topic) ? properties.get(PropertyName.RETRY_TOPIC) : undefined
    const offsetMessageId = offsetMessageIdOf(buffer, storeHostStart, storeHostEnd, physicalOffset)
    return {
      topic: origin ?? topic,
      queue: this.#queueOf(topic, VIEW.queueId),
      queueOffset: VIEW.queueOffset,
      messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? offsetMessageId,
      offsetMessageId,
      body: buffer.subarray(VIEW.bodyStart, VIEW.bodyEnd),
      tags: properties.get(PropertyName.TAGS),
      keys: keysIn(properties),
      properties,
      flag: VIEW.flag,
      reconsumeTimes: VIEW.reconsumeTimes,
      bornTimestampMs: VIEW.bornTimestampMs,
      bornHost: HOSTS.read(buffer, VIEW.bornHostStart, VIEW.bornHostEnd),
      storeTimestampMs: VIEW.storeTimestampMs,
      storeHost: HOSTS.read(buffer, storeHostStart, storeHostEnd),
      physicalOffset,
    }
  }
}

/** The keys of a message with these properties. */
export function keysIn(properties: ReadonlyMap<string, string>): readonly string[] {
  const keys = properties.get(PropertyName.KEYS)
  if (keys === undefined) return NO_KEYS
  // Most messages have one key, and `split` is slow.
  if (!keys.includes(KEY_SEPARATOR)) return [keys]
  return keys.split(KEY_SEPARATOR).filter((key) => key !== '')
}

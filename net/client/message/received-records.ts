import { assert } from '../../../engine/base/assert.ts'
import { dataViewOf } from '../../../engine/base/data-view.ts'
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
  readonly #view: DataView
  readonly #queueOf: (topic: string, queueId: number) => MessageQueue
  readonly #properties: PropertyReader

  constructor(buffer: Buffer, queueOf: (topic: string, queueId: number) => MessageQueue) {
    this.#buffer = buffer
    this.#view = dataViewOf(buffer)
    this.#queueOf = queueOf
    this.#properties = new PropertyReader(buffer, this.#view)
  }

  /** Makes a message of the whole record at `at`. Its body is a slice of the buffer, as stored. */
  messageAt(at: number): ReceivedMessage {
    const buffer = this.#buffer
    const view = this.#view
    const verdict = readRecord(buffer, at, buffer.length, VIEW, STRUCTURE_ONLY)
    assert(verdict === RecordVerdict.WHOLE, 'the record was checked before')
    const { physicalOffset, storeHostEnd, storeHostStart } = VIEW
    const properties = this.#properties.read(VIEW.propertiesStart, VIEW.propertiesEnd)
    const topic = TOPICS.read(buffer, view, VIEW.topicStart, VIEW.topicEnd)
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
      bornHost: HOSTS.read(buffer, view, VIEW.bornHostStart, VIEW.bornHostEnd),
      storeTimestampMs: VIEW.storeTimestampMs,
      storeHost: HOSTS.read(buffer, view, storeHostStart, storeHostEnd),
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
  const list: string[] = []
  for (let start = 0, end = 0; start < keys.length; start = end + 1) {
    const found = keys.indexOf(KEY_SEPARATOR, start)
    end = found < 0 ? keys.length : found
    if (end > start) list.push(keys.slice(start, end))
  }
  return list
}

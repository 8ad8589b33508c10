import { Buffer } from 'node:buffer'
import { isAnyArrayBuffer } from 'node:util/types'
import { KIB } from '../../engine/base/units.ts'
import { NO_HOST } from '../../engine/format/host.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import { createRecordSource, type RecordSource } from '../../engine/format/record-encoder.ts'
import { TOPIC_MAX_BYTES_V1 } from '../../engine/format/record-format.ts'
import type { LinearMemory } from '../../engine/simd/linear-memory.ts'
import { streamOfRecord } from '../../engine/stream/stream-names.ts'
import { POSITIONS_TOPIC } from '../retention/kept-positions.ts'
import { isRecord, isTopic, isWhole, QUEUE_ID_MAX, shown } from './arguments.ts'
import {
  checkClientFields,
  misspeltCondition,
  misspeltField,
  warnOfIgnored,
} from './misspelt-fields.ts'
import { illegal, PropertyWriter } from './property-writer.ts'

/** The optional parts of a message. */
export interface MessageFields {
  /** The key or keys by which a query finds the message. A key has no space. */
  readonly keys?: string | readonly string[] | undefined
  /** One tag, or none. */
  readonly tags?: string | undefined
  /** A 32-bit number for the application's own use. It is read back as signed. @default 0 */
  readonly flag?: number | undefined
  /** More properties. Names and values must not contain U+0000, U+0001 or U+0002. */
  readonly properties?: ReadonlyMap<string, string> | Readonly<Record<string, string>> | undefined
  /**
   * The offset that the message must get in its stream, or without one in its queue; 0 for the
   * first message. Otherwise the call fails with `STORE_CONFLICT`. @default any
   */
  readonly expectedOffset?: number | undefined
}

/**
 * A message to append to a {@link LogStore}. Other members are ignored. One that looks misspelt,
 * such as `tag`, causes the process warning `STORE_FIELD_IGNORED`. A misspelt condition, such as
 * `expectedRevision`, and a field that only a broker obeys, such as `delayMs`, are rejected with
 * `STORE_MESSAGE_ILLEGAL`.
 */
export interface LogInput extends MessageFields {
  /** At most 127 bytes of UTF-8, without a slash. `rmq_sys_agena_positions` is reserved. */
  readonly topic: string
  /** @default 0 */
  readonly queueId?: number | undefined
  /** Also appends it to this stream of the topic. Any text of 1 to 1024 bytes. @default none */
  readonly stream?: string | undefined
  /** Copied before the call returns. */
  readonly body: LogBody
}

/** A {@link LogInput} with the types that are appended fastest. */
export interface LogMessage extends LogInput {
  readonly body: Uint8Array
  readonly keys?: readonly string[] | undefined
  readonly properties?: ReadonlyMap<string, string> | undefined
}

function keyListOf(keys: string | readonly string[]): readonly string[] {
  if (typeof keys !== 'string') return keys
  return keys === '' ? [] : [keys]
}

/** A body: bytes in any view, or a text, which is stored as UTF-8. */
export type LogBody = string | ArrayBufferView | ArrayBuffer

const STREAM_PROPERTIES = new Set<unknown>([
  PropertyName.INNER_MULTI_DISPATCH,
  PropertyName.INNER_MULTI_QUEUE_OFFSET,
])
const FLAG_MIN = -(2 ** 31)
const FLAG_MAX = 2 ** 32 - 1

/** Shorter texts are encoded into one buffer. A character takes up to three bytes. */
const TEXT_LENGTH_MAX = 16 * KIB
const TEXT_BYTES_MAX = 3 * TEXT_LENGTH_MAX

/** Converts the library's messages into the form that the log appends, one at a time. */
export class MessageEncoder {
  readonly #claimTopic: (topic: string) => void
  readonly #source = createRecordSource()
  readonly #properties: PropertyWriter
  readonly #text: Buffer
  /** Topic names in UTF-8. Each is checked and encoded once. */
  readonly #topics = new Map<string, Buffer>()
  /** The topic of the source, which the next message often repeats. */
  #topic: string | undefined
  /** Misspelt fields that have been reported. */
  readonly #reported = new Set<string>()
  /** Whether the message in progress has fields that replace properties. */
  #hasKeys = false
  #hasTags = false
  #replacesStream = false
  readonly #addProperty = (value: unknown, name: unknown): void => {
    if (this.#hasKeys && name === PropertyName.KEYS) return
    if (this.#replacesStream && STREAM_PROPERTIES.has(name)) return
    if (!this.#hasTags || name !== PropertyName.TAGS) this.#properties.add(name, value)
  }

  /**
   * @param memory that of the log, which copies from there fastest
   * @param claimTopic throws for a topic that the store cannot have
   */
  constructor(memory: LinearMemory | undefined, claimTopic: (topic: string) => void) {
    this.#claimTopic = claimTopic
    const allot = (bytes: number) => memory?.allot(bytes) ?? Buffer.allocUnsafeSlow(bytes)
    this.#text = allot(TEXT_BYTES_MAX)
    this.#properties = new PropertyWriter(allot(PropertyWriter.BYTES))
    this.#source.properties = this.#properties.bytes
    this.#source.bornHost = NO_HOST
    this.#source.storeHost = NO_HOST
  }

  /** Birth time of the messages that follow. */
  set bornTimestampMs(timestampMs: number) {
    this.#source.bornTimestampMs = timestampMs
  }

  /**
   * Checks and converts a message. The result is valid until the next call, see {@link copyOf}.
   * @throws {StoreError} `STORE_MESSAGE_ILLEGAL`, `STORE_NAME_UNSUPPORTED`
   */
  encode(message: LogInput): RecordSource {
    if (typeof message !== 'object' || message === null) {
      throw illegal(`a message must be an object, not ${shown(message)}`)
    }
    checkClientFields(message)
    const misspelt = misspeltField(message)
    if (misspelt !== undefined) this.#report(message, misspelt)
    const { topic, queueId = 0, flag = 0, body } = message
    if (!isWhole(queueId, 0, QUEUE_ID_MAX)) {
      throw illegal(`queueId is ${shown(queueId)}, but must be a whole number from 0 to 2^31-1`)
    }
    if (!isWhole(flag, FLAG_MIN, FLAG_MAX)) {
      throw illegal(`flag is ${shown(flag)}, but must be a whole number of 32 bits`)
    }
    const source = this.#source
    if (topic !== this.#topic || topic === undefined) {
      source.topic = this.#topics.get(topic) ?? this.#addTopic(topic)
      source.topicEnd = source.topic.length
      this.#topic = topic
    }
    source.queueId = queueId
    source.flag = flag | 0
    if (typeof body === 'string' && body.length <= TEXT_LENGTH_MAX) {
      source.body = this.#text
      source.bodyEnd = this.#text.write(checkText(body))
    } else {
      source.body = bytesOf(body)
      source.bodyEnd = source.body.length
    }
    source.propertiesEnd = this.#writeProperties(message)
    return source
  }

  /** Programs' own objects may have such fields, so only an ignored condition is an error. */
  #report(message: LogInput, misspelt: string): void {
    const condition = misspeltCondition(message)
    if (condition !== undefined) throw illegal(`${condition} is no condition: use expectedOffset`)
    if (this.#reported.has(misspelt)) return
    this.#reported.add(misspelt)
    warnOfIgnored(misspelt)
  }

  #addTopic(topic: string): Buffer {
    if (!isTopic(topic, TOPIC_MAX_BYTES_V1) || topic === POSITIONS_TOPIC) {
      const rule = `a text of 1 to ${TOPIC_MAX_BYTES_V1} bytes that can name a folder`
      throw illegal(`topic is ${shown(topic)}, but must be ${rule}, and not ${POSITIONS_TOPIC}`)
    }
    this.#claimTopic(topic)
    const bytes = Buffer.from(topic)
    this.#topics.set(topic, bytes)
    return bytes
  }

  /** @returns their length */
  #writeProperties({ topic, keys, tags, properties, stream }: LogInput): number {
    if (tags !== undefined && typeof tags !== 'string') throw illegal('tags must be one text')
    if (keys !== undefined && !Array.isArray(keys) && typeof keys !== 'string') {
      throw illegal('keys must be a text or a list of texts')
    }
    const hasKeys = keys !== undefined && keys.length > 0
    const writer = this.#properties
    writer.end = 0
    this.#hasKeys = hasKeys
    this.#hasTags = tags !== undefined
    if (properties !== undefined) {
      const map = mapOf(properties)
      this.#replacesStream = stream !== undefined || namesStream(topic, map)
      // Unlike a loop, `forEach` creates no array for each entry.
      map.forEach(this.#addProperty)
    }
    if (hasKeys) writer.addKeys(keyListOf(keys))
    if (tags !== undefined) writer.addTags(tags)
    return writer.end
  }
}

/** A source that stays valid, whatever the encoder and the caller do with their buffers. */
export function copyOf(source: RecordSource): RecordSource {
  const properties = Buffer.from(source.properties.subarray(0, source.propertiesEnd))
  return { ...source, body: Buffer.from(source.body.subarray(0, source.bodyEnd)), properties }
}

function bytesOf(body: LogBody): Buffer {
  // A new buffer would take as long as encoding the record.
  if (body instanceof Buffer) return body
  if (ArrayBuffer.isView(body)) return Buffer.from(body.buffer, body.byteOffset, body.byteLength)
  if (isAnyArrayBuffer(body)) return Buffer.from(body)
  if (typeof body !== 'string') throw illegal(`body is ${shown(body)}, but must be bytes or a text`)
  return Buffer.from(checkText(body))
}

/** UTF-8 cannot express half of a surrogate pair. */
function checkText(text: string): string {
  if (text.isWellFormed()) return text
  throw illegal('the body has half of a surrogate pair')
}

/** Whether a caller's properties would put the record into a stream. */
function namesStream(topic: string, properties: ReadonlyMap<unknown, unknown>): boolean {
  return (
    typeof properties.get(PropertyName.INNER_MULTI_QUEUE_OFFSET) === 'string' &&
    typeof properties.get(PropertyName.INNER_MULTI_DISPATCH) === 'string' &&
    streamOfRecord(topic, properties as ReadonlyMap<string, string>) !== undefined
  )
}

function mapOf(properties: unknown): ReadonlyMap<unknown, unknown> {
  if (properties instanceof Map) return properties
  if (typeof properties === 'object' && properties !== null && Symbol.iterator in properties) {
    const entries = [...(properties as Iterable<[unknown, unknown]>)]
    if (entries.every((entry) => Array.isArray(entry))) return new Map(entries)
  } else if (isRecord(properties)) return new Map(Object.entries(properties))
  throw illegal(`properties is ${shown(properties)}, but must be a Map or an object`)
}

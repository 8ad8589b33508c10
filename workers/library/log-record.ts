import { inspect } from 'node:util'
import { I32_BYTES } from '../../engine/base/units.ts'
import { readInt32 } from '../../engine/format/big-endian.ts'
import { messageCountOf } from '../../engine/format/inner-batch.ts'
import { KEY_SEPARATOR, PropertyName } from '../../engine/format/message-const.ts'
import { NAME_VALUE_SEPARATOR, PROPERTY_SEPARATOR } from '../../engine/format/properties-codec.ts'
import {
  createRecordView,
  type RecordView,
  readRecord,
} from '../../engine/format/record-decoder.ts'
import { FLAG_AT, RECORD_SIZE_AT } from '../../engine/format/record-format.ts'
import {
  decodeMessage,
  type StoredMessage,
  toStoredMessage,
} from '../../engine/format/stored-message.ts'
import { streamOfRecord } from '../../engine/stream/stream-names.ts'

/**
 * A message that `read`, `messages` or `query` returns. Its `keys` and `tags` are getters of its
 * properties, so a spread or `structuredClone` has them only there.
 */
export interface KeyedMessage extends StoredMessage {
  /** Empty without keys. */
  readonly keys: readonly string[]
  /** Undefined without a tag. */
  readonly tags: string | undefined
}

/**
 * A message that a scan returns. A spread or `structuredClone` copies its topic, queue id, offsets
 * in queue and log, store time and, except in a typed entry, body. The other fields are getters
 * that decode on demand, but JSON, `console.log` and `append({ ...record, body })` have them too.
 * Its body belongs to the caller, but shares memory with its page.
 */
export interface LogRecord extends KeyedMessage {
  /** The name of its stream; undefined when it is in none. */
  readonly stream: string | undefined
  /** Position in its stream, counted from 0; undefined when it is in none. */
  readonly streamOffset: number | undefined
}

/** The spread syntax copies this member, so a copy still leads to its record. */
const ORIGIN = Symbol('record')
const STRUCTURE = { checkCrc: false }
const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const VALUE_END = String.fromCharCode(PROPERTY_SEPARATOR)
const scratch = createRecordView()
/** The prototype of a {@link KeyedMessage}. */
const KEYED: object = Object.create(Object.prototype, {
  keys: derivedField('keys', keysIn),
  tags: derivedField('tags', (properties) => properties.get(PropertyName.TAGS)),
  toJSON: {
    configurable: true,
    writable: true,
    value(this: KeyedMessage) {
      return jsonOf(this)
    },
  },
  [inspect.custom]: {
    value(this: KeyedMessage) {
      return shownFieldsOf(this)
    },
  },
})
const BufferView: new (memory: ArrayBufferLike, at: number, lengthBytes: number) => Buffer =
  Reflect.get(Buffer, Symbol.species)
let latest: { bytes: Buffer; memory: ArrayBufferLike; at: number } | undefined

type NamedStream = NonNullable<ReturnType<typeof streamOfRecord>>

export class LazyRecord implements LogRecord {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly storeTimestampMs: number
  readonly [ORIGIN]: LazyRecord = this
  readonly #bytes: Buffer
  readonly #start: number
  readonly #bodyStart: number
  readonly #bodyEnd: number
  /** Set when it was read from a stream, and otherwise with the properties. */
  #stream: string | undefined
  #streamOffset: number | undefined
  #body: Buffer | undefined
  #properties: Map<string, string> | undefined
  #message: StoredMessage | undefined

  /** @param bytes a page that does not change any more */
  constructor(bytes: Buffer, view: RecordView, topic: string) {
    this.topic = topic
    this.queueId = view.queueId
    this.queueOffset = view.queueOffset
    this.physicalOffset = view.physicalOffset
    this.storeTimestampMs = view.storeTimestampMs
    this.#bytes = bytes
    this.#start = view.start
    this.#bodyStart = view.bodyStart
    this.#bodyEnd = view.bodyEnd
  }

  get body(): Buffer {
    this.#body ??= bodyOf(this.#bytes, this.#bodyStart, this.#bodyEnd)
    return this.#body
  }

  get totalBytes(): number {
    return readInt32(this.#bytes, this.#start + RECORD_SIZE_AT)
  }

  get flag(): number {
    return readInt32(this.#bytes, this.#start + FLAG_AT)
  }

  get properties(): Map<string, string> {
    return this.#readProperties()
  }

  get keys(): readonly string[] {
    return keysIn(this.properties)
  }

  get tags(): string | undefined {
    return this.properties.get(PropertyName.TAGS)
  }

  get stream(): string | undefined {
    if (this.#stream === undefined) this.#readProperties()
    return this.#stream
  }

  get streamOffset(): number | undefined {
    return this.stream === undefined ? undefined : this.#streamOffset
  }

  get bornTimestampMs(): number {
    return this.#view().bornTimestampMs
  }

  get sysFlag(): number {
    return this.#view().sysFlag
  }

  get reconsumeTimes(): number {
    return this.#view().reconsumeTimes
  }

  get preparedTransactionOffset(): number {
    return this.#view().preparedTransactionOffset
  }

  get bodyCrc(): number {
    return this.#view().bodyCrc
  }

  get bornHost(): string {
    return this.#decoded().bornHost
  }

  get storeHost(): string {
    return this.#decoded().storeHost
  }

  get messageId(): string {
    return this.#decoded().messageId
  }

  /** Offset of the queue's next record. A broker can store a batch as one record. */
  get nextQueueOffset(): number {
    return this.queueOffset + messageCountOf(this.#bytes, this.#view())
  }

  /** Call this for a record that was read from a stream. */
  placeIn(stream: string, streamOffset: number): this {
    this.#stream = stream
    this.#streamOffset = streamOffset
    return this
  }

  /** All fields, decoded at once. */
  toMessage(): KeyedMessage {
    return messageOf(this.#bytes, this.#view())
  }

  toJSON(): object {
    return jsonOf(this.toMessage())
  }

  [inspect.custom](): object {
    return shownFieldsOf(this.toMessage())
  }

  #readProperties(): Map<string, string> {
    if (this.#properties !== undefined) return this.#properties
    const view = this.#view()
    this.#properties = propertiesOf(this.#bytes, view)
    const port = readInt32(this.#bytes, view.storeHostEnd - I32_BYTES)
    const named = port === 0 ? takeStream(this.topic, this.#properties) : undefined
    this.#stream ??= named?.name
    this.#streamOffset ??= named?.offset
    return this.#properties
  }

  #decoded(): StoredMessage {
    this.#message ??= decodeMessage(this.#bytes, this.#start)
    return this.#message
  }

  /** Valid until the next call for any record. */
  #view(): RecordView {
    readRecord(this.#bytes, this.#start, this.#bytes.length, scratch, STRUCTURE)
    return scratch
  }
}

/** It takes half the time of `subarray`, which asks the page for its memory each time. */
function bodyOf(bytes: Buffer, start: number, end: number): Buffer {
  if (latest?.bytes !== bytes) latest = { bytes, memory: bytes.buffer, at: bytes.byteOffset }
  return new BufferView(latest.memory, latest.at + start, end - start)
}

/** Makes a subclass define its fields on a given object, far faster than `defineProperty`. */
// oxlint-disable-next-line typescript/no-extraneous-class -- only a base class can replace `this`
class Given {
  constructor(given: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the returned object becomes `this`
    return given
  }
}

class OwnBody extends Given {
  readonly body: Buffer

  constructor(record: LogRecord) {
    const { body } = record
    super(record)
    this.body = body
  }
}

/**
 * Lets a spread or `structuredClone` of these records copy their bodies. It is not for the records
 * of typed entries: each clone of an entry would copy the whole page.
 */
export function withOwnBodies(page: LogRecord[]): LogRecord[] {
  for (const record of page) new OwnBody(record)
  return page
}

/** Adds the getters' values to a `{ ...record }`, unless it replaces them. */
export function withRecordFields<Fields>(given: Fields): Fields {
  const record = (given as Partial<LazyRecord> | undefined)?.[ORIGIN]
  if (record === undefined || record === given) return given
  const { body, flag, keys, tags, stream } = record
  // Otherwise the copy could not remove its keys or its tag.
  const properties = new Map(record.properties)
  properties.delete(PropertyName.KEYS)
  properties.delete(PropertyName.TAGS)
  return { body, flag, keys, tags, stream, properties, ...given }
}

/** A program may assign the field, or other properties, before it appends the message again. */
function derivedField(
  name: string,
  derive: (properties: ReadonlyMap<string, string>) => unknown,
): PropertyDescriptor {
  return {
    configurable: true,
    get(this: StoredMessage) {
      return this.properties instanceof Map ? derive(this.properties) : undefined
    },
    set(value: unknown) {
      Object.defineProperty(this, name, { value, enumerable: true, writable: true })
    },
  }
}

function shownFieldsOf(message: KeyedMessage): KeyedMessage {
  return { ...message, keys: message.keys, tags: message.tags }
}

/** JSON has no form for a `Map`, so a program may have replaced it already. */
function jsonOf(message: KeyedMessage): object {
  const fields = shownFieldsOf(message)
  const { properties } = fields
  if (!(properties instanceof Map)) return fields
  return { ...fields, properties: Object.fromEntries(properties) }
}

function keysIn(properties: ReadonlyMap<string, string>): string[] {
  const keys = properties.get(PropertyName.KEYS)?.split(KEY_SEPARATOR) ?? []
  return keys.filter((key) => key !== '')
}

/** Decodes a record whose structure is checked. */
export function messageOf(bytes: Buffer, view: RecordView): KeyedMessage {
  const message = withStream(toStoredMessage(bytes, view, undefined, propertiesOf(bytes, view)))
  // As own fields, keys and tag would override the properties of a copy that is appended.
  return Object.setPrototypeOf(message, KEYED)
}

/** Turns the properties that name a message's stream into its fields. */
export function withStream(message: StoredMessage): StoredMessage {
  const { topic, properties, storeHost } = message
  const named = storeHost.endsWith(':0') ? takeStream(topic, properties) : undefined
  if (named === undefined) return message
  return Object.assign(message, { stream: named.name, streamOffset: named.offset })
}

/**
 * Removes the properties that name a stream, so that no copy of the message carries its offset.
 * Only for the library's records, whose store host has no port: that of a broker may be a copy
 * that a client has sent again.
 */
function takeStream(topic: string, properties: Map<string, string>): NamedStream | undefined {
  const named = streamOfRecord(topic, properties)
  if (named === undefined) return undefined
  properties.delete(PropertyName.INNER_MULTI_DISPATCH)
  properties.delete(PropertyName.INNER_MULTI_QUEUE_OFFSET)
  return named
}

/** Unlike RocketMQ, the library keeps a property with an empty value. */
function propertiesOf(bytes: Buffer, view: RecordView): Map<string, string> {
  const properties = new Map<string, string>()
  const text = bytes.toString('utf8', view.propertiesStart, view.propertiesEnd)
  for (const entry of text.split(VALUE_END)) {
    const at = entry.indexOf(NAME_END)
    if (at > 0) properties.set(entry.slice(0, at), entry.slice(at + 1))
  }
  return properties
}

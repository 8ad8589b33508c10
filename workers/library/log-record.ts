import { inspect } from 'node:util'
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

/**
 * A message that a scan returns. Most fields are getters that decode on demand, so the spread
 * syntax does not copy them. Its body belongs to the caller, but shares memory with its page.
 */
export interface LogRecord extends StoredMessage {
  /** Empty without keys. */
  readonly keys: readonly string[]
  /** Undefined without a tag. */
  readonly tags: string | undefined
}

const STRUCTURE = { checkCrc: false }
const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const VALUE_END = String.fromCharCode(PROPERTY_SEPARATOR)
const scratch = createRecordView()

export class LazyRecord implements LogRecord {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly storeTimestampMs: number
  readonly #bytes: Buffer
  readonly #start: number
  readonly #bodyStart: number
  readonly #bodyEnd: number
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
    this.#body ??= this.#bytes.subarray(this.#bodyStart, this.#bodyEnd)
    return this.#body
  }

  get totalBytes(): number {
    return readInt32(this.#bytes, this.#start + RECORD_SIZE_AT)
  }

  get flag(): number {
    return readInt32(this.#bytes, this.#start + FLAG_AT)
  }

  get properties(): Map<string, string> {
    this.#properties ??= propertiesOf(this.#bytes, this.#view())
    return this.#properties
  }

  get keys(): readonly string[] {
    return keysIn(this.properties)
  }

  get tags(): string | undefined {
    return this.properties.get(PropertyName.TAGS)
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

  /** All fields in a plain object. */
  toMessage(): StoredMessage {
    return messageOf(this.#bytes, this.#view())
  }

  toJSON(): object {
    const { keys, tags } = this
    return { ...this.toMessage(), keys, tags, properties: Object.fromEntries(this.properties) }
  }

  [inspect.custom](): object {
    return { ...this.toMessage(), keys: this.keys, tags: this.tags }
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

export function keysIn(properties: ReadonlyMap<string, string>): string[] {
  const keys = properties.get(PropertyName.KEYS)?.split(KEY_SEPARATOR) ?? []
  return keys.filter((key) => key !== '')
}

/** Decodes a record whose structure is checked. */
export function messageOf(bytes: Buffer, view: RecordView): StoredMessage {
  return toStoredMessage(bytes, view, undefined, propertiesOf(bytes, view))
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

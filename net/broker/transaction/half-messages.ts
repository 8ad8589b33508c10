/**
 * Stores transactional messages in the half topic, where no consumer sees them. Their properties
 * keep the topic and queue that they are for (TransactionalMessageBridge.parseHalfMessageInner).
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  decodeProperties,
  encodeProperties,
  NAME_VALUE_SEPARATOR,
  PROPERTY_SEPARATOR,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES, TOPIC_MAX_BYTES_V2 } from '../../../engine/format/record-format.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import type { Log } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { TRANSACTION_HALF_TOPIC } from '../../protocol/system-topics.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from '../../remoting/decimal.ts'
import { BrokerError } from '../base/broker-error.ts'
import { setQueue } from '../base/message-source.ts'
import type { FastHook, FastPut, PutMessage, PutPlace } from '../base/put-hooks.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import {
  type HalfProperties,
  REAL_QUEUE_ID,
  REAL_TOPIC,
  TRANSACTION_ID,
  UNIQUE_KEY,
} from './half-properties.ts'
import type { HalfTable } from './half-table.ts'
import type { ProducerGroups } from './producer-groups.ts'

const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const TRANSACTION_ID_NAME = Buffer.from(PropertyName.TRANSACTION_ID + NAME_END)
const REAL_TOPIC_NAME = Buffer.from(PropertyName.REAL_TOPIC + NAME_END)
const REAL_QUEUE_NAME = Buffer.from(PropertyName.REAL_QUEUE_ID + NAME_END)
/** Properties that a client must not set itself. A message with one of them takes the slow way. */
const REPLACED = [REAL_TOPIC, REAL_QUEUE_ID, TRANSACTION_ID]
/**
 * The longest properties with the additions, of which the unique key may be as long as all others.
 * They are then refused for their length.
 */
const SCRATCH_BYTES = 2 * PROPERTIES_MAX_BYTES + TOPIC_MAX_BYTES_V2 + DECIMAL_BYTES_MAX + 256

const TOPIC_BYTES = Buffer.from(TRANSACTION_HALF_TOPIC)
const NO_GROUP = 'a transactional message needs the producer group in its property PGROUP'

export interface HalfMessagesParts {
  readonly config: Pick<BrokerConfig, 'rejectTransactionMessage' | 'transactionTimeoutMs'>
  readonly table: HalfTable
  readonly groups: ProducerGroups
  readonly properties: HalfProperties
  readonly log: Log
  /** The half topic's queue. */
  readonly place: Omit<PutPlace, 'onAppended'>
}

/** One instance serves all messages, because its buffers are reused. */
export class HalfMessages implements FastHook {
  readonly #parts: HalfMessagesParts
  readonly #place: PutPlace
  readonly #scratch = Buffer.alloc(SCRATCH_BYTES)
  /** Of the last message. */
  #group = 0
  #patienceMs = 0

  constructor(parts: HalfMessagesParts) {
    this.#parts = parts
    this.#place = { ...parts.place, onAppended: () => this.#noteAppended() }
  }

  /**
   * Takes the first halves of transactions.
   * @throws {BrokerError} MESSAGE_ILLEGAL for one without a producer group
   */
  redirect({ source, isHalf }: PutMessage): PutPlace | undefined {
    if (!isHalf) return undefined
    const { properties } = this.#parts
    properties.scan(source.properties, source.propertiesStart, source.propertiesEnd)
    this.#group = properties.group
    this.#patienceMs = properties.patienceMs
    if (this.#group === 0) throw new BrokerError(ResponseCode.MESSAGE_ILLEGAL, NO_GROUP)
    const isPlain = REPLACED.every((index) => !properties.finder.has(index))
    const end = isPlain ? this.#append(source) : this.#rewrite(source)
    source.properties = this.#scratch
    source.propertiesStart = 0
    source.propertiesEnd = end
    setQueue(source, TOPIC_BYTES, 0)
    return this.#place
  }

  fastPlace(): PutPlace | undefined {
    return this.#parts.config.rejectTransactionMessage ? undefined : this.#place
  }

  onFastPut(put: FastPut): void {
    const { config, groups, table } = this.#parts
    table.open(put.queueOffset, {
      physicalOffset: put.physicalOffset,
      storedMs: put.storedMs,
      dueMs: performance.now() + (put.timeMs >= 0 ? put.timeMs : config.transactionTimeoutMs),
      group: groups.numberOf(put.bytes, put.nameStart, put.nameEnd),
    })
  }

  #noteAppended(): void {
    const { log, table } = this.#parts
    const storedMs = log.nextTimestampMs
    table.open(log.lastQueueOffset, {
      physicalOffset: log.lastPhysicalOffset,
      storedMs,
      dueMs: performance.now() + this.#patienceMs,
      group: this.#group,
    })
  }

  /**
   * Copies the properties, and appends the transaction's id, the topic and the queue. Topic and
   * queue are last, so that the final message can leave them out without a copy.
   */
  #append(source: RecordSource): number {
    const { properties, propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const { finder } = this.#parts.properties
    const scratch = this.#scratch
    let end = copyBytes(properties, propertiesStart, propertiesEnd, scratch, 0)
    if (end > 0 && scratch[end - 1] !== PROPERTY_SEPARATOR) end = endEntry(scratch, end)
    if (finder.has(UNIQUE_KEY)) {
      end = copyBytes(TRANSACTION_ID_NAME, 0, TRANSACTION_ID_NAME.length, scratch, end)
      end = copyBytes(
        properties,
        finder.startOf(UNIQUE_KEY),
        finder.endOf(UNIQUE_KEY),
        scratch,
        end,
      )
      end = endEntry(scratch, end)
    }
    end = copyBytes(REAL_TOPIC_NAME, 0, REAL_TOPIC_NAME.length, scratch, end)
    end = copyBytes(topic, topicStart, topicEnd, scratch, end)
    end = endEntry(scratch, end)
    end = copyBytes(REAL_QUEUE_NAME, 0, REAL_QUEUE_NAME.length, scratch, end)
    return endEntry(scratch, writeDecimal(scratch, end, source.queueId))
  }

  /** Like {@link #append}, for messages with properties that must be replaced. */
  #rewrite(source: RecordSource): number {
    const { propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const properties = decodeProperties(source.properties, propertiesStart, propertiesEnd)
    for (const name of [PropertyName.REAL_TOPIC, PropertyName.REAL_QUEUE_ID]) {
      properties.delete(name)
    }
    const uniqueKey = properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX)
    if (uniqueKey !== undefined) properties.set(PropertyName.TRANSACTION_ID, uniqueKey)
    properties.set(PropertyName.REAL_TOPIC, topic.toString('utf8', topicStart, topicEnd))
    properties.set(PropertyName.REAL_QUEUE_ID, String(source.queueId))
    return encodeProperties(properties).copy(this.#scratch)
  }
}

function endEntry(bytes: Buffer, end: number): number {
  bytes[end] = PROPERTY_SEPARATOR
  return end + 1
}

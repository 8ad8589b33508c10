/**
 * Rebuilds the original message from a record of the schedule topic or the timer topic
 * (ScheduleMessageService.messageTimeUp, TimerMessageStore.convertMessage). Topic and queue are the
 * original ones, the store time is new, and everything else is as it was sent. As in Java, the
 * properties DELAY, REAL_TOPIC and REAL_QID stay, because applications read them.
 */
import { BytesMap } from '../../../engine/base/bytes-map.ts'
import { equalBytes } from '../../../engine/base/equal-bytes.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  NAME_VALUE_SEPARATOR,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../../../engine/format/properties-codec.ts'
import type { RecordView } from '../../../engine/format/record-decoder.ts'
import { createRecordSource, type RecordSource } from '../../../engine/format/record-encoder.ts'
import { HOST_V4_BYTES, HOST_V6_BYTES } from '../../../engine/format/record-format.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import type { QueueTail } from '../../../workers/store/store.ts'
import { TRANSACTION_HALF_TOPIC } from '../../protocol/system-topics.ts'
import { readDecimalInt32 } from '../../remoting/decimal.ts'
import { setRecord } from './message-source.ts'
import type { PutCounter } from './put-hooks.ts'

const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const SEPARATOR = String.fromCharCode(PROPERTY_SEPARATOR)
const REAL_TOPIC = 0
const REAL_QUEUE_ID = 1
/** The bytes in front of the two values. */
const TOPIC_NAME = Buffer.from(PropertyName.REAL_TOPIC + NAME_END)
const QUEUE_NAME = Buffer.from(SEPARATOR + PropertyName.REAL_QUEUE_ID + NAME_END)

/** The queue that a message was sent to. */
export interface DeliveryTarget {
  readonly topic: string
  readonly tail: QueueTail
  readonly stats: PutCounter
  /** Messages stored before this physical offset were for an earlier topic of that name. */
  readonly deletedOffset: number
}

export interface OriginalMessageParts {
  readonly tail: (topic: string, queueId: number) => QueueTail
  readonly stats: (topic: string) => PutCounter
  /** See {@link DeliveryTarget.deletedOffset}. @default no topic was deleted */
  readonly deletedOffset?: (topic: string) => number
}

/** What an {@link OriginalMessage} needs of a broker. */
export interface DeliveryContext {
  readonly store: { tail(topic: string, queueId: number): QueueTail }
  readonly stats: { sendStats(topic: string): PutCounter }
  readonly deletions: { offsetOf(topic: string): number }
  readonly topics: { queueIdFor(topic: string, queueId: number): number }
}

export function originalMessageOf(context: DeliveryContext): OriginalMessage {
  const { deletions, stats, store, topics } = context
  return new OriginalMessage({
    // The topic may have lost the queue while the message waited.
    tail: (topic, queueId) => store.tail(topic, topics.queueIdFor(topic, queueId)),
    stats: (topic) => stats.sendStats(topic),
    deletedOffset: (topic) => deletions.offsetOf(topic),
  })
}

/** One instance serves all records, because its buffers are reused. */
export class OriginalMessage {
  /** The message of the last {@link take}. Its bytes are in the record. */
  readonly source: RecordSource = createRecordSource()
  readonly #parts: OriginalMessageParts
  readonly #finder = new PropertyFinder([PropertyName.REAL_TOPIC, PropertyName.REAL_QUEUE_ID])
  readonly #targets = new BytesMap<DeliveryTarget>()
  readonly #bornHosts = new HostCopies()
  readonly #storeHosts = new HostCopies()
  /** The position of the topic's name. */
  #topicStart = 0
  #topicEnd = 0
  #entriesStart = 0

  constructor(parts: OriginalMessageParts) {
    this.#parts = parts
  }

  /**
   * Where the properties REAL_TOPIC and REAL_QID begin in the last record, when they are its last
   * ones; otherwise -1.
   */
  get entriesStart(): number {
    return this.#entriesStart
  }

  /**
   * Fills {@link source} from a whole record in `bytes`.
   * @returns undefined for a record without a valid queue to go to
   */
  take(bytes: Buffer, view: RecordView): DeliveryTarget | undefined {
    const target = this.#target(bytes, view)
    if (target === undefined) return undefined
    const { source } = this
    setRecord(source, bytes, view)
    source.topic = bytes
    source.topicStart = this.#topicStart
    source.topicEnd = this.#topicEnd
    source.queueId = target.tail.queueId
    source.bornHost = this.#bornHosts.copy(bytes, view.bornHostStart, view.bornHostEnd)
    source.storeHost = this.#storeHosts.copy(bytes, view.storeHostStart, view.storeHostEnd)
    return target
  }

  /** Whether a record was for a topic that has been deleted since. It is then dropped. */
  isOrphaned(bytes: Buffer, view: RecordView): boolean {
    return view.physicalOffset < (this.#target(bytes, view)?.deletedOffset ?? 0)
  }

  /** Forgets what is cached of a topic. */
  forget(topic: string): void {
    this.#targets.removeWhere((target) => target.topic === topic)
  }

  #target(bytes: Buffer, view: RecordView): DeliveryTarget | undefined {
    const { propertiesStart, propertiesEnd } = view
    const queueId =
      this.#findLast(bytes, propertiesStart, propertiesEnd) ??
      this.#findAnywhere(bytes, propertiesStart, propertiesEnd)
    if (!(queueId >= 0)) return undefined
    const start = this.#topicStart
    const end = this.#topicEnd
    const known = this.#targets.get(bytes, start, end, queueId)
    if (known !== undefined) return known
    const topic = bytes.toString('utf8', start, end)
    if (topic === TRANSACTION_HALF_TOPIC) return undefined
    const target = {
      topic,
      tail: this.#parts.tail(topic, queueId),
      stats: this.#parts.stats(topic),
      deletedOffset: this.#parts.deletedOffset?.(topic) ?? 0,
    }
    this.#targets.set(bytes, start, end, queueId, target)
    return target
  }

  /** Finds topic and queue at the end of the properties, where this broker writes them. */
  #findLast(bytes: Buffer, start: number, end: number): number | undefined {
    const queueEnd = bytes[end - 1] === PROPERTY_SEPARATOR ? end - 1 : end
    const queueStart = startOfValue(bytes, start, queueEnd)
    const topicEnd = queueStart - QUEUE_NAME.length
    if (!equalBytes(bytes, Math.max(start, topicEnd), queueStart, QUEUE_NAME)) return undefined
    const topicStart = startOfValue(bytes, start, topicEnd)
    const entriesStart = topicStart - TOPIC_NAME.length
    if (!equalBytes(bytes, Math.max(start, entriesStart), topicStart, TOPIC_NAME)) return undefined
    if (entriesStart > start && bytes[entriesStart - 1] !== PROPERTY_SEPARATOR) return undefined
    this.#topicStart = topicStart
    this.#topicEnd = topicEnd
    this.#entriesStart = entriesStart
    return readDecimalInt32(bytes, queueStart, queueEnd)
  }

  /** Like {@link #findLast}, for records of RocketMQ. NaN without a topic or a queue. */
  #findAnywhere(bytes: Buffer, start: number, end: number): number {
    const finder = this.#finder
    finder.scan(bytes, start, end)
    this.#topicStart = finder.startOf(REAL_TOPIC)
    this.#topicEnd = finder.endOf(REAL_TOPIC)
    this.#entriesStart = -1
    if (!finder.has(REAL_TOPIC) || !finder.has(REAL_QUEUE_ID)) return Number.NaN
    return readDecimalInt32(bytes, finder.startOf(REAL_QUEUE_ID), finder.endOf(REAL_QUEUE_ID))
  }
}

/** The position behind the last separator in `start..end`. */
function startOfValue(bytes: Buffer, start: number, end: number): number {
  let at = end
  while (at > start && bytes[at - 1]! > PROPERTY_SEPARATOR) at -= 1
  return at
}

/** Copies a host of either length into memory that is reused for the next. */
class HostCopies {
  readonly #v4 = Buffer.alloc(HOST_V4_BYTES)
  readonly #v6 = Buffer.alloc(HOST_V6_BYTES)

  copy(bytes: Buffer, start: number, end: number): Buffer {
    const host = end - start === HOST_V6_BYTES ? this.#v6 : this.#v4
    copyBytes(bytes, start, end, host, 0)
    return host
  }
}

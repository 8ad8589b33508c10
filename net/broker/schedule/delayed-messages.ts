/**
 * Stores messages with a delay level in the queue of that level in the schedule topic. Their
 * properties keep the topic and queue that they are for (HookUtils.transformDelayLevelMessage).
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  decodeProperties,
  encodeProperties,
  NAME_VALUE_SEPARATOR,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES, TOPIC_MAX_BYTES_V2 } from '../../../engine/format/record-format.ts'
import { SCHEDULE_TOPIC } from '../../protocol/system-topics.ts'
import { DECIMAL_BYTES_MAX, writeDecimal } from '../../remoting/decimal.ts'
import type { FastHook, FastPut, PutMessage, PutPlace } from '../base/put-hooks.ts'

/** Properties that are replaced or removed. A message with one of them takes the slow way. */
const REAL_NAMES = [PropertyName.REAL_TOPIC, PropertyName.REAL_QUEUE_ID] as const
/**
 * A delay level wins over a delivery time, so Java removes these (HookUtils.checkIfTimerMessage).
 */
const TIMER_NAMES = [
  PropertyName.TIMER_DELIVER_MS,
  PropertyName.TIMER_DELAY_SEC,
  PropertyName.TIMER_DELAY_MS,
] as const
const REPLACED_NAMES = [...REAL_NAMES, ...TIMER_NAMES]

const SEPARATOR = String.fromCharCode(PROPERTY_SEPARATOR)
const NAME_END = String.fromCharCode(NAME_VALUE_SEPARATOR)
const REAL_TOPIC_ENTRY = Buffer.from(`${PropertyName.REAL_TOPIC}${NAME_END}`)
const REAL_QUEUE_ENTRY = Buffer.from(`${SEPARATOR}${PropertyName.REAL_QUEUE_ID}${NAME_END}`)
/** The longest properties with the additions. They are then refused for their length. */
const SCRATCH_BYTES =
  PROPERTIES_MAX_BYTES +
  REAL_TOPIC_ENTRY.length +
  REAL_QUEUE_ENTRY.length +
  TOPIC_MAX_BYTES_V2 +
  DECIMAL_BYTES_MAX +
  SEPARATOR.length * 2

const TOPIC_BYTES = Buffer.from(SCHEDULE_TOPIC)

export interface DelayedMessagesParts {
  /** The longest level (`messageDelayLevel`). */
  readonly levelMax: number
  /** A queue of the schedule topic. */
  readonly place: (queueId: number) => PutPlace
  /** Called for every delayed message that is stored. */
  readonly onDelayed: (level: number) => void
}

/** One instance serves all messages, because its buffers are reused. */
export class DelayedMessages implements FastHook {
  readonly #parts: DelayedMessagesParts
  /** By queue id. */
  readonly #places: (PutPlace | undefined)[] = []
  readonly #finder = new PropertyFinder(REPLACED_NAMES)
  readonly #scratch = Buffer.alloc(SCRATCH_BYTES)

  constructor(parts: DelayedMessagesParts) {
    this.#parts = parts
  }

  /** Takes messages with a delay level. A level above the longest one counts as the longest. */
  redirect({ source, delayLevel }: PutMessage): PutPlace | undefined {
    if (delayLevel <= 0) return undefined
    const level = Math.min(delayLevel, this.#parts.levelMax)
    this.#finder.scan(source.properties, source.propertiesStart, source.propertiesEnd)
    const isPlain = level === delayLevel && REPLACED_NAMES.every((_, at) => !this.#finder.has(at))
    const end = isPlain ? this.#append(source) : this.#rewrite(source, level)
    source.properties = this.#scratch
    source.propertiesStart = 0
    source.propertiesEnd = end
    source.topic = TOPIC_BYTES
    source.topicStart = 0
    source.topicEnd = TOPIC_BYTES.length
    source.queueId = queueIdOf(level)
    this.#parts.onDelayed(level)
    return this.#place(source.queueId)
  }

  fastPlace(queueId: number): PutPlace | undefined {
    return queueId < this.#parts.levelMax ? this.#place(queueId) : undefined
  }

  onFastPut({ queueId }: FastPut): void {
    this.#parts.onDelayed(queueId + 1)
  }

  /** Copies the properties, and appends the topic and queue. */
  #append(source: RecordSource): number {
    const { properties, propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const scratch = this.#scratch
    let end = properties.copy(scratch, 0, propertiesStart, propertiesEnd)
    if (end > 0 && scratch[end - 1] !== PROPERTY_SEPARATOR) {
      scratch[end] = PROPERTY_SEPARATOR
      end += 1
    }
    end += REAL_TOPIC_ENTRY.copy(scratch, end)
    end += topic.copy(scratch, end, topicStart, topicEnd)
    end += REAL_QUEUE_ENTRY.copy(scratch, end)
    end = writeDecimal(scratch, end, source.queueId)
    scratch[end] = PROPERTY_SEPARATOR
    return end + 1
  }

  /** Like {@link #append}, for messages with properties that must be replaced or removed. */
  #rewrite(source: RecordSource, level: number): number {
    const { propertiesStart, propertiesEnd, topic, topicStart, topicEnd } = source
    const properties = decodeProperties(source.properties, propertiesStart, propertiesEnd)
    for (const name of TIMER_NAMES) properties.delete(name)
    properties.set(PropertyName.DELAY_TIME_LEVEL, String(level))
    properties.set(PropertyName.REAL_TOPIC, topic.toString('utf8', topicStart, topicEnd))
    properties.set(PropertyName.REAL_QUEUE_ID, String(source.queueId))
    const bytes = encodeProperties(properties)
    bytes.copy(this.#scratch)
    return bytes.length
  }

  #place(queueId: number): PutPlace {
    let place = this.#places[queueId]
    if (place === undefined) {
      place = this.#parts.place(queueId)
      this.#places[queueId] = place
    }
    return place
  }
}

/** The schedule topic's queue of a level (ScheduleMessageService.delayLevel2QueueId). */
export function queueIdOf(level: number): number {
  return level - 1
}

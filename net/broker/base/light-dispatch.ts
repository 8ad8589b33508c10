/**
 * The properties by which a message enters light queues (LmqDispatch):
 *
 *     as sent                   accepted                      appended to its own topic
 *     __LITE_TOPIC=ann     ─▶   INNER_MULTI_DISPATCH     ─▶   INNER_MULTI_QUEUE_OFFSET=7
 *                               =%LMQ%$Chats$ann
 *
 * So a delayed or transactional message gets its offsets when it is due or committed. The store's
 * streams read both properties from the staged record, as those of a slave do.
 */
import {
  feedsLightQueues,
  hasHalfMessages,
  isLightName,
  lightNameOf,
} from '../../../engine/format/light-names.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import {
  decodeProperties,
  encodeProperties,
  NAME_VALUE_CHARACTER,
  PROPERTY_CHARACTER,
  PROPERTY_SEPARATOR,
  PropertyFinder,
} from '../../../engine/format/properties-codec.ts'
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import { copyBytes } from '../../../engine/simd/copy-bytes.ts'
import { OFFSET_DIGITS_MAX } from '../../../engine/stream/stream-names.ts'
import {
  AppendOutcome,
  type LightQueues,
  type Log,
  type QueueTail,
} from '../../../workers/store/store.ts'
import { UTF8_BYTES_MAX } from '../../remoting/header-binary.ts'
import { setProperties } from './message-source.ts'

const { INNER_MULTI_DISPATCH, INNER_MULTI_QUEUE_OFFSET, LITE_TOPIC } = PropertyName
export const LIGHT_PROPERTIES = [INNER_MULTI_DISPATCH, INNER_MULTI_QUEUE_OFFSET, LITE_TOPIC]
const [NAMES, OFFSETS, LITE] = [0, 1, 2]
const NO_NAMES: readonly string[] = []

const finder = new PropertyFinder(LIGHT_PROPERTIES)
/** The properties of the last message that got another one. */
let extended = Buffer.alloc(0)

export interface Appender {
  readonly log: Log
  readonly light?: LightQueues | undefined
  append(source: RecordSource, tail: QueueTail): AppendOutcome
}

/**
 * Gives a client's message its accepted form. Its properties are valid until the next message.
 * @returns the light queues that it will enter. Nothing is checked yet.
 */
export function nameLightQueues(source: RecordSource, topic: string): readonly string[] {
  finder.scan(source.properties, source.propertiesStart, source.propertiesEnd)
  const sent = textOf(source, NAMES)
  const liteTopic = textOf(source, LITE)
  if ((liteTopic ?? sent) === undefined || !feedsLightQueues(topic)) return NO_NAMES
  const names =
    liteTopic === undefined
      ? [...new Set(sent!.split(','))].filter((name) => name !== '')
      : [lightNameOf(topic, liteTopic)]
  const accepted = names.join()
  if (accepted === sent) return names
  if (sent !== undefined) removeProperties(source, [INNER_MULTI_DISPATCH])
  addProperty(source, INNER_MULTI_DISPATCH, accepted)
  return names
}

/** The most that {@link appendDispatched} adds to a message with so many names. */
export function offsetsBytesMax(nameCount: number): number {
  return nameCount && INNER_MULTI_QUEUE_OFFSET.length + 2 + nameCount * (OFFSET_DIGITS_MAX + 1)
}

/** Appends an accepted message with the next offset of each of its light queues. */
export function appendDispatched(
  store: Appender,
  source: RecordSource,
  tail: QueueTail,
): AppendOutcome {
  const { light } = store
  if (light === undefined) return store.append(source, tail)
  const { properties, propertiesStart, propertiesEnd } = source
  finder.scan(properties, propertiesStart, propertiesEnd)
  if (!finder.has(NAMES) || !isDispatched(tail.topic)) return store.append(source, tail)
  if (!light.isReady) return AppendOutcome.NOT_READY
  const names = textOf(source, NAMES)!.split(',')
  const offsets = names.map((name) => (isLightName(name) ? light.maxOffset(name) : ''))
  if (finder.has(OFFSETS)) removeProperties(source, [INNER_MULTI_QUEUE_OFFSET])
  addProperty(source, INNER_MULTI_QUEUE_OFFSET, offsets.join())
  const outcome = store.append(source, tail)
  source.properties = properties
  source.propertiesStart = propertiesStart
  source.propertiesEnd = propertiesEnd
  return outcome
}

/**
 * How the properties begin that {@link nameLightQueues} and {@link appendDispatched} add to a
 * message of a lite topic. Its name follows, and then `writePropertiesTail`. Unlike the library's
 * `propertiesHead`, it does not escape a `%` in the topic.
 */
export function dispatchHeadOf(parent: string): Buffer {
  return Buffer.from(INNER_MULTI_DISPATCH + NAME_VALUE_CHARACTER + lightNameOf(parent, ''))
}

export function isDispatched(topic: string): boolean {
  return feedsLightQueues(topic) && !hasHalfMessages(topic)
}

function textOf({ properties }: RecordSource, index: number): string | undefined {
  if (!finder.has(index)) return undefined
  return properties.toString('utf8', finder.startOf(index), finder.endOf(index))
}

/**
 * Every broker removes the offsets that a client's message has from an earlier send. They would
 * count in a later rebuild of the streams. `SendProperties` does this for single messages.
 */
export function dropLightOffsets(source: RecordSource): void {
  finder.scan(source.properties, source.propertiesStart, source.propertiesEnd)
  if (finder.has(OFFSETS)) removeProperties(source, [INNER_MULTI_QUEUE_OFFSET])
}

export function removeProperties(source: RecordSource, names: readonly string[]): void {
  const kept = decodeProperties(source.properties, source.propertiesStart, source.propertiesEnd)
  for (const name of names) kept.delete(name)
  setProperties(source, encodeProperties(kept))
}

function addProperty(source: RecordSource, name: string, value: string): void {
  const { properties, propertiesStart, propertiesEnd } = source
  const entry = name + NAME_VALUE_CHARACTER + value + PROPERTY_CHARACTER
  let end = propertiesEnd - propertiesStart
  const bytesMax = end + 1 + entry.length * UTF8_BYTES_MAX
  if (extended.length < bytesMax) extended = Buffer.allocUnsafeSlow(2 * bytesMax)
  if (properties !== extended) copyBytes(properties, propertiesStart, propertiesEnd, extended, 0)
  if (end > 0 && extended[end - 1] !== PROPERTY_SEPARATOR) extended[end++] = PROPERTY_SEPARATOR
  source.properties = extended
  source.propertiesStart = 0
  source.propertiesEnd = end + extended.write(entry, end)
}

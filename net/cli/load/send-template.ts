/**
 * The request of one send, byte for byte as the Java client 5.5.0 writes it (with the JSON header
 * of SEND_MESSAGE_V2, 310, or SEND_BATCH_MESSAGE, 320). These values change with each send:
 *
 *   …,"b":"Orders-07",…,"g":"1795233623639",…,"i":"KEYS\u0001SO261104123456789\u0002UNIQ_KEY\u0001…
 *                 ~~         ~~~~~~~~~~~~~                            ~~~~~~~~~
 */
import { I64_BYTES } from '../../../engine/base/units.ts'
import {
  createBatchMessageView,
  encodeBatch,
  readBatchMessage,
} from '../../../engine/format/batch-format.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { propertiesToString } from '../../../engine/format/properties-codec.ts'
import { TRANSACTION_PREPARED_TYPE } from '../../../engine/format/sys-flag.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { SendMessageRequestHeaderV2, toShortNames } from '../../protocol/send-message.ts'
import { DIGIT_MARK, FrameTemplate, findMarks, type Place } from './frame-template.ts'
import { inJavaMapOrder } from './java-map-order.ts'
import type { LoadSigner } from './load-signer.ts'
import { keysText, SERIAL_DIGITS } from './mix/key-serials.ts'
import type { MixMessage } from './mix/message-mix.ts'
import type { RoutedRequest } from './mix/message-source.ts'
import { UNIQUE_KEY_CHANGING_BYTES } from './unique-keys.ts'

/** What all sends of a load to one broker have in common. */
export interface SendShape {
  readonly brokerName: string
  /** The part of UNIQ_KEY that never changes. */
  readonly uniqueKeyPrefix: string
  /** Number of digits at the end of the topic's name that change with each send. */
  readonly topicDigitCount: number
  /** Whether each message waits for the commit of its transaction. */
  readonly isTransactional?: boolean | undefined
  /** Whether the broker chooses the queue. */
  readonly isAnyQueue?: boolean | undefined
  /** Time until each message is to be delivered. */
  readonly delayMs?: number | undefined
  /** Gives the delivery time of each message instead, in ms since 1970. */
  readonly nextDueMs?: (() => number) | undefined
  /** Whether each body begins with the time when its send was due. */
  readonly isBodyStamped?: boolean | undefined
  /** Signs each frame. @default they are not signed */
  readonly signer?: LoadSigner | undefined
}

/** The values that change. All but the last have a mark. */
export const Stamp = { TOPIC: 0, BORN: 1, UNIQUE_KEY: 2, SERIAL: 3, DUE: 4, BODY: 5 } as const

export const TIMESTAMP_DIGITS = 13
const ANY_QUEUE = -1
/** No name or value of a load has such runs of characters. */
const BORN_MARK = '~'.repeat(TIMESTAMP_DIGITS)
const UNIQUE_KEY_MARK = '!'.repeat(UNIQUE_KEY_CHANGING_BYTES)
const SERIAL_MARK = '^'
const DUE_MARK = '`'.repeat(TIMESTAMP_DIGITS)

export function createSendTemplate(request: RoutedRequest, shape: SendShape): FrameTemplate {
  const { topic, queueId, producerGroup, messages } = request
  const isBatch = messages.length > 1
  const encoded = messages.map((message) => {
    return { body: message.body, properties: propertiesOf(message, producerGroup, shape) }
  })
  const body = isBatch ? encodeBatch(encoded) : encoded[0]!.body
  const properties = isBatch
    ? withUniqueKey(new Map([[PropertyName.WAIT_STORE_MSG_OK, 'true']]), shape)
    : encoded[0]!.properties
  const topicMark = DIGIT_MARK.repeat(shape.topicDigitCount)
  const header = toShortNames({
    producerGroup,
    topic: topic.slice(0, topic.length - topicMark.length) + topicMark,
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 4,
    queueId: shape.isAnyQueue === true ? ANY_QUEUE : queueId,
    sysFlag: shape.isTransactional === true ? TRANSACTION_PREPARED_TYPE : 0,
    bornTimestamp: 0,
    flag: 0,
    properties: propertiesToString(properties),
    reconsumeTimes: 0,
    unitMode: false,
    batch: isBatch,
    maxReconsumeTimes: undefined,
    bname: shape.brokerName,
  })
  const code = isBatch ? RequestCode.SEND_BATCH_MESSAGE : RequestCode.SEND_MESSAGE_V2
  const fields = encodeHeaderFields(SendMessageRequestHeaderV2, header).set('g', BORN_MARK)
  const marks = [topicMark, BORN_MARK, UNIQUE_KEY_MARK, SERIAL_MARK.repeat(SERIAL_DIGITS), DUE_MARK]
  const bodyPlaces = isBatch ? batchPlaces(body, marks, shape) : timePlaces(0, shape)
  return new FrameTemplate({ code, fields, marks, body, bodyPlaces }, shape.signer)
}

/** The properties are put into the map in the order in which application and client set them. */
function propertiesOf(
  message: MixMessage,
  producerGroup: string,
  shape: SendShape,
): Map<string, string> {
  const { tag, keyPrefixes } = message
  const properties = new Map<string, string>()
  if (tag !== undefined) properties.set(PropertyName.TAGS, tag)
  if (keyPrefixes.length > 0) properties.set(PropertyName.KEYS, keysText(keyPrefixes, SERIAL_MARK))
  properties.set(PropertyName.WAIT_STORE_MSG_OK, 'true')
  for (const [name, value] of message.properties) properties.set(name, value)
  if (shape.nextDueMs !== undefined) properties.set(PropertyName.TIMER_DELIVER_MS, DUE_MARK)
  else if (shape.delayMs !== undefined) {
    properties.set(PropertyName.TIMER_DELAY_MS, String(shape.delayMs))
  }
  if (shape.isTransactional === true) {
    properties.set(PropertyName.TRANSACTION_PREPARED, 'true')
    properties.set(PropertyName.PRODUCER_GROUP, producerGroup)
  }
  return withUniqueKey(properties, shape)
}

function withUniqueKey(properties: Map<string, string>, shape: SendShape): Map<string, string> {
  const key = shape.uniqueKeyPrefix + UNIQUE_KEY_MARK
  return inJavaMapOrder(properties.set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, key))
}

function batchPlaces(batch: Buffer, marks: readonly string[], shape: SendShape): Place[] {
  const places: Place[] = []
  const view = createBatchMessageView()
  for (let at = 0; readBatchMessage(batch, at, batch.length, view); at += view.totalBytes) {
    const inProperties = findMarks(marks, batch, view.propertiesStart, view.propertiesEnd)
    places.push(...timePlaces(view.bodyStart, shape), ...inProperties)
  }
  return places
}

function timePlaces(at: number, { isBodyStamped }: SendShape): Place[] {
  return isBodyStamped === true ? [{ stamp: Stamp.BODY, at, bytes: I64_BYTES }] : []
}

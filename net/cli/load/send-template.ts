/**
 * The request of one send, byte for byte as the Java client 5.5.0 writes it (with the JSON header
 * of SEND_MESSAGE_V2, 310, or SEND_BATCH_MESSAGE, 320). A few values change with each send:
 *
 *   …,"b":"Orders-07",…,"g":"1795233623639",…,"i":"KEYS\u0001SO261104123456789\u0002UNIQ_KEY\u0001…
 *                 ~~         ~~~~~~~~~~~~~                            ~~~~~~~~~
 *   …0A3B5C7D0001\u0002…"opaque":1000005,"serializeTypeCurrentRPC":"JSON","version":513}<body>
 *    ~~~~~~~~~~~~                ~~~~~~~
 *
 * Each has a fixed width. So a frame is built once, with marks in their places, and a send copies
 * it and stamps these bytes.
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
import { encodeFrame } from '../../remoting/command-codec.ts'
import { FRAME_PREFIX_BYTES } from '../../remoting/frame-format.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { inJavaFieldOrder, inJavaMapOrder } from './java-map-order.ts'
import { type LoadSigner, SIGNATURE_MARK, SIGNED_VALUES_AT } from './load-signer.ts'
import { keysText, SERIAL_DIGITS } from './mix/key-serials.ts'
import type { MixMessage } from './mix/message-mix.ts'
import type { RoutedRequest } from './mix/message-source.ts'
import { OPAQUE_DIGITS, OPAQUE_FIRST } from './opaque-slots.ts'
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
  /** Time until each message is to be delivered. */
  readonly delayMs?: number | undefined
  /** Whether each message has a delivery time of its own. */
  readonly isTimed?: boolean | undefined
  /** Whether each body begins with the time when its send was due. */
  readonly isBodyStamped?: boolean | undefined
  /** Signs each frame. @default they are not signed */
  readonly signer?: LoadSigner | undefined
}

/** The values that change with each send, besides the opaque and the signature. */
export const Stamp = { TOPIC: 0, BORN: 1, UNIQUE_KEY: 2, SERIAL: 3, DUE: 4, BODY: 5 } as const
export type Stamp = (typeof Stamp)[keyof typeof Stamp]

/** The place of such a value. */
export interface StampPlace {
  readonly stamp: Stamp
  readonly at: number
  readonly bytes: number
  /** Its position in {@link SendTemplate.signedText}. */
  readonly signedAt: number
}

/** One frame, with the places of the values that change. */
export interface SendTemplate {
  readonly frame: Buffer
  readonly opaqueAt: number
  readonly places: readonly StampPlace[]
  /** The input of the signer; undefined for a load that is not signed. */
  readonly signedText: Buffer | undefined
  readonly signatureAt: number
  readonly topicIndex: number
  readonly producerGroup: string
  /** Size of the bodies of its messages. */
  readonly bodyBytes: number
}

export const TIMESTAMP_DIGITS = 13
/** No name or value of a load has such runs of characters. */
const TOPIC_MARK = '\u007F'
const SERIAL_MARK = '^'
const BORN_MARK = '~'.repeat(TIMESTAMP_DIGITS)
const DUE_MARK = '`'.repeat(TIMESTAMP_DIGITS)
const UNIQUE_KEY_MARK = '!'.repeat(UNIQUE_KEY_CHANGING_BYTES)
const MARKS: readonly (readonly [Stamp, string])[] = [
  [Stamp.BORN, BORN_MARK],
  [Stamp.UNIQUE_KEY, UNIQUE_KEY_MARK],
  [Stamp.SERIAL, SERIAL_MARK.repeat(SERIAL_DIGITS)],
  [Stamp.DUE, DUE_MARK],
]

type Mark = Omit<StampPlace, 'signedAt'>

/** Builds the frame of a request. */
export function createSendTemplate(request: RoutedRequest, shape: SendShape): SendTemplate {
  const { topicIndex, producerGroup, messages } = request
  const isBatch = messages.length > 1
  const encoded = messages.map((message) => {
    return { body: message.body, properties: propertiesOf(message, producerGroup, shape) }
  })
  const body = isBatch ? encodeBatch(encoded) : encoded[0]!.body
  const properties = isBatch ? batchProperties(shape) : encoded[0]!.properties
  const extFields = headerFields(request, properties, shape)
  const code = isBatch ? RequestCode.SEND_BATCH_MESSAGE : RequestCode.SEND_MESSAGE_V2
  const command = createRequest(code, { extFields, body })
  const frame = encodeFrame({ ...command, language: 'JAVA', opaque: OPAQUE_FIRST })
  const bodyAt = frame.length - body.length
  const values = shape.signer?.textOf(extFields)
  const inHeader = findMarks(frame, FRAME_PREFIX_BYTES, bodyAt, shape)
  const inValues =
    values === undefined ? [] : findMarks(values, SIGNED_VALUES_AT, values.length, shape)
  const places = [
    ...inHeader.map(({ stamp, at, bytes }, index) => {
      return { stamp, at, bytes, signedAt: inValues[index]?.at ?? 0 }
    }),
    ...bodyMarks(body, isBatch, shape).map(({ stamp, at, bytes }) => {
      return { stamp, at: bodyAt + at, bytes, signedAt: (values?.length ?? 0) + at }
    }),
  ]
  return {
    frame,
    opaqueAt: frame.lastIndexOf(String(OPAQUE_FIRST), bodyAt - OPAQUE_DIGITS),
    places,
    signedText: values === undefined ? undefined : Buffer.concat([values, body]),
    signatureAt: values === undefined ? 0 : frame.indexOf(SIGNATURE_MARK),
    topicIndex,
    producerGroup,
    bodyBytes: messages.reduce((sum, message) => sum + message.body.length, 0),
  }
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
  if (shape.isTimed === true) properties.set(PropertyName.TIMER_DELIVER_MS, DUE_MARK)
  else if (shape.delayMs !== undefined) {
    properties.set(PropertyName.TIMER_DELAY_MS, String(shape.delayMs))
  }
  if (shape.isTransactional === true) {
    properties.set(PropertyName.TRANSACTION_PREPARED, 'true')
    properties.set(PropertyName.PRODUCER_GROUP, producerGroup)
  }
  return withUniqueKey(properties, shape)
}

function batchProperties(shape: SendShape): Map<string, string> {
  return withUniqueKey(new Map([[PropertyName.WAIT_STORE_MSG_OK, 'true']]), shape)
}

function withUniqueKey(properties: Map<string, string>, shape: SendShape): Map<string, string> {
  const key = shape.uniqueKeyPrefix + UNIQUE_KEY_MARK
  return inJavaMapOrder(properties.set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, key))
}

/** The fields that the Java client sends. */
function headerFields(
  { topic, queueId, producerGroup, messages }: RoutedRequest,
  properties: ReadonlyMap<string, string>,
  { topicDigitCount, isTransactional, brokerName, signer }: SendShape,
): Map<string, string> {
  const header = toShortNames({
    producerGroup,
    topic: topic.slice(0, topic.length - topicDigitCount) + TOPIC_MARK.repeat(topicDigitCount),
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 4,
    queueId,
    sysFlag: isTransactional === true ? TRANSACTION_PREPARED_TYPE : 0,
    bornTimestamp: 0,
    flag: 0,
    properties: propertiesToString(properties),
    reconsumeTimes: 0,
    unitMode: false,
    batch: messages.length > 1,
    maxReconsumeTimes: undefined,
    bname: brokerName,
  })
  const extFields = encodeHeaderFields(SendMessageRequestHeaderV2, header).set('g', BORN_MARK)
  signer?.prepare(extFields)
  return inJavaFieldOrder(extFields)
}

/** The marks in the body of a request. A message's own body may hold any bytes. */
function bodyMarks(body: Buffer, isBatch: boolean, shape: SendShape): Mark[] {
  const timeAt = (at: number): Mark[] =>
    shape.isBodyStamped === true ? [{ stamp: Stamp.BODY, at, bytes: I64_BYTES }] : []
  if (!isBatch) return timeAt(0)
  const marks: Mark[] = []
  const view = createBatchMessageView()
  for (let at = 0; readBatchMessage(body, at, body.length, view); at += view.totalBytes) {
    const inProperties = findMarks(body, view.propertiesStart, view.propertiesEnd, shape)
    marks.push(...timeAt(view.bodyStart), ...inProperties)
  }
  return marks
}

/** The marks at `start..end`, by their kind and then by their position. */
function findMarks(bytes: Buffer, start: number, end: number, shape: SendShape): Mark[] {
  const text = bytes.toString('latin1', start, end)
  const topicMark = [Stamp.TOPIC, TOPIC_MARK.repeat(shape.topicDigitCount)] as const
  const marks: Mark[] = []
  for (const [stamp, mark] of shape.topicDigitCount > 0 ? [topicMark, ...MARKS] : MARKS) {
    for (let at = text.indexOf(mark); at !== -1; at = text.indexOf(mark, at + mark.length)) {
      marks.push({ stamp, at: start + at, bytes: mark.length })
    }
  }
  return marks
}

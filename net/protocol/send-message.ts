/**
 * SEND_MESSAGE (10), SEND_MESSAGE_V2 (310), SEND_BATCH_MESSAGE (320). The body is that of the
 * message or, for a batch, all its messages (Java: MessageDecoder.encodeMessages). Codes 310 and
 * 320 have short field names (Java: SendMessageProcessor.parseRequestHeader).
 */

import type { ReceivedCommand } from '../remoting/command-reader.ts'
import { fieldMissing } from './errors.ts'
import { parseInt32, parseInt64 } from './field-value.ts'
import type { HeaderField, HeaderOf } from './header-table.ts'
import { optional, required, withDefault } from './header-table.ts'
import { RequestCode } from './request-code.ts'

/** The requests that store a producer's messages. */
export const SEND_CODES = [
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.SEND_LINKED_MESSAGE,
] as const

/** Fields of every header that carries a message. */
export const MESSAGE_FIELDS = {
  producerGroup: required('string'),
  topic: required('string'),
  /** Topic from which a new topic inherits queues and permission. */
  defaultTopic: required('string'),
  defaultTopicQueueNums: required('int32'),
  /** Negative: the broker chooses. */
  queueId: required('int32'),
  sysFlag: required('int32'),
  /** In milliseconds. */
  bornTimestamp: required('int64'),
  flag: required('int32'),
  /** `name\u0001value\u0002` pairs. */
  properties: optional('string'),
  reconsumeTimes: optional('int32'),
  unitMode: withDefault('boolean', false),
} as const

/**
 * An extra field on a send that an acting master forwards, which RocketMQ ignores. Such a send must
 * leave the queue to the broker, because the fast path would not read the field.
 */
export const ESCAPED_FIELD = 'escaped'

/** Java: SendMessageRequestHeader. */
export const SendMessageRequestHeader = {
  ...MESSAGE_FIELDS,
  batch: withDefault('boolean', false),
  maxReconsumeTimes: optional('int32'),
  /** Name of the broker that the client sends to. */
  bname: optional('string'),
} as const
export type SendMessageRequestHeader = HeaderOf<typeof SendMessageRequestHeader>

/** The one-letter names of codes 310 and 320 (Java: SendMessageRequestHeaderV2). */
export const SHORT_NAMES = Object.freeze({
  a: 'producerGroup',
  b: 'topic',
  c: 'defaultTopic',
  d: 'defaultTopicQueueNums',
  e: 'queueId',
  f: 'sysFlag',
  g: 'bornTimestamp',
  h: 'flag',
  i: 'properties',
  j: 'reconsumeTimes',
  k: 'unitMode',
  l: 'maxReconsumeTimes',
  m: 'batch',
  n: 'bname',
} as const satisfies Record<string, keyof typeof SendMessageRequestHeader>)

type ShortName = keyof typeof SHORT_NAMES
type HeaderV2Table = {
  readonly [Name in ShortName]: (typeof SendMessageRequestHeader)[(typeof SHORT_NAMES)[Name]]
}

/** Java: SendMessageRequestHeaderV2. */
export const SendMessageRequestHeaderV2: HeaderV2Table = shortTable()
export type SendMessageRequestHeaderV2 = HeaderOf<typeof SendMessageRequestHeaderV2>

/** Java: SendMessageResponseHeader, with the fields that the broker adds to it. */
export const SendMessageResponseHeader = {
  /** The offset message id. */
  msgId: required('string'),
  queueId: required('int32'),
  queueOffset: required('int64'),
  transactionId: optional('string'),
  batchUniqId: optional('string'),
  recallHandle: optional('string'),
  MSG_REGION: optional('string'),
  TRACE_ON: optional('string'),
} as const
export type SendMessageResponseHeader = HeaderOf<typeof SendMessageResponseHeader>

/** The fields of a send's response that a client uses. */
export type StoredMessageHeader = Pick<
  SendMessageResponseHeader,
  'msgId' | 'queueId' | 'queueOffset' | 'MSG_REGION' | 'TRACE_ON'
>

const INT32_MAX = 0x7fff_ffff
/** The values that most responses have. */
const USUAL_REGION = 'DefaultRegion'
const USUAL_TRACE_ON = 'true'

/**
 * Reads a {@link SendMessageResponseHeader} without the map and the table of {@link decodeHeader}.
 * @throws {ProtocolError} `PROTOCOL_FIELD_MISSING`, `PROTOCOL_FIELD_INVALID` with the field's name
 */
export function readSendResponse(response: ReceivedCommand): StoredMessageHeader {
  const offsetMessageId = response.text('msgId')
  if (offsetMessageId === undefined) throw fieldMissing('msgId')
  return {
    msgId: offsetMessageId,
    queueId: integerOf(response, 'queueId', parseInt32),
    queueOffset: integerOf(response, 'queueOffset', parseInt64),
    MSG_REGION: response.text('MSG_REGION', USUAL_REGION),
    TRACE_ON: response.text('TRACE_ON', USUAL_TRACE_ON),
  }
}

function integerOf(
  response: ReceivedCommand,
  name: string,
  parse: (name: string, text: string) => number,
): number {
  const value = response.integer(name)
  if (value >= 0 && value <= INT32_MAX) return value
  const text = response.text(name) ?? ''
  if (text === '') throw fieldMissing(name)
  return parse(name, text)
}

/** The header of code 310 or 320, with long names. */
export function fromShortNames(header: SendMessageRequestHeaderV2): SendMessageRequestHeader {
  // A loop over the names would look up each of them twice for every send.
  return {
    producerGroup: header.a,
    topic: header.b,
    defaultTopic: header.c,
    defaultTopicQueueNums: header.d,
    queueId: header.e,
    sysFlag: header.f,
    bornTimestamp: header.g,
    flag: header.h,
    properties: header.i,
    reconsumeTimes: header.j,
    unitMode: header.k,
    batch: header.m,
    maxReconsumeTimes: header.l,
    bname: header.n,
  }
}

/** The header of code 310 or 320, with short names. */
export function toShortNames(header: SendMessageRequestHeader): SendMessageRequestHeaderV2 {
  const short: Record<string, unknown> = {}
  for (const [name, long] of Object.entries(SHORT_NAMES)) short[name] = header[long]
  return short as SendMessageRequestHeaderV2
}

function shortTable(): HeaderV2Table {
  const table: Record<string, HeaderField> = {}
  for (const [short, name] of Object.entries(SHORT_NAMES)) {
    table[short] = SendMessageRequestHeader[name]
  }
  return table as HeaderV2Table
}

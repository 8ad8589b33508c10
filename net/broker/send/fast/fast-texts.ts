/** The constant texts and names of the fast path, made by the code that the slow path uses. */
import { assert } from '../../../../engine/base/assert.ts'
import { PropertyName } from '../../../../engine/format/message-const.ts'
import { NAME_VALUE_SEPARATOR } from '../../../../engine/format/properties-codec.ts'
import { RECALL_HANDLE_VERSION } from '../../../protocol/recall-message.ts'
import { ResponseCode } from '../../../protocol/response-code.ts'
import {
  SCHEDULE_TOPIC,
  TIMER_TOPIC,
  TRANSACTION_HALF_TOPIC,
} from '../../../protocol/system-topics.ts'
import { encodeFrame } from '../../../remoting/command-codec.ts'
import { createResponse, type SerializeType } from '../../../remoting/remoting-command.ts'
import { MOVED_FROM } from '../../timer/timed-record.ts'
import { type PropertyStamp, REMOVED_NAMES, stampOf } from '../send-properties.ts'
import { sendResponseFields } from '../send-response.ts'
import * as Fast from './fast-memory.ts'

/** The settings in the texts. */
export interface FastConstants extends PropertyStamp {
  readonly brokerName: string
}

/** The `PROPERTY_…` of each rare name. All begin with a capital or an underscore. */
export const PROPERTY_NAMES: ReadonlyMap<string, number> = new Map([
  [PropertyName.DELAY_TIME_LEVEL, Fast.PROPERTY_DELAY_LEVEL],
  [PropertyName.TIMER_DELAY_SEC, Fast.PROPERTY_DELAY_SECONDS],
  [PropertyName.TIMER_DELAY_MS, Fast.PROPERTY_DELAY_MS],
  [PropertyName.TIMER_DELIVER_MS, Fast.PROPERTY_DELIVER_MS],
  [PropertyName.TRANSACTION_PREPARED, Fast.PROPERTY_TRANSACTION],
  [PropertyName.PRODUCER_GROUP, Fast.PROPERTY_GROUP],
  [PropertyName.CHECK_IMMUNITY_TIME_IN_SECONDS, Fast.PROPERTY_IMMUNITY],
  [PropertyName.PRIORITY, Fast.PROPERTY_PRIORITY],
  [PropertyName.SHARDING_KEY, Fast.PROPERTY_SHARDING_KEY],
  ...REMOVED_NAMES.map((name): [string, number] => [name, Fast.PROPERTY_STAMP]),
  [PropertyName.REAL_TOPIC, Fast.PROPERTY_REDIRECTED],
  [PropertyName.REAL_QUEUE_ID, Fast.PROPERTY_REDIRECTED],
  [PropertyName.TRANSACTION_ID, Fast.PROPERTY_REDIRECTED],
  [PropertyName.TIMER_OUT_MS, Fast.PROPERTY_REDIRECTED],
  [PropertyName.TIMER_DEL_UNIQKEY, Fast.PROPERTY_REDIRECTED],
  [PropertyName.TIMER_ROLL_TIMES, Fast.PROPERTY_REDIRECTED],
  [MOVED_FROM, Fast.PROPERTY_REDIRECTED],
  [PropertyName.INNER_NUM, Fast.PROPERTY_UNUSUAL],
  [PropertyName.INNER_MULTI_DISPATCH, Fast.PROPERTY_UNUSUAL],
  [PropertyName.INNER_MULTI_QUEUE_OFFSET, Fast.PROPERTY_UNUSUAL],
  [PropertyName.LITE_TOPIC, Fast.PROPERTY_LITE_TOPIC],
])

/** Stands for each value of a response. */
const MARK = 1_234_567_890

/** The texts in the order of `TEXT_…`. */
export function fastTexts(constants: FastConstants, storeHost: Buffer): readonly Buffer[] {
  const names = [
    PropertyName.REAL_TOPIC,
    PropertyName.REAL_QUEUE_ID,
    PropertyName.TRANSACTION_ID,
    PropertyName.TIMER_DELIVER_MS,
    PropertyName.TIMER_OUT_MS,
  ]
  const texts = [
    stampOf(constants),
    ...names.map((name) => name + String.fromCharCode(NAME_VALUE_SEPARATOR)),
    ...[TIMER_TOPIC, TRANSACTION_HALF_TOPIC, SCHEDULE_TOPIC],
    storeHost.toString('hex').toUpperCase(),
    `${RECALL_HANDLE_VERSION} `,
    ` ${constants.brokerName} `,
  ].map((text) => Buffer.from(text))
  texts.push(Buffer.from(storeHost))
  assert(texts.length === Fast.TEXT_RESPONSES, 'the parts of responses follow the other texts')
  return [...texts, ...responseParts(constants, 'JSON'), ...responseParts(constants, 'ROCKETMQ')]
}

/** A response with all values, cut at the values. */
function responseParts(constants: FastConstants, serializeType: SerializeType): readonly Buffer[] {
  const mark = String(MARK)
  const values = { msgId: mark, queueId: MARK, queueOffset: MARK, transactionId: mark }
  const prepared = sendResponseFields({ ...values, recallHandle: mark }, constants, serializeType)
  const request = { opaque: MARK, serializeType }
  let rest = encodeFrame(createResponse(request, ResponseCode.SUCCESS, { prepared }))
  const parts: Buffer[] = []
  const cut = (at: number): void => {
    parts.push(rest.subarray(0, at))
    rest = rest.subarray(at + mark.length)
  }
  while (parts.length < Fast.PART_OPAQUE) cut(rest.indexOf(mark))
  // A binary header has its opaque in front.
  cut(serializeType === 'JSON' ? rest.lastIndexOf(mark) : rest.length)
  return [...parts, rest]
}

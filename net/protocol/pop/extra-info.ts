/**
 * The receipt of a popped message. Clients keep it in the property `POP_CK`, and return it as
 * `extraInfo` (ExtraInfoUtil):
 *
 *     startOffset popTime invisibleTime reviveQid retryKind brokerName queueId queueOffset
 */
import { fieldInvalid } from '../errors.ts'
import { parseInt32, parseInt64 } from '../field-value.ts'
import { RetryKind } from './retry-topics.ts'

/** The revive queue of orderly messages (KeyBuilder.POP_ORDER_REVIVE_QUEUE). */
export const ORDERLY_REVIVE_QUEUE_ID = 999

const FIELD = 'extraInfo'
const PART_COUNT_MIN = 7

export interface ExtraInfo {
  /** Queue offset at which the response began in this queue. */
  readonly startOffset: number
  readonly popTimeMs: number
  readonly invisibleMs: number
  readonly reviveQueueId: number
  readonly retryKind: RetryKind
  readonly brokerName: string
  readonly queueId: number
  readonly queueOffset: number
}

export function encodeExtraInfo(info: ExtraInfo): string {
  const times = `${info.popTimeMs} ${info.invisibleMs}`
  const queue = `${info.retryKind} ${info.brokerName} ${info.queueId}`
  return `${info.startOffset} ${times} ${info.reviveQueueId} ${queue} ${info.queueOffset}`
}

/**
 * Without a queue offset, the receipt is that of the first message. Further parts are ignored.
 * @throws {ProtocolError} `PROTOCOL_FIELD_INVALID`
 */
export function decodeExtraInfo(text: string): ExtraInfo {
  const parts = text.split(' ')
  if (parts.length < PART_COUNT_MIN) {
    throw fieldInvalid(FIELD, `has ${parts.length} parts instead of at least ${PART_COUNT_MIN}`)
  }
  return {
    startOffset: parseInt64(FIELD, parts[0]!),
    popTimeMs: parseInt64(FIELD, parts[1]!),
    invisibleMs: parseInt64(FIELD, parts[2]!),
    reviveQueueId: parseInt32(FIELD, parts[3]!),
    retryKind: parseRetryKind(FIELD, parts[4]!),
    brokerName: parts[5]!,
    queueId: parseInt32(FIELD, parts[6]!),
    queueOffset: parseInt64(FIELD, parts[7] ?? parts[0]!),
  }
}

/** @throws {ProtocolError} `PROTOCOL_FIELD_INVALID` */
export function parseRetryKind(field: string, text: string): RetryKind {
  if (text === '0') return RetryKind.NONE
  if (text === '1') return RetryKind.V1
  if (text === '2') return RetryKind.V2
  throw fieldInvalid(field, 'has a kind of topic other than 0, 1 and 2')
}

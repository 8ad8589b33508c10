/**
 * The JSON of a message, which `consume --json`, `dlq read --json` and `store export` print, and
 * `store import` and `produce` read. Two members differ, since existing programs parse them:
 * consumers print `keys` as a list and a binary body as `bodyBase64`; an export has `keys` as a
 * text, and a binary body as `body` with a `bodyEncoding`.
 */
import { PropertyName } from '../../engine/format/message-const.ts'

/** All members of a printed message. */
export const MESSAGE_MEMBERS = [
  'topic',
  'brokerName',
  'shard',
  'queueId',
  'queueOffset',
  'physicalOffset',
  'stream',
  'streamOffset',
  'liteTopic',
  'messageId',
  'offsetMessageId',
  'msgId',
  'originTopic',
  'originMessageId',
  'storeTime',
  'storeTimestamp',
  'bornTime',
  'bornTimestamp',
  'storeHost',
  'bornHost',
  'flag',
  'reconsumeTimes',
  'tags',
  'keys',
  'properties',
  'bodyEncoding',
  'body',
  'bodyBase64',
] as const

/** A message from a broker or from a store. */
export interface KnownMessage {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly offsetMessageId: string
  readonly flag: number
  readonly reconsumeTimes: number
  readonly bornTimestampMs: number
  readonly bornHost: string
  readonly storeTimestampMs: number
  readonly storeHost: string
  readonly properties: ReadonlyMap<string, string>
}

/** All members except `keys` and the body. */
export function messageMembers(
  message: KnownMessage,
): Readonly<Partial<Record<(typeof MESSAGE_MEMBERS)[number], unknown>>> {
  const { bornTimestampMs, offsetMessageId, properties, storeTimestampMs } = message
  return {
    topic: message.topic,
    queueId: message.queueId,
    queueOffset: message.queueOffset,
    physicalOffset: message.physicalOffset,
    messageId: properties.get(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) ?? offsetMessageId,
    offsetMessageId,
    msgId: offsetMessageId,
    storeTime: new Date(storeTimestampMs).toISOString(),
    storeTimestamp: storeTimestampMs,
    bornTime: new Date(bornTimestampMs).toISOString(),
    bornTimestamp: bornTimestampMs,
    storeHost: message.storeHost,
    bornHost: message.bornHost,
    flag: message.flag,
    reconsumeTimes: message.reconsumeTimes,
    tags: properties.get(PropertyName.TAGS),
    properties: Object.fromEntries(properties),
  }
}

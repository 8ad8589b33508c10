/**
 * LIST_WAITING_MESSAGES and CANCEL_WAITING_MESSAGE: messages that a broker delivers later, at a
 * time of their own or after a delay level.
 */
import type { HeaderOf } from './header-table.ts'
import { optional, required, withDefault } from './header-table.ts'
import type { ShapeOf } from './json-shape.ts'
import {
  boolean,
  int32,
  int64,
  list,
  object,
  optional as optionalMember,
  text,
} from './json-shape.ts'

export const ListWaitingMessagesRequestHeader = {
  /** Only messages for this topic. */
  topic: optional('string'),
  /** Only messages with this key or unique id. */
  key: optional('string'),
  /** Range of delivery times in ms since 1970, including both ends. */
  beginTimestamp: withDefault('int64', 0),
  endTimestamp: withDefault('int64', Number.MAX_SAFE_INTEGER),
  maxNum: withDefault('int32', 100),
  /** `next` of the answer before. */
  position: optional('string'),
  /** Whether to name the cancelled messages with the key, too. */
  withCancelled: optional('boolean'),
} as const
export type ListWaitingMessagesRequestHeader = HeaderOf<typeof ListWaitingMessagesRequestHeader>

export const WaitingMessage = object({
  topic: text,
  queueId: int32,
  /** The unique id that the message's producer gave it; the offset message id without one. */
  msgId: text,
  /** Where the message waits. */
  offsetMsgId: text,
  deliverTimestamp: int64,
  storeTimestamp: int64,
  /** 0 for a message with a delivery time of its own. */
  delayLevel: int32,
  keys: text,
  tags: text,
})
export type WaitingMessage = ShapeOf<typeof WaitingMessage>

export const WaitingMessages = object({
  /** The next ones first, as far as one request reads. May be empty although more follow. */
  messages: list(WaitingMessage),
  /** Where to go on; missing at the end. */
  next: optionalMember(text),
  /** True if the user may not read all topics that were asked for. */
  isFiltered: optionalMember(boolean),
  /** Only for `withCancelled`. */
  cancelled: optionalMember(list(WaitingMessage)),
})

export const CancelWaitingMessageRequestHeader = {
  /** Unique id or offset message id. */
  msgId: required('string'),
  /** Cancels only copies for this topic: several groups may retry a message. */
  topic: optional('string'),
} as const

/** The result of a cancellation. */
export const CancelOutcome = {
  /** The messages in the answer will not be delivered. */
  CANCELLED: 'CANCELLED',
  CANCELLED_BEFORE: 'CANCELLED_BEFORE',
  DELIVERED: 'DELIVERED',
  NOT_FOUND: 'NOT_FOUND',
} as const

export const CancelledMessages = object({
  outcome: text,
  messages: list(WaitingMessage),
})

/** CONSUMER_SEND_MSG_BACK (36). */

import { optional, required, withDefault } from './header-table.ts'

/** Java: ConsumerSendMsgBackRequestHeader. */
export const ConsumerSendMsgBackRequestHeader = {
  /** Physical offset of the message. */
  offset: required('int64'),
  group: required('string'),
  /** 0: the broker chooses by the number of attempts. Negative: to the dead letters. */
  delayLevel: required('int32'),
  originMsgId: optional('string'),
  originTopic: optional('string'),
  unitMode: withDefault('boolean', false),
  maxReconsumeTimes: optional('int32'),
  bname: optional('string'),
} as const

/**
 * A field that only Agena has. In an error response, it names a copy that is stored but not flushed
 * yet. A request that repeats it waits for that copy, instead of storing another one.
 */
export const PENDING_COPY = 'pendingCopy'

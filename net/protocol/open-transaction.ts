/**
 * LIST_OPEN_TRANSACTIONS and DECIDE_TRANSACTION: transactional messages that are neither committed
 * nor rolled back.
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

export const ListOpenTransactionsRequestHeader = {
  /** Only messages for this topic. */
  topic: optional('string'),
  /** Only those of this group. */
  producerGroup: optional('string'),
  /** Only those with this key or unique id. */
  key: optional('string'),
  /** Lists those that the broker has abandoned and no longer checks, instead of the open ones. */
  isAbandoned: withDefault('boolean', false),
  maxNum: withDefault('int32', 100),
  /** `next` of the answer before. */
  position: withDefault('int64', 0),
} as const
export type ListOpenTransactionsRequestHeader = HeaderOf<typeof ListOpenTransactionsRequestHeader>

export const OpenTransaction = object({
  topic: text,
  producerGroup: text,
  /** The unique id that the message's producer gave it; the offset message id without one. */
  msgId: text,
  offsetMsgId: text,
  storeTimestamp: int64,
  /** Number of times that the broker asked a producer since it started. */
  questionCount: int32,
  /** When the broker asks next, as long as a producer is connected. */
  nextQuestionTimestamp: int64,
  /** When a producer last answered that it does not know yet, to the second; 0 for never. */
  unknownTimestamp: int64,
  /** Client ids of the connected producers, which are asked in turn. */
  producers: list(text),
  keys: text,
})
export type OpenTransaction = ShapeOf<typeof OpenTransaction>

export const OpenTransactions = object({
  /** The oldest first. May be empty although more follow. */
  transactions: list(OpenTransaction),
  /** Where to go on; missing at the end. */
  next: optionalMember(int64),
  /** True if the user may not read all topics that were asked for. */
  isFiltered: optionalMember(boolean),
  /** True in response to `isAbandoned`. The console of release 0.6.0 shows no list without it. */
  isAbandoned: optionalMember(boolean),
})

export const DecideTransactionRequestHeader = {
  /** Unique id or offset message id. */
  msgId: required('string'),
  /** False rolls the message back. */
  isCommit: required('boolean'),
} as const

/** The result of a decision. */
export const DecisionOutcome = {
  DECIDED: 'DECIDED',
  /** Nothing has changed. */
  DECIDED_BEFORE: 'DECIDED_BEFORE',
  NOT_FOUND: 'NOT_FOUND',
} as const

export const DecideTransactionResponseHeader = { outcome: required('string') } as const

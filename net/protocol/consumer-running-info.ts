/**
 * Bodies of consumers' answers to GET_CONSUMER_RUNNING_INFO (307), CONSUME_MESSAGE_DIRECTLY (309).
 */

import { SubscriptionData } from './heartbeat.ts'
import type { ShapeOf } from './json-shape.ts'
import {
  boolean,
  double,
  int32,
  int64,
  list,
  object,
  objectKeyedMap,
  optional,
  text,
  textMap,
} from './json-shape.ts'
import { MessageQueue } from './message-queue.ts'

/** Progress of a consumer in one queue (Java: ProcessQueueInfo). Times are in ms since 1970. */
export const ProcessQueueInfo = object({
  /** Messages that were pulled and are not consumed yet. */
  cachedMsgCount: int32,
  cachedMsgMaxOffset: int64,
  cachedMsgMinOffset: int64,
  cachedMsgSizeInMiB: int32,
  commitOffset: int64,
  /** Java's own spelling. */
  droped: boolean,
  lastConsumeTimestamp: int64,
  lastLockTimestamp: int64,
  lastPullTimestamp: int64,
  locked: boolean,
  /** Messages that the listener of an orderly consumer is processing. */
  transactionMsgCount: int32,
  transactionMsgMaxOffset: int64,
  transactionMsgMinOffset: int64,
  tryUnlockTimes: int64,
})
export type ProcessQueueInfo = ShapeOf<typeof ProcessQueueInfo>

/** Rates of the last minute, in messages a second, and times in milliseconds
 *  (Java: ConsumeStatus). */
export const ConsumeStatus = object({
  /** In the last hour. */
  consumeFailedMsgs: int64,
  consumeFailedTPS: double,
  consumeOKTPS: double,
  consumeRT: double,
  pullRT: double,
  pullTPS: double,
})
export type ConsumeStatus = ShapeOf<typeof ConsumeStatus>

/** The language of a gRPC consumer. Its broker makes the report, without queues and rates. */
export const GRPC_PROPERTY = 'grpcClient'

/** Java: ConsumerRunningInfo. */
export const ConsumerRunningInfo = object({
  /** Stacks of threads, if the request asked for them. */
  jstack: optional(text),
  mqPopTable: objectKeyedMap(MessageQueue, object({})),
  mqTable: objectKeyedMap(MessageQueue, ProcessQueueInfo),
  properties: textMap(text),
  /** By topic. */
  statusTable: textMap(ConsumeStatus),
  subscriptionSet: list(SubscriptionData),
  userConsumerInfo: textMap(text),
})
export type ConsumerRunningInfo = ShapeOf<typeof ConsumerRunningInfo>

/** Result of a message that an administrator sent to one consumer
 *  (Java: ConsumeMessageDirectlyResult). */
export const ConsumeMessageDirectlyResult = object({
  autoCommit: boolean,
  /** A name of Java's CMResult. */
  consumeResult: text,
  order: boolean,
  remark: optional(text),
  /** Java's own spelling. */
  spentTimeMills: int64,
})
export type ConsumeMessageDirectlyResult = ShapeOf<typeof ConsumeMessageDirectlyResult>

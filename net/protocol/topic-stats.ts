/** GET_TOPIC_STATS_INFO (202) and GET_CONSUME_STATS (208): tables whose keys are queues. */

import type { HeaderOf } from './header-table.ts'
import { optional, required } from './header-table.ts'
import type { ShapeOf } from './json-shape.ts'
import {
  boolean,
  double,
  int32,
  int64,
  optional as maybe,
  object,
  objectKeyedMap,
} from './json-shape.ts'
import { MessageQueue } from './message-queue.ts'

/** Java: GetTopicStatsInfoRequestHeader. */
export const GetTopicStatsInfoRequestHeader = {
  topic: required('string'),
  /** Agena's: the minimum offsets include the messages that the topic's lifetime hides. */
  withHidden: optional('boolean'),
} as const

/** Java: TopicOffset. */
export const TopicOffset = object({
  /** Store time of the last message in milliseconds, 0 when there is none. */
  lastUpdateTimestamp: int64,
  maxOffset: int64,
  minOffset: int64,
})
export type TopicOffset = ShapeOf<typeof TopicOffset>

/** Java: TopicStatsTable. Empty queues are in it too, with zeros. */
export const TopicStatsTable = object({
  offsetTable: objectKeyedMap(MessageQueue, TopicOffset),
  topicPutTps: double,
})
export type TopicStatsTable = ShapeOf<typeof TopicStatsTable>

/** Java: GetConsumeStatsRequestHeader. */
export const GetConsumeStatsRequestHeader = {
  consumerGroup: required('string'),
  topic: optional('string'),
  /** Topics separated by `;`, instead of `topic`. */
  topicList: optional('string'),
} as const
export type GetConsumeStatsRequestHeader = HeaderOf<typeof GetConsumeStatsRequestHeader>

/** Only Agena sends it, and only for a popped queue. See `PopState` of the admin client. */
const PopState = object({
  committedOffset: int64,
  isBroadcast: maybe(boolean),
  isOrderly: boolean,
  losesOrder: maybe(boolean),
  oldest: maybe(object({ failedCount: int32, heldMs: int64, invisibleMs: int64 })),
  postponedCount: maybe(int32),
})

/** Only Agena sends it. See `QueueLoss` of the admin client. */
const QueueLoss = object({
  atRiskCount: int64,
  isOvertaken: maybe(boolean),
  keptCount: maybe(int64),
  lostAgoMs: maybe(int64),
  lostCount: int64,
})

/** Java: OffsetWrapper. */
export const OffsetWrapper = object({
  brokerOffset: int64,
  consumerOffset: int64,
  /** Store time of the last consumed message, in milliseconds. */
  lastTimestamp: int64,
  loss: maybe(QueueLoss),
  pop: maybe(PopState),
  pullOffset: int64,
})
export type OffsetWrapper = ShapeOf<typeof OffsetWrapper>

/** Java: ConsumeStats. */
export const ConsumeStats = object({
  consumeTps: double,
  offsetTable: objectKeyedMap(MessageQueue, OffsetWrapper),
})
export type ConsumeStats = ShapeOf<typeof ConsumeStats>

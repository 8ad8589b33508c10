/** GET_GROUP_HISTORY: the ways in which a group may have passed messages without consuming them. */
import { required } from './header-table.ts'
import { SubscriptionData } from './heartbeat.ts'
import { int32, int64, list, numberMap, object, optional, type ShapeOf } from './json-shape.ts'

export const GetGroupHistoryRequestHeader = {
  group: required('string'),
  topic: required('string'),
} as const

/** Marks an UPDATE_CONSUMER_OFFSET that an operator sends, and no consumer. */
export const IS_RESET_FIELD = 'isReset'

/** A reset has moved the group from one offset forward to another. */
export const SkippedRange = object({ queueId: int32, from: int64, to: int64, timestamp: int64 })
export type SkippedRange = ShapeOf<typeof SkippedRange>

export const GroupHistory = object({
  /** The newest subscription, also if its consumers have left. */
  lastSubscription: optional(SubscriptionData),
  /** By queue id, the group's offset when that subscription replaced another. */
  filterStarts: numberMap(int64),
  /** The oldest first. */
  skipped: list(SkippedRange),
  /** The broker knows of no reset before this time. */
  sinceTimestamp: int64,
  /** By queue id, the offset at which the group began. A 0 may be left out. */
  starts: numberMap(int64),
})
export type GroupHistory = ShapeOf<typeof GroupHistory>

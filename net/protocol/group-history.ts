/** GET_GROUP_HISTORY: the ways in which a group may have passed messages without consuming them. */
import { required } from './header-table.ts'
import { SubscriptionData } from './heartbeat.ts'
import { int32, int64, list, numberMap, object, optional, type ShapeOf } from './json-shape.ts'

export const GetGroupHistoryRequestHeader = {
  group: required('string'),
  topic: required('string'),
} as const

/** A reset has moved the group from one offset forward to another. */
export const SkippedRange = object({ queueId: int32, from: int64, to: int64, timestamp: int64 })
export type SkippedRange = ShapeOf<typeof SkippedRange>

export const GroupHistory = object({
  /** The subscription of the last consumer that has left. */
  lastSubscription: optional(SubscriptionData),
  /** The oldest first. */
  skipped: list(SkippedRange),
  /** The broker knows of no reset before this time. */
  sinceTimestamp: int64,
  /** By queue id, the offset at which the group began. A 0 may be left out. */
  starts: numberMap(int64),
})
export type GroupHistory = ShapeOf<typeof GroupHistory>

/** Consumer groups whose members spoil each other's work. Only Agena's brokers report them. */
import { list, object, type ShapeOf, text } from './json-shape.ts'

/** The row of GET_BROKER_RUNTIME_INFO with {@link GroupConflicts}. It is missing without any. */
export const GROUP_CONFLICTS_ROW = 'groupConflicts'

export const ConflictKind = {
  /** Two members want different messages, but divide the queues between them. */
  SUBSCRIPTIONS: 'subscriptions',
  /** Two live members have one client id, so they take the same queues. */
  CLIENT_ID: 'client_id',
} as const

const GroupConflict = object({
  group: text,
  /** A value of {@link ConflictKind}. */
  kind: text,
  /** Names the members, in English. */
  description: text,
})
export type GroupConflict = ShapeOf<typeof GroupConflict>

export const GroupConflicts = list(GroupConflict)

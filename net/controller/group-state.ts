/** The state that the controller keeps for a group: the brokers of one name. */
import type { JsonShape } from '../protocol/json-shape.ts'
import {
  boolean,
  int32,
  int64,
  list,
  numberMap,
  object,
  optional,
  text,
} from '../protocol/json-shape.ts'

/** Stored as JSON in one key for each group. */
export interface GroupState {
  readonly cluster: string
  /** Id of the master; undefined before the first election, and while no member can lead. */
  readonly master: number | undefined
  /** Raised whenever the master changes, or a broker may have lost messages; 0 before the first
   *  election. */
  readonly epoch: number
  /** Ids of the brokers that have every acknowledged message (Java: syncStateSet). */
  readonly set: readonly number[]
  /** Raised with every change of `set`, and with every epoch. */
  readonly setEpoch: number
  /** The last epoch in which a removal filled `set` with brokers that may lag. */
  readonly forcedEpoch?: number | undefined
  /** The newest set that members have brought from an earlier controller. */
  readonly adopted?: FormerSet | undefined
  /** Copies that an acknowledged message must have (`minInSyncReplicas`). */
  readonly min: number
  /** Whether three brokers have been in sync together, and the group still has three. */
  readonly hasHadThree?: boolean | undefined
  /** The id for the next new broker. */
  readonly next: number
  /** All brokers by id. */
  readonly brokers: ReadonlyMap<number, GroupMember>
}

/** The last in-sync set that a member has heard of. Empty if it has no record of it. */
export type FormerSet = Pick<GroupState, 'epoch' | 'set' | 'setEpoch'>

export const FormerSet: JsonShape<FormerSet> = object({
  epoch: int32,
  set: list(int64),
  setEpoch: int32,
})

/** A broker of a group. */
export interface GroupMember {
  /** `host:port`. */
  readonly address: string
  /** The check code with which the broker applied for its id. */
  readonly code: string
}

const GroupMember: JsonShape<GroupMember> = object({ address: text, code: text })

export const GroupState: JsonShape<GroupState> = object({
  cluster: text,
  master: optional(int64),
  epoch: int32,
  set: list(int64),
  setEpoch: int32,
  forcedEpoch: optional(int32),
  adopted: optional(FormerSet),
  min: int32,
  hasHadThree: optional(boolean),
  next: int64,
  brokers: numberMap(GroupMember),
})

/** The id of the first broker of a group (Java: FIRST_BROKER_CONTROLLER_ID). */
export const FIRST_BROKER_ID = 1

/** A group of this size can lose a broker, and still keep two copies. */
const REDUNDANT_COUNT = 3

/** The default of `minInSyncReplicas`. */
export function defaultMinOf(state: Partial<GroupState> & Pick<GroupState, 'set'>): number {
  const { hasHadThree, set } = state
  return hasHadThree === true || set.length >= REDUNDANT_COUNT ? REDUNDANT_COUNT - 1 : 1
}

/** A changed state that keeps {@link defaultMinOf}, unless brokers were removed. */
export function withDefaultMin(before: GroupState | undefined, after: GroupState): GroupState {
  if (after === before) return after
  const { hasHadThree: _, ...rest } = after
  const hasHadThree =
    [before, after, after.adopted].some((one) => one !== undefined && defaultMinOf(one) > 1) &&
    after.brokers.size >= REDUNDANT_COUNT
  return hasHadThree ? { ...rest, hasHadThree } : rest
}

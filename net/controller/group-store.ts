import type { GroupState } from './group-state.ts'

/** A group's state with its revision, which every write changes. */
export interface StoredGroup {
  readonly state: GroupState
  readonly revision: string
}

/** The revision of a group that is not stored. */
export const NO_REVISION = '0'

/** Keeps the state of all groups. Several controllers may share one store. */
export interface GroupStore {
  /** @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE`, `CONTROLLER_STORE_REJECTED` */
  read(brokerName: string): Promise<StoredGroup | undefined>

  /** All groups by broker name. @throws as {@link read} */
  readAll(): Promise<ReadonlyMap<string, StoredGroup>>

  /**
   * Writes a state if the group still has this revision. False when another write was faster.
   * @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE`: the state may be written or not
   */
  replace(brokerName: string, state: GroupState, revision: string): Promise<boolean>
}

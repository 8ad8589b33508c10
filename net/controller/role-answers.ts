/** How answers and notices tell brokers who leads their group. */
import { MasterHeader, SyncStateSet } from '../protocol/controller.ts'
import { encodeHeaderFields, type HeaderInput } from '../protocol/header-table.ts'
import { encodeBody } from '../protocol/json-shape.ts'
import { RequestCode } from '../protocol/request-code.ts'
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import { createRequest, markOneway } from '../remoting/remoting-command.ts'
import { defaultMinOf, type GroupState } from './group-state.ts'
import type { GroupNews } from './replica-rules.ts'

/** The address of a broker; undefined for an unknown one. */
export function addressOf(state: GroupState, brokerId: number | undefined): string | undefined {
  return brokerId === undefined ? undefined : state.brokers.get(brokerId)?.address
}

/** The header fields about the master. */
export function masterFields(state: GroupState): HeaderInput<typeof MasterHeader> {
  return {
    masterBrokerId: state.master,
    masterAddress: addressOf(state, state.master),
    masterEpoch: state.epoch,
    syncStateSetEpoch: state.setEpoch,
    defaultMinInSync: defaultMinOf(state),
  }
}

/** A body with the set. */
export function setBody({ set, setEpoch }: GroupNews): Buffer {
  return encodeBody(SyncStateSet, { syncStateSet: set, syncStateSetEpoch: setEpoch })
}

/** NOTIFY_BROKER_ROLE_CHANGED (1008). */
export function roleNotice(state: GroupState): RemotingCommand {
  const extFields = encodeHeaderFields(MasterHeader, masterFields(state))
  const parts = { extFields, body: setBody(state) }
  return markOneway(createRequest(RequestCode.NOTIFY_BROKER_ROLE_CHANGED, parts))
}

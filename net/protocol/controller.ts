/**
 * Requests to the controller of RocketMQ 5, which elects the master of a group:
 * CONTROLLER_ALTER_SYNC_STATE_SET (1001) to CONTROLLER_GET_SYNC_STATE_DATA (1006),
 * CONTROLLER_GET_NEXT_BROKER_ID (1012), CONTROLLER_APPLY_BROKER_ID (1013); and its notice to
 * brokers, NOTIFY_BROKER_ROLE_CHANGED (1008).
 *
 * The sync state set are the brokers that have every acknowledged message.
 */
import { BrokerMemberGroup } from './cluster-info.ts'
import { optional, required, withDefault } from './header-table.ts'
import type { JsonShape, ShapeOf } from './json-shape.ts'
import {
  boolean,
  int32,
  int64,
  list,
  object,
  optional as optionalMember,
  text,
  textMap,
} from './json-shape.ts'
import { BrokerHeartbeatRequestHeader } from './register-broker.ts'

const brokerIds: JsonShape<readonly number[]> = list(int64)

/** Java: SyncStateSet. */
export const SyncStateSet = object({ syncStateSet: brokerIds, syncStateSetEpoch: int32 })

/** The master of a group, in several answers, and in the notice 1008. */
export const MasterHeader = {
  masterBrokerId: optional('int64'),
  masterAddress: optional('string'),
  masterEpoch: optional('int32'),
  syncStateSetEpoch: optional('int32'),
  /** Only from Agena: `minInSyncReplicas` for brokers that do not set it. */
  defaultMinInSync: optional('int32'),
} as const

/** Java: AlterSyncStateSetRequestHeader. The body is the wanted {@link SyncStateSet}. */
export const AlterSyncStateSetRequestHeader = {
  brokerName: required('string'),
  masterBrokerId: required('int64'),
  masterEpoch: required('int32'),
} as const

/** Java: AlterSyncStateSetResponseHeader. */
export const AlterSyncStateSetResponseHeader = { newSyncStateSetEpoch: required('int32') } as const

/** Java: ElectMasterRequestHeader. */
export const ElectMasterRequestHeader = {
  clusterName: withDefault('string', ''),
  brokerName: required('string'),
  brokerId: required('int64'),
  /** Whether an administrator wants this broker as master. */
  designateElect: withDefault('boolean', false),
  /** An Agena master that stops, and names its successor. */
  leavingBrokerId: optional('int64'),
} as const

/** The body of code 1002's response (Java: ElectMasterResponseBody). */
export const ElectMasterResponseBody = object({
  brokerMemberGroup: optionalMember(BrokerMemberGroup),
  syncStateSet: brokerIds,
})

/** Java: GetReplicaInfoRequestHeader. */
export const GetReplicaInfoRequestHeader = { brokerName: required('string') } as const

/** Java: GetNextBrokerIdRequestHeader. */
export const GetNextBrokerIdRequestHeader = {
  clusterName: required('string'),
  brokerName: required('string'),
} as const

/** Java: GetNextBrokerIdResponseHeader. */
export const GetNextBrokerIdResponseHeader = {
  ...GetNextBrokerIdRequestHeader,
  nextBrokerId: required('int64'),
} as const

/** Java: ApplyBrokerIdRequestHeader. */
export const ApplyBrokerIdRequestHeader = {
  ...GetNextBrokerIdRequestHeader,
  appliedBrokerId: required('int64'),
  /** `address;milliseconds`, kept by the broker, to recognise a repeated request. */
  registerCheckCode: required('string'),
} as const

/** Java: RegisterBrokerToControllerRequestHeader, and two fields that only Agena's brokers send. */
export const RegisterBrokerToControllerRequestHeader = {
  ...GetNextBrokerIdRequestHeader,
  brokerId: required('int64'),
  brokerAddress: required('string'),
  minInSyncReplicas: optional('int32'),
  /** After a power loss, the end of the log may be missing. */
  mayLackMessages: withDefault('boolean', false),
  /** End of the broker's log. */
  maxOffset: optional('int64'),
} as const

/** Java: RegisterBrokerToControllerResponseHeader. The body is the {@link SyncStateSet}. */
export const RegisterBrokerToControllerResponseHeader = {
  ...GetNextBrokerIdRequestHeader,
  ...MasterHeader,
  /**
   * Only from Agena: the broker has every confirmed message if its log has reached this epoch.
   * Without the field, it may lack some.
   */
  completeFromEpoch: optional('int32'),
} as const

/** Java: GetMetaDataResponseHeader. */
export const GetMetaDataResponseHeader = {
  group: required('string'),
  controllerLeaderId: required('string'),
  controllerLeaderAddress: required('string'),
  isLeader: required('boolean'),
  /** `id:host:port`, separated by `;`. */
  peers: required('string'),
} as const

/** Java's heartbeat, and fields that only Agena's brokers send. */
export const ControllerHeartbeatHeader = {
  ...BrokerHeartbeatRequestHeader,
  /** Epoch of the master that this slave hears; 0 when it hears none. */
  heardMasterEpoch: optional('int32'),
  /** Epoch of a master that lacks confirmed messages which this slave has; 0 for none. */
  lackingMasterEpoch: optional('int32'),
  /** Bytes of its log from which it has yet to build queues, index and timer. */
  backlogBytes: optional('int64'),
  /** Whether its store could take the messages of a master. */
  canWrite: optional('boolean'),
} as const

/** The body of code 1006's request: names of groups. */
export const BrokerNames = list(text)

/** A broker in the answer to code 1006 (Java: BrokerReplicasInfo.ReplicaIdentity). */
export interface ReplicaIdentity {
  readonly brokerName: string
  readonly brokerId: number
  readonly brokerAddress: string
  readonly alive: boolean
}

/** A group in the response to code 1006 (Java: BrokerReplicasInfo.ReplicasInfo). */
export interface ReplicasInfo {
  readonly masterBrokerId: number | undefined
  readonly masterAddress: string | undefined
  readonly masterEpoch: number
  readonly syncStateSetEpoch: number
  readonly inSyncReplicas: readonly ReplicaIdentity[]
  readonly notInSyncReplicas: readonly ReplicaIdentity[]
}

const replicas: JsonShape<readonly ReplicaIdentity[]> = list(
  object({ brokerName: text, brokerId: int64, brokerAddress: text, alive: boolean }),
)

const ReplicasInfo: JsonShape<ReplicasInfo> = object({
  masterBrokerId: optionalMember(int64),
  masterAddress: optionalMember(text),
  masterEpoch: int32,
  syncStateSetEpoch: int32,
  inSyncReplicas: replicas,
  notInSyncReplicas: replicas,
})

/** The body of code 1006's response (Java: BrokerReplicasInfo). */
export const BrokerReplicasInfo = object({ replicasInfoTable: textMap(ReplicasInfo) })

/** Java: CleanControllerBrokerDataRequestHeader. */
export const CleanBrokerDataRequestHeader = {
  clusterName: optional('string'),
  brokerName: required('string'),
  /** Ids, separated by `;`; empty for all brokers of the group. */
  brokerControllerIdsToClean: withDefault('string', ''),
  isCleanLivingBroker: withDefault('boolean', false),
} as const

/** The body of code 1007's response, which a broker gives (Java: EpochEntryCache). */
export const EpochList = object({
  clusterName: text,
  brokerName: text,
  brokerId: int64,
  epochList: list(object({ epoch: int32, startOffset: int64, endOffset: int64 })),
  maxOffset: int64,
})
export type EpochList = ShapeOf<typeof EpochList>

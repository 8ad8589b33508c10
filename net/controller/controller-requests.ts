/** The requests of brokers and administrators to the controller. */
import {
  AlterSyncStateSetRequestHeader,
  AlterSyncStateSetResponseHeader,
  ApplyBrokerIdRequestHeader,
  BrokerNames,
  BrokerReplicasInfo,
  CleanBrokerDataRequestHeader,
  ControllerHeartbeatHeader,
  ElectMasterRequestHeader,
  ElectMasterResponseBody,
  GetMetaDataResponseHeader,
  GetNextBrokerIdRequestHeader,
  GetNextBrokerIdResponseHeader,
  GetReplicaInfoRequestHeader,
  MasterHeader,
  RegisterBrokerToControllerRequestHeader,
  RegisterBrokerToControllerResponseHeader,
  type ReplicasInfo,
  SyncStateSet,
} from '../protocol/controller.ts'
import { decodeHeader, encodeHeaderFields } from '../protocol/header-table.ts'
import { formatJavaProperties } from '../protocol/java-properties.ts'
import { decodeBody, encodeBody } from '../protocol/json-shape.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { formatAddress } from '../remoting/address.ts'
import type { Connection } from '../remoting/connection.ts'
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import type { Controller } from './controller.ts'
import {
  adoptMember,
  alterSet,
  applyBrokerId,
  type Candidates,
  elect,
  hasLiveMaster,
  Refusal,
  registerBroker,
  removeBrokers,
} from './group-rules.ts'
import { FIRST_BROKER_ID, FormerSet, type GroupState } from './group-state.ts'
import { addressOf, masterFields, setBody } from './role-answers.ts'

/** Java: controllerDLegerSelfId. */
const SELF_ID = 'n0'

/** Answers the requests with one code. */
export type ControllerHandler = (
  controller: Controller,
  request: RemotingCommand,
  connection: Connection,
) => RemotingCommand | Promise<RemotingCommand>

/** CONTROLLER_ALTER_SYNC_STATE_SET (1001). */
const alterSyncStateSet: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(AlterSyncStateSetRequestHeader, request.extFields)
  const { syncStateSet: set, syncStateSetEpoch: setEpoch } = decodeBody(SyncStateSet, request.body)
  const change = { master: header.masterBrokerId, epoch: header.masterEpoch, setEpoch, set }
  const result = await controller.change(header.brokerName, (state, live) =>
    alterSet(state, change, live),
  )
  if (result instanceof Refusal) return refusal(request, result)
  const fields = { newSyncStateSetEpoch: result.setEpoch }
  const extFields = encodeHeaderFields(AlterSyncStateSetResponseHeader, fields)
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body: setBody(result) })
}

/** CONTROLLER_ELECT_MASTER (1002). */
const electMaster: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(ElectMasterRequestHeader, request.extFields)
  const { brokerName, brokerId, designateElect: isNamed, leavingBrokerId: leaving } = header
  let before: GroupState | undefined
  const result = await controller.change(brokerName, (state, live) => {
    before = state
    return elect(state, { brokerId, isNamed, leaving }, live)
  })
  if (result instanceof Refusal) return refusal(request, result)
  const isSame = result === before
  return createResponse(
    request,
    isSame ? ResponseCode.CONTROLLER_MASTER_STILL_EXIST : ResponseCode.SUCCESS,
    {
      remark: isSame ? `broker ${result.master} is still the master of ${brokerName}` : undefined,
      extFields: encodeHeaderFields(MasterHeader, masterFields(result)),
      body: encodeBody(ElectMasterResponseBody, {
        brokerMemberGroup: {
          cluster: result.cluster,
          brokerName,
          brokerAddrs: new Map([...result.brokers].map(([id, { address }]) => [id, address])),
        },
        syncStateSet: result.set,
      }),
    },
  )
}

/** CONTROLLER_REGISTER_BROKER (1003). Only Agena's brokers send a body. */
const register: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(RegisterBrokerToControllerRequestHeader, request.extFields)
  const { clusterName, brokerName, brokerId, brokerAddress: address, maxOffset = Infinity } = header
  const registration = { brokerId, address, inSyncMin: header.minInSyncReplicas }
  const isShort = maxOffset < controller.confirmedOffset(brokerName)
  const former = request.body.length === 0 ? undefined : decodeBody(FormerSet, request.body)
  const member = { cluster: clusterName, brokerId, address }
  const result = await controller.change(brokerName, (stored, live) => {
    const state = former === undefined ? stored : adoptMember(stored, member, former)
    // A member of the set has every confirmed message, unless its store was restored or repaired.
    const hasLost = isShort && state?.set.includes(brokerId) === true
    const mayLackMessages = header.mayLackMessages || hasLost
    return registerBroker(state, { ...registration, mayLackMessages }, live)
  })
  if (result instanceof Refusal) return refusal(request, result)
  const isLed = hasLiveMaster(result, controller.liveBrokers(brokerName))
  const isComplete = result.set.includes(brokerId) && !isShort && !header.mayLackMessages
  const completeFromEpoch = isComplete ? (result.forcedEpoch ?? 0) : undefined
  const fields = {
    clusterName,
    brokerName,
    completeFromEpoch,
    ...(isLed ? masterFields(result) : {}),
  }
  const extFields = encodeHeaderFields(RegisterBrokerToControllerResponseHeader, fields)
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body: setBody(result) })
}

/** CONTROLLER_GET_REPLICA_INFO (1004). */
const getReplicaInfo: ControllerHandler = async (controller, request) => {
  const { brokerName } = decodeHeader(GetReplicaInfoRequestHeader, request.extFields)
  const state = await controller.read(brokerName)
  if (state === undefined) {
    const remark = `no broker ${brokerName} has registered`
    return createResponse(request, ResponseCode.CONTROLLER_BROKER_METADATA_NOT_EXIST, { remark })
  }
  const extFields = encodeHeaderFields(MasterHeader, masterFields(state))
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body: setBody(state) })
}

/**
 * CONTROLLER_GET_METADATA_INFO (1005). Every controller does all the work of a leader, so it names
 * itself, by the address that the peer has reached.
 */
const getMetadata: ControllerHandler = (controller, request, { localHost, localPort }) => {
  const address = formatAddress(localHost, localPort)
  const extFields = encodeHeaderFields(GetMetaDataResponseHeader, {
    group: controller.name,
    controllerLeaderId: SELF_ID,
    controllerLeaderAddress: address,
    isLeader: true,
    peers: `${SELF_ID}:${address}`,
  })
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

/** CONTROLLER_GET_SYNC_STATE_DATA (1006). */
const getSyncStateData: ControllerHandler = async (controller, request) => {
  const names = new Set(request.body.length === 0 ? [] : decodeBody(BrokerNames, request.body))
  const replicasInfoTable = new Map<string, ReplicasInfo>()
  for (const brokerName of names) {
    const state = await controller.read(brokerName)
    if (state === undefined) continue
    const live = controller.liveBrokers(brokerName)
    replicasInfoTable.set(brokerName, replicasInfo(brokerName, state, live))
  }
  const body = encodeBody(BrokerReplicasInfo, { replicasInfoTable })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function replicasInfo(brokerName: string, state: GroupState, live: Candidates): ReplicasInfo {
  const replicas = [...state.brokers].map(([brokerId, { address }]) => ({
    brokerName,
    brokerId,
    brokerAddress: address,
    alive: live.has(brokerId),
  }))
  return {
    masterBrokerId: state.master,
    masterAddress: addressOf(state, state.master),
    masterEpoch: state.epoch,
    syncStateSetEpoch: state.setEpoch,
    inSyncReplicas: replicas.filter(({ brokerId }) => state.set.includes(brokerId)),
    notInSyncReplicas: replicas.filter(({ brokerId }) => !state.set.includes(brokerId)),
  }
}

/** CONTROLLER_GET_NEXT_BROKER_ID (1012). */
const getNextBrokerId: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(GetNextBrokerIdRequestHeader, request.extFields)
  const state = await controller.read(header.brokerName)
  const fields = { ...header, nextBrokerId: state?.next ?? FIRST_BROKER_ID }
  const extFields = encodeHeaderFields(GetNextBrokerIdResponseHeader, fields)
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

/** CONTROLLER_APPLY_BROKER_ID (1013). */
const applyId: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(ApplyBrokerIdRequestHeader, request.extFields)
  const { clusterName: cluster, appliedBrokerId: brokerId, registerCheckCode: checkCode } = header
  const [address = ''] = checkCode.split(';')
  const result = await controller.change(header.brokerName, (state) =>
    applyBrokerId(state, { cluster, brokerId, address, checkCode }),
  )
  if (result instanceof Refusal) return refusal(request, result)
  const extFields = encodeHeaderFields(GetNextBrokerIdRequestHeader, header)
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

/** BROKER_HEARTBEAT (904), which the name server gets, too. */
export const heartbeat: ControllerHandler = (controller, request, connection) => {
  const header = decodeHeader(ControllerHeartbeatHeader, request.extFields)
  const { brokerName, brokerId } = header
  if (brokerId === undefined) {
    const remark = 'the heartbeat has no broker id'
    return createResponse(request, ResponseCode.CONTROLLER_INVALID_REQUEST, { remark })
  }
  const { epoch = 0, maxOffset = 0, electionPriority: priority = Number.MAX_SAFE_INTEGER } = header
  const { heardMasterEpoch: heardEpoch, heartbeatTimeoutMills: timeoutMs } = header
  const beat = { brokerName, brokerId, epoch, maxOffset, priority, heardEpoch, timeoutMs }
  const { confirmOffset, lackingMasterEpoch: lackingEpoch, backlogBytes, canWrite } = header
  controller.hear({ ...beat, confirmOffset, lackingEpoch, backlogBytes, canWrite }, connection)
  return createResponse(request, ResponseCode.SUCCESS)
}

/** CLEAN_BROKER_DATA (1011). */
const cleanBrokerData: ControllerHandler = async (controller, request) => {
  const header = decodeHeader(CleanBrokerDataRequestHeader, request.extFields)
  const { brokerName, brokerControllerIdsToClean: given, isCleanLivingBroker: evenLiving } = header
  const ids = given === '' ? undefined : given.split(';').map(Number)
  if (ids?.every(Number.isSafeInteger) === false) {
    const remark = `the ids to remove are "${given}", but must be numbers separated by ;`
    return createResponse(request, ResponseCode.CONTROLLER_INVALID_CLEAN_BROKER_METADATA, {
      remark,
    })
  }
  const result = await controller.change(brokerName, (state, live) =>
    removeBrokers(state, { ids, evenLiving }, live),
  )
  return result instanceof Refusal
    ? refusal(request, result)
    : createResponse(request, ResponseCode.SUCCESS)
}

/** GET_CONTROLLER_CONFIG (1010). */
const getConfig: ControllerHandler = ({ name }, request) => {
  const settings = { enableControllerInNamesrv: 'true', controllerDLegerGroup: name }
  const body = Buffer.from(formatJavaProperties(Object.entries(settings)))
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** UPDATE_CONTROLLER_CONFIG (1009). */
const updateConfig: ControllerHandler = (_controller, request) => {
  const remark = 'the settings of the controller are read at the start of its name server only'
  return createResponse(request, ResponseCode.NO_PERMISSION, { remark })
}

function refusal(request: RemotingCommand, { code, why }: Refusal): RemotingCommand {
  return createResponse(request, code, { remark: why })
}

/** The handlers of the codes that only the controller answers. */
export const CONTROLLER_HANDLERS: ReadonlyMap<number, ControllerHandler> = new Map([
  [RequestCode.CONTROLLER_ALTER_SYNC_STATE_SET, alterSyncStateSet],
  [RequestCode.CONTROLLER_ELECT_MASTER, electMaster],
  [RequestCode.CONTROLLER_REGISTER_BROKER, register],
  [RequestCode.CONTROLLER_GET_REPLICA_INFO, getReplicaInfo],
  [RequestCode.CONTROLLER_GET_METADATA_INFO, getMetadata],
  [RequestCode.CONTROLLER_GET_SYNC_STATE_DATA, getSyncStateData],
  [RequestCode.UPDATE_CONTROLLER_CONFIG, updateConfig],
  [RequestCode.GET_CONTROLLER_CONFIG, getConfig],
  [RequestCode.CLEAN_BROKER_DATA, cleanBrokerData],
  [RequestCode.CONTROLLER_GET_NEXT_BROKER_ID, getNextBrokerId],
  [RequestCode.CONTROLLER_APPLY_BROKER_ID, applyId],
])

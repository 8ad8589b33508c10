import {
  BrokerNames,
  BrokerReplicasInfo,
  CleanBrokerDataRequestHeader,
  ElectMasterRequestHeader,
  ElectMasterResponseBody,
  GetMetaDataResponseHeader,
  MasterHeader,
  type ReplicasInfo,
} from '../../protocol/controller.ts'
import { decodeHeader, type HeaderOf } from '../../protocol/header-table.ts'
import { parseJavaProperties, propertiesToMap } from '../../protocol/java-properties.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { checkedInteger } from '../instance/arguments.ts'
import { listOf, requireOptions } from '../instance/option-merge.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestBody, requestFields, settingsBody } from '../instance/request-content.ts'
import type { AdminCalls, RequestContent } from './admin-calls.ts'

/** The controllers of a group, and which of them leads. */
export type ControllerMetadata = HeaderOf<typeof GetMetaDataResponseHeader>

/** A broker to become master. */
export interface NewMaster {
  readonly clusterName: string
  /** Name of its group. */
  readonly brokerName: string
  readonly brokerId: number
}

/** Brokers that controllers are to forget. */
export interface ForgottenBrokers {
  readonly brokerName: string
  /** Only needed without `withLiving`. @default none */
  readonly clusterName?: string | undefined
  /** Ids of the brokers; an empty list forgets none. @default all of the group */
  readonly brokerIds?: readonly number[] | undefined
  /** Whether to forget brokers that live. @default false */
  readonly withLiving?: boolean | undefined
}

/** The master of a group after an election. */
export interface ElectedMaster extends HeaderOf<typeof MasterHeader> {
  /** Addresses of the group's brokers by id. */
  readonly brokerAddrs: ReadonlyMap<number, string>
}

/** Controllers, which elect masters. Every method may fail as any request. */
export class ControllerAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** The controllers that the one at `address` knows. */
  async metadata(address: string): Promise<ControllerMetadata> {
    const answer = await this.#ask(address, RequestCode.CONTROLLER_GET_METADATA_INFO)
    return readAnswer(nameOf(address), () => {
      return decodeHeader(GetMetaDataResponseHeader, answer.extFields)
    })
  }

  /** The settings of the controller at `address`. */
  async config(address: string): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.#ask(address, RequestCode.GET_CONTROLLER_CONFIG)
    return propertiesToMap(parseJavaProperties(body.toString('utf8')))
  }

  /** Changes settings of the controller at `address`. */
  async updateConfig(address: string, settings: ReadonlyMap<string, string>): Promise<void> {
    const body = settingsBody(settings)
    await this.#ask(address, RequestCode.UPDATE_CONTROLLER_CONFIG, { body })
  }

  /** The masters and replicas of groups, by broker name. */
  async replicas(
    address: string,
    brokerNames: readonly string[],
  ): Promise<ReadonlyMap<string, ReplicasInfo>> {
    const content = {
      body: requestBody('brokerNames', BrokerNames, [...listOf('brokerNames', brokerNames)]),
    }
    const code = RequestCode.CONTROLLER_GET_SYNC_STATE_DATA
    const { body } = await this.#askLeader(address, code, content)
    return readAnswer(nameOf(address), () => decodeBody(BrokerReplicasInfo, body).replicasInfoTable)
  }

  /** Makes a broker the master of its group. */
  async electMaster(address: string, broker: NewMaster): Promise<ElectedMaster> {
    const header = { ...broker, designateElect: true }
    const extFields = requestFields(ElectMasterRequestHeader, header)
    const code = RequestCode.CONTROLLER_ELECT_MASTER
    const answer = await this.#askLeader(address, code, { extFields })
    return readAnswer(nameOf(address), () => {
      const { brokerMemberGroup } = decodeBody(ElectMasterResponseBody, answer.body)
      const brokerAddrs = brokerMemberGroup?.brokerAddrs ?? new Map()
      return { ...decodeHeader(MasterHeader, answer.extFields), brokerAddrs }
    })
  }

  /** Makes the controllers forget brokers. */
  async forgetBrokers(address: string, brokers: ForgottenBrokers): Promise<void> {
    requireOptions(brokers)
    const { brokerIds, brokerName, clusterName, withLiving = false } = brokers
    const ids = brokerIds === undefined ? undefined : listOf('brokerIds', brokerIds)
    for (const brokerId of ids ?? []) checkedInteger('brokerId', brokerId, 0)
    // Controllers read an empty list as all brokers.
    if (ids?.length === 0) return
    const header = {
      clusterName,
      brokerName,
      brokerControllerIdsToClean: ids?.join(';') ?? '',
      isCleanLivingBroker: withLiving,
    }
    const extFields = requestFields(CleanBrokerDataRequestHeader, header)
    await this.#askLeader(address, RequestCode.CLEAN_BROKER_DATA, { extFields })
  }

  async #askLeader(address: string, code: RequestCode, content: RequestContent) {
    const { controllerLeaderAddress, isLeader } = await this.metadata(address)
    // A leader names itself by an IP address, which its certificate may not have.
    return this.#ask(isLeader ? address : controllerLeaderAddress || address, code, content)
  }

  #ask(address: string, code: RequestCode, content: RequestContent = {}) {
    return this.#calls.server(nameOf(address), address, code, content)
  }
}

function nameOf(address: string): string {
  return `controller ${address}`
}

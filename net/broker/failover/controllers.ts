/** The controllers of a broker's group, as the broker asks them (BrokerOuterAPI). */
import { describeError } from '../../../engine/base/errors.ts'
import type { SetChange } from '../../controller/group-rules.ts'
import { FormerSet } from '../../controller/group-state.ts'
import type { GroupNews } from '../../controller/replica-rules.ts'
import {
  AlterSyncStateSetRequestHeader,
  ApplyBrokerIdRequestHeader,
  ControllerHeartbeatHeader,
  ElectMasterRequestHeader,
  ElectMasterResponseBody,
  GetNextBrokerIdRequestHeader,
  GetNextBrokerIdResponseHeader,
  GetReplicaInfoRequestHeader,
  MasterHeader,
  RegisterBrokerToControllerRequestHeader,
  RegisterBrokerToControllerResponseHeader,
  SyncStateSet,
} from '../../protocol/controller.ts'
import { decodeHeader, encodeHeaderFields, type HeaderInput } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { ServerList } from '../../remoting/server-list.ts'
import { ReplicationError } from '../replication/replication-error.ts'

const TIMEOUT_MS = 1_000

/** What a controller tells about the group. */
export interface GroupReport {
  readonly news: GroupNews
  /** `host:port` of the master; empty while there is none. */
  readonly masterAddress: string
}

/** A controller's answer that refuses a request. */
export class ControllerRefusal extends Error {
  override readonly name = 'ControllerRefusal'
  readonly code: ResponseCode

  constructor(code: number, remark: string | undefined) {
    super(remark ?? `the controller responded with code ${code}`)
    this.code = code as ResponseCode
  }
}

interface GroupName {
  readonly clusterName: string
  readonly brokerName: string
}

export class Controllers {
  readonly #client: RemotingClient
  readonly #servers: ServerList
  readonly #group: GroupName
  #preferred = ''

  /** @param addresses at least one `host:port` */
  constructor(client: RemotingClient, addresses: readonly string[], group: GroupName) {
    this.#client = client
    this.#servers = new ServerList(() => addresses)
    this.#group = { clusterName: group.clusterName, brokerName: group.brokerName }
  }

  /** The next one to ask. */
  get #leader(): string {
    const { addresses } = this.#servers
    return addresses.includes(this.#preferred) ? this.#preferred : (addresses[0] ?? '')
  }

  /** The id for the next new broker (CONTROLLER_GET_NEXT_BROKER_ID). @throws as {@link ask} */
  async nextId(): Promise<number> {
    const extFields = encodeHeaderFields(GetNextBrokerIdRequestHeader, this.#group)
    const answer = await this.ask(
      createRequest(RequestCode.CONTROLLER_GET_NEXT_BROKER_ID, { extFields }),
    )
    return decodeHeader(GetNextBrokerIdResponseHeader, answer.extFields).nextBrokerId
  }

  /** Takes an id for this broker (CONTROLLER_APPLY_BROKER_ID). @throws as {@link ask} */
  async applyId(appliedBrokerId: number, registerCheckCode: string): Promise<void> {
    const header = { ...this.#group, appliedBrokerId, registerCheckCode }
    const extFields = encodeHeaderFields(ApplyBrokerIdRequestHeader, header)
    await this.ask(createRequest(RequestCode.CONTROLLER_APPLY_BROKER_ID, { extFields }))
  }

  /** Registers this broker at its start (CONTROLLER_REGISTER_BROKER). @throws as {@link ask} */
  async register(
    broker: Omit<HeaderInput<typeof RegisterBrokerToControllerRequestHeader>, keyof GroupName>,
    former?: Pick<GroupNews, 'epoch' | 'set' | 'setEpoch'>,
  ): Promise<GroupReport & { readonly completeFromEpoch: number | undefined }> {
    const header = { ...this.#group, ...broker }
    const extFields = encodeHeaderFields(RegisterBrokerToControllerRequestHeader, header)
    const body = former && encodeBody(FormerSet, former)
    const request = createRequest(RequestCode.CONTROLLER_REGISTER_BROKER, { extFields, body })
    try {
      const response = await this.ask(request)
      const fields = decodeHeader(RegisterBrokerToControllerResponseHeader, response.extFields)
      return { ...reportOf(response), completeFromEpoch: fields.completeFromEpoch }
    } catch (cause) {
      if (!(cause instanceof ControllerRefusal)) throw cause
      const message =
        `the controller rejects this broker: ${cause.message}. Keep its folder, which may have ` +
        'the only copy of messages. Check controllerAddr, and see "A broker that the controller ' +
        'does not know" in the manual'
      throw new ReplicationError('REPLICATION_REFUSED', message, { cause })
    }
  }

  /**
   * Asks for an election (CONTROLLER_ELECT_MASTER).
   * @param leavingBrokerId the present master, which stops: then `brokerId` is its successor
   * @throws as {@link ask}
   */
  async elect(brokerId: number, leavingBrokerId?: number): Promise<GroupReport> {
    const designateElect = leavingBrokerId !== undefined
    const header = { ...this.#group, brokerId, designateElect, leavingBrokerId }
    const extFields = encodeHeaderFields(ElectMasterRequestHeader, header)
    const request = createRequest(RequestCode.CONTROLLER_ELECT_MASTER, { extFields })
    const answer = await this.ask(request)
    const { syncStateSet } = decodeBody(ElectMasterResponseBody, answer.body)
    return reportWith(answer, syncStateSet)
  }

  /** The present state of the group (CONTROLLER_GET_REPLICA_INFO). @throws as {@link ask} */
  async groupReport(): Promise<GroupReport> {
    const extFields = encodeHeaderFields(GetReplicaInfoRequestHeader, this.#group)
    return reportOf(
      await this.ask(createRequest(RequestCode.CONTROLLER_GET_REPLICA_INFO, { extFields })),
    )
  }

  /**
   * Asks for another set, as its master (CONTROLLER_ALTER_SYNC_STATE_SET).
   * @returns the granted set @throws as {@link ask}
   */
  async alterSet({ master, epoch, setEpoch, set }: SetChange): Promise<GroupNews> {
    const extFields = encodeHeaderFields(AlterSyncStateSetRequestHeader, {
      brokerName: this.#group.brokerName,
      masterBrokerId: master,
      masterEpoch: epoch,
    })
    const body = encodeBody(SyncStateSet, { syncStateSet: set, syncStateSetEpoch: setEpoch })
    const request = createRequest(RequestCode.CONTROLLER_ALTER_SYNC_STATE_SET, { extFields, body })
    // If one controller may still grant it, the refusal of another one would prove nothing.
    const granted = decodeBody(SyncStateSet, (await this.#askAt(this.#leader, request)).body)
    return { epoch, master, set: granted.syncStateSet, setEpoch: granted.syncStateSetEpoch }
  }

  /** Tells all controllers that this broker lives. */
  beat(
    broker: Omit<HeaderInput<typeof ControllerHeartbeatHeader>, keyof GroupName>,
    onFailure: (failure: string) => void,
  ): void {
    const extFields = encodeHeaderFields(ControllerHeartbeatHeader, { ...this.#group, ...broker })
    void this.#servers.resolve()
    for (const address of this.#servers.addresses) {
      const request = createRequest(RequestCode.BROKER_HEARTBEAT, { extFields })
      this.#client.invokeOneway(address, request).catch((error: unknown) => {
        void this.#servers.refresh()
        onFailure(`controller ${address}: ${describeError(error)}`)
      })
    }
  }

  /**
   * Asks one controller after the other, until one decides.
   * @throws {ControllerRefusal}
   * @throws {ReplicationError} `REPLICATION_CONTROLLER_UNREACHABLE`: the request may have had its
   * effect, or may still have it
   */
  async ask(request: RemotingCommand): Promise<RemotingCommand> {
    const failures: string[] = []
    for (const _ of await this.#servers.resolve()) {
      try {
        return await this.#askAt(this.#leader, request)
      } catch (error) {
        if (error instanceof ControllerRefusal) throw error
        failures.push(describeError(error))
      }
    }
    throw unreachable(failures.join('; '))
  }

  /** Asks one controller. After a failure, the next request goes to the next one. */
  async #askAt(address: string, request: RemotingCommand): Promise<RemotingCommand> {
    try {
      const answer = await this.#client.invoke(address, request, TIMEOUT_MS)
      const { code, remark } = answer
      if (code === ResponseCode.SUCCESS || code === ResponseCode.CONTROLLER_MASTER_STILL_EXIST) {
        return answer
      }
      if (isDecision(code)) throw new ControllerRefusal(code, remark)
      throw unreachable(`${address}: ${remark ?? `code ${code}`}`)
    } catch (error) {
      if (error instanceof ControllerRefusal) throw error
      const { addresses } = this.#servers
      this.#preferred = addresses[(addresses.indexOf(address) + 1) % addresses.length] ?? address
      void this.#servers.refresh()
      throw error
    }
  }
}

function unreachable(why: string): ReplicationError {
  return new ReplicationError(
    'REPLICATION_CONTROLLER_UNREACHABLE',
    `no controller is available: ${why}`,
  )
}

/** A controller that is not the leading one, fails itself, or admits no request decides nothing. */
function isDecision(code: number): boolean {
  const { CONTROLLER_NOT_LEADER, NO_PERMISSION, SYSTEM_BUSY, SYSTEM_ERROR } = ResponseCode
  return ![CONTROLLER_NOT_LEADER, NO_PERMISSION, SYSTEM_BUSY, SYSTEM_ERROR].some(
    (one) => one === code,
  )
}

/** Reads an answer, or a NOTIFY_BROKER_ROLE_CHANGED, which has the same fields. */
export function reportOf(command: RemotingCommand): GroupReport {
  const { syncStateSet, syncStateSetEpoch } = decodeBody(SyncStateSet, command.body)
  return reportWith(command, syncStateSet, syncStateSetEpoch)
}

/** @param setEpoch if the body has it */
function reportWith(
  { extFields }: RemotingCommand,
  set: readonly number[],
  setEpoch?: number,
): GroupReport {
  const header = decodeHeader(MasterHeader, extFields)
  const news = {
    epoch: header.masterEpoch ?? 0,
    master: header.masterBrokerId,
    set,
    setEpoch: setEpoch ?? header.syncStateSetEpoch ?? 0,
    defaultMin: header.defaultMinInSync,
  }
  return { news, masterAddress: header.masterAddress ?? '' }
}

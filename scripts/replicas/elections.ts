/** The controller's view of a replica group, and what an operator can ask it to do. */
import { setTimeout as sleep } from 'node:timers/promises'
import { AdminClient, type ReplicasInfo } from '../../net/client/admin/index.ts'
import {
  ClientError,
  type ClientTls,
  type Credentials,
  silentLogger,
} from '../../net/client/index.ts'
import { BrokerNames, BrokerReplicasInfo } from '../../net/protocol/controller.ts'
import { decodeBody, encodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'

const POLL_MS_MIN = 10
const POLL_MS_MAX = 200

export interface Member {
  readonly name: string
  /** `host:port` for clients. */
  readonly address: string
  readonly isRunning: boolean
}

export interface Term<M> {
  readonly master: M
  readonly epoch: number
}

/** The `host:port` of the servers that a group has. */
export interface Control {
  readonly nameServer?: string | undefined
  /** Without one, the roles are fixed. */
  readonly controller?: string | undefined
}

/** Polls until there is a result. A text from `poll` says why there is none yet. */
export type Wait = <T extends object | true>(
  awaited: string,
  poll: () => Promise<T | string>,
) => Promise<T>

export interface ElectionsOptions {
  readonly control: Control
  readonly brokerName: string
  readonly clusterName: string
  readonly credentials?: Credentials | undefined
  readonly tls?: ClientTls
  /** @default gives up after a minute */
  readonly wait?: Wait
}

export class Elections<M extends Member> implements AsyncDisposable {
  readonly members: M[] = []
  readonly #options: ElectionsOptions
  readonly #wait: Wait
  #admin: AdminClient | undefined

  constructor(options: ElectionsOptions) {
    this.#options = options
    this.#wait = options.wait ?? waitUpTo(60_000)
  }

  get nameServer(): string {
    return required(this.#options.control.nameServer, 'name server')
  }

  get controller(): string {
    return required(this.#options.control.controller, 'controller')
  }

  get admin(): AdminClient {
    const { control, credentials, tls } = this.#options
    const nameServers = [control.nameServer ?? this.controller]
    this.#admin ??= new AdminClient({ nameServers, credentials, tls, logger: silentLogger })
    return this.#admin
  }

  member(name: string): M {
    const found = this.members.find((member) => member.name === name)
    return required(found, `member ${name}`)
  }

  /** Undefined until a broker has registered. */
  async state(): Promise<ReplicasInfo | undefined> {
    const { brokerName } = this.#options
    // `controllers.replicas` would first ask for the leading controller, which doubles the cost.
    const code = RequestCode.CONTROLLER_GET_SYNC_STATE_DATA
    const content = { body: encodeBody(BrokerNames, [brokerName]) }
    const { body } = await this.admin.ask(this.controller, code, content)
    return decodeBody(BrokerReplicasInfo, body).replicasInfoTable.get(brokerName)
  }

  /** Waits until the controller names a running master, which is not `former`. */
  term(former?: M): Promise<Term<M>> {
    return this.#wait('election', async () => {
      const state = await this.state()
      const master = this.members.find(({ address }) => address === state?.masterAddress)
      if (state === undefined || master?.isRunning !== true || master === former) {
        return `no master is elected: ${JSON.stringify(state)}`
      }
      return { master, epoch: state.masterEpoch }
    })
  }

  /** Waits until the name server leads clients to the elected master. */
  routedTerm(): Promise<Term<M>> {
    return this.#wait('route', async () => {
      const term = await this.term()
      const masters = (await this.admin.masters()).map(({ address }) => address)
      return masters.includes(term.master.address) ? term : `the masters are ${masters.join()}`
    })
  }

  /** Waits until exactly these members are in the in-sync set, and have the log as it is now. */
  whenInSync(members = this.members.filter(({ isRunning }) => isRunning)): Promise<Term<M>> {
    let endOffset: number | undefined
    return this.#wait('in-sync-set', async () => {
      const term = await this.term()
      const state = await this.state()
      const wrong = this.members.find((member) => {
        const replica = inSyncReplica(state, member)
        return members.includes(member) ? replica?.alive !== true : replica !== undefined
      })
      if (wrong !== undefined) return `the set is wrong for ${wrong.name}: ${JSON.stringify(state)}`
      endOffset ??= await this.logEnd(term.master)
      for (const member of members) {
        const end = await this.logEnd(member)
        if (end >= endOffset) continue
        const reason = `the log of ${member.name} ends at ${end}, before ${endOffset}`
        // An election may have truncated the log.
        endOffset = Math.min(endOffset, await this.logEnd(term.master))
        return reason
      }
      return (await this.term()).epoch === term.epoch ? term : 'elections do not end'
    })
  }

  async logEnd({ address }: M): Promise<number> {
    return (await this.admin.brokers.epochs(address)).maxOffset
  }

  /** Hands over to a member as soon as it is in sync, as `agena admin electMaster` does. */
  async handOverTo(member: M): Promise<void> {
    const { clusterName, brokerName } = this.#options
    await this.#wait('handover', async () => {
      const state = await this.state()
      if (state?.masterAddress === member.address) return true
      const replica = inSyncReplica(state, member)
      if (replica?.alive !== true) return `${member.name} is not in sync: ${JSON.stringify(state)}`
      const elected = { clusterName, brokerName, brokerId: replica.brokerId }
      await this.admin.controllers.electMaster(this.controller, elected)
      return true
    })
  }

  /** Removes the ids that wiped members had before, as the manual says. */
  async forgetReplaced(): Promise<void> {
    const { clusterName, brokerName } = this.#options
    await this.#wait('replacement', async () => {
      const state = await this.state()
      if (state === undefined) return 'the controller does not know the group'
      const brokerIds = replicasOf(state)
        .filter(({ brokerAddress, brokerId }) => brokerId !== latestId(state, brokerAddress))
        .map(({ brokerId }) => brokerId)
      const forgotten = { clusterName, brokerName, brokerIds }
      await this.admin.controllers.forgetBrokers(this.controller, forgotten)
      return true
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#admin?.close()
  }
}

/** A {@link Wait} that takes a failed request for a missing result. */
export function waitUpTo(limitMs: number): Wait {
  return async (awaited, poll) => {
    const startMs = performance.now()
    for (;;) {
      const result = await poll().catch((error: unknown) => {
        if (error instanceof ClientError) return error.message
        throw error
      })
      if (typeof result !== 'string') return result
      const waitedMs = performance.now() - startMs
      if (waitedMs > limitMs) throw new Error(`no ${awaited} in ${limitMs} ms: ${result}`)
      await sleep(Math.min(POLL_MS_MAX, POLL_MS_MIN + waitedMs / 4))
    }
  }
}

function required<T>(value: T | undefined, name: string): T {
  if (value === undefined) throw new Error(`this group has no ${name}`)
  return value
}

function replicasOf(state: ReplicasInfo): ReplicasInfo['inSyncReplicas'] {
  return [...state.inSyncReplicas, ...state.notInSyncReplicas]
}

/** A member gets a new id when it is wiped. */
function latestId(state: ReplicasInfo, address: string): number {
  const replicas = replicasOf(state).filter(({ brokerAddress }) => brokerAddress === address)
  return Math.max(...replicas.map(({ brokerId }) => brokerId))
}

function inSyncReplica(state: ReplicasInfo | undefined, { address }: Member) {
  return state?.inSyncReplicas.find(({ brokerId }) => brokerId === latestId(state, address))
}

import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { AdminClient, type ReplicasInfo } from '../../../../net/client/admin/index.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { BrokerNames, BrokerReplicasInfo } from '../../../../net/protocol/controller.ts'
import { decodeBody, encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { freeBrokerPort, freePort } from '../../../../scripts/java/free-ports.ts'
import { EtcdServer } from '../../../helpers/etcd-server.ts'
import { coalesced } from '../coalesced.ts'
import type { Deployment, Term } from '../deployment.ts'
import { attempt, type Findings } from '../model/findings.ts'
import { Timeline } from '../model/timeline.ts'
import { commandOf, MEMBER_NAMES } from './builds.ts'
import type { GroupNetwork } from './group-network.ts'
import { Member } from './member.ts'
import { ServerProcess } from './server-process.ts'
import { ADMIN, BROKER_NAME, BROKER_SETTINGS, CLUSTER_NAME } from './settings.ts'

const WATCH_INTERVAL_MS = 1_000

/** Three brokers, a name server that elects their master, and etcd. */
export class ElectedGroup implements Deployment {
  readonly members: readonly Member[]
  readonly nameServer: ServerProcess
  readonly nameServerAddress: string
  readonly etcd: EtcdServer
  readonly admin: AdminClient
  readonly timeline = new Timeline()
  /** All terms that were seen, oldest first. */
  readonly terms: Term[] = []
  /** The group as the controller has it. */
  readonly state = coalesced(() => this.#askState())
  readonly #findings: Findings
  readonly #watch: NodeJS.Timeout

  /** Starts etcd only. @param network one in which this process runs. @default loopback */
  static async create(
    folder: string,
    findings: Findings,
    network?: GroupNetwork,
  ): Promise<ElectedGroup> {
    // On a loopback address of its own, no other test takes the port of a server that is down.
    const host = network?.ownHost ?? `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`
    const port = await freePort()
    const address = `${host}:${port}`
    const settings = { ...BROKER_SETTINGS, namesrvAddr: address, controllerAddr: address }
    const members: Member[] = []
    for (const name of MEMBER_NAMES) {
      const ports = { port: await freeBrokerPort(), grpcPort: await freePort() }
      const place = network?.placeOf(name) ?? { host }
      members.push(new Member({ name, ...place, ...ports, folder, settings, findings }))
    }
    const etcd = await EtcdServer.start()
    const words = ['namesrv', '--host', host, '--port', `${port}`, '--controller', etcd.url]
    const nameServer = new ServerProcess('namesrv', words, join(folder, 'namesrv.log'), findings)
    return new ElectedGroup(members, nameServer, address, etcd, findings)
  }

  private constructor(
    members: readonly Member[],
    nameServer: ServerProcess,
    nameServerAddress: string,
    etcd: EtcdServer,
    findings: Findings,
  ) {
    this.members = members
    this.nameServer = nameServer
    this.nameServerAddress = nameServerAddress
    this.etcd = etcd
    this.#findings = findings
    const nameServers = [nameServerAddress]
    this.admin = new AdminClient({ nameServers, credentials: ADMIN, logger: silentLogger })
    this.#watch = setInterval(() => void attempt(() => this.state()), WATCH_INTERVAL_MS)
  }

  /** Whether the members run different builds, or will after the next restart. */
  get isMixed(): boolean {
    const commands = this.members.flatMap(({ name, command }) => [command, commandOf(name, false)])
    return new Set(commands).size > 1
  }

  async start(): Promise<void> {
    await this.nameServer.start()
    await Promise.all(this.members.map((member) => member.start()))
    await this.whenWhole()
  }

  /** The timeline learns of elections that no fault caused. */
  async #askState(): Promise<ReplicasInfo | undefined> {
    const askedMs = Date.now()
    // `controllers.replicas` would first ask for the leading controller, which doubles the cost.
    const code = RequestCode.CONTROLLER_GET_SYNC_STATE_DATA
    const content = { body: encodeBody(BrokerNames, [BROKER_NAME]) }
    const { body } = await this.admin.ask(this.nameServerAddress, code, content)
    const state = decodeBody(BrokerReplicasInfo, body).replicasInfoTable.get(BROKER_NAME)
    if (state === undefined) return undefined
    this.timeline.noteEpochs(state.masterEpoch + state.syncStateSetEpoch, askedMs)
    const master = this.members.find(({ address }) => address === state.masterAddress)
    if (master !== undefined && state.masterEpoch > (this.terms.at(-1)?.epoch ?? 0)) {
      this.terms.push({ master, epoch: state.masterEpoch })
      this.#findings.trace(`${master.name} leads in epoch ${state.masterEpoch}`)
    }
    return state
  }

  /** Waits until the controller names a running master. */
  term(other?: Member): Promise<Term> {
    return this.#findings.insist('election', async () => {
      const state = await this.state()
      const master = this.members.find(({ address }) => address === state?.masterAddress)
      if (state === undefined || master?.isRunning !== true || master === other) {
        return `no master is elected: ${JSON.stringify(state)}`
      }
      return { master, epoch: state.masterEpoch }
    })
  }

  /** Waits until all members are in the in-sync set, and have the log as it is now. */
  async whenWhole(): Promise<void> {
    let endOffset: number | undefined
    await this.#findings.insist('in-sync-set', async () => {
      const { master, epoch } = await this.term()
      const state = await this.state()
      const outside = this.members.filter((member) => idInSet(state, member) === undefined)
      if (outside.length > 0) return `${namesOf(outside)} not in sync: ${JSON.stringify(state)}`
      endOffset ??= await this.logEnd(master)
      for (const member of this.members) {
        const end = await this.logEnd(member)
        if (end >= endOffset) continue
        const reason = `the log of ${member.name} ends at ${end}, before ${endOffset}`
        // An election may have truncated the log.
        endOffset = Math.min(endOffset, await this.logEnd(master))
        return reason
      }
      return (await this.term()).epoch === epoch || 'elections do not end'
    })
  }

  async logEnd(member: Member): Promise<number> {
    return (await this.admin.brokers.epochs(member.address)).maxOffset
  }

  /** Whether the controller has a member in the in-sync set, and gets its heartbeats. */
  async isInSync(member: Member): Promise<boolean> {
    return idInSet(await this.state(), member) !== undefined
  }

  /** Hands over to a member, as soon as it is in sync. */
  async elect(member: Member): Promise<void> {
    await this.#findings.insist('handover', async () => {
      const state = await this.state()
      if (state?.masterAddress === member.address) return true
      const brokerId = idInSet(state, member)
      if (brokerId === undefined) return `${member.name} is not in sync: ${JSON.stringify(state)}`
      const elected = { clusterName: CLUSTER_NAME, brokerName: BROKER_NAME, brokerId }
      await this.admin.controllers.electMaster(this.nameServerAddress, elected)
      return true
    })
  }

  /** Removes the ids that wiped members had before, as the manual says. */
  async forgetReplaced(): Promise<void> {
    await this.#findings.insist('replacement', async () => {
      const state = await this.state()
      if (state === undefined) return 'the controller does not know the group'
      const brokerIds = replicasOf(state)
        .filter(({ brokerAddress, brokerId }) => brokerId !== latestId(state, brokerAddress))
        .map(({ brokerId }) => brokerId)
      if (brokerIds.length === 0) return true
      const forgotten = { clusterName: CLUSTER_NAME, brokerName: BROKER_NAME, brokerIds }
      await this.admin.controllers.forgetBrokers(this.nameServerAddress, forgotten)
      return true
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#watch)
    await Promise.all([...this.members, this.nameServer].map((server) => server.stop('SIGKILL')))
    await this.etcd[Symbol.asyncDispose]()
    await this.admin.close()
  }
}

function replicasOf(state: ReplicasInfo): ReplicasInfo['inSyncReplicas'] {
  return [...state.inSyncReplicas, ...state.notInSyncReplicas]
}

function latestId(state: ReplicasInfo, address: string): number {
  const replicas = replicasOf(state).filter(({ brokerAddress }) => brokerAddress === address)
  return Math.max(...replicas.map(({ brokerId }) => brokerId))
}

/** The id of a member that is alive and in the in-sync set. */
function idInSet(state: ReplicasInfo | undefined, { address }: Member): number | undefined {
  if (state === undefined) return undefined
  const id = latestId(state, address)
  return state.inSyncReplicas.some(({ brokerId, alive }) => alive && brokerId === id)
    ? id
    : undefined
}

function namesOf(members: readonly Member[]): string {
  return members.map(({ name }) => name).join(', ')
}

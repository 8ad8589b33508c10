import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import type { ReplicasInfo } from '../../../../net/client/admin/index.ts'
import { freeBrokerPort, freePort } from '../../../../scripts/java/free-ports.ts'
import { Elections } from '../../../../scripts/replicas/elections.ts'
import { EtcdServer } from '../../../helpers/etcd-server.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { coalesced } from '../coalesced.ts'
import type { Deployment, Term } from '../deployment.ts'
import { attempt, type Findings } from '../model/findings.ts'
import { Timeline } from '../model/timeline.ts'
import type { Bucket } from './bucket.ts'
import { commandOf, MEMBER_NAMES } from './builds.ts'
import type { GroupNetwork } from './group-network.ts'
import { Member } from './member.ts'
import { ServerProcess } from './server-process.ts'
import {
  ADMIN,
  BROKER_NAME,
  BROKER_SETTINGS,
  CLUSTER_NAME,
  DISK_MEGABYTES,
  NAME_SERVER_WORDS,
} from './settings.ts'

const WATCH_INTERVAL_MS = 1_000

interface Surroundings {
  /** One in which this process runs. @default loopback */
  readonly network?: GroupNetwork | undefined
  /** The tier, which the group disposes of. @default none */
  readonly bucket?: Bucket
  /** @default false */
  readonly enableLmq?: boolean
  /** They replace those of {@link BROKER_SETTINGS}. @default none */
  readonly ownSettings?: Readonly<Record<string, string | number>>
}

/** Three brokers, a name server that elects their master, and etcd. */
export class ElectedGroup extends Elections<Member> implements Deployment {
  readonly brokerName = BROKER_NAME
  readonly nameServerProcess: ServerProcess
  readonly nameServerAddress: string
  readonly etcd: EtcdServer
  readonly bucket: Bucket | undefined
  readonly timeline = new Timeline()
  /** All terms that were seen, oldest first. */
  readonly terms: Term[] = []
  readonly #state = coalesced(() => this.#askState())
  readonly #findings: Findings
  readonly #watch: NodeJS.Timeout

  /** Starts etcd only. */
  static async create(
    folder: string,
    findings: Findings,
    { network, bucket, enableLmq, ownSettings }: Surroundings,
  ): Promise<ElectedGroup> {
    // On a loopback address of its own, no other test takes the port of a server that is down.
    const host = network?.ownHost ?? `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`
    const port = await freePort()
    const address = `${host}:${port}`
    const settings = {
      ...BROKER_SETTINGS,
      ...bucket?.settings,
      ...(enableLmq && { enableLmq }),
      ...ownSettings,
      namesrvAddr: address,
      controllerAddr: address,
    }
    const members: Member[] = []
    for (const name of MEMBER_NAMES) {
      const ports = { port: await freeBrokerPort(), grpcPort: await freePort() }
      const place = network?.placeOf(name) ?? { host }
      const disk = SmallDisk.mount(DISK_MEGABYTES)
      members.push(new Member({ name, ...place, ...ports, folder, disk, settings, findings }))
    }
    const etcd = await EtcdServer.start()
    const words = [
      ...NAME_SERVER_WORDS,
      '--host',
      host,
      '--port',
      `${port}`,
      '--controller',
      etcd.url,
    ]
    const nameServer = new ServerProcess('namesrv', words, join(folder, 'namesrv.log'), findings)
    return new ElectedGroup(members, nameServer, address, etcd, bucket, findings)
  }

  private constructor(
    members: readonly Member[],
    nameServer: ServerProcess,
    address: string,
    etcd: EtcdServer,
    bucket: Bucket | undefined,
    findings: Findings,
  ) {
    super({
      control: { nameServer: address, controller: address },
      brokerName: BROKER_NAME,
      clusterName: CLUSTER_NAME,
      credentials: ADMIN,
      wait: (rule, poll) => findings.insist(rule, poll),
    })
    this.members.push(...members)
    this.nameServerProcess = nameServer
    this.nameServerAddress = address
    this.etcd = etcd
    this.bucket = bucket
    this.#findings = findings
    this.#watch = setInterval(() => void attempt(() => this.state()), WATCH_INTERVAL_MS)
  }

  /** Whether the members run different builds, or will after the next restart. */
  get isMixed(): boolean {
    const commands = this.members.flatMap(({ name, command }) => [command, commandOf(name, false)])
    return new Set(commands).size > 1
  }

  async start(): Promise<void> {
    await this.nameServerProcess.start()
    await Promise.all(this.members.map((member) => member.start()))
    await this.whenWhole()
  }

  override state(): Promise<ReplicasInfo | undefined> {
    return this.#state()
  }

  /** Waits until all members are in the in-sync set, and have the log as it is now. */
  async whenWhole(): Promise<void> {
    await this.whenInSync(this.members)
  }

  /** Whether the controller has a member in the in-sync set, and gets its heartbeats. */
  async isInSync({ address }: Member): Promise<boolean> {
    const replicas = (await this.state())?.inSyncReplicas ?? []
    return replicas.some(({ alive, brokerAddress }) => alive && brokerAddress === address)
  }

  elect(member: Member): Promise<void> {
    return this.handOverTo(member)
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#watch)
    const servers = [...this.members, this.nameServerProcess]
    await Promise.all(servers.map((server) => server.stop('SIGKILL')))
    await Promise.all(this.members.map((member) => member.unmount()))
    await this.etcd[Symbol.asyncDispose]()
    await this.bucket?.[Symbol.asyncDispose]()
    await super[Symbol.asyncDispose]()
  }

  /** The timeline learns of elections that no fault caused. */
  async #askState(): Promise<ReplicasInfo | undefined> {
    const askedMs = Date.now()
    const state = await super.state()
    if (state === undefined) return undefined
    this.timeline.noteEpochs(state.masterEpoch + state.syncStateSetEpoch, askedMs)
    const master = this.members.find(({ address }) => address === state.masterAddress)
    if (master !== undefined && state.masterEpoch > (this.terms.at(-1)?.epoch ?? 0)) {
      this.terms.push({ master, epoch: state.masterEpoch })
      this.#findings.trace(`${master.name} leads in epoch ${state.masterEpoch}`)
    }
    return state
  }
}

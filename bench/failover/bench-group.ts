import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalEtcd } from '../../net/cli/replicas/local-etcd.ts'
import { AdminClient, type ReplicasInfo } from '../../net/client/admin/index.ts'
import { type ClientOptions, silentLogger } from '../../net/client/index.ts'
import { freeBrokerPort, freePort } from '../../scripts/java/free-ports.ts'
import { AgenaProgram } from '../agena-program.ts'
import { retried } from './retried.ts'

const BROKER_NAME = 'bench'
const CLUSTER_NAME = 'DefaultCluster'
const MEMBER_COUNT = 3
const POLL_MS = 200
/** A member that was killed may have to check a long log. */
const IN_SYNC_MS_MAX = 1_800_000
/** Queues and index lag by less than this while only probes are sent. */
const STEADY_LAG_BYTES = 2 ** 20

interface BenchGroupParts {
  readonly folder: string
  readonly isNew: boolean
  readonly etcd: LocalEtcd
  readonly nameServer: AgenaProgram
  /** Of the name server. */
  readonly address: string
  readonly settings: readonly string[]
}

/** An elected group of three brokers on loopback, with a name server and etcd. */
export class BenchGroup implements AsyncDisposable {
  readonly clientOptions: ClientOptions
  readonly admin: AdminClient
  /** False when the data is that of an earlier run. */
  readonly isNew: boolean
  readonly #parts: BenchGroupParts
  readonly #ports: number[] = []
  readonly #members: AgenaProgram[] = []

  /**
   * @param settings of the brokers, each as `key=value`
   * @param keptFolder has the data, also of an earlier run. @default a temporary one
   */
  static async start(settings: readonly string[], keptFolder?: string): Promise<BenchGroup> {
    const folder = keptFolder ?? mkdtempSync(join(tmpdir(), 'agena-bench-failover-'))
    const isNew = !existsSync(join(folder, 'etcd'))
    const etcd = await LocalEtcd.start(join(folder, 'etcd'), silentLogger)
    // Also after an error or a signal: the stores are large.
    process.on('exit', () => {
      etcd.kill()
      if (keptFolder === undefined) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
    })
    const port = await freePort()
    const words = ['namesrv', '--port', `${port}`, '--controller', etcd.url]
    const nameServer = await AgenaProgram.start(words, folder)
    const address = `127.0.0.1:${port}`
    const group = new BenchGroup({ folder, isNew, etcd, nameServer, address, settings })
    for (let count = 0; count < MEMBER_COUNT; count += 1) group.#ports.push(await freeBrokerPort())
    await Promise.all(group.#ports.map((_, member) => group.startMember(member)))
    return group
  }

  private constructor(parts: BenchGroupParts) {
    this.#parts = parts
    this.isNew = parts.isNew
    this.clientOptions = { nameServers: [parts.address], logger: silentLogger }
    this.admin = new AdminClient(this.clientOptions)
  }

  async startMember(member: number): Promise<void> {
    const { address, settings: given } = this.#parts
    const folder = join(this.#parts.folder, `broker-${member}`)
    const settings = [
      ...[`brokerName=${BROKER_NAME}`, 'enableControllerMode=true', 'minInSyncReplicas=2'],
      ...[`controllerAddr=${address}`, ...given],
    ]
    const words = [
      ...['broker', '--broker-port', `${this.#ports[member]}`, '--data', join(folder, 'store')],
      ...['-n', address, ...settings.flatMap((setting) => ['--set', setting])],
    ]
    this.#members[member] = await AgenaProgram.start(words, folder)
  }

  /** The number of the member with an address. */
  memberAt(address: string): number {
    return this.#ports.findIndex((port) => address.endsWith(`:${port}`))
  }

  killMember(member: number): Promise<void> {
    return this.#members[member]!.end('SIGKILL')
  }

  async state(): Promise<ReplicasInfo> {
    const groups = await this.admin.controllers.replicas(this.#parts.address, [BROKER_NAME])
    return groups.get(BROKER_NAME)!
  }

  /** Waits until all members are in sync. @returns the address of the master */
  async whenInSync(): Promise<string> {
    const endMs = performance.now() + IN_SYNC_MS_MAX
    for (; performance.now() < endMs; await sleep(POLL_MS)) {
      const { inSyncReplicas, masterAddress } = await this.state()
      const isWhole = inSyncReplicas.filter(({ alive }) => alive).length === MEMBER_COUNT
      if (isWhole && masterAddress !== undefined) return masterAddress
    }
    throw new Error(`the members are not in sync: ${JSON.stringify(await this.state())}`)
  }

  /**
   * Waits until all members have also built their queues and timers. @returns as {@link whenInSync}
   */
  async whenSteady(): Promise<string> {
    for (const port of this.#ports) {
      for (; ; await sleep(POLL_MS)) {
        await this.whenInSync()
        const rows = await retried(() => this.admin.brokers.runtime(`127.0.0.1:${port}`))
        const isBuilt = Number(rows.get('dispatchBehindBytes')) < STEADY_LAG_BYTES
        if (isBuilt && Number(rows.get('timerOffsetBehind')) === 0) break
      }
    }
    return this.whenInSync()
  }

  /** Hands the group over to a member, as `agena admin electMaster` does. */
  async elect(member: number): Promise<void> {
    const { inSyncReplicas } = await this.state()
    const { brokerId } = inSyncReplicas.find((one) => this.memberAt(one.brokerAddress) === member)!
    const master = { clusterName: CLUSTER_NAME, brokerName: BROKER_NAME, brokerId }
    await this.admin.controllers.electMaster(this.#parts.address, master)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin.close()
    // Without a controller, nobody is elected while the members stop.
    await this.#parts.nameServer.end('SIGKILL')
    await Promise.all(this.#members.map((member) => member.end('SIGTERM')))
    await this.#parts.etcd.close()
  }
}

import { AdminClient, type ReplicasInfo } from '../../../../net/client/admin/index.ts'
import type { ClientOptions, ReceivedMessage } from '../../../../net/client/index.ts'
import { type Credentials, silentLogger } from '../../../../net/client/index.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { LocalGroup } from '../../../helpers/replicas/local-group.ts'
import { until } from '../../../helpers/until.ts'
import { BROKER_NAME, TOPICS, USERS } from './fixture.ts'
import type { Server, Servers } from './servers.ts'

const SETTINGS = [
  'mappedFileSizeCommitLog=32768',
  'mappedFileSizeConsumeQueue=2000',
  'mappedFileSizeTimerLog=65536',
  'maxHashSlotNum=64',
  'maxIndexNum=512',
  'fileReservedTime=8760',
  'accessControl=enforce',
  `innerClientAuthenticationCredentials=${JSON.stringify(USERS.brokers)}`,
]
/** A busy machine must not cause a failover. */
const GROUP_SETTINGS = [
  'minInSyncReplicas=2',
  'controllerHeartBeatTimeoutMills=10000',
  'haMaxTimeSlaveNotCatchup=5000',
]

export interface DeploymentOptions {
  readonly servers: Servers
  /** Parent folder of the brokers' stores. */
  readonly directory: string
  /** URL of etcd. With it, the name server elects the master. */
  readonly etcdUrl?: string | undefined
  /** Ports of the brokers, by the name of their store's folder. @default free ports */
  readonly ports?: ReadonlyMap<string, number> | undefined
}

/** A name server and the brokers of one name, with access control. */
export class Deployment implements AsyncDisposable {
  readonly #options: DeploymentOptions
  readonly #nameServer: Server
  readonly #group: LocalGroup
  readonly nameServerAddress: string
  readonly admin: AdminClient

  static async start(options: DeploymentOptions): Promise<Deployment> {
    return new Deployment(options, await options.servers.startNameServer(options.etcdUrl))
  }

  private constructor(options: DeploymentOptions, nameServer: Server) {
    this.#options = options
    this.#nameServer = nameServer
    this.nameServerAddress = nameServer.address
    const isElected = options.etcdUrl !== undefined
    const control = {
      nameServer: nameServer.address,
      controller: isElected ? nameServer.address : undefined,
    }
    const names = { brokerName: BROKER_NAME, clusterName: 'DefaultCluster' }
    const settings = [...SETTINGS, ...(isElected ? GROUP_SETTINGS : [])]
    this.#group = new LocalGroup(
      { control, ...names, credentials: USERS.admin, settings },
      options.directory,
    )
    this.admin = this.#group.admin
    for (const [name, port] of options.ports ?? []) this.#group.add(name, port)
  }

  /** `host:port` of the running brokers, by the name of their store's folder. */
  get addresses(): ReadonlyMap<string, string> {
    const running = this.#group.members.filter(({ isRunning }) => isRunning)
    return new Map(running.map(({ name, address }) => [name, address]))
  }

  clientOptions(credentials: Credentials | undefined): ClientOptions {
    return { nameServers: [this.nameServerAddress], credentials, logger: silentLogger }
  }

  async startBroker(name: string, moreSettings: readonly string[] = []): Promise<void> {
    await this.#options.servers.startBroker(this.#group, name, moreSettings)
  }

  /** Starts a slave of a group without a controller. */
  startSlave(name: string, brokerId: number): Promise<void> {
    return this.startBroker(name, ['brokerRole=SLAVE', `brokerId=${brokerId}`])
  }

  /** Waits until `count` slaves have the whole log of the master. */
  async slavesCaughtUp(count: number): Promise<void> {
    const master = await this.master()
    await until(async () => {
      const { haConnectionInfo } = await this.admin.brokers.haStatus(master)
      return haConnectionInfo.filter(({ diff }) => diff === 0).length === count
    })
  }

  stopBroker(name: string, signal: NodeJS.Signals): Promise<void> {
    return signal === 'SIGKILL' ? this.#group.kill(name) : this.#group.stop(name)
  }

  /** Stops the name server first, so that it elects no master while the brokers end. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    await this.#nameServer.stop(signal)
    await Promise.all([...this.addresses.keys()].map((name) => this.stopBroker(name, signal)))
  }

  /** The controller's view of the group. */
  async replicas(): Promise<ReplicasInfo> {
    return (await this.#group.state())!
  }

  /** Waits until a running broker is registered as the master, and returns its address. */
  async master(): Promise<string> {
    let address = ''
    await until(async () => {
      const brokers = await this.admin.brokers.list()
      address = brokers.find(({ brokerId }) => brokerId === 0)?.address ?? ''
      return [...this.addresses.values()].includes(address)
    })
    return address
  }

  /** Waits until exactly the running brokers are in sync. */
  async inSync(): Promise<void> {
    await this.#group.whenInSync()
  }

  /** Runs an `agena` command as the Super user, and returns the lines of its output. */
  async run(words: readonly string[]): Promise<readonly string[]> {
    const { accessKey, secretKey } = USERS.admin
    const env = { AGENA_ACCESS_KEY: accessKey, AGENA_SECRET_KEY: secretKey }
    const end = await runAgena([...words, '-n', this.nameServerAddress], { env })
    if (end.exitCode !== 0) throw new Error(`agena ${words.join(' ')}: ${end.stderr}`)
    return end.stdout.split('\n').filter((line) => line !== '')
  }

  /** Reads all messages that consumers can see. */
  async readAll(): Promise<readonly ReceivedMessage[]> {
    // A new client has no route to an earlier master.
    await using admin = new AdminClient(this.clientOptions(USERS.admin))
    const messages: ReceivedMessage[] = []
    for (const topic of TOPICS) {
      for (const queueId of [0, 1]) {
        const queue = { topic, brokerName: BROKER_NAME, queueId }
        let page = await admin.messages.read(queue, 0)
        while (page.status === 'FOUND') {
          messages.push(...page.messages)
          page = await admin.messages.read(queue, page.nextOffset)
        }
      }
    }
    return messages
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGTERM')
    await this.#group[Symbol.asyncDispose]()
  }
}

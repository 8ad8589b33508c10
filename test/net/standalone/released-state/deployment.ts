import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { AdminClient, type ReplicasInfo } from '../../../../net/client/admin/index.ts'
import type { ClientOptions, ReceivedMessage } from '../../../../net/client/index.ts'
import { type Credentials, silentLogger } from '../../../../net/client/index.ts'
import { freeBrokerPort } from '../../../../scripts/java/free-ports.ts'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { until } from '../../../helpers/until.ts'
import { BROKER_NAME, TOPICS, USERS } from './fixture.ts'

const SET_CLOCK = new URL('../../../helpers/set-clock.js', import.meta.url).href
const SETTINGS = [
  `brokerName=${BROKER_NAME}`,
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
  'enableControllerMode=true',
  'minInSyncReplicas=2',
  'controllerHeartBeatTimeoutMills=10000',
  'haMaxTimeSlaveNotCatchup=5000',
]

export interface DeploymentOptions {
  /** Parent folder of the brokers' stores. */
  readonly directory: string
  /** URL of etcd. With it, the name server elects the master. */
  readonly etcdUrl?: string | undefined
  /** Time to set the servers' clocks to, in milliseconds since 1970. @default the real time */
  readonly nowMs?: number | undefined
  /** Ports of the brokers, by the name of their store's folder. @default free ports */
  readonly ports?: ReadonlyMap<string, number> | undefined
}

/** A name server and the brokers of one name, each in a process, with access control. */
export class Deployment implements AsyncDisposable {
  readonly #options: DeploymentOptions
  readonly #env: Readonly<Record<string, string>>
  readonly #nameServer: AgenaProcess
  readonly #brokers = new Map<string, AgenaProcess>()
  readonly nameServerAddress: string
  /** `host:port` of the running brokers, by the name of their store's folder. */
  readonly addresses = new Map<string, string>()
  readonly admin: AdminClient

  static async start(options: DeploymentOptions): Promise<Deployment> {
    const { directory, etcdUrl, nowMs } = options
    const clockFile = join(directory, 'clock')
    writeFileSync(clockFile, String(nowMs === undefined ? 0 : nowMs - Date.now()))
    const env = { NODE_OPTIONS: `--import=${SET_CLOCK}`, AGENA_CLOCK_FILE: clockFile }
    const controller = etcdUrl === undefined ? [] : ['--controller', etcdUrl]
    const nameServer = new AgenaProcess(['namesrv', '--port', '0', ...controller], { env })
    const { namesrv = '' } = await nameServer.ready()
    return new Deployment(options, env, nameServer, namesrv)
  }

  private constructor(
    options: DeploymentOptions,
    env: Readonly<Record<string, string>>,
    nameServer: AgenaProcess,
    address: string,
  ) {
    this.#options = options
    this.#env = env
    this.#nameServer = nameServer
    this.nameServerAddress = address
    this.admin = new AdminClient(this.clientOptions(USERS.admin))
  }

  clientOptions(credentials: Credentials | undefined): ClientOptions {
    return { nameServers: [this.nameServerAddress], credentials, logger: silentLogger }
  }

  async startBroker(name: string, moreSettings: readonly string[] = []): Promise<void> {
    const { directory, etcdUrl, ports } = this.#options
    const elected =
      etcdUrl === undefined ? [] : [...GROUP_SETTINGS, `controllerAddr=${this.nameServerAddress}`]
    const settings = [...SETTINGS, ...elected, ...moreSettings].flatMap((line) => ['--set', line])
    const port = ports?.get(name) ?? (await freeBrokerPort())
    const place = ['--data', join(directory, name), '--broker-port', String(port)]
    const words = ['broker', '-n', this.nameServerAddress, ...place, ...settings]
    const broker = new AgenaProcess(words, { env: this.#env })
    this.#brokers.set(name, broker)
    this.addresses.set(name, (await broker.ready())['broker']!)
  }

  async stopBroker(name: string, signal: NodeJS.Signals): Promise<void> {
    await this.#brokers.get(name)!.stop(signal)
    this.#brokers.delete(name)
    this.addresses.delete(name)
  }

  /** Stops the name server first, so that it elects no master while the brokers end. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    await this.#nameServer.stop(signal)
    await Promise.all([...this.#brokers.keys()].map((name) => this.stopBroker(name, signal)))
  }

  /** The controller's view of the group. */
  async replicas(): Promise<ReplicasInfo> {
    const groups = await this.admin.controllers.replicas(this.nameServerAddress, [BROKER_NAME])
    return groups.get(BROKER_NAME)!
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
    const running = [...this.addresses.values()].toSorted().join()
    await until(async () => {
      const { inSyncReplicas } = await this.replicas()
      const addresses = inSyncReplicas.map(({ brokerAddress }) => brokerAddress)
      return addresses.toSorted().join() === running
    })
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
    await this.admin.close()
    await this.stop('SIGKILL')
  }
}

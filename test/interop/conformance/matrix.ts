import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { startAgena } from '../agena-peers.ts'
import type { Cluster, Side } from '../cluster.ts'
import { JavaToolbox } from '../java-toolbox.ts'
import { makeScratch, type Scratch, startCluster } from '../lane.ts'
import { Security } from '../security.ts'
import { AgenaProgram } from './agena-program.ts'
import type { ClientProgram } from './client-program.ts'
import type { Column } from './columns.ts'
import type { Pair } from './stage.ts'

/** Settings of both brokers. */
const SETTINGS: Readonly<Record<string, string>> = {
  // Short delays, so that scenarios with retries take seconds.
  messageDelayLevel: '1s 2s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s',
  // With true, the broker resets offsets without a request to the consumers.
  useServerSideResetOffset: 'false',
  traceTopicEnable: 'true',
  recallMessageEnable: 'true',
  // With the default, a broker first checks a transaction up to 36 s after its send.
  transactionCheckInterval: '3000',
}

/** RocketMQ delivers a message twice if it checks a transaction whose commit it has not stored. */
const JAVA_SETTINGS = { transactionOpBatchInterval: '50' }

/** Broker of one or two columns. */
class MatrixBroker {
  cluster!: Cluster
  readonly #side: Side
  readonly #scratch: string
  readonly #settings: Readonly<Record<string, string>>
  readonly #restarted = Promise.withResolvers<void>()
  #restartRequests = 0
  #ports: { readonly nameServer: number; readonly broker: number } | undefined

  constructor(side: Side, scratch: string, settings = SETTINGS) {
    this.#settings = settings
    this.#side = side
    this.#scratch = scratch
  }

  async start(): Promise<void> {
    this.#ports ??= { nameServer: await freePort(), broker: await freeBrokerPort() }
    const settings = { ...this.#settings, ...(this.#side === 'java' ? JAVA_SETTINGS : {}) }
    const options = { scratch: this.#scratch, settings, ports: this.#ports }
    // A control run has no broker of RocketMQ with the settings of the secured one.
    const isOpen = this.#settings === SETTINGS
    this.cluster = await (isOpen ? startCluster(this.#side, options) : startAgena(options))
  }

  /** Restarts the broker once, when all its columns have requested it. */
  async restart(columnCount: number): Promise<void> {
    this.#restartRequests += 1
    if (this.#restartRequests === columnCount) {
      this.#restart().then(this.#restarted.resolve, this.#restarted.reject)
    }
    await this.#restarted.promise
  }

  async #restart(): Promise<void> {
    await this.cluster.stop()
    await this.start()
  }
}

type Brokers = Readonly<Record<Side | 'secured', MatrixBroker>>

/** The brokers, both clients, and Java's tools. */
export class Matrix implements AsyncDisposable {
  readonly #scratch: Scratch
  readonly #brokers: Brokers
  readonly #security: Security
  readonly #clients: Readonly<Record<Side, ClientProgram>>
  readonly #tools: JavaToolbox
  #startedClients = 0

  private constructor(
    { scratch, security }: { readonly scratch: Scratch; readonly security: Security },
    brokers: Brokers,
    tools: JavaToolbox,
    agena: AgenaProgram,
  ) {
    this.#scratch = scratch
    this.#security = security
    this.#brokers = brokers
    this.#tools = tools
    this.#clients = { java: tools, agena }
  }

  static async open(): Promise<Matrix> {
    const scratch = await makeScratch('conformance')
    const folder = async (name: string): Promise<string> => {
      const path = join(scratch.path, name)
      await mkdir(path)
      return path
    }
    const java = new MatrixBroker('java', await folder('java'))
    const agena = new MatrixBroker('agena', await folder('agena'))
    const security = await Security.open()
    const settings = { ...SETTINGS, ...security.brokerSettings }
    const secured = new MatrixBroker('agena', await folder('secured'), settings)
    const tools = JavaToolbox.start(await folder('tools'), security.javaProperties)
    await Promise.all([java.start(), agena.start(), secured.start(), tools])
    const program = new AgenaProgram(await folder('agena-client'))
    return new Matrix({ scratch, security }, { java, agena, secured }, await tools, program)
  }

  /**
   * @param name begins the names of all topics and groups of the scenario
   * @param running all columns in which the scenario runs
   */
  async pairOf(column: Column, name: string, running: readonly Column[]): Promise<Pair> {
    const isSecured = column.isSecured === true
    const broker = this.#brokerOf(column)
    const columnCount = running.filter((other) => this.#brokerOf(other) === broker).length
    return {
      user: isSecured ? await this.#security.createUser(broker.cluster, name) : {},
      root: isSecured ? this.#security.root : {},
      client: this.#clients[column.client],
      startClient: () => this.#startClient(column.client),
      get cluster() {
        return broker.cluster
      },
      tools: this.#tools,
      restartBroker: () => broker.restart(columnCount),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of Object.values(this.#clients)) await client[Symbol.asyncDispose]()
    await this.#security[Symbol.asyncDispose]()
    for (const { cluster } of Object.values(this.#brokers)) await cluster.kill()
    await this.#scratch[Symbol.asyncDispose]()
  }

  #brokerOf({ broker, isSecured }: Column): MatrixBroker {
    return this.#brokers[isSecured === true ? 'secured' : broker]
  }

  async #startClient(side: Side): Promise<ClientProgram> {
    this.#startedClients += 1
    const scratch = join(this.#scratch.path, `client-${this.#startedClients}`)
    await mkdir(scratch)
    return side === 'java'
      ? JavaToolbox.start(scratch, this.#security.javaProperties)
      : new AgenaProgram(scratch)
  }
}

/** Three brokers, a controller and a client, each in a network namespace of its own. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import process from 'node:process'
import { createInterface, type Interface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { etcdArguments } from '../../../net/cli/replicas/local-etcd.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until } from '../../helpers/until.ts'
import { TrialNetwork } from './trial-network.ts'

const LOAD = fileURLToPath(new URL('./trial-load.js', import.meta.url))
const PORT = 10_911
const ETCD_URL = 'http://127.0.0.1:2379'
const ETCD_PEER_URL = 'http://127.0.0.1:2380'
const NAME_SERVER_PORT = 9876
const BROKERS = ['one', 'two', 'three'] as const
export type BrokerSpace = (typeof BROKERS)[number]
const SETTINGS = [
  ...['brokerName=g', 'enableControllerMode=true', 'minInSyncReplicas=2'],
  ...['mappedFileSizeCommitLog=67108864', 'defaultTopicQueueNums=4'],
]

/** How a client saw a fault. */
export interface SeenPause {
  /** The longest time without an acknowledgement. */
  readonly pauseMs: number
  /** Time since the last one. */
  readonly sinceAckMs: number
  readonly acknowledged: number
}

export interface CheckedSends {
  readonly acknowledged: number
  /** Sends that failed, and were tried again by the program. */
  readonly failureCount: number
  readonly brokers: readonly CheckedBroker[]
}

interface CheckedBroker {
  readonly address: string
  readonly lostCount: number
  readonly lost: readonly string[]
  readonly disordered: readonly string[]
}

export class TrialCluster implements AsyncDisposable {
  readonly network = new TrialNetwork(['control', ...BROKERS, 'client'])
  readonly #folder = temporaryFolder('trials')
  readonly #programs: ChildProcess[] = []
  readonly #brokers = new Map<BrokerSpace, AgenaProcess>()
  #etcd!: ChildProcess
  #nameServer!: AgenaProcess
  #load!: ChildProcess
  #answers!: Interface

  static async start(): Promise<TrialCluster> {
    const cluster = new TrialCluster()
    await cluster.startEtcd()
    await cluster.startNameServer()
    await Promise.all(BROKERS.map((name) => cluster.startBroker(name)))
    await cluster.#startLoad()
    await cluster.whole()
    return cluster
  }

  /** The broker that leads, as the controller knows. */
  get master(): BrokerSpace {
    return BROKERS.find((name) => this.network.hostOf(name) === this.#lastElection[1])!
  }

  get epoch(): number {
    return Number(this.#lastElection[2])
  }

  get #lastElection(): RegExpMatchArray {
    const elections = this.#nameServer.stderr.matchAll(
      /\(([\d.]+):\d+\) is the master in epoch (\d+)/g,
    )
    return [...elections].at(-1)!
  }

  async startBroker(name: BrokerSpace): Promise<void> {
    const words = [
      ...['broker', '--host', this.network.hostOf(name), '--broker-port', `${PORT}`],
      ...['--data', join(this.#folder.path, name), '-n', this.#nameServerAddress],
      ...[...SETTINGS, `controllerAddr=${this.#nameServerAddress}`].flatMap((one) => [
        '--set',
        one,
      ]),
    ]
    const broker = new AgenaProcess(words, { under: this.network.under(name) })
    this.#brokers.set(name, broker)
    await broker.ready()
  }

  /** Waits until all brokers have all messages. */
  whole(): Promise<void> {
    return until(async () => (await this.#ask<readonly number[]>('set')).length === BROKERS.length)
  }

  signal(name: BrokerSpace, signal: NodeJS.Signals): void {
    this.#brokers.get(name)?.child.kill(signal)
  }

  /** How the client got on since a moment, in ms since 1970. */
  pause(sinceMs: number): Promise<SeenPause> {
    return this.#ask(`pause ${sinceMs}`)
  }

  /** Ends the sends, and compares all brokers with what was acknowledged. */
  check(): Promise<CheckedSends> {
    const addresses = BROKERS.map((name) => `${this.network.hostOf(name)}:${PORT}`)
    return this.#ask(`check ${addresses.join(' ')}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.#programs) program.kill('SIGKILL')
    for (const broker of this.#brokers.values()) await broker[Symbol.asyncDispose]()
    await this.#nameServer?.[Symbol.asyncDispose]()
    this.network[Symbol.dispose]()
    this.#folder[Symbol.dispose]()
  }

  get #nameServerAddress(): string {
    return `${this.network.hostOf('control')}:${NAME_SERVER_PORT}`
  }

  async startEtcd(): Promise<void> {
    const folder = join(this.#folder.path, 'etcd')
    this.#etcd = this.#spawn('control', 'etcd', etcdArguments(folder, ETCD_URL, ETCD_PEER_URL))
    await once(this.#etcd, 'spawn')
  }

  killEtcd(): void {
    this.#etcd.kill('SIGKILL')
  }

  /** The name server is also the only controller. */
  async startNameServer(): Promise<void> {
    const place = ['--host', this.network.hostOf('control'), '--port', `${NAME_SERVER_PORT}`]
    const words = ['namesrv', ...place, '--controller', ETCD_URL]
    this.#nameServer = new AgenaProcess(words, { under: this.network.under('control') })
    await this.#nameServer.ready()
  }

  killNameServer(): void {
    this.#nameServer.child.kill('SIGKILL')
  }

  async #startLoad(): Promise<void> {
    const load = this.#spawn('client', process.execPath, [LOAD, this.#nameServerAddress])
    this.#load = load
    this.#answers = createInterface({ input: load.stdout! })
    load.on('exit', () => this.#answers.emit('line', ''))
    await until(async () => (await this.pause(0)).acknowledged > 0)
  }

  async #ask<Answer>(command: string): Promise<Answer> {
    this.#load.stdin!.write(`${command}\n`)
    const [line] = (await once(this.#answers, 'line')) as [string]
    if (line === '') throw new Error('the client has ended, see its error')
    return JSON.parse(line) as Answer
  }

  #spawn(space: string, program: string, words: readonly string[]): ChildProcess {
    const [ip = '', ...rest] = [...this.network.under(space), program, ...words]
    const errors = program === 'etcd' ? 'ignore' : 'inherit'
    const child = spawn(ip, rest, { stdio: ['pipe', 'pipe', errors] })
    this.#programs.push(child)
    return child
  }
}

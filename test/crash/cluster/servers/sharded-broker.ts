import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { SHARD_PORT_STRIDE } from '../../../../net/cli/shards/shard-plan.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { freePort, freeShardPorts } from '../../../../scripts/java/free-ports.ts'
import { brokerWords } from '../../../../scripts/replicas/replica-group.ts'
import { type Http2Proxy, startHttp2Proxy } from '../../../helpers/http2-proxy.ts'
import type { Deployment, Term } from '../deployment.ts'
import type { Findings } from '../model/findings.ts'
import { Timeline } from '../model/timeline.ts'
import { Member } from './member.ts'
import { ServerProcess } from './server-process.ts'
import { ADMIN, BROKER_NAME, BROKER_SETTINGS, NAME_SERVER_WORDS } from './settings.ts'

const SHARD_COUNT_MAX = 3
/** Shards need no credentials of their own. */
const { innerClientAuthenticationCredentials: _, ...COMMON } = BROKER_SETTINGS
const SETTINGS = { ...COMMON, enableControllerMode: false, minInSyncReplicas: 1 }

/** The command starts its process. */
class Shard extends Member {
  pid: number | undefined

  override get isRunning(): boolean {
    return this.pid !== undefined
  }
}

interface Parts {
  readonly folder: string
  readonly findings: Findings
  readonly host: string
  readonly nameServerPort: number
  readonly ports: Awaited<ReturnType<typeof freeShardPorts>>
  /** Also those that are added later. */
  readonly shards: readonly Shard[]
  readonly proxy: Http2Proxy
}

/**
 * `agena broker --shards`, a name server, and HAProxy in front of the gRPC ports. The first shard
 * is the model's master, and each of its starts is a term.
 */
export class ShardedBroker implements Deployment {
  readonly brokerName = `${BROKER_NAME}-0`
  readonly sharedReports = ['users', 'acls', 'groups', 'request-modes']
  readonly nameServerAddress: string
  readonly proxyAddress: string
  readonly admin: AdminClient
  readonly timeline = new Timeline()
  readonly terms: Term[] = []
  readonly isMixed = false
  members: readonly Shard[] = []
  readonly #parts: Parts
  readonly #nameServer: ServerProcess
  #command: ServerProcess | undefined
  /** The shards that the command has restarted. It waits longer each time, and then gives up. */
  readonly #restarted: number[] = []

  static async create(folder: string, findings: Findings): Promise<ShardedBroker> {
    const host = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`
    const ports = await freeShardPorts(SHARD_COUNT_MAX)
    const shards = Array.from({ length: SHARD_COUNT_MAX }, (_one, index) => {
      const shift = index * SHARD_PORT_STRIDE
      const place = { host, port: ports.broker + shift, grpcPort: ports.grpc + shift }
      const name = `shard-${index}`
      return new Shard({ ...place, name, folder: join(folder, 'a'), findings, settings: {} })
    })
    const targets = shards.map(({ grpcAddress }) => grpcAddress)
    const [nameServerPort, proxy] = [await freePort(), await startHttp2Proxy('haproxy', targets)]
    return new ShardedBroker({ folder, findings, host, nameServerPort, ports, shards, proxy })
  }

  private constructor(parts: Parts) {
    const { findings, folder, host, nameServerPort } = parts
    const words = [...NAME_SERVER_WORDS, '--host', host, '--port', `${nameServerPort}`]
    this.#parts = parts
    this.#nameServer = new ServerProcess('namesrv', words, join(folder, 'namesrv.log'), findings)
    this.nameServerAddress = `${host}:${nameServerPort}`
    this.proxyAddress = parts.proxy.address
    const nameServers = [this.nameServerAddress]
    this.admin = new AdminClient({ nameServers, credentials: ADMIN, logger: silentLogger })
  }

  async start(): Promise<void> {
    await this.#nameServer.start()
    await this.#startCommand(2)
  }

  /** Ends the command with all its shards, and starts it again. */
  restart(signal: 'SIGKILL' | 'SIGTERM', count = this.members.length): Promise<void> {
    return this.timeline.duringRestart(async () => {
      await this.#stopCommand(signal)
      await this.#startCommand(count)
    })
  }

  /** @returns false if there are no ports for another */
  async addShard(): Promise<boolean> {
    if (this.members.length === SHARD_COUNT_MAX) return false
    await this.restart('SIGTERM', this.members.length + 1)
    return true
  }

  /** Resolves when the command has restarted it. */
  async killShard(index: number): Promise<void> {
    if (this.#restarted.filter((one) => one === index).length === 2) await this.restart('SIGKILL')
    this.#restarted.push(index)
    await this.timeline.duringRestart(async () => {
      const shard = this.members[index]!
      const { length } = this.#command!.output
      process.kill(shard.pid!, 'SIGKILL')
      shard.pid = undefined
      const [, pid] = await this.#parts.findings.insist('shard-restart', async () => {
        const since = this.#command!.output.slice(length)
        return /is ready again at \S+, pid (\d+)\D/.exec(since) ?? `${shard.name} is down`
      })
      this.#noteStart(shard, Number(pid))
    })
  }

  term(): Promise<Term> {
    return this.#parts.findings.insist('restart', async () => {
      return this.members[0]!.isRunning ? this.terms.at(-1)! : 'the first shard is down'
    })
  }

  async elect(): Promise<void> {
    await this.term()
  }

  async logEnd({ address }: Member): Promise<number> {
    return Number((await this.admin.brokers.runtime(address)).get('commitLogMaxOffset'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.proxy[Symbol.asyncDispose]()
    await Promise.all([this.#command?.stop('SIGKILL'), this.#nameServer.stop('SIGKILL')])
    await this.admin.close()
  }

  async #startCommand(count: number): Promise<void> {
    const { findings, folder, host, ports, shards } = this.#parts
    const own = { namesrvAddr: this.nameServerAddress, grpcServerPort: ports.grpc }
    const settings = Object.entries({ ...SETTINGS, ...own }).map((pair) => pair.join('='))
    const place = { name: 'a', host, port: ports.broker, directory: join(folder, 'a') }
    const words = [...brokerWords(place, settings), '--shards', `${count}`]
    this.#command = new ServerProcess('a', words, join(folder, 'a.log'), findings)
    this.#restarted.length = 0
    this.members = shards.slice(0, count)
    await this.#command.start()
    const pids = /shard-pids=(\S+)/.exec(this.#command.output)![1]!.split(',')
    for (const [index, shard] of this.members.entries()) this.#noteStart(shard, Number(pids[index]))
  }

  async #stopCommand(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    for (const shard of this.members) {
      if (signal === 'SIGKILL') process.kill(shard.pid!, signal)
      shard.pid = undefined
    }
    await this.#command!.stop(signal)
  }

  #noteStart(shard: Shard, pid: number): void {
    shard.pid = pid
    this.#parts.findings.trace(`${shard.name} is ready`)
    if (shard === this.members[0]) this.terms.push({ master: shard, epoch: this.terms.length + 1 })
  }
}

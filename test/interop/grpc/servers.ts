/** The servers that the gRPC clients are tested with. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { SHARD_PORT_STRIDE } from '../../../net/cli/shards/shard-plan.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import type { ClientOptions } from '../../../net/client/index.ts'
import { freePort, freeShardPorts } from '../../../scripts/java/free-ports.ts'
import type { JavaProcess } from '../../../scripts/java/java-process.ts'
import { CuttingProxy } from '../../helpers/cutting-proxy.ts'
import { type Http2Proxy, type ProxyProgram, startHttp2Proxy } from '../../helpers/http2-proxy.ts'
import { startAgena } from '../agena-peers.ts'
import type { Cluster, PeerOptions } from '../cluster.ts'
import { startJavaBroker } from '../java-peers.ts'
import { type SecuredRequest, type Security, securedOptions } from '../security.ts'
import { startApacheProxy } from './apache-proxy.ts'
import { ReplicaPair } from './replica-pair.ts'

const REQUEST_TIMEOUT_MS = 60_000

const BROKERS = {
  Agena: startAgena,
  Apache: startJavaBroker,
  Pair: (options: PeerOptions) => ReplicaPair.start(options),
}

export interface ServerKind {
  readonly title: string
  readonly broker: keyof typeof BROKERS
  /** Clients connect to Apache's proxy in cluster mode. */
  readonly hasProxy: boolean
  /** The proxy's `enableBatchAck`. */
  readonly hasBatchAck: boolean
  /** The broker enforces TLS and access control, and creates no topics or groups. */
  readonly isSecured: boolean
  /** Clients connect to this load balancer, with TLS. @default none */
  readonly balancer?: ProxyProgram
  /** @default a single broker */
  readonly shards?: number
}

export const agena: ServerKind = {
  title: 'on Agena',
  broker: 'Agena',
  hasProxy: false,
  hasBatchAck: false,
  isSecured: false,
}
export const securedAgena: ServerKind = {
  ...agena,
  title: 'on Agena as a least-privileged user over TLS',
  isSecured: true,
}
export const proxiedAgena: ServerKind = {
  ...agena,
  title: "on Agena behind Apache's proxy",
  hasProxy: true,
}
export const batchedAgena: ServerKind = {
  ...proxiedAgena,
  title: "on Agena behind Apache's proxy with batch acknowledgments",
  hasBatchAck: true,
}
export const replicatedAgena: ServerKind = {
  ...agena,
  title: 'on a replica group of Agena',
  broker: 'Pair',
}
export const balancedAgenas = (['nginx', 'haproxy'] as const).map((balancer): ServerKind => {
  return { ...securedAgena, title: `on Agena behind ${balancer}`, balancer }
})
export const balancedShards = balancedAgenas.map((kind): ServerKind => {
  return { ...kind, title: `on two shards behind ${kind.balancer}`, shards: 2 }
})
/** A scenario that fails here is wrong itself. */
export const control: ServerKind = {
  ...proxiedAgena,
  title: "on Apache's broker behind Apache's proxy",
  broker: 'Apache',
}

const BROKER_SETTINGS = {
  // A segment must hold the largest message.
  mappedFileSizeCommitLog: String(16 * 1024 * 1024),
  enableLmq: 'true',
  enableMultiDispatch: 'true',
  recallMessageEnable: 'true',
  transactionTimeOut: '1000',
  transactionCheckInterval: '1000',
  transactionCheckMax: '1000',
}

export class GrpcServer implements AsyncDisposable {
  readonly kind: ServerKind
  /** Options of a remoting client that may do everything. */
  readonly rootOptions: ClientOptions
  readonly admin: AdminClient
  /** Port of the gRPC endpoint on 127.0.0.1. */
  #port: number
  readonly #security: Security
  readonly #options: PeerOptions
  readonly #mappings: CuttingProxy[] = []
  #cluster: Cluster
  #proxy: JavaProcess | undefined
  #balancer: Http2Proxy | undefined

  static async start(kind: ServerKind, scratch: string, security: Security): Promise<GrpcServer> {
    await mkdir(scratch, { recursive: true })
    const { shards = 1 } = kind
    const { broker, grpc: port } = await freeShardPorts(shards)
    const closed = { autoCreateTopicEnable: 'false', autoCreateSubscriptionGroup: 'false' }
    const settings = {
      ...BROKER_SETTINGS,
      ...(kind.hasProxy ? {} : { grpcServerPort: String(port) }),
      ...(kind.isSecured ? { ...security.brokerSettings, ...closed } : {}),
    }
    const ports = { nameServer: await freePort(), broker }
    const options = { scratch, settings, ports, ...(shards > 1 ? { shards } : {}) }
    const cluster = await BROKERS[kind.broker](options)
    const server = new GrpcServer({ kind, port, security, options, cluster })
    try {
      const proxy = {
        ...kind,
        scratch: join(scratch, 'proxy'),
        nameServer: cluster.nameServer,
        port,
      }
      if (kind.hasProxy) server.#proxy = await startApacheProxy(proxy)
      if (kind.balancer !== undefined) await server.#balance(kind.balancer, shards)
    } catch (error) {
      await server[Symbol.asyncDispose]()
      throw error
    }
    return server
  }

  private constructor(parts: {
    readonly kind: ServerKind
    readonly port: number
    readonly security: Security
    readonly options: PeerOptions
    readonly cluster: Cluster
  }) {
    this.kind = parts.kind
    this.#port = parts.port
    this.#security = parts.security
    this.#options = parts.options
    this.#cluster = parts.cluster
    this.rootOptions = {
      nameServers: [parts.cluster.nameServer],
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      ...securedOptions(parts.kind.isSecured ? parts.security.root : {}),
    }
    this.admin = new AdminClient(this.rootOptions)
  }

  /** The broker's remoting address. */
  get broker(): string {
    return this.#cluster.broker
  }

  /** The gRPC addresses. */
  get endpoints(): readonly string[] {
    if (this.kind.broker !== 'Pair') return [`127.0.0.1:${this.#port}`]
    const { master, slave } = this.pair
    return [master, slave].map(({ grpcPort }) => `127.0.0.1:${grpcPort}`)
  }

  get pair(): ReplicaPair {
    if (this.#cluster instanceof ReplicaPair) return this.#cluster
    throw new Error(`no replicas ${this.kind.title}`)
  }

  /** On a secured server, creates a user for the topics and groups that begin with its name. */
  async createUser(name: string): Promise<SecuredRequest> {
    return this.kind.isSecured ? this.#security.createUser(this.#cluster, name) : {}
  }

  /**
   * Forwards another port to the gRPC port, for as long as the server runs. The Node client ends
   * its process if a connection breaks right after its shutdown.
   */
  async mapPort(): Promise<CuttingProxy> {
    const mapping = await CuttingProxy.start(() => this.#port)
    this.#mappings.push(mapping)
    return mapping
  }

  /** Ends Agena and starts it again on the same store and ports. A master returns as a slave. */
  async restart(how: 'stop' | 'kill'): Promise<void> {
    if (this.kind.broker === 'Pair') return this.pair.failOver(how)
    await this.#cluster[how]()
    this.#cluster = await startAgena(this.#options)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin.close()
    for (const mapping of this.#mappings) await mapping[Symbol.asyncDispose]()
    await this.#proxy?.kill()
    await this.#balancer?.[Symbol.asyncDispose]()
    await this.#cluster.kill()
  }

  async #balance(program: ProxyProgram, length: number): Promise<void> {
    const targetOf = (_: unknown, at: number) => `127.0.0.1:${this.#port + at * SHARD_PORT_STRIDE}`
    const settings = this.#security.brokerSettings
    const tlsPaths = [settings['tls.server.certPath']!, settings['tls.server.keyPath']!]
    this.#balancer = await startHttp2Proxy(program, Array.from({ length }, targetOf), tlsPaths)
    this.#port = this.#balancer.port
  }
}

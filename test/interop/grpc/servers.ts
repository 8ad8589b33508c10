/** The servers that the gRPC clients are tested with. */
import { mkdir } from 'node:fs/promises'
import { AdminClient } from '../../../net/client/admin/index.ts'
import type { ClientOptions } from '../../../net/client/index.ts'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { CuttingProxy } from '../../helpers/cutting-proxy.ts'
import { startAgena } from '../agena-peers.ts'
import type { Cluster, PeerOptions } from '../cluster.ts'
import { type SecuredRequest, type Security, securedOptions } from '../security.ts'

const REQUEST_TIMEOUT_MS = 60_000

export interface ServerKind {
  readonly title: string
  /** The broker enforces TLS and access control, and creates no topics or groups. */
  readonly isSecured: boolean
}

export const agena: ServerKind = {
  title: 'on Agena',
  isSecured: false,
}
export const securedAgena: ServerKind = {
  title: 'on Agena as a least-privileged user over TLS',
  isSecured: true,
}

const BROKER_SETTINGS = {
  // A segment must hold the largest message.
  mappedFileSizeCommitLog: String(16 * 1024 * 1024),
  recallMessageEnable: 'true',
  transactionTimeOut: '1000',
  transactionCheckInterval: '1000',
  transactionCheckMax: '1000',
}

export class GrpcServer implements AsyncDisposable {
  readonly kind: ServerKind
  /** Port of the gRPC endpoint on 127.0.0.1. */
  readonly port: number
  /** Options of a remoting client that may do everything. */
  readonly rootOptions: ClientOptions
  readonly admin: AdminClient
  readonly #security: Security
  readonly #options: PeerOptions
  readonly #mappings: CuttingProxy[] = []
  #cluster: Cluster

  static async start(kind: ServerKind, scratch: string, security: Security): Promise<GrpcServer> {
    await mkdir(scratch, { recursive: true })
    const port = await freePort()
    const closed = { autoCreateTopicEnable: 'false', autoCreateSubscriptionGroup: 'false' }
    const settings = {
      ...BROKER_SETTINGS,
      grpcServerPort: String(port),
      ...(kind.isSecured ? { ...security.brokerSettings, ...closed } : {}),
    }
    const ports = { nameServer: await freePort(), broker: await freeBrokerPort() }
    const options = { scratch, settings, ports }
    return new GrpcServer({ kind, port, security, options, cluster: await startAgena(options) })
  }

  private constructor(parts: {
    readonly kind: ServerKind
    readonly port: number
    readonly security: Security
    readonly options: PeerOptions
    readonly cluster: Cluster
  }) {
    this.kind = parts.kind
    this.port = parts.port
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

  /** On a secured server, creates a user for the topics and groups that begin with its name. */
  async createUser(name: string): Promise<SecuredRequest> {
    return this.kind.isSecured ? this.#security.createUser(this.#cluster, name) : {}
  }

  /**
   * Forwards another port to the gRPC port, for as long as the server runs. The Node client ends
   * its process if a connection breaks right after its shutdown.
   */
  async mapPort(): Promise<CuttingProxy> {
    const mapping = await CuttingProxy.start(() => this.port)
    this.#mappings.push(mapping)
    return mapping
  }

  /** Ends Agena and starts it again on the same store and ports. */
  async restart(how: 'stop' | 'kill'): Promise<void> {
    await this.#cluster[how]()
    this.#cluster = await startAgena(this.#options)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin.close()
    for (const mapping of this.#mappings) await mapping[Symbol.asyncDispose]()
    await this.#cluster.kill()
  }
}

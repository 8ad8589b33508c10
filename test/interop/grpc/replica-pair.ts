/** Two brokers under a controller. Each has a mapped gRPC port, advertised for `localhost`. */
import { freePort } from '../../../scripts/java/free-ports.ts'
import { CuttingProxy } from '../../helpers/cutting-proxy.ts'
import { EtcdControl } from '../../helpers/replicas/etcd-control.ts'
import type { LocalGroup } from '../../helpers/replicas/local-group.ts'
import { startAgena } from '../agena-peers.ts'
import type { Cluster, PeerOptions } from '../cluster.ts'
import { AGENA_ELECTED, asPeer, interopGroup } from '../elected-group.ts'

export interface Replica {
  readonly name: string
  readonly grpcPort: number
  readonly mapping: CuttingProxy
  start(): Promise<unknown>
}

export class ReplicaPair implements Cluster {
  readonly #group: LocalGroup
  /** The master is the first. */
  readonly #replicas: Replica[] = []

  static async start({ settings = {} }: PeerOptions): Promise<ReplicaPair> {
    const pair = new ReplicaPair(interopGroup(await EtcdControl.start()))
    const shared = Object.entries(settings).map((entry) => entry.join('='))
    try {
      for (const name of ['first', 'second']) await pair.#add(name, shared)
      await pair.#group.whenInSync()
    } catch (error) {
      await pair.kill()
      throw error
    }
    return pair
  }

  private constructor(group: LocalGroup) {
    this.#group = group
  }

  get master(): Replica {
    return this.#replicas[0]!
  }

  get slave(): Replica {
    return this.#replicas[1]!
  }

  get nameServer(): string {
    return this.#group.nameServer
  }

  get broker(): string {
    return this.#group.member(this.master.name).address
  }

  get dataDirectory(): string {
    return this.#group.path(this.master.name)
  }

  /** Ends the master, and starts it again after the slave was promoted. */
  async failOver(how: 'stop' | 'kill'): Promise<void> {
    // On a busy machine the slave may have left the in-sync set, and could then not be elected.
    await this.#group.whenInSync()
    await this.#group[how](this.master.name)
    this.#replicas.reverse()
    await this.#group.routedTerm()
    await this.slave.start()
    await this.#group.whenInSync()
  }

  async stop(): Promise<void> {
    for (const { name } of this.#replicas) await this.#group.stop(name)
    await this.kill()
  }

  async kill(): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    for (const { mapping } of this.#replicas) await mapping[Symbol.asyncDispose]()
  }

  async #add(name: string, shared: readonly string[]): Promise<void> {
    const grpcPort = await freePort()
    const mapping = await CuttingProxy.start(() => grpcPort)
    const own = [
      `grpcServerPort=${grpcPort}`,
      `grpcAdvertisedAddresses=localhost=127.0.0.1:${mapping.port}`,
    ]
    const start = () =>
      this.#group.start(name, asPeer(startAgena), [...shared, ...AGENA_ELECTED, ...own])
    this.#replicas.push({ name, grpcPort, mapping, start })
    await start()
  }
}

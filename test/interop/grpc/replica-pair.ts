/** Two brokers under a controller. Each has a mapped gRPC port, advertised for `localhost`. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { NameServer } from '../../../net/namesrv/index.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { CuttingProxy } from '../../helpers/cutting-proxy.ts'
import { EtcdServer } from '../../helpers/etcd-server.ts'
import { startAgena } from '../agena-peers.ts'
import type { Cluster, PeerOptions } from '../cluster.ts'
import { leaderOf, replicasOf } from '../elected-group.ts'
import { waitFor } from '../wait-for.ts'

export interface Replica {
  readonly grpcPort: number
  readonly mapping: CuttingProxy
  readonly options: PeerOptions
  process: Cluster
}

export class ReplicaPair implements Cluster {
  readonly #etcd: EtcdServer
  readonly #nameServer: NameServer
  readonly #client = new RemotingClient()
  /** The master is the first. */
  readonly #replicas: Replica[] = []

  static async start(options: PeerOptions): Promise<ReplicaPair> {
    const etcd = await EtcdServer.start()
    const nameServer = await NameServer.start({ port: 0, controllerEtcdUrls: [etcd.url] })
    const pair = new ReplicaPair(etcd, nameServer)
    try {
      for (const name of ['first', 'second']) await pair.#add(options, name)
      await pair.#awaitSync()
    } catch (error) {
      await pair.kill()
      throw error
    }
    return pair
  }

  private constructor(etcd: EtcdServer, nameServer: NameServer) {
    this.#etcd = etcd
    this.#nameServer = nameServer
  }

  get master(): Replica {
    return this.#replicas[0]!
  }

  get slave(): Replica {
    return this.#replicas[1]!
  }

  get nameServer(): string {
    return this.#nameServer.address
  }

  get broker(): string {
    return this.master.process.broker
  }

  get dataDirectory(): string {
    return this.master.process.dataDirectory
  }

  /** Ends the master, and starts it again after the slave was promoted. */
  async failOver(how: 'stop' | 'kill'): Promise<void> {
    await this.master.process[how]()
    this.#replicas.reverse()
    const isPromoted = async () => (await leaderOf(this.#client, this.nameServer)) === this.broker
    await waitFor('new master', isPromoted)
    this.slave.process = await startAgena(this.slave.options)
    await this.#awaitSync()
  }

  stop(): Promise<void> {
    return this.#end('stop')
  }

  kill(): Promise<void> {
    return this.#end('kill')
  }

  async #add(shared: PeerOptions, name: string): Promise<void> {
    const { nameServer } = this
    const scratch = join(shared.scratch, name)
    await mkdir(scratch)
    const grpcPort = await freePort()
    const mapping = await CuttingProxy.start(() => grpcPort)
    const settings = {
      ...shared.settings,
      enableControllerMode: 'true',
      controllerAddr: nameServer,
      // No failover because the machine is busy.
      controllerHeartBeatTimeoutMills: '10000',
      grpcServerPort: String(grpcPort),
      grpcAdvertisedAddresses: `localhost=127.0.0.1:${mapping.port}`,
    }
    const ports = { nameServer: 0, broker: await freeBrokerPort() }
    const options = { scratch, nameServer, settings, ports }
    this.#replicas.push({ grpcPort, mapping, options, process: await startAgena(options) })
  }

  async #awaitSync(): Promise<void> {
    await waitFor('slave in sync', async () => {
      return (await replicasOf(this.#client, this.nameServer)).inSyncReplicas.length === 2
    })
  }

  async #end(how: 'stop' | 'kill'): Promise<void> {
    for (const { mapping, process } of this.#replicas) {
      await process[how]()
      await mapping[Symbol.asyncDispose]()
    }
    await this.#client[Symbol.asyncDispose]()
    await this.#nameServer.close()
    await this.#etcd[Symbol.asyncDispose]()
  }
}

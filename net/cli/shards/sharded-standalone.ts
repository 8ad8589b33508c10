import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import type { BrokerOptions } from '../../broker/options/broker-options.ts'
import type { NameServer } from '../../namesrv/index.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import {
  besideNameServer,
  followBrokers,
  keepNameServerIn,
  startOwnNameServer,
  withOwnSecret,
} from '../../standalone/own-name-server.ts'
import { ShardGroup, type ShardGroupOptions } from './shard-group.ts'

/** Options of {@link ShardedStandalone.start}. */
export interface ShardedStandaloneOptions extends ShardGroupOptions {
  /** @default 9876 */
  readonly namesrvPort: number | undefined
  /** Further ports of the name server. @default none */
  readonly listeners?: readonly string[] | undefined
}

/** A name server in this process, with brokers in their own processes. */
export class ShardedStandalone extends Lifecycle {
  readonly nameServer: NameServer
  readonly shards: ShardGroup

  /**
   * Starts name server and brokers; resolves when clients can send and consume.
   * @throws {AgenaError} as {@link NameServer.start} and {@link ShardGroup.start}
   */
  static async start(options: ShardedStandaloneOptions): Promise<ShardedStandalone> {
    const { listeners, logger, namesrvPort: port } = options
    const config = withOwnSecret(options.config)
    let shards: ShardGroup | undefined
    const portOf = (address: string) => shards?.portOf(address)
    const nameServer = await startOwnNameServer({ config, port, listeners, logger, portOf })
    try {
      const namesrvAddresses = [nameServer.address, ...config.namesrvAddresses]
      const adapt = (changed: BrokerOptions) => besideNameServer(changed, nameServer)
      const common = { ...config, namesrvAddresses }
      shards = await ShardGroup.start({ ...options, config: common, adapt })
      followBrokers(nameServer, () => shards?.runningSettings[0] ?? config)
      await keepNameServerIn(shards.configs, nameServer, logger)
      return new ShardedStandalone(nameServer, shards)
    } catch (error) {
      await shards?.close()
      await nameServer.close()
      throw error
    }
  }

  private constructor(nameServer: NameServer, shards: ShardGroup) {
    super()
    this.nameServer = this.attach(nameServer)
    this.shards = this.attach(shards)
    this.markOpen()
    void shards.closed.then((reason) => {
      if (reason !== undefined) this.fail(reason)
    })
  }

  /** Changes settings of all brokers, see {@link ShardGroup.configure}. */
  configure(options: BrokerOptions): Promise<void> {
    return this.shards.configure(options)
  }

  healthChecks(): readonly HealthCheck[] {
    return [...this.nameServer.healthChecks(), ...this.shards.healthChecks()]
  }

  /** Closes the shards first, so that they can unregister from the name server. */
  protected override async drain(): Promise<void> {
    await this.shards.close()
  }
}

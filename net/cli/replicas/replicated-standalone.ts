import { join } from 'node:path'
import process from 'node:process'
import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import type { BrokerConfig, BrokerOptions } from '../../broker/options/broker-options.ts'
import type { NameServer } from '../../namesrv/index.ts'
import type { HealthCheck } from '../../protocol/health.ts'
import {
  besideNameServer,
  followBrokers,
  keepNameServerIn,
  startOwnNameServer,
  withOwnSecret,
} from '../../standalone/own-name-server.ts'
import { RESTART_TIMES } from '../shards/restart-policy.ts'
import { Shard } from '../shards/shard.ts'
import { commonOptions, shardOptions } from '../shards/shard-plan.ts'
import { LocalEtcd } from './local-etcd.ts'
import { planCluster, planReplicas, type StartPlan } from './replica-plan.ts'

/** Failures of the readiness probe that end by themselves while a group forms. */
const FORMING: ReadonlySet<string> = new Set([
  'SERVER_STARTING',
  'NOT_REGISTERED',
  'NO_MASTER',
  'MASTER_CHANGING',
  'NOT_REPLICATING',
  'NOT_IN_SYNC',
  'REPLICAS_TOO_FEW',
])
/** A new slave may have a long log to copy, and the settings may demand more slaves than run. */
const FORMING_MS_MAX = 15_000
const POLL_MS = 20

export interface ReplicatedStandaloneOptions {
  /** The settings of the first broker, from which the others get theirs: see `replica-plan.ts`. */
  readonly config: BrokerConfig
  readonly brokerCount: number
  /** A controller elects the master. Otherwise the first broker always is. */
  readonly isElected: boolean
  /** @default 9876 */
  readonly namesrvPort: number | undefined
  /** Further ports of the name server. @default none */
  readonly listeners?: readonly string[] | undefined
  readonly logger: Logger
}

/**
 * A name server in this process, and the brokers of one group in processes of their own. One that
 * ends is started again while the others continue; if it ends too often, all are stopped.
 */
export class ReplicatedStandalone extends Lifecycle {
  readonly nameServer: NameServer
  readonly #etcd: LocalEtcd | undefined
  /** In the order of their ports. */
  readonly #brokers: Shard[] = []
  /** The settings that each has last reported. */
  readonly #reported: (BrokerConfig | undefined)[] = []
  readonly #killAll = (): void => {
    for (const broker of this.#brokers) broker.kill()
    this.#etcd?.kill()
  }

  /**
   * Starts everything; resolves when clients can send, and all slaves copy.
   * @throws {AgenaError} the error of etcd, of the name server, or of a broker that cannot start;
   *   then all are stopped
   */
  static async start(options: ReplicatedStandaloneOptions): Promise<ReplicatedStandalone> {
    const { brokerCount, isElected, listeners, logger, namesrvPort: port } = options
    const config = withOwnSecret(options.config)
    if (!isElected) {
      const plan = await planReplicas(config, brokerCount - 1)
      return ReplicatedStandalone.#start(plan, { config, port, listeners, logger })
    }
    const plan = await planCluster(config, brokerCount)
    const etcd = await LocalEtcd.start(join(config.storeDirectory, 'etcd'), logger)
    return ReplicatedStandalone.#start(plan, { config, port, listeners, logger, etcd })
  }

  static async #start(
    plan: StartPlan,
    options: {
      readonly config: BrokerConfig
      readonly port: number | undefined
      readonly listeners: readonly string[] | undefined
      readonly logger: Logger
      readonly etcd?: LocalEtcd
    },
  ): Promise<ReplicatedStandalone> {
    const { etcd, logger } = options
    let standalone: ReplicatedStandalone | undefined
    try {
      const nameServer = await startOwnNameServer({
        ...options,
        controllerEtcdUrls: etcd === undefined ? undefined : [etcd.url],
        portOf: (address) => standalone?.portOf(address),
      })
      const started = new ReplicatedStandalone(nameServer, etcd)
      standalone = started
      for (const brokers of plan) {
        await Promise.all(brokers.map((broker) => started.#startBroker(broker, logger)))
      }
      const stores = plan.flat().map(({ config }) => config)
      await keepNameServerIn(stores, nameServer, logger)
      // The first broker may have saved other settings.
      started.#reported[0] = (await started.#brokers[0]!.configs()).at(-1)!
      followBrokers(nameServer, () => {
        const all = started.#reported
        return all.find((one) => one?.accessControl === 'enforce') ?? all[0]!
      })
      started.markOpen()
      await started.#whenFormed(logger)
      return started
    } catch (error) {
      await (standalone ?? etcd)?.close()
      throw error
    }
  }

  private constructor(nameServer: NameServer, etcd: LocalEtcd | undefined) {
    super()
    this.#etcd = etcd
    if (etcd !== undefined) this.attach(etcd)
    this.nameServer = this.attach(nameServer)
    // A second signal, or a slow stop, ends this process at once, and must end the others too.
    process.on('exit', this.#killAll)
  }

  /** The `host:port` of each broker. */
  get listenAddresses(): string[] {
    return this.#brokers.map(({ address }) => address?.listenAddress ?? '')
  }

  /** The present process of each broker. */
  get pids(): number[] {
    return this.#brokers.flatMap(({ pid }) => pid ?? [])
  }

  /** The port of the broker that is registered as `address`; undefined without one. */
  portOf(address: string): number | undefined {
    return this.#brokers.find((broker) => broker.address?.address === address)?.address?.port
  }

  /** The settings of all brokers, with the advertised ports of the first. */
  async runningSettings(): Promise<readonly BrokerConfig[]> {
    const all = await Promise.all(this.#brokers.map((broker) => broker.configs()))
    return all.flatMap((configs, index) => configs.map((config) => commonOptions(config, index)))
  }

  /** Changes settings of all brokers, see `ShardGroup.configure`. */
  async configure(options: BrokerOptions): Promise<void> {
    for (const [index, broker] of this.#brokers.entries()) {
      // Their ports are as far apart as those of shards.
      broker.configure(shardOptions(besideNameServer(options, this.nameServer), index))
    }
  }

  healthChecks(): readonly HealthCheck[] {
    return [this.nameServer, ...this.#brokers].flatMap((server) => server.healthChecks())
  }

  /** Stops the first broker last: without it, slaves would complain that their master is gone. */
  protected override async drain(): Promise<void> {
    const [first, ...others] = this.#brokers
    await Promise.all(others.map((broker) => broker.stop()))
    await first?.stop()
    process.off('exit', this.#killAll)
  }

  async #whenFormed(logger: Logger): Promise<void> {
    const endMs = performance.now() + FORMING_MS_MAX
    while (this.status === 'open') {
      const check = this.healthChecks().find(({ code }) => FORMING.has(code))
      if (check === undefined) return
      if (performance.now() > endMs)
        return logger.warn(`the group is not complete yet: ${check.text} (${check.code})`)
      await sleep(POLL_MS)
    }
  }

  async #startBroker({ name, config }: StartPlan[number][number], logger: Logger): Promise<void> {
    const namesrvAddresses = [this.nameServer.address, ...config.namesrvAddresses]
    const controllerAddresses = [this.nameServer.address]
    const index = this.#brokers.length
    const broker = new Shard(
      { config: { ...config, namesrvAddresses, controllerAddresses }, name },
      {
        logger,
        restartTimes: RESTART_TIMES,
        onGivenUp: (reason) => this.fail(reason),
        onProcess: (forked) => {
          forked.onSettings = (present) => void (this.#reported[index] = present)
        },
      },
    )
    this.#brokers.push(broker)
    await broker.started()
  }
}

/** The part of the ready line about a master and its slaves. */
export function replicaFacts(
  { listenAddresses, pids }: Pick<ReplicatedStandalone, 'listenAddresses' | 'pids'>,
  dataDirectory: string,
): Record<string, string> {
  const [master = '', ...slaves] = listenAddresses
  const [masterPid, ...slavePids] = pids
  return {
    broker: master,
    slaves: slaves.join(','),
    data: dataDirectory,
    'broker-pid': String(masterPid),
    'slave-pids': slavePids.join(','),
  }
}

/** The part of the ready line about brokers that may all be master. */
export function clusterFacts(
  { listenAddresses, pids }: Pick<ReplicatedStandalone, 'listenAddresses' | 'pids'>,
  dataDirectory: string,
): Record<string, string> {
  return {
    brokers: listenAddresses.join(','),
    data: dataDirectory,
    'broker-pids': pids.join(','),
  }
}

/** A name server and a broker in one process, to run or to embed in a test. */
import { didYouMean } from '../../engine/base/closest-name.ts'
import { type Closable, Lifecycle } from '../../engine/base/lifecycle.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { Broker, type BrokerExtras } from '../broker/broker.ts'
import {
  type BrokerConfigFile,
  type BrokerOptions,
  parseBrokerConfig,
} from '../broker/options/broker-config.ts'
import { BrokerOptionError } from '../broker/options/broker-option-error.ts'
import type { NameServer } from '../namesrv/index.ts'
import type { HealthCheck } from '../protocol/health.ts'
import { formatAddress } from '../remoting/address.ts'
import {
  besideNameServer,
  followBrokers,
  keepNameServerIn,
  startOwnNameServer,
  withOwnSecret,
} from './own-name-server.ts'
import { onSharedDisk, TEMPORARY_STORE, TemporaryData } from './temporary-data.ts'

/** Options of {@link startStandalone}. */
export interface StandaloneOptions {
  /**
   * Directory of the store, created if missing. @default 'agena-data' in the current folder
   */
  readonly dataDirectory?: string | undefined
  /**
   * For tests: data in a new folder that is removed at the end, small files, and free ports, so
   * that several can run at once. Other options take precedence.
   * @default false
   */
  readonly temporary?: boolean | undefined
  /** Address to listen on. @default '127.0.0.1' */
  readonly host?: string | undefined
  /** Port of the name server, 0 for a free one. @default 9876 */
  readonly namesrvPort?: number | undefined
  /** Further ports of the name server as `name:port`, for `advertisedAddresses`. @default none */
  readonly listeners?: readonly string[] | undefined
  /** Port of the broker, 0 for a free one. @default 10911 */
  readonly brokerPort?: number | undefined
  /** Further options of the broker. @default {} */
  readonly broker?: BrokerOptions | undefined
  /** A `broker.conf` of RocketMQ. The options above take precedence. @default none */
  readonly configFile?: BrokerConfigFile | undefined
  /** Variables such as `AGENA_FLUSH_DISK_TYPE`, which override that file. @default none */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined
  /** `key=value` with RocketMQ's names; they take precedence over everything else. @default [] */
  readonly overrides?: readonly string[] | undefined
  /** @default silent */
  readonly logger?: Logger | undefined
  /** Called with the progress of a start that scans a large part of the log. @default none */
  readonly onScanProgress?: BrokerExtras['onScanProgress']
}

const OPTION_NAMES: { readonly [name in keyof Required<StandaloneOptions>]: true } = {
  dataDirectory: true,
  temporary: true,
  host: true,
  namesrvPort: true,
  listeners: true,
  brokerPort: true,
  broker: true,
  configFile: true,
  environment: true,
  overrides: true,
  logger: true,
  onScanProgress: true,
}

const DATA_DIRECTORY_DEFAULT = 'agena-data'

/** A running name server with one broker. */
export class Standalone extends Lifecycle {
  readonly nameServer: NameServer
  readonly broker: Broker

  constructor(nameServer: NameServer, broker: Broker, data?: Closable) {
    super()
    if (data !== undefined) this.attach(data)
    this.nameServer = this.attach(nameServer)
    this.broker = this.attach(broker)
    this.markOpen()
  }

  /** `host:port` of the name server, for clients. */
  get nameServerAddress(): string {
    return this.nameServer.address
  }

  /** `host:port` of the broker. */
  get brokerAddress(): string {
    return this.broker.listenAddress
  }

  /** `host:port` for RocketMQ's gRPC clients; undefined with `grpcServerEnable: false`. */
  get grpcAddress(): string | undefined {
    const { config, grpcPort } = this.broker
    return grpcPort === 0 ? undefined : formatAddress(config.listenHost, grpcPort)
  }

  /** Directory of the store and the broker's tables. */
  get dataDirectory(): string {
    return this.broker.config.storeDirectory
  }

  /** Changes settings of the broker, see {@link Broker.configure}. */
  configure(options: BrokerOptions): Promise<void> {
    return this.broker.configure(besideNameServer(options, this.nameServer))
  }

  /** The checks of both servers, see {@link Broker.healthChecks}. */
  healthChecks(): readonly HealthCheck[] {
    return [...this.nameServer.healthChecks(), ...this.broker.healthChecks()]
  }

  /** Closes the broker first, so that it can unregister from the name server. */
  protected override async drain(): Promise<void> {
    await this.broker.close()
  }
}

/**
 * Starts a name server and a broker; resolves when clients can send and consume.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, `BROKER_UNPROTECTED`
 * @throws {StoreError} `STORE_LOCKED`, `STORE_DIRECTORY_UNUSABLE`, `STORE_DISK_FULL` …
 * @throws {RemotingError} `REMOTING_LISTEN_FAILED` for a port that is taken
 */
export async function startStandalone(options: StandaloneOptions = {}): Promise<Standalone> {
  checkNames(options)
  if (options.temporary !== true) return start(options)
  const data = options.dataDirectory === undefined ? await TemporaryData.make() : undefined
  const { dataDirectory = data?.path, namesrvPort = 0, brokerPort = 0, broker } = options
  const store = { ...TEMPORARY_STORE, ...broker?.store }
  const small = { ...options, dataDirectory, namesrvPort, brokerPort, broker: { ...broker, store } }
  try {
    return await start(small, data)
  } catch (error) {
    await data?.close()
    throw error
  }
}

function checkNames(options: StandaloneOptions): void {
  const names = Object.keys(OPTION_NAMES)
  const unknown = Object.keys(options).find((name) => !names.includes(name))
  if (unknown === undefined) return
  const message = `there is no option ${unknown}${didYouMean(unknown, names)}`
  throw new BrokerOptionError('BROKER_OPTION_INVALID', message)
}

async function start(options: StandaloneOptions, data?: Closable): Promise<Standalone> {
  const logger = options.logger ?? silentLogger
  const { config: parsed, warnings } = parseBrokerConfig({
    defaults: { storeDirectory: DATA_DIRECTORY_DEFAULT, ...options.broker },
    file: options.configFile,
    environment: options.environment,
    overrides: [...namedOverrides(options), ...(options.overrides ?? [])],
  })
  for (const warning of warnings) logger.warn(warning)
  const config = withOwnSecret(parsed)
  if (config.brokerRole === 'SLAVE') {
    const message = 'a SLAVE belongs to another name server: start it with agena broker'
    throw new BrokerOptionError('BROKER_OPTION_INVALID', message)
  }
  let broker: Broker | undefined
  const nameServer = await startOwnNameServer({
    config,
    port: options.namesrvPort,
    listeners: options.listeners,
    logger,
    portOf: (address) => (address === broker?.address ? broker.port : undefined),
  })
  try {
    const namesrvAddresses = [nameServer.address, ...config.namesrvAddresses]
    const { configFile, onScanProgress } = options
    const extras = { logger, configFile, onScanProgress }
    const modest = options.temporary === true && {
      store: onSharedDisk(config.store),
      networkThreads: config.networkThreads === 'auto' ? 0 : config.networkThreads,
    }
    broker = await Broker.start({ ...config, namesrvAddresses, ...modest }, extras)
    followBrokers(nameServer, () => broker?.config ?? config)
    await keepNameServerIn([config], nameServer, logger)
    return new Standalone(nameServer, broker, data)
  } catch (error) {
    await broker?.close()
    await nameServer.close()
    throw error
  }
}

function namedOverrides({ dataDirectory, host, brokerPort }: StandaloneOptions): string[] {
  const overrides: string[] = []
  if (dataDirectory !== undefined) overrides.push(`storePathRootDir=${dataDirectory}`)
  if (host !== undefined) overrides.push(`bindAddress=${host}`)
  if (brokerPort !== undefined) overrides.push(`listenPort=${brokerPort}`)
  return overrides
}

import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { storeLayout } from '../../engine/file/store-layout.ts'
import type { BrokerConfig, BrokerOptions } from '../broker/options/broker-config.ts'
import { exposureOf } from '../broker/options/guards.ts'
import type { AccessRules } from '../namesrv/access-rules.ts'
import { NameServer } from '../namesrv/index.ts'
import { formatAddress } from '../remoting/address.ts'

/** Options of {@link startOwnNameServer}. */
export interface OwnNameServerOptions {
  /** Settings of the brokers, from {@link withOwnSecret}. */
  readonly config: BrokerConfig
  /** @default 9876 */
  readonly port: number | undefined
  /** See `NameServerOptions`. @default none */
  readonly listeners?: readonly string[] | undefined
  readonly logger: Logger
  /** The port of the broker that registered with this address; undefined for another broker. */
  readonly portOf: (brokerAddress: string) => number | undefined
  /** See `NameServerOptions`. @default none */
  readonly controllerEtcdUrls?: readonly string[] | undefined
}

/** Settings with which brokers can register with the name server of their command. */
export function withOwnSecret(config: BrokerConfig): BrokerConfig {
  return Object.freeze({ ...config, ownNameServerSecret: randomUUID() })
}

/**
 * Starts a name server for the brokers of one command. With `brokerIP1=auto` it gives each client
 * the address by which this client reached it, since the brokers listen there too.
 */
export function startOwnNameServer(options: OwnNameServerOptions): Promise<NameServer> {
  const { config, port, listeners, logger, portOf, controllerEtcdUrls } = options
  const { logFormat, logLevel } = config
  return NameServer.start({
    host: config.listenHost,
    port,
    listeners,
    tls: config.tls,
    ...accessRulesOf(config),
    innerClientCredentials: { accessKey: 'brokers', secretKey: config.ownNameServerSecret },
    proxyProtocolHosts: config.proxyProtocolHosts,
    kvConfigPath: kvConfigPathOf(config),
    logger,
    logFormat,
    logLevel,
    controllerEtcdUrls,
    hasOwnBrokers: true,
    brokerAddressFor: (address, { localHost }) => {
      const ownPort = config.isBrokerIP1Auto ? portOf(address) : undefined
      return ownPort === undefined ? address : formatAddress(localHost, ownPort)
    },
  })
}

/** Lets the name server follow the present settings of its brokers. */
export function followBrokers(nameServer: NameServer, present: () => BrokerConfig): void {
  nameServer.proxyHosts = () => present().proxyProtocolHosts
  nameServer.followRules(() => accessRulesOf(present()))
}

/** Brokers that would be exposed either get access control from saved settings, or do not start. */
function accessRulesOf(config: BrokerConfig): AccessRules {
  const accessControl = exposureOf(config) === undefined ? config.accessControl : 'enforce'
  return { accessControl, brokerAllowedHosts: accessControl === 'off' ? [] : config.haAllowedHosts }
}

/**
 * Call it when the brokers have started. Each store then has the name server's KV configs and
 * changed settings, so they come back with whichever is restored, as from a tier.
 * @throws {NameServerError} `NAMESRV_KV_CONFIG_UNREADABLE`, `NAMESRV_OPTION_INVALID`
 */
export async function keepNameServerIn(
  stores: readonly Pick<BrokerConfig, 'storeDirectory'>[],
  nameServer: NameServer,
  logger: Logger,
): Promise<void> {
  nameServer.settings.given = {
    accessControl: 'broker',
    brokerAllowedHosts: 'broker',
    logFormat: 'broker',
    logLevel: 'broker',
    proxyProtocolHosts: 'broker',
  }
  await nameServer.settings.keepIn(stores.map(({ storeDirectory }) => storeDirectory))
  try {
    await nameServer.copyKvConfigs(stores.map(kvConfigPathOf))
  } catch (error) {
    // A full disk must not prevent the start. The next change or start writes the copies.
    if (systemErrorCode(error) !== 'NAMESRV_CHANGE_NOT_SAVED') throw error
    logger.warn(describeError(error))
  }
}

/** In the store's folder `agena`, which RocketMQ ignores. */
function kvConfigPathOf({ storeDirectory }: Pick<BrokerConfig, 'storeDirectory'>): string {
  return join(storeLayout(storeDirectory).work, 'kvConfig.json')
}

/** New settings for brokers that are also registered with the name server of their command. */
export function besideNameServer(options: BrokerOptions, { address }: NameServer): BrokerOptions {
  const { namesrvAddresses } = options
  if (namesrvAddresses === undefined) return options
  return { ...options, namesrvAddresses: [...new Set([address, ...namesrvAddresses])] }
}

import type { Logger, LogSettings } from '../../engine/base/logger.ts'
import { silentLogger } from '../../engine/base/logger.ts'
import type { ConfigFile } from '../protocol/properties-file.ts'
import type { Connection } from '../remoting/connection.ts'
import type { TlsOptions } from '../remoting/tls/tls-options.ts'

/** Options of a name server, with the names of RocketMQ's properties in parentheses. */
export interface NameServerOptions {
  /** Address to listen on (`bindAddress`, in RocketMQ 0.0.0.0, which is all addresses).
   *  @default 127.0.0.1 */
  readonly host?: string | undefined
  /** Port to listen on, 0 for a free one (`listenPort`).
   *  @default 9876 */
  readonly port?: number | undefined
  /** Further ports as `name:port`, separated by `;` in a file. Their clients get the address that a
   *  broker advertises for this name. RocketMQ does not have this setting.
   *  @default none */
  readonly listeners?: readonly string[] | undefined
  /** Closes a connection after this time without traffic, in milliseconds
   *  (`serverChannelMaxIdleTimeSeconds`).
   *  @default 120000 */
  readonly idleMs?: number | undefined
  /** File of the KV configs, read at start and written with every change (`kvConfigPath`).
   *  @default none: they are in memory only */
  readonly kvConfigPath?: string | undefined
  /** File to write all settings to when a request changes one (`configStorePath`), instead of
   *  `configFile`.
   *  @default none */
  readonly configStorePath?: string | undefined
  /** Interval of checks for brokers without heartbeats, in milliseconds
   *  (`scanNotActiveBrokerInterval`).
   *  @default 5000 */
  readonly scanIntervalMs?: number | undefined
  /** Routes show the slave with the lowest id as the master of a group whose master is gone.
   *  @default false */
  readonly supportActingMaster?: boolean | undefined
  /** Tells the brokers of a group when its lowest broker id changes.
   *  @default false */
  readonly notifyMinBrokerIdChanged?: boolean | undefined
  /** Adds the queue list of namespace `ORDER_TOPIC_CONFIG` to routes.
   *  @default false */
  readonly orderMessageEnable?: boolean | undefined
  /** Responds to a broker's registration with namespace `ORDER_TOPIC_CONFIG`.
   *  @default true */
  readonly returnOrderTopicConfigToBroker?: boolean | undefined
  /** Serves requests for the list of all topics.
   *  @default true */
  readonly enableAllTopicList?: boolean | undefined
  /** Serves requests for the other lists of topics.
   *  @default true */
  readonly enableTopicList?: boolean | undefined
  /** Rejects requests for routes until `waitForServiceMs` after the start, so that all brokers can
   *  register first.
   *  @default false */
  readonly needWaitForService?: boolean | undefined
  /** Time for `needWaitForService`, in milliseconds (`waitSecondsForService`).
   *  @default 45000 */
  readonly waitForServiceMs?: number | undefined
  /** Removes topics of a broker that are missing in its next registration.
   *  @default false */
  readonly deleteTopicWithBrokerRegistration?: boolean | undefined
  /** Settings that no request may change, by their names in RocketMQ.
   *  @default configBlackList, configStorePath, kvConfigPath */
  readonly configBlackList?: readonly string[] | undefined
  /** Lowest level that is logged.
   *  @default info */
  readonly logLevel?: LogSettings['logLevel'] | undefined
  /** Format of the log's lines. With `json`, each is an object with `time`, `level` and `message`.
   *  @default text */
  readonly logFormat?: LogSettings['logFormat'] | undefined
  /** URLs of etcd. With them, this name server elects the masters of brokers in controller mode,
   *  and keeps their groups there.
   *  @default none */
  readonly controllerEtcdUrls?: readonly string[] | undefined
  /** User of etcd, with `readwrite` permission for the prefix `agena/`. A URL can also contain
   *  user and password, percent-encoded.
   *  @default none */
  readonly controllerEtcdUser?: string | undefined
  /** Password of that user. It appears in no log or response, nor in `configStorePath`.
   *  @default none */
  readonly controllerEtcdPassword?: string | undefined
  /** PEM file with the CA of etcd's certificates. Without it, the CAs of Node.js are trusted.
   *  @default none */
  readonly controllerEtcdCaPath?: string | undefined
  /** PEM file with the client certificate for mutual TLS with etcd. If etcd also has authentication
   *  enabled, it accepts only a certificate without a common name (CN).
   *  @default none */
  readonly controllerEtcdCertPath?: string | undefined
  /** PEM file with the private key of that certificate. All three files are reloaded when they
   *  change.
   *  @default none */
  readonly controllerEtcdKeyPath?: string | undefined
  /** Name that all controllers with the same groups share (`controllerDLegerGroup`); without it,
   *  `agena`.
   *  @default none */
  readonly controllerGroup?: string | undefined
  /** Encrypted connections (`tls.server.mode` and others).
   *  @default {} */
  readonly tls?: TlsOptions | undefined
  /** Returns the address by which the peer of `connection` reaches the broker that registered as
   *  `brokerAddress`. Called for every broker address in an answer to a client.
   *  @default the registered address */
  readonly brokerAddressFor?: BrokerAddressFor | undefined
  /** The file of these settings, in which a request changes them.
   *  @default none: such changes last until the server closes */
  readonly configFile?: ConfigFile | undefined
  /** @default silent */
  readonly logger?: Logger | undefined
}

export type BrokerAddressFor = (brokerAddress: string, connection: Connection) => string

type PathOption = 'kvConfigPath' | 'configStorePath'
type ControllerOption = Extract<keyof NameServerOptions, `controller${string}`>
type Optional = PathOption | ControllerOption | 'configFile' | 'listeners'
/** All settings, with defaults. */
export type NameServerConfig = Readonly<
  {
    [K in Exclude<keyof NameServerOptions, Optional>]-?: Exclude<NameServerOptions[K], undefined>
  } & {
    [K in Optional]: NameServerOptions[K]
  }
>

export const NAME_SERVER_DEFAULTS: NameServerConfig = Object.freeze({
  host: '127.0.0.1',
  port: 9876,
  listeners: undefined,
  idleMs: 120_000,
  kvConfigPath: undefined,
  configStorePath: undefined,
  scanIntervalMs: 5_000,
  supportActingMaster: false,
  notifyMinBrokerIdChanged: false,
  orderMessageEnable: false,
  returnOrderTopicConfigToBroker: true,
  enableAllTopicList: true,
  enableTopicList: true,
  needWaitForService: false,
  waitForServiceMs: 45_000,
  deleteTopicWithBrokerRegistration: false,
  configBlackList: Object.freeze(['configBlackList', 'configStorePath', 'kvConfigPath']),
  logLevel: 'info',
  logFormat: 'text',
  configFile: undefined,
  controllerEtcdUrls: undefined,
  controllerEtcdUser: undefined,
  controllerEtcdPassword: undefined,
  controllerEtcdCaPath: undefined,
  controllerEtcdCertPath: undefined,
  controllerEtcdKeyPath: undefined,
  controllerGroup: undefined,
  tls: Object.freeze({}),
  brokerAddressFor: (brokerAddress: string) => brokerAddress,
  logger: silentLogger,
})

import { NO_CREDENTIALS } from '../protocol/request-signature.ts'
import {
  account,
  addressRanges,
  flag,
  logFormat,
  logLevel,
  oneOf,
  port,
} from '../settings/kinds.ts'
import { fixed, live } from '../settings/rows.ts'
import {
  expectedGroups,
  listeners,
  milliseconds,
  names,
  password,
  seconds,
  text,
  urls,
} from './name-server-kinds.ts'

/** The settings of a name server (Java: NamesrvConfig, NettyServerConfig). */
export const NAME_SERVER_ROWS = {
  /** Address to listen on (in RocketMQ 0.0.0.0, which is all addresses). */
  host: fixed(text, '127.0.0.1', 'bindAddress'),
  /** Port to listen on, 0 for a free one. */
  port: fixed(port, 9876, 'listenPort'),
  /** Further ports as `name:port`, separated by `;` in a file. Their clients get the address that a
   *  broker advertises for this name. RocketMQ does not have this setting. */
  listeners: fixed(listeners, undefined),
  /** IP addresses and networks of the load balancers that may name their clients with the PROXY
   *  protocol. Each can claim any address. */
  proxyProtocolHosts: live(addressRanges, []),
  /** With `enforce`, only brokers and users that authenticate, and listed hosts, may register or
   *  change anything. `report` logs what it would reject. Beyond loopback, `off` has to be set
   *  explicitly.
   *  @default off, enforce with `brokerAllowedHosts` */
  accessControl: live(oneOf('off', 'report', 'enforce'), undefined),
  /** The brokers' setting of this name, with which they authenticate. */
  innerClientCredentials: live(
    { ...account('accessKey', 'secretKey'), isPassword: true },
    NO_CREDENTIALS,
    'innerClientAuthenticationCredentials',
  ),
  /** IP addresses and networks of brokers and admin tools that need not authenticate. With this
   *  list, all others have to. */
  brokerAllowedHosts: live(addressRanges, []),
  /** Closes a connection after this time without traffic, in milliseconds. */
  idleMs: fixed(seconds, 120_000, 'serverChannelMaxIdleTimeSeconds'),
  /** File of the KV configs, read at start and written with every change.
   *  @default `~/namesrv/kvConfig.json`; in a program, none */
  kvConfigPath: fixed(text, undefined),
  /** File to write all settings to when a request changes one, instead of `configFile`. */
  configStorePath: fixed(text, undefined),
  /** Interval of checks for brokers without heartbeats, in milliseconds. */
  scanIntervalMs: live(milliseconds, 5_000, 'scanNotActiveBrokerInterval'),
  /** Brokers without which `agena health` fails, as `NAME` or `NAME:REPLICAS`, separated by `;` in
   *  a file. If it is empty, all that have been registered are expected. */
  expectedBrokers: live(expectedGroups, []),
  /** Routes show the slave with the lowest id as the master of a group whose master is gone. */
  supportActingMaster: live(flag, false),
  /** Tells the brokers of a group when its lowest broker id changes. */
  notifyMinBrokerIdChanged: live(flag, false),
  /** Adds the queue list of namespace `ORDER_TOPIC_CONFIG` to routes. */
  orderMessageEnable: live(flag, false),
  /** Responds to a broker's registration with namespace `ORDER_TOPIC_CONFIG`. */
  returnOrderTopicConfigToBroker: live(flag, true),
  /** Serves requests for the list of all topics. */
  enableAllTopicList: live(flag, true),
  /** Serves requests for the other lists of topics. */
  enableTopicList: live(flag, true),
  /** Rejects requests for routes until `waitForServiceMs` after the start, so that all brokers can
   *  register first. */
  needWaitForService: live(flag, false),
  /** Time for `needWaitForService`, in milliseconds. */
  waitForServiceMs: live(seconds, 45_000, 'waitSecondsForService'),
  /** Removes topics of a broker that are missing in its next registration. */
  deleteTopicWithBrokerRegistration: live(flag, false),
  /** Settings that no request may change, by their names in RocketMQ. */
  configBlackList: live(names, ['configBlackList', 'configStorePath', 'kvConfigPath']),
  /** Lowest level that is logged. */
  logLevel: live(logLevel, 'info'),
  /** Format of the log's lines. With `json`, each is an object with `time`, `level` and
   *  `message`. */
  logFormat: live(logFormat, 'text'),
  /** `PROM` serves metrics for Prometheus. The other types of RocketMQ have no effect. */
  metricsExporterType: fixed(oneOf('DISABLE', 'PROM', 'OTLP_GRPC', 'LOG'), 'DISABLE'),
  /** Port of the metrics, 0 for a free one. */
  metricsPromExporterPort: fixed(port, 5559),
  /** Address on which the metrics are served; without it, that of the name server. */
  metricsPromExporterHost: fixed(text, undefined),
  /** URLs of etcd. With them, this name server elects the masters of brokers in controller mode,
   *  and keeps their groups there. */
  controllerEtcdUrls: fixed(urls, undefined),
  /** User of etcd, with `readwrite` permission for the prefix `agena/`. A URL can also contain user
   *  and password, percent-encoded. */
  controllerEtcdUser: fixed(text, undefined),
  /** Password of that user. It appears in no log or response, nor in `configStorePath`. */
  controllerEtcdPassword: fixed(password, undefined),
  /** PEM file with the CA of etcd's certificates. Without it, the CAs of Node.js are trusted. */
  controllerEtcdCaPath: fixed(text, undefined),
  /** PEM file with the client certificate for mutual TLS with etcd. If etcd also has authentication
   *  enabled, it accepts only a certificate without a common name (CN). */
  controllerEtcdCertPath: fixed(text, undefined),
  /** PEM file with the private key of that certificate. All three files are reloaded when they
   *  change. */
  controllerEtcdKeyPath: fixed(text, undefined),
  /** Name that all controllers with the same groups share; without it, `agena`. */
  controllerGroup: fixed(text, undefined, 'controllerDLegerGroup'),
}

import { isIP } from 'node:net'
import type { Logger } from '../../../engine/base/logger.ts'
import { type Credentials, NO_CREDENTIALS } from '../../protocol/request-signature.ts'
import { parseAddress } from '../../remoting/address.ts'
import { isAddressServer } from '../../remoting/address-server.ts'
import { ClientError } from '../message/client-error.ts'
import { addressInEndpoint, namespaceInEndpoint, wrapNamespace } from '../message/namespace.ts'
import { checkTopic } from '../message/resource-name.ts'
import { checkInstanceName, defaultInstanceName, localIp } from './client-id.ts'
import { type ClientTls, checkTls, NO_TLS } from './client-tls.ts'
import { consoleLogger } from './console-logger.ts'
import { itemsOf } from './given-values.ts'
import {
  type Filled,
  invalidOption,
  listOf,
  mergeOptions,
  requirePositive,
} from './option-merge.ts'

/** Options of every producer and consumer. */
export interface ClientOptions {
  /** Name servers as `host:port` or `http://host:port`. The client uses one that responds. A DNS
   *  name stands for all its addresses, and a URL with a path for those that this address server
   *  lists. A host that begins with `MQ_INST_…` sets `namespace` too. */
  readonly nameServers: readonly string[]
  /** IP address of this host. It is part of the client id and of message ids.
   *  @default an address at which other hosts reach this one */
  readonly clientIp?: string | undefined
  /** Second part of the client id. It must differ between the members of a group on one host.
   *  @default process id and nanoseconds of a clock, as `pid#nanos` (RocketMQ `instanceName`) */
  readonly instanceName?: string | undefined
  /** Time limit of one request to a server, in milliseconds. Sends have `sendTimeoutMs`.
   *  @default 3000 (RocketMQ `mqClientApiTimeout`) */
  readonly requestTimeoutMs?: number | undefined
  /** Interval at which the routes of the topics in use are refreshed, in milliseconds.
   *  @default 30000 (RocketMQ `pollNameServerInterval`) */
  readonly routeIntervalMs?: number | undefined
  /** Interval of the heartbeats to brokers, in milliseconds.
   *  @default 30000 (RocketMQ `heartbeatBrokerInterval`) */
  readonly heartbeatIntervalMs?: number | undefined
  /** Namespace of topics and groups. Brokers know them as `namespace%name`; the application uses
   *  the names alone. RocketMQ's own topics are in no namespace.
   *  @default none, or that of a name server's address (RocketMQ `namespace`) */
  readonly namespace?: string | undefined
  /** Namespace that each request names in its header (fields `ns` and `nsd`) instead, for brokers
   *  that support it. @default none (RocketMQ `namespaceV2`) */
  readonly namespaceV2?: string | undefined
  /** Name and password for brokers with access control.
   *  @default none: requests are not signed (RocketMQ `AclClientRPCHook`) */
  readonly credentials?: Credentials | undefined
  /** Encrypts all connections. `true` is enough when the servers' certificates are those of a
   *  public issuer and name the addresses. @default false (RocketMQ `useTLS`) */
  readonly tls?: boolean | ClientTls | undefined
  /** Whether to send a trace of each send and of each call of a listener, in the background.
   *  `mqadmin queryMsgTraceById` shows them. @default false (RocketMQ `enableMsgTrace`) */
  readonly enableTrace?: boolean | undefined
  /** Topic that traces are sent to; in no `namespace`.
   *  @default RMQ_SYS_TRACE_TOPIC (RocketMQ `customizedTraceTopic`) */
  readonly customizedTraceTopic?: string | undefined
  /** Log for faults. The same fault is logged at most once a minute, with the number of times that
   *  it happened. `silentLogger` discards everything.
   *  @default warnings and errors go to the console */
  readonly logger?: Logger | undefined
  /** Called with the `ip:port` of each new connection to a broker or name server. @default none */
  readonly onConnected?: ((address: string) => void) | undefined
  /** Called when such a connection has ended, with its error if it had one. The client reconnects
   *  when it needs to. @default none */
  readonly onDisconnected?: ((address: string, error: Error | undefined) => void) | undefined
}

export type ClientConfig = Filled<ClientOptions>

/** Defaults that do not depend on the machine or on other options. */
export const CLIENT_DEFAULTS = Object.freeze({
  requestTimeoutMs: 3_000,
  routeIntervalMs: 30_000,
  heartbeatIntervalMs: 30_000,
  credentials: NO_CREDENTIALS,
  tls: NO_TLS,
  enableTrace: false,
  customizedTraceTopic: 'RMQ_SYS_TRACE_TOPIC',
  logger: consoleLogger,
  onConnected: () => {},
  onDisconnected: () => {},
}) satisfies Partial<ClientConfig>

/**
 * Merges `options` into `defaults` and checks those of {@link ClientOptions}.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function parseClientOptions<O extends ClientOptions, D extends Partial<O>>(
  options: O,
  defaults: D,
): Filled<O> {
  const computed = {
    clientIp: localIp(),
    instanceName: defaultInstanceName(),
    namespace: namespaceIn(options),
    namespaceV2: '',
  }
  const config = mergeOptions<O>(
    { ...CLIENT_DEFAULTS, ...computed, ...defaults },
    withAddresses(options),
  )
  checkTls(config)
  checkNameServers(config.nameServers)
  if (isIP(config.clientIp) === 0) throw invalidOption('clientIp', config.clientIp)
  checkInstanceName(config.instanceName)
  if (typeof config.namespace !== 'string') throw invalidOption('namespace', config.namespace)
  if (typeof config.namespaceV2 !== 'string') throw invalidOption('namespaceV2', config.namespaceV2)
  checkTopic(config.customizedTraceTopic, 'CLIENT_OPTION_INVALID')
  requirePositive(config, ['requestTimeoutMs', 'routeIntervalMs', 'heartbeatIntervalMs'])
  checkCredentials(config.credentials)
  checkLogger(config.logger)
  return config
}

/** The namespace in the address of a name server; empty when none has one. */
function namespaceIn(options: Partial<ClientOptions> | undefined): string {
  const endpoints = itemsOf(options?.nameServers) ?? []
  const named = endpoints.map((endpoint) => namespaceInEndpoint(String(endpoint)))
  return named.find((namespace) => namespace !== undefined) ?? ''
}

/** Turns name servers into `host:port`. @throws {ClientError} unless they are a list */
function withAddresses<O extends ClientOptions>(options: O): O {
  if (options?.nameServers === undefined) return options
  const endpoints = listOf('nameServers', options.nameServers)
  const nameServers = endpoints.map(String).map((endpoint) => {
    return isAddressServer(endpoint) ? endpoint : addressInEndpoint(endpoint)
  })
  return { ...options, nameServers }
}

/** Adds the namespace to the group of `config`. */
export function inNamespace<C extends { readonly group: string; readonly namespace: string }>(
  config: C,
): C {
  return Object.freeze({ ...config, group: wrapNamespace(config.namespace, config.group) })
}

function checkLogger(logger: Logger): void {
  const isObject = Object(logger) === logger
  const levels = ['info', 'warn', 'error'] as const
  if (isObject && levels.every((level) => typeof logger[level] === 'function')) return
  throw invalidOption('logger', logger, 'an object with info, warn and error')
}

/** The error must not show the password. */
function checkCredentials(credentials: Credentials): void {
  const { accessKey, secretKey } = Object(credentials)
  const isGiven = [accessKey, secretKey].every((key) => typeof key === 'string' && key !== '')
  if (isGiven || credentials === NO_CREDENTIALS) return
  const message = 'credentials need an accessKey and a secretKey'
  throw new ClientError('CLIENT_OPTION_INVALID', message)
}

function checkNameServers(nameServers: readonly string[]): void {
  if (nameServers === undefined || nameServers.length === 0) {
    throw new ClientError('CLIENT_OPTION_INVALID', 'nameServers names no address')
  }
  for (const address of nameServers) {
    if (isAddressServer(address)) continue
    try {
      parseAddress(address)
    } catch (error) {
      const message = `nameServers: "${address}" is not host:port`
      throw new ClientError('CLIENT_OPTION_INVALID', message, { cause: error })
    }
  }
}

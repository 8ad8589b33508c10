import type { Socket } from 'node:net'
import type { ConnectionOptions as TlsConnectionOptions } from 'node:tls'
import { openFilesMax } from '../../engine/base/host.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { silentLogger } from '../../engine/base/logger.ts'
import { KIB, MIB } from '../../engine/base/units.ts'
import type { SocketMover } from './client-socket.ts'
import { RemotingError } from './errors.ts'
import { FRAME_BYTES_DEFAULT, FRAME_BYTES_LIMIT } from './frame-format.ts'
import { type RangeSender, sendNoRanges } from './output-ranges.ts'
import type { RemotingCommand } from './remoting-command.ts'
import type { ServerTls } from './tls/server-tls.ts'
import type { Transport } from './transport.ts'

/** Limits of every connection, server or client side. */
export interface ConnectionOptions {
  /** Largest frame that is accepted, in bytes. A longer request is skipped and rejected.
   *  @default 16777216 (RocketMQ `com.rocketmq.remoting.frameMaxLength`); a client accepts all */
  readonly frameBytesMax?: number | undefined
  /** Closes a connection after this time without traffic in either direction, or when a frame takes
   *  as long to arrive, in milliseconds.
   *  @default 120000 (RocketMQ `serverChannelMaxIdleTimeSeconds`) */
  readonly idleMs?: number | undefined
  /** A server stops reading a connection that has more unsent bytes than this.
   *  @default 4194304 */
  readonly outputBytesHigh?: number | undefined
  /** A server closes a connection that has more unsent bytes than this; on a client, a call fails
   *  instead. Slices of the log count too, although they take no memory of their own.
   *  @default 134217728 */
  readonly outputBytesMax?: number | undefined
  /** When all connections together have more unsent bytes than this, a server stops reading those
   *  that have any, and closes those whose peers take none for a second, the largest first.
   *  @default 536870912 */
  readonly outputBytesTotalMax?: number | undefined
  /** Closes a connection whose peer takes none of its output for this long, in milliseconds.
   *  @default 30000 */
  readonly outputStallMs?: number | undefined
  /** Most bytes of requests in progress for one connection.
   *  @default 33554432 */
  readonly connectionInflightBytesMax?: number | undefined
  /** Most bytes of requests in progress for all connections together.
   *  @default 268435456 */
  readonly inflightBytesMax?: number | undefined
  /** Most bytes of unfinished and held frames of all connections together; a connection that would
   *  exceed it is closed.
   *  @default 536870912 */
  readonly bufferedBytesMax?: number | undefined
  /** Size of the buffer that all connections read into, in bytes.
   *  @default 131072 */
  readonly receiveBufferBytes?: number | undefined
  /** Makes that buffer. @default Buffer.allocUnsafeSlow */
  readonly allotBuffer?: ((lengthBytes: number) => Buffer) | undefined
  /** Longest that a close waits for requests in progress and for unsent output, in milliseconds.
   *  @default 3000 */
  readonly closeMs?: number | undefined
  /** Writes output to a socket that has room for it.
   *  @default leaves all output to Node's sockets */
  readonly sendRanges?: RangeSender | undefined
  /** Signs each request just before it is sent. @default requests have no signature */
  readonly sign?: RequestSigner | undefined
  /** @default silent */
  readonly logger?: Logger | undefined
}

/** Options of a {@link RemotingServer}. */
export interface RemotingServerOptions extends ConnectionOptions {
  /** Address to listen on. @default 127.0.0.1 */
  readonly host?: string | undefined
  /** Port to listen on, 0 for a free one. @default 0 */
  readonly port?: number | undefined
  /** Most open connections; further ones are closed, see `connection-limit.ts`.
   *  @default a tenth of the files that the process may open, 65536 at most */
  readonly connectionCountMax?: number | undefined
  /** Encrypts connections. @default all are plain */
  readonly tls?: ServerTls | undefined
  /** Takes over the clients that speak HTTP/2, plain or by TLS. @default they are disconnected */
  readonly onHttp2?: Http2Handler | undefined
  /** The present addresses and networks that may send a PROXY header. @default none */
  readonly proxyHosts?: (() => readonly string[]) | undefined
  /** Has the receive buffer, and runs the ticks. @default each read is handled at once */
  readonly transport?: Transport | undefined
  /** Takes sockets to network threads. @default all stay on the event loop */
  readonly threads?: SocketMover | undefined
}

/** Gets a socket during its first read. It reads no more, and is left to `readIntoBuffer`. */
export type Http2Handler = (socket: Socket, firstBytes: Buffer) => void

/** Adds the signature of a user to a request. */
export type RequestSigner = (request: RemotingCommand) => void

/** Options of a {@link RemotingClient}. */
export interface RemotingClientOptions extends ConnectionOptions {
  /** Longest time that calls wait for a connection, in milliseconds. A TLS handshake that is under
   *  way continues for later calls, for up to 30 s more.
   *  @default 3000 (RocketMQ `com.rocketmq.remoting.client.connect.timeout`) */
  readonly connectTimeoutMs?: number | undefined
  /** Whether the process may end while connections are open, even with calls in progress.
   *  @default false */
  readonly isBackground?: boolean | undefined
  /** Options of each encrypted connection. @default all are plain */
  readonly tls?: (() => TlsConnectionOptions) | undefined
}

type Filled<T> = {
  readonly [K in keyof T]-?: K extends 'tls' | 'onHttp2' | 'threads' | 'transport'
    ? T[K]
    : Exclude<T[K], undefined>
}
export type ConnectionConfig = Filled<ConnectionOptions>
export type RemotingServerConfig = Filled<RemotingServerOptions>
export type RemotingClientConfig = Filled<RemotingClientOptions>

const CONNECTION_DEFAULTS = Object.freeze({
  frameBytesMax: FRAME_BYTES_DEFAULT,
  idleMs: 120_000,
  outputBytesHigh: 4 * MIB,
  outputBytesMax: 128 * MIB,
  outputBytesTotalMax: 512 * MIB,
  outputStallMs: 30_000,
  connectionInflightBytesMax: 32 * MIB,
  inflightBytesMax: 256 * MIB,
  bufferedBytesMax: 512 * MIB,
  receiveBufferBytes: 128 * KIB,
  allotBuffer: (lengthBytes) => Buffer.allocUnsafeSlow(lengthBytes),
  closeMs: 3_000,
  sendRanges: sendNoRanges,
  sign: () => undefined,
  logger: silentLogger,
}) satisfies ConnectionConfig

export const SERVER_DEFAULTS: RemotingServerConfig = Object.freeze({
  ...CONNECTION_DEFAULTS,
  host: '127.0.0.1',
  port: 0,
  // On demand, because it can start a shell, and clients load this module too.
  get connectionCountMax() {
    return openFilesMax('connections')
  },
  onHttp2: undefined,
  proxyHosts: () => [],
  threads: undefined,
  transport: undefined,
  tls: undefined,
})

export const CLIENT_DEFAULTS: RemotingClientConfig = Object.freeze({
  ...CONNECTION_DEFAULTS,
  // The server decides how long messages may be. One that cannot be received blocks its queue.
  frameBytesMax: FRAME_BYTES_LIMIT - 1,
  connectTimeoutMs: 3_000,
  isBackground: false,
  tls: undefined,
})

const PORT_MAX = 0xffff

/** @throws {RemotingError} `REMOTING_OPTION_INVALID` */
export function parseServerOptions(options: RemotingServerOptions): RemotingServerConfig {
  const config = merge(SERVER_DEFAULTS, options)
  checkNumbers({ ...config }, ['port'])
  if (!Number.isInteger(config.port) || config.port < 0 || config.port > PORT_MAX) {
    throw invalid('port', config.port)
  }
  return config
}

/** @throws {RemotingError} `REMOTING_OPTION_INVALID` */
export function parseClientOptions(options: RemotingClientOptions): RemotingClientConfig {
  const config = merge(CLIENT_DEFAULTS, options)
  checkNumbers({ ...config }, [])
  return config
}

/** `undefined` keeps the default. */
function merge<T extends object>(defaults: T, options: object): T {
  const given = Object.entries(options).filter(([name, value]) => {
    if (!(name in defaults)) throw invalid(name, value)
    return value !== undefined
  })
  return Object.freeze({ ...defaults, ...Object.fromEntries(given) })
}

/** Checks that every number is a positive integer, except the `exempt` ones. */
function checkNumbers(config: Record<string, unknown>, exempt: readonly string[]): void {
  for (const [name, value] of Object.entries(config)) {
    if (typeof value !== 'number' || exempt.includes(name)) continue
    if (!Number.isSafeInteger(value) || value <= 0) throw invalid(name, value)
  }
  if (Number(config['frameBytesMax']) >= FRAME_BYTES_LIMIT) {
    throw invalid('frameBytesMax', config['frameBytesMax'])
  }
}

function invalid(name: string, value: unknown): RemotingError {
  return new RemotingError('REMOTING_OPTION_INVALID', `option ${name} cannot be ${String(value)}`)
}

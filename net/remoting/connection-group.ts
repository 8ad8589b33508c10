import { LimitedLogger } from '../../engine/base/limited-logger.ts'
import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'
import type { ClientSocket } from './client-socket.ts'
import { CommandReader } from './command-reader.ts'
import type { ConnectionHost } from './connection-host.ts'
import type { ConnectionLimit } from './connection-limit.ts'
import { FrameBuffers } from './frame-buffers.ts'
import { InflightBytes } from './inflight-bytes.ts'
import { LoneClient } from './lone-client.ts'
import type { ConnectionConfig } from './remoting-options.ts'
import { RequestDispatcher } from './request-dispatcher.ts'
import type { RequestRoutes } from './request-routes.ts'
import { SharedOutput } from './shared-output.ts'
import { SocketConnection } from './socket-connection.ts'
import type { Transport } from './transport.ts'
import { UnsentBytes } from './unsent-bytes.ts'

/** How often connections are checked within the shortest of their timeouts. */
const SWEEPS_PER_TIMEOUT = 8
const SWEEP_MS_MIN = 5
const SWEEP_MS_MAX = 1_000
/** While all connections together have too much unsent output, a peer that takes none of its own
 *  for this long is disconnected. */
const RELIEF_STALL_MS = 1_000

/** All connections of one server or client, and their common buffers and bounds. */
export class ConnectionGroup implements ConnectionHost {
  readonly side: 'server' | 'client'
  config: ConnectionConfig
  readonly routes: RequestRoutes
  readonly transport: Transport | undefined
  readonly output: SharedOutput
  readonly loneClient: LoneClient | undefined
  readonly frameBuffers: FrameBuffers | undefined
  limit: ConnectionLimit | undefined
  readonly inflight: InflightBytes
  readonly unsent: UnsentBytes
  readonly log: LimitedLogger
  readonly dispatcher: RequestDispatcher
  readonly received = new CommandReader()
  /** Every connection reads into this buffer: its bytes are handled before the next read. */
  readonly receiveBuffer: Buffer
  readonly #connections = new Set<SocketConnection>()
  readonly #sweepMs: number
  #sweeper: NodeJS.Timeout | undefined
  #bufferedBytes = 0

  constructor(
    side: 'server' | 'client',
    config: ConnectionConfig,
    routes: RequestRoutes,
    transport?: Transport,
  ) {
    this.transport = transport
    this.output = transport?.output ?? new SharedOutput()
    this.side = side
    this.loneClient = side === 'server' ? new LoneClient() : undefined
    this.frameBuffers = side === 'server' ? new FrameBuffers() : undefined
    this.config = config
    this.routes = routes
    this.inflight = new InflightBytes(config.inflightBytesMax, config.connectionInflightBytesMax)
    this.unsent = new UnsentBytes(config.outputBytesTotalMax)
    this.log = new LimitedLogger(config.logger)
    this.dispatcher = new RequestDispatcher(routes, this.inflight, this.log)
    this.receiveBuffer = transport?.receiveBuffer ?? config.allotBuffer(config.receiveBufferBytes)
    const shortestMs = Math.min(config.idleMs, config.outputStallMs)
    const sweepMs = Math.floor(shortestMs / SWEEPS_PER_TIMEOUT)
    this.#sweepMs = Math.min(Math.max(sweepMs, SWEEP_MS_MIN), SWEEP_MS_MAX)
  }

  get connections(): ReadonlySet<SocketConnection> {
    return this.#connections
  }

  /** Size of all buffers for unfinished and held frames. */
  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  /** Raises the limit of frames, also on open connections. */
  acceptFrames(frameBytesMax: number): void {
    if (frameBytesMax <= this.config.frameBytesMax) return
    this.config = Object.freeze({ ...this.config, frameBytesMax })
    for (const connection of this.#connections) connection.acceptFrames(frameBytesMax)
  }

  /** Takes over a connected socket. */
  add(socket: ClientSocket): SocketConnection {
    const connection = new SocketConnection(socket, this)
    this.#connections.add(connection)
    this.#sweeper ??= setInterval(() => this.#sweep(), this.#sweepMs).unref()
    this.routes.onConnect?.(connection)
    return connection
  }

  remove(connection: SocketConnection): void {
    this.#connections.delete(connection)
    this.loneClient?.forget(connection)
    if (this.#connections.size > 0) return
    this.frameBuffers?.clear()
    clearInterval(this.#sweeper)
    this.#sweeper = undefined
  }

  countBuffered(deltaBytes: number): boolean {
    this.#bufferedBytes += deltaBytes
    return deltaBytes <= 0 || this.#bufferedBytes <= this.config.bufferedBytesMax
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#connections].map((connection) => connection.close()))
  }

  async destroyAll(reason: Error): Promise<void> {
    await Promise.all([...this.#connections].map((connection) => connection.destroy(reason)))
  }

  #sweep(): void {
    for (const connection of this.#connections) connection.sweep(this.#sweepMs)
    this.frameBuffers?.sweep()
    if (this.unsent.isOver && this.side === 'server') this.#relieve()
  }

  /** Disconnects peers that take no output, the largest first, until the rest is in bounds. */
  #relieve(): void {
    const { bytesMax } = this.unsent
    const stalled = [...this.#connections].filter(({ stalledMs }) => stalledMs >= RELIEF_STALL_MS)
    stalled.sort((left, right) => right.unsentBytes - left.unsentBytes)
    let excessBytes = this.unsent.totalBytes - bytesMax
    for (const connection of stalled) {
      if (excessBytes <= 0) return
      excessBytes -= connection.unsentBytes
      const why = `it reads nothing, and all connections may leave ${bytesMax} bytes unread`
      connection.cut('REMOTING_OVERLOADED', why)
    }
  }
}

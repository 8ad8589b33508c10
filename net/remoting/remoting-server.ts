import { once } from 'node:events'
import type { Server } from 'node:net'
import { createServer } from 'node:net'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { ACCEPT_BACKLOG, acceptPriority } from './accept-priority.ts'
import { formatAddress } from './address.ts'
import type { Connection } from './connection.ts'
import { ConnectionGroup } from './connection-group.ts'
import { ConnectionLimit } from './connection-limit.ts'
import { Entrance } from './entrance.ts'
import { RemotingError } from './errors.ts'
import type { RemotingServerConfig, RemotingServerOptions } from './remoting-options.ts'
import { parseServerOptions } from './remoting-options.ts'
import type { RequestRoutes } from './request-routes.ts'
import type { PauseReason } from './socket-connection.ts'
import { assertMovableHandles } from './socket-handle.ts'
import type { Handshakes } from './tls/handshakes.ts'

/** Numbers of connections that are not read at the moment. */
export type PausedCounts = Readonly<Record<PauseReason, number>>

/** Accepts connections and answers requests by their code. */
export class RemotingServer extends Lifecycle {
  readonly #config: RemotingServerConfig
  readonly #group: ConnectionGroup
  readonly #limit: ConnectionLimit
  readonly #server: Server
  readonly #entrance: Entrance
  #port = 0

  /**
   * Listens and resolves when connections are accepted.
   * @throws {RemotingError} `REMOTING_OPTION_INVALID`, `REMOTING_LISTEN_FAILED`
   */
  static async listen(
    options: RemotingServerOptions,
    routes: RequestRoutes,
  ): Promise<RemotingServer> {
    assertMovableHandles()
    const config = parseServerOptions(options)
    const secure = config.tls && (await import('./tls/handshakes.ts'))
    const server = new RemotingServer(config, routes, secure?.Handshakes)
    await server.#listen()
    return server
  }

  private constructor(
    config: RemotingServerConfig,
    routes: RequestRoutes,
    LoadedHandshakes?: typeof Handshakes,
  ) {
    super()
    this.#config = config
    this.#group = new ConnectionGroup('server', config, routes, config.transport)
    this.#entrance = new Entrance(this.#group, config, LoadedHandshakes)
    this.#limit = new ConnectionLimit({
      countMax: config.connectionCountMax,
      openCount: () => this.#group.connections.size + this.#entrance.waitingCount,
      reservedCodes: routes.reservedCodes,
      log: this.#group.log,
    })
    this.#group.limit = this.#limit
    this.#server = createServer(
      { pauseOnConnect: true, noDelay: true },
      acceptPriority.noteAccepted,
    )
    this.#server.on('connection', (accepted) => {
      if (this.status === 'open')
        this.#limit.accept(accepted, () => this.#entrance.accept(accepted))
      else accepted.destroy()
    })
  }

  /** The port it listens on. */
  get port(): number {
    return this.#port
  }

  /** The `host:port` it listens on. */
  get address(): string {
    return formatAddress(this.#config.host, this.#port)
  }

  get connections(): ReadonlySet<Connection> {
    return this.#group.connections
  }

  /** The limit of connections, if it has rejected one lately. */
  get reachedLimit(): number | undefined {
    return this.#limit.reachedCount
  }

  get pausedCounts(): PausedCounts {
    const counts = { answers: 0, sends: 0, requests: 0 }
    for (const { pausedBy } of this.#group.connections) {
      if (pausedBy !== undefined) counts[pausedBy] += 1
    }
    return counts
  }

  /** Size of all buffers for unfinished and held frames. */
  get bufferedBytes(): number {
    return this.#group.bufferedBytes
  }

  /** Unsent bytes of all connections. */
  get unsentBytes(): number {
    return this.#group.unsent.totalBytes
  }

  /** Bytes of requests whose handlers have not answered. */
  get inflightBytes(): number {
    return this.#group.inflight.totalBytes
  }

  /** Raises the limit of frames, also on open connections. */
  acceptFrames(frameBytesMax: number): void {
    this.#group.acceptFrames(frameBytesMax)
  }

  protected override async drain(): Promise<void> {
    const closed = this.#stopListening()
    await this.#group.closeAll()
    await closed
  }

  protected override async abort(reason: Error): Promise<void> {
    const closed = this.#stopListening()
    await this.#group.destroyAll(reason)
    await closed
  }

  protected override interrupt(reason: Error): void {
    // A close in progress waits for the connections: without them it ends too.
    void this.#group.destroyAll(reason)
  }

  async #listen(): Promise<void> {
    const { host, port } = this.#config
    this.#server.listen({ host, port, backlog: ACCEPT_BACKLOG })
    try {
      await once(this.#server, 'listening')
    } catch (error) {
      const message = `cannot listen on ${formatAddress(host, port)}`
      throw new RemotingError('REMOTING_LISTEN_FAILED', message, { cause: error })
    }
    const address = this.#server.address()
    if (address !== null && typeof address === 'object') this.#port = address.port
    this.#server.on('error', (error) => {
      this.#group.log.error('accept', `cannot accept on ${this.address}: ${error.message}`)
    })
    this.markOpen()
  }

  async #stopListening(): Promise<void> {
    this.#entrance.close()
    if (!this.#server.listening) return
    const closed = once(this.#server, 'close')
    this.#server.close()
    await closed
  }
}

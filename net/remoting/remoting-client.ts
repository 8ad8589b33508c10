import type { Socket } from 'node:net'
import { connect } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import {
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from '../../engine/base/real-timers.ts'
import { parseAddress } from './address.ts'
import type { Connection } from './connection.ts'
import { ConnectionGroup } from './connection-group.ts'
import { RemotingError } from './errors.ts'
import { lookup } from './host-lookup.ts'
import { endWhenMoved } from './moved-server.ts'
import type { RemotingCommand } from './remoting-command.ts'
import type { RemotingClientConfig, RemotingClientOptions } from './remoting-options.ts'
import { parseClientOptions } from './remoting-options.ts'
import type { RequestRoutes } from './request-routes.ts'
import type { SocketConnection } from './socket-connection.ts'
import { receiveThrough } from './socket-handle.ts'
import { REMOTING_HANDSHAKE_MS } from './tls/handshake-limit.ts'

/** The connection to one address, from the first attempt on. */
interface Link {
  readonly connecting: Promise<Connection>
  /** What calls wait for during a TLS handshake, which outlasts the connect timeout. */
  waiting?: Promise<Connection> | undefined
  connection: Connection | undefined
}

/** Answers every request of a server with REQUEST_CODE_NOT_SUPPORTED. */
const NO_ROUTES: RequestRoutes = Object.freeze({ route: () => undefined })

/**
 * Calls servers by address. All calls to an address share one connection, which the first of them
 * opens; the next call after a loss opens a new one.
 */
export class RemotingClient extends Lifecycle {
  readonly #config: RemotingClientConfig
  readonly #group: ConnectionGroup
  readonly #links = new Map<string, Link>()
  readonly #connecting = new Set<Socket>()

  /**
   * @param routes handles the requests of servers
   * @throws {RemotingError} `REMOTING_OPTION_INVALID`
   */
  constructor(options: RemotingClientOptions = {}, routes: RequestRoutes = NO_ROUTES) {
    super()
    this.#config = parseClientOptions(options)
    this.#group = new ConnectionGroup('client', this.#config, routes)
    this.markOpen()
  }

  get connections(): ReadonlySet<Connection> {
    return this.#group.connections
  }

  /**
   * Sends `request` to `address` (`host:port` or `[v6]:port`) and waits for the response.
   * `timeoutMs` includes the time to connect.
   * @throws {RemotingError} `REMOTING_CONNECT_FAILED`, `REMOTING_TIMEOUT`,
   *   `REMOTING_CONNECTION_CLOSED`, `REMOTING_OVERLOADED`, `REMOTING_CLOSED`,
   *   `REMOTING_ADDRESS_INVALID`, `REMOTING_HEADER_INVALID`
   */
  async invoke(
    address: string,
    request: RemotingCommand,
    timeoutMs: number,
  ): Promise<RemotingCommand> {
    const startMs = performance.now()
    const connection = await this.connection(address, timeoutMs)
    const leftMs = timeoutMs - (performance.now() - startMs)
    if (leftMs <= 0) throw timedOut(address, timeoutMs)
    return connection.invoke(request, leftMs)
  }

  /** Sends `request` to `address` as one-way. @throws {RemotingError} as {@link invoke} */
  async invokeOneway(address: string, request: RemotingCommand): Promise<void> {
    const connection = await this.connection(address)
    connection.invokeOneway(request)
  }

  /**
   * The connection to `address`, opened when there is none. Waits at most `timeoutMs`.
   * @throws {RemotingError} as {@link invoke}
   */
  async connection(address: string, timeoutMs = Number.POSITIVE_INFINITY): Promise<Connection> {
    if (this.status !== 'open') throw clientClosed()
    const connecting = this.#waitFor(address)
    if (timeoutMs >= this.#config.connectTimeoutMs) return connecting
    return withDeadline(connecting, timeoutMs, () => timedOut(address, timeoutMs))
  }

  /** The open connection to `address`; undefined when it has to be opened first. */
  connectionNow(address: string): Connection | undefined {
    if (this.status !== 'open') return undefined
    const connection = this.#links.get(address)?.connection
    return connection?.callable === true ? connection : undefined
  }

  protected override async drain(): Promise<void> {
    this.#stopConnecting()
    await this.#group.closeAll()
  }

  protected override async abort(reason: Error): Promise<void> {
    this.#stopConnecting()
    await this.#group.destroyAll(reason)
  }

  protected override interrupt(reason: Error): void {
    // A close in progress waits for the connections: without them it ends too.
    void this.#group.destroyAll(reason)
  }

  /** The connection to `address`, or a failure within the connect timeout. */
  #waitFor(address: string): Promise<Connection> {
    const link = this.#linkTo(address)
    const { connectTimeoutMs, tls } = this.#config
    if (tls === undefined) return link.connecting
    link.waiting ??= withDeadline(link.connecting, connectTimeoutMs, () => {
      link.waiting = undefined
      const message = `cannot connect to ${address} with TLS in ${connectTimeoutMs} ms`
      return new RemotingError('REMOTING_CONNECT_FAILED', message)
    })
    return link.waiting
  }

  #linkTo(address: string): Link {
    const known = this.#links.get(address)
    if (known !== undefined && known.connection?.callable !== false) return known
    const link: Link = { connecting: this.#connect(address), connection: undefined }
    const forget = (): void => {
      if (this.#links.get(address) === link) this.#links.delete(address)
    }
    link.connecting.then((connection) => {
      link.connection = connection
      connection.closed.then(forget, forget)
    }, forget)
    this.#links.set(address, link)
    return link
  }

  #stopConnecting(): void {
    for (const socket of this.#connecting) socket.destroy(clientClosed())
  }

  #connect(address: string): Promise<Connection> {
    const { tls } = this.#config
    return tls === undefined ? this.#connectPlain(address) : this.#connectSecurely(address, tls())
  }

  async #connectPlain(address: string): Promise<Connection> {
    const { receiveBuffer } = this.#group
    let connection: SocketConnection | undefined
    const socket = connect({
      ...parseAddress(address),
      lookup,
      noDelay: true,
      onread: {
        buffer: receiveBuffer,
        callback: (length) => {
          connection?.receive(receiveBuffer, length)
          return true
        },
      },
    })
    connection = await this.#add(socket, address, 'connect')
    return connection
  }

  async #connectSecurely(address: string, options: ConnectionOptions): Promise<Connection> {
    const { connectSecurely } = await import('./tls/secure-socket.ts')
    if (this.status !== 'open') throw clientClosed()
    const socket = connectSecurely(parseAddress(address), options)
    const connection = await this.#add(socket, address, 'secureConnect')
    receiveThrough(socket, connection, this.#group.receiveBuffer)
    return connection
  }

  /** Waits for `readyEvent` of `socket` and makes its connection. */
  async #add(
    socket: Socket,
    address: string,
    readyEvent: 'connect' | 'secureConnect',
  ): Promise<SocketConnection> {
    if (this.#config.isBackground) socket.unref()
    this.#connecting.add(socket)
    try {
      await connected(socket, address, { readyEvent, timeoutMs: this.#config.connectTimeoutMs })
    } finally {
      this.#connecting.delete(socket)
    }
    if (this.status !== 'open') {
      socket.destroy()
      throw clientClosed()
    }
    const connection = this.#group.add(socket)
    endWhenMoved(connection, socket, parseAddress(address).host)
    return connection
  }
}

interface Readiness {
  readonly readyEvent: 'connect' | 'secureConnect'
  readonly timeoutMs: number
}

/** Resolves when `socket` is ready; destroys it otherwise. A TLS handshake gets extra time. */
function connected(
  socket: Socket,
  address: string,
  { readyEvent, timeoutMs }: Readiness,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (message: string, cause?: Error): void => {
      clearTimeout(timer)
      socket.destroy()
      reject(new RemotingError('REMOTING_CONNECT_FAILED', message, { cause }))
    }
    const how = readyEvent === 'secureConnect' ? ' with TLS' : ''
    const onError = (error: Error): void => fail(`cannot connect to ${address}${how}`, error)
    const giveUp = (ms: number): void => fail(`cannot connect to ${address}${how} in ${ms} ms`)
    const awaitHandshake = (): void => {
      timer = setTimeout(giveUp, REMOTING_HANDSHAKE_MS, timeoutMs + REMOTING_HANDSHAKE_MS).unref()
      // A busy event loop runs its timers before it learns that TCP has connected.
      setImmediate(() => {
        if (socket.connecting) giveUp(timeoutMs)
      })
    }
    let timer = setTimeout(readyEvent === 'connect' ? giveUp : awaitHandshake, timeoutMs, timeoutMs)
    socket.once('error', onError)
    socket.once(readyEvent, () => {
      clearTimeout(timer)
      socket.off('error', onError)
      resolve()
    })
  })
}

function withDeadline<T>(promise: Promise<T>, timeoutMs: number, late: () => Error): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(late()), timeoutMs)
    promise.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

function timedOut(address: string, timeoutMs: number): RemotingError {
  return new RemotingError(
    'REMOTING_TIMEOUT',
    `no response from ${address} in ${Math.round(timeoutMs)} ms`,
  )
}

function clientClosed(): RemotingError {
  return new RemotingError('REMOTING_CLOSED', 'the client is closed')
}

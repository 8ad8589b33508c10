/**
 * Listens on the port of the console beside a server, and loads the console only when a browser
 * comes:
 *
 *     first connection ──▶ stop listening ──▶ start the thread on the same port ──▶ forward
 *
 * So a server that nobody looks at starts as fast, and needs as little memory, as one without.
 * A console for other machines starts at once: forwarding would hide a visitor's address.
 */

import { connect, createServer, type Server, type Socket } from 'node:net'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import type { BesideServerOptions } from '../console/console-routes.ts'
import { acceptPriority } from '../remoting/accept-priority.ts'
import { formatAddress } from '../remoting/address.ts'
import { isLoopback } from '../remoting/exposure.ts'
import type { TlsOptions } from '../remoting/tls/tls-options.ts'
import type { ThreadServerOptions } from '../web/thread-messages.ts'
import type { WebThread } from '../web/web-thread.ts'
import { reachable } from './health/local-servers.ts'
import type { Beside } from './server-process.ts'

export const CONSOLE_PORT = 8082
/** Other consoles on this machine may have the first ports. */
export const PORT_TRY_COUNT = 50

const HOST = '127.0.0.1'

/** `Broker.serveWeb`, which adds the broker's metrics. */
export type ServeWeb = (options: ThreadServerOptions) => Promise<unknown>

export interface LazyConsoleOptions {
  readonly nameServers: readonly string[]
  /** The settings of the servers, which may take encrypted connections only. */
  readonly serverTls: TlsOptions
  /** Names of the console behind a reverse proxy. @default none */
  readonly hostNames?: readonly string[] | undefined
  /** @default 127.0.0.1 */
  readonly host?: string | undefined
  /** @default false */
  readonly isReadOnly?: boolean | undefined
  /** Whether the settings of the brokers say that requests need no user. @default false */
  readonly isOpenByChoice?: boolean | undefined
  readonly firstPort: number
  readonly logger: Logger
  /** Opens the console's server in a thread. @default in a thread of its own */
  readonly serve?: ServeWeb | undefined
}

export class LazyConsoleServer implements Beside {
  readonly #options: LazyConsoleOptions
  readonly #host: string
  readonly #logger: Logger
  readonly #serve: ServeWeb
  readonly #server: Server
  /** Connections that were accepted before the thread took over the port. */
  readonly #sockets = new Set<Socket>()
  #started: Promise<void> | undefined
  #thread: WebThread | undefined
  #port = 0

  private constructor(options: LazyConsoleOptions) {
    const { host = HOST, logger, serve } = options
    this.#options = options
    this.#host = host
    this.#logger = logger
    this.#serve = serve ?? ((server) => this.#serveAlone(server))
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket))
    this.#server.on('connection', acceptPriority.noteAccepted)
    // The server beside it decides when the process ends.
    this.#server.unref()
  }

  /**
   * Undefined when all ports are taken, since the server beside it works without a console.
   * @throws {AgenaError} `CONSOLE_EXPOSED`, `WEB_LISTEN_FAILED`, for a host other than loopback
   */
  static async open(options: LazyConsoleOptions): Promise<LazyConsoleServer | undefined> {
    const { firstPort, logger } = options
    const lazy = new LazyConsoleServer(options)
    if (!isLoopback(lazy.#host)) return lazy.#publish(firstPort)
    for (let port = firstPort; port <= firstPort + PORT_TRY_COUNT; port += 1) {
      try {
        await lazy.#listen(port)
        return lazy
      } catch (error) {
        if (systemErrorCode(error) === 'EADDRINUSE') continue
        logger.warn(`no console: ${describeError(error)}`)
        return undefined
      }
    }
    logger.warn(`no console: the ports from ${firstPort} on are taken`)
    return undefined
  }

  get hint(): string {
    return `console http://${reachable(formatAddress(this.#host, this.#port))}`
  }

  async close(): Promise<void> {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
    await this.#started
    await this.#thread?.close()
  }

  /** It takes no other port, which nobody would have published. */
  async #publish(port: number): Promise<this> {
    const { guardBeside } = await import('../console/console-routes.ts')
    await guardBeside(await this.#consoleOptions(), this.#host, port, this.#logger)
    this.#port = port
    try {
      await this.#start()
    } catch (error) {
      await this.close()
      throw error
    }
    return this
  }

  #listen(port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      this.#server.listen(port, this.#host, () => {
        this.#server.off('error', reject)
        this.#port = port
        resolve()
      })
    })
  }

  #accept(socket: Socket): void {
    // A browser that leaves is no failure.
    socket.on('error', () => undefined)
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    socket.once('readable', () => {
      // A port check closes its connection without a request.
      if (socket.readableLength === 0) socket.destroy()
      else void this.#forward(socket)
    })
  }

  /** A redirect would not do: curl and many health checks do not follow one. */
  async #forward(socket: Socket): Promise<void> {
    try {
      this.#started ??= this.#start()
      await this.#started
      if (socket.destroyed) return
      const inner = connect({ host: this.#host, port: this.#port, allowHalfOpen: true })
      inner.on('error', () => socket.destroy())
      socket.once('close', () => inner.destroy())
      socket.pipe(inner).pipe(socket)
    } catch (error) {
      this.#logger.error(`the console does not start: ${describeError(error)}`)
      const text = `The console does not start: ${describeError(error)}\n`
      socket.end(answerWith('503 Service Unavailable', 'content-type: text/plain\r\n', text))
    }
  }

  async #start(): Promise<void> {
    this.#server.close()
    const module = new URL('../console/console-routes.js', import.meta.url).href
    const routeSets = [{ module, options: await this.#consoleOptions() }]
    const { hostNames } = this.#options
    await this.#serve({ host: this.#host, port: this.#port, hostNames, routeSets })
  }

  async #consoleOptions(): Promise<BesideServerOptions> {
    const { givenTls } = await import('./given-tls.ts')
    const { NO_TLS } = await import('../client/instance/client-tls.ts')
    const tls = givenTls()
    const { isOpenByChoice, isReadOnly, nameServers, serverTls } = this.#options
    return {
      isOpenByChoice,
      isReadOnly,
      nameServers,
      serverTls,
      ...(tls === NO_TLS ? {} : { tls }),
    }
  }

  async #serveAlone(options: ThreadServerOptions): Promise<void> {
    const { WebThread } = await import('../web/web-thread.ts')
    this.#thread = new WebThread(this.#logger)
    await this.#thread.serve(options)
  }
}

function answerWith(status: string, header: string, text: string): string {
  const length = `content-length: ${Buffer.byteLength(text)}\r\n`
  return `HTTP/1.1 ${status}\r\n${header}${length}connection: close\r\n\r\n${text}`
}

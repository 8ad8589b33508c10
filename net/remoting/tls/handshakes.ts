/** The TLS handshakes of accepted sockets, on the event loop or in a network thread. */
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContextOptions, Server, TLSSocket } from 'node:tls'
import { describeError } from '../../../engine/base/errors.ts'
import { setImmediate } from '../../../engine/base/real-timers.ts'
import { REMOTING_HANDSHAKE_MS } from './handshake-limit.ts'
import { createTlsServer, flawOfPeer } from './secure-server.ts'
import type { ServerTls } from './server-tls.ts'

const TICKET_KEYS_BYTES = 48
/** A handshake takes milliseconds, in which heartbeats and connected clients wait. */
const HANDSHAKES_PER_TURN = 8
const PROTOCOL_OPTIONS = {
  remoting: { handshakeTimeout: REMOTING_HANDSHAKE_MS },
  h2: { ALPNProtocols: ['h2'] },
}

/** Plain data, which can be posted to a thread. */
export interface HandshakeRules {
  readonly protocol: keyof typeof PROTOCOL_OPTIONS
  readonly options: SecureContextOptions
  readonly clientAuth: ServerTls['clientAuth']
  /** With the same keys, a client resumes its session in any thread. @default random */
  readonly ticketKeys?: Uint8Array
}

export interface HandshakeListener {
  onSecure(socket: TLSSocket): void
  /** The socket is destroyed afterwards. */
  onFailed(socket: TLSSocket, why: string): void
}

export class Handshakes {
  /** For other threads. */
  readonly rules: HandshakeRules
  /** Never listens. Only a TLS server checks the certificates of clients. */
  readonly #server: Server

  constructor(rules: HandshakeRules, listener: HandshakeListener) {
    const { protocol, options, clientAuth, ticketKeys = randomBytes(TICKET_KEYS_BYTES) } = rules
    this.rules = { protocol, options, clientAuth, ticketKeys }
    // The default context depends on the thread's script.
    const sessions = { ticketKeys: Buffer.from(ticketKeys), sessionIdContext: protocol }
    this.#server = createTlsServer(
      { ...options, ...PROTOCOL_OPTIONS[protocol], ...sessions },
      clientAuth,
    )
    const fail = (socket: TLSSocket, why: string): void => {
      listener.onFailed(socket, why)
      socket.destroy()
    }
    this.#server.on('tlsClientError', (error, socket) => fail(socket, describeError(error)))
    this.#server.on('secureConnection', (socket) => {
      const lacksProtocol = protocol === 'h2' && socket.alpnProtocol !== protocol
      const flaw = lacksProtocol ? 'it offers no HTTP/2' : flawOfPeer(socket, rules)
      if (flaw === undefined) listener.onSecure(socket)
      else fail(socket, flaw)
    })
  }

  /**
   * Begins a handshake in one of the next turns. The socket is not read until then.
   * @param firstBytes all that the socket has read; they are copied
   */
  begin(socket: Socket, firstBytes: Uint8Array): void {
    socket.pause().unshift(Buffer.from(firstBytes))
    if (waiting.push({ server: this.#server, socket }) === 1) setImmediate(beginSome)
  }
}

/** Of all ports of this thread, since they share its event loop. */
const waiting: { readonly server: Server; readonly socket: Socket }[] = []

function beginSome(): void {
  const next = waiting.splice(0, HANDSHAKES_PER_TURN)
  if (waiting.length > 0) setImmediate(beginSome)
  for (const { server, socket } of next) if (!socket.destroyed) server.emit('connection', socket)
}

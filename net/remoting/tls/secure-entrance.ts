import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { describeError } from '../../../engine/base/errors.ts'
import { formatAddress, normaliseHost } from '../address.ts'
import type { ConnectionGroup } from '../connection-group.ts'
import { TLS_HANDSHAKE_BYTE } from '../frame-format.ts'
import { receiveThrough } from '../socket-handle.ts'
import { REMOTING_HANDSHAKE_MS } from './handshake-limit.ts'
import { createSecureServer, flawOfPeer } from './secure-server.ts'
import type { ServerTls } from './server-tls.ts'

/** The part of an `Entrance` that needs a certificate. It makes the encrypted connections. */
export class SecureEntrance {
  readonly #tls: ServerTls
  readonly #group: ConnectionGroup
  /** Never listens. Only a TLS server checks the certificates of clients. */
  readonly #server: Server
  /** Sockets in their handshake, by the address of the peer. */
  readonly #waiting = new Map<string, Socket>()

  constructor(tls: ServerTls, group: ConnectionGroup) {
    this.#tls = tls
    this.#group = group
    this.#server = createSecureServer(tls, REMOTING_HANDSHAKE_MS)
    this.#server.on('secureConnection', (socket) => this.#addSecure(socket))
    this.#server.on('tlsClientError', (error, socket) => this.#refuse(socket, describeError(error)))
  }

  /** Number of accepted sockets that are not in the group yet. */
  get waitingCount(): number {
    return this.#waiting.size
  }

  /**
   * Begins the handshake of an encrypted socket, and rejects a plain one if TLS is required.
   * @returns whether the socket is left to the caller
   */
  admitsPlain(socket: Socket, firstBytes: Buffer): boolean {
    const isEncrypted = firstBytes[0] === TLS_HANDSHAKE_BYTE
    if (!isEncrypted && !this.#tls.isRequired) return true
    const peer = peerOf(socket)
    if (isEncrypted) {
      this.#waiting.set(peer, socket)
      socket.on('close', () => this.#waiting.delete(peer))
      socket.unshift(Buffer.from(firstBytes))
      this.#server.emit('connection', socket)
    } else {
      const why = 'it has to use TLS (tls.server.mode=enforcing)'
      this.#group.log.warn('REMOTING_TLS_REQUIRED', `${peer} is rejected: ${why}`)
      socket.destroy()
    }
    return false
  }

  /** Ends what has no connection yet. */
  close(): void {
    for (const socket of this.#waiting.values()) socket.destroy()
  }

  #addSecure(socket: TLSSocket): void {
    const flaw = flawOfPeer(socket, this.#tls)
    if (flaw !== undefined) {
      this.#refuse(socket, flaw)
      return
    }
    this.#waiting.delete(peerOf(socket))
    receiveThrough(socket, this.#group.add(socket), this.#group.receiveBuffer)
  }

  #refuse(socket: Socket, why: string): void {
    const peer = socket.remoteAddress === undefined ? 'a disconnected client' : peerOf(socket)
    this.#group.log.warn('handshake', `TLS handshake with ${peer} failed: ${why}`)
    socket.destroy()
  }
}

function peerOf({ remoteAddress = '', remotePort = 0 }: Socket): string {
  return formatAddress(normaliseHost(remoteAddress), remotePort)
}

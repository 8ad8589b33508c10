import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { describeError } from '../../../engine/base/errors.ts'
import { formatAddress, normaliseHost } from '../address.ts'
import type { ConnectionGroup } from '../connection-group.ts'
import { TLS_HANDSHAKE_BYTE } from '../frame-format.ts'
import type { SocketConnection } from '../socket-connection.ts'
import { readIntoBuffer } from '../socket-handle.ts'
import { createSecureServer, flawOfPeer } from './secure-server.ts'
import { receiveDecrypted } from './secure-socket.ts'
import type { ServerTls } from './server-tls.ts'

/**
 * Accepts plain and encrypted connections on one port. The first byte tells them apart, so a
 * connection is made only when it has arrived.
 */
export class SecureEntrance {
  readonly #tls: ServerTls
  readonly #group: ConnectionGroup
  /** Never listens. Only a TLS server checks the certificates of clients. */
  readonly #server: Server
  /** Sockets without a connection yet, by the address of the peer. */
  readonly #waiting = new Map<string, Socket>()

  constructor(tls: ServerTls, group: ConnectionGroup) {
    this.#tls = tls
    this.#group = group
    this.#server = createSecureServer(tls)
    this.#server.on('secureConnection', (socket) => this.#addSecure(socket))
    this.#server.on('tlsClientError', (error, socket) => this.#refuse(socket, describeError(error)))
  }

  /** Number of accepted sockets that are not in the group yet. */
  get waitingCount(): number {
    return this.#waiting.size
  }

  accept(accepted: Socket): void {
    const { receiveBuffer, config } = this.#group
    let connection: SocketConnection | undefined
    const socket = readIntoBuffer(accepted, {
      buffer: receiveBuffer,
      callback: (length) => {
        connection ??= this.#arrive(socket, receiveBuffer.subarray(0, length))
        connection?.receive(receiveBuffer, length)
        return connection !== undefined
      },
    })
    if (socket === undefined) return
    const peer = peerOf(socket)
    this.#waiting.set(peer, socket)
    socket.on('close', () => this.#waiting.delete(peer))
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
    socket.setTimeout(config.idleMs, () => socket.destroy())
  }

  /** Ends what has no connection yet. */
  close(): void {
    for (const socket of this.#waiting.values()) socket.destroy()
  }

  /** The connection of a plain socket that has sent its first bytes. */
  #arrive(socket: Socket | undefined, firstBytes: Buffer): SocketConnection | undefined {
    if (socket === undefined) return undefined
    socket.setTimeout(0)
    if (firstBytes[0] === TLS_HANDSHAKE_BYTE) {
      socket.unshift(Buffer.from(firstBytes))
      this.#server.emit('connection', socket)
      return undefined
    }
    if (!this.#tls.isRequired) return this.#add(socket)
    const why = 'it has to use TLS (tls.server.mode=enforcing)'
    this.#group.log.warn('REMOTING_TLS_REQUIRED', `${peerOf(socket)} is rejected: ${why}`)
    socket.destroy()
    return undefined
  }

  #addSecure(socket: TLSSocket): void {
    const flaw = flawOfPeer(socket, this.#tls)
    if (flaw !== undefined) {
      this.#refuse(socket, flaw)
      return
    }
    receiveDecrypted(socket, this.#add(socket), this.#group.receiveBuffer)
  }

  #add(socket: Socket): SocketConnection {
    this.#waiting.delete(peerOf(socket))
    return this.#group.add(socket)
  }

  #refuse(socket: Socket, why: string): void {
    this.#group.log.warn('handshake', `TLS handshake with ${peerOf(socket)} failed: ${why}`)
    socket.destroy()
  }
}

function peerOf({ remoteAddress = '', remotePort = 0 }: Socket): string {
  return formatAddress(normaliseHost(remoteAddress), remotePort)
}

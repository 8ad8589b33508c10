import type { Socket } from 'node:net'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { type ClientSocket, peerOf, whenReady } from './client-socket.ts'
import type { ConnectionGroup } from './connection-group.ts'
import { type Opening, openingOf } from './first-bytes.ts'
import { TLS_HANDSHAKE_BYTE } from './frame-format.ts'
import { ProxyHeaderReader } from './proxy-protocol.ts'
import type { RemotingServerConfig } from './remoting-options.ts'
import type { SocketConnection } from './socket-connection.ts'
import { plainSocketOf, readIntoBuffer, receiveCopy, receiveThrough } from './socket-handle.ts'
import type { Handshakes } from './tls/handshakes.ts'

type EntranceConfig = Pick<RemotingServerConfig, 'onHttp2' | 'proxyHosts' | 'threads' | 'tls'>

/**
 * Turns accepted sockets into connections. On a port with several protocols, the first bytes tell
 * them apart, so a connection is made only after those, and after its TLS handshake. A PROXY header
 * may precede them.
 */
export class Entrance {
  readonly #group: ConnectionGroup
  readonly #config: EntranceConfig
  /** Sockets that are not in the group yet. A timer ends one whose first bytes do not arrive. */
  readonly #waiting = new Map<ClientSocket, NodeJS.Timeout | undefined>()
  /** With the present certificate; undefined without one. */
  #handshakes: Handshakes | undefined

  /** @param LoadedHandshakes is loaded only for a server with a certificate */
  constructor(
    group: ConnectionGroup,
    config: EntranceConfig,
    LoadedHandshakes?: typeof Handshakes,
  ) {
    this.#group = group
    this.#config = config
    if (config.tls === undefined || LoadedHandshakes === undefined) return
    const { files, clientAuth } = config.tls
    const renew = (): void => {
      const rules = { protocol: 'remoting', options: files.options, clientAuth } as const
      this.#handshakes = new LoadedHandshakes(rules, {
        onSecure: (socket) => receiveThrough(socket, this.#add(socket), group.receiveBuffer),
        onFailed: (socket, why) => this.#logFailure(socket, why),
      })
    }
    renew()
    files.onChange(renew)
  }

  /** Number of accepted sockets that are not in the group yet. */
  get waitingCount(): number {
    return this.#waiting.size
  }

  /** @returns the socket that reads it; undefined when the peer is gone already */
  accept(accepted: Socket): ClientSocket | undefined {
    const { receiveBuffer, config, log } = this.#group
    let connection: SocketConnection | undefined
    let earlier: Buffer | undefined
    const callback = (length: number): boolean => {
      if (connection !== undefined) {
        connection.receive(receiveBuffer, length)
        return true
      }
      const read = proxyHeader.strip(receiveBuffer.subarray(0, length))
      if (read.length === 0) return true
      const bytes = earlier === undefined ? read : Buffer.concat([earlier, read])
      const opening = openingOf(bytes)
      earlier = opening === 'incomplete' ? Buffer.from(bytes) : undefined
      if (opening === 'incomplete') return true
      connection = this.#arrive(socket!, opening, bytes)
      if (connection !== undefined) receiveCopy(connection, bytes, receiveBuffer)
      return connection !== undefined
    }
    const socket = readIntoBuffer(accepted, { buffer: receiveBuffer, callback })
    // After a reset the system no longer tells the address. The socket keeps it from this call on.
    if (socket?.remoteAddress === undefined) {
      socket?.destroy()
      return undefined
    }
    const proxyHosts = this.#config.proxyHosts()
    const proxyHeader = new ProxyHeaderReader(socket, proxyHosts, log)
    if ((this.#config.tls ?? this.#config.onHttp2) === undefined && proxyHosts.length === 0) {
      const moved = this.#move(socket, Buffer.alloc(0))
      if (moved === undefined) connection = this.#group.add(socket)
      return moved ?? socket
    }
    this.#await(socket, setTimeout(() => socket.destroy(), config.idleMs).unref())
    // A socket that fails is closed, too.
    return socket.on('error', () => undefined)
  }

  /** Ends what has no connection yet. */
  close(): void {
    for (const socket of this.#waiting.keys()) socket.destroy()
  }

  /** @returns undefined when the socket is handed on, or rejected */
  #arrive(socket: Socket, opening: Opening, bytes: Buffer): SocketConnection | undefined {
    const { onHttp2, tls } = this.#config
    const isEncrypted = bytes[0] === TLS_HANDSHAKE_BYTE
    const handshakes = isEncrypted ? this.#handshakes : undefined
    this.#forget(socket)
    if (opening === 'http2' && onHttp2 !== undefined) {
      onHttp2(socket, Buffer.from(bytes))
    } else if (!isEncrypted && tls?.isRequired === true) {
      const why = 'it has to use TLS (tls.server.mode=enforcing)'
      this.#group.log.warn('REMOTING_TLS_REQUIRED', `${peerOf(socket)} is rejected: ${why}`)
      socket.destroy()
    } else if (this.#move(socket, bytes, handshakes) === undefined) {
      if (handshakes === undefined) return this.#group.add(socket)
      this.#await(socket)
      handshakes.begin(socket, bytes)
    }
    return undefined
  }

  /** @returns undefined unless a network thread may serve the socket */
  #move(socket: Socket, bytes: Buffer, handshakes?: Handshakes): ClientSocket | undefined {
    const moved = this.#config.threads?.move(socket, bytes, handshakes?.rules)
    if (moved === undefined) return undefined
    this.#await(moved)
    this.#group.limit?.noteMoved(socket, moved)
    const onReady = (): void => moved.readInto(this.#add(moved))
    whenReady(moved, onReady, (why) => this.#logFailure(moved, why))
    return moved
  }

  #add(socket: ClientSocket): SocketConnection {
    this.#forget(plainSocketOf(socket))
    return this.#group.add(socket)
  }

  #logFailure(socket: ClientSocket, why: string): void {
    const what = socket.encrypted === true ? 'TLS handshake' : 'the connection'
    this.#group.log.warn('handshake', `${what} with ${peerOf(socket)} failed: ${why}`)
  }

  #await(socket: ClientSocket, timer?: NodeJS.Timeout): void {
    this.#waiting.set(socket, timer)
    socket.once('close', () => this.#forget(socket))
  }

  #forget(socket: ClientSocket): void {
    clearTimeout(this.#waiting.get(socket))
    this.#waiting.delete(socket)
  }
}

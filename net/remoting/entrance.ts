import type { Socket } from 'node:net'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import type { ConnectionGroup } from './connection-group.ts'
import { type Opening, openingOf } from './first-bytes.ts'
import type { Http2Handler } from './remoting-options.ts'
import type { SocketConnection } from './socket-connection.ts'
import { readIntoBuffer } from './socket-handle.ts'
import type { SecureEntrance } from './tls/secure-entrance.ts'

/**
 * Accepts several protocols on one port. Their first bytes tell them apart, so a connection is made
 * only when those have arrived.
 */
export class Entrance {
  readonly #group: ConnectionGroup
  readonly #secure: SecureEntrance | undefined
  readonly #onHttp2: Http2Handler | undefined
  /** Sockets whose protocol is not known yet, each with the timer that ends it. */
  readonly #waiting = new Map<Socket, NodeJS.Timeout>()

  constructor(group: ConnectionGroup, secure?: SecureEntrance, onHttp2?: Http2Handler) {
    this.#group = group
    this.#secure = secure
    this.#onHttp2 = onHttp2
  }

  /** Number of accepted sockets that are not in the group yet. */
  get waitingCount(): number {
    return this.#waiting.size + (this.#secure?.waitingCount ?? 0)
  }

  accept(accepted: Socket): void {
    const { receiveBuffer, config } = this.#group
    let connection: SocketConnection | undefined
    let earlier: Buffer | undefined
    const callback = (length: number): boolean => {
      if (connection !== undefined) {
        connection.receive(receiveBuffer, length)
        return true
      }
      const read = receiveBuffer.subarray(0, length)
      const bytes = earlier === undefined ? read : Buffer.concat([earlier, read])
      const opening = openingOf(bytes)
      earlier = opening === 'incomplete' ? Buffer.from(bytes) : undefined
      if (opening === 'incomplete') return true
      connection = this.#arrive(socket!, opening, bytes)
      // Only TLS has several reads before it is known, and a connection rejects its first byte.
      connection?.receive(receiveBuffer, bytes === read ? length : bytes.copy(receiveBuffer))
      return connection !== undefined
    }
    const socket = readIntoBuffer(accepted, { buffer: receiveBuffer, callback })
    if (socket === undefined) return
    const timer = setTimeout(() => socket.destroy(), config.idleMs).unref()
    this.#waiting.set(socket, timer)
    socket.on('close', () => this.#forget(socket))
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
  }

  /** Ends what has no connection yet. */
  close(): void {
    for (const socket of this.#waiting.keys()) socket.destroy()
    this.#secure?.close()
  }

  /** @returns undefined when the socket is handed on, or rejected */
  #arrive(socket: Socket, opening: Opening, bytes: Buffer): SocketConnection | undefined {
    this.#forget(socket)
    if (opening === 'http2' && this.#onHttp2 !== undefined) {
      this.#onHttp2(socket, Buffer.from(bytes))
      return undefined
    }
    const isPlain = this.#secure?.admitsPlain(socket, bytes) ?? true
    return isPlain ? this.#group.add(socket) : undefined
  }

  #forget(socket: Socket): void {
    clearTimeout(this.#waiting.get(socket))
    this.#waiting.delete(socket)
  }
}

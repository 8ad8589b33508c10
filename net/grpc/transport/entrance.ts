/** Accepts plain and encrypted connections on one port. The first byte tells them apart. */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { openFilesMax } from '../../../engine/base/host.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { KIB } from '../../../engine/base/units.ts'
import {
  type ClientSocket,
  type InputHandler,
  isMoved,
  peerOf,
  whenReady,
} from '../../remoting/client-socket.ts'
import { ConnectionLimit } from '../../remoting/connection-limit.ts'
import { TLS_HANDSHAKE_BYTE } from '../../remoting/frame-format.ts'
import { ProxyHeaderReader } from '../../remoting/proxy-protocol.ts'
import { readIntoBuffer } from '../../remoting/socket-handle.ts'
import { Handshakes } from '../../remoting/tls/handshakes.ts'
import type { Operations } from '../operations.ts'
import type { ConfiguredTls, ServiceSettings } from '../service-settings.ts'

const RECEIVE_BUFFER_BYTES = 128 * KIB

export interface EntranceParts {
  /** The present ones. */
  readonly settings: ServiceSettings
  readonly broker: Pick<Operations, 'threads'>
  readonly logger: Logger
  readonly log: LimitedLogger
}

export class Entrance {
  readonly limit: ConnectionLimit
  readonly #parts: EntranceParts
  readonly #onReady: (socket: ClientSocket) => void
  /** All accepted sockets. A plain one gets its receiver when HTTP/2 begins. */
  readonly #sockets = new Map<ClientSocket, { receiver: InputHandler | undefined }>()
  /** Every socket reads into this buffer: its bytes are handled before the next read. */
  readonly #buffer = Buffer.allocUnsafeSlow(RECEIVE_BUFFER_BYTES)
  /** Made for the first encrypted connection with these settings. */
  #secure:
    | { readonly tls: ServiceSettings['tls']; readonly opened: Promise<Handshakes> }
    | undefined

  /**
   * @param countMax the connections for which the heap has room
   * @param onReady gets each socket when HTTP/2 can begin on it
   */
  constructor(parts: EntranceParts, countMax: number, onReady: (socket: ClientSocket) => void) {
    this.limit = new ConnectionLimit({
      // As on the other ports, so that clients leave descriptors for the store.
      countMax: Math.min(countMax, openFilesMax('connections')),
      openCount: () => this.#sockets.size,
      reservedCodes: undefined,
      log: parts.log,
    })
    this.#parts = parts
    this.#onReady = onReady
  }

  accept(accepted: Socket, readBytes?: Buffer): void {
    this.limit.accept(accepted, () => this.#open(accepted, readBytes))
  }

  #open(accepted: Socket, readBytes: Buffer | undefined): Socket | undefined {
    const socket = this.#takeOver(accepted)
    if (socket === undefined) return undefined
    socket.on('close', () => this.#sockets.delete(socket))
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
    const { log, settings } = this.#parts
    socket.setTimeout(settings.idleMs, () => socket.destroy())
    // The broker's own port has taken the header. A second one would be the client's.
    const proxyHeader =
      readBytes === undefined ? new ProxyHeaderReader(socket, settings.proxyHosts, log) : undefined
    const onData = (read: Buffer): void => {
      const firstBytes = proxyHeader?.strip(read) ?? read
      if (firstBytes.length === 0) return
      socket.off('data', onData).setTimeout(0).pause().unshift(firstBytes)
      if (firstBytes[0] === TLS_HANDSHAKE_BYTE) void this.#decrypt(socket)
      else this.#admitPlain(socket)
    }
    socket.on('data', onData)
    if (readBytes !== undefined) socket.unshift(readBytes)
    return socket
  }

  /**
   * Gives all further bytes of a ready socket to `receiver`, those of a plain one without a copy.
   */
  readInto(socket: ClientSocket, receiver: InputHandler): void {
    const plain = this.#sockets.get(socket)
    if (plain !== undefined) plain.receiver = receiver
    if (isMoved(socket)) socket.readInto(receiver)
    else socket.on('data', (chunk: Buffer) => receiver.onInput(chunk, 0, chunk.length)).resume()
  }

  /** Ends all sockets. */
  close(): void {
    for (const socket of this.#sockets.keys()) socket.destroy()
  }

  /** Until it has a receiver, the new socket is an ordinary stream. */
  #takeOver(accepted: Socket): Socket | undefined {
    const buffer = this.#buffer
    const entry: { receiver: InputHandler | undefined } = { receiver: undefined }
    const callback = (length: number): boolean => {
      if (entry.receiver === undefined || socket!.readableLength > 0) {
        return socket!.push(Buffer.from(buffer.subarray(0, length)))
      }
      entry.receiver.onInput(buffer, 0, length)
      return true
    }
    const socket = readIntoBuffer(accepted, { buffer, callback })
    if (socket !== undefined) this.#sockets.set(socket, entry)
    return socket
  }

  #admitPlain(socket: Socket): void {
    const { tls } = this.#parts.settings
    if (typeof tls === 'string' || !tls.isRequired) this.#begin(socket)
    else this.#reject(socket, 'it has to use TLS (tls.server.mode=enforcing)')
  }

  async #decrypt(socket: Socket): Promise<void> {
    const { tls } = this.#parts.settings
    if (tls === 'disabled') {
      this.#reject(socket, 'it uses TLS (tls.server.mode=disabled)')
      return
    }
    if (this.#secure?.tls !== tls) this.#secure = { tls, opened: this.#openSecure(tls) }
    try {
      const handshakes = await this.#secure.opened
      if (!socket.destroyed) this.#begin(socket, handshakes)
    } catch (error) {
      this.#reject(socket, `TLS is not available: ${describeError(error)}`)
    }
  }

  /** @param socket is paused, with its first bytes in its stream */
  #begin(socket: Socket, handshakes?: Handshakes): void {
    const firstBytes = socket.read(socket.readableLength) as Buffer
    const moved = this.#parts.broker.threads?.move(socket, firstBytes, handshakes?.rules)
    if (moved !== undefined) {
      this.#sockets.delete(socket)
      this.#sockets.set(moved, { receiver: undefined })
      moved.on('close', () => this.#sockets.delete(moved))
      whenReady(moved, this.#onReady.bind(this, moved), (why) => this.#fail(moved, why))
    } else if (handshakes === undefined) {
      socket.unshift(firstBytes)
      this.#onReady(socket)
    } else handshakes.begin(socket, firstBytes)
  }

  async #openSecure(given: ConfiguredTls | 'self-signed'): Promise<Handshakes> {
    const { options, clientAuth } = given === 'self-signed' ? await this.#selfSigned() : given
    const listener = { onSecure: this.#onReady, onFailed: this.#fail }
    return new Handshakes({ protocol: 'h2', options, clientAuth }, listener)
  }

  async #selfSigned(): Promise<ConfiguredTls> {
    const { selfSignedCertificate } = await import('./self-signed.ts')
    const options = selfSignedCertificate()
    this.#parts.logger.info(
      'gRPC uses a self-signed certificate, which encrypts but does not authenticate the broker: ' +
        'set tls.server.certPath and tls.server.keyPath',
    )
    return { options, isRequired: false, clientAuth: 'none' }
  }

  readonly #fail = (socket: ClientSocket, why: string): void => {
    this.#reject(socket, socket.encrypted === true ? `the TLS handshake failed: ${why}` : why)
  }

  #reject(socket: ClientSocket, why: string): void {
    this.#parts.log.warn('entrance', `gRPC client ${peerOf(socket)} is rejected: ${why}`)
    socket.destroy()
  }
}

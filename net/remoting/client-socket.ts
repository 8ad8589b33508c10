/** The socket of a client is served by the event loop, or has moved to a network thread. */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { formatAddress, normaliseHost } from './address.ts'
import type { Peer } from './peer.ts'
import type { Piece } from './shared-output.ts'
import type { HandshakeRules } from './tls/handshakes.ts'

export interface Receiver {
  /** Gets one read of a socket. The bytes may be overwritten when this returns. */
  receive(buffer: Buffer, length: number): void
}

/** As a {@link Receiver}, it gets the reads of the event loop that way. */
export interface InputHandler extends Partial<Receiver> {
  /** Gets a connection's part of a batch. The bytes may be overwritten when this returns. */
  onInput(buffer: Buffer, start: number, end: number): void
  /** Input has arrived for a paused socket, and waits in its `readableLength`. */
  onInputWaiting?(): void
}

/** The part of a {@link Socket} that both kinds have. */
export interface ClientSocket extends Duplex {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly localAddress?: string | undefined
  readonly localPort?: number | undefined
  readonly encrypted?: boolean
  /** Watches the traffic through the stream. 0 ends that. */
  setTimeout(idleMs: number, onIdle: () => void): this
}

/**
 * A socket that a network thread may serve, now or later. It emits `ready` when it can be used,
 * after its TLS handshake.
 */
export interface MovedSocket extends ClientSocket {
  /** Like `writable`, from a field: the state of a stream is rarely in the processor's cache. */
  readonly takesOutput: boolean
  /** Whether output goes through {@link sendPieces}, instead of the descriptor and the stream. */
  readonly takesPieces: boolean
  /** For a write of this moment; -1 unless the event loop serves it. */
  readonly descriptor: number
  /** Its writer adds the output. */
  readonly traffic: { outputBytes: number }
  /** Gives all input to `handler`, while the stream is not paused. */
  readInto(handler: InputHandler): void
  /** Lets its thread scan the input as frames of remoting. */
  expectFrames(): void
  /**
   * Lets sends be stored and answered without the handler, until it gets other input, the stream
   * pauses or ends, or {@link closeShortcut}.
   */
  openShortcut(peer: Peer): void
  closeShortcut(): void
  /**
   * Sends a list of pieces. Leased and large ones must stay as they are until `onWritten`, or the
   * event `close`.
   * @returns true when the write has finished, and `onWritten` is not called
   */
  sendPieces(first: Piece, onWritten: () => void): boolean
  /** A number that changes when the peer takes output, as of the last call. */
  checkProgress(): number
}

export interface SocketMover {
  /**
   * Takes an open socket that has read nothing but `firstBytes`, and destroys the original.
   * @param rules of its TLS handshake; undefined for a plain socket
   * @returns undefined when it stays on the event loop for good
   */
  move(socket: Socket, firstBytes: Buffer, rules?: HandshakeRules): MovedSocket | undefined
}

export function isMoved(socket: ClientSocket): socket is MovedSocket {
  return 'sendPieces' in socket
}

/** `host:port` of the client, for the log. */
export function peerOf({ remoteAddress, remotePort = 0 }: ClientSocket): string {
  if (remoteAddress === undefined) return 'a disconnected client'
  return formatAddress(normaliseHost(remoteAddress), remotePort)
}

/** Calls one of two functions, unless the socket is destroyed on this side before. */
export function whenReady(
  socket: MovedSocket,
  onReady: () => void,
  onFailed: (why: string) => void,
): void {
  let isReady = false
  // It stays, since a later failure also closes the socket, and may have no other listener.
  socket.on('error', ({ message }) => {
    if (!isReady) onFailed(message)
  })
  socket.once('ready', () => {
    isReady = true
    onReady()
  })
}

/**
 * The only file that uses undocumented parts of `node:net`. An accepted socket cannot have the
 * option `onread`, so its handle is moved to a socket that has it. All accepted sockets then read
 * into one buffer, instead of a new one for each read.
 */

import type { OnReadOpts, SocketAddress, SocketConstructorOpts } from 'node:net'
import { Socket } from 'node:net'
import { assert } from '../../engine/base/assert.ts'
import { type ClientSocket, type Receiver } from './client-socket.ts'
import { RemotingError } from './errors.ts'

/** A connection that no socket reads. */
export interface DetachedHandle {
  readonly fd: number
  close(): void
}

interface Handle extends DetachedHandle {
  readonly writeQueueSize?: number
  /** Under the handle of an encrypted socket, that of the plain one. */
  readonly _parent?: Handle
  getpeername(into: object): number
  readStop(): void
  useUserBuffer?(buffer: Buffer): void
}

interface SocketWithHandle {
  _handle: Handle | null
  _peername: object | undefined
}

/**
 * A socket that takes over the connection of `accepted` (accepted with `pauseOnConnect`) and reads
 * into `onread.buffer`; undefined when the peer is gone already.
 */
export function readIntoBuffer(accepted: Socket, onread: OnReadOpts): Socket | undefined {
  const handle = takeHandle(accepted)
  return handle === null ? undefined : attachHandle(handle, { onread })
}

export function attachHandle(handle: DetachedHandle, options: { onread: OnReadOpts }): Socket {
  // Node's types know only the handles of bound sockets.
  return new Socket({ ...options, handle } as unknown as SocketConstructorOpts)
}

/** Destroys an open socket, and keeps its connection for another thread. */
export function detachHandle(socket: Socket): DetachedHandle {
  const handle = takeHandle(socket)
  assert(handle !== null, 'an open socket has a handle')
  handle.readStop()
  return handle
}

function takeHandle(socket: Socket): Handle | null {
  const source = socket as unknown as SocketWithHandle
  const handle = source._handle
  source._handle = null
  // Without its handle, this only takes it off the server's count of connections.
  socket.destroy()
  return handle
}

/** Replaces the peer of an open socket, also for all that take over or encrypt its connection. */
export function setRemoteAddress(socket: Socket, { address, family, port }: SocketAddress): void {
  const source = socket as unknown as SocketWithHandle
  assert(source._handle !== null, 'an open socket has a handle')
  const peer = { address, port, family: family === 'ipv4' ? 'IPv4' : 'IPv6' }
  source._peername = peer
  source._handle.getpeername = (into) => {
    Object.assign(into, peer)
    return 0
  }
}

/** The socket under an encrypted one; any other is its own. */
export function plainSocketOf(socket: ClientSocket): ClientSocket {
  return (socket as { _parent?: Socket | null })._parent ?? socket
}

/**
 * Gives what an open socket reads from now on to `receiver`, through a reused `buffer`. A paused
 * socket still decrypts what it has read. That waits in its stream, so that the peer's end comes
 * after it.
 */
export function receiveThrough(socket: Socket, receiver: Receiver, buffer: Buffer): void {
  setOnRead(socket, buffer, (length) => {
    const mustWait = socket.isPaused() || socket.readableLength > 0
    if (mustWait) return socket.push(Buffer.from(buffer.subarray(0, length)))
    receiver.receive(buffer, length)
    return true
  })
  socket.on('data', (chunk: Buffer) => receiveCopy(receiver, chunk, buffer))
}

/** A receiver expects each read at the start of its `buffer`. */
export function receiveCopy(receiver: Receiver, bytes: Buffer, buffer: Buffer): void {
  for (let at = 0; at < bytes.length; at += buffer.length) {
    receiver.receive(buffer, bytes.copy(buffer, 0, at))
  }
}

/**
 * Gives an open socket the option `onread`, which a TLS server does not pass on. Does nothing in a
 * version of Node.js that keeps the option elsewhere: the socket then emits its data as usual.
 * @param onRead false stops the reading
 */
function setOnRead(socket: Socket, buffer: Buffer, onRead: (length: number) => boolean): void {
  const symbols = Object.getOwnPropertySymbols(socket)
  const bufferKey = symbols.find(({ description }) => description === 'kBuffer')
  const callbackKey = symbols.find(({ description }) => description === 'kBufferCb')
  const handle = (socket as unknown as SocketWithHandle)._handle
  if (bufferKey === undefined || callbackKey === undefined || !handle?.useUserBuffer) return
  Object.assign(socket, { [bufferKey]: buffer, [callbackKey]: onRead })
  handle.useUserBuffer(buffer)
}

/** The descriptor of an open socket; -1 when output cannot go straight to it. */
export function descriptorOf(socket: ClientSocket): number {
  if (socket.encrypted === true) return -1
  return (socket as unknown as SocketWithHandle)._handle?.fd ?? -1
}

/** Bytes of the write in progress that the operating system has not taken yet. */
export function writeQueueBytes(socket: ClientSocket): number {
  const handle = (socket as unknown as SocketWithHandle)._handle
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0
}

/** @throws {RemotingError} `REMOTING_LISTEN_FAILED` where {@link readIntoBuffer} gets no data */
export function assertMovableHandles(): void {
  const { bun } = process.versions
  if (bun === undefined) return
  const message = `brokers and name servers do not run on Bun ${bun}: start them with Node.js`
  throw new RemotingError('REMOTING_LISTEN_FAILED', message)
}

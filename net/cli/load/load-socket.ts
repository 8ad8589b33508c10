import { connect, type Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { toError } from '../../../engine/base/realms.ts'
import { KIB } from '../../../engine/base/units.ts'
import { connectionTls } from '../../client/instance/client-tls.ts'
import { parseAddress } from '../../remoting/address.ts'
import { RemotingError } from '../../remoting/errors.ts'
import { givenTls } from '../given-tls.ts'

/** The owner of a load generator's connection. */
export interface SocketOwner {
  /** Takes the bytes `0..length` of `received`, which is valid only during the call. */
  onBytes(received: Buffer, length: number): void
  /** Called when the connection is lost, or when {@link onBytes} threw. */
  onFailure(error: Error): void
}

/** Every connection reads into this buffer: its bytes are handled before the next read. */
const receiveBuffer = Buffer.allocUnsafeSlow(256 * KIB)

/**
 * Connects to `address` (`host:port`).
 * @throws {RemotingError} `REMOTING_CONNECT_FAILED`, `REMOTING_ADDRESS_INVALID`
 */
export async function openLoadSocket(address: string, owner: SocketOwner): Promise<Socket> {
  const tls = connectionTls(givenTls())
  const socket =
    tls === undefined ? plainSocket(address, owner) : await secureSocket(address, owner, tls())
  return new Promise((resolve, reject) => {
    socket.once('error', (cause) => {
      const message = `cannot connect to ${address}`
      reject(new RemotingError('REMOTING_CONNECT_FAILED', message, { cause }))
    })
    socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
      socket.removeAllListeners('error')
      socket.on('error', (cause) => owner.onFailure(lost(address, cause)))
      socket.on('close', () => owner.onFailure(lost(address)))
      resolve(socket)
    })
  })
}

function plainSocket(address: string, owner: SocketOwner): Socket {
  const callback = (length: number): boolean => {
    receive(owner, receiveBuffer, length)
    return true
  }
  const onread = { buffer: receiveBuffer, callback }
  return connect({ ...parseAddress(address), noDelay: true, onread })
}

async function secureSocket(
  address: string,
  owner: SocketOwner,
  options: ConnectionOptions,
): Promise<Socket> {
  const { connectSecurely } = await import('../../remoting/tls/secure-socket.ts')
  const socket = connectSecurely(parseAddress(address), options)
  return socket.on('data', (chunk: Buffer) => receive(owner, chunk, chunk.length))
}

function receive(owner: SocketOwner, received: Buffer, length: number): void {
  try {
    owner.onBytes(received, length)
  } catch (error) {
    owner.onFailure(toError(error))
  }
}

/** Closes a connection without a call of {@link SocketOwner.onFailure}. */
export function closeLoadSocket(socket: Socket): void {
  socket.removeAllListeners('close')
  socket.destroy()
}

function lost(address: string, cause?: Error): RemotingError {
  const message = `the connection to ${address} is lost`
  return new RemotingError('REMOTING_CONNECTION_CLOSED', message, { cause })
}

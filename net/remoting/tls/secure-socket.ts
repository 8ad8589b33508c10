/** Connections that a client encrypts. This file is loaded with the first of them. */
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import type { Address } from '../address.ts'
import { lookup } from '../host-lookup.ts'
import { withCheckedCa, withCheckedKey } from './key-material.ts'

/**
 * Begins to connect. The socket emits `secureConnect` when it can be used.
 * @throws {RemotingError} `REMOTING_TLS_INVALID`
 */
export function connectSecurely(
  { host, port, hostName }: Address,
  options: ConnectionOptions,
): TLSSocket {
  const { servername = hostName } = options
  const socket = connect({
    lookup,
    ...withCheckedKey(withCheckedCa(options)),
    servername,
    host,
    port,
  })
  socket.setNoDelay(true)
  return socket
}

/** Connections that a client encrypts. This file is loaded with the first of them. */
import { isIP } from 'node:net'
import { type ConnectionOptions, checkServerIdentity, connect, type TLSSocket } from 'node:tls'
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
    ...expecting(servername, options),
    host,
    port,
  })
  socket.setNoDelay(true)
  return socket
}

/** A certificate may be for an IP address, but Node rejects one as the name in the handshake. */
function expecting(servername: string | undefined, options: ConnectionOptions): ConnectionOptions {
  if (servername === undefined || isIP(servername) === 0) return { servername }
  const { checkServerIdentity: check = checkServerIdentity } = options
  return { servername: '', checkServerIdentity: (_, certificate) => check(servername, certificate) }
}

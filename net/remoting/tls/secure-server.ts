import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls'
import type { ServerTls } from './server-tls.ts'

/** Longest time for a handshake, in ms, unless a port has its own. */
const HANDSHAKE_MS = 10_000

/** A TLS server that uses new files when they are replaced. It does not listen yet. */
export function createSecureServer({ files, clientAuth }: ServerTls): Server {
  const server = createTlsServer(files.options, clientAuth)
  files.onChange(() => server.setSecureContext(files.options))
  return server
}

/** A TLS server with one certificate. It does not listen yet. */
export function createTlsServer(options: TlsOptions, clientAuth: ServerTls['clientAuth']): Server {
  return createServer({
    handshakeTimeout: HANDSHAKE_MS,
    ...options,
    requestCert: clientAuth !== 'none',
    rejectUnauthorized: clientAuth === 'require',
  })
}

/**
 * Explains why a connection is refused after its handshake. Node.js accepts an invalid certificate
 * where none is required.
 */
export function flawOfPeer(
  socket: TLSSocket,
  { clientAuth }: Pick<ServerTls, 'clientAuth'>,
): string | undefined {
  if (clientAuth !== 'optional' || socket.authorized) return undefined
  if (socket.getPeerX509Certificate() === undefined) return undefined
  return `its certificate is not valid: ${socket.authorizationError}`
}

import { X509Certificate } from 'node:crypto'
import {
  type ConnectionOptions,
  checkServerIdentity,
  type PeerCertificate,
  rootCertificates,
  type SecureContextOptions,
} from 'node:tls'
import type { Logger } from '../../../engine/base/logger.ts'
import { firstExpiry } from './certificate-expiry.ts'
import { PemFiles } from './pem-files.ts'
import type { OpenTls } from './server-tls.ts'
import { TLS_VERSIONS, type TlsOptions } from './tls-options.ts'

/**
 * Reads the files of `options`, which fit together.
 * @throws {RemotingError} `REMOTING_TLS_INVALID`
 */
export function openTls(options: TlsOptions, logger: Logger): OpenTls {
  const { serverMode, serverClientAuth = 'none' } = options
  const isRequired = serverMode === 'enforcing'
  const { clientEnable = isRequired, replicationEnable = false } = options
  const files = serverFiles(options, logger)
  const ownFiles = clientEnable || replicationEnable ? clientFiles(options, logger) : undefined
  const server = files && { files, isRequired, clientAuth: serverClientAuth }
  const client =
    ownFiles && (() => ({ secureContext: ownFiles.context, ...serverCheck(options, files) }))
  return {
    server,
    client: clientEnable ? client : undefined,
    replication: replicationEnable && server && client ? { server, client } : undefined,
    expiry: () => firstExpiry([files, ownFiles].flatMap((pem) => pem?.validities ?? [])),
    close: async () => {
      files?.close()
      ownFiles?.close()
    },
  }
}

function serverFiles(options: TlsOptions, logger: Logger): PemFiles | undefined {
  const { serverCertPath: cert, serverKeyPath: key, serverKeyPassword } = options
  if (cert === undefined || options.serverMode === 'disabled') return undefined
  const settings = commonSettings(options, serverKeyPassword)
  return new PemFiles({ cert, key, ca: options.serverTrustCertPath, settings }, logger)
}

function clientFiles(options: TlsOptions, logger: Logger): PemFiles {
  const { clientCertPath: cert, clientKeyPath: key, clientTrustCertPath, serverCertPath } = options
  const settings = commonSettings(options, options.clientKeyPassword)
  const isOwnTrusted = clientTrustCertPath === undefined && serverCertPath !== undefined
  return new PemFiles(
    {
      cert,
      key,
      ca: clientTrustCertPath ?? serverCertPath,
      settings: isOwnTrusted ? { ...settings, ca: [...rootCertificates] } : settings,
    },
    logger,
  )
}

/** How the certificate of another server is checked, besides its issuer. */
function serverCheck(options: TlsOptions, server: PemFiles | undefined): ConnectionOptions {
  const { clientAuthServer = true, clientServerName, clientTrustCertPath } = options
  if (!clientAuthServer) return { rejectUnauthorized: false }
  if (clientServerName !== undefined) return { servername: clientServerName }
  // Every server with a certificate of the cluster's own issuer belongs to the cluster.
  if (clientTrustCertPath !== undefined) return { checkServerIdentity: () => undefined }
  const own = server?.options.cert
  if (own === undefined) return {}
  return {
    checkServerIdentity: (host: string, shown: PeerCertificate) => {
      const isOwn = new X509Certificate(own as string).raw.equals(shown.raw)
      return isOwn ? undefined : checkServerIdentity(host, shown)
    },
  }
}

function commonSettings(
  { protocols, ciphers }: TlsOptions,
  passphrase: string | undefined,
): SecureContextOptions {
  const versions = TLS_VERSIONS.filter((version) => protocols?.includes(version) ?? true)
  return {
    minVersion: versions.at(0),
    maxVersion: versions.at(-1),
    ...(ciphers === undefined ? {} : { ciphers: ciphers.map(openSslName).join(':') }),
    ...(passphrase === undefined ? {} : { passphrase }),
  }
}

/** OpenSSL has names of its own for the ciphers before TLS 1.3. */
function openSslName(cipher: string): string {
  const [, keys, algorithm] = /^TLS_(\w+)_WITH_(\w+)$/.exec(cipher) ?? []
  if (keys === undefined || algorithm === undefined) return cipher
  const name = `${keys}_${algorithm}`.replace(/AES_(\d+)_/, 'AES$1_')
  return name.replace(/(POLY1305)_SHA256$/, '$1').replaceAll('_', '-')
}

import type { ConnectionOptions } from 'node:tls'
import type { Expiry } from './certificate-expiry.ts'
import type { PemFiles } from './pem-files.ts'

/** How a server encrypts connections. */
export interface ServerTls {
  readonly files: PemFiles
  /** Whether plain connections are refused. */
  readonly isRequired: boolean
  /** Whether clients show certificates; `optional` refuses only invalid ones. */
  readonly clientAuth: 'none' | 'optional' | 'require'
}

export interface SecureReplication {
  readonly server: ServerTls
  readonly client: () => ConnectionOptions
}

/** What a server and its own client need for TLS. */
export interface OpenTls {
  /** Undefined when clients cannot use TLS. */
  readonly server: ServerTls | undefined
  /** The options of each connection that is opened; undefined for plain ones. */
  readonly client: (() => ConnectionOptions) | undefined
  /** For the connections between master and slaves; undefined for plain ones. */
  readonly replication: SecureReplication | undefined
  /** The first of all its certificates that has expired, or soon will. */
  expiry(): Expiry | undefined
  /** Stops looking for new files. */
  close(): Promise<void>
}

import type { SecureContextOptions } from 'node:tls'
import type { ServerTls } from '../remoting/tls/server-tls.ts'

/** Settings of the broker. It replaces the object after each change. */
export interface ServiceSettings {
  readonly bodyBytesMax: number
  /** A connection without traffic, or a request that is unfinished, is ended after this time. */
  readonly idleMs: number
  /** The addresses and networks that may send a PROXY header. */
  readonly proxyHosts: readonly string[]
  readonly tls: ConfiguredTls | 'self-signed' | 'disabled'
}

export interface ConfiguredTls extends Pick<ServerTls, 'isRequired' | 'clientAuth'> {
  readonly options: SecureContextOptions
}

/** Tells whether a listening port is open to other hosts without any protection. */
import { isIPv4 } from 'node:net'
import { formatAddress, normaliseHost } from './address.ts'
import type { TlsOptions } from './tls/tls-options.ts'

/** Whether only this machine can reach an address. */
export function isLoopback(host: string): boolean {
  const address = normaliseHost(host.toLowerCase())
  return (
    address === 'localhost' || address === '::1' || (isIPv4(address) && address.startsWith('127.'))
  )
}

/** Whether a server accepts only clients with a certificate. */
export function isMutualTls({ serverMode, serverClientAuth }: TlsOptions): boolean {
  return serverMode === 'enforcing' && serverClientAuth === 'require'
}

export interface UnprotectedPort {
  /** Such as `the client port (listenPort)`. */
  readonly name: string
  readonly host: string
  readonly port: number
  /** What anyone who reaches it can do. */
  readonly risk: string
  readonly remedy: string
}

/** A warning for each of the ports that other hosts can reach. */
export function exposureWarnings(ports: readonly UnprotectedPort[]): string[] {
  return ports
    .filter(({ host }) => !isLoopback(host))
    .map(({ name, host, port, risk, remedy }) => {
      const where = formatAddress(host, port)
      return `${name} on ${where} is unprotected: anyone who reaches it can ${risk}; ${remedy}`
    })
}

import { RemotingError } from './errors.ts'

/** A peer: host name or address, and port. */
export interface Address {
  readonly host: string
  readonly port: number
  /** The DNS name that `host` is one address of. TLS checks it against the certificate. */
  readonly hostName?: string
}

const PORT_MAX = 0xffff
const RESOLVED = /^([\w.-]+)\/([\d.]+:\d+|\[.*)$/
const V4_IN_V6 = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i

/**
 * Reads `host:port` or `[v6]:port`, or `name/ip:port` for one of the addresses of a DNS name.
 * @throws {RemotingError} `REMOTING_ADDRESS_INVALID`
 */
export function parseAddress(text: string): Address {
  const [, hostName, resolved] = RESOLVED.exec(text) ?? []
  if (hostName !== undefined && resolved !== undefined)
    return { ...parseAddress(resolved), hostName }
  const bracketed = /^\[([^\]]+)\]:(\d+)$/.exec(text)
  const plain = /^([^:[\]\s]+):(\d+)$/.exec(text)
  const [, host, portText] = bracketed ?? plain ?? []
  const port = Number(portText)
  if (host === undefined || !(port <= PORT_MAX)) {
    throw new RemotingError('REMOTING_ADDRESS_INVALID', `"${text}" is not host:port or [v6]:port`)
  }
  return { host, port }
}

/** Whether `value` is a `host:port` to connect to. */
export function isAddress(value: unknown): value is string {
  try {
    return typeof value === 'string' && parseAddress(value).port > 0
  } catch {
    // It only throws for a text that is not an address.
    return false
  }
}

/** `host:port`, with brackets around an IPv6 address. */
export function formatAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** `host`, with an IPv4 address that a dual-stack socket shows as IPv6 in its usual form. */
export function normaliseHost(host: string): string {
  return V4_IN_V6.exec(host)?.[1] ?? host
}

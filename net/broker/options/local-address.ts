import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { addressesOfHost } from '../../remoting/host-lookup.ts'

const LOOPBACK = '127.0.0.1'

/** Link-local addresses, which a host chooses by itself. */
const SELF_GIVEN = /^(169\.254\.|fe[89ab][0-9a-f]:)/i
const EVERY_ADDRESS: ReadonlySet<string> = new Set(['0.0.0.0', '::'])
/** Addresses that only this machine can reach. */
const OWN_ADDRESS = /^(localhost|127\..*|::1)$/i

/**
 * The address under which others reach a server that listens on `listenHost`. For a server on every
 * address, it is the host's first address that is not a loopback, IPv4 before IPv6 (Java:
 * NetworkUtil.getLocalAddress).
 */
export function reachableAddress(listenHost: string): string {
  if (!EVERY_ADDRESS.has(listenHost)) return listenHost
  const usable = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && !SELF_GIVEN.test(address))
  const chosen = usable.find(({ family }) => family === 'IPv4') ?? usable[0]
  return chosen?.address ?? LOOPBACK
}

/**
 * The IP address that records and message ids have for a broker: their format has no room for a
 * host name. A name that only clients can resolve is replaced by an address of this host.
 */
export async function storeAddress(
  { brokerIP1, listenHost }: { readonly brokerIP1: string; readonly listenHost: string },
  logger: Logger,
): Promise<string> {
  try {
    return (await addressesOfHost(brokerIP1))[0] ?? LOOPBACK
  } catch (error) {
    const own = reachableAddress(isIP(listenHost) === 0 ? '0.0.0.0' : listenHost)
    const reason = describeError(error)
    logger.warn(`cannot resolve ${brokerIP1} (brokerIP1), so message ids contain ${own}: ${reason}`)
    return own
  }
}

/**
 * Whether a server that listens on `listenHost` can be reached at `address`. Another machine may
 * forward a public address, but not a loopback one.
 */
export function isHeardOn(listenHost: string, address: string): boolean {
  if (EVERY_ADDRESS.has(listenHost) || address === listenHost) return true
  if (OWN_ADDRESS.test(listenHost))
    return OWN_ADDRESS.test(address) && isSameHost(listenHost, address)
  return !OWN_ADDRESS.test(address) && !isOfThisHost(address)
}

/** A host name may stand for any address. */
function isSameHost(left: string, right: string): boolean {
  return isIP(left) === 0 || isIP(right) === 0 || left === right
}

function isOfThisHost(address: string): boolean {
  const interfaces = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  return interfaces.some((own) => own.address === address)
}

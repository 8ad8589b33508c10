import { promises as dns } from 'node:dns'
import { isIP } from 'node:net'

/**
 * The IP addresses of a host, sorted. They are of one family, IPv4 if possible: the two addresses
 * of a dual-stack host are not two servers.
 */
export async function addressesOfHost(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  const all = await dns.lookup(host, { all: true })
  const v4 = all.filter(({ family }) => family === 4)
  return [...new Set((v4.length > 0 ? v4 : all).map(({ address }) => address))].sort()
}

/**
 * Host name lookups that survive a slow resolver. Node.js runs only two lookups at a time, cannot
 * cancel them, and the name of a lost node may take ten seconds to fail. Reconnecting to that node
 * would queue lookups faster than they end, until no other name can be resolved either. So each
 * name has one lookup at a time, and a slow one is not waited for if the name was resolved before.
 */
import { promises as dns, type LookupAddress } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { callbackify } from 'node:util'
import { sleep } from '../../engine/base/real-timers.ts'
import { Recent, SharedLoads } from '../../engine/base/recent.ts'

type Addresses = readonly LookupAddress[]

/** A lookup that takes longer continues in the background. */
const PATIENCE_MS = 100
const KNOWN_HOSTS_MAX = 4096

const pending = new SharedLoads<Addresses>()
/** The last results. */
const known = new Recent<string, Addresses>(KNOWN_HOSTS_MAX)

/**
 * The IP addresses of a host, sorted. They are of one family, IPv4 if possible: the two addresses
 * of a dual-stack host are not two servers.
 */
export async function addressesOfHost(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  const all = await sharedLookup(host)
  const v4 = all.filter(({ family }) => family === 4)
  return [...new Set((v4.length > 0 ? v4 : all).map(({ address }) => address))].sort()
}

/** Whether a name has other addresses than this one now. False while it cannot be resolved. */
export async function hasLostAddress(host: string, ip: string): Promise<boolean> {
  const [found] = await Promise.allSettled([sharedLookup(host)])
  return found.status === 'fulfilled' && found.value.every(({ address }) => address !== ip)
}

/** The option `lookup` of every connection to another server. */
export const lookup: LookupFunction = (host, options, callback) => {
  callbackify(timelyLookup)(host, (error: NodeJS.ErrnoException | null, all) => {
    if (error !== null) callback(error, [])
    else if (options.all === true) callback(null, [...all])
    else callback(null, all[0]!.address, all[0]!.family)
  })
}

function timelyLookup(host: string): Promise<Addresses> {
  const last = known.peek(host)
  if (last === undefined) return sharedLookup(host)
  return Promise.race([sharedLookup(host), sleep(PATIENCE_MS, last, { ref: false })])
}

function sharedLookup(host: string): Promise<Addresses> {
  return pending.run(host, async () => {
    const all = await dns.lookup(host, { all: true })
    known.set(host, all)
    return all
  })
}

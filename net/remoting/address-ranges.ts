/** Lists of IP addresses and networks, as in policies and `haAllowedHosts`. */
import { BlockList, isIP, isIPv4 } from 'node:net'

/** Parsed lists, which never change. */
const parsedRanges = new WeakMap<readonly string[], BlockList>()

/** @param ranges addresses, and networks such as `10.0.0.0/8` */
export function isWithin(address: string, ranges: readonly string[]): boolean {
  let list = parsedRanges.get(ranges)
  if (list === undefined) {
    list = new BlockList()
    for (const range of ranges) {
      const [network = '', bits] = range.split('/')
      const family = familyOf(network)
      if (bits === undefined) list.addAddress(network, family)
      else list.addSubnet(network, Number(bits), family)
    }
    parsedRanges.set(ranges, list)
  }
  return list.check(address, familyOf(address))
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv4(address) ? 'ipv4' : 'ipv6'
}

/** Whether a text is an address, or a network such as `10.0.0.0/8`. */
export function isAddressRange(text: string): boolean {
  const [address = '', bits, ...more] = text.split('/')
  const bitsMax = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1
  if (bitsMax < 0 || more.length > 0) return false
  return bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= bitsMax)
}

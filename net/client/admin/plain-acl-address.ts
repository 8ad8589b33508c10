import { isIP, isIPv4 } from 'node:net'

const OCTETS = 4
const OCTET_BITS = 8
const OCTET_MAX = 255

/**
 * Networks for an address pattern of RocketMQ 4.x (RemoteAddressStrategyFactory): `10.0.0.7`,
 * `10.0.0.*`, `10.0.1-3.*`, `10.0.0.{1,7}`, or several addresses separated by commas.
 * @returns nothing for all addresses; undefined for a pattern without an equivalent
 */
export function networksOf(pattern: string): readonly string[] | undefined {
  if (/^\*([.:]\*)*$/.test(pattern)) return []
  if (isIP(pattern) > 0) return [pattern]
  const octets = pattern.split('.').map((octet) => octet.trim())
  if (octets.length === OCTETS && !/,.*\./.test(pattern)) return networksIn(octets)
  const addresses = pattern.split(',').map((address) => address.trim())
  return addresses.every((address) => isIP(address) > 0) ? addresses : undefined
}

/** The octets after the first one that is no number do not count. */
function networksIn(octets: readonly string[]): readonly string[] | undefined {
  const at = octets.findIndex((octet) => !/^\d+$/.test(octet))
  const head = octets.slice(0, at)
  const network = (octet: number, bits: number): string => {
    const tail = Array.from({ length: OCTETS - at - 1 }, () => 0)
    const address = [...head, octet, ...tail].join('.')
    return bits === OCTETS * OCTET_BITS ? address : `${address}/${bits}`
  }
  const octet = octets[at] ?? ''
  const [, first, last] = /^(\d+)-(\d+)$/.exec(octet) ?? []
  const [, listed] = /^\{([\d, ]+)\}$/.exec(octet) ?? []
  const bitsBefore = at * OCTET_BITS
  let networks: string[]
  if (octet === '*') networks = [network(0, bitsBefore)]
  else if (listed !== undefined) {
    networks = listed.split(',').map((one) => network(Number(one), bitsBefore + OCTET_BITS))
  } else if (first !== undefined) {
    const blocks = blocksOf(Number(first), Math.min(Number(last), OCTET_MAX))
    networks = blocks.map(([start, bits]) => network(start, bitsBefore + bits))
  } else return undefined
  return networks.every((one) => isIPv4(one.replace(/\/\d+$/, ''))) ? networks : undefined
}

/** Divides a range of one octet into blocks, each with the number of its fixed bits. */
function blocksOf(first: number, last: number): (readonly [start: number, bits: number])[] {
  const blocks: (readonly [number, number])[] = []
  for (let start = first; start <= last;) {
    let bits = OCTET_BITS
    // Double the block while it begins at a multiple of its length, and ends in the range.
    for (let size = 2; start % size === 0 && start + size - 1 <= last && bits > 0; size *= 2)
      bits -= 1
    blocks.push([start, bits])
    start += 2 ** (OCTET_BITS - bits)
  }
  return blocks
}

/** Parsers of command line arguments. The error for an invalid one says what is allowed. */
import { domainToASCII } from 'node:url'
import { InvalidArgumentError } from 'commander'
import { GIB, KIB, MIB } from '../../engine/base/units.ts'
import { MS_PER_UNIT } from '../../engine/base/written-units.ts'
import { parseListener } from '../protocol/advertised-address.ts'
import { parseAddress } from '../remoting/address.ts'
import { isAddressServer } from '../remoting/address-server.ts'

const BYTES_PER_UNIT: Readonly<Record<string, number>> = {
  b: 1,
  k: KIB,
  kib: KIB,
  m: MIB,
  mib: MIB,
  g: GIB,
  gib: GIB,
}
const PORT_MAX = 0xffff

/** An integer in `min..max`. */
export function integerArgument(
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^-?\d+$/.test(text) && value >= min && value <= max) return value
    const range = max === Number.MAX_SAFE_INTEGER ? `from ${min}` : `from ${min} to ${max}`
    throw new InvalidArgumentError(`It must be an integer ${range}.`)
  }
}

/** A TCP port; 0 is any free one. */
export const portArgument = integerArgument(0, PORT_MAX)

/** A time in milliseconds: `500ms`, `10s`, `2m`; a bare number is in seconds. */
export function durationArgument(text: string): number {
  const [, number = '', unit = 's'] = /^(\d+(?:\.\d+)?)(ms|[smhd])?$/.exec(text) ?? []
  if (number === '') throw new InvalidArgumentError('It must be a time such as 500ms, 10s or 2m.')
  return Number(number) * MS_PER_UNIT[unit]!
}

/** A size in bytes: `128`, `4KiB`, `1MiB`, `1GiB`. */
export function bytesArgument(text: string): number {
  const [, number = '', unit = 'b'] = /^(\d+)(b|k|kib|m|mib|g|gib)?$/i.exec(text) ?? []
  if (number === '') throw new InvalidArgumentError('It must be a size such as 128, 4KiB or 1MiB.')
  return Number(number) * BYTES_PER_UNIT[unit.toLowerCase()]!
}

/** `host:port` or `[v6]:port`. */
export function addressArgument(text: string): string {
  try {
    parseAddress(text)
  } catch {
    throw new InvalidArgumentError('It must be host:port.')
  }
  return text
}

/** A list of HTTP URLs, separated as {@link addressesArgument}. */
export function urlsArgument(text: string): readonly string[] {
  const urls = itemsOf(text)
  if (urls.every((url) => /^https?:/.test(url) && URL.canParse(url))) return urls
  throw new InvalidArgumentError('It must be a URL such as http://127.0.0.1:2379.')
}

/** A list of addresses, separated by `;` as in RocketMQ, or by `,`. */
export function addressesArgument(text: string): string {
  const addresses = itemsOf(text)
  for (const address of addresses) addressArgument(address)
  return addresses.join(';')
}

/** As {@link addressesArgument}, but an item may also be the URL of an address server. */
export function nameServersArgument(text: string): string {
  const items = itemsOf(text)
  for (const item of items) if (!isAddressServer(item)) addressArgument(item)
  return items.join(';')
}

/** A further port of a name server, as `name:port`. */
export function listenerArgument(text: string): string {
  if (parseListener(text) !== undefined) return text
  throw new InvalidArgumentError('It must be name:port, such as external:9877.')
}

/** A host name as browsers send it. */
export function hostNameArgument(text: string): string {
  const name = /[/:]/.test(text) ? '' : domainToASCII(text)
  if (/^[\w.-]+$/.test(name)) return name
  throw new InvalidArgumentError('It must be a host name, without scheme, port or path.')
}

/** `key=value`. */
export function settingArgument(text: string): string {
  if (/^[^=\s]+=/.test(text)) return text
  throw new InvalidArgumentError('It must be key=value.')
}

/** Collects the values of an option that may occur several times. */
export function repeated<T>(read: (text: string) => T): (text: string, before: T[]) => T[] {
  return (text, before) => [...before, read(text)]
}

/** At least one item. Empty ones between or after others do not count. */
function itemsOf(text: string): string[] {
  const items = text.split(/[;,]/).map((item) => item.trim())
  const given = items.filter((item) => item !== '')
  return given.length > 0 ? given : ['']
}

/**
 * Addresses of a broker for clients that cannot reach `brokerIP1`. RocketMQ does not have them, and
 * its name server ignores the field.
 *
 *     external=203.0.113.7:20911     for clients of the name server's listener `external`
 *     10.8.0.0/16=gateway:20911      for clients whose connections come from this network
 */
import { formatAddress, isAddress, parseAddress } from '../remoting/address.ts'
import { isAddressRange, isWithin } from '../remoting/address-ranges.ts'

/** Ext field of REGISTER_BROKER (103) with the entries, separated by `;`. */
export const ADVERTISED_ADDRESSES = '__ADVERTISED_ADDRESSES'

const LISTENER_NAME = /^[a-z][\w-]*$/i
const ENTRY = /^([^=]+)=([\w.:%[\]-]+)$/
const PORT_MAX = 0xffff

/** A further port of a name server. */
export interface Listener {
  readonly name: string
  readonly port: number
}

/** A client as the name server sees it. */
export interface ClientOrigin {
  /** Undefined on the main port. */
  readonly listener: string | undefined
  readonly host: string
}

export interface AdvertisedAddress {
  readonly address: string
  /** Undefined if a network selects the clients. */
  readonly listener: string | undefined
  matches(client: ClientOrigin): boolean
}

/** Reads `name:port`; undefined if it is invalid. */
export function parseListener(text: string): Listener | undefined {
  const [, name = '', port] = /^(.*):(\d+)$/.exec(text) ?? []
  if (!LISTENER_NAME.test(name) || Number(port) > PORT_MAX) return undefined
  return { name, port: Number(port) }
}

/** Reads `listener=host:port` or `network=host:port`; undefined if it is invalid. */
export function parseAdvertisedAddress(entry: string): AdvertisedAddress | undefined {
  const [, selector = '', address] = ENTRY.exec(entry) ?? []
  if (!isAddress(address)) return undefined
  if (LISTENER_NAME.test(selector)) {
    return { address, listener: selector, matches: ({ listener }) => listener === selector }
  }
  if (!isAddressRange(selector)) return undefined
  const network = [selector]
  return { address, listener: undefined, matches: ({ host }) => isWithin(host, network) }
}

/** The entries for a broker that listens `distance` ports above the one they were written for. */
export function shiftAdvertisedPorts(entries: readonly string[], distance: number): string[] {
  return entries.map((entry) => {
    const [selector, address = ''] = entry.split('=')
    const { host, port } = parseAddress(address)
    return `${selector}=${formatAddress(host, port + distance)}`
  })
}

/** GET_GRPC_PORT, which RocketMQ does not have: a broker asks another one, for its gRPC routes. */
import { isAddress, parseAddress } from '../remoting/address.ts'
import { required, withDefault } from './header-table.ts'

export const GetGrpcPortResponseHeader = {
  /** 0 when the broker serves no gRPC. */
  port: required('int32'),
  /** The entries of `grpcAdvertisedAddresses`, separated by `;`. */
  advertised: withDefault('string', ''),
} as const

/** The host of a client's endpoint, and the broker's address for that client. */
const ENTRY = /^\[?([\w.:-]+)\]?=([\w.:%[\]-]+)$/

export interface AdvertisedGrpcAddress {
  /** In lower case. */
  readonly endpointHost: string
  readonly host: string
  readonly port: number
}

/** Reads `endpointHost=host:port`; undefined if it is invalid. */
export function parseAdvertisedGrpcAddress(entry: string): AdvertisedGrpcAddress | undefined {
  const [, selector = '', address] = ENTRY.exec(entry) ?? []
  if (!isAddress(address)) return undefined
  return { endpointHost: selector.toLowerCase(), ...parseAddress(address) }
}

/**
 * Requests between brokers that RocketMQ does not have:
 *
 *     GET_GRPC_PORT            for the routes of any broker; a replica adds its list as the body
 *     EXCHANGE_GRPC_REPLICAS   a slave and its master tell each other their lists
 *     OPEN_GRPC_RELAY          a broker announces a connection for a client to a master
 *     OPEN_GRPC_SHARD_RELAY    the same between shards, with a proof of their key as the body
 *     DRAIN_GRPC_RELAY         a slave that stops lets its master finish the relayed calls
 */
import { isAddress, parseAddress } from '../remoting/address.ts'
import { optional, required, withDefault } from './header-table.ts'
import { int32, int64, list, object, text } from './json-shape.ts'

/** The environment variable in which the shards of one command get a common random key. */
export const SHARD_KEY_VARIABLE = 'AGENA_SHARD_KEY'

export const GetGrpcPortRequestHeader = {
  topic: optional('string'),
  /** The brokers that the sender asks about that topic, separated by `;`. */
  listed: optional('string'),
  /** Whether the sender asks only because it was asked itself. */
  isEcho: withDefault('boolean', false),
} as const

export const GetGrpcPortResponseHeader = {
  /** 0 when the broker serves no gRPC. */
  port: required('int32'),
  /** Its `listenPort`, if that serves gRPC too. */
  brokerPort: withDefault('int32', 0),
  /** The entries of `grpcAdvertisedAddresses`, separated by `;`. */
  advertised: withDefault('string', ''),
  /** The `message.type` of the topic in the request. Earlier releases do not tell it. */
  type: optional('string'),
  /** Whether that topic has `message.group.routing=server`. */
  routesGroups: withDefault('boolean', false),
  /** A route may show a slave that acts for its master as the master. */
  isSlave: withDefault('boolean', false),
  /** Whether the port is 0 because of `grpcServerEnable`. */
  isOff: withDefault('boolean', false),
  /** The JSON of that topic's `LayoutReport`, if the request has `listed`. */
  report: optional('string'),
} as const

/** A member of a group whose master is elected. */
export interface GrpcReplica {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly brokerPort: number
  /** The entries of `grpcAdvertisedAddresses`. */
  readonly advertised: string[]
  /** How long ago it was last heard. */
  readonly silentMs: number
}

export const GrpcReplicaList = object<{ readonly replicas: GrpcReplica[] }>({
  replicas: list(
    object<GrpcReplica>({
      id: int64,
      host: text,
      port: int32,
      brokerPort: int32,
      advertised: list(text),
      silentMs: int64,
    }),
  ),
})

/** The client's connection to the sender. */
export const OpenGrpcRelayRequestHeader = {
  remoteHost: required('string'),
  remotePort: required('int32'),
  localHost: required('string'),
  localPort: required('int32'),
  isEncrypted: withDefault('boolean', false),
  isOnBrokerPort: withDefault('boolean', false),
  /** Random, and the same for all connections that one slave relays. */
  relayId: optional('string'),
} as const

export const DrainGrpcRelayRequestHeader = { relayId: required('string') } as const

export const OpenGrpcRelayResponseHeader = {
  /** 0 when the master serves no gRPC. */
  port: required('int32'),
  ticket: required('string'),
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

/** Chooses the addresses at which a client reaches a broker, or its replicas. */
import { isIPv4, isIPv6 } from 'node:net'
import { type AdvertisedGrpcAddress, parseAdvertisedGrpcAddress } from '../../protocol/grpc-port.ts'
import { isLoopback } from '../../remoting/exposure.ts'
import type { BrokerQueues, PeerAddress, Place, Route } from '../operations.ts'
import type { Endpoints } from '../protocol/messages.ts'

const Scheme = { IPV4: 1, IPV6: 2, DOMAIN_NAME: 3 } as const

/** Who asks for a route. */
export interface Asker {
  /** The endpoints in the client's configuration. */
  readonly given: Endpoints | null
  readonly address: PeerAddress
  /** As its headers have them. */
  readonly language: string
  readonly version: string
}

type Address = Endpoints['addresses'][number]

/** The client for Node.js names this as its language. */
export const NODE_LANGUAGE = 'HTTP'
/** These join the addresses to a gRPC target as they are, without its scheme. */
const NODE_VERSIONS = /^1\.0\.[0-8]$/

export function endpointsOf(broker: BrokerQueues, route: Route, asker: Asker): Endpoints {
  const addresses = asker.given?.addresses ?? []
  const hosts = endpointHostsOf(addresses, route)
  const advertisedFor = (place: Place) =>
    advertisedBy(place).find(({ endpointHost }) => hosts.includes(endpointHost))
  const addressOf = (place: Place): Address => advertisedFor(place) ?? directAddress(place, asker)
  const listed = listOf(broker.replicas.map(addressOf), asker)
  const isOwn = advertisedFor(broker) === undefined && isAtEndpoint(broker, route, asker)
  if (isOwn && !(listed !== undefined && isListed(addresses[0]!, listed, asker)))
    return asker.given!
  if (listed !== undefined) return asker.language === NODE_LANGUAGE ? forNode(listed) : listed
  const { host, port } = addressOf(broker)
  return { scheme: schemeOf(host), addresses: [{ host, port }] }
}

/**
 * Brokers forward calls, so a client's only endpoint serves for all of them, be it a mapped port or
 * a load balancer. A client that is configured with a broker's own address gets those of the others
 * too: its calls take no detour, and it outlasts that broker.
 */
function isAtEndpoint(broker: BrokerQueues, route: Route, asker: Asker): boolean {
  const [endpoint, second] = asker.given?.addresses ?? []
  if (endpoint === undefined || second !== undefined) return false
  const isNamed = ({ host, port, brokerPort }: Place) =>
    [port, brokerPort].includes(endpoint.port) &&
    numericHost(endpoint.host, asker) === (isLoopback(host) ? asker.address.localHost : host)
  if ([broker, ...broker.replicas].some(isNamed)) return true
  return !route.needsOwnAddresses && !route.places.some(isNamed)
}

/**
 * A client stays with the kind of port that it has come to: a firewall may block the other one.
 * Brokers of one command, such as shards, know each other by the loopback address.
 */
function directAddress(place: Place, { given, address }: Asker): Address {
  const { host, brokerPort } = place
  const port = address.isOnBrokerPort === true && brokerPort !== 0 ? brokerPort : place.port
  if (!isLoopback(host)) return { host, port }
  const [first, second] = new Set(given?.addresses.map((one) => one.host))
  return { host: first !== undefined && second === undefined ? first : address.localHost, port }
}

/** Undefined when the client cannot use several of these addresses. */
function listOf(replicas: readonly Address[], asker: Asker): Endpoints | undefined {
  const resolved = replicas.map(({ host, port }) => ({ host: numericHost(host, asker), port }))
  const addresses = [...new Map(resolved.map((one) => [`${one.host} ${one.port}`, one])).values()]
  const [scheme, other] = new Set(addresses.map(({ host }) => schemeOf(host)))
  if (addresses.length < 2 || other !== undefined || !takesList(scheme!, asker)) return undefined
  return { scheme: scheme!, addresses }
}

/** The client for C# would use only the first address. Java's alone verifies no certificate. */
function takesList(scheme: number, { language, version, address }: Asker): boolean {
  if (scheme === Scheme.DOMAIN_NAME) return false
  if (language === 'JAVA' || language === '') return true
  if (scheme !== Scheme.IPV4 || address.isEncrypted === true) return false
  return language === 'PYTHON' || (language === NODE_LANGUAGE && NODE_VERSIONS.test(version))
}

function isListed({ host, port }: Address, { addresses }: Endpoints, asker: Asker): boolean {
  return addresses.some((one) => one.host === numericHost(host, asker) && one.port === port)
}

/** Only numeric addresses can be listed. */
function numericHost(host: string, { address: { localHost } }: Asker): string {
  return host === 'localhost' && isLoopback(localHost) ? localHost : host
}

/** Makes the target `ipv4:HOST:PORT,HOST:PORT`. */
function forNode({ scheme, addresses }: Endpoints): Endpoints {
  const prefixed = addresses.map((one, at) => (at > 0 ? one : { ...one, host: `ipv4:${one.host}` }))
  return { scheme, addresses: prefixed }
}

/** For its assignment, Python's client names an address from its route instead of its endpoint. */
function endpointHostsOf(addresses: Endpoints['addresses'], { brokers }: Route): string[] {
  const entries = brokers.flatMap((one) => [one, ...one.replicas]).flatMap(advertisedBy)
  return addresses.map(({ host, port }) => {
    const name = host.toLowerCase()
    if (entries.some(({ endpointHost }) => endpointHost === name)) return name
    return entries.find((one) => one.host === host && one.port === port)?.endpointHost ?? name
  })
}

function advertisedBy({ advertised }: Place): AdvertisedGrpcAddress[] {
  return advertised.flatMap((entry) => parseAdvertisedGrpcAddress(entry) ?? [])
}

function schemeOf(host: string): number {
  return isIPv4(host) ? Scheme.IPV4 : isIPv6(host) ? Scheme.IPV6 : Scheme.DOMAIN_NAME
}

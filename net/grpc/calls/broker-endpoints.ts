/** Chooses the addresses at which a client reaches a broker, or its replicas. */
import { isIPv4, isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import type { Logger } from '../../../engine/base/logger.ts'
import { type AdvertisedGrpcAddress, parseAdvertisedGrpcAddress } from '../../protocol/grpc-port.ts'
import { isLoopback } from '../../remoting/exposure.ts'
import type { ClientTraits } from '../clients/client-traits.ts'
import type { BrokerQueues, PeerAddress, Place, Route } from '../operations.ts'
import type { Endpoints } from '../protocol/messages.ts'
import { HostNames } from './host-names.ts'

const Scheme = { IPV4: 1, IPV6: 2, DOMAIN_NAME: 3 } as const

/** Who asks for a route. */
export interface Asker {
  /** The endpoints in the client's configuration. */
  readonly given: Endpoints | null
  readonly address: PeerAddress
  readonly traits: ClientTraits
}

type Address = Endpoints['addresses'][number]

interface NamedPlaces {
  /** The places that a client's only endpoint stands for. */
  readonly named: readonly Place[]
  /** If that was resolved, so are the names of replicas: clients take lists only of addresses. */
  readonly numeric?: ReadonlyMap<BrokerQueues, BrokerQueues>
}

const NONE: NamedPlaces = { named: [] }

export class BrokerEndpoints {
  readonly #names = new HostNames()
  readonly #logger: Logger
  #hasWarned = false

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** @returns what gives the endpoints of each broker: `asker.given` itself for the client's own */
  async of(route: Route, asker: Asker): Promise<(broker: BrokerQueues) => Endpoints> {
    const { named, numeric } = await this.#namedPlaces(route, asker)
    return (broker) => endpointsOf(numeric?.get(broker) ?? broker, route, asker, named)
  }

  async #namedPlaces(route: Route, asker: Asker): Promise<NamedPlaces> {
    const [endpoint, second] = asker.given?.addresses ?? []
    if (endpoint === undefined || second !== undefined) return NONE
    if (route.mode === 'forwarded' && !route.needsOwnAddresses) return NONE
    const atPort = ({ port, brokerPort }: Place) => [port, brokerPort].includes(endpoint.port)
    const placesOf = (brokers: readonly BrokerQueues[]) => [
      ...route.places,
      ...brokers.flatMap((one) => [one, ...one.replicas]),
    ]
    const places = placesOf(route.brokers)
    const host = numericHost(endpoint.host, asker)
    const literal = places.filter((one) => atPort(one) && hostOf(one, asker) === host)
    const isAlone = places.every((one) => isSamePlace(one, places[0]!))
    if (literal.length > 0 || !places.some(atPort) || isAlone) return { named: literal }
    const brokers = await Promise.all(route.brokers.map((one) => this.#withNumericReplicas(one)))
    if (route.mode !== 'direct' && !takesOwnAddresses(brokers, route, asker)) return NONE
    const named = await this.#resolvedPlaces(endpoint.host, placesOf(brokers).filter(atPort), asker)
    if (named.length === 0) return NONE
    if (route.mode !== 'literal' || route.isDeniedIfForwarded) {
      return { named, numeric: new Map(route.brokers.map((one, at) => [one, brokers[at]!])) }
    }
    if (!route.needsOwnAddresses) this.#warnOfName(endpoint.host)
    return NONE
  }

  async #withNumericReplicas(broker: BrokerQueues): Promise<BrokerQueues> {
    const replicas = broker.replicas.map(async (place) => {
      const [host, other] = await this.#names.addressesOf(place.host)
      return host === undefined || other !== undefined || isLoopback(host)
        ? place
        : { ...place, host }
    })
    return { ...broker, replicas: await Promise.all(replicas) }
  }

  /** A name with several addresses outlasts each of them, and counts as a load balancer. */
  async #resolvedPlaces(name: string, places: readonly Place[], asker: Asker): Promise<Place[]> {
    const hosts = [name, ...places.map((one) => hostOf(one, asker))]
    const [ofName = [], ...ofPlaces] = await Promise.all(
      hosts.map(async (host) => {
        const addresses = await this.#names.addressesOf(host)
        // Debian's /etc/hosts has a loopback address for the machine's own name.
        const isOwn = addresses.some(isLoopback) && isMachineName(host)
        return isOwn ? [asker.address.localHost] : addresses
      }),
    )
    return ofName.length === 1 ? places.filter((_, at) => ofPlaces[at]!.includes(ofName[0]!)) : []
  }

  #warnOfName(host: string): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.#logger.warn(
      `gRPC clients with the endpoint ${JSON.stringify(host)} lose all brokers when that one is ` +
        'down, because the store is from RocketMQ or an earlier release: set grpcRoutes=resolve ' +
        'if clients can reach each broker, or else grpcRoutes=forwarded',
    )
  }
}

/**
 * Whether a client gains by the brokers' own addresses. Their certificates may cover only its
 * endpoint, and a single address of an elected group would not outlast a failover.
 */
function takesOwnAddresses(brokers: readonly BrokerQueues[], route: Route, asker: Asker): boolean {
  if (checksCertificate(asker) && !route.isHostCertified) return false
  if (route.isDeniedIfForwarded) return true
  if (asker.traits.blocksOnDeadAddress) return false
  return brokers.every(({ replicas }) => {
    const addresses = replicas.map((one) => directAddress(one, asker))
    return replicas.length < 2 || listOf(addresses, asker) !== undefined
  })
}

function endpointsOf(
  broker: BrokerQueues,
  route: Route,
  asker: Asker,
  named: readonly Place[],
): Endpoints {
  const addresses = asker.given?.addresses ?? []
  const hosts = endpointHostsOf(addresses, route)
  const advertisedFor = (place: Place) =>
    advertisedBy(place).find(({ endpointHost }) => hosts.includes(endpointHost))
  const addressOf = (place: Place): Address => advertisedFor(place) ?? directAddress(place, asker)
  const listed = listOf(broker.replicas.map(addressOf), asker)
  const isNamed = (place: Place) => named.some((one) => isSamePlace(one, place))
  const isOwn = [broker, ...broker.replicas].some(isNamed) || isForwarded(route, asker, named)
  const isListed = listed !== undefined && broker.replicas.some(isNamed)
  if (isOwn && !isListed && advertisedFor(broker) === undefined) return asker.given!
  if (listed !== undefined) return asker.traits.needsTargetPrefix ? asTarget(listed) : listed
  const { host, port } = addressOf(broker)
  return { scheme: schemeOf(host), addresses: [{ host, port }] }
}

/**
 * Brokers forward calls, so a client's only endpoint serves for all of them, be it a mapped port or
 * a load balancer. A client that is configured with a broker's own address gets those of the others
 * too: its calls take no detour, and it outlasts that broker.
 */
function isForwarded(route: Route, asker: Asker, named: readonly Place[]): boolean {
  if (route.mode === 'direct' || route.needsOwnAddresses) return false
  const addresses = asker.given?.addresses ?? []
  if (!staysAtEndpoint(route, asker)) return addresses.length === 1 && named.length === 0
  return addresses.length === 1 || listOf(addresses, asker) !== undefined
}

/**
 * A client that blocks on a dead address gets none while its endpoint lives. That must cost it no
 * permission, and the brokers of an older store may be unable to reach each other.
 */
function staysAtEndpoint({ mode, forwardsAddresses }: Route, { traits }: Asker): boolean {
  return traits.blocksOnDeadAddress && forwardsAddresses && mode !== 'literal'
}

function isSamePlace(one: Place, other: Place): boolean {
  return one.host === other.host && one.port === other.port
}

function hostOf({ host }: Place, { address }: Asker): string {
  return isLoopback(host) ? address.localHost : host
}

function isMachineName(host: string): boolean {
  const [label, own] = [host, hostname()].map((name) => name.toLowerCase().split('.')[0])
  return label === own && label !== 'localhost'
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

function takesList(scheme: number, asker: Asker): boolean {
  const { lists } = asker.traits
  if (lists === 'ip') return scheme !== Scheme.DOMAIN_NAME
  return lists === 'ipv4' && scheme === Scheme.IPV4 && !checksCertificate(asker)
}

function checksCertificate({ address, traits }: Asker): boolean {
  return address.isEncrypted === true && traits.verifiesCertificates
}

/** Only numeric addresses can be listed. */
function numericHost(host: string, { address: { localHost } }: Asker): string {
  return host === 'localhost' && isLoopback(localHost) ? localHost : host
}

/** Makes the target `ipv4:HOST:PORT,HOST:PORT`. */
function asTarget({ scheme, addresses }: Endpoints): Endpoints {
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

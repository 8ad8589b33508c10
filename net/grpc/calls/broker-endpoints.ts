/** Chooses the address at which a client reaches a broker. */
import { isIPv4, isIPv6 } from 'node:net'
import { type AdvertisedGrpcAddress, parseAdvertisedGrpcAddress } from '../../protocol/grpc-port.ts'
import { isLoopback } from '../../remoting/exposure.ts'
import type { BrokerQueues, PeerAddress, Route } from '../operations.ts'
import type { Endpoints } from '../protocol/messages.ts'

const Scheme = { IPV4: 1, IPV6: 2, DOMAIN_NAME: 3 } as const

/** @param given the endpoints in the client's configuration */
export function endpointsOf(
  broker: BrokerQueues,
  route: Route,
  given: Endpoints | null,
  { localHost }: PeerAddress,
): Endpoints {
  const addresses = given?.addresses ?? []
  const { host, port, isEndpoint } = broker
  const hosts = endpointHostsOf(addresses, route)
  const chosen = advertisedBy(broker).find(({ endpointHost }) => hosts.includes(endpointHost))
  if (chosen !== undefined) return endpointsAt(chosen.host, chosen.port)
  // The client's own address works also behind a mapped port.
  if (isEndpoint && given !== null) return given
  // Brokers of one command, such as shards, know each other by the loopback address.
  if (!isLoopback(host)) return endpointsAt(host, port)
  return endpointsAt(addresses.length === 1 ? addresses[0]!.host : localHost, port)
}

/** For its assignment, Python's client names an address from its route instead of its endpoint. */
function endpointHostsOf(addresses: Endpoints['addresses'], { brokers }: Route): string[] {
  const entries = brokers.flatMap(advertisedBy)
  return addresses.map(({ host, port }) => {
    const name = host.toLowerCase()
    if (entries.some(({ endpointHost }) => endpointHost === name)) return name
    return entries.find((one) => one.host === host && one.port === port)?.endpointHost ?? name
  })
}

function advertisedBy({ advertised }: BrokerQueues): AdvertisedGrpcAddress[] {
  return advertised.flatMap((entry) => parseAdvertisedGrpcAddress(entry) ?? [])
}

function endpointsAt(host: string, port: number): Endpoints {
  const scheme = isIPv4(host) ? Scheme.IPV4 : isIPv6(host) ? Scheme.IPV6 : Scheme.DOMAIN_NAME
  return { scheme, addresses: [{ host, port }] }
}

import type { Membership } from '../../grpc/operations.ts'
import { isBroadcastGroup } from '../subscriptions/group-attributes.ts'
import type { GatewayParts } from './gateway-parts.ts'

/** Far more than the names of one broker. Clients choose these texts. */
const COUNT_MAX = 256
const LENGTH_MAX = 300
const SIGHTINGS = 'grpc-endpoints'
const QUERY = 'grpc-endpoints-query'
const MEMBER = 'grpc-member'

type Parts = Pick<GatewayParts, 'config' | 'groups' | 'logger' | 'pops' | 'sharing'>
type Member = [group: string, topics: string[], clientId: string]

/** A shard has got a route query with this endpoint. */
interface Sighting {
  readonly endpoint: string
  readonly brokerName: string
}

/**
 * Tells to which brokers the endpoint in a client's configuration leads. A client requests routes
 * at its endpoint, but assignments from any broker of the route. An endpoint that leads to two
 * shards is a load balancer.
 */
export class OwnEndpoints {
  readonly #parts: Parts
  /** Broker names by endpoint. The most recent endpoint is the last. */
  readonly #reached = new Map<string, Set<string>>()
  #isListedByOthers = false
  #hasBalancer = false

  constructor(parts: Parts) {
    const { sharing } = parts
    this.#parts = parts
    sharing?.onBroadcast(SIGHTINGS, (sightings) => {
      for (const sighting of sightings as Sighting[]) this.#note(sighting)
    })
    sharing?.onBroadcast(MEMBER, (member) => parts.pops()?.join(...(member as Member), true))
    sharing?.onBroadcast(QUERY, () => {
      const sightings = [...this.#reached].flatMap(([endpoint, names]) => {
        return [...names].map((brokerName): Sighting => ({ endpoint, brokerName }))
      })
      sharing.broadcast(SIGHTINGS, sightings)
    })
  }

  /** Learns what this shard has missed, or knew before its restart. */
  askOtherShards(): void {
    this.#parts.sharing?.broadcast(QUERY, null)
  }

  /** Another broker has asked for the port, and may lead its clients here. */
  noteListing(): void {
    this.#isListedByOthers = true
  }

  noteRouteQuery(endpoint: string): void {
    if (endpoint.length > LENGTH_MAX) return
    const sighting = { endpoint, brokerName: this.#parts.config.brokerName }
    if (this.#note(sighting)) this.#parts.sharing?.broadcast(SIGHTINGS, [sighting])
  }

  /** Behind a load balancer, a broadcasting consumer registers at one shard, but starts at all. */
  noteMember({ clientId, group, subscriptions }: Membership): void {
    const { groups, sharing } = this.#parts
    if (!this.#hasBalancer || group === undefined) return
    if (!isBroadcastGroup(groups.existing(group))) return
    const member: Member = [group, subscriptions.map(({ topic }) => topic), clientId]
    sharing?.broadcast(MEMBER, member)
  }

  /** Their names. After a restart, assignments are requested before routes. */
  brokersAt(endpoint: string): string[] {
    const assumed = this.#isListedByOthers ? [] : [this.#parts.config.brokerName]
    return [...(this.#reached.get(endpoint) ?? assumed)]
  }

  /** @returns whether it is new */
  #note({ endpoint, brokerName }: Sighting): boolean {
    const names = this.#reached.get(endpoint) ?? new Set()
    const isNew = !names.has(brokerName)
    this.#reached.delete(endpoint)
    this.#reached.set(endpoint, names.add(brokerName))
    if (this.#reached.size > COUNT_MAX) this.#reached.delete(this.#reached.keys().next().value!)
    if (names.size > 1 && !this.#hasBalancer) this.#noteBalancer(endpoint)
    return isNew
  }

  #noteBalancer(endpoint: string): void {
    this.#hasBalancer = true
    if (this.#parts.config.grpcAdvertisedAddresses.length > 0) return
    this.#parts.logger.warn(
      `the gRPC endpoint ${JSON.stringify(endpoint)} leads to several shards, and cannot keep ` +
        "FIFO order: routes of ordered topics now name the shards' own ports, and those of other " +
        'topics accept no FIFO messages. For FIFO messages, set grpcAdvertisedAddresses',
    )
  }
}

import type { GatewayParts } from './gateway-parts.ts'

/** Far more than the names of one broker. Clients choose these texts. */
const COUNT_MAX = 256
const LENGTH_MAX = 300
const SUBJECT = 'grpc-endpoint'

type Parts = Pick<GatewayParts, 'config' | 'logger' | 'sharing'>

/** A shard has got a route query with this endpoint. */
interface Sighting {
  readonly endpoint: string
  readonly isResponse: boolean
}

/**
 * Tells whether the endpoint in a client's configuration leads to this broker alone. A client
 * requests routes at its endpoint, but assignments from any broker of the route. An endpoint that
 * leads to two shards is a load balancer, through which a send cannot reach the queue of its group.
 */
export class OwnEndpoints {
  readonly #parts: Parts
  /** In both, the most recent is the last. */
  readonly #known = new Set<string>()
  readonly #ofOtherShards = new Set<string>()
  #isListedByOthers = false
  #hasWarned = false

  constructor(parts: Parts) {
    this.#parts = parts
    parts.sharing?.onBroadcast(SUBJECT, (sighting) => this.#hear(sighting as Sighting))
  }

  /** Another broker has asked for the port, and may lead its clients here. */
  noteListing(): void {
    this.#isListedByOthers = true
  }

  noteRouteQuery(endpoint: string): void {
    if (endpoint.length > LENGTH_MAX) return
    if (!this.#known.has(endpoint)) this.#tell({ endpoint, isResponse: false })
    remember(this.#known, endpoint)
  }

  /** After a restart, assignments are requested before routes. */
  leadsHere(endpoint: string): boolean {
    if (this.#ofOtherShards.has(endpoint)) return false
    return !this.#isListedByOthers || this.#known.has(endpoint)
  }

  #hear({ endpoint, isResponse }: Sighting): void {
    remember(this.#ofOtherShards, endpoint)
    if (isResponse || !this.#known.has(endpoint)) return
    // The other shard may have restarted since it was told.
    this.#tell({ endpoint, isResponse: true })
    if (this.#hasWarned || this.#parts.config.grpcAdvertisedAddresses.length > 0) return
    this.#hasWarned = true
    this.#parts.logger.warn(
      `the gRPC endpoint ${JSON.stringify(endpoint)} leads to several shards, so routes now name ` +
        'their own ports: set grpcAdvertisedAddresses, or FIFO order can break after each start',
    )
  }

  #tell(sighting: Sighting): void {
    this.#parts.sharing?.broadcast(SUBJECT, sighting)
  }
}

function remember(endpoints: Set<string>, endpoint: string): void {
  endpoints.delete(endpoint)
  endpoints.add(endpoint)
  if (endpoints.size > COUNT_MAX) endpoints.delete(endpoints.values().next().value!)
}

/**
 * Chooses the broker and the queue of a send. Clients of different languages hash a message group
 * differently, so their choice does not count: the group goes to its home (`group-homes.ts`).
 *
 * In a topic without `routesGroups`, a group stays at the broker that the client has chosen: its
 * earlier messages may still wait there.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { Recent } from '../../../engine/base/recent.ts'
import { within } from '../../../engine/base/within.ts'
import type { BrokerQueues, SendPlacement, SendSummary } from '../../grpc/operations.ts'
import { Code, StatusError } from '../../grpc/protocol/status.ts'
import { homeOf, wayOut } from '../../protocol/group-homes.ts'
import { jumpHash } from '../../protocol/jump-hash.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { isWritablePermission } from '../topics/permission.ts'
import { routesGroups } from '../topics/topic-attributes.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcRoutes, Layout } from './grpc-routes.ts'

/** A layout is renewed in the background after this time. Sends wait for one of twice the age. */
const VALID_MS = 1000
/** They go on with the old one if a server takes longer. */
const WAIT_MS = 500
/** Clients choose the names. */
const TOPIC_COUNT_MAX = 20_000

interface Known {
  layout?: Layout
  /** This broker's settings of the topic when the layout was requested. */
  config?: TopicConfig | undefined
  /** By `performance.now()`. */
  atMs: number
  renewal?: Promise<void> | undefined
  /** One for all sends, which keeps their order. */
  wait?: Promise<void> | undefined
  turn: number
}

export class Placements implements SendPlacement {
  readonly #parts: GatewayParts
  readonly #routes: Pick<GrpcRoutes, 'layoutOf'>
  readonly #known = new Recent<string, Known>(TOPIC_COUNT_MAX)

  constructor(parts: GatewayParts, routes: Pick<GrpcRoutes, 'layoutOf'>) {
    this.#parts = parts
    this.#routes = routes
  }

  isLocal(topic: Buffer, start: number, end: number, hasGroups: boolean): boolean {
    const { config, topics } = this.#parts
    const own = topics.findBytes(topic, start, end)?.config
    if (own === undefined) return false
    if (hasGroups) return !routesGroups(own)
    return isWritablePermission(own.perm & config.brokerPermission)
  }

  whenKnown(topic: string): Promise<void> | undefined {
    const known = this.#known.peek(topic) ?? this.#add(topic)
    const config = this.#parts.topics.find(topic)?.config
    const isUsable = known.layout !== undefined && known.config === config
    const ageMs = performance.now() - known.atMs
    if (isUsable && ageMs < VALID_MS) return known.wait
    known.renewal ??= this.#renew(topic, known, config)
    if (isUsable && ageMs < 2 * VALID_MS) return known.wait
    const { renewal } = known
    const ready = () => (isUsable ? within(WAIT_MS, renewal) : renewal)
    known.wait ??= ready().finally(() => {
      known.wait = undefined
      known.atMs = performance.now()
    })
    return known.wait
  }

  brokerOf({ topic, groupHashes }: SendSummary, among?: ReadonlySet<string>): string | undefined {
    const { autoCreateTopicEnable, brokerName } = this.#parts.config
    const known = this.#known.peek(topic)!
    const layout = known.layout!
    const writable = layout.brokers.filter(({ writeQueueCount }) => writeQueueCount > 0)
    if (layout.needsOwnAddresses || writable.length === 0) return undefined
    // Separate brokers each create such a topic for their first message.
    const isCreatedHere = autoCreateTopicEnable && !layout.routesGroups && layout.type === 'MIXED'
    if (isCreatedHere && among === undefined) return undefined
    if (groupHashes.length > 0) return brokerOfAll(writable, groupHashes)
    const live = writable.filter(({ isAbsent, name }) => !isAbsent || name === brokerName)
    const preferred = live.filter(({ name }) => name === brokerName || among?.has(name))
    const choice = preferred.length > 0 ? preferred : live
    known.turn += 1
    return choice[known.turn % choice.length]?.name
  }

  /** Whether brokers choose among all queues of a topic that {@link whenKnown} has looked up. */
  routesGroups(topic: string): boolean {
    return this.#known.peek(topic)?.layout?.routesGroups === true
  }

  /** @throws {StatusError} HA_NOT_AVAILABLE when the group has moved while its send was held */
  queueIdOf(config: TopicConfig, groupHash: number): number {
    const { topicName, writeQueueNums } = config
    const layout = routesGroups(config) ? this.#known.peek(topicName)?.layout : undefined
    const home = layout?.routesGroups ? homeOf(layout.brokers, groupHash) : undefined
    if (home === undefined) return jumpHash(groupHash, writeQueueNums)
    const { broker, queueId } = home
    if (broker.name === this.#parts.config.brokerName && queueId < writeQueueNums) return queueId
    const why = broker.isAbsent
      ? wayOut(broker.name)
      : `the queues of topic ${topicName} have changed`
    throw new StatusError(Code.HA_NOT_AVAILABLE, why)
  }

  #add(topic: string): Known {
    const known = { atMs: 0, turn: 0 }
    this.#known.set(topic, known)
    return known
  }

  #renew(topic: string, known: Known, config: TopicConfig | undefined): Promise<void> {
    const renewal = this.#routes
      .layoutOf(topic)
      .then((layout) => void Object.assign(known, { layout, config, atMs: performance.now() }))
      .finally(() => (known.renewal = undefined))
    // The sends that have to wait for a renewal report its failure.
    renewal.catch(() => undefined)
    return renewal
  }
}

function brokerOfAll(writable: readonly BrokerQueues[], groupHashes: readonly number[]): string {
  const [name, other] = new Set(groupHashes.map((hash) => homeOf(writable, hash)!.broker.name))
  if (other === undefined) return name!
  const message = 'the message groups of the batch belong to several brokers: send them separately'
  throw new StatusError(Code.BAD_REQUEST, message)
}

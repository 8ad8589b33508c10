/** Finds the brokers of a topic, and their gRPC ports. */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { BrokerQueues, Cluster, Place, Route, RouteRequest } from '../../grpc/operations.ts'
import { Code, StatusError } from '../../grpc/protocol/status.ts'
import {
  GetGrpcPortRequestHeader,
  GetGrpcPortResponseHeader,
  GrpcReplicaList,
} from '../../protocol/grpc-port.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { AUTO_CREATE_TOPIC } from '../../protocol/system-topics.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { LayoutReport } from '../../protocol/topic-layout.ts'
import { MASTER_ID, type QueueData, type TopicRouteData } from '../../protocol/topic-route.ts'
import { parseAddress } from '../../remoting/address.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { TopicQueues } from '../assignment/topic-queues.ts'
import { needsToConsume } from '../base/permissions.ts'
import { isReadablePermission, isWritablePermission } from '../topics/permission.ts'
import { GROUP_ROUTING } from '../topics/topic-attributes.ts'
import { checkGroup, checkTopic, topicNotFound } from './failures.ts'
import { type GatewayParts, isLiteGroup } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import { GrpcNamespaces } from './grpc-namespaces.ts'
import type { GrpcReplicas } from './grpc-replicas.ts'
import type { LayoutReviews } from './layout-reviews.ts'
import {
  acceptedTypesOf,
  hasGroups,
  kindOf,
  NEW_TOPIC_QUEUES,
  type TopicKind,
  UNKNOWN_KIND,
} from './message-types.ts'
import { isDeniedIfForwarded } from './source-addresses.ts'
import { getsTickets, type Tickets } from './tickets.ts'
import type { FoundBroker, TopicBroker, TopicLayouts } from './topic-layouts.ts'

/** For each server that is asked. Clients wait 3 s in all. */
const TIMEOUT_MS = 1000
/** The port of another broker is asked for again after this time. */
const PORT_VALID_MS = 5000

type Port = Pick<BrokerQueues, 'port' | 'brokerPort' | 'advertised' | 'replicas'> &
  TopicKind &
  Pick<FoundBroker, 'isOff' | 'knows'> & { readonly isSlave?: boolean }
/** Of a broker without gRPC, such as one of RocketMQ. */
const NO_PORT: Port = { port: 0, brokerPort: 0, advertised: [], replicas: [], ...UNKNOWN_KIND }

interface KnownPort {
  readonly askedMs: number
  /** This broker's settings of the topic then. A change of them has probably reached all. */
  readonly config: TopicConfig | undefined
  /** Undefined when the broker has never responded. */
  readonly port: Promise<Port | undefined>
}

/** A topic on all its brokers. */
export interface Layout extends TopicKind, Pick<Route, 'needsOwnAddresses'> {
  /** In the order of their names. Empty for a topic that nobody has or would create. */
  readonly brokers: readonly BrokerQueues[]
  readonly isNew: boolean
  /** The same with the brokers that serve no gRPC. */
  readonly allBrokers: readonly BrokerQueues[]
  /** They deliver nothing by gRPC. A route has them, so that consumers resume with the master. */
  readonly actingSlaves: readonly BrokerQueues[]
}

/** This broker's gRPC port. */
export interface OwnPort {
  readonly port: number
  readonly tickets: Tickets
  readonly cluster: Cluster
  readonly layouts: TopicLayouts
  readonly reviews: Pick<LayoutReviews, 'isEcho'>
  readonly replicas: GrpcReplicas | undefined
}

export class GrpcRoutes {
  readonly namespaces: GrpcNamespaces
  readonly #parts: GatewayParts
  readonly #own: OwnPort
  readonly #queues: TopicQueues
  readonly #allQueues: TopicQueues
  readonly #log: LimitedLogger
  /** By topic, and the address for the remoting protocol. */
  readonly #ports = new Map<string, Map<string, KnownPort>>()
  /** The last response from each such address. */
  readonly #places = new Map<string, Place & Port>()
  readonly #warnedTopics = new Set<string>()

  constructor(parts: GatewayParts, own: OwnPort) {
    this.#parts = parts
    this.#own = own
    this.namespaces = new GrpcNamespaces(parts)
    this.#queues = new TopicQueues(parts)
    this.#allQueues = new TopicQueues(parts, { hasDownShards: true })
    this.#log = new LimitedLogger(parts.logger)
  }

  async find(caller: GrpcCaller, request: RouteRequest): Promise<Route> {
    const { topic, plainTopic, group } = request
    const { config, groups, tls, topics } = this.#parts
    checkTopic(topic)
    if (group === undefined) {
      const need = { type: 'Topic', name: topic, actions: ['Pub', 'Sub', 'Get'] } as const
      caller.authorize(RequestCode.GET_TOPIC_CONFIG, [need])
    } else {
      checkGroup(group)
      caller.authorize(RequestCode.POP_MESSAGE, needsToConsume(group, [topic]))
    }
    const layout = await this.layoutOf(topic)
    const { brokers, isNew, needsOwnAddresses } = layout
    if (isNew && plainTopic !== topic && (await this.#brokersOf(plainTopic)) !== undefined) {
      throw this.namespaces.hidden(plainTopic, topic)
    }
    if (isNew && brokers.length === 0) throw topicNotFound(topic)
    const masters = brokers.filter(({ isAbsent }) => !isAbsent)
    const live = [...masters, ...layout.actingSlaves]
    if (live.length === 0) {
      throw new StatusError(Code.HA_NOT_AVAILABLE, `no master of topic ${topic} serves gRPC`)
    }
    if (needsOwnAddresses && !isNew) this.#warnOfClientRouting(topic)
    const places = [this.#ownPlace(), ...this.#places.values()]
    const ofStore = topics.marks.resolvesEndpoints ? 'resolve' : 'literal'
    return {
      mode: config.grpcRoutes === 'auto' ? ofStore : config.grpcRoutes,
      isHostCertified: tls.server?.files.covers(config.brokerIP1) === true,
      brokers: needsOwnAddresses && masters.length > 0 ? brokers : live,
      absentNames: brokers.filter(({ isAbsent }) => isAbsent).map(({ name }) => name),
      homes: brokers,
      messageTypes: acceptedTypesOf(layout),
      isFifo:
        group !== undefined &&
        groups.get(group)?.consumeMessageOrderly === true &&
        !isLiteGroup(this.#parts, group),
      needsOwnAddresses,
      forwardsAddresses: getsTickets(this.#parts),
      isDeniedIfForwarded: isDeniedIfForwarded(this.#parts, caller, request, brokers),
      places: places.flatMap((one) => [one, ...one.replicas]),
    }
  }

  /** @param hasKeys whether a producer asks for sharding keys, which any topic may have */
  async layoutOf(topic: string, hasKeys = false): Promise<Layout> {
    const isOrdered = hasKeys || hasGroups(kindOf(this.#parts.topics.find(topic)))
    const existing = await this.#placedBrokers(topic, isOrdered)
    const allBrokers = existing?.filter(({ isActing }) => !isActing) ?? (await this.#creators())
    const actingSlaves = existing?.filter(({ isActing, lacksGrpc }) => isActing && !lacksGrpc) ?? []
    allBrokers.sort((left, right) => (left.name < right.name ? -1 : 1))
    const brokers = allBrokers.filter(({ lacksGrpc }) => !lacksGrpc)
    const kinds = brokers.filter(({ isAbsent, type }) => !isAbsent || type !== undefined)
    const own = kindOf(this.#parts.topics.find(topic))
    const kind = {
      type: [own, ...kinds].find(({ type }) => type !== undefined)?.type,
      routesGroups: kinds.length > 0 && kinds.every(({ routesGroups }) => routesGroups),
    }
    const needsOwnAddresses = brokers.length > 1 && hasGroups(kind) && !kind.routesGroups
    const isNew = existing === undefined
    return { ...kind, brokers, allBrokers, actingSlaves, isNew, needsOwnAddresses }
  }

  #warnOfClientRouting(topic: string): void {
    if (this.#warnedTopics.has(topic)) return
    this.#warnedTopics.add(topic)
    this.#parts.logger.warn(
      `gRPC clients of topic ${topic} must reach each broker, and producers of different ` +
        'languages break its FIFO order: when no FIFO messages wait, give it the attribute ' +
        `+${GROUP_ROUTING}=server on all brokers (agena admin updateTopic)`,
    )
  }

  /** For ordered messages, brokers that are down keep their place. */
  async #placedBrokers(topic: string, isOrdered: boolean): Promise<TopicBroker[] | undefined> {
    if (!isOrdered) return (await this.#brokersOf(topic))?.map(({ queues }) => queues)
    const [found, listed] = await Promise.all([
      this.#brokersOf(topic),
      this.#allQueues.route(topic, TIMEOUT_MS),
    ])
    const masters = found?.filter(({ queues }) => !queues.isActing) ?? []
    const acting = found?.map(({ queues }) => queues).filter(({ isActing }) => isActing) ?? []
    const live = masters.map(({ queues }) => queues)
    const kept = topic === AUTO_CREATE_TOPIC ? [] : await this.#own.layouts.update(topic, masters)
    if (found === undefined && kept.length === 0) return undefined
    const known = union(kept, live)
    const placed = this.#withShards(topic, [...known, ...this.#unreached(topic, listed, known)])
    return [...placed, ...acting]
  }

  /** Shards share a topic, also before the name servers have heard that from all of them. */
  #withShards(topic: string, brokers: TopicBroker[]): TopicBroker[] {
    const { config, shardPlaces = [], sharing } = this.#parts
    const shards = brokers.filter((one) => this.#isShard(one))
    const model = shards.find(({ name }) => name === config.brokerName) ?? shards[0]
    if (model === undefined || sharing?.disputedKeys('topics').includes(topic)) return brokers
    const { host, readQueueCount, routesGroups, type, writeQueueCount } = model
    const shared = { ...NO_PORT, host, readQueueCount, writeQueueCount, isAbsent: true }
    const all = shardPlaces.map(({ brokerName: name, listenPort: port }) => ({
      ...shared,
      name,
      port,
    }))
    return union(brokers, all).map((one) => {
      if (!this.#isShard(one)) return one
      const starting = one.lacksGrpc && { port: one.brokerPort, lacksGrpc: false, isAbsent: true }
      return { ...one, ...starting, routesGroups, type }
    })
  }

  #isShard({ name }: BrokerQueues): boolean {
    return this.#parts.shardPlaces?.some(({ brokerName }) => brokerName === name) === true
  }

  /** Name servers know these even if this broker has never seen them in a route. */
  #unreached(
    topic: string,
    listed: TopicRouteData | undefined,
    known: readonly TopicBroker[],
  ): TopicBroker[] {
    const { layouts } = this.#own
    const { config, isLeading } = this.#parts
    return (listed?.queueDatas ?? []).flatMap((data) => {
      const name = data.brokerName
      const address = addressOf(listed, name)
      const isKnown =
        known.some((one) => one.name === name) || (name === config.brokerName && isLeading())
      if (address === undefined || isKnown || this.#places.get(address)?.port === 0) return []
      if (layouts.isGone(topic, name)) return []
      // Its own port serves gRPC too.
      const { host, port } = parseAddress(address)
      return { ...NO_PORT, name, host, port, ...countsOf(data), isAbsent: true }
    })
  }

  /** As for remoting clients, a new topic has the route of the brokers that would create it. */
  async #creators(): Promise<TopicBroker[]> {
    if (!this.#parts.config.autoCreateTopicEnable) return []
    const placed = (await this.#placedBrokers(AUTO_CREATE_TOPIC, true)) ?? []
    const brokers = placed.filter(({ isActing, lacksGrpc }) => !isActing && !lacksGrpc)
    // Separate brokers create it one by one, and each would move its message groups.
    const routesGroups = brokers.every((one) => this.#isShard(one))
    return brokers.map((queues) => ({
      ...queues,
      type: undefined,
      routesGroups,
      readQueueCount: Math.min(queues.readQueueCount, NEW_TOPIC_QUEUES),
      writeQueueCount: Math.min(queues.writeQueueCount, NEW_TOPIC_QUEUES),
    }))
  }

  /** Undefined when no broker has the topic. A master knows its own queues before name servers. */
  async #brokersOf(topic: string): Promise<FoundBroker[] | undefined> {
    const { config, isLeading, topics } = this.#parts
    const route = await this.#queues.route(topic, TIMEOUT_MS)
    if (route === undefined) this.#ports.delete(topic)
    const listed = route?.queueDatas ?? []
    const isOwn = ({ brokerName }: QueueData) => isLeading() && brokerName === config.brokerName
    const others = listed.filter((one) => !isOwn(one))
    const own = isLeading() ? topics.find(topic) : undefined
    if (own === undefined && others.length === 0) return undefined
    const found = await Promise.all(others.map((data) => this.#otherBroker(topic, data, route!)))
    if (own === undefined) return found.flat()
    // Only the name servers know of `wipeWritePerm`.
    const { perm: listedPerm } = listed.find(isOwn) ?? own.config
    const perm = own.config.perm & config.brokerPermission & listedPerm
    const self = { name: config.brokerName, ...this.#ownPlace(), ...kindOf(own), isAbsent: false }
    const queues = { ...self, ...countsOf({ ...own.config, perm }) }
    return [...found.flat(), { queues, address: undefined }]
  }

  #ownPlace(): Place & Pick<Port, 'replicas'> {
    const { brokerIP1: host, grpcAdvertisedAddresses: advertised, listenPort } = this.#parts.config
    const replicas = this.#own.replicas?.list() ?? []
    return { host, port: this.#own.port, brokerPort: listenPort, advertised, replicas }
  }

  /** A group stays in the route during an election. */
  async #otherBroker(
    topic: string,
    data: QueueData,
    route: TopicRouteData,
  ): Promise<FoundBroker[]> {
    const address = addressOf(route, data.brokerName)
    if (address === undefined) return []
    const told = await this.#portOf(topic, address, route)
    const hasMaster = route.brokerDatas.some((one) => one.brokerAddrs.get(MASTER_ID) === address)
    if (told === undefined) return []
    const { isOff = false, isSlave = false, knows = [], ...port } = told
    const isElected = port.replicas.length > 0
    const mayReturn = () => isElected && !this.#own.layouts.isGone(topic, data.brokerName)
    if (!hasMaster && !mayReturn()) return []
    const place = { name: data.brokerName, host: parseAddress(address).host, ...port }
    const queues = { ...place, ...countsOf(data), isAbsent: false, lacksGrpc: told.port === 0 }
    const isActing = isSlave && !isElected
    return [{ queues: isActing ? { ...queues, isActing } : queues, address, isOff, knows }]
  }

  #portOf(topic: string, address: string, route: TopicRouteData): KnownPort['port'] {
    const ports = this.#ports.get(topic) ?? new Map<string, KnownPort>()
    const known = ports.get(address)
    const askedMs = performance.now()
    const config = this.#parts.topics.find(topic)?.config
    const isValid = known !== undefined && askedMs - known.askedMs < PORT_VALID_MS
    if (isValid && known.config === config) return known.port
    const listed = route.brokerDatas.filter(({ brokerAddrs }) => brokerAddrs.has(MASTER_ID))
    const asked = { topic, listed: listed.map(({ brokerName }) => brokerName).join(';') }
    const port = this.#askForPort(asked, address, known?.port)
    this.#ports.set(topic, ports.set(address, { askedMs, config, port }))
    return port
  }

  /** A slow broker keeps its last port: leaving it out would move message groups to other ones. */
  async #askForPort(
    asked: { readonly topic: string; readonly listed: string },
    address: string,
    last?: KnownPort['port'],
  ): KnownPort['port'] {
    const isEcho = this.#own.reviews.isEcho(asked.topic)
    try {
      const fields = encodeHeaderFields(GetGrpcPortRequestHeader, { ...asked, isEcho })
      const request = createRequest(RequestCode.GET_GRPC_PORT, { extFields: fields })
      const response = await this.#parts.client.invoke(address, request, TIMEOUT_MS)
      const port =
        response.code === ResponseCode.SUCCESS ? this.#read(asked.topic, response) : NO_PORT
      if (port.port === 0 && this.#parts.config.grpcServerEnable)
        this.#log.warn(address, `${address} has no gRPC port: routes leave it out`)
      this.#places.set(address, { ...port, host: parseAddress(address).host })
      return port
    } catch (error) {
      this.#log.warn(
        address,
        `${address} has not told its ports and layout: ${describeError(error)}`,
      )
      // The next route asks again.
      if (last === undefined) this.#ports.get(asked.topic)?.delete(address)
      return last
    }
  }

  /** Also passes on what the other broker knows of the topic's layout. */
  #read(topic: string, { body, extFields }: RemotingCommand): Port {
    const { report, ...told } = decodeHeader(GetGrpcPortResponseHeader, extFields)
    const known = report === undefined ? undefined : decodeBody(LayoutReport, Buffer.from(report))
    if (known !== undefined) this.#own.layouts.hear(topic, known)
    const replicas = body.length > 0 ? decodeBody(GrpcReplicaList, body).replicas : []
    return {
      ...told,
      advertised: told.advertised.split(';'),
      replicas,
      knows: known?.members ?? [],
    }
  }
}

/** Of its master, or else of a slave. */
function addressOf(route: TopicRouteData | undefined, name: string): string | undefined {
  const addresses = route?.brokerDatas.find(({ brokerName }) => brokerName === name)?.brokerAddrs
  return addresses?.get(MASTER_ID) ?? addresses?.values().next().value
}

function union(known: TopicBroker[], more: readonly TopicBroker[]): TopicBroker[] {
  return [...known, ...more.filter(({ name }) => !known.some((one) => one.name === name))]
}

function countsOf(
  queues: Pick<QueueData, 'perm' | 'readQueueNums' | 'writeQueueNums'>,
): Pick<BrokerQueues, 'readQueueCount' | 'writeQueueCount'> {
  return {
    readQueueCount: isReadablePermission(queues.perm) ? queues.readQueueNums : 0,
    writeQueueCount: isWritablePermission(queues.perm) ? queues.writeQueueNums : 0,
  }
}

/** Finds the brokers of a topic, and their gRPC ports. */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { BrokerQueues, Route, RouteRequest } from '../../grpc/operations.ts'
import { Code, StatusError } from '../../grpc/protocol/status.ts'
import { GetGrpcPortResponseHeader, GrpcReplicaList } from '../../protocol/grpc-port.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { AUTO_CREATE_TOPIC } from '../../protocol/system-topics.ts'
import { MASTER_ID, type QueueData } from '../../protocol/topic-route.ts'
import { parseAddress } from '../../remoting/address.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { TopicQueues } from '../assignment/topic-queues.ts'
import { needsToConsume } from '../base/permissions.ts'
import { isReadablePermission, isWritablePermission } from '../topics/permission.ts'
import { AbsentBrokers, type FoundBroker } from './absent-brokers.ts'
import { checkGroup, checkTopic, topicNotFound } from './failures.ts'
import type { GatewayParts } from './gateway-parts.ts'
import type { GrpcCaller } from './grpc-caller.ts'
import type { GrpcNamespaces } from './grpc-namespaces.ts'
import type { GrpcReplicas } from './grpc-replicas.ts'
import { acceptedTypesOf, NEW_TOPIC_QUEUES } from './message-types.ts'
import type { OwnEndpoints } from './own-endpoints.ts'
import type { Tickets } from './tickets.ts'

/** For each server that is asked. Clients wait 3 s in all. */
const TIMEOUT_MS = 1000
/** The port of another broker is asked for again after this time. */
const PORT_VALID_MS = 5000

type Port = Pick<BrokerQueues, 'port' | 'brokerPort' | 'advertised' | 'replicas'>
/** Of a broker without gRPC, such as one of RocketMQ. */
const NO_PORT: Port = { port: 0, brokerPort: 0, advertised: [], replicas: [] }

interface KnownPort {
  readonly askedMs: number
  readonly port: Promise<Port>
}

/** This broker's gRPC port. */
export interface OwnPort {
  readonly port: number
  readonly tickets: Tickets
  readonly ownEndpoints: OwnEndpoints
  readonly replicas: GrpcReplicas | undefined
}

export class GrpcRoutes {
  readonly #parts: GatewayParts
  readonly #own: OwnPort
  readonly #namespaces: GrpcNamespaces
  readonly #absent: AbsentBrokers
  readonly #queues: TopicQueues
  readonly #allQueues: TopicQueues
  /** When each shard was first found to be down, by `performance.now()`. */
  readonly #downSinceMs = new Map<string, number>()
  readonly #log: LimitedLogger
  /** By the address for the remoting protocol. */
  readonly #ports = new Map<string, KnownPort>()

  constructor(parts: GatewayParts, own: OwnPort, namespaces: GrpcNamespaces) {
    this.#parts = parts
    this.#own = own
    this.#namespaces = namespaces
    this.#absent = new AbsentBrokers(parts)
    this.#queues = new TopicQueues(parts)
    this.#allQueues = new TopicQueues(parts, { hasDownShards: true })
    this.#log = new LimitedLogger(parts.logger)
  }

  async find(caller: GrpcCaller, request: RouteRequest): Promise<Route> {
    const { topic, plainTopic, group, endpoint } = request
    const { groups, topics } = this.#parts
    checkTopic(topic)
    if (group === undefined) {
      const need = { type: 'Topic', name: topic, actions: ['Pub', 'Sub', 'Get'] } as const
      caller.authorize(RequestCode.GET_TOPIC_CONFIG, [need])
      if (endpoint !== undefined) this.#own.ownEndpoints.noteRouteQuery(endpoint)
    } else {
      checkGroup(group)
      caller.authorize(RequestCode.POP_MESSAGE, needsToConsume(group, [topic]))
    }
    const messageTypes = acceptedTypesOf(topics.find(topic))
    const isHashed = group === undefined && messageTypes.includes('FIFO')
    const [found, down] = await Promise.all([
      this.#brokersOf(topic),
      isHashed ? this.#downShards(topic) : [],
    ])
    const isNewInNamespace = found === undefined && plainTopic !== topic
    if (isNewInNamespace && (await this.#brokersOf(plainTopic)) !== undefined) {
      throw this.#namespaces.hidden(plainTopic, topic)
    }
    const missing = messageTypes.includes('FIFO') ? await this.#missing(topic, found ?? []) : []
    const brokers =
      found === undefined && missing.length === 0
        ? await this.#creators(isHashed)
        : union([...(found ?? []).map(({ queues }) => queues), ...missing], down)
    if (brokers === undefined) throw topicNotFound(topic)
    if (brokers.every(({ isAbsent }) => isAbsent)) {
      throw new StatusError(Code.HA_NOT_AVAILABLE, `no master of topic ${topic} serves gRPC`)
    }
    return {
      brokers: brokers.sort((left, right) => (left.name < right.name ? -1 : 1)),
      messageTypes,
      isFifo: group !== undefined && groups.get(group)?.consumeMessageOrderly === true,
      ...this.#reachOf(endpoint, topic, brokers, messageTypes),
    }
  }

  /**
   * Shards forward calls, so a load balancer leads to all brokers. But a send stays where it
   * arrives, so ordered topics and those that this shard lacks need an address for each broker.
   */
  #reachOf(
    endpoint: string | undefined,
    topic: string,
    brokers: readonly BrokerQueues[],
    types: Route['messageTypes'],
  ): Pick<Route, 'brokerAtEndpoint' | 'isBalanced'> {
    const { config, isLeading } = this.#parts
    const names =
      endpoint !== undefined && isLeading() ? this.#own.ownEndpoints.brokersAt(endpoint) : []
    if (names.length < 2) return { brokerAtEndpoint: names[0], isBalanced: false }
    const hasTopic = brokers.some(({ name }) => name === config.brokerName)
    const isBalanced = hasTopic && !this.#isOrdered(topic, types)
    return { brokerAtEndpoint: undefined, isBalanced }
  }

  /** A topic of mixed types is ordered if a group reads it in order. */
  #isOrdered(topic: string, types: Route['messageTypes']): boolean {
    if (!types.includes('FIFO')) return false
    const { groups, groupTopics } = this.#parts
    const isOrderly = (group: string) => groups.get(group)?.consumeMessageOrderly === true
    return types.length === 1 || groupTopics.groupsOf(topic).some(isOrderly)
  }

  async #missing(topic: string, found: readonly FoundBroker[]): Promise<BrokerQueues[]> {
    const { config, isLeading } = this.#parts
    const missing = await this.#absent.missingFrom(topic, found)
    return missing.filter(({ name }) => !isLeading() || name !== config.brokerName)
  }

  /** Name servers know these even if this broker has never seen them in a route. */
  async #downShards(topic: string): Promise<BrokerQueues[]> {
    const [all, registered] = await Promise.all(
      [this.#allQueues, this.#queues].map((queues) => queues.route(topic, TIMEOUT_MS)),
    )
    if (all === undefined || registered === undefined) return []
    const nowMs = performance.now()
    return all.queueDatas.flatMap((data) => {
      const name = data.brokerName
      const isNamed = ({ brokerName }: { brokerName: string }) => brokerName === name
      const address = all.brokerDatas.find(isNamed)?.brokerAddrs.get(MASTER_ID)
      if (
        address === undefined ||
        registered.brokerDatas.find(isNamed)?.brokerAddrs.has(MASTER_ID)
      ) {
        this.#downSinceMs.delete(name)
        return []
      }
      const sinceMs = this.#downSinceMs.get(name) ?? nowMs
      this.#downSinceMs.set(name, sinceMs)
      if (nowMs - sinceMs >= this.#parts.config.grpcAbsentBrokerMs) return []
      // Its own port serves gRPC too.
      const { host, port } = parseAddress(address)
      return { ...NO_PORT, name, host, port, ...countsOf(data), isAbsent: true }
    })
  }

  /** As for remoting clients, a new topic has the route of the brokers that would create it. */
  async #creators(isHashed: boolean): Promise<BrokerQueues[] | undefined> {
    if (!this.#parts.config.autoCreateTopicEnable) return undefined
    const [found, down] = await Promise.all([
      this.#brokersOf(AUTO_CREATE_TOPIC),
      isHashed ? this.#downShards(AUTO_CREATE_TOPIC) : [],
    ])
    if (found === undefined) return undefined
    const live = found.map(({ queues }) => queues)
    return union(live, down).map((queues) => ({
      ...queues,
      readQueueCount: Math.min(queues.readQueueCount, NEW_TOPIC_QUEUES),
      writeQueueCount: Math.min(queues.writeQueueCount, NEW_TOPIC_QUEUES),
    }))
  }

  /** Undefined when no broker has the topic. A master knows its own queues before name servers. */
  async #brokersOf(topic: string): Promise<FoundBroker[] | undefined> {
    const { config, isLeading, topics } = this.#parts
    const { brokerDatas = [], queueDatas = [] } =
      (await this.#queues.route(topic, TIMEOUT_MS)) ?? {}
    const others = queueDatas.filter((one) => !isLeading() || one.brokerName !== config.brokerName)
    const own = isLeading() ? topics.find(topic)?.config : undefined
    if (own === undefined && others.length === 0) return undefined
    const found = await Promise.all(
      others.map((queues) => {
        const group = brokerDatas.find(({ brokerName }) => brokerName === queues.brokerName)
        return this.#otherBroker(queues, group?.brokerAddrs ?? new Map())
      }),
    )
    if (own === undefined) return found.flat()
    const counts = countsOf({ ...own, perm: own.perm & config.brokerPermission })
    const ports = { port: this.#own.port, brokerPort: config.listenPort }
    const self = { name: config.brokerName, host: config.brokerIP1, ...ports }
    const advertised = config.grpcAdvertisedAddresses
    const replicas = this.#own.replicas?.list() ?? []
    const queues = { ...self, ...counts, advertised, replicas, isAbsent: false }
    return [...found.flat(), { queues, address: undefined }]
  }

  /** A group stays in the route during an election. */
  async #otherBroker(
    data: QueueData,
    addresses: ReadonlyMap<number, string>,
  ): Promise<FoundBroker[]> {
    const [address] = addresses.has(MASTER_ID) ? [addresses.get(MASTER_ID)] : addresses.values()
    if (address === undefined) return []
    const told = await this.#portOf(address)
    if (told.port === 0 || (!addresses.has(MASTER_ID) && told.replicas.length === 0)) return []
    const place = { name: data.brokerName, host: parseAddress(address).host, ...told }
    return [{ queues: { ...place, ...countsOf(data), isAbsent: false }, address }]
  }

  #portOf(address: string): Promise<Port> {
    const known = this.#ports.get(address)
    const askedMs = performance.now()
    if (known !== undefined && askedMs - known.askedMs < PORT_VALID_MS) return known.port
    const port = this.#askForPort(address, known?.port)
    this.#ports.set(address, { askedMs, port })
    return port
  }

  /** A slow broker keeps its last port: leaving it out would move message groups to other ones. */
  async #askForPort(address: string, last: Promise<Port> | undefined): Promise<Port> {
    try {
      const request = createRequest(RequestCode.GET_GRPC_PORT)
      const { code, extFields, body } = await this.#parts.client.invoke(
        address,
        request,
        TIMEOUT_MS,
      )
      const isServed = code === ResponseCode.SUCCESS
      const told = isServed ? decodeHeader(GetGrpcPortResponseHeader, extFields) : undefined
      if (told !== undefined && told.port !== 0) {
        const replicas = body.length === 0 ? [] : decodeBody(GrpcReplicaList, body).replicas
        return { ...told, advertised: told.advertised.split(';'), replicas }
      }
      this.#log.warn(address, `${address} has no gRPC port: routes leave it out`)
      return NO_PORT
    } catch (error) {
      this.#log.warn(address, `no gRPC port of ${address}: ${describeError(error)}`)
      // The next route asks again.
      if (last === undefined) this.#ports.delete(address)
      return last ?? NO_PORT
    }
  }
}

function union(known: BrokerQueues[], more: readonly BrokerQueues[]): BrokerQueues[] {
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

/** The gRPC port of a broker. The service is loaded for the first client. */
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { reportOf } from '../../protocol/group-homes.ts'
import {
  DrainGrpcRelayRequestHeader,
  GetGrpcPortRequestHeader,
  GetGrpcPortResponseHeader,
} from '../../protocol/grpc-port.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  GetGroupHomesRequestHeader,
  GroupHomes,
  LayoutReport,
} from '../../protocol/topic-layout.ts'
import { ACCEPT_BACKLOG, acceptPriority } from '../../remoting/accept-priority.ts'
import { formatAddress } from '../../remoting/address.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { Capability } from '../base/capability.ts'
import type { Route } from '../base/routes.ts'
import type { Table } from '../base/table.ts'
import { isLiteTopic } from '../topics/topic-attributes.ts'
import type { Gateway } from './gateway.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { GrpcCluster } from './grpc-cluster.ts'
import { GrpcReplicas } from './grpc-replicas.ts'
import type { GrpcRoutes, Layout } from './grpc-routes.ts'
import { LayoutReviews } from './layout-reviews.ts'
import { kindOf } from './message-types.ts'
import { SourceAddressWarning } from './source-addresses.ts'
import { Tickets } from './tickets.ts'
import { TopicLayouts } from './topic-layouts.ts'

export class GrpcEndpoint implements Capability {
  /** 0 while it does not listen. */
  port = 0
  readonly routes: readonly Route[]
  /** Undefined unless a controller elects the master. */
  readonly replicas: GrpcReplicas | undefined
  readonly tickets: Tickets
  readonly cluster: GrpcCluster
  readonly layouts: TopicLayouts
  readonly tables: readonly Table[]
  readonly reviews: LayoutReviews
  readonly #warning: SourceAddressWarning
  readonly #parts: GatewayParts
  readonly #server = createServer(
    { pauseOnConnect: true, noDelay: true },
    acceptPriority.noteAccepted,
  )
  #loading: Promise<Gateway> | undefined
  #gateway: Gateway | undefined
  #topicRoutes: Promise<GrpcRoutes> | undefined
  /** From its start to its stop. Lite topics and sharding keys need them also without a port. */
  #hasLayouts = false

  constructor(parts: GatewayParts) {
    this.#parts = parts
    this.replicas = parts.member && new GrpcReplicas(parts, parts.member, this)
    this.tickets = new Tickets(parts, this)
    this.cluster = new GrpcCluster(parts, this.tickets)
    this.#warning = new SourceAddressWarning(parts, this.cluster)
    this.layouts = new TopicLayouts(parts)
    this.tables = [this.layouts]
    this.reviews = new LayoutReviews(parts, this.layouts, (topic) => this.#lookUp(topic))
    this.routes = [
      [RequestCode.GET_GRPC_PORT, (request) => this.#tell(request)],
      [RequestCode.GET_GROUP_HOMES, (request) => this.#tellHomes(request)],
      [RequestCode.DRAIN_GRPC_RELAY, (request) => this.#drainRelay(request)],
      ...this.tickets.routes,
      ...(this.replicas?.routes ?? []),
    ]
    this.#server.on('connection', (socket) => void this.accept(socket))
  }

  /** The limit of connections, if it has rejected one lately. */
  get reachedLimit(): number | undefined {
    return this.#gateway?.service.reachedLimit
  }

  /** Takes a free port if its own is taken: other brokers can still lead clients there. */
  async listen(): Promise<void> {
    const { config, logger } = this.#parts
    this.#hasLayouts = true
    if (!config.grpcServerEnable) return
    if (!canGenerateCode()) {
      const remedy = 'remove --disallow-code-generation-from-strings, or set grpcServerEnable=false'
      return logger.warn(`gRPC is off, because Node.js forbids its generated codecs: ${remedy}`)
    }
    const isListening = (await this.#listenOn(config.grpcServerPort)) || (await this.#listenOn(0))
    if (!isListening) return
    this.#server.on('error', (error) => logger.error(`cannot accept gRPC: ${error.message}`))
    this.port = (this.#server.address() as AddressInfo).port
    logger.info(`gRPC clients connect to ${formatAddress(config.listenHost, this.port)}`)
  }

  /** @param firstBytes of a client that has come to the broker's own port */
  async accept(socket: Socket, firstBytes?: Buffer): Promise<void> {
    // A socket that fails is closed, too.
    socket.on('error', () => undefined)
    try {
      this.#loading ??= this.#load()
      const gateway = await this.#loading
      if (this.port === 0 || socket.destroyed) socket.destroy()
      else gateway.service.accept(socket, firstBytes)
    } catch (error) {
      socket.destroy()
      this.#parts.logger.error(`a gRPC connection is rejected: ${describeError(error)}`)
    }
  }

  onTablesCopied(): void {
    this.replicas?.introduce()
  }

  onTopicChange(topic: string): void {
    this.layouts.onTopicChange(topic)
    this.reviews.onTopicChange(topic)
  }

  everySecond(nowMs: number): void {
    if (this.#hasLayouts) {
      this.reviews.everySecond(nowMs)
      this.layouts.everySecond()
    }
    if (this.port !== 0) this.#warning.everySecond(nowMs)
    this.tickets.everySecond(nowMs)
    this.replicas?.everySecond(nowMs)
    this.#gateway?.relay?.everySecond()
  }

  onSettingsChange(fields: ReadonlySet<string>): void {
    // A busy link would stay without a ticket.
    if (fields.has('innerClientCredentials')) this.#gateway?.service.links.renew()
    this.#gateway?.configure()
  }

  onAccessChange(userName: string | undefined): void {
    if (this.#parts.guard.isOn) this.#gateway?.onAccessChange(userName)
    if (this.port !== 0) void this.#warning.check(userName)
  }

  async close(): Promise<void> {
    this.port = 0
    this.#hasLayouts = false
    this.#server.close()
    // The connections that waited for it have logged a failure.
    await this.#loading?.catch(() => undefined)
    await this.#gateway?.relay?.drain()
    await this.#gateway?.service.close()
    await this.layouts.close()
  }

  async #listenOn(port: number): Promise<boolean> {
    const { config, logger } = this.#parts
    try {
      this.#server.listen({ host: config.listenHost, port, backlog: ACCEPT_BACKLOG })
      await once(this.#server, 'listening')
      return true
    } catch (error) {
      const address = formatAddress(config.listenHost, port)
      logger.warn(`gRPC cannot listen on ${address} (grpcServerPort): ${describeError(error)}`)
      return false
    }
  }

  async #load(): Promise<Gateway> {
    const { Gateway: LoadedGateway } = await import('./gateway.ts')
    this.#gateway = new LoadedGateway(this.#parts, this, await this.#loadRoutes())
    return this.#gateway
  }

  /** Layouts need them too, and a first ordered send should not wait for the whole service. */
  #loadRoutes(): Promise<GrpcRoutes> {
    this.#topicRoutes ??= import('./grpc-routes.ts').then(
      (loaded) => new loaded.GrpcRoutes(this.#parts, this),
    )
    return this.#topicRoutes
  }

  /** Undefined while the broker starts or stops. */
  async #lookUp(topic: string): Promise<Layout | undefined> {
    if (!this.#hasLayouts) return undefined
    const routes = await this.#loadRoutes()
    return this.#hasLayouts ? routes.layoutOf(topic, true) : undefined
  }

  async #tellHomes(request: RemotingCommand): Promise<RemotingCommand> {
    const { routed, topic } = decodeHeader(GetGroupHomesRequestHeader, request.extFields)
    const isForKeys = routed !== undefined && this.#hasLayouts
    if (isForKeys) this.reviews.onKeyed(topic)
    const saved = isForKeys ? await this.layouts.savedBeside(topic, routed.split(';')) : undefined
    const layout = saved === undefined ? await this.#lookUp(topic) : undefined
    const brokers = saved ?? (layout && (layout.isNew ? [] : [...layout.allBrokers]))
    if (brokers === undefined) {
      const remark = 'the broker keeps no layouts at present'
      return createResponse(request, ResponseCode.SERVICE_NOT_AVAILABLE, { remark })
    }
    const own = this.#parts.topics.find(topic)
    const isParent = this.#parts.config.enableLmq && own !== undefined && isLiteTopic(own.config)
    const body = encodeBody(GroupHomes, { brokers, lacksLiteTopics: isParent ? undefined : true })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }

  #drainRelay(request: RemotingCommand): RemotingCommand {
    const { relayId } = decodeHeader(DrainGrpcRelayRequestHeader, request.extFields)
    this.#gateway?.service.drainRelay(relayId)
    return createResponse(request, ResponseCode.SUCCESS)
  }

  #tell(request: RemotingCommand): RemotingCommand {
    const { config, topics } = this.#parts
    const { topic = '', isEcho, listed } = decodeHeader(GetGrpcPortRequestHeader, request.extFields)
    if (!isEcho) this.reviews.onAsked(topic)
    const advertised = config.grpcAdvertisedAddresses.join(';')
    const kind = kindOf(topics.find(topic))
    const header = { port: this.port, brokerPort: config.listenPort, advertised, ...kind }
    const told =
      listed === undefined ? undefined : reportOf(this.layouts.of(topic), listed.split(';'))
    const extFields = encodeHeaderFields(GetGrpcPortResponseHeader, {
      ...header,
      isSlave: !this.#parts.isLeading(),
      isOff: !config.grpcServerEnable,
      report: told && encodeBody(LayoutReport, told).toString(),
    })
    const body = this.replicas?.encode()
    return createResponse(request, ResponseCode.SUCCESS, { extFields, body })
  }
}

/** protobufjs builds its codecs with `Function`. */
function canGenerateCode(): boolean {
  try {
    Reflect.construct(Function, [])
    return true
  } catch (error) {
    if (error instanceof EvalError) return false
    throw error
  }
}

import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { setImmediate } from '../../../engine/base/real-timers.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import {
  type ConsumerData,
  HeartbeatData,
  UnregisterClientRequestHeader,
} from '../../protocol/heartbeat.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { signerOf } from '../../protocol/request-signature.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { Connection } from '../../remoting/connection.ts'
import { RemotingClient } from '../../remoting/remoting-client.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import { ClientError, type ClientErrorCode } from '../message/client-error.ts'
import { addNamespaceV2 } from '../message/namespace.ts'
import { BrokerCalls } from './broker-calls.ts'
import { clientIdOf } from './client-id.ts'
import { ClientLog } from './client-log.ts'
import type { ClientConfig } from './client-options.ts'
import { connectionTls } from './client-tls.ts'
import { ClientEvents } from './hook-calls.ts'
import { inParallel } from './in-parallel.ts'
import { MasterSearch } from './master-search.ts'
import { NameServerClient } from './name-server-client.ts'
import { PeriodicTask } from './periodic-task.ts'
import { toClientError } from './remote-failure.ts'
import { type BrokerAddress, type NewMaster, RouteCache } from './route-cache.ts'
import { assertNotStatic } from './topic-queues.ts'

/** The groups of a producer or consumer, and its part in what a {@link ClientInstance} does. */
export interface ClientRole {
  readonly producerGroups: readonly string[]
  /** Whether sockets do not keep the process alive. @default false */
  readonly isBackground?: boolean
  /** Whether all masters get heartbeats from the start, because they may ask about work of an
   *  earlier process. @default false, those of the topics in use */
  readonly joinsAllBrokers?: boolean
  /** Whether closing abandons pending requests, such as long polls. @default false */
  readonly abandonsRequests?: boolean
  /** Whether it uses routes only to find brokers. @default false */
  readonly acceptsStaticTopics?: boolean
  /** Consumer groups with their current subscriptions. @default none */
  consumers?(): readonly ConsumerData[]
  /** Called when the route of `topic` has changed. */
  onRouteChange?(topic: string): void
  /** Called when the connection to the master of a broker has ended. */
  onMasterLost?(brokerName: string): void
  /** Called when a broker has a master again, or another one. */
  onNewMaster?(brokerName: string): void
  /** Awaited by a close after it has left its groups, before the connections end. */
  onLeft?(): Promise<void>
  /** The handler for requests of brokers with this code. Others get REQUEST_CODE_NOT_SUPPORTED. */
  handlerOf?(code: number): RequestHandler | undefined
}

/** Failures that concern one topic, not the name servers. */
const TOPIC_FAILURES: ReadonlySet<ClientErrorCode> = new Set([
  'CLIENT_REQUEST_REFUSED',
  'CLIENT_RESPONSE_INVALID',
  'CLIENT_TOPIC_UNSUPPORTED',
])
/** Shortest time between two refreshes of the routes. */
const ROUTE_SPACING_MS = 1_000
/** Interval at which a client looks for the first broker. */
const JOIN_MS = 1_000

/**
 * Connections, routes and heartbeats of one producer or consumer. RocketMQ: `MQClientInstance`,
 * which several clients share.
 */
export class ClientInstance extends Lifecycle {
  readonly config: ClientConfig
  readonly log: ClientLog
  readonly clientId: string
  readonly routes: RouteCache
  readonly brokers: BrokerCalls
  readonly masterSearch: MasterSearch
  readonly events: ClientEvents
  readonly #role: ClientRole
  readonly #remoting: RemotingClient
  readonly #nameServer: NameServerClient
  /** Addresses of masters that became slaves, and may still have to answer sends. */
  readonly #formerMasters = new Set<string>()
  readonly #routeTask: PeriodicTask
  readonly #heartbeatTask: PeriodicTask

  constructor(config: ClientConfig, role: ClientRole) {
    super()
    const { heartbeatIntervalMs, logger, nameServers, namespaceV2 } = config
    const { requestTimeoutMs, routeIntervalMs } = config
    this.config = config
    this.log = new ClientLog(logger)
    this.clientId = clientIdOf(config.clientIp, config.instanceName)
    this.#role = role
    this.events = new ClientEvents(logger)
    this.#remoting = this.#openRemoting()
    this.#nameServer = new NameServerClient({
      remoting: this.#remoting,
      addresses: nameServers,
      timeoutMs: requestTimeoutMs,
      namespaceV2,
      log: this.log,
    })
    this.routes = new RouteCache({
      fetch: async (topic) => {
        const route = await this.#nameServer.route(topic, role.consumers !== undefined)
        if (role.acceptsStaticTopics !== true) assertNotStatic(topic, route)
        return route
      },
      onChange: (topic) => {
        role.onRouteChange?.(topic)
        this.masterSearch.wake()
      },
      onMaster: (master) => this.#masterNamed(master),
    })
    this.masterSearch = new MasterSearch(this.routes, this.log)
    this.brokers = new BrokerCalls({
      remoting: this.#remoting,
      timeoutMs: requestTimeoutMs,
      namespaceV2,
      heartbeatRequest: () => this.#heartbeatRequest(),
      onConnected: (address) => this.masterSearch.answered(address),
      onUnreachable: (address) => {
        this.masterSearch.lost(address)
        this.refreshRoutesSoon()
      },
      onSilent: (address) => this.#doubtSilent(address),
      log: this.log,
    })
    this.#routeTask = new PeriodicTask({
      name: 'refresh of routes',
      intervalMs: routeIntervalMs,
      spacingMs: ROUTE_SPACING_MS,
      log: this.log,
      run: () => this.#refreshRoutes(),
    })
    const heartbeat = {
      name: 'heartbeat',
      intervalMs: heartbeatIntervalMs,
      log: this.log,
      run: () => (role.joinsAllBrokers === true ? this.#joinAll() : this.heartbeat()),
    }
    this.#heartbeatTask = new PeriodicTask(
      heartbeat,
      role.joinsAllBrokers === true ? 0 : heartbeatIntervalMs,
    )
    this.markOpen()
  }

  /** Refreshes the routes ahead of time, because one of them may be out of date. */
  refreshRoutesSoon(): void {
    if (this.status === 'open') this.#routeTask.trigger()
  }

  /** Sends the client's groups and subscriptions to every broker. Never rejects. */
  async heartbeat(): Promise<void> {
    const isConsumer = this.#consumers().length > 0
    const addresses = this.routes.addresses
      .filter(({ brokerId }) => isConsumer || brokerId === MASTER_ID)
      .map(({ address }) => address)
    await this.brokers.invokeAll(addresses, () => this.#heartbeatRequest())
  }

  /** All masters by name. @throws {ClientError} as any request */
  masters(): Promise<readonly BrokerAddress[]> {
    return this.#nameServer.masters()
  }

  /** The addresses of all name servers. @throws {ClientError} */
  allNameServers(): Promise<readonly string[]> {
    return this.#nameServer.all()
  }

  /** Asks a name server, the next one when it does not answer. @throws {ClientError} */
  askNameServer(
    code: number,
    extFields: Map<string, string>,
  ): Promise<{ readonly address: string; readonly response: RemotingCommand }> {
    return this.#nameServer.ask(code, extFields)
  }

  /**
   * Asks any server, without a heartbeat before.
   * @param peer its name in error messages
   * @throws {ClientError} `CLIENT_BROKER_UNREACHABLE`, `CLIENT_TIMEOUT`, `CLIENT_CLOSED`
   */
  async askServer(
    peer: string,
    address: string,
    request: RemotingCommand,
    timeoutMs: number,
  ): Promise<RemotingCommand> {
    addNamespaceV2(request, this.config.namespaceV2)
    try {
      return await this.#remoting.invoke(address, request, timeoutMs)
    } catch (error) {
      throw toClientError(error, peer)
    }
  }

  /**
   * Makes the error for a topic without a route. Servers that have just started have no broker
   * registered yet: a `cause` says so, and callers try again.
   */
  async topicNotFound(message: string): Promise<ClientError> {
    if (await this.#nameServer.hasBrokers())
      return new ClientError('CLIENT_TOPIC_NOT_FOUND', message)
    const cause = new ClientError('CLIENT_BROKER_NOT_FOUND', 'no broker is registered')
    return new ClientError('CLIENT_TOPIC_NOT_FOUND', message, { cause })
  }

  protected override async drain(): Promise<void> {
    await this.#stopTasks()
    await this.#unregister()
    await this.#role.onLeft?.()
    if (this.#role.producerGroups.length > 0) this.#dropAskedBrokers()
    if (this.#role.abandonsRequests === true) {
      await this.#remoting.destroy(new ClientError('CLIENT_CLOSED', 'the client is closed'))
    } else await this.#remoting.close()
  }

  protected override async abort(reason: Error): Promise<void> {
    await this.#remoting.destroy(reason)
    await this.#stopTasks()
  }

  /** A producer has sent nothing to brokers without its heartbeat, so it waits for none of them. */
  #dropAskedBrokers(): void {
    const reason = new ClientError('CLIENT_CLOSED', 'the client is closed')
    for (const { address } of this.routes.addresses) {
      if (this.brokers.isConnected(address)) continue
      void this.#remoting.connectionNow(address)?.destroy(reason)
    }
  }

  #openRemoting(): RemotingClient {
    const { credentials, logger, onConnected, onDisconnected, requestTimeoutMs, tls } = this.config
    return new RemotingClient(
      {
        logger,
        connectTimeoutMs: requestTimeoutMs,
        isBackground: this.#role.isBackground,
        sign: signerOf(credentials),
        tls: connectionTls(tls),
      },
      {
        route: (code) => this.#role.handlerOf?.(code),
        onConnect: ({ remoteAddress }) =>
          this.events.emit('onConnected', onConnected, remoteAddress),
        onClose: (connection, reason) => {
          this.#connectionLost(connection, reason)
          const error = this.status === 'open' ? reason : undefined
          this.events.emit('onDisconnected', onDisconnected, connection.remoteAddress, error)
        },
      },
    )
  }

  #consumers(): readonly ConsumerData[] {
    return this.#role.consumers?.() ?? []
  }

  async #stopTasks(): Promise<void> {
    this.masterSearch.stop()
    await Promise.all([this.#routeTask.stop(), this.#heartbeatTask.stop()])
  }

  /** Refreshes all routes. A failure that concerns one topic does not keep the others from being
   *  refreshed. */
  async #refreshRoutes(): Promise<void> {
    await inParallel(this.routes.topics, async (topic) => {
      try {
        await this.routes.refresh(topic)
      } catch (error) {
        const isOfTopic = error instanceof ClientError && TOPIC_FAILURES.has(error.code)
        if (!isOfTopic) throw error
        this.log.failed('route', `route of ${topic} not refreshed`, error)
      }
    })
    // Consumers forget a topic when they unsubscribe from it.
    if (this.#consumers().length === 0) this.routes.forgetGone()
  }

  /** Sends a heartbeat to every master. Returns the milliseconds until the next time. */
  async #joinAll(): Promise<number> {
    const { heartbeatIntervalMs } = this.config
    const masters = await this.masters()
    const addresses = masters.map(({ address }) => address)
    await this.brokers.invokeAll(addresses, () => this.#heartbeatRequest())
    // Servers that have just started know no broker yet.
    return masters.length > 0 ? heartbeatIntervalMs : Math.min(JOIN_MS, heartbeatIntervalMs)
  }

  #connectionLost(connection: Connection, reason: Error | undefined): void {
    if (this.status !== 'open') return
    const address = this.brokers.addressOf(connection)
    if (address !== undefined) {
      if (reason !== undefined) this.log.away(`broker ${address}`, reason)
      const brokerName = this.masterSearch.lost(address)
      if (brokerName !== undefined) this.#role.onMasterLost?.(brokerName)
    }
    if (reason !== undefined) this.refreshRoutesSoon()
  }

  /** A master that hangs keeps its connection until another one is named. */
  #doubtSilent(address: string): void {
    const brokerName = this.routes.brokerWithMasterAt(address)
    if (brokerName !== undefined) this.masterSearch.seek(brokerName)
    else if (this.#formerMasters.delete(address)) {
      this.brokers.abandon(address, `${address} is no longer the master, and does not respond`)
    }
  }

  /** Lets everything that waits for a master go on with the new one. */
  #masterNamed({ address, brokerName, previous }: NewMaster): void {
    const wasSought = this.masterSearch.end(brokerName)
    if (previous === undefined || this.status !== 'open') return
    this.#formerMasters.delete(address)
    if (previous !== address) this.#leave(previous, `${brokerName} has a new master at ${address}`)
    this.#role.onNewMaster?.(brokerName)
    // Calls that this has ended begin their pauses in a moment.
    setImmediate(() => this.masterSearch.wake())
    this.#heartbeatTask.trigger()
    // The search asked for one topic only.
    if (wasSought) this.refreshRoutesSoon()
  }

  /** Ends the connection to a former master, but lets one that is a slave now answer its sends. */
  #leave(formerMaster: string, why: string): void {
    this.config.logger.info(why)
    const isSlave = this.routes.addresses.some(({ address }) => address === formerMaster)
    if (isSlave && this.#role.consumers === undefined) this.#formerMasters.add(formerMaster)
    else this.brokers.abandon(formerMaster, why)
  }

  #heartbeatRequest(): RemotingCommand {
    const consumerDataSet = [...this.#consumers()]
    const producerDataSet = this.#role.producerGroups.map((groupName) => ({ groupName }))
    const body = encodeBody(HeartbeatData, {
      clientID: this.clientId,
      consumerDataSet,
      producerDataSet,
      heartbeatFingerprint: 0,
      withoutSub: false,
    })
    return createRequest(RequestCode.HEART_BEAT, { body })
  }

  /** Lets the other members of a group rebalance at once, and not only when the connection ends. */
  async #unregister(): Promise<void> {
    const clientID = this.clientId
    const groups = [
      ...this.#role.producerGroups.map((producerGroup) => ({ clientID, producerGroup })),
      ...this.#consumers().map(({ groupName }) => ({ clientID, consumerGroup: groupName })),
    ]
    const addresses = this.brokers.connectedAddresses
    for (const group of groups) {
      const extFields = encodeHeaderFields(UnregisterClientRequestHeader, group)
      await this.brokers.invokeAll(addresses, () =>
        createRequest(RequestCode.UNREGISTER_CLIENT, { extFields }),
      )
    }
  }
}

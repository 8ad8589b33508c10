/**
 * Opens the store, the tables, the capabilities, the servers and the registration, in this order,
 * and closes them in the opposite one.
 */
import { describeError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { sendRanges } from '../../engine/file/send-ranges.ts'
import { hostOf } from '../../engine/format/host.ts'
import type { ThreadedStore, ThreadedStoreOptions } from '../../workers/store/threaded-store.ts'
import type { GroupView } from '../controller/replica-rules.ts'
import { startExporter } from '../metrics/metrics-exporter.ts'
import { CLUSTER_REQUESTS } from '../protocol/cluster-requests.ts'
import { type HealthCheck, STARTING, STOPPING } from '../protocol/health.ts'
import { formatAddress } from '../remoting/address.ts'
import type { Http2Handler } from '../remoting/remoting-options.ts'
import { type PausedCounts, RemotingServer } from '../remoting/remoting-server.ts'
import { HotOutcome, type RequestRoutes } from '../remoting/request-routes.ts'
import type { ServerList } from '../remoting/server-list.ts'
import { loadTls } from '../remoting/tls/load-tls.ts'
import type { OpenTls } from '../remoting/tls/server-tls.ts'
import { BATCH_BYTES, Transport } from '../remoting/transport.ts'
import { WebError } from '../web/errors.ts'
import type { ThreadServerOptions } from '../web/thread-messages.ts'
import { BrokerClient, brokerSigner } from './access/broker-client.ts'
import { GuardRecord } from './access/guard-record.ts'
import { permissionRoute } from './access/permission-route.ts'
import { takeOverFromSlaves } from './acting/returning-master.ts'
import type { ShardPlace } from './admin/broker-health.ts'
import { type Periodic, startPeriodic } from './base/periodic.ts'
import { RequestGate } from './base/request-gate.ts'
import { BrokerParts } from './broker-parts.ts'
import type { MemberLog } from './failover/group-member.ts'
import { mayHaveLostPower, noteStart } from './failover/lost-tail.ts'
import { BrokerWeb } from './metrics/broker-web.ts'
import { loadExporter } from './metrics/metrics.ts'
import { NetworkThreads } from './network/network-threads.ts'
import { acknowledgementText } from './options/acknowledgement-text.ts'
import type { BrokerConfigFile } from './options/broker-config.ts'
import type { BrokerConfig, BrokerOptions } from './options/broker-options.ts'
import { BrokerSettings, savedBrokerSettings } from './options/broker-settings.ts'
import { frameLimitOf, frameLimitWarning } from './options/frame-limit.ts'
import { storeAddress } from './options/local-address.ts'
import { nameServersOf } from './registration/name-servers.ts'
import { Registration } from './registration/registration.ts'
import { registrationCheck } from './registration/registration-check.ts'
import type { Instance, InstanceLinks } from './role/role-machine.ts'
import type { ShardLink } from './sharing/shard-link.ts'
import { openBrokerStore } from './tier/open-store.ts'
import { adoptLibraryTopics } from './topics/library-store.ts'
import { warnOfMissingTable } from './topics/unknown-topics.ts'

const SWEEP_MS = 1000

/**
 * Distance to a second port below the first, to which old clients send (Java: `vipChannelEnabled`,
 * MixAll.brokerVIPChannel).
 */
const SECOND_PORT_DISTANCE = 2

export interface InstanceExtras
  extends InstanceLinks,
    Pick<ThreadedStoreOptions, 'logger' | 'onScanProgress' | 'clock'> {
  /** The file of the settings, into which changes by request are written. */
  readonly configFile?: BrokerConfigFile | undefined
  /** The broker's command, if it is one of several shards. */
  readonly shardLink?: ShardLink | undefined
  readonly shardPlaces?: readonly ShardPlace[] | undefined
  /** Called before a demoted broker opens its store again, which may block the event loop. */
  readonly onClosed?: (() => void) | undefined
}

/** A broker from the opening of its store until its closing. `Broker` may open several in turn. */
export class BrokerInstance extends Lifecycle implements Instance {
  /** The present settings. Some may change while the broker runs. */
  readonly config: BrokerConfig
  readonly store: ThreadedStore
  readonly #settings: BrokerSettings
  readonly #logger: Logger
  readonly #extras: InstanceExtras
  readonly #tls: OpenTls
  readonly #client: BrokerClient
  readonly #nameServers: ServerList
  readonly #web: BrokerWeb
  readonly #transport: Transport
  readonly #threads: NetworkThreads
  readonly #gate: RequestGate | undefined
  readonly #periodics: Periodic[] = []
  #server: RemotingServer | undefined
  readonly #servers: RemotingServer[] = []
  /** Size of the largest request. It only grows. */
  #frameLimit = 0
  #parts: BrokerParts | undefined
  #registration: Registration | undefined

  /**
   * Opens the store and listens. Resolves after the first attempt to register with the name
   * servers.
   * @throws {StoreError} as {@link ThreadedStore.open}
   * @throws {RemotingError} `REMOTING_LISTEN_FAILED`, `REMOTING_TLS_INVALID`
   */
  static async start(config: BrokerConfig, extras: InstanceExtras): Promise<BrokerInstance> {
    const logger = extras.logger ?? silentLogger
    logger.configure?.(config)
    await assertListenable(config)
    const tls = await loadTls(config.tls, logger)
    const { onScanProgress, clock, member } = extras
    const isBuildingLimited = member !== undefined
    let broker: BrokerInstance | undefined
    const isReady = (): boolean => broker !== undefined && broker.#parts?.isComplete === true
    const options = { logger, onScanProgress, isBuildingLimited, clock }
    const hasLostPower = mayHaveLostPower(config)
    const saved = savedBrokerSettings([config.storeDirectory], logger)
    const settings = new BrokerSettings(config, extras.configFile, saved)
    settings.onChange(() => logger.configure?.(settings.live))
    const guards = new GuardRecord(settings.live, logger)
    const opened = openBrokerStore(settings, options, isReady, guards)
    const store = await opened.catch(async (error: unknown) => {
      await tls.close()
      throw error
    })
    broker = new BrokerInstance(settings, { store, tls }, extras)
    broker.attach(guards)
    settings.onChange(() => void guards.save())
    try {
      await guards.save()
      noteStart({ store, logger, member }, config, hasLostPower)
      await broker.#open()
    } catch (error) {
      await broker.close()
      throw error
    }
    return broker
  }

  private constructor(
    settings: BrokerSettings,
    { store, tls }: { readonly store: ThreadedStore; readonly tls: OpenTls },
    extras: InstanceExtras,
  ) {
    super()
    const { logger = silentLogger } = extras
    const users = { config: settings.live, access: () => this.#parts?.access }
    this.#extras = extras
    this.#gate = extras.shardLink && new RequestGate()
    void this.closed.then(extras.onClosed)
    this.#settings = settings
    this.config = settings.live
    this.store = this.attach(store)
    // No change is saved after the store has released its lock.
    this.attach({ close: () => settings.settled() })
    this.#tls = this.attach(tls)
    this.#logger = logger
    const routes: RequestRoutes = {
      route: (code) => permissionRoute(code, this.#parts?.guard) ?? this.#registration?.route(code),
    }
    this.#client = this.attach(new BrokerClient({ ...users, logger, tls: tls.client }, routes))
    if (extras.member !== undefined) extras.member.sign = brokerSigner(users)
    this.#nameServers = nameServersOf(this.config, logger)
    this.#web = this.attach(new BrokerWeb(logger))
    this.#transport = new Transport(store.log.memory?.allot(BATCH_BYTES))
    const withoutCertificate = this.config.grpcServerEnable ? 'possible' : 'none'
    const network = {
      transport: this.#transport,
      logger,
      isShard: extras.shardLink !== undefined,
      tls: tls.server === undefined ? withoutCertificate : 'configured',
      onMeasured: (areLoaded: boolean) => store.preparePages(areLoaded),
    } as const
    this.#threads = this.attach(NetworkThreads.of(this.config.networkThreads, network))
    // Requests may change settings as soon as the broker listens, which is before it is open.
    settings.onChange(() => this.#registration?.changed())
    settings.onStoreChange((changes) => {
      const { flush } = store.config
      store.configure(changes)
      if (store.config.flush !== flush) logger.info(acknowledgementText(this.config, store.config))
      this.#raiseFrameLimit()
    })
    this.#raiseFrameLimit()
  }

  /** The port for clients. */
  get port(): number {
    return this.#server?.port ?? 0
  }

  /** The port for gRPC clients; 0 without one. */
  get grpcPort(): number {
    return this.#parts?.grpc.port ?? 0
  }

  /** `host:port` that it listens on. */
  get listenAddress(): string {
    return this.#server?.address ?? ''
  }

  /** `host:port` under which it is registered with the name servers. */
  get address(): string {
    return formatAddress(this.config.brokerIP1, this.port)
  }

  /**
   * Serves HTTP from a thread until the broker closes, with the metrics among its routes.
   * @returns the port
   * @throws {WebError} `WEB_LISTEN_FAILED`, `WEB_THREAD_FAILED`
   */
  async serveWeb(options: ThreadServerOptions): Promise<number> {
    if (this.#parts === undefined) throw new WebError('WEB_CLOSED', 'the broker is not open')
    return this.#web.serve(options, await this.#parts.metrics.routeSet())
  }

  /**
   * Changes settings until the broker closes: all of them, or none if one of them is invalid.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, also for one that only a start reads
   */
  configure(options: BrokerOptions): Promise<void> {
    return this.#settings.configure(options)
  }

  healthChecks(): readonly HealthCheck[] {
    return this.#parts?.health.checks ?? [STARTING]
  }

  /** Whether this broker is a master. */
  get isLeading(): boolean {
    return this.#parts?.master !== undefined
  }

  /** Ids of the connected slaves that tell theirs. */
  get slaveIds(): readonly number[] {
    return this.#parts?.master?.slaveIds ?? []
  }

  get successors(): readonly number[] {
    return this.#parts?.master?.successors ?? []
  }

  /** Makes this slave the master. Clients stay connected. */
  async lead(): Promise<void> {
    const parts = this.#parts
    if (parts?.slave === undefined || this.status !== 'open') return
    this.#settings.lead()
    await parts.lead()
    await this.#listenForSlaves(parts)
    this.#registration?.changed()
    void this.#registration?.settled().then(() => parts.announceMaster())
  }

  /** A controller has told of another master, epoch or set. */
  groupChanged(before: GroupView, after: GroupView): void {
    this.#parts?.groupChanged(before, after)
    if (before.epoch !== after.epoch) this.#registration?.changed()
  }

  /** What controllers are told about the log. */
  get memberLog(): MemberLog {
    const { store } = this
    const { member } = this.#extras
    const parts = () => this.#parts
    return {
      get endOffset() {
        return store.log.writtenOffset
      },
      get confirmedOffset() {
        return parts()?.master?.slaves.confirmedOffset ?? member?.confirmed.offset ?? 0
      },
      get isMasterHeard() {
        return parts()?.slave?.slave.isMasterHeard === true
      },
      get isFlushSync() {
        return store.config.flush === 'sync'
      },
      get canWrite() {
        return store.obstacle === undefined
      },
      get backlogBytes() {
        return parts()?.backlogBytes ?? 0
      },
      sendProgress: () => parts()?.master?.slaves.sendProgress(),
    }
  }

  /**
   * Ends the web servers first, since a console is a client of this broker. The children are closed
   * after this: registration, servers, capabilities, client, store.
   */
  protected override async drain(): Promise<void> {
    await this.#web.close()
    await Promise.all(this.#periodics.map((periodic) => periodic.stop()))
  }

  async #open(): Promise<void> {
    const { config } = this
    const fixedPort = config.listenPort
    if (config.metricsExporterType === 'PROM') await loadExporter()
    const storeIp = await storeAddress(config, this.#logger)
    if (config.brokerRole !== 'SLAVE') {
      await takeOverFromSlaves({
        config,
        client: this.#client,
        nameServers: this.#nameServers,
        store: this.store,
        logger: this.#logger,
      })
    }
    await this.#threads.whenStarted()
    const server = await this.#listen(fixedPort)
    this.#server = server
    this.#settings.listensOn(server.port)
    // The server handles no request before the next event-loop tick, and by then the capabilities
    // exist.
    const parts = await this.#openParts(storeIp).catch(async (error: unknown) => {
      await server.close()
      throw error
    })
    this.attach(parts)
    this.attach({ close: () => this.#closePorts(parts) })
    const isOfLibrary =
      this.isLeading && (await adoptLibraryTopics(this.store, parts.topics, this.#logger))
    if (!isOfLibrary) warnOfMissingTable(this.store, parts.topics, this.#logger)
    // Offsets went back to the end of their queue after a crash. A second crash must not find them
    // beyond it again, and take them to a later end.
    await parts.save()
    await parts.joinShards()
    this.#gate?.open()
    if (fixedPort > SECOND_PORT_DISTANCE) await this.#listenBelow(fixedPort)
    if (fixedPort > 0) await this.#listenForSlaves(parts)
    await parts.grpc.listen()
    const shards = this.#extras.shardPlaces?.slice()
    const registration = await Registration.start({
      config,
      client: this.#client,
      nameServers: this.#nameServers,
      brokerAddress: () => this.address,
      topics: parts.topics,
      shardSet: shards && (() => ({ shards, disputedTopics: parts.disputedTopics })),
      logger: this.#logger,
      onMaster: (addresses) => parts.noteMaster(addresses),
      onForgotten: () => parts.grpc.layouts.onForgotten(),
    })
    this.#registration = this.attach(registration)
    this.#startPeriodics(parts)
    this.markOpen()
    const isExporting = config.metricsExporterType === 'PROM'
    if (isExporting && !this.#extras.shardLink?.hasMetricsPort) startExporter(this, this.#logger)
  }

  /** Async, so that an unreadable table rejects instead of throwing. */
  async #openParts(storeIp: string): Promise<BrokerParts> {
    this.#parts = new BrokerParts({
      settings: this.#settings,
      store: this.store,
      client: this.#client,
      nameServers: this.#nameServers,
      tls: this.#tls,
      logger: this.#logger,
      storeHost: hostOf(storeIp, this.port),
      address: this.address,
      pausedCounts: () => this.#pausedCounts(),
      threads: this.#threads,
      transport: this.#transport,
      ports: this.#servers,
      gate: this.#gate,
      registered: async () => this.#registration?.settled(),
      registrationCheck: () => this.#registrationCheck(),
      shardPlaces: this.#extras.shardPlaces,
      onDiverged: this.#extras.onDiverged,
      member: this.#extras.member,
      shardLink: this.#extras.shardLink,
    })
    return this.#parts
  }

  /** Together: each may wait seconds for its clients, and the store closes only after them. */
  async #closePorts({ grpc }: BrokerParts): Promise<void> {
    await Promise.all([grpc, ...this.#servers].map((port) => port.close()))
  }

  /** The broker listens before it registers, and after it has unregistered. */
  #registrationCheck(): HealthCheck {
    if (this.#registration === undefined) return STARTING
    return this.status === 'open' ? registrationCheck(this.#registration.failures) : STOPPING
  }

  #pausedCounts(): PausedCounts {
    const sum = { answers: 0, sends: 0, requests: 0 }
    for (const { pausedCounts } of this.#servers) {
      sum.answers += pausedCounts.answers
      sum.sends += pausedCounts.sends
      sum.requests += pausedCounts.requests
    }
    return sum
  }

  #raiseFrameLimit(): void {
    const limit = frameLimitOf(this.config.frameBytesMax, this.store.log.messageBytesMax)
    if (limit <= this.#frameLimit) return
    this.#frameLimit = limit
    for (const server of this.#servers) server.acceptFrames(limit)
    const warning = frameLimitWarning(limit)
    if (warning !== undefined) this.#logger.warn(warning)
  }

  async #listen(port: number): Promise<RemotingServer> {
    const { grpcServerEnable, listenHost, idleMs } = this.config
    const onHttp2: Http2Handler = (socket, firstBytes) => {
      if (this.#parts === undefined || this.#gate?.isOpen === false) socket.destroy()
      else void this.#parts.grpc.accept(socket, firstBytes)
    }
    const options = {
      host: listenHost,
      port,
      idleMs,
      frameBytesMax: this.#frameLimit,
      transport: this.#transport,
      sendRanges,
      tls: this.#tls.server,
      threads: this.#threads,
      proxyHosts: () => this.config.proxyProtocolHosts,
      onHttp2: grpcServerEnable ? onHttp2 : undefined,
      logger: this.#logger,
    }
    const server = await RemotingServer.listen(options, this.#routes())
    this.#servers.push(server)
    return server
  }

  /**
   * Listens on the second port, which few clients need. The broker starts without it if the port is
   * taken.
   */
  async #listenBelow(port: number): Promise<void> {
    try {
      await this.#listen(port - SECOND_PORT_DISTANCE)
    } catch (error) {
      const consequence = 'clients with vipChannelEnabled do not reach this broker'
      this.#logger.warn(`${describeError(error)}: ${consequence}`)
    }
  }

  /**
   * If the port is taken, the broker starts without slaves, unless each message has to wait for
   * them.
   */
  async #listenForSlaves({ master }: BrokerParts): Promise<void> {
    if (!this.config.haListenEnable) return
    const slaves = master?.slaves
    try {
      await slaves?.listen(this.config.listenHost, this.config.haListenPort)
    } catch (error) {
      if (slaves?.areWaitedFor === true) throw error
      this.#logger.warn(`${describeError(error)}: slaves cannot replicate from this broker`)
    }
  }

  /** Looks for the capabilities at each request, because they are made after the port is known. */
  #routes(): RequestRoutes {
    const routes: RequestRoutes = {
      route: (code) => this.#parts?.requests.routes.get(code),
      hot: (frame, connection) =>
        this.#parts?.requests.hot(frame, connection) ?? HotOutcome.DECLINED,
      reservedCodes: CLUSTER_REQUESTS,
      nameOf: (connection) => this.#parts?.nameOf(connection),
      onClose: (connection) => this.#parts?.connectionClosed(connection),
    }
    return this.#gate?.before(routes) ?? routes
  }

  #startPeriodics(parts: BrokerParts): void {
    const { flushConsumerOffsetIntervalMs } = this.config
    this.#periodics.push(
      startPeriodic(
        'saving tables',
        flushConsumerOffsetIntervalMs,
        () => parts.save(),
        this.#logger,
      ),
      startPeriodic('sweeping', SWEEP_MS, () => parts.everySecond(), this.#logger),
    )
  }
}

/**
 * Fails when a port is taken, before a large store is created. A broker that can be elected needs
 * the one for slaves later.
 * @throws {RemotingError} `REMOTING_LISTEN_FAILED`
 */
async function assertListenable(config: BrokerConfig): Promise<void> {
  const { listenHost: host, listenPort, haListenPort, enableControllerMode } = config
  if (listenPort === 0) return
  for (const port of enableControllerMode ? [listenPort, haListenPort] : [listenPort]) {
    const probe = await RemotingServer.listen({ host, port }, { route: () => undefined })
    await probe.close()
  }
}

import { assert } from '../../engine/base/assert.ts'
import { describeError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { Controller } from '../controller/controller.ts'
import { parseListener } from '../protocol/advertised-address.ts'
import { CLUSTER_REQUESTS } from '../protocol/cluster-requests.ts'
import { encodeHeaderFields } from '../protocol/header-table.ts'
import { type HealthCheck, STOPPING } from '../protocol/health.ts'
import { NotifyMinBrokerIdChangeRequestHeader } from '../protocol/min-broker-id.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { SeenBrokers } from '../protocol/seen-brokers.ts'
import { MASTER_ID } from '../protocol/topic-route.ts'
import { exposureWarnings, isMutualTls } from '../remoting/exposure.ts'
import { RemotingClient } from '../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../remoting/remoting-command.ts'
import { RemotingServer } from '../remoting/remoting-server.ts'
import type { RequestRoutes } from '../remoting/request-routes.ts'
import { loadTls } from '../remoting/tls/load-tls.ts'
import type { OpenTls, ServerTls } from '../remoting/tls/server-tls.ts'
import { type AccessRules, checkProtection, isEnforced } from './access-rules.ts'
import { NameServerError } from './errors.ts'
import { localChecks } from './health-request.ts'
import { KvConfigs } from './kv-configs.ts'
import type { NameServerContext } from './name-server-context.ts'
import { NameServerGuard } from './name-server-guard.ts'
import type { NameServerConfig, NameServerOptions } from './name-server-options.ts'
import { NameServerSettings, parseNameServerOptions } from './name-server-settings.ts'
import type { OpenEtcd } from './open-etcd.ts'
import { nameServerHandlers } from './request-table.ts'
import type { BrokerDeparture, MinBrokerIdChange } from './route-table.ts'
import { RouteTable } from './route-table.ts'
import { RouteWatches } from './route-watches.ts'

const CONTROLLER_GROUP_DEFAULT = 'agena'

/** Opened before the name server, and closed with it. */
interface Resources {
  readonly tls: OpenTls
  readonly etcd: OpenEtcd | undefined
}

/**
 * Tells clients which brokers have which topics. Several name servers know nothing of each other:
 * every broker registers with all of them. Routes do not survive a restart.
 */
export class NameServer extends Lifecycle {
  /** @internal Replaced to follow the setting of a broker in the same process. */
  proxyHosts = (): readonly string[] => this.config.proxyProtocolHosts
  readonly #context: NameServerContext
  readonly #guard: NameServerGuard
  readonly #client: RemotingClient
  readonly #startedMs = performance.now()
  /** The first has the main port. */
  readonly #servers: RemotingServer[] = []
  readonly #listenerNames = new Map<number, string>()
  #scanTimer: NodeJS.Timeout | undefined

  /**
   * Reads the KV configs, listens, and resolves when requests are answered.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, `NAMESRV_UNPROTECTED`,
   *   `NAMESRV_KV_CONFIG_UNREADABLE`
   * @throws {RemotingError} `REMOTING_LISTEN_FAILED`, `REMOTING_TLS_INVALID`
   */
  static async start(options: NameServerOptions = {}): Promise<NameServer> {
    const config = parseNameServerOptions(options)
    checkProtection(config)
    const kvConfigs = await KvConfigs.open(config.kvConfigPath)
    const tls = await loadTls(config.tls, config.logger)
    let etcd: OpenEtcd | undefined
    try {
      etcd = await loadEtcd(config)
      const isExporting = config.metricsExporterType === 'PROM'
      const metrics = isExporting ? await import('./name-server-metrics.ts') : undefined
      const server = new NameServer(config, { tls, etcd }, kvConfigs)
      await server.#listen(tls.server)
      if (metrics !== undefined) server.attach(new metrics.NameServerMetrics(server.#context))
      return server
    } catch (error) {
      await etcd?.close()
      await tls.close()
      throw error
    }
  }

  private constructor(config: NameServerConfig, { tls, etcd }: Resources, kvConfigs: KvConfigs) {
    super()
    this.attach(tls)
    if (etcd !== undefined) this.attach(etcd)
    this.#client = new RemotingClient({ logger: config.logger, tls: tls.client })
    const table = new RouteTable(() => performance.now())
    this.#context = {
      settings: new NameServerSettings(config),
      tls,
      table,
      watches: new RouteWatches(table, config.logger),
      seen: new SeenBrokers(),
      seenKeepers: new Set(),
      masterLeftMs: new Map(),
      forgottenMasters: new Set(),
      listenerNames: this.#listenerNames,
      kvConfigs,
      controller: etcd && this.#controllerFor(config, etcd),
      checkEtcd: etcd && (() => etcd.store.check()),
      ports: this.#servers,
      isReady: () => this.#isReady(),
      departed: (departure, why) => this.#departed(departure, why),
      announce: (change) => this.#announce(change),
    }
    this.#guard = new NameServerGuard(this.#context)
  }

  /** The port it listens on. */
  get port(): number {
    return this.#listening.port
  }

  /** The ports of the option `listeners`, by name. */
  get listenerPorts(): ReadonlyMap<string, number> {
    return new Map([...this.#listenerNames].map(([port, name]) => [name, port]))
  }

  /** The `host:port` it listens on. */
  get address(): string {
    return this.#listening.address
  }

  /** @internal The present settings. */
  get config(): NameServerConfig {
    return this.#context.settings.current
  }

  /** @internal */
  get settings(): NameServerSettings {
    return this.#context.settings
  }

  /** @internal Follows the settings of the brokers of the same command. */
  followRules(rules: () => AccessRules): void {
    this.#guard.rules = rules
  }

  /** @internal See `KvConfigs.copyTo`. */
  copyKvConfigs(paths: readonly string[]): Promise<void> {
    return this.#context.kvConfigs.copyTo(paths)
  }

  /**
   * Changes settings until the server closes: all of them, or none if one of them is invalid.
   * @throws {NameServerError} `NAMESRV_OPTION_INVALID`, also for one that only a start reads
   */
  configure(options: NameServerOptions): Promise<void> {
    return this.#context.settings.configure(options)
  }

  /** Whether it serves routes, and why not. */
  healthChecks(): readonly HealthCheck[] {
    return this.status === 'open' ? localChecks(this.#context) : [STOPPING]
  }

  protected override async drain(): Promise<void> {
    clearTimeout(this.#scanTimer)
    this.#stopElections()
    await Promise.all(this.#servers.map((server) => server.close()))
    await this.#finish()
  }

  protected override async abort(reason: Error): Promise<void> {
    clearTimeout(this.#scanTimer)
    this.#stopElections()
    await Promise.all(this.#servers.map((server) => server.destroy(reason)))
    await this.#finish()
  }

  /** @internal */
  protected override interrupt(reason: Error): void {
    // A close in progress waits for the server: without it the close ends too.
    for (const server of this.#servers) void server.destroy(reason)
  }

  /** The controller would take a master for dead when this server closes its connection. */
  #stopElections(): void {
    void this.#context.controller?.close()
  }

  get #listening(): RemotingServer {
    const [main] = this.#servers
    assert(main !== undefined, 'start() returns a name server that listens')
    return main
  }

  async #listen(tls: ServerTls | undefined): Promise<void> {
    const { host, port, listeners = [], idleMs, logger } = this.#context.settings.current
    const handlers = nameServerHandlers(this.#context, this.#guard)
    const routes: RequestRoutes = {
      route: (code) => handlers.get(code),
      reservedCodes: CLUSTER_REQUESTS,
      onClose: (connection) => {
        this.#context.controller?.connectionClosed(connection)
        this.#context.seenKeepers.delete(connection)
        this.#context.watches.remove(connection)
        const departures = this.#context.table.ownerGone(connection)
        for (const departure of departures) this.#departed(departure, 'its connection is gone')
      },
    }
    const options = { host, idleMs, logger, tls, proxyHosts: () => this.proxyHosts() }
    try {
      this.#servers.push(await RemotingServer.listen({ ...options, port }, routes))
      for (const listener of listeners.flatMap((text) => parseListener(text) ?? [])) {
        const server = await RemotingServer.listen({ ...options, port: listener.port }, routes)
        this.#servers.push(server)
        this.#listenerNames.set(server.port, listener.name)
        logger.info(`the listener ${listener.name} is at ${server.address}`)
      }
    } catch (error) {
      await Promise.all(this.#servers.map((server) => server.close()))
      await this.#context.controller?.close()
      await this.#client.close()
      throw error
    }
    this.#context.settings.listensOn(this.port)
    this.#scheduleScan()
    this.markOpen()
    this.#warnIfExposed()
  }

  #warnIfExposed(): void {
    const { host, logger, tls } = this.#context.settings.current
    if (isMutualTls(tls) || isEnforced(this.config)) return
    const port = {
      name: 'the name server',
      host,
      port: this.port,
      risk: 'change routes and settings',
      remedy: 'set accessControl=enforce, or require mutual TLS',
    }
    for (const warning of exposureWarnings([port])) logger.warn(warning)
  }

  /** Waits for changes in progress, which are still written. */
  async #finish(): Promise<void> {
    await this.#context.kvConfigs.settled()
    await this.#context.settings.settled()
    await this.#client.close()
  }

  #controllerFor(config: NameServerConfig, { store }: OpenEtcd): Controller {
    const { controllerGroup: name = CONTROLLER_GROUP_DEFAULT, logger } = config
    const send = (address: string, request: RemotingCommand): void => {
      if (this.status === 'open') void this.#send(address, request)
    }
    return this.attach(new Controller({ name, store, logger, send }))
  }

  #isReady(): boolean {
    const { needWaitForService, waitForServiceMs } = this.#context.settings.current
    return !needWaitForService || performance.now() - this.#startedMs >= waitForServiceMs
  }

  #scheduleScan(): void {
    const { scanIntervalMs } = this.#context.settings.current
    this.#scanTimer = setTimeout(() => {
      this.#forgetExpired()
      this.#scheduleScan()
    }, scanIntervalMs).unref()
  }

  #forgetExpired(): void {
    const { table } = this.#context
    for (const departure of table.expire()) {
      const { owner, heartbeatTimeoutMs } = departure.member
      const why = `no heartbeat for ${heartbeatTimeoutMs} ms`
      this.#departed(departure, why)
      // Another broker of the same process may still use this connection.
      if (!table.hasBrokerOf(owner)) {
        void owner.destroy(new NameServerError('NAMESRV_BROKER_EXPIRED', why))
      }
    }
  }

  #departed({ member, minBrokerIdChange }: BrokerDeparture, why: string): void {
    const { brokerName, brokerId, brokerAddress } = member
    const { logger } = this.#context.settings.current
    logger.info(`broker ${brokerName} (${brokerId}) at ${brokerAddress} is gone: ${why}`)
    const { masterLeftMs, seen, table } = this.#context
    const isLeaderless = table.group(brokerName)?.hasMaster !== true
    if (brokerId === MASTER_ID && isLeaderless && seen.clusterOf(brokerName) !== undefined) {
      masterLeftMs.set(brokerName, performance.now())
    }
    this.#announce(minBrokerIdChange)
  }

  #announce(change: MinBrokerIdChange | undefined): void {
    const { notifyMinBrokerIdChanged } = this.#context.settings.current
    if (change === undefined || !notifyMinBrokerIdChanged || this.status !== 'open') return
    for (const address of change.recipients) void this.#tell(address, change)
  }

  async #tell(address: string, change: MinBrokerIdChange): Promise<void> {
    const extFields = encodeHeaderFields(NotifyMinBrokerIdChangeRequestHeader, {
      brokerName: change.brokerName,
      minBrokerId: change.minBrokerId,
      minBrokerAddr: change.minBrokerAddress,
      offlineBrokerAddr: change.offlineBrokerAddress,
      haBrokerAddr: change.haBrokerAddress,
    })
    await this.#send(address, createRequest(RequestCode.NOTIFY_MIN_BROKER_ID_CHANGE, { extFields }))
  }

  async #send(address: string, request: RemotingCommand): Promise<void> {
    try {
      await this.#client.invokeOneway(address, request)
    } catch (error) {
      const { logger } = this.#context.settings.current
      logger.warn(`${address} was not told of its group's change: ${describeError(error)}`)
    }
  }
}

/** Without a controller it loads no code, for a quick start. */
async function loadEtcd(config: NameServerConfig): Promise<OpenEtcd | undefined> {
  const { controllerEtcdUrls, controllerGroup = CONTROLLER_GROUP_DEFAULT } = config
  if (controllerEtcdUrls === undefined) return undefined
  const { openEtcd } = await import('./open-etcd.ts')
  return openEtcd(controllerEtcdUrls, controllerGroup, config)
}

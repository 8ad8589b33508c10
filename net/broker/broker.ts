/** The broker that programs start. It keeps its identity while its role and its log change. */

import { describeError } from '../../engine/base/errors.ts'
import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import type { Clock } from '../../engine/base/real-timers.ts'
import { requestFileAccess } from '../../engine/file/file-access.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import type { GetRequest } from '../../engine/read/resident-reader.ts'
import type {
  ReadResult,
  ThreadedStore,
  ThreadedStoreOptions,
} from '../../workers/store/threaded-store.ts'
import { type HealthCheck, STARTING, STOPPING } from '../protocol/health.ts'
import { exposureWarnings } from '../remoting/exposure.ts'
import type { ThreadServerOptions } from '../web/thread-messages.ts'
import { unprotectedPorts } from './access/unprotected-ports.ts'
import { BrokerInstance } from './broker-instance.ts'
import { acknowledgementText } from './options/acknowledgement-text.ts'
import type { BrokerConfigFile } from './options/broker-config.ts'
import type { BrokerConfig, BrokerOptions } from './options/broker-options.ts'
import type { Divergence } from './replication/log-comparison.ts'
import { type InstanceLinks, RoleMachine } from './role/role-machine.ts'

/** Options of a broker besides its settings. */
export interface BrokerExtras {
  /** The file of the settings, into which changes by request are written. @default none */
  readonly configFile?: BrokerConfigFile | undefined
  /** @default silent */
  readonly logger?: Logger | undefined
  /** See {@link ThreadedStoreOptions}. @default none */
  readonly onScanProgress?: ThreadedStoreOptions['onScanProgress']
  /**
   * Returns the time for store timestamps, scheduled, delayed and popped messages and retention, in
   * milliseconds since 1970. The broker notices a jump within a second, so a test need not wait.
   * @default the system's
   */
  readonly clock?: Clock | undefined
  /**
   * Called when the log of a slave differs from its master's. The slave then copies nothing more.
   * @default the slave cuts its log, and goes on
   */
  readonly onDiverged?: ((divergence: Divergence) => void) | undefined
}

/** The part of a broker's store that programs see. */
interface StoreOwner {
  /** A broker that is demoted, or cuts its log, closes its store and opens another one. */
  readonly store: {
    /** Copies messages of a queue, starting at an offset. @throws `STORE_IO_FAILED` */
    read(topic: string, queueId: number, request: GetRequest): Promise<ReadResult>
  }
}

// oxlint-disable typescript/no-unsafe-declaration-merging, typescript/no-empty-interface
/** Programs can read its store. */
export interface Broker extends StoreOwner {}

/** A running broker: a master, a slave, or a member of a group whose master a controller elects. */
export class Broker extends Lifecycle {
  readonly #extras: BrokerExtras
  readonly #roles: RoleMachine<BrokerInstance>
  /** What callers have set up, to repeat it when the broker opens again. */
  readonly #webServers: ThreadServerOptions[] = []

  /**
   * Opens the store and listens. Resolves when the broker has its role, after the first attempt to
   * register with the name servers.
   * @throws {BrokerOptionError} `BROKER_UNPROTECTED`
   * @throws {StoreError} as `ThreadedStore.open`
   * @throws {RemotingError} `REMOTING_LISTEN_FAILED`, `REMOTING_TLS_INVALID`
   * @throws {AgenaError} `REPLICATION_MASTER_UNKNOWN`, `REPLICATION_REFUSED`,
   *   `REPLICATION_CONTROLLER_UNREACHABLE`
   */
  static async start(config: BrokerConfig, extras: BrokerExtras = {}): Promise<Broker> {
    // The store does this too, but only after the broker has read files and joined its group.
    requestFileAccess(config.store.fileAccess ?? 'auto')
    const broker = new Broker(config, extras)
    try {
      await broker.#roles.start()
      if (broker.status !== 'opening')
        throw (await broker.closed) ?? new Error('closed at its start')
    } catch (error) {
      await broker.close()
      throw withStoreCode(error, 'start the broker in', config.storeDirectory)
    }
    broker.markOpen()
    extras.logger?.info(acknowledgementText(config, broker.#roles.instance.store.config))
    // A broker that was asked for a free port opens none for slaves.
    const present = { ...broker.config, listenPort: config.listenPort }
    for (const warning of exposureWarnings(
      unprotectedPorts(present, broker.port, broker.grpcPort),
    )) {
      extras.logger?.warn(warning)
    }
    return broker
  }

  private constructor(config: BrokerConfig, extras: BrokerExtras) {
    super()
    this.#extras = extras
    this.#roles = new RoleMachine(config, {
      logger: extras.logger ?? silentLogger,
      open: (present, links) => this.#openInstance(present, links),
      onFailure: (error) => this.fail(error),
    })
  }

  /** The present settings. Some may change while the broker runs. */
  get config(): BrokerConfig {
    return this.#roles.instance.config
  }

  /** @internal Published with the type in {@link StoreOwner}. */
  get store(): ThreadedStore {
    return this.#roles.instance.store
  }

  /** The port for clients. */
  get port(): number {
    return this.#roles.instance.port
  }

  /** The port for gRPC clients; 0 without one. */
  get grpcPort(): number {
    return this.#roles.instance.grpcPort
  }

  /** `host:port` that it listens on. */
  get listenAddress(): string {
    return this.#roles.instance.listenAddress
  }

  /** `host:port` under which it is registered with the name servers. */
  get address(): string {
    return this.#roles.instance.address
  }

  /** Whether this broker is a master. */
  get isLeading(): boolean {
    return this.#roles.instance.isLeading
  }

  /** Ids of the connected slaves that tell theirs. */
  get slaveIds(): readonly number[] {
    return this.#roles.instance.slaveIds
  }

  /** Whether the broker does its work, and why not. It can acknowledge sends if it is the master,
   *  and every check `isReady`. */
  healthChecks(): readonly HealthCheck[] {
    const { instance } = this.#roles
    if (this.status !== 'open') return [STOPPING]
    return instance.status === 'open' ? instance.healthChecks() : [STARTING]
  }

  /**
   * @internal Serves HTTP from a thread until the broker closes, with the metrics among its routes.
   * @returns the port
   * @throws {WebError} `WEB_LISTEN_FAILED`, `WEB_THREAD_FAILED`
   */
  async serveWeb(options: ThreadServerOptions): Promise<number> {
    const port = await this.#roles.instance.serveWeb(options)
    this.#webServers.push({ ...options, port })
    return port
  }

  /**
   * Changes settings until the broker closes: all of them, or none if one of them is invalid.
   * @throws {BrokerOptionError} `BROKER_OPTION_INVALID`, also for one that only a start reads
   */
  configure(options: BrokerOptions): Promise<void> {
    return this.#roles.configure(options)
  }

  /**
   * Makes this slave the master. Clients stay connected. Has no effect where a controller elects
   * the master.
   */
  lead(): Promise<void> {
    return this.#roles.lead()
  }

  protected override drain(): Promise<void> {
    return this.#roles.close()
  }

  protected override abort(reason: Error): Promise<void> {
    return this.#roles.destroy(reason)
  }

  async #openInstance(config: BrokerConfig, links: InstanceLinks): Promise<BrokerInstance> {
    const { onDiverged = links.onDiverged, logger } = this.#extras
    const instance = await BrokerInstance.start(config, { ...this.#extras, ...links, onDiverged })
    for (const options of this.#webServers) {
      instance.serveWeb(options).catch((error: unknown) => {
        logger?.error(`port ${options.port} is no longer served: ${describeError(error)}`)
      })
    }
    return instance
  }
}

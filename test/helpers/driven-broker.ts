import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { MIB } from '../../engine/base/units.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { hostOf } from '../../engine/format/host.ts'
import { BrokerParts } from '../../net/broker/broker-parts.ts'
import { NetworkThreads } from '../../net/broker/network/network-threads.ts'
import { type BrokerOptions, parseBrokerConfig } from '../../net/broker/options/broker-config.ts'
import { BrokerSettings } from '../../net/broker/options/broker-settings.ts'
import { registrationCheck } from '../../net/broker/registration/registration-check.ts'
import type { Connection } from '../../net/remoting/connection.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import type { ConnectionOptions } from '../../net/remoting/remoting-options.ts'
import { RemotingServer } from '../../net/remoting/remoting-server.ts'
import { HotOutcome } from '../../net/remoting/request-routes.ts'
import { NO_TLS } from '../../net/remoting/tls/load-tls.ts'
import { BATCH_BYTES, Transport } from '../../net/remoting/transport.ts'
import { DrivenStore } from './driven-store.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from './request-of.ts'
import { SMALL_STORE } from './running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from './temporary-folder.ts'

const ADDRESS = '127.0.0.1:10911'

export interface DrivenBrokerExtras {
  readonly logger?: Logger
  /** Connection options of its server. */
  readonly connections?: ConnectionOptions
  /** Serves all clients by one network thread, and offers their sends to the fast path. */
  readonly hasThread?: boolean
}

/** Broker with a real socket and a {@link DrivenStore}, whose flushes a test controls. */
export class DrivenBroker implements AsyncDisposable {
  readonly store: DrivenStore
  readonly server: RemotingServer
  readonly client = new RemotingClient({})
  readonly #parts: BrokerParts
  readonly #folder: TemporaryFolder
  readonly #threads: NetworkThreads | undefined

  static async start(
    options: BrokerOptions = {},
    extras: DrivenBrokerExtras = {},
  ): Promise<DrivenBroker> {
    const folder = temporaryFolder('driven')
    const defaults = { ...options, store: { ...SMALL_STORE, ...options.store } }
    const { config } = parseBrokerConfig({ defaults })
    const store = new DrivenStore(nodeFileSystem(), folder.path, config.store, extras.logger)
    const network = extras.hasThread === true ? networkOf(store) : undefined
    await network?.threads.whenStarted()
    const parts = new BrokerParts({
      ...network,
      settings: new BrokerSettings(config),
      store: store.asThreaded,
      client: new RemotingClient({}),
      tls: NO_TLS,
      logger: extras.logger ?? silentLogger,
      storeHost: hostOf('127.0.0.1', 10911),
      address: ADDRESS,
      registered: () => Promise.resolve(),
      registrationCheck: () => registrationCheck([]),
    })
    const server = await RemotingServer.listen(
      {
        frameBytesMax: 5 * MIB,
        closeMs: 200,
        logger: extras.logger,
        ...network,
        ...extras.connections,
      },
      {
        route: (code) => parts.requests.routes.get(code),
        hot: (frame, connection) => parts.requests.hot(frame, connection) ?? HotOutcome.DECLINED,
        nameOf: (connection) => parts.nameOf(connection),
        onClose: (connection) => parts.connectionClosed(connection),
      },
    )
    return new DrivenBroker(store, { server, parts, folder, threads: network?.threads })
  }

  private constructor(
    store: DrivenStore,
    opened: {
      server: RemotingServer
      parts: BrokerParts
      folder: TemporaryFolder
      threads: NetworkThreads | undefined
    },
  ) {
    this.store = store
    this.server = opened.server
    this.#parts = opened.parts
    this.#folder = opened.folder
    this.#threads = opened.threads
  }

  get connections(): ReadonlySet<Connection> {
    return this.server.connections
  }

  /** Sends a request and waits for the response. */
  ask(code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    return this.client.invoke(
      this.server.address,
      requestOf(code, fields, body),
      REQUEST_TIMEOUT_MS,
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close()
    await this.server.close()
    await this.#threads?.close()
    await this.#parts.close()
    this.store.close()
    this.#folder[Symbol.dispose]()
  }
}

function networkOf({ log }: DrivenStore) {
  const transport = new Transport(log.memory?.allot(BATCH_BYTES))
  const plan = { count: 1, followsLoad: false }
  return { transport, threads: new NetworkThreads(plan, { transport, logger: silentLogger }) }
}

/** Brokers with a controller, in one process. */
import { join } from 'node:path'
import type { Logger } from '../../engine/base/logger.ts'
import { Broker } from '../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { freeBrokerPort } from '../../scripts/java/free-ports.ts'
import { LiveController } from '../net/controller/live-controller.ts'
import { MemoryGroupStore } from '../net/controller/memory-group-store.ts'
import { type Fields, requestOf } from './request-of.ts'
import { SMALL_STORE } from './running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from './temporary-folder.ts'
import { until } from './until.ts'

const TIMEOUT_MS = 10_000
const GROUP = 'g'
const DEFAULTS = { brokerName: GROUP, clusterName: 'c', store: SMALL_STORE }

export class BrokerGroup implements AsyncDisposable {
  readonly folder: TemporaryFolder = temporaryFolder('group')
  readonly client = new RemotingClient()
  readonly #store: MemoryGroupStore
  /** What the brokers have logged. */
  readonly log: string[] = []
  /** By the name of their folder. */
  readonly brokers = new Map<string, Broker>()
  readonly #ports = new Map<string, number>()
  #controller: LiveController
  #skippedMs = 0

  static async start(names: readonly string[], overrides: readonly string[] = []) {
    const store = new MemoryGroupStore()
    const group = new BrokerGroup(await LiveController.start(store), store)
    for (const name of names) await group.startBroker(name, overrides)
    await group.whole(names.length)
    return group
  }

  private constructor(controller: LiveController, store: MemoryGroupStore) {
    this.#controller = controller
    this.#store = store
    this.#passNotices()
  }

  #passNotices(): void {
    this.#controller.onNotice = ({ address, request }) => {
      // A broker that was killed gets no notice.
      this.client.invokeOneway(address, request).catch(() => undefined)
    }
  }

  async startBroker(name: string, overrides: readonly string[] = []): Promise<Broker> {
    const port = this.#ports.get(name) ?? (await freeBrokerPort())
    this.#ports.set(name, port)
    const note = (text: string) => void this.log.push(`${name}: ${text}`)
    const logger: Logger = { info: note, warn: note, error: note }
    const own = [
      `storePathRootDir=${join(this.folder.path, name)}`,
      `listenPort=${port}`,
      'enableControllerMode=true',
      `controllerAddr=${this.#controller.address}`,
    ]
    const { config } = parseBrokerConfig({ defaults: DEFAULTS, overrides: [...own, ...overrides] })
    const broker = await Broker.start(config, { logger, clock: () => Date.now() + this.#skippedMs })
    this.brokers.set(name, broker)
    return broker
  }

  /** Starts a broker that is no member of the group, on the same data. */
  async startAlone(name: string): Promise<Broker> {
    const overrides = [`storePathRootDir=${join(this.folder.path, name)}`, 'listenPort=0']
    return Broker.start(parseBrokerConfig({ defaults: DEFAULTS, overrides }).config)
  }

  /** Names of the brokers that are masters by their own opinion. */
  get leaders(): string[] {
    return [...this.brokers].flatMap(([name, broker]) =>
      broker.isLeading && broker.store.status === 'open' ? [name] : [],
    )
  }

  /** Ids of the brokers that have all messages, as the controller knows. */
  get set(): readonly number[] {
    return this.#store.state(GROUP)?.set ?? []
  }

  get epoch(): number {
    return this.#store.state(GROUP)?.epoch ?? 0
  }

  get setEpoch(): number {
    return this.#store.state(GROUP)?.setEpoch ?? 0
  }

  /** Sets the clocks of all brokers forward. */
  skip(ms: number): void {
    this.#skippedMs += ms
  }

  /** Elects a broker, as `mqadmin electMaster` does. */
  elect(brokerId: number): Promise<void> {
    const fields = { brokerId, designateElect: true }
    return this.#askController(RequestCode.CONTROLLER_ELECT_MASTER, fields)
  }

  /** Forgets a broker, as `mqadmin cleanBrokerMetadata` does. */
  remove(brokerId: number): Promise<void> {
    const fields = { brokerControllerIdsToClean: brokerId, isCleanLivingBroker: true }
    return this.#askController(RequestCode.CLEAN_BROKER_DATA, fields)
  }

  async #askController(code: number, fields: Fields): Promise<void> {
    const request = requestOf(code, { clusterName: 'c', brokerName: GROUP, ...fields })
    const response = await this.client.invoke(this.#controller.address, request, TIMEOUT_MS)
    if (response.code !== 0) throw new Error(`${response.code}: ${response.remark}`)
  }

  stopController(): Promise<void> {
    return this.#controller[Symbol.asyncDispose]()
  }

  /** Starts another controller on the same state, for brokers that start later. */
  async restartController(): Promise<void> {
    await this.stopController()
    this.#controller = await LiveController.start(this.#store)
    this.#passNotices()
  }

  async stop(name: string): Promise<void> {
    await this.brokers.get(name)?.close()
    this.brokers.delete(name)
  }

  /** Waits until a number of brokers have all messages. */
  whole(count: number): Promise<void> {
    return until(() => this.set.length === count)
  }

  /** Ends a broker without a clean stop. */
  async kill(name: string): Promise<void> {
    const broker = this.brokers.get(name)
    this.brokers.delete(name)
    const reason = new Error('killed')
    await Promise.all([broker?.store.destroy(reason), broker?.destroy(reason)])
  }

  ask(name: string, code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    const address = `127.0.0.1:${this.#ports.get(name)}`
    return this.client.invoke(address, requestOf(code, fields, body), TIMEOUT_MS)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const broker of this.brokers.values()) await broker.destroy(new Error('the test is over'))
    await this.client.close()
    await this.#controller[Symbol.asyncDispose]()
    this.folder[Symbol.dispose]()
  }
}

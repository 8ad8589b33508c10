import { describeError } from '../../../engine/base/errors.ts'
import { Broker } from '../../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../../net/remoting/remoting-command.ts'
import { type Wait, waitUpTo } from '../../../scripts/replicas/elections.ts'
import {
  type Kind,
  ReplicaGroup,
  type ReplicaGroupOptions,
  type Running,
  type Settings,
} from '../../../scripts/replicas/replica-group.ts'
import { type Fields, requestOf } from '../request-of.ts'
import { SMALL_STORE } from '../running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from '../temporary-folder.ts'

const TIMEOUT_MS = 20_000
const WAIT_MS_MAX = 60_000
/** Of the log, when a wait fails. */
const SHOWN_LINES = 40

/** A group whose members can run in the process of the test. */
export class LocalGroup extends ReplicaGroup {
  readonly client = new RemotingClient()
  /** What the brokers in this process have logged, each line after the name of its member. */
  readonly log: string[]
  /** The running brokers in this process. */
  readonly brokers = new Map<string, Broker>()
  readonly #temporary: TemporaryFolder | undefined
  #skippedMs = 0

  /** @param folder @default a temporary one */
  constructor(options: Omit<ReplicaGroupOptions, 'folder' | 'wait'>, folder?: string) {
    const temporary = folder === undefined ? temporaryFolder('group') : undefined
    const log: string[] = []
    const wait: Wait = (awaited, poll) =>
      waitUpTo(WAIT_MS_MAX)(awaited, poll).catch((error: unknown) => {
        throw new Error([describeError(error), ...log.slice(-SHOWN_LINES)].join('\n'))
      })
    super({ ...options, folder: folder ?? temporary!.path, wait })
    this.log = log
    this.#temporary = temporary
  }

  /** Starts a member in this process. */
  async startBroker(name: string, settings: Settings = []): Promise<Broker> {
    return (await this.start(name, this.#inProcess, settings)).broker
  }

  /** Sets the time of day forward for the brokers in this process. Their timeouts do not notice. */
  skip(ms: number): void {
    this.#skippedMs += ms
  }

  /** The time of day of the brokers in this process, in ms since 1970. */
  readonly clock = (): number => Date.now() + this.#skippedMs

  /** @param target the name of a member, or any `host:port` */
  ask(target: string, code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    const address = target.includes(':') ? target : this.member(target).address
    return this.client.invoke(address, requestOf(code, fields, body), TIMEOUT_MS)
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]()
    await this.client.close()
    this.#temporary?.[Symbol.dispose]()
  }

  readonly #inProcess: Kind<Running & { readonly broker: Broker }> = async (place, settings) => {
    const { name, directory, port } = place
    const note = (text: string) => void this.log.push(`${name}: ${text}`)
    const overrides = [`storePathRootDir=${directory}`, `listenPort=${port}`, ...settings]
    const { config } = parseBrokerConfig({ defaults: { store: SMALL_STORE }, overrides })
    const logger = { info: note, warn: note, error: note }
    const broker = await Broker.start(config, { logger, clock: this.clock })
    this.brokers.set(name, broker)
    const stop = (): Promise<void> => {
      this.brokers.delete(name)
      return broker.close()
    }
    // What it has staged or not saved is lost.
    const kill = (): Promise<unknown> => {
      this.brokers.delete(name)
      const reason = new Error('killed')
      return Promise.all([broker.store.destroy(reason), broker.destroy(reason)])
    }
    return { broker, stop, kill }
  }
}

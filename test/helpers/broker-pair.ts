/** A master and its slaves, in one process. */
import { join } from 'node:path'
import type { Logger } from '../../engine/base/logger.ts'
import type { StoreOptions } from '../../engine/store/store-options.ts'
import { Broker } from '../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../net/broker/options/broker-config.ts'
import { HaStatus } from '../../net/protocol/ha-status.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { freeBrokerPort } from '../../scripts/java/free-ports.ts'
import { AgenaProcess } from './agena-process.ts'
import { type Fields, requestOf } from './request-of.ts'
import { SMALL_STORE } from './running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from './temporary-folder.ts'
import { until } from './until.ts'

const TIMEOUT_MS = 10_000
const POLL_MS = 10
const POLLS_MAX = 1_500

export class BrokerPair implements AsyncDisposable {
  readonly folder: TemporaryFolder = temporaryFolder('pair')
  readonly client = new RemotingClient()
  /** What slaves have logged. */
  readonly log: string[] = []
  master!: Broker
  slave!: Broker
  readonly #ports = new Map<string, number>()

  /** Starts a master, or starts it again. */
  async startMaster(overrides: readonly string[] = [], store: StoreOptions = {}): Promise<Broker> {
    this.master = await Broker.start(await this.#config('master', overrides, store))
    return this.master
  }

  /** Starts a master in a process of its own, to be killed or stopped, or starts it again. */
  async startMasterProcess(settings: readonly string[]): Promise<AgenaProcess> {
    const port = this.#ports.get('master') ?? (await freeBrokerPort())
    this.#ports.set('master', port)
    const sets = ['brokerName=pair', 'mappedFileSizeCommitLog=1048576', ...settings]
    const words = ['broker', '--data', this.path('master', ''), '--broker-port', String(port)]
    const master = new AgenaProcess([...words, ...sets.flatMap((setting) => ['--set', setting])])
    await master.ready()
    return master
  }

  async startSlave(overrides: readonly string[] = []): Promise<Broker> {
    const note = (text: string) => void this.log.push(text)
    const logger: Logger = { info: note, warn: note, error: note }
    const config = await this.#config('slave', [`slaveOf=${this.masterAddress}`, ...overrides])
    this.slave = await Broker.start(config, { logger })
    return this.slave
  }

  /** Ends the master without a clean stop: what it has staged or not saved is lost. */
  async killMaster(): Promise<void> {
    await this.master.store.destroy(new Error('killed'))
    await this.master.close()
  }

  /** Starts a master on the data of the slave. */
  async promoteSlave(overrides: readonly string[] = []): Promise<Broker> {
    await this.slave.close()
    this.master = await Broker.start(await this.#config('slave', overrides))
    return this.master
  }

  get masterAddress(): string {
    return `127.0.0.1:${this.#ports.get('master')}`
  }

  /** Path of a part of one broker's data. */
  path(name: 'master' | 'slave', part: string): string {
    return join(this.folder.path, name, part)
  }

  ask(address: string, code: number, fields: Fields, body?: Buffer): Promise<RemotingCommand> {
    return this.client.invoke(address, requestOf(code, fields, body), TIMEOUT_MS)
  }

  /** Waits until the slave has all of the master's log. */
  async caughtUp(): Promise<void> {
    await until(() => {
      const { store } = this.slave
      const { log } = this.master.store
      return store.status === 'open' && store.log.writtenOffset === log.appendedOffset
    })
  }

  /** See {@link whenInSync}. */
  inSync(): Promise<void> {
    return whenInSync(this.client, this.masterAddress)
  }

  async #config(name: string, overrides: readonly string[], store: StoreOptions = {}) {
    const port = this.#ports.get(name) ?? (await freeBrokerPort())
    this.#ports.set(name, port)
    const own = [`storePathRootDir=${join(this.folder.path, name)}`, `listenPort=${port}`]
    const defaults = { brokerName: 'pair', store: { ...SMALL_STORE, ...store } }
    return parseBrokerConfig({ defaults, overrides: [...own, ...overrides] }).config
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close()
    await this.slave?.close()
    await this.master?.close()
    this.folder[Symbol.dispose]()
  }
}

/** Waits until a master sends its log to a slave that is near its end. */
export async function whenInSync(client: RemotingClient, masterAddress: string): Promise<void> {
  for (let count = 0; count < POLLS_MAX; count += 1) {
    const request = requestOf(RequestCode.GET_BROKER_HA_STATUS)
    const { body } = await client.invoke(masterAddress, request, TIMEOUT_MS)
    if (decodeBody(HaStatus, body).inSyncSlaveNums > 0) return
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
  throw new Error('the slave is not in sync')
}

import { lookup } from 'node:dns/promises'
import { networkInterfaces } from 'node:os'
import { connectionTls, NO_TLS } from '../../../client/instance/client-tls.ts'
import { signerOf } from '../../../protocol/request-signature.ts'
import { parseAddress } from '../../../remoting/address.ts'
import { RemotingClient } from '../../../remoting/remoting-client.ts'
import { givenCredentials } from '../../cluster-options.ts'
import { givenTls } from '../../given-tls.ts'
import { BrokerControl } from '../../load/broker-control.ts'
import { waitUntilCaughtUp } from '../../load/catch-up.ts'
import { brokerAddresses, ensureTopics, type LoadTarget } from '../../load/load-target.ts'
import type { TopicNames } from '../../load/topic-names.ts'
import { assertSpace, brokerSpace } from '../host/disk-space.ts'
import type { TargetDescription } from '../results.ts'
import { sumOf } from '../statistics.ts'

/** A name server, a single broker, or both. */
export interface ClusterAddresses {
  readonly namesrv?: string | undefined
  readonly broker?: string | undefined
}

interface Broker {
  readonly control: BrokerControl
  readonly settings: ReadonlyMap<string, string>
}

/** A report shows these, and not all: the others include paths and credentials. */
const SHOWN_SETTINGS = [
  'flushDiskType',
  'flushIntervalCommitLog',
  'brokerRole',
  'inSyncReplicas',
  'mappedFileSizeCommitLog',
  'messageIndexEnable',
  'transientStorePoolEnable',
  'authenticationEnabled',
]
const SECRET_SETTING = /secret|password|credential|user|token/i

/** The brokers of a run, for all requests apart from the load. */
export class Cluster implements AsyncDisposable {
  readonly #client: RemotingClient
  readonly #nameServer: BrokerControl | undefined
  readonly #brokers: Broker[] = []

  private constructor(namesrv: string | undefined) {
    const tls = connectionTls(givenTls())
    this.#client = new RemotingClient({ sign: signerOf(givenCredentials()), tls })
    this.#nameServer = namesrv === undefined ? undefined : new BrokerControl(this.#client, namesrv)
  }

  /** @throws {LoadError} `LOAD_NO_BROKER` */
  static async connect({ namesrv, broker }: ClusterAddresses): Promise<Cluster> {
    const cluster = new Cluster(namesrv)
    const request = { namesrvAddress: namesrv ?? '', brokerAddress: broker }
    for (const address of await brokerAddresses(cluster.#client, request)) {
      const control = new BrokerControl(cluster.#client, address)
      cluster.#brokers.push({ control, settings: await control.settings() })
    }
    return cluster
  }

  /** The flush mode of all brokers; undefined if they differ or do not show it. */
  get flush(): 'async' | 'sync' | undefined {
    const flush = this.#setting('flushDiskType')
    if (flush === 'SYNC_FLUSH') return 'sync'
    return flush === 'ASYNC_FLUSH' ? 'async' : undefined
  }

  /** @param moreSettings names of settings to show besides the usual ones */
  async describe(moreSettings: readonly string[]): Promise<Omit<TargetDescription, 'isTemporary'>> {
    const names = [...SHOWN_SETTINGS, ...moreSettings.filter((name) => !SECRET_SETTING.test(name))]
    const settings = names.map((name) => [name, this.#setting(name)] as const)
    const brokers = this.#brokers.map(async ({ control }) => {
      const version = (await control.runtime()).get('brokerVersionDesc')
      return { address: control.address, version }
    })
    const locals = await Promise.all(this.#brokers.map(({ control }) => isLocal(control.address)))
    return {
      isLocal: locals.every(Boolean),
      hasTls: givenTls() !== NO_TLS,
      hasCredentials: signerOf(givenCredentials()) !== undefined,
      brokers: await Promise.all(brokers),
      settings: Object.fromEntries(settings.filter(([, value]) => value !== '')),
    }
  }

  /**
   * Checks that each broker has space for its part of `bytes`. Returns those that do not show it.
   * @throws {LoadError} `LOAD_DISK_SHORT`
   */
  async checkSpace(bytes: number): Promise<string[]> {
    const unknown: string[] = []
    for (const { control } of this.#brokers) {
      const space = brokerSpace(control.address, await control.runtime())
      if (space === undefined) unknown.push(control.address)
      else assertSpace(space, bytes / this.#brokers.length)
    }
    return unknown
  }

  /** Creates the topics that are missing. */
  async ensureTopics(topics: TopicNames, queueCount: number): Promise<LoadTarget[]> {
    const targets: LoadTarget[] = []
    for (const { control, settings } of this.#brokers) {
      const count = await ensureTopics(control, { topics, queueCount })
      const brokerName = settings.get('brokerName') ?? ''
      targets.push({ control, settings, brokerName, queueCount: count })
    }
    return targets
  }

  async deleteTopics(topics: TopicNames): Promise<void> {
    for (const topic of topics) {
      await Promise.all(this.#brokers.map(({ control }) => control.deleteTopic(topic)))
      await this.#nameServer?.deleteRoute(topic)
    }
  }

  async deleteGroups(groups: readonly string[]): Promise<void> {
    for (const group of groups) {
      await Promise.all(this.#brokers.map(({ control }) => control.deleteGroup(group)))
    }
  }

  /** The sum of the ends of the commit logs; undefined when a broker does not show its own. */
  async logEnd(): Promise<number | undefined> {
    const ends = await Promise.all(this.#brokers.map(({ control }) => control.logEndOffset()))
    return ends.every((end) => end !== undefined) ? sumOf(ends) : undefined
  }

  /** Waits until queues and index hold all messages, if the brokers show that. */
  async caughtUp(): Promise<void> {
    if ((await this.logEnd()) !== undefined) await waitUntilCaughtUp(this.#brokers)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close()
  }

  /** The different values of the brokers. */
  #setting(name: string): string {
    return [...new Set(this.#brokers.flatMap(({ settings }) => settings.get(name) ?? []))].join(
      ', ',
    )
  }
}

async function isLocal(hostAndPort: string): Promise<boolean> {
  const { address } = await lookup(parseAddress(hostAndPort).host)
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? [])
  return address.startsWith('127.') || own.some((one) => one.address === address)
}

import type { GroupSettings } from '../../../net/client/admin/groups.ts'
import {
  Producer,
  type ProducerOptions,
  PushConsumer,
  SimpleConsumer,
} from '../../../net/client/index.ts'
import type { ReceivedMessage } from '../../../net/client/message/message.ts'
import { defaultSubscriptionGroup } from '../../../net/protocol/subscription-group.ts'
import { waitFor } from '../wait-for.ts'
import type { Language } from './client-programs.ts'
import { type Ask, type Callback, type Driver, GrpcProducer, GrpcSimpleConsumer } from './driver.ts'
import type { Connection, ConsumeResult, Resolution, Subscription } from './requests.ts'
import type { GrpcServer } from './servers.ts'

/** The clients' default of 3 s is too short for a busy machine. */
const REQUEST_TIMEOUT_MS = 30_000
/** The shortest that Apache's proxy keeps to. */
const AWAIT_MS = 5_000

type MessageType = 'NORMAL' | 'FIFO' | 'DELAY' | 'TRANSACTION' | 'PRIORITY' | 'LITE'

export interface StageParts {
  /** Start of the names of the scenario's topics and groups, and name of its user. */
  readonly name: string
  readonly language: Language
  readonly server: GrpcServer
  readonly driver: Driver
  /** Starts another process with the same client. */
  readonly startDriver: () => Promise<Driver>
}

export interface ClientSettings {
  /** @default {@link Stage.connection} */
  readonly connection?: Connection
  /** @default the process that all scenarios share */
  readonly driver?: Driver
}

export interface ConsumerSettings extends ClientSettings, Partial<Subscription> {
  readonly awaitMs?: number
}

/** Topics, groups and clients of one run of a scenario. */
export class Stage implements AsyncDisposable {
  readonly name: string
  readonly language: Language
  readonly server: GrpcServer
  readonly startDriver: () => Promise<Driver>
  /** What a user has to set. */
  readonly required: Connection
  readonly connection: Connection
  readonly #driver: Driver
  readonly #closers: (() => Promise<unknown>)[] = []
  #nameCount = 0

  static async open(parts: StageParts): Promise<Stage> {
    const { caPath, ...user } = await parts.server.createUser(parts.name)
    // Node's client accepts only one endpoint.
    const endpoints = parts.server.endpoints
      .slice(0, parts.language === 'Node' ? 1 : undefined)
      .join(';')
    return new Stage(parts, { endpoints, ...user, ...(caPath === undefined ? {} : { tls: true }) })
  }

  private constructor(parts: StageParts, required: Connection) {
    this.name = parts.name
    this.language = parts.language
    this.server = parts.server
    this.startDriver = parts.startDriver
    this.#driver = parts.driver
    this.required = required
    this.connection = { ...required, requestTimeoutMs: REQUEST_TIMEOUT_MS }
  }

  async topic(type: MessageType = 'NORMAL', queueCount = 4, name = this.#newName()) {
    const { admin, broker } = this.server
    await admin.topics.save(broker, {
      topicName: name,
      readQueueNums: queueCount,
      writeQueueNums: queueCount,
      perm: 6,
      order: false,
      topicFilterType: 'SINGLE_TAG',
      topicSysFlag: 0,
      attributeChanges: `+message.type=${type}`,
    })
    await this.#routed(name)
    return name
  }

  async group(settings: Partial<GroupSettings> = {}): Promise<string> {
    const group = { ...defaultSubscriptionGroup(this.#newName()), ...settings }
    await this.server.admin.groups.save(this.server.broker, group)
    return group.groupName
  }

  async producer(
    topics: readonly string[],
    settings: ClientSettings & { readonly check?: Callback<Resolution> } = {},
  ): Promise<GrpcProducer> {
    const { connection = this.connection, check = () => 'UNKNOWN' } = settings
    const request = { ...connection, topics }
    const ask = await this.#start(settings, check, (client) => client('startProducer', request))
    return new GrpcProducer(ask)
  }

  async simpleConsumer(topic: string, settings: ConsumerSettings = {}) {
    const { awaitMs = AWAIT_MS } = settings
    const request = { ...(await this.#subscription(topic, settings)), awaitMs }
    const start = (client: Ask) => client('startSimpleConsumer', request)
    return new GrpcSimpleConsumer(await this.#start(settings, undefined, start))
  }

  async pushConsumer(
    topic: string,
    listener: Callback<ConsumeResult>,
    settings: ConsumerSettings = {},
  ): Promise<void> {
    const request = await this.#subscription(topic, settings)
    await this.#start(settings, listener, (client) => client('startPushConsumer', request))
  }

  /** A producer of the remoting protocol, as in RocketMQ 4. */
  async remotingProducer(options: Partial<ProducerOptions> = {}): Promise<Producer> {
    const group = `${this.name}-producers`
    const sendTimeoutMs = REQUEST_TIMEOUT_MS
    const producer = await Producer.start({
      ...this.server.rootOptions,
      group,
      sendTimeoutMs,
      ...options,
    })
    this.#closers.push(() => producer.close())
    return producer
  }

  /** A consumer that pops with the remoting protocol. The caller closes it. */
  remotingConsumer(topic: string, group: string): Promise<SimpleConsumer> {
    const subscriptions = { [topic]: '*' }
    return SimpleConsumer.start({ ...this.server.rootOptions, group, subscriptions })
  }

  /** Reads at least `count` messages with a consumer of the remoting protocol. */
  async readByRemoting(topic: string, count: number): Promise<readonly ReceivedMessage[]> {
    await this.#routed(topic)
    const received: ReceivedMessage[] = []
    await using _consumer = await PushConsumer.start({
      ...this.server.rootOptions,
      group: await this.group(),
      subscriptions: { [topic]: '*' },
      consumeFrom: 'first',
      onMessage: async (messages) => {
        received.push(...messages)
        return 'success'
      },
    })
    return await waitFor(`${count} messages`, async () => received.length >= count && received)
  }

  /** Number of messages that have been stored in a topic. */
  async storedCount(topic: string): Promise<number> {
    const { queues } = await this.server.admin.topics.status(topic)
    return queues.reduce((sum, { maxOffset }) => sum + maxOffset, 0)
  }

  /** Waits until a group has acknowledged all messages of a topic. */
  async awaitNoLag(group: string, topic: string): Promise<void> {
    const { groups } = this.server.admin
    await waitFor('lag of 0', async () => (await groups.progress(group, topic)).lag === 0)
  }

  async awaitMembers(group: string, count: number): Promise<void> {
    const { brokers, groups } = this.server.admin
    await waitFor(`${count} members`, async () => {
      // Behind a load balancer, each registers at any one shard.
      const all = await brokers.list()
      const lists = await Promise.all(all.map(({ address }) => groups.connections(group, address)))
      const members = lists.flatMap((list) => list?.connectionSet ?? [])
      return new Set(members.map(({ clientId }) => clientId)).size === count
    })
  }

  /** Closes the clients, which must succeed. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#closers.splice(0).map((close) => close()))
  }

  #newName(): string {
    this.#nameCount += 1
    return `${this.name}-${this.#nameCount}`
  }

  async #routed(topic: string): Promise<void> {
    const { topics } = this.server.admin
    await waitFor(`route of ${topic}`, async () => (await topics.names()).includes(topic))
  }

  async #subscription(topic: string, settings: ConsumerSettings) {
    const { connection = this.connection, expression = '*', isSql = false } = settings
    const { topics = [topic], group = await this.group() } = settings
    return { ...connection, group, topics, expression, isSql, liteTopics: settings.liteTopics }
  }

  async #start(
    { driver = this.#driver }: ClientSettings,
    callback: Callback<ConsumeResult | Resolution> | undefined,
    start: (client: Ask) => Promise<unknown>,
  ): Promise<Ask> {
    const client = driver.newClient(callback)
    await start(client)
    this.#closers.push(async () => driver.isKilled || client('close', {}))
    return client
  }
}

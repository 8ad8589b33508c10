import { brokerName, type Cluster } from '../cluster.ts'
import type { JavaToolbox, OutgoingMessage, ReceivedMessage } from '../java-toolbox.ts'
import type { SecuredRequest } from '../security.ts'
import { waitFor } from '../wait-for.ts'
import {
  type ClientProgram,
  type Handle,
  pullOnce,
  TestConsumer,
  TestLite,
  TestProducer,
} from './client-program.ts'
import type {
  ClientRequest,
  LiteStart,
  Outcome,
  ProducerStart,
  PulledOnce,
  PullOnce,
  PushStart,
  Recall,
  Recalled,
} from './requests.ts'
import { TestTransactionProducer } from './transaction-producer.ts'

/** Time limit for reading a topic once. */
const READ_MS = 10_000

/** Client and broker, which all scenarios of a column share. */
export interface Pair {
  readonly client: ClientProgram
  /** Starts another process with the same client, which a scenario can kill. */
  readonly startClient: () => Promise<ClientProgram>
  readonly cluster: Cluster
  /** Java's admin tool and consumer, which check the broker in all columns. */
  readonly tools: JavaToolbox
  /** User and TLS of the scenario's clients, and of the tools. Empty for an open broker. */
  readonly user: SecuredRequest
  readonly root: SecuredRequest
  /** Restarts the broker with the same folder and address. */
  readonly restartBroker: () => Promise<void>
}

/** Request to Java's admin client; see AdminClients.java. */
interface AdminRequest {
  readonly action: string
  readonly [name: string]: unknown
}

/** Run of a scenario with one pair of client and broker, and with names of its own. */
export class Stage {
  readonly pair: Pair
  /** Beginning of all names in this run. */
  readonly name: string
  readonly #handles: Handle[] = []
  readonly #programs: ClientProgram[] = []

  constructor(pair: Pair, name: string) {
    this.pair = pair
    this.name = name
  }

  get topic(): string {
    return `${this.name}-T`
  }

  get group(): string {
    return `${this.name}-G`
  }

  async createTopic(queueCount = 2, topic = this.topic): Promise<string> {
    await this.administer({ action: 'createTopic', topic, queueCount })
    await this.awaitRoute(topic)
    return topic
  }

  /** Waits until a name server has the topic. Until then, clients use the template's queues. */
  async awaitRoute(topic: string): Promise<void> {
    await waitFor(`route to ${topic}`, async () => {
      const { result } = await this.tryAdminister({ action: 'queues', topic })
      return result !== undefined
    })
  }

  /** Creates a group and its retry topic, like the first heartbeat of a member. */
  async createGroup(group = this.group): Promise<string> {
    await this.administer({ action: 'createGroup', group })
    await this.createTopic(1, `%RETRY%${group}`)
    return group
  }

  /** Waits for a topic that the broker creates itself. */
  async awaitTopic(topic: string): Promise<void> {
    const request = { action: 'hasTopic', topic }
    await waitFor(topic, async () => (await this.administer(request)) === true)
  }

  /** Waits until the offsets of a group in this run's topic add up to `sum`. */
  async awaitCommitted(sum: number, group = this.group): Promise<void> {
    const request = { action: 'committed', topic: this.topic, group }
    await waitFor('commit', async () => {
      const { result } = await this.tryAdminister(request)
      return result === sum
    })
  }

  /** Runs an action of Java's admin client that must succeed. */
  async administer(request: AdminRequest): Promise<unknown> {
    const { failure, result } = await this.tryAdminister(request)
    if (failure !== undefined) throw new Error(`${request.action} failed: ${failure.message}`)
    return result
  }

  tryAdminister(request: AdminRequest): Promise<Outcome> {
    const { broker, nameServer } = this.pair.cluster
    const whole = { nameServer, broker, ...this.pair.root, ...request }
    return this.pair.tools.ask('adminDo', whole) as Promise<Outcome>
  }

  producer(options: Partial<ProducerStart> = {}): Promise<TestProducer> {
    const request = { ...this.#connection(`${this.group}-producer`), ...options }
    return this.#keep(TestProducer.start(this.pair.client, request))
  }

  transactionProducer(): Promise<TestTransactionProducer> {
    const request = this.#connection(`${this.group}-producer`)
    return this.#keep(TestTransactionProducer.start(this.pair.client, request))
  }

  /** Starts a consumer, with this run's topic and group unless others are given. */
  async consumer(
    options: Partial<PushStart> = {},
    program: ClientProgram = this.pair.client,
  ): Promise<TestConsumer> {
    const started = await TestConsumer.start(program, this.#pushRequest(options))
    if (typeof started === 'string') throw new Error(`the consumer was refused: ${started}`)
    if (program === this.pair.client) this.#handles.push(started)
    return started
  }

  /** Whether the client refuses to start a consumer. */
  async isRefused(options: Partial<PushStart>): Promise<boolean> {
    const started = await TestConsumer.start(this.pair.client, this.#pushRequest(options))
    if (typeof started === 'string') return true
    await started.stop()
    return false
  }

  /** Recalls a message of a topic by the handle in the answer to its send. */
  recall(topic: string, recallHandle = ''): Promise<Recalled> {
    const request: Recall = { ...this.#connection(`${this.group}-recalls`), topic, recallHandle }
    return this.pair.client.ask('recall', request) as Promise<Recalled>
  }

  lite(options: Partial<LiteStart> = {}): Promise<TestLite> {
    const request = { ...this.#connection(this.group), ...options }
    return this.#keep(TestLite.start(this.pair.client, request))
  }

  pullOnce(
    options: Pick<PullOnce, 'offset' | 'expression'> & Partial<PullOnce>,
  ): Promise<PulledOnce> {
    const queue = { topic: this.topic, brokerName, queueId: 0 }
    return pullOnce(this.pair.client, { ...this.#connection(this.group), ...queue, ...options })
  }

  /** Starts a process with the same client, which is killed at the end. */
  async startClient(): Promise<ClientProgram> {
    const program = await this.pair.startClient()
    this.#programs.push(program)
    return program
  }

  /** Reads all messages of a topic with Java's consumer, in the order of queues and offsets. */
  async stored(count: number, topic = this.topic): Promise<readonly ReceivedMessage[]> {
    const limits = { count, timeoutMs: READ_MS }
    const found = await waitFor(`${count} messages in ${topic}`, async () => {
      const rows = await this.storedWithin(limits, topic)
      return rows.length >= count && rows
    })
    return found.toSorted(
      (left, right) => left.queueId - right.queueId || left.queueOffset - right.queueOffset,
    )
  }

  /** Reads a topic from its beginning until there are `count` messages or the time has passed. */
  storedWithin(
    limits: { readonly count: number; readonly timeoutMs: number },
    topic: string,
  ): Promise<readonly ReceivedMessage[]> {
    const { nameServer } = this.pair.cluster
    const group = `${this.name}-reader`
    const request = { nameServer, group, topic, mode: 'assign', ...limits } as const
    return this.pair.tools.litePull({ ...request, ...this.pair.root })
  }

  /** Stops the clients of the scenario. */
  async clean(): Promise<void> {
    for (const handle of this.#handles.toReversed()) await handle.stop()
    for (const program of this.#programs) await program[Symbol.asyncDispose]()
  }

  #connection(group: string): ClientRequest {
    return { nameServer: this.pair.cluster.nameServer, group, ...this.pair.user }
  }

  #pushRequest(options: Partial<PushStart>): PushStart {
    return { ...this.#connection(this.group), topic: this.topic, ...options }
  }

  async #keep<T extends Handle>(starting: Promise<T>): Promise<T> {
    const handle = await starting
    this.#handles.push(handle)
    return handle
  }
}

/** Messages with different bodies. */
export function numbered(name: string, count: number): OutgoingMessage[] {
  return Array.from({ length: count }, (_, index) => ({ body: `${name}-${index}` }))
}

/** Messages with different bodies, tags, keys, properties and flags. */
export function labelled(name: string, count: number): OutgoingMessage[] {
  return numbered(name, count).map((message, index) => ({
    ...message,
    tags: `tag-${index}`,
    keys: [`key-${index}`],
    properties: { index: String(index) },
    flag: index,
  }))
}

export function bodies(messages: readonly { readonly body: string }[]): string[] {
  return messages.map(({ body }) => body)
}

export function sortedBodies(messages: readonly { readonly body: string }[]): string[] {
  return bodies(messages).sort()
}

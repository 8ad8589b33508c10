import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import type { Cluster, PeerOptions, Side } from './cluster.ts'
import {
  type AdminOutput,
  type ConsumerRequest,
  type JavaCredentials,
  type JavaToolbox,
  type OutgoingMessage,
  type ProduceRequest,
  type ReceivedMessage,
  type SentMessage,
} from './java-toolbox.ts'
import { makeScratch, type Scratch, startCluster } from './lane.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { waitFor } from './wait-for.ts'

/** Longer than the 20 s until a consumer rebalances without a notification. */
export const CONSUME_TIMEOUT_MS = 40_000
/** Time in which a message that should not come would come. */
const QUIET_MS = 1_000

type StartPeer = (options: PeerOptions) => Promise<Cluster>
type Subscription = Omit<ConsumerRequest, 'nameServer'>

/** Cluster and Java's tools for the tests of one suite, with the steps that most of them share. */
export class Suite {
  /** User of mqadmin. */
  administrator: JavaCredentials = {}
  readonly #side: Side
  readonly #settings: Readonly<Record<string, string>>
  readonly #start: StartPeer
  #scratch: Scratch | undefined
  #cluster: Cluster | undefined
  #toolbox: JavaToolbox | undefined

  constructor(
    side: Side,
    settings: Readonly<Record<string, string>> = {},
    start: StartPeer = (options) => startCluster(side, options),
  ) {
    this.#side = side
    this.#settings = settings
    this.#start = start
    beforeAll(() => this.#open())
    afterAll(() => this.#close())
  }

  get cluster(): Cluster {
    if (this.#cluster === undefined) throw new Error('used before the suite began')
    return this.#cluster
  }

  /** Replaces the cluster by one that a test has started. The suite ends it. */
  set cluster(cluster: Cluster) {
    this.#cluster = cluster
  }

  get toolbox(): JavaToolbox {
    if (this.#toolbox === undefined) throw new Error('used before the suite began')
    return this.#toolbox
  }

  /** Folder for files of the tests. */
  get scratch(): string {
    if (this.#scratch === undefined) throw new Error('used before the suite began')
    return this.#scratch.path
  }

  /** Starts the broker again after its end. */
  async reopen(): Promise<void> {
    this.#cluster = await this.#start(this.#peerOptions())
  }

  /** Starts a broker of either side on the store of the last broker, which has ended. */
  async continueWith(side: Side, settings = this.#settings): Promise<void> {
    const { dataDirectory } = this.cluster
    const options = { ...this.#peerOptions(), dataDirectory, settings }
    this.#cluster = await startCluster(side, options)
  }

  /** Runs an mqadmin command with the cluster's name server. */
  admin(command: string, ...words: readonly string[]): Promise<AdminOutput> {
    return this.toolbox.adminAs(
      this.administrator,
      command,
      '-n',
      this.cluster.nameServer,
      ...words,
    )
  }

  async createTopic(topic: string, queueCount: number): Promise<void> {
    const queues = ['-r', String(queueCount), '-w', String(queueCount)]
    const words = ['-b', this.cluster.broker, '-t', topic, ...queues]
    // On a busy machine, the first request of a JVM can exceed mqadmin's timeout of five seconds.
    const { stdout, stderr } = await waitFor(`response for topic ${topic}`, async () => {
      const output = await this.admin('updateTopic', ...words)
      return !output.stderr.includes('RemotingTimeoutException') && output
    })
    if (!stdout.includes('success')) throw new Error(`no topic ${topic}: ${stdout}${stderr}`)
  }

  /** Sends with the Java client. Fails unless the status of each send is SEND_OK. */
  async produce(
    topic: string,
    messages: readonly OutgoingMessage[],
    mode: ProduceRequest['mode'] = 'sync',
  ): Promise<readonly SentMessage[]> {
    const { nameServer } = this.cluster
    const request = { nameServer, group: 'P-interop', topic, mode, messages }
    const { sent, failure } = await this.toolbox.produce(request)
    if (sent === undefined) throw new Error(`the send failed: ${failure?.message}`)
    const slow = sent.find((row) => row.status !== 'SEND_OK')
    if (slow !== undefined) throw new Error(`the status of a send is ${slow.status}`)
    return sent
  }

  /** Starts a Java push consumer and returns its name. */
  async startConsumer(subscription: Subscription): Promise<string> {
    const { nameServer } = this.cluster
    const request = { nameServer, expression: '*', ...subscription }
    const { consumer, failure } = await this.toolbox.startConsumer(request)
    if (consumer === undefined) throw new Error(`the consumer was refused: ${failure}`)
    return consumer
  }

  /** Waits until a consumer has `count` messages, and returns all that it has received. */
  received(consumer: string, count: number, quietMs = 0): Promise<readonly ReceivedMessage[]> {
    const wait = { count, timeoutMs: CONSUME_TIMEOUT_MS, quietMs }
    return this.toolbox.awaitMessages(consumer, wait)
  }

  /** Waits for `count` messages and for others that should not come, and stops the consumer. */
  async finishConsumer(consumer: string, count: number): Promise<readonly ReceivedMessage[]> {
    const received = await this.received(consumer, count, QUIET_MS)
    await this.toolbox.stopConsumer(consumer)
    return received
  }

  async consume(subscription: Subscription, count: number): Promise<readonly ReceivedMessage[]> {
    return this.finishConsumer(await this.startConsumer(subscription), count)
  }

  /** Reads a topic from its beginning with a Java consumer that commits nothing. */
  readTopic(topic: string, count: number): Promise<readonly ReceivedMessage[]> {
    const { nameServer } = this.cluster
    const limits = { count, timeoutMs: CONSUME_TIMEOUT_MS }
    const request = { nameServer, group: 'G-everything', topic, mode: 'assign', ...limits } as const
    return this.toolbox.litePull(request)
  }

  async #open(): Promise<void> {
    this.#scratch = await makeScratch(this.#side)
    await mkdir(this.#peerOptions().scratch)
    const cluster = this.#start(this.#peerOptions())
    this.#toolbox = await borrowToolbox()
    this.#cluster = await cluster
  }

  async #close(): Promise<void> {
    await this.#toolbox?.[Symbol.asyncDispose]()
    await this.#cluster?.kill()
    await this.#scratch?.[Symbol.asyncDispose]()
  }

  #peerOptions(): {
    readonly scratch: string
    readonly settings: Readonly<Record<string, string>>
  } {
    return { scratch: join(this.scratch, 'peer'), settings: this.#settings }
  }
}

/** Messages with different bodies. Some tags and keys repeat. */
export function numbered(name: string, count: number): readonly OutgoingMessage[] {
  return Array.from({ length: count }, (_, at) => ({
    body: `${name} ${at} – ünïcode`,
    tags: `tag-${at % 3}`,
    keys: [`key-${at}`, `shared-${at % 2}`],
    properties: { origin: 'interop' },
  }))
}

/** {@link numbered} messages of about 3 KB, which fill small segments quickly. */
export function long(name: string, count: number): readonly OutgoingMessage[] {
  const more = 'and on '.repeat(400)
  return numbered(name, count).map((message) => ({ ...message, body: `${message.body} ${more}` }))
}

/** Body, tag and keys of each message, sorted, since the order between queues varies. */
export function contents(
  messages: readonly (OutgoingMessage | ReceivedMessage)[],
): readonly (readonly [string, string, string])[] {
  return messages
    .map((message) => {
      const keys = typeof message.keys === 'string' ? message.keys : message.keys?.join(' ')
      return [message.body, message.tags ?? '', keys ?? ''] as const
    })
    .sort((left, right) => left[0].localeCompare(right[0]))
}

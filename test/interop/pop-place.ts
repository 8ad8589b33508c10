import { afterAll, beforeAll } from 'vitest'
import { AdminClient } from '../../net/client/admin/index.ts'
import {
  ClientError,
  type ClientOptions,
  type Message,
  Producer,
  PushConsumer,
  type PushConsumerOptions,
  type ReceivedMessage,
  SimpleConsumer,
  type SimpleConsumerOptions,
  silentLogger,
} from '../../net/client/index.ts'
import { freeBrokerPort, freePort } from '../../scripts/java/free-ports.ts'
import { createTopic } from '../helpers/popping.ts'
import { brokerName, type Cluster, type Side } from './cluster.ts'
import type { JavaPeerOptions } from './java-peers.ts'
import { makeScratch, type Scratch, startCluster } from './lane.ts'
import { JAVA_PROVIDERS, Security } from './security.ts'
import { waitFor } from './wait-for.ts'

export type PushOptions = Omit<PushConsumerOptions, 'group' | 'nameServers'>

const USER = 'shop'
const TIMEOUT_MS = 60_000
const HOUR_MS = 3_600_000

/** A broker with access control and TLS, and Agena's clients of a Normal user. */
export class PopPlace {
  readonly #side: Side
  #scratch!: Scratch
  #security!: Security
  #peerOptions!: JavaPeerOptions
  #cluster!: Cluster
  #admin!: AdminClient
  #producer!: Producer

  constructor(side: Side) {
    this.#side = side
    beforeAll(() => this.#open())
    afterAll(() => this.#close())
  }

  /** Creates a topic of the user, and returns its name. Its consumers are in `TOPIC-group`. */
  async topic(name: string, queueCount: number): Promise<string> {
    const topic = `${USER}-${name}`
    await createTopic(this.#admin, this.#cluster.broker, topic, queueCount)
    await waitFor(`route of ${topic}`, () => unlessMissing(this.#admin.topics.route(topic)))
    return topic
  }

  /** Sends one message after the other. */
  async send(messages: readonly Message[]): Promise<void> {
    for (const message of messages) await this.#producer.send(message)
  }

  simple(topic: string, options: Partial<SimpleConsumerOptions> = {}): Promise<SimpleConsumer> {
    return SimpleConsumer.start({ ...this.#consumerOptions(topic), ...options })
  }

  push(topic: string, options: PushOptions): Promise<PushConsumer> {
    return PushConsumer.start({ ...this.#consumerOptions(topic), requestMode: 'pop', ...options })
  }

  /** The first dead letter of a group. */
  async deadLetter(group: string): Promise<ReceivedMessage | undefined> {
    const queue = { topic: `%DLQ%${group}`, brokerName, queueId: 0 }
    return (await unlessMissing(this.#admin.messages.read(queue, 0)))?.messages[0]
  }

  async restart(): Promise<void> {
    await this.#cluster.stop()
    this.#cluster = await startCluster(this.#side, this.#peerOptions)
  }

  #consumerOptions(topic: string): SimpleConsumerOptions {
    const subscriptions = { [topic]: '*' }
    const common = { subscriptions, consumeFrom: 'first', invisibleMs: HOUR_MS } as const
    return { ...this.#clientOptions(USER), ...common, group: `${topic}-group` }
  }

  #clientOptions(user: string): ClientOptions {
    return {
      nameServers: [this.#cluster.nameServer],
      credentials: { accessKey: user, secretKey: `${user}-password` },
      // RocketMQ's broker makes up its certificate.
      tls: { rejectUnauthorized: false },
      requestTimeoutMs: TIMEOUT_MS,
      logger: silentLogger,
    }
  }

  async #open(): Promise<void> {
    this.#scratch = await makeScratch(`pop-${this.#side}`)
    this.#security = await Security.open()
    const { brokerSettings, root } = this.#security
    const { accessKey, secretKey } = root
    const ofJava = {
      ...JAVA_PROVIDERS,
      authenticationEnabled: 'true',
      authorizationEnabled: 'true',
      initAuthenticationUser: brokerSettings['initAuthenticationUser']!,
      innerClientAuthenticationCredentials: JSON.stringify({ accessKey, secretKey }),
    }
    this.#peerOptions = {
      scratch: this.#scratch.path,
      settings: this.#side === 'java' ? ofJava : brokerSettings,
      acceptsTls: true,
      ports: { nameServer: await freePort(), broker: await freeBrokerPort() },
    }
    this.#cluster = await startCluster(this.#side, this.#peerOptions)
    this.#admin = new AdminClient(this.#clientOptions(accessKey))
    await this.#security.createUser(this.#cluster, USER, this.#admin)
    const options = { ...this.#clientOptions(USER), sendTimeoutMs: TIMEOUT_MS }
    this.#producer = await Producer.start({ ...options, group: `${USER}-writers` })
  }

  async #close(): Promise<void> {
    await this.#producer?.close()
    await this.#admin?.close()
    await this.#cluster?.kill()
    await this.#security[Symbol.asyncDispose]()
    await this.#scratch[Symbol.asyncDispose]()
  }
}

/** The result of a request about a topic; undefined while the topic has no route. */
async function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    const code = error instanceof ClientError ? error.code : undefined
    if (code === 'CLIENT_TOPIC_NOT_FOUND' || code === 'CLIENT_BROKER_NOT_FOUND') return undefined
    throw error
  }
}

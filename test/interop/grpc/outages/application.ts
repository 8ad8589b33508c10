/** A producer and a push consumer with one endpoint. It consumes only its own messages. */
import { setTimeout as sleep } from 'node:timers/promises'
import { describeError } from '../../../../engine/base/errors.ts'
import { type Driver, GrpcProducer } from '../driver.ts'
import type { Connection, Outgoing, Subscription } from '../requests.ts'
import type { Cluster } from './cluster.ts'

/** In each language, the client and the brokers both hash one of these to the second broker. */
const MESSAGE_GROUPS = Array.from({ length: 8 }, (_, at) => `order-${at}`)
/** The last step arrives only if the one before it was acknowledged. */
const [BEFORE, ...DURING] = ['before', 'during', 'last'] as const
const NO_GROUP = 'none'
const RETRY_MS = 2000
const POLL_MS = 100
const REQUEST_TIMEOUT_MS = 30_000

type Send = (message: Outgoing) => Promise<unknown>

/** Starts a producer and a consumer. */
export type Library = (
  settings: Connection & Subscription,
  consume: (body: string) => void,
) => Promise<Send>

export function libraryIn(driver: Driver): Library {
  return async (settings, consume) => {
    const ofProducer = driver.newClient(() => 'UNKNOWN')
    const ofConsumer = driver.newClient(({ body }) => {
      consume(body)
      return 'SUCCESS'
    })
    await ofProducer('startProducer', settings)
    await ofConsumer('startPushConsumer', settings)
    const producer = new GrpcProducer(ofProducer)
    return (message) => producer.send(message)
  }
}

export class Application {
  hasStarted = false
  /** Whether it has sent, consumed and acknowledged messages of both topics in the outage. */
  hasContinued = false
  lastError = ''
  /** Its consumer group, and the tag of its messages. */
  readonly name: string
  readonly #topics: Cluster['topics']
  readonly #consumed = new Set<string>()
  #send: Send | undefined

  constructor(name: string, topics: Cluster['topics']) {
    this.name = name
    this.#topics = topics
  }

  /** Resolves when it has consumed a message of each message group. */
  async start(library: Library, connection: Connection): Promise<void> {
    const topics = Object.values(this.#topics)
    const subscription = { group: this.name, topics, expression: this.name, isSql: false }
    const settings = { ...connection, ...subscription, requestTimeoutMs: REQUEST_TIMEOUT_MS }
    this.#send = await library(settings, (body) => this.#consumed.add(body))
    await Promise.all([NO_GROUP, ...MESSAGE_GROUPS].map((group) => this.#pass(group, BEFORE)))
    this.hasStarted = true
  }

  /** The message groups of the broker that is down cannot continue, so one is enough. */
  async goOn(): Promise<void> {
    const passAll = async (group: string) => {
      for (const step of DURING) await this.#pass(group, step)
    }
    await Promise.all([passAll(NO_GROUP), Promise.race(MESSAGE_GROUPS.map(passAll))])
    this.hasContinued = true
  }

  /** Whether a queue has later messages of one of its message groups, but not the first. */
  hasMovedTo(bodies: readonly string[]): boolean {
    const has = (group: string, step: string) => bodies.includes(this.#bodyOf(group, step))
    return MESSAGE_GROUPS.some((group) => has(group, DURING[0]) && !has(group, BEFORE))
  }

  /** Repeats a send until it succeeds, and waits for its message. */
  async #pass(group: string, step: string): Promise<void> {
    const { FIFO, NORMAL } = this.#topics
    const target = group === NO_GROUP ? { topic: NORMAL } : { topic: FIFO, messageGroup: group }
    const body = this.#bodyOf(group, step)
    for (;;) {
      const [sent] = await Promise.allSettled([this.#send!({ ...target, tag: this.name, body })])
      if (sent.status === 'fulfilled') break
      this.lastError = describeError(sent.reason)
      if (this.hasContinued) return
      await sleep(RETRY_MS)
    }
    while (!this.#consumed.has(body)) await sleep(POLL_MS)
  }

  #bodyOf(group: string, step: string): string {
    return `${this.name} ${group} ${step}`
  }
}

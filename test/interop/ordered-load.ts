import { setTimeout as sleep } from 'node:timers/promises'
import { LitePullConsumer, Producer, PushConsumer } from '../../net/client/index.ts'
import type { JavaToolbox } from './java-toolbox.ts'
import { waitFor } from './wait-for.ts'

export const TOPIC = 'Rolling'
/** Longer than any outage, so that a send that is retried does not fail. */
const SEND_TIMEOUT_MS = 30_000
const RETRY_MS = 50
/** Pause of each sender, so that the consumers in tests keep up. */
const PACE_MS = 5
const KEYS = ['a', 'b', 'c'] as const

/** Bodies are `SENDER/KEY/NUMBER`. The numbers of a key ascend. */
type SendOne = (key: string, body: string) => Promise<unknown>

/**
 * Producers and consumers of both kinds, at work until {@link end}. Messages of a key are sent one
 * after the other to the same queue, and again when their answer is lost, as an application does
 * that needs their order.
 */
export class OrderedLoad implements AsyncDisposable {
  readonly acknowledged = new Set<string>()
  /** Returns the bodies that a consumer has read, by its name. */
  readonly #read = new Map<string, () => Promise<readonly string[]>>()
  /** Failures of sends that the client retries by itself. */
  readonly failures: unknown[] = []
  readonly #nameServer: string
  readonly #toolbox: JavaToolbox
  readonly #senders: Promise<void>[] = []
  readonly #closers: (() => Promise<unknown>)[] = []
  #isOver = false

  private constructor(nameServer: string, toolbox: JavaToolbox) {
    this.#nameServer = nameServer
    this.#toolbox = toolbox
  }

  static async start(nameServer: string, toolbox: JavaToolbox): Promise<OrderedLoad> {
    const load = new OrderedLoad(nameServer, toolbox)
    await load.#startAgena()
    await load.#startJava()
    return load
  }

  /** Resolves when `count` more messages of each sender are acknowledged. */
  async more(count: number): Promise<void> {
    const countOf = (sender: string): number =>
      [...this.acknowledged].filter((body) => body.startsWith(`${sender}/`)).length
    const wanted = ['agena', 'java', 'plain'].map((name) => [name, countOf(name) + count] as const)
    await waitFor('more sends', async () => wanted.every(([name, min]) => countOf(name) >= min))
  }

  /** Stops the producers when their last message is acknowledged. */
  async end(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#senders)
  }

  /** Names of the consumers. */
  get readers(): readonly string[] {
    return [...this.#read.keys()]
  }

  /** What a consumer has read, in order, without repetitions. */
  async readBy(reader: string): Promise<readonly string[]> {
    return [...new Set(await this.#read.get(reader)!())]
  }

  /** Acknowledged messages that a consumer has not read yet. */
  async unreadBy(reader: string): Promise<readonly string[]> {
    const read = new Set(await this.readBy(reader))
    return [...this.acknowledged].filter((body) => !read.has(body))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end()
    for (const close of this.#closers) await close()
  }

  async #startAgena(): Promise<void> {
    const options = { nameServers: [this.#nameServer], group: 'agena-work' }
    const producer = await Producer.start({ ...options, sendTimeoutMs: SEND_TIMEOUT_MS })
    const bodies: string[] = []
    const consumer = await PushConsumer.start({
      ...options,
      consumeFrom: 'first',
      consumeMode: 'orderly',
      subscriptions: { [TOPIC]: '*' },
      onMessage: async (messages) => {
        bodies.push(...messages.map(({ body }) => body.toString()))
        return 'success'
      },
    })
    this.#read.set('agena', async () => bodies)
    this.#closers.push(
      () => producer.close(),
      () => consumer.close(),
    )
    this.#sendAll('agena', (key, body) =>
      producer.send({ topic: TOPIC, body }, { shardingKey: key }),
    )
    this.#senders.push(this.#sendPlain(producer))
  }

  async #startJava(): Promise<void> {
    const common = { nameServer: this.#nameServer, group: 'java-work' }
    const { producer } = await this.#ask<{ producer: string }>('producerStart', common)
    const reading = { ...common, topic: TOPIC, expression: '*', mode: 'orderly' }
    const { consumer } = await this.#ask<{ consumer: string }>('consumerStart', reading)
    const now = { count: 0, timeoutMs: 0, quietMs: 0 }
    this.#read.set('java', async () => {
      const messages = await this.#toolbox.awaitMessages(consumer, now)
      return messages.map(({ body }) => body)
    })
    this.#closers.push(
      () => this.#toolbox.ask('producerStop', { producer }),
      () => this.#toolbox.stopConsumer(consumer),
    )
    this.#sendAll('java', async (key, body) => {
      const request = { producer, topic: TOPIC, shardingKey: key, messages: [{ body }] }
      const { failure } = await this.#ask<{ failure?: object }>('producerSend', request)
      if (failure !== undefined) throw new Error(JSON.stringify(failure))
    })
  }

  #ask<T>(tool: string, request: object): Promise<T> {
    return this.#toolbox.ask(tool, request) as Promise<T>
  }

  #sendAll(sender: string, send: SendOne): void {
    for (const key of KEYS) this.#senders.push(this.#sendInOrder(`${sender}/${key}`, key, send))
  }

  async #sendInOrder(name: string, key: string, send: SendOne): Promise<void> {
    for (let number = 0; !this.#isOver; number += 1) {
      const body = `${name}/${number}`
      await this.#untilStored(() => send(key, body))
      this.acknowledged.add(body)
      await sleep(PACE_MS)
    }
  }

  async #untilStored(send: () => Promise<unknown>): Promise<void> {
    const deadlineMs = performance.now() + SEND_TIMEOUT_MS
    for (;;) {
      try {
        await send()
        return
      } catch (error) {
        if (performance.now() > deadlineMs) throw error
        await sleep(RETRY_MS)
      }
    }
  }

  /** Sends without an order, and leaves the retries to the client. */
  async #sendPlain(producer: Producer): Promise<void> {
    for (let number = 0; !this.#isOver; number += 1) {
      const body = `plain/x/${number}`
      try {
        await producer.send({ topic: TOPIC, body })
        this.acknowledged.add(body)
      } catch (error) {
        this.failures.push(error)
      }
      await sleep(PACE_MS)
    }
  }
}

/** Reads the topic from its beginning and returns those of `wanted` that do not come in time. */
export async function missingFrom(
  nameServer: string,
  wanted: ReadonlySet<string>,
  timeoutMs: number,
): Promise<readonly string[]> {
  const missing = new Set(wanted)
  await using consumer = await LitePullConsumer.start({
    nameServers: [nameServer],
    group: 'late-readers',
    consumeFrom: 'first',
    autoCommit: false,
  })
  await consumer.assign(await consumer.fetchQueues(TOPIC))
  const deadlineMs = performance.now() + timeoutMs
  while (missing.size > 0 && performance.now() < deadlineMs) {
    for (const { body } of await consumer.poll({ timeoutMs: 500 })) missing.delete(body.toString())
  }
  return [...missing]
}

/** Messages that came before an earlier one of their key. */
export function misplaced(bodies: readonly string[]): readonly string[] {
  const last = new Map<string, number>()
  return bodies.filter((body) => {
    const [sender, key, number] = body.split('/')
    if (sender === 'plain') return false
    const before = last.get(`${sender}/${key}`) ?? -1
    last.set(`${sender}/${key}`, Number(number))
    return Number(number) < before
  })
}

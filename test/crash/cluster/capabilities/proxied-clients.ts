/**
 * A gRPC producer and a consumer of all shards. The proxy gives each of their calls to another
 * shard, so most calls about a message reach a shard that does not have it.
 */
import { parseAddress } from '../../../../net/remoting/address.ts'
import { type Decoded, messageOf, receiveRequest } from '../../../net/grpc/grpc-client.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt, Rejection } from '../model/findings.ts'
import { idOf, type ModelMessage, TopicModel } from '../model/topic-model.ts'
import type { ShardedBroker } from '../servers/sharded-broker.ts'
import type { World } from '../world.ts'
import { call, INVISIBLE_SECONDS } from './grpc-consumer.ts'
import { queueCounts } from './topics.ts'

const topic = { name: 'ShopFleet' }
const group = { name: 'shop-fleet' }
const KINDS = ['plain', 'committed', 'rolledBack', 'recalled'] as const
const RECALLED_AFTER_SECONDS = 4
/** Clients repeat a call that gets one of these. */
const PASSING = /^(HA_NOT_AVAILABLE|INTERNAL_.*|TOO_MANY_REQUESTS|.*_TIMEOUT)$/

type Kind = (typeof KINDS)[number]

export function proxiedClients(world: World<ShardedBroker>): Capability {
  return new ProxiedClients(world)
}

class ProxiedClients implements Capability {
  readonly #world: World<ShardedBroker>
  /** Its messages are on any shard and have no known offset, so any expiry may delete them. */
  readonly #model: TopicModel
  /** These three are by the id of the message. */
  readonly #sentMs = new Map<string, number>()
  readonly #received = new Set<string>()
  readonly #acknowledged = new Set<string>()
  /** The shards from which messages came. */
  readonly #sources = new Set<string>()
  /** The ends of the transactions that stay open across a fault. */
  readonly #open: (() => Promise<void>)[] = []

  readonly operations = {
    sendThroughProxy: operation({
      weight: 6,
      cases: KINDS.map((kind) => ({ kind })),
      choices: { kind: KINDS, count: [4, 12] },
      run: async ({ kind, count }) => {
        const sends = Array.from({ length: count }, () => attempt(() => this.#send(kind)))
        const results = await Promise.all(sends)
        await this.finish()
        return results.some((result) => !(result instanceof Error))
      },
    }),
    receiveThroughProxy: operation({
      weight: 4,
      preparation: 'sendThroughProxy count=12',
      choices: {},
      run: async () => {
        const { size } = this.#received
        await attempt(() => this.#consume())
        return this.#received.size > size
      },
    }),
  }

  constructor(world: World<ShardedBroker>) {
    this.#world = world
    this.#model = new TopicModel(topic.name, 0, world.ledger)
  }

  /** The route creates the topic, for all types of message. */
  async start(): Promise<void> {
    await this.#world.consumerGroup(group.name)
    await this.exercise()
  }

  async beforeFault(): Promise<void> {
    await Promise.all(KINDS.map((kind) => attempt(() => this.#send(kind))))
  }

  async load(): Promise<boolean> {
    const results = [attempt(() => this.#send('plain')), attempt(() => this.#consume())]
    return !(await Promise.all(results)).some((result) => result instanceof Error)
  }

  async finish(): Promise<void> {
    await Promise.all(this.#open.splice(0).map((end) => end()))
  }

  async quiesce(): Promise<void> {
    const { admin, findings, ledger } = this.#world
    await this.finish()
    await findings.eventually('proxied-consumer-stalled', async () => {
      await this.#consume()
      const lacking = [...this.#model.messages.values()].find((message) => {
        return ledger.isRequired(message) && !this.#received.has(message.id)
      })
      if (lacking !== undefined) return `it lacks ${lacking.id}`
      const { lag } = await admin.groups.progress(group.name)
      return lag === 0 || `its lag is ${lag}`
    })
  }

  async onAgreed(): Promise<void> {
    const world = this.#world
    for (const shard of world.group.members) {
      const counts = await world.findings.insist('shard-serves', () => queueCounts(world, shard))
      world.topicTable.check(shard.name, counts)
    }
  }

  /** Every shard takes messages and delivers them. */
  async exercise(): Promise<void> {
    this.#sources.clear()
    await this.#world.findings.insist('shard-unused', async () => {
      await this.#consume()
      if (this.#sources.size === this.#world.group.members.length) return true
      await Promise.all(this.#world.group.members.map(() => this.#send('plain')))
      return `messages came only from [${[...this.#sources].join()}]`
    })
  }

  async #send(kind: Kind): Promise<void> {
    const message = this.#model.newMessage({ kind, queueId: 0, padding: 90 })
    this.#sentMs.set(message.id, Date.now())
    const send = async (fields: object): Promise<Decoded> => {
      const messages = [messageOf(topic.name, message.body, fields)]
      return (await this.#ask('SendMessage', { messages })).entries[0]
    }
    if (kind === 'plain') {
      await send({})
      message.fate = 'required'
    } else if (kind === 'recalled') {
      const seconds = Math.ceil(Date.now() / 1000) + RECALLED_AFTER_SECONDS
      const { recallHandle } = await send({ messageType: 'DELAY', deliveryTimestamp: { seconds } })
      await this.#ask('RecallMessage', { topic, recallHandle })
      message.fate = 'forbidden'
    } else {
      message.fate = 'forbidden'
      const receipt = await send({ messageType: 'TRANSACTION' })
      this.#open.push(() => this.#end(message, receipt))
    }
  }

  /** The producer answers no check, so only this call can end the transaction. */
  async #end(message: ModelMessage, { messageId, transactionId }: Decoded): Promise<void> {
    const resolution = message.kind === 'committed' ? 'COMMIT' : 'ROLLBACK'
    if (resolution === 'COMMIT') message.fate = 'required'
    await this.#world.findings.insist('proxied-transaction', async () => {
      const request = { topic, messageId, transactionId, resolution }
      const [{ status }] = await call(this.#world.group.proxyAddress, 'EndTransaction', request)
      return !PASSING.test(status.code) || `${status.code}: ${status.message}`
    })
  }

  /** Receives once from each shard in the route, and acknowledges. */
  async #consume(): Promise<void> {
    const { proxyAddress } = this.#world.group
    const endpoints = { scheme: 'IPv4', addresses: [parseAddress(proxyAddress)] }
    const { assignments } = await this.#ask('QueryAssignment', { topic, group, endpoints })
    for (const { messageQueue } of assignments) {
      const askedMs = Date.now()
      const request = receiveRequest(group.name, topic.name, {
        messageQueue,
        invisibleDuration: { seconds: INVISIBLE_SECONDS },
        longPollingTimeout: { seconds: 0 },
      })
      const responses = await call(proxyAddress, 'ReceiveMessage', request)
      const messages = responses.flatMap(({ message }) => message ?? [])
      if (messages.length === 0) continue
      for (const { body } of messages) this.#check(Buffer.from(body).toString())
      this.#sources.add(messageQueue.broker.name)
      await this.#acknowledge(messages, askedMs)
    }
  }

  async #acknowledge(messages: readonly Decoded[], askedMs: number): Promise<void> {
    const { findings, group: servers } = this.#world
    const entries = messages.map(({ systemProperties: { receiptHandle } }) => ({ receiptHandle }))
    const [{ status }] = await call(servers.proxyAddress, 'AckMessage', { group, topic, entries })
    const isExcused =
      servers.timeline.hasFaultSince(askedMs) || Date.now() - askedMs > INVISIBLE_SECONDS * 1000
    if (PASSING.test(status.code) || isExcused) return
    if (status.code !== 'OK')
      findings.add('proxied-ack-rejected', `${status.code}: ${status.message}`)
    for (const { body } of messages) this.#acknowledged.add(idOf(Buffer.from(body).toString()))
  }

  #check(body: string): void {
    const { findings, ledger } = this.#world
    const id = idOf(body)
    const message = this.#model.messages.get(id)
    if (message?.body !== body) findings.add('proxied-consumer-invents', `it got ${body}`)
    if (message?.fate === 'forbidden') findings.add(`withdrawn-${message.kind}-message`, id)
    if (this.#received.has(id)) ledger.duplicateCount += 1
    this.#received.add(id)
    if (!this.#acknowledged.has(id) || ledger.timeline.hasFaultSince(this.#sentMs.get(id)!)) return
    findings.add('proxied-consumer-duplicate', `${id} came again after its acknowledgement`)
  }

  /** @throws {Rejection} */
  async #ask(method: string, request: object): Promise<Decoded> {
    const [response] = await call(this.#world.group.proxyAddress, method, request)
    const { code, message } = response.status
    if (code !== 'OK') throw new Rejection(`${method} gets ${code}: ${message}`)
    return response
  }
}

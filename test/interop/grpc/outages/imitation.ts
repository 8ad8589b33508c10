/**
 * Makes the calls of one of Apache's clients, with its headers. It keeps its first routes, as a
 * client must whose endpoint is down.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseAddress } from '../../../../net/remoting/address.ts'
import {
  bodiesOf,
  type Decoded,
  GrpcClient,
  messageOf,
  receiveRequest,
  responsesOf,
} from '../../../net/grpc/grpc-client.ts'
import type { Connection, Outgoing, Subscription } from '../requests.ts'
import type { Library } from './application.ts'

const RETRY_MS = 1000

interface Endpoints {
  readonly addresses: readonly { readonly host: string; readonly port: number }[]
}

/** As in the headers of its calls. */
export interface Identity {
  readonly language: string
  readonly version: string
}

export function imitationOf(identity: Identity): Library {
  return async (settings, consume) => {
    const client = new Imitation(identity, settings)
    for (const topic of settings.topics) await client.subscribe(topic, consume)
    return (message) => client.send(message)
  }
}

class Imitation {
  readonly #identity: Identity
  readonly #settings: Connection & Subscription
  readonly #given: Endpoints
  /** The endpoints of each topic's queues. */
  readonly #routes = new Map<string, readonly Endpoints[]>()
  readonly #connections = new Map<string, Promise<GrpcClient>>()

  constructor(identity: Identity, settings: Connection & Subscription) {
    this.#identity = identity
    this.#settings = settings
    this.#given = { addresses: settings.endpoints.split(';').map((one) => parseAddress(one)) }
  }

  async subscribe(name: string, consume: (body: string) => void): Promise<void> {
    const query = { topic: { name }, group: { name: this.#settings.group }, endpoints: this.#given }
    const [{ messageQueues }] = await this.#call(this.#given, 'QueryRoute', query)
    const [{ assignments }] = await this.#call(this.#given, 'QueryAssignment', query)
    this.#routes.set(
      name,
      messageQueues.map(({ broker }: Decoded) => broker.endpoints),
    )
    for (const { messageQueue } of assignments) void this.#consume(messageQueue, consume)
  }

  /** A message group has one queue, by its last character. Other messages try a second one. */
  send({ topic, body, tag, messageGroup }: Outgoing): Promise<unknown> {
    const route = this.#routes.get(topic)!
    const messages = [messageOf(topic, body, { tag, messageGroup })]
    const sendTo = (at: number) =>
      this.#call(route[at % route.length]!, 'SendMessage', { messages })
    if (messageGroup === undefined) return sendTo(0).catch(() => sendTo(1))
    return sendTo(messageGroup.charCodeAt(messageGroup.length - 1))
  }

  async #consume(messageQueue: Decoded, consume: (body: string) => void): Promise<never> {
    const { expression, group } = this.#settings
    const { broker, topic } = messageQueue
    const request = receiveRequest(group, topic.name, {
      messageQueue,
      filterExpression: { type: 'TAG', expression },
      invisibleDuration: { seconds: 10 },
    })
    const receive = async () => {
      const responses = await this.#call(broker.endpoints, 'ReceiveMessage', request)
      const messages = responses.flatMap(({ message }) => message ?? [])
      const entries = messages.map(({ systemProperties }) => systemProperties)
      for (const body of bodiesOf(messages)) consume(body)
      await this.#call(broker.endpoints, 'AckMessage', { group: { name: group }, topic, entries })
    }
    for (;;) await receive().catch(() => sleep(RETRY_MS))
  }

  async #call(endpoints: Endpoints, method: string, request: object): Promise<Decoded[]> {
    const { language, version } = this.#identity
    // Go's client makes no call while it dials a dead address.
    const dialed = language === 'GO' ? [this.#given, ...this.#routes.values()].flat() : []
    for (const one of dialed) await this.#reach(one)
    const headers = { 'x-mq-language': language, 'x-mq-client-version': version }
    const call = (await this.#reach(endpoints)).start(method, request, headers)
    call.stream.setTimeout(this.#settings.requestTimeoutMs!, () => call.stream.destroy())
    const responses = await responsesOf(call)
    const { code, message } = responses[0].status
    if (code !== 'OK') throw new Error(`${code}: ${message}`)
    return responses
  }

  /** Takes the first address that accepts a connection. */
  #reach({ addresses: [first, ...others] }: Endpoints): Promise<GrpcClient> {
    const client = this.#connect(`${first!.host.replace(/^ipv4:/, '')}:${first!.port}`)
    return others.length === 0 ? client : client.catch(() => this.#reach({ addresses: others }))
  }

  #connect(address: string): Promise<GrpcClient> {
    if (!this.#connections.has(address)) {
      const { group: clientId, tls } = this.#settings
      const secured = tls === true && { tls: { rejectUnauthorized: false, servername: 'mq.test' } }
      const client = new GrpcClient(address, { clientId, ...secured })
      // As in gRPC, calls fail at once during the backoff.
      client.session.once('close', () =>
        setTimeout(() => this.#connections.delete(address), RETRY_MS),
      )
      this.#connections.set(address, client.connected())
    }
    return this.#connections.get(address)!
  }
}

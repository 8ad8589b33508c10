/** Producers of both protocols that come and go, plain and encrypted, and are busy now and then. */
import { randomUUID } from 'node:crypto'
import { encodeRequest, GrpcConnection } from '../../bench/versus/grpc/grpc-connection.ts'
import { Producer, PushConsumer } from '../../net/client/index.ts'
import { ClientType, MessageType } from '../../net/grpc/protocol/messages.ts'
import { Ledger } from './ledger.ts'
import { createTopic } from './side-loads.ts'
import { PATIENCE, Repeated, type SoakLoad, type SoakPlace } from './soak-load.ts'

const TOPIC = 'Churn'
const CLIENT_COUNT = 100
const REPLACE_EVERY_MS = 200
/** Long enough for connections to move to the network threads, and back. */
const RUSH_MS = 1500
const RUSH_EVERY_MS = 60_000

interface Client {
  send(body: string): Promise<unknown>
  close(): Promise<void> | void
}

export class ChurningClients implements SoakLoad {
  readonly ledger = new Ledger('churn')
  joinedCount = 0
  readonly #place: SoakPlace
  readonly #ca: Buffer
  readonly #clients: Client[] = []
  #reader!: PushConsumer
  #churning!: Repeated
  #rushedMs = performance.now()

  constructor(place: SoakPlace, ca: Buffer) {
    this.#place = place
    this.#ca = ca
  }

  async start(): Promise<void> {
    await createTopic(this.#place, TOPIC)
    this.#reader = await PushConsumer.start({
      nameServers: [this.#place.broker.nameServer],
      tls: { ca: this.#ca },
      group: 'churn',
      consumeFrom: 'first',
      subscriptions: { [TOPIC]: '*' },
      onMessage: async ([message]) => {
        this.ledger.settle(Number(message!.body.toString()), 'reader')
        return 'success'
      },
    })
    this.#churning = new Repeated(
      () => this.#step(),
      () => REPLACE_EVERY_MS,
    )
  }

  check(): void {
    this.#churning.check()
  }

  stop(): Promise<void> {
    return this.#churning.stop()
  }

  async close(): Promise<void> {
    for (const client of [this.#reader, ...this.#clients]) await client.close()
  }

  async #step(): Promise<void> {
    const { random } = this.#place
    const isEncrypted = random.below(2) === 0
    const client = await (random.below(3) === 0 ? this.#grpc(isEncrypted) : this.#own(isEncrypted))
    this.#clients.push(client)
    this.joinedCount += 1
    await this.#send(client)
    if (this.#clients.length > CLIENT_COUNT) await this.#clients.shift()!.close()
    if (performance.now() < this.#rushedMs + RUSH_EVERY_MS) return
    this.#rushedMs = performance.now()
    const rushes = this.#clients.map(async (one) => {
      while (performance.now() < this.#rushedMs + RUSH_MS) await this.#send(one)
    })
    await Promise.all(rushes)
  }

  #send(client: Client): Promise<unknown> {
    return client.send(String(this.ledger.open(['reader'])))
  }

  async #own(isEncrypted: boolean): Promise<Client> {
    const producer = await Producer.start({
      ...PATIENCE,
      ...(isEncrypted && { tls: { ca: this.#ca } }),
      nameServers: [this.#place.broker.nameServer],
      group: `churn-${this.joinedCount}`,
    })
    return { send: (body) => producer.send({ topic: TOPIC, body }), close: () => producer.close() }
  }

  async #grpc(isEncrypted: boolean): Promise<Client> {
    const topic = { name: TOPIC }
    const settings = { clientType: ClientType.PRODUCER, publishing: { topics: [topic] } }
    const connection = await GrpcConnection.open(this.#place.broker.address, isEncrypted, settings)
    const send = (body: string) => {
      const systemProperties = { messageId: randomUUID(), messageType: MessageType.NORMAL }
      const messages = [{ topic, systemProperties, body: Buffer.from(body) }]
      return connection.call('SendMessage', encodeRequest('SendMessage', { messages }))
    }
    return { send, close: () => connection.close() }
  }
}

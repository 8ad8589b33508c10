/** Transactional messages, decided at once or only when the broker checks. */
import { type TransactionDecision, TransactionProducer } from '../../../../net/client/index.ts'
import { type Capability, operation } from '../capability.ts'
import { idOf, type ModelMessage, type TopicModel } from '../model/topic-model.ts'
import { BROKER_NAME } from '../servers/settings.ts'
import { physicalOffsetOf, TOPICS, type World } from '../world.ts'
import { whenDelivered } from './topics.ts'

type Outcome = 'commit' | 'rollback'

export function transactions(world: World): Capability {
  return new Transactions(world)
}

class Transactions implements Capability {
  readonly #world: World
  /** The local transactions that have run, by message id. */
  readonly #decisions = new Map<string, TransactionDecision>()
  readonly #open = new Map<ModelMessage, Outcome>()
  #producer: TransactionProducer | undefined

  readonly operations = {
    sendInTransaction: operation({
      weight: 5,
      cases: [
        { outcome: 'commit', staysOpen: false },
        { outcome: 'rollback', staysOpen: false },
        { staysOpen: true },
      ],
      choices: {
        topic: TOPICS,
        count: [1, 5],
        outcome: ['commit', 'commit', 'rollback'],
        staysOpen: [false, true],
      },
      run: async ({ topic: name, count, outcome, staysOpen }) => {
        const topic = await this.#world.topic(name)
        const send = () => this.#send(topic, outcome, staysOpen)
        const insist = () => this.#world.findings.insist('send', send)
        await Promise.all(Array.from({ length: count }, insist))
        return true
      },
    }),
    endTransactions: operation({
      weight: 1,
      preparation: 'sendInTransaction staysOpen=true',
      choices: {},
      run: async () => this.#endAll(),
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    this.#producer = await TransactionProducer.start({
      ...this.#world.producerOptions,
      group: 'shop-payments',
      checkTransaction: ({ body }) => this.#decisions.get(idOf(body.toString())) ?? 'rollback',
    })
  }

  async finish(): Promise<void> {
    this.#endAll()
    await whenDelivered(this.#world, 'transactional')
  }

  async close(): Promise<void> {
    await this.#producer?.destroy(new Error('the run is over'))
  }

  async #send(topic: TopicModel, outcome: Outcome, staysOpen: boolean): Promise<true> {
    const queueId = topic.queues.length - 1
    const message = topic.newMessage({ kind: 'transactional', queueId, isAtLeastOnce: true })
    message.fate = 'forbidden'
    const result = await this.#producer!.sendInTransaction(
      { topic: topic.name, body: message.body },
      async () => {
        this.#decisions.set(message.id, 'unknown')
        if (staysOpen) this.#open.set(message, outcome)
        else this.#end(message, outcome)
        return staysOpen ? 'unknown' : outcome
      },
      { queue: { topic: topic.name, brokerName: BROKER_NAME, queueId } },
    )
    message.physicalOffset = physicalOffsetOf(result)
    return true
  }

  #endAll(): boolean {
    const openCount = this.#open.size
    for (const [message, outcome] of this.#open) this.#end(message, outcome)
    this.#open.clear()
    return openCount > 0
  }

  #end(message: ModelMessage, outcome: Outcome): void {
    this.#decisions.set(message.id, outcome)
    if (outcome === 'commit') message.fate = 'required'
  }
}

/** Transactional messages, decided at once or only when the broker checks. */
import { type TransactionDecision, TransactionProducer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { COMMIT, ROLLBACK } from '../../../helpers/transactions.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import { idOf, type ModelMessage, type TopicModel } from '../model/topic-model.ts'
import { type Acknowledged, LOAD_TOPIC, physicalOffsetOf, TOPICS, type World } from '../world.ts'
import { whenDelivered } from './topics.ts'

const GROUP = 'shop-payments'

type Outcome = 'commit' | 'rollback'

export function transactions(world: World): Capability {
  return new Transactions(world)
}

class Transactions implements Capability {
  readonly #world: World
  /** The local transactions that have run, by message id. */
  readonly #decisions = new Map<string, TransactionDecision>()
  readonly #open = new Map<ModelMessage, Outcome>()
  /** The term in which the broker acknowledged the end of a transaction, by message id. */
  readonly #endedEpochs = new Map<string, number>()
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
      group: GROUP,
      checkTransaction: ({ body }) => this.#answer(idOf(body.toString())),
    })
  }

  async load(): Promise<boolean> {
    const topic = await this.#world.topic(LOAD_TOPIC)
    const sends = (['commit', 'commit', 'rollback'] as const).flatMap((outcome) => [
      attempt(() => this.#send(topic, outcome, false)),
      attempt(() => this.#send(topic, outcome, true)),
      attempt(async () => this.#endByRequest(await this.#send(topic, outcome, true), outcome)),
    ])
    const results = await Promise.all(sends)
    // The broker has to ask for these.
    this.#endAll()
    return !results.some((result) => result instanceof Error)
  }

  async finish(): Promise<void> {
    this.#endAll()
    await whenDelivered(this.#world, 'transactional')
  }

  async close(): Promise<void> {
    await this.#producer?.destroy(new Error('the run is over'))
  }

  async #send(topic: TopicModel, outcome: Outcome, staysOpen: boolean): Promise<Acknowledged> {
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
      { queue: { topic: topic.name, brokerName: this.#world.group.brokerName, queueId } },
    )
    message.physicalOffset = physicalOffsetOf(result)
    return { message, result }
  }

  /** The producer does not tell whether the broker acknowledged an end. */
  async #endByRequest({ message, result }: Acknowledged, outcome: Outcome): Promise<void> {
    this.#end(message, outcome)
    const { master, epoch } = await this.#world.group.term()
    await this.#world.ask(master, RequestCode.END_TRANSACTION, {
      producerGroup: GROUP,
      msgId: result.messageId,
      tranStateTableOffset: result.queueOffset,
      commitLogOffset: physicalOffsetOf(result),
      commitOrRollback: outcome === 'commit' ? COMMIT : ROLLBACK,
    })
    this.#endedEpochs.set(message.id, epoch)
  }

  /** A check may cross the end of its transaction, but only within one term. */
  #answer(id: string): TransactionDecision {
    const { group, findings } = this.#world
    if ((this.#endedEpochs.get(id) ?? Number.POSITIVE_INFINITY) < group.terms.at(-1)!.epoch) {
      findings.add('transaction-reopened', `the broker checks ${id}, whose end it acknowledged`)
    }
    return this.#decisions.get(id) ?? 'rollback'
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

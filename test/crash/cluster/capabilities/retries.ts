/** A push consumer that fails each message a given number of times: retries and dead letters. */
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { PushConsumer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { type Capability, operation } from '../capability.ts'
import { RetryModel } from '../model/retry-model.ts'
import { idOf, kindOf, type TopicModel } from '../model/topic-model.ts'
import { ADMIN } from '../servers/settings.ts'
import { RETRY_DELAYS_MS } from '../servers/single-broker.ts'
import { AUDIT_GROUP, PULL_CODES, type World } from '../world.ts'

const TOPIC = 'ShopJobs'
const GROUP = 'shop-workers'
/** The number of attempts that fail, by kind of message. */
const FAILURE_COUNTS = { easy: 0, hard: 1, harder: 2, hopeless: Number.POSITIVE_INFINITY }

type Kind = keyof typeof FAILURE_COUNTS

const KINDS = Object.keys(FAILURE_COUNTS) as Kind[]

export function retries(world: World): Capability {
  return new Retries(world)
}

class Retries implements Capability {
  readonly #world: World
  readonly #models = new Map<string, RetryModel>()
  #topic!: TopicModel
  #consumer: PushConsumer | undefined
  #deadOffset = 0

  readonly operations = {
    sendJob: operation({
      weight: 2,
      choices: { kind: KINDS },
      run: ({ kind }) => this.#tryToSend(kind),
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC)
    await this.#world.consumerGroup(GROUP)
    this.#consumer = await PushConsumer.start({
      ...this.#world.clientOptions,
      group: GROUP,
      subscriptions: { [TOPIC]: '*' },
      consumeFrom: 'first',
      reconsumeTimesMax: RETRY_DELAYS_MS.length,
      persistIntervalMs: 200,
      onMessage: async ([message]) => {
        return this.#modelOf(message!.body)?.attempt(message!) === true ? 'later' : 'success'
      },
    })
  }

  load(): Promise<boolean> {
    return this.#tryToSend(KINDS[this.#topic.messages.size % KINDS.length]!)
  }

  /** No fault meets the messages that it adds, so their attempts are exact. */
  async finish(): Promise<void> {
    const { findings, ledger } = this.#world
    await Promise.all(KINDS.map((kind) => this.#world.send(this.#topic, { kind, queueId: 0 })))
    await findings.eventually('retry-stalled', async () => {
      await this.#readDeadLetters()
      const [first, ...others] = [...this.#topic.messages.values()].filter((message) => {
        return ledger.isRequired(message) && this.#models.get(message.id)?.isSettled !== true
      })
      return first === undefined || `${first.id} and ${others.length} more are not settled`
    })
  }

  async close(): Promise<void> {
    await this.#consumer?.destroy(new Error('the run is over'))
  }

  async #tryToSend(kind: Kind): Promise<boolean> {
    const sent = await this.#world.tryToSend(this.#topic, { kind, queueId: 0, padding: 200 })
    return typeof sent !== 'string'
  }

  #modelOf(body: Buffer): RetryModel | undefined {
    const { findings, ledger } = this.#world
    const id = idOf(body.toString())
    const sent = this.#topic.messages.get(id)
    if (sent === undefined) findings.add('retry-invented', `${GROUP} has ${id}`)
    else if (!this.#models.has(id)) {
      const rules = { topic: TOPIC, delaysMs: RETRY_DELAYS_MS }
      this.#models.set(id, new RetryModel(sent, FAILURE_COUNTS[kindOf(id) as Kind], rules, ledger))
    }
    return this.#models.get(id)
  }

  async #readDeadLetters(): Promise<void> {
    const { master } = await this.#world.group.term()
    const place = { consumerGroup: AUDIT_GROUP, queueOffset: this.#deadOffset, maxMsgNums: 1000 }
    const fields = pullFields(`%DLQ%${GROUP}`, place)
    const options = { credentials: ADMIN, accepted: [...PULL_CODES, ResponseCode.TOPIC_NOT_EXIST] }
    const pulled = await this.#world.ask(master, RequestCode.PULL_MESSAGE, fields, options)
    for (const letter of messagesIn(pulled.body)) this.#modelOf(letter.body)?.observeDead(letter)
    this.#deadOffset = Number(pulled.extFields.get('nextBeginOffset') ?? this.#deadOffset)
  }
}

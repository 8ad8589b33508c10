/** A push consumer of lite topics, some of which are slow or fail. The others have to go on. */
import { PushConsumer } from '../../../../net/client/index.ts'
import { defaultSubscriptionGroup } from '../../../../net/protocol/subscription-group.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import type { World } from '../world.ts'

const PARENT = 'ShopRooms'
const GROUP = 'shop-rooms'
const HEALTHY = 'healthy'
/** Each stuck name has enough messages to fill the consumer. */
const COUNT_MAX = 4

export class LiteIsolation implements Capability {
  readonly #world: World
  readonly #missing = new Set<string>()
  /** The names for which the listener has been called. */
  readonly #called = new Set<string>()
  /** Given while names are stuck. */
  #recovery: PromiseWithResolvers<void> | undefined
  #consumer: PushConsumer | undefined

  readonly operations = {
    /** The name stays stuck until `checkDelivery`. */
    stallLite: operation({
      weight: 1,
      choices: { name: ['slow', 'failing'] },
      run: async ({ name }) => {
        this.#consumer ??= await this.#startConsumer()
        this.#recovery ??= Promise.withResolvers()
        for (let at = 0; at < COUNT_MAX; at += 1) await this.#send(name)
        return this.#insist(async () => this.#called.has(name) || `${name} is not delivered`)
      },
    }),
    passStalledLite: operation({
      weight: 1,
      choices: {},
      run: async () => {
        if (this.#recovery === undefined) return false
        const id = await this.#send(HEALTHY)
        return this.#insist(async () => !this.#missing.has(id) || `${id} waits for other names`)
      },
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  /** Lets the stuck names recover. */
  async finish(): Promise<void> {
    this.#recovery?.resolve()
    this.#recovery = undefined
    this.#called.clear()
    const missing = this.#missing
    await this.#insist(async () => missing.size === 0 || `${GROUP} lacks [${[...missing].join()}]`)
  }

  async close(): Promise<void> {
    this.#recovery?.resolve()
    await this.#consumer?.destroy(new Error('the run is over'))
  }

  #insist(poll: () => Promise<true | string>): Promise<true> {
    return this.#world.findings.insist('lite-isolation', poll)
  }

  /** @returns the id of a message that was acknowledged */
  async #send(liteTopic: string): Promise<string> {
    const world = this.#world
    const producer = await world.producer()
    const sent = await world.findings.insist('send', async () => {
      world.ledger.messageCount += 1
      const id = `${liteTopic}-${world.ledger.messageCount}`
      this.#missing.add(id)
      const result = await attempt(() => producer.send({ topic: PARENT, liteTopic, body: id }))
      if (!(result instanceof Error) && result.status === 'SEND_OK') return { id }
      this.#missing.delete(id)
      return result instanceof Error ? result.message : result.status
    })
    return sent.id
  }

  async #startConsumer(): Promise<PushConsumer> {
    const world = this.#world
    const topic = {
      ...{ topicName: PARENT, readQueueNums: 1, writeQueueNums: 1 },
      ...{ perm: 6, order: false, topicFilterType: 'SINGLE_TAG', topicSysFlag: 0 },
      attributes: new Map([['+message.type', 'LITE']]),
    }
    const attributeChanges = `+lite.bind.topic=${PARENT}`
    await world.decide('master', async (address) => {
      await world.admin.topics.saveAll(address, [topic])
      await world.admin.groups.save(address, {
        ...defaultSubscriptionGroup(GROUP),
        attributeChanges,
      })
    })
    world.topicTable.write(PARENT, '1', true)
    return PushConsumer.start({
      ...world.clientOptions,
      group: GROUP,
      parentTopic: PARENT,
      liteTopics: ['slow', 'failing', HEALTHY],
      queueCountMax: COUNT_MAX,
      suspendMs: 50,
      invisibleMs: 10_000,
      onMessage: async ([message]) => {
        const name = message!.liteTopic!
        this.#called.add(name)
        if (name === 'failing' && this.#recovery !== undefined) return 'later'
        if (name === 'slow') await this.#recovery?.promise
        this.#missing.delete(message!.body.toString())
        return 'success'
      },
    })
  }
}

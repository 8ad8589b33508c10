/**
 * A light load, with a burst at each fault so that it meets sends in flight, and push consumers
 * that run through all faults: Agena's, concurrent and orderly, and Java's. They fail some messages
 * once.
 */
import { type ConsumeMode, PushConsumer } from '../../../../net/client/index.ts'
import type { JavaToolbox } from '../../../interop/java-toolbox.ts'
import { type Capability, operation } from '../capability.ts'
import { ConsumerModel, FAILING_KIND } from '../model/consumer-model.ts'
import { idOf, kindOf, type TopicModel } from '../model/topic-model.ts'
import { APPLICATION } from '../servers/settings.ts'
import type { World } from '../world.ts'
import { offsetsOf } from './groups.ts'
import { rangesOf } from './topics.ts'

export const TOPIC = 'ShopEvents'
const QUEUE_COUNT = 2
const SEND_INTERVAL_MS = 500
const BURST_COUNT = 8

interface RunningConsumer {
  readonly model: ConsumerModel
  /** Brings the model up to date. */
  collect?(): Promise<void>
  close(): Promise<void>
}

export function pushConsumers(world: World): Capability {
  return new PushConsumers(world)
}

class PushConsumers implements Capability {
  readonly #world: World
  readonly #consumers: RunningConsumer[] = []
  #topic!: TopicModel
  readonly #sending = new Set<Promise<void>>()
  #timer: NodeJS.Timeout | undefined

  readonly operations = {
    failConsumption: operation({
      weight: 2,
      choices: { queueId: [0, 1] },
      run: async ({ queueId }) => {
        await this.#world.send(this.#topic, { kind: FAILING_KIND, queueId })
        return true
      },
    }),
    awaitConsumers: operation({
      weight: 0,
      choices: {},
      run: () => this.exercise().then(() => true),
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    const { java } = this.#world
    this.#topic = await this.#world.topic(TOPIC, QUEUE_COUNT)
    await this.#startAgena('concurrently')
    await this.#startAgena('orderly')
    if (java !== undefined) await this.#startJava(java)
    this.resume()
  }

  async quiesce(): Promise<void> {
    await this.#stopSending()
    await this.#whenConsumed()
    await this.#world.findings.eventually('consumer-commits', async () => {
      const { master } = await this.#world.group.term()
      const offsets = await offsetsOf(this.#world, master)
      for (const { queueId, maxOffset } of await rangesOf(this.#world, master, TOPIC)) {
        for (const { model } of this.#consumers) {
          const offset = offsets[`${TOPIC}@${model.group} ${queueId}`] ?? 0
          if (offset === maxOffset) continue
          return `${model.group} is at ${offset} of ${maxOffset} in queue ${queueId}`
        }
      }
      return true
    })
  }

  resume(): void {
    this.#timer = setInterval(() => {
      if (this.#sending.size === 0 && !this.#world.isQuiet) this.#load(1)
    }, SEND_INTERVAL_MS)
  }

  async beforeFault(): Promise<void> {
    if (this.#timer !== undefined) this.#load(BURST_COUNT)
  }

  async exercise(): Promise<void> {
    for (const queueId of this.#topic.queues.keys()) {
      await this.#world.send(this.#topic, { kind: 'plain', queueId })
    }
    await this.#whenConsumed()
  }

  async close(): Promise<void> {
    await this.#stopSending()
    await Promise.all(this.#consumers.map((consumer) => consumer.close()))
  }

  /** Starts to send `count` messages to each queue. */
  #load(count: number): void {
    for (const queueId of this.#topic.queues.keys()) {
      const sending = this.#sendInOrder(queueId, count).finally(() => this.#sending.delete(sending))
      this.#sending.add(sending)
    }
  }

  async #sendInOrder(queueId: number, count: number): Promise<void> {
    for (let sent = 0; sent < count; sent += 1) {
      await this.#world.tryToSend(this.#topic, { kind: 'plain', queueId, padding: 200 })
    }
  }

  async #stopSending(): Promise<void> {
    clearInterval(this.#timer)
    this.#timer = undefined
    await Promise.all(this.#sending)
  }

  /** Waits until each consumer has all messages that are acknowledged now. */
  async #whenConsumed(): Promise<void> {
    const { ledger, findings } = this.#world
    const sent = [...this.#topic.messages.values()].filter((one) => ledger.isRequired(one))
    const waits = this.#consumers.map((consumer) => {
      return findings.eventually(`${consumer.model.name}-stalled`, async () => {
        await consumer.collect?.()
        const [first, ...others] = sent.filter(({ id }) => !consumer.model.hasConsumed(id))
        return first === undefined || `it lacks ${first.id} and ${others.length} more`
      })
    })
    await Promise.all(waits)
  }

  async #newModel(name: string, isOrderly: boolean): Promise<ConsumerModel> {
    const model = new ConsumerModel(name, isOrderly, this.#topic, this.#world.ledger)
    await this.#world.consumerGroup(model.group)
    return model
  }

  async #startAgena(consumeMode: ConsumeMode): Promise<void> {
    const isOrderly = consumeMode === 'orderly'
    const model = await this.#newModel(isOrderly ? 'orderly-consumer' : 'consumer', isOrderly)
    const consumer = await PushConsumer.start({
      ...this.#world.clientOptions,
      group: model.group,
      subscriptions: { [TOPIC]: '*' },
      consumeFrom: 'first',
      consumeMode,
      persistIntervalMs: 500,
      suspendMs: 50,
      async onMessage(messages, context) {
        const message = messages[0]!
        const id = idOf(message.body.toString())
        const { reconsumeTimes, queueOffset, queue } = message
        model.deliver({ id, queueId: queue.queueId, queueOffset, reconsumeTimes, atMs: Date.now() })
        context.delayLevel = 1
        return kindOf(id) === FAILING_KIND && !model.hasConsumed(id) ? 'later' : 'success'
      },
    })
    this.#consumers.push({ model, close: () => consumer.destroy(new Error('the run is over')) })
  }

  async #startJava(java: JavaToolbox): Promise<void> {
    const model = await this.#newModel('java-consumer', false)
    const { consumer, failure } = await java.startConsumer({
      ...APPLICATION,
      nameServer: this.#world.group.nameServerAddress,
      group: model.group,
      topic: TOPIC,
      expression: '*',
      rules: [{ body: FAILING_KIND, times: 1, answer: 'later', delayLevel: 1 }],
    })
    if (consumer === undefined) throw new Error(`Java's consumer does not start: ${failure}`)
    let skip = 0
    this.#consumers.push({
      model,
      async collect() {
        const wait = { skip, count: 0, timeoutMs: 0, quietMs: 0 }
        for (const { body, startMs, ...place } of await java.awaitMessages(consumer, wait)) {
          model.deliver({ ...place, id: idOf(body), atMs: startMs })
          skip += 1
        }
      },
      close: () => java.stopConsumer(consumer),
    })
  }
}

/**
 * Two consumers that pop the load of `push-consumers.ts` through all faults, one concurrently and
 * one in order. They let some messages time out once, and acknowledge others at whichever broker
 * leads a moment later.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { storedTopicOf } from '../../../../net/protocol/pop/retry-topics.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { ackFields, type Popped, popFields, poppedIn } from '../../../helpers/pop-requests.ts'
import type { Capability } from '../capability.ts'
import { Abort, attempt } from '../model/findings.ts'
import { idOf, type TopicModel } from '../model/topic-model.ts'
import type { World } from '../world.ts'
import { offsetsOf } from './groups.ts'
import { TOPIC } from './push-consumers.ts'
import { rangesOf } from './topics.ts'

const INVISIBLE_MS = 500
const PAUSE_MS = 100
/** Every so many messages, one is not acknowledged at its first delivery. */
const TIMEOUT_INTERVAL = 7

export function popConsumers(world: World): Capability {
  const consumers = [new PopConsumer(world, false), new PopConsumer(world, true)]
  const all = async (act: (consumer: PopConsumer) => Promise<void>) => {
    await Promise.all(consumers.map(act))
  }
  return {
    operations: {},
    start: () => all((consumer) => consumer.start()),
    quiesce: () => all((consumer) => consumer.drain()),
    close: () => all((consumer) => consumer.close()),
  }
}

/** Describes what the master still has for a group that pops a topic; undefined for nothing. */
export async function popLagOf(
  world: World,
  name: string,
  group: string,
): Promise<string | undefined> {
  const { master } = await world.group.term()
  const offsets = await offsetsOf(world, master)
  const retryTopic = storedTopicOf(name, group, 1)
  const hasRetries = `${retryTopic}@${group} 0` in offsets
  for (const topic of hasRetries ? [name, retryTopic] : [name]) {
    for (const { queueId, maxOffset } of await rangesOf(world, master, topic)) {
      const offset = offsets[`${topic}@${group} ${queueId}`] ?? 0
      if (offset !== maxOffset) return `it is at ${offset} of ${maxOffset} in ${topic}`
    }
  }
  return undefined
}

class PopConsumer {
  readonly #world: World
  readonly #isOrderly: boolean
  readonly #group: string
  readonly #seen = new Set<string>()
  /** When each message was last acknowledged, with or without a response. */
  readonly #ackedMs = new Map<string, number>()
  #topic!: TopicModel
  #running: Promise<void> | undefined
  #isClosed = false

  constructor(world: World, isOrderly: boolean) {
    this.#world = world
    this.#isOrderly = isOrderly
    this.#group = isOrderly ? 'shop-orderly-popper' : 'shop-popper'
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC)
    await this.#world.consumerGroup(this.#group)
    this.#running = this.#run()
  }

  /** Waits until the master has nothing left for the group, which then must have had everything. */
  async drain(): Promise<void> {
    const { findings, ledger } = this.#world
    const isDrained = await findings.eventually(`${this.#group}-stalled`, async () => {
      return (await popLagOf(this.#world, TOPIC, this.#group)) ?? true
    })
    const lost = [...this.#topic.messages.values()].find((message) => {
      return ledger.isRequired(message) && !this.#ackedMs.has(message.id)
    })
    if (isDrained === true && lost !== undefined) {
      findings.add(`${this.#group}-skips`, `${lost.id} is committed, but was never acknowledged`)
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running
  }

  async #run(): Promise<void> {
    try {
      while (!this.#isClosed) await Promise.all([attempt(() => this.#consume()), sleep(PAUSE_MS)])
    } catch (error) {
      if (!(error instanceof Abort)) throw error
    }
  }

  async #consume(): Promise<void> {
    const world = this.#world
    const fields = popFields(TOPIC, this.#group, {
      invisibleTime: INVISIBLE_MS,
      pollTime: INVISIBLE_MS,
      order: this.#isOrderly,
    })
    const accepted = [ResponseCode.POLLING_TIMEOUT]
    const { master } = await world.group.term()
    const response = await world.ask(master, RequestCode.POP_MESSAGE, fields, { accepted })
    const popped = poppedIn(response, TOPIC, this.#group)
    if (popped.length === 0) return
    const { master: nextMaster } = await world.group.term()
    for (const message of popped) {
      const id = idOf(message.body)
      this.#check(id, message)
      const timesOut = !this.#seen.has(id) && this.#seen.add(id).size % TIMEOUT_INTERVAL === 0
      if (timesOut && this.#isOrderly) return
      if (timesOut) continue
      this.#ackedMs.set(id, Date.now())
      await world.ask(nextMaster, RequestCode.ACK_MESSAGE, ackFields(message))
    }
  }

  #check(id: string, { stored }: Popped): void {
    const { findings, ledger } = this.#world
    const ackedMs = this.#ackedMs.get(id)
    if (ackedMs !== undefined) ledger.duplicateCount += 1
    if (ackedMs !== undefined && ledger.timeline.isAgreedBetween(ackedMs, Date.now())) {
      findings.add(`${this.#group}-duplicate`, `${id} came again after all members had its ack`)
    }
    if (!this.#isOrderly) return
    for (const [offset, earlier] of this.#topic.queues[stored.queueId]!.entries) {
      if (offset >= stored.queueOffset || earlier.physicalOffset < ledger.expiredBelow) continue
      if (this.#ackedMs.has(earlier.id)) continue
      findings.add(`${this.#group}-order`, `${id} came before ${earlier.id} was acknowledged`)
    }
  }
}

/**
 * Every acknowledged message reaches every group that reads its topic, or is counted as lost, and
 * no consumer is moved back. Use it without other consumers, whose holds on the log would hide
 * a missing one, and without faults that lose data.
 */
import type { StoredMessage } from '../../../../engine/format/stored-message.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RETRY_PREFIX } from '../../../../net/protocol/system-topics.ts'
import { ConsumeStats } from '../../../../net/protocol/topic-stats.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { type Capability, operation } from '../capability.ts'
import { timesOfLostEnds } from '../model/lost-ends.ts'
import { idOf, type TopicModel } from '../model/topic-model.ts'
import { ADMIN } from '../servers/settings.ts'
import { TOPICS, type World } from '../world.ts'
import { LiteDelivery } from './lite-delivery.ts'
import { LiteIsolation } from './lite-isolation.ts'
import { sealSegment, whenDeleted } from './retention.ts'
import { rangesOf, whenDelivered } from './topics.ts'

const GROUPS = ['shop-a', 'shop-b', 'shop-c'] as const

export function delivery(world: World): Capability {
  return new Delivery(world)
}

/** For brokers with `enableLmq`. */
export function deliveryWithLiteTopics(world: World): Capability {
  const plain = new Delivery(world)
  const lite = new LiteDelivery(world, () => plain.lostBelow)
  const isolation = new LiteIsolation(world)
  const finish = async () => {
    for (const part of [isolation, lite, plain]) await part.finish()
  }
  const checkDelivery = operation({ weight: 1, choices: {}, run: () => finish().then(() => true) })
  return {
    operations: { ...plain.operations, ...lite.operations, ...isolation.operations, checkDelivery },
    start: () => lite.start(),
    finish,
    report: (member) => lite.report(member),
    exercise: () => lite.exercise(),
    close: () => isolation.close(),
  }
}

class Delivery implements Capability {
  readonly #world: World
  readonly #consumers = new Map<string, Consumer>()
  /** Whether retention may have deleted unconsumed messages since the last check. */
  #mayHaveLost = false
  /** The end of the log that has expired without `keepUnconsumedMessages`. */
  lostBelow = 0

  readonly operations = {
    /** A group stays with its first topic. */
    receive: operation({
      weight: 1,
      choices: { group: GROUPS, topic: TOPICS, queueId: [0, 1], fails: [false, true] },
      run: async ({ group, topic, queueId, fails }) => {
        const world = this.#world
        await world.consumerGroup(group)
        const consumer =
          this.#consumers.get(group) ?? new Consumer(world, group, await world.topic(topic))
        this.#consumers.set(group, consumer)
        return consumer.receive(queueId, fails)
      },
    }),
    /** A restart forgets the setting, so none may come between `keeps=true` and the check. */
    expire: operation({
      weight: 1,
      choices: { keeps: [false, true] },
      run: ({ keeps }) => this.#expire(keeps).then(() => true),
    }),
    checkDelivery: operation({ weight: 1, choices: {}, run: () => this.finish().then(() => true) }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async finish(): Promise<void> {
    const { findings, group, ledger } = this.#world
    for (const consumer of this.#consumers.values()) {
      await findings.insist('message-missed', () => consumer.settle(this.#mayHaveLost))
    }
    this.#mayHaveLost = false
    await whenDeleted(this.#world, ledger.expiredBelow)
    await findings.insist('retention', async () => !(await this.#isLogHeld()) || 'the hold stays')
    if (timesOfLostEnds(group.members).length === 0) return
    findings.add('loss-invented', 'a master checks offsets, although no log has lost its end')
  }

  async #expire(keeps: boolean): Promise<void> {
    const world = this.#world
    const { admin, findings, group, ledger } = world
    const settings = new Map([['keepUnconsumedMessages', `${keeps}`]])
    for (const { address } of group.members) await admin.brokers.updateConfig(address, settings)
    if (!keeps) {
      this.#mayHaveLost = true
      // Until these are in their queues, the broker counts their loss for no group.
      for (const kind of ['delayed', 'transactional']) await whenDelivered(world, kind)
    }
    for (const consumer of this.#consumers.values()) await consumer.whenRetriesAreDue()
    ledger.expiredBelow = await sealSegment(world)
    if (!keeps) this.lostBelow = ledger.expiredBelow
    await findings.insist('retention', async () => {
      const { master } = await group.term()
      for (const member of group.members) member.ageSegments(ledger.expiredBelow)
      if (master.ageSegments(ledger.expiredBelow) === 0) return true
      return (keeps && (await this.#isLogHeld())) || 'old segments stay without a hold'
    })
  }

  async #isLogHeld(): Promise<boolean> {
    const { admin, group } = this.#world
    const { master } = await group.term()
    const { body } = await admin.ask(master.address, RequestCode.GET_BROKER_RUNTIME_INFO)
    return body.includes('keepUnconsumedMessages')
  }
}

/** The only consumer of a group. Like Java's, it commits only in queues that it has read. */
class Consumer {
  readonly #world: World
  readonly #group: string
  readonly #topic: TopicModel
  readonly #retryTopic: string
  /** The ids of the messages that it has consumed, or whose loss was counted. */
  readonly #settled = new Set<string>()
  /** The offsets of its next pulls, which outlast faults. */
  readonly #positions = new Map<string, number>()
  #retryCount = 0
  /** The broker's count at the last check. */
  #lostCount = 0

  constructor(world: World, group: string, topic: TopicModel) {
    this.#world = world
    this.#group = group
    this.#topic = topic
    this.#retryTopic = RETRY_PREFIX + group
  }

  /** Pulls once, and commits. @returns whether it has moved on */
  async receive(queueId: number, fails: boolean, topic = this.#topic.name): Promise<boolean> {
    const world = this.#world
    const queue = { consumerGroup: this.#group, topic, queueId }
    const name = `${this.#group} in queue ${queueId} of ${topic}`
    const queueOffset = this.#positions.get(name) ?? 0
    const { found } = await world.read((master) =>
      world.pull(master, topic, { ...queue, queueOffset }),
    )
    if (found.next < queueOffset) {
      world.findings.add('consumer-rewound', `${name} goes from ${queueOffset} to ${found.next}`)
    }
    for (const message of found.messages) {
      if (fails) await this.#sendBack(message)
      else this.#settled.add(idOf(message.body.toString()))
    }
    this.#positions.set(name, found.next)
    await this.#ask(RequestCode.UPDATE_CONSUMER_OFFSET, { ...queue, commitOffset: found.next })
    return found.next > queueOffset
  }

  async whenRetriesAreDue(): Promise<void> {
    if (this.#retryCount === 0) return
    await this.#world.findings.insist('retry-stalled', async () => {
      const { master } = await this.#world.group.term()
      const [range] = await rangesOf(this.#world, master, this.#retryTopic)
      return range!.maxOffset >= this.#retryCount || `${this.#retryTopic} lacks retries`
    })
  }

  /** Consumes all that is left. @returns what it lacks beyond the counted losses, if anything */
  async settle(mayHaveLost: boolean): Promise<true | string> {
    for (const queueId of this.#topic.queues.keys()) while (await this.receive(queueId, false));
    if (this.#retryCount > 0) while (await this.receive(0, false, this.#retryTopic));
    const { body } = await this.#ask(RequestCode.GET_CONSUME_STATS, { consumerGroup: this.#group })
    const { offsetTable } = decodeBody(ConsumeStats, body)
    const lostCount = offsetTable.reduce((sum, [, { loss }]) => sum + (loss?.lostCount ?? 0), 0)
    const excusedCount = mayHaveLost ? lostCount - this.#lostCount : 0
    const missing = [...this.#topic.messages.values()]
      .filter(({ id, fate }) => fate === 'required' && !this.#settled.has(id))
      .map(({ id }) => id)
    const outcome = `${this.#group} lacks [${missing.join()}], and ${excusedCount} count as lost`
    // A fault can undo commits, so the count may be higher.
    if (missing.length > excusedCount) return outcome
    this.#world.findings.trace(outcome)
    for (const id of missing) this.#settled.add(id)
    this.#lostCount = lostCount
    return true
  }

  async #sendBack({ physicalOffset: offset }: StoredMessage): Promise<void> {
    const fields = { group: this.#group, offset, delayLevel: 1, unitMode: false }
    await this.#ask(RequestCode.CONSUMER_SEND_MSG_BACK, fields)
    this.#retryCount += 1
  }

  #ask(code: number, fields: Fields) {
    const world = this.#world
    return world.findings.insist('master-serves', async () =>
      world.ask((await world.group.term()).master, code, fields, { credentials: ADMIN }),
    )
  }
}

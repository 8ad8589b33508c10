/** Consumer groups, their offsets and resets, with consumers whose every request is a step. */
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResetOffsetBody } from '../../../../net/protocol/reset-offset.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { type Capability, operation } from '../capability.ts'
import { ABSENT } from '../model/decision-table.ts'
import { attempt } from '../model/findings.ts'
import { timesOfLostEnds } from '../model/lost-ends.ts'
import { ReaderModel } from '../model/reader-model.ts'
import type { TopicModel } from '../model/topic-model.ts'
import type { Member } from '../servers/member.ts'
import { GROUPS, TOPICS, VIA, type World } from '../world.ts'

type Via = (typeof VIA)[number]

const ALL = 1_000
/** The timestamps by which a reset names the ends of a queue. */
const RESET_TIMESTAMPS = { start: 0, end: -1 }

/** A group in one queue. */
interface Reader {
  readonly group: string
  readonly topic: TopicModel
  readonly queueId: number
  readonly model: ReaderModel
}

export function groups(world: World): Capability {
  return new Groups(world)
}

class Groups implements Capability {
  readonly #world: World
  #readers: Reader[] = []

  readonly operations = {
    saveGroup: operation({
      weight: 1,
      cases: [{ via: 'slave' }],
      choices: { group: GROUPS, retries: [3, 5, 8], via: VIA },
      run: async ({ group, retries, via }) => {
        await this.#world.saveGroup(group, retries, via)
        return true
      },
    }),
    deleteGroup: operation({
      weight: 1,
      preparation: 'send; consume',
      choices: { group: GROUPS, via: VIA },
      run: ({ group, via }) => this.#delete(group, via),
    }),
    consume: operation({
      weight: 10,
      preparation: 'send',
      choices: { group: GROUPS, topic: TOPICS, count: [3, ALL, ALL], isNew: [false, true] },
      run: async ({ group, topic, count, isNew }) => {
        const readers = await this.#readersOf(group, topic)
        if (isNew) for (const { model } of readers) model.position = undefined
        const counts = await Promise.all(readers.map((reader) => this.#consume(reader, count)))
        return counts.some((consumed) => consumed > 0)
      },
    }),
    resetOffsets: operation({
      weight: 3,
      cases: [{ to: 'start' }, { to: 'end' }],
      preparation: 'send count=5; consume count=3',
      choices: { group: GROUPS, topic: TOPICS, to: ['start', 'start', 'end'], via: VIA },
      run: ({ group, topic, to, via }) => this.#reset(group, topic, RESET_TIMESTAMPS[to], via),
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async check(): Promise<void> {
    const { master, found } = await this.#world.read((member) => this.#retryLimits(member))
    this.#world.groupTable.check(master.name, found)
    await this.#checkOffsets()
  }

  async report(member: Member): Promise<Record<string, unknown>> {
    return {
      groups: await this.#retryLimits(member),
      offsets: await offsetsOf(this.#world, member),
    }
  }

  async onAgreed(): Promise<void> {
    for (const [{ model }, offset] of await this.#checkOffsets()) model.agree(offset)
  }

  async exercise(): Promise<void> {
    await Promise.all(this.#allReaders().map((reader) => this.#consume(reader, ALL)))
  }

  /** The readers of all groups and topics that exist, also those that have never consumed. */
  #allReaders(): Reader[] {
    const { groupTable, topics, group: servers } = this.#world
    this.#readers = this.#readers.filter(({ topic }) => !topic.isDeleted)
    for (const group of GROUPS.filter((name) => groupTable.certain(name) !== ABSENT)) {
      for (const topic of TOPICS.flatMap((name) => topics.get(name) ?? [])) {
        const known = this.#readers.filter((one) => one.group === group && one.topic === topic)
        for (let queueId = known.length; queueId < topic.queues.length; queueId += 1) {
          this.#readers.push({ group, topic, queueId, model: new ReaderModel(servers.timeline) })
        }
      }
    }
    return this.#readers
  }

  async #readersOf(group: string, name: string): Promise<Reader[]> {
    await this.#world.consumerGroup(group)
    const topic = await this.#world.topic(name)
    return this.#allReaders().filter((one) => one.group === group && one.topic === topic)
  }

  async #delete(group: string, via: Via): Promise<boolean> {
    const existed = this.#world.groupTable.certain(group) !== ABSENT
    await this.#world.decide(via, (at) => this.#world.admin.groups.deleteOn(at, group, true))
    this.#world.groupTable.write(group, ABSENT, true)
    this.#readers = this.#readers.filter((reader) => reader.group !== group)
    return existed
  }

  async #reset(group: string, topic: string, timestamp: number, via: Via): Promise<true> {
    const readers = await this.#readersOf(group, topic)
    await this.#world.decide(this.#world.ownerFor(via), async (address) => {
      const code = RequestCode.INVOKE_BROKER_TO_RESET_OFFSET
      const { extFields } = requestOf(code, { topic, group, timestamp, isForce: true })
      const { body } = await this.#world.admin.ask(address, code, { extFields })
      for (const [{ queueId }, offset] of decodeBody(ResetOffsetBody, body).offsetTable) {
        readers[queueId]?.model.reset(offset)
      }
    })
    return true
  }

  /** Pulls up to `count` messages and commits, as a consumer does. @returns their number */
  async #consume(reader: Reader, count: number): Promise<number> {
    const { group: consumerGroup, topic, queueId, model } = reader
    const world = this.#world
    if (model.position === undefined) {
      const { master, found } = await world.read((member) => this.#query(member, reader))
      this.#checkOffset(reader, master, found)
      model.position = found
      model.untoldReset = undefined
    }
    const { master, found } = await world.read((member) => {
      const fields = { consumerGroup, queueId, queueOffset: model.position!, maxMsgNums: count }
      return world.pull(member, topic.name, fields)
    })
    const [from, to] = [model.position, found.messages[0]?.queueOffset ?? found.next]
    const isValid = this.#checkMove(reader, master, from, to)
    for (const message of found.messages) topic.observe(message)
    model.position = found.next
    if (found.messages.length === 0 && to !== from && isValid) return this.#consume(reader, count)
    const fromMs = Date.now()
    const commit = { consumerGroup, topic: topic.name, queueId, commitOffset: found.next }
    const result = await attempt(() =>
      world.ask(master, RequestCode.UPDATE_CONSUMER_OFFSET, commit),
    )
    const isTaken = !(result instanceof Error) && result.remark?.includes('were lost') !== true
    model.commit(found.next, fromMs, isTaken)
    return found.messages.length
  }

  /** Only a reset, retention or a loss may move a consumer, and a reset must. */
  #checkMove(reader: Reader, master: Member, from: number, to: number): boolean {
    const { topic, queueId, model } = reader
    const { untoldReset } = model
    model.untoldReset = undefined
    const pull = `${describe(reader)}: a pull from ${from} on ${master.name} continues at ${to}`
    if (untoldReset !== undefined && untoldReset !== to && untoldReset !== from) {
      this.#world.findings.add('reset-ignored', `${pull}, after a reset to ${untoldReset}`)
      return false
    }
    if (to === from || model.mayBeSentTo(to)) return true
    // After a loss, a new connection gets the duplicates that a new consumer would get.
    const isRepeat = to < from && to >= Math.min(...model.possible)
    if (isRepeat && timesOfLostEnds(this.#world.group.members).length > 0) return true
    if (to > from && topic.firstRetained(queueId, from, to) === undefined) return true
    this.#world.findings.add(to > from ? 'consumer-skips' : 'consumer-rewound', pull)
    return false
  }

  async #checkOffsets(): Promise<[Reader, number][]> {
    const readers = this.#allReaders()
    const { master, found } = await this.#world.read((member) => {
      return Promise.all(readers.map((reader) => this.#query(member, reader)))
    })
    return readers.map((reader, at) => {
      this.#checkOffset(reader, master, found[at]!)
      return [reader, found[at]!]
    })
  }

  #checkOffset(reader: Reader, master: Member, offset: number): void {
    const { possible } = reader.model
    if (possible.includes(offset)) return
    const rule = offset > Math.max(...possible) ? 'offset-ahead' : 'offset-behind'
    const expected = `expected ${possible.join(' or ')}`
    this.#world.findings.add(
      rule,
      `${describe(reader)} is at ${offset} on ${master.name}, ${expected}`,
    )
  }

  /** The committed offset. A group without one starts at 0. */
  async #query(member: Member, { group, topic, queueId }: Reader): Promise<number> {
    const fields = { consumerGroup: group, topic: topic.name, queueId, setZeroIfNotFound: false }
    // The checks of the tables report a missing topic or group.
    const accepted = [
      ResponseCode.QUERY_NOT_FOUND,
      ResponseCode.TOPIC_NOT_EXIST,
      ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
    ]
    const code = RequestCode.QUERY_CONSUMER_OFFSET
    const { extFields } = await this.#world.ask(member, code, fields, { accepted })
    return Number(extFields.get('offset') ?? 0)
  }

  async #retryLimits(member: Member): Promise<Record<string, string>> {
    const configs = [...(await this.#world.admin.groups.configs(member.address))]
    return Object.fromEntries(configs.map(([name, group]) => [name, `${group.retryMaxTimes}`]))
  }
}

/** The committed offsets of the application's groups on a member, by `topic@group queueId`. */
export async function offsetsOf(world: World, member: Member): Promise<Record<string, number>> {
  const { body } = await world.admin.ask(member.address, RequestCode.GET_ALL_CONSUMER_OFFSET)
  const own = [...decodeBody(ConsumerOffsetTable, body).offsetTable].filter(([key]) => {
    return key.includes('@shop-')
  })
  return Object.fromEntries(
    own.flatMap(([key, queues]) => [...queues].map(([id, offset]) => [`${key} ${id}`, offset])),
  )
}

function describe({ group, topic, queueId }: Reader): string {
  return `${group} in queue ${queueId} of ${topic.name}`
}

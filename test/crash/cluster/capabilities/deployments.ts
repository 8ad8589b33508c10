/**
 * What operators and deployments do to consumers of every kind. Each acknowledged message is
 * delivered to each group, is excluded by the filter of a member that ran while it waited, or shows
 * in the group's lag. Nothing expires here: `delivery.ts` checks the counts of losses.
 */
import type { Filter } from '../../../../net/client/index.ts'
import { defaultSubscriptionGroup } from '../../../../net/protocol/subscription-group.ts'
import { retryTopicOf } from '../../../../net/protocol/system-topics.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { type Capability, operation } from '../capability.ts'
import { Rejection } from '../model/findings.ts'
import { ADMIN } from '../servers/settings.ts'
import type { World } from '../world.ts'
import { CONSUMER_KINDS, type ConsumerKind, type RunningMember } from './consumer-kinds.ts'

/** The second one exists only after its first `resize`. */
const TOPICS = ['ShopEvents', 'ShopLate'] as const
const QUEUE_COUNTS = [4, 1, 2, 6] as const
const RETRY_QUEUE_COUNTS = [4, 1, 2] as const
const COLORS = ['red', 'green', 'blue'] as const
const KINDS = ['all', ...(Object.keys(CONSUMER_KINDS) as ConsumerKind[])] as const

/** Each filter with the colors that it matches. */
const FILTERS = {
  red: { filter: 'red', colors: ['red'] },
  any: { filter: '*', colors: COLORS },
  notBlue: { filter: 'green || red', colors: ['red', 'green'] },
  redSql: { filter: { sql: "color = 'red'" }, colors: ['red'] },
  anySql: { filter: { sql: 'color IS NOT NULL' }, colors: COLORS },
} satisfies Record<string, { filter: Filter; colors: readonly string[] }>
type FilterName = keyof typeof FILTERS
const FILTER_NAMES = Object.keys(FILTERS) as FilterName[]

interface Sent {
  readonly topic: string
  readonly queueId: number
  readonly color: string
}

export function deployments(world: World): Capability {
  return new Deployments(world)
}

class Deployments implements Capability {
  readonly #world: World
  readonly #folder = temporaryFolder('deployments')
  readonly #groups: readonly Group[]
  /** The queue counts of the topics that exist. */
  readonly #counts = new Map<string, { read: number; write: number }>()
  #sentCount = 0

  readonly operations = {
    /** One message of each color for each queue. A failing one succeeds at its second delivery. */
    emit: operation({
      weight: 6,
      choices: { topic: TOPICS, fails: [false, true] },
      run: ({ fails, topic }) => this.#emit(topic, fails),
    }),
    /** As `mqadmin` does it, with all counts. The first messages follow at once. */
    resize: operation({
      weight: 3,
      choices: { topic: TOPICS, read: QUEUE_COUNTS, write: QUEUE_COUNTS },
      run: ({ read, topic, write }) =>
        this.#resize(topic, read, write).then(() => this.#emit(topic, false)),
    }),
    /** Our commands, without any count. */
    setAttributes: operation({
      weight: 1,
      choices: { topic: TOPICS },
      run: ({ topic }) => this.#setAttributes(topic),
    }),
    setRetryQueues: this.#ofGroups({ count: RETRY_QUEUE_COUNTS }, (group, { count }) =>
      group.save(count),
    ),
    resizeRetries: this.#ofGroups({ count: RETRY_QUEUE_COUNTS }, (group, { count }) =>
      group.resizeRetries(count),
    ),
    join: this.#ofGroups({ filter: FILTER_NAMES }, (group, { filter }) => group.join(filter)),
    leave: this.#ofGroups({ who: ['newest', 'oldest'] }, (group, { who }) => group.leave(who)),
    refilter: this.#ofGroups({ filter: FILTER_NAMES }, (group, { filter }) =>
      group.refilter(filter),
    ),
    canary: this.#ofGroups({ filter: FILTER_NAMES }, async (group, { filter }) => {
      await group.join(filter)
      await group.leave('newest')
    }),
    reset: this.#ofGroups(
      { topic: TOPICS, to: ['first', 'last'] },
      async (group, { to, topic }) => {
        if (this.#counts.has(topic)) await group.reset(topic, to)
      },
    ),
    checkDelivery: operation({ weight: 3, choices: {}, run: () => this.#check().then(() => true) }),
  }

  constructor(world: World) {
    this.#world = world
    const kinds = Object.keys(CONSUMER_KINDS) as ConsumerKind[]
    this.#groups = kinds.map((kind) => new Group(world, kind, this.#folder.path))
  }

  async start(): Promise<void> {
    await this.#resize(TOPICS[0], QUEUE_COUNTS[0], QUEUE_COUNTS[0])
    for (const group of this.#groups) await group.save(1)
    await Promise.all(this.#groups.map((group) => group.join('any')))
    // A group reads a topic from its first commit on.
    await this.#emit(TOPICS[0], false)
    await this.#check()
  }

  /** With all queues readable again, no lag excuses a message. */
  async finish(): Promise<void> {
    await this.#check()
    const most = Math.max(...QUEUE_COUNTS)
    for (const topic of this.#counts.keys()) await this.#resize(topic, most, most)
    for (const group of this.#groups) await group.resizeRetries(Math.max(...RETRY_QUEUE_COUNTS))
    await this.#check()
  }

  async close(): Promise<void> {
    await Promise.all(this.#groups.map((group) => group.close()))
    this.#folder[Symbol.dispose]()
  }

  #ofGroups<const Choices extends Record<string, readonly (string | number)[]>>(
    choices: Choices,
    change: (group: Group, chosen: { [Name in keyof Choices]: Choices[Name][number] }) => unknown,
  ) {
    return operation({
      weight: 2,
      choices: { kind: KINDS, ...choices },
      run: async ({ kind, ...chosen }) => {
        const groups = this.#groups.filter((group) => kind === 'all' || kind === group.kind)
        await Promise.all(groups.map((group) => change(group, chosen as never)))
        return true
      },
    })
  }

  async #emit(topic: string, fails: boolean): Promise<boolean> {
    const world = this.#world
    const producer = await world.producer()
    const queueIds = Array.from({ length: this.#counts.get(topic)?.write ?? 0 }, (_, id) => id)
    const send = async (queueId: number, color: string) => {
      const body = `${fails ? 'failing' : 'plain'}-${this.#sentCount++}`
      const queue = { topic, brokerName: world.group.brokerName, queueId }
      for (const group of this.#groups) group.expect(body, { topic, queueId, color })
      await world.findings.insist('send', async () => {
        const message = { topic, body, tags: color, properties: { color } }
        await producer.send(message, { queue })
        return true
      })
    }
    await Promise.all(queueIds.flatMap((id) => COLORS.map((color) => send(id, color))))
    return queueIds.length > 0
  }

  async #resize(topic: string, read: number, write: number): Promise<void> {
    await saveTopic(this.#world, topic, read, write)
    this.#counts.set(topic, { read, write })
  }

  async #setAttributes(topic: string): Promise<boolean> {
    const counts = this.#counts.get(topic)
    if (counts === undefined) return false
    const { admin, findings, group } = this.#world
    const env = { AGENA_ACCESS_KEY: ADMIN.accessKey, AGENA_SECRET_KEY: ADMIN.secretKey }
    await this.#world.decide('master', async (address) => {
      const place = ['-n', group.nameServerAddress, '-b', address]
      const words = ['admin', 'updateTopic', ...place, '-t', topic, '-a', '+reserve.time=48']
      const { exitCode, stderr } = await callAgena(words, { env })
      if (exitCode !== 0) throw new Rejection(stderr)
      const { readQueueNums, writeQueueNums } = (await admin.topics.config(address, topic))!
      if (readQueueNums === counts.read && writeQueueNums === counts.write) return
      findings.add('queue-counts', `${topic} has ${readQueueNums} and ${writeQueueNums} queues`)
    })
    return true
  }

  async #check(): Promise<void> {
    const isRead = ({ queueId, topic }: Sent) => queueId < this.#counts.get(topic)!.read
    await Promise.all(this.#groups.map((group) => group.check(isRead)))
  }
}

function saveTopic(world: World, topicName: string, read: number, write: number): Promise<void> {
  const usual = { perm: 6, topicFilterType: 'SINGLE_TAG', topicSysFlag: 0, order: false }
  const settings = { ...usual, topicName, readQueueNums: read, writeQueueNums: write }
  return world.decide('master', (address) => world.admin.topics.save(address, settings))
}

/** The members of one group, and the messages that it is owed. */
class Group {
  readonly kind: ConsumerKind
  readonly #world: World
  readonly #name: string
  readonly #offsetFolder: string
  /** The oldest first. */
  readonly #members: { filter: FilterName; running?: RunningMember }[] = []
  /** By body. */
  readonly #owed = new Map<string, Sent>()
  /** The bodies whose first delivery has failed. */
  readonly #failed = new Set<string>()
  #startCount = 0
  /** Retries that were stored before their topic lost queues may wait there. */
  #retryQueueCount = Math.max(...RETRY_QUEUE_COUNTS)

  constructor(world: World, kind: ConsumerKind, offsetFolder: string) {
    this.kind = kind
    this.#world = world
    this.#name = `shop-${kind}`
    this.#offsetFolder = offsetFolder
  }

  expect(body: string, sent: Sent): void {
    this.#owed.set(body, sent)
    this.#excuse()
  }

  save(retryQueueNums: number): Promise<void> {
    const settings = { ...defaultSubscriptionGroup(this.#name), retryQueueNums }
    return this.#world.decide('master', (address) =>
      this.#world.admin.groups.save(address, settings),
    )
  }

  resizeRetries(count: number): Promise<void> {
    this.#retryQueueCount = count
    return saveTopic(this.#world, retryTopicOf(this.#name), count, count)
  }

  async join(filter: FilterName): Promise<void> {
    const world = this.#world
    const member: { filter: FilterName; running?: RunningMember } = { filter }
    // The others of a broadcasting group get their own copies, which do not count.
    const counts = this.kind !== 'broadcast' || this.#members.length === 0
    this.#members.push(member)
    this.#excuse()
    const setup = {
      world,
      group: this.#name,
      topics: TOPICS,
      filter: FILTERS[filter].filter,
      offsetFolder: this.#offsetFolder,
      instanceName: `${this.kind}-${this.#startCount++}`,
      handle: (body: string, mayFail: boolean) => !counts || this.#handle(body, mayFail),
    }
    member.running = await world.findings.insist('start', () => CONSUMER_KINDS[this.kind](setup))
  }

  /** The first member of a broadcasting group stays, since nothing waits for the next. */
  async leave(who: string): Promise<void> {
    const at = who === 'oldest' ? 0 : this.#members.length - 1
    if (at < (this.kind === 'broadcast' ? 1 : 0)) return
    await this.#members[at]?.running?.close()
    this.#members.splice(at, 1)
  }

  async refilter(filter: FilterName): Promise<void> {
    const [member] = this.#members
    if (member === undefined) return
    member.filter = filter
    this.#excuse()
    await this.#world.findings.insist('subscribe', async () => {
      await member.running!.refilter(FILTERS[filter].filter)
      return true
    })
  }

  async reset(topic: string, to: string): Promise<void> {
    if (to === 'last') {
      for (const [body, sent] of this.#owed) if (sent.topic === topic) this.#owed.delete(body)
    }
    const reset = { group: this.#name, topic, timestampMs: to === 'last' ? -1 : 0 }
    await this.#world.decide('master', () => this.#world.admin.offsets.reset(reset))
  }

  /** @param isRead whether the queue of a message is within `readQueueNums` */
  async check(isRead: (sent: Sent) => boolean): Promise<void> {
    const { admin, findings } = this.#world
    if (this.#members.length === 0) await this.join('any')
    await findings.insist(`${this.kind}-misses`, async () => {
      const { queues } = await admin.groups.progress(this.#name)
      const lagIn = (topic: string, matches: (queueId: number) => boolean) =>
        queues
          .filter((queue) => queue.topic === topic && matches(queue.queueId))
          .reduce((sum, queue) => sum + queue.brokerOffset - queue.consumerOffset, 0)
      let retryLag = lagIn(retryTopicOf(this.#name), (id) => id >= this.#retryQueueCount)
      const missingCounts = new Map<string, number>()
      for (const [body, sent] of this.#owed) {
        if (this.#failed.has(body) && retryLag-- > 0) continue
        const place = `queue ${sent.queueId} of ${sent.topic}`
        if (isRead(sent)) return `it lacks ${body} (${sent.color}) in ${place}`
        // Brokers have no offsets of such a group, and so no lag.
        if (this.kind === 'broadcast' || this.#failed.has(body)) continue
        missingCounts.set(place, (missingCounts.get(place) ?? 0) + 1)
        const lag = lagIn(sent.topic, (id) => id === sent.queueId)
        if (lag < missingCounts.get(place)!)
          return `it lacks ${body}, with a lag of ${lag} in ${place}`
      }
      return true
    })
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map(async ({ running }) => running?.close()))
  }

  #handle(body: string, mayFail: boolean): boolean {
    if (mayFail && body.startsWith('failing') && !this.#failed.has(body)) {
      this.#failed.add(body)
      return false
    }
    this.#owed.delete(body)
    return true
  }

  /** Any live member may get a waiting message's queue, and skip it by its filter. */
  #excuse(): void {
    const members = this.kind === 'broadcast' ? this.#members.slice(0, 1) : this.#members
    for (const [body, { color }] of this.#owed) {
      const isWanted = ({ filter }: { filter: FilterName }) =>
        (FILTERS[filter].colors as readonly string[]).includes(color)
      if (!members.every(isWanted)) this.#owed.delete(body)
    }
  }
}

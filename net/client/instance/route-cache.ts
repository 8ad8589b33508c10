import { MASTER_ID, type TopicRouteData } from '../../protocol/topic-route.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { readQueuesOf, routeFromTemplate, writeQueuesOf } from './topic-queues.ts'

/** Queues of a topic. */
export interface TopicRoute {
  readonly writeQueues: readonly MessageQueue[]
  readonly readQueues: readonly MessageQueue[]
  /** Whether the topic does not exist yet. Each broker creates it with the first message. */
  readonly isTemplate: boolean
  /** Whether an administrator has listed its writable queues. */
  readonly isListed: boolean
}

/** Address of a master or replica. */
export interface BrokerAddress {
  readonly brokerName: string
  /** 0 for the master. */
  readonly brokerId: number
  readonly address: string
}

/** A master that a route names, and the routes before did not. */
export interface NewMaster {
  readonly brokerName: string
  readonly address: string
  /** The last known master, perhaps at the same address; undefined for a new broker. */
  readonly previous: string | undefined
}

/** Options of a {@link RouteCache}. */
export interface RouteCacheOptions {
  /** Asks a name server for a route; undefined when the topic does not exist. */
  readonly fetch: (topic: string) => Promise<TopicRouteData | undefined>
  /** Called when the route of `topic` has changed. */
  readonly onChange: (topic: string) => void
  /** Called when a broker has a master again, or another one. */
  readonly onMaster?: (master: NewMaster) => void
}

/** Source of the queues of a topic that does not exist yet. */
export interface TopicTemplate {
  /** Topic whose route new topics inherit (Java: createTopicKey). */
  readonly topic: string
  readonly queueCountMax: number
}

interface Entry extends TopicRoute {
  readonly data: TopicRouteData
  /** The source of the data, while the topic does not exist. */
  readonly template: TopicTemplate | undefined
  /** The data as text, to find out whether it has changed. */
  readonly text: string
}

/** Routes of the topics in use, and the addresses of their brokers. */
export class RouteCache {
  readonly #options: RouteCacheOptions
  readonly #entries = new Map<string, Entry>()
  readonly #refreshing = new Map<string, Promise<TopicRoute | undefined>>()
  /** Addresses by broker id, by name of the broker, as the newest route with it has them. */
  readonly #groups = new Map<string, ReadonlyMap<number, string>>()
  /** The last known master of each broker. */
  readonly #masters = new Map<string, string>()
  /** Names of the brokers that have, or had, more than a single master. */
  readonly #replicated = new Set<string>()
  /** All addresses as a list, until one changes. */
  #addresses: readonly BrokerAddress[] | undefined
  /** Topics that the name servers do not know any more. */
  readonly #gone = new Set<string>()
  /** Topics that were sent to since the last call of `forgetGone`. */
  readonly #sentTo = new Set<string>()

  constructor(options: RouteCacheOptions) {
    this.#options = options
  }

  get topics(): readonly string[] {
    return [...this.#entries.keys()]
  }

  /** Topics that were sent to lately, to queues of a known broker, without a route of their own. */
  get unroutedTopics(): readonly string[] {
    return [...this.#sentTo].filter((topic) => !this.#entries.has(topic))
  }

  /** The addresses of all brokers in all routes. */
  get addresses(): readonly BrokerAddress[] {
    this.#addresses ??= [...this.#groups.keys()].flatMap((name) => this.#addressesOf(name))
    return this.#addresses
  }

  get(topic: string): TopicRoute | undefined {
    return this.#entries.get(topic)
  }

  /**
   * Asks a name server for the route of `topic`; callers at the same time share one request. When
   * the name server does not know the topic any more, the old route stays, since brokers may know
   * it.
   * @throws {ClientError} as {@link RouteCacheOptions.fetch}
   */
  refresh(topic: string): Promise<TopicRoute | undefined> {
    return this.#refreshing.getOrInsertComputed(topic, () =>
      this.#refresh(topic).finally(() => this.#refreshing.delete(topic)),
    )
  }

  /** Keeps the route of a topic in use, see {@link forgetGone}. */
  noteSend(topic: string): void {
    this.#sentTo.add(topic)
  }

  /** The known route of `topic` if it has a queue to send to. */
  knownWriteRoute(topic: string): TopicRoute | undefined {
    this.noteSend(topic)
    const known = this.#entries.get(topic)
    return known !== undefined && known.writeQueues.length > 0 ? known : undefined
  }

  /**
   * Finds queues to send to: in the known route, in that of a name server, or in that of `template`
   * for a new topic. Undefined when there are none.
   * @throws {ClientError} as {@link RouteCacheOptions.fetch}
   */
  async writeRoute(topic: string, template: TopicTemplate): Promise<TopicRoute | undefined> {
    const known = this.knownWriteRoute(topic)
    if (known !== undefined) return known
    const fresh = await this.refresh(topic)
    if (fresh !== undefined && !fresh.isTemplate) return fresh
    const data = await this.#options.fetch(template.topic)
    if (data === undefined) return fresh
    // A broker that registered after the first request may have the topic, with other queues than
    // the template's. Sharding keys would then move with the next refresh.
    const registered = await this.#options.fetch(topic)
    if (registered !== undefined) return this.#store(topic, registered, undefined)
    return this.#store(topic, routeFromTemplate(data, template.queueCountMax), template)
  }

  /** The address of a broker's master; undefined when no route has it. */
  masterAddress(brokerName: string): string | undefined {
    return this.address(brokerName, MASTER_ID)
  }

  /** The name of the broker whose master is, or was last, at `address`. */
  brokerWithMasterAt(address: string): string | undefined {
    return [...this.#masters].find(([, master]) => master === address)?.[0]
  }

  address(brokerName: string, brokerId: number): string | undefined {
    return this.#groups.get(brokerName)?.get(brokerId)
  }

  /** Whether a route has the broker, with or without a master, or has had it. */
  knowsBroker(brokerName: string): boolean {
    return this.#groups.has(brokerName) || this.#masters.has(brokerName)
  }

  /** Whether another member of the broker's group may become its master. */
  isReplicated(brokerName: string): boolean {
    return this.#replicated.has(brokerName)
  }

  /** The addresses of the brokers that have `topic`. */
  brokersOf(topic: string): readonly BrokerAddress[] {
    const { data } = this.#entries.get(topic) ?? {}
    return data?.brokerDatas.flatMap(({ brokerName }) => this.#addressesOf(brokerName)) ?? []
  }

  clustersOf(topic: string): readonly string[] {
    return [...new Set(this.#entries.get(topic)?.data.brokerDatas.map(({ cluster }) => cluster))]
  }

  /** The topics whose route has the broker. */
  topicsOf(brokerName: string): readonly string[] {
    return this.topics.filter((topic) => hasBroker(this.#entries.get(topic)!.data, brokerName))
  }

  /** Removes a topic that is not in use any more. */
  forget(topic: string): void {
    const { brokerDatas = [] } = this.#entries.get(topic)?.data ?? {}
    this.#entries.delete(topic)
    this.#gone.delete(topic)
    this.#collectGroups()
    // No refresh would bring these brokers back, so the next send has to ask for its route.
    for (const { brokerName } of brokerDatas) {
      if (!this.#groups.has(brokerName)) this.#masters.delete(brokerName)
    }
  }

  /** Removes the topics that the name servers do not know any more, unless they were sent to since
   *  the last call. Otherwise a producer would refresh every topic that it ever used. */
  forgetGone(): void {
    for (const topic of [...this.#gone]) {
      if (!this.#sentTo.has(topic)) this.forget(topic)
    }
    this.#sentTo.clear()
  }

  async #refresh(topic: string): Promise<TopicRoute | undefined> {
    const data = await this.#options.fetch(topic)
    if (data !== undefined) return this.#store(topic, data, undefined)
    if (this.#entries.has(topic)) this.#gone.add(topic)
    // The brokers that would create the topic may have new masters.
    const template = this.#entries.get(topic)?.template
    const inherited = template && (await this.#options.fetch(template.topic))
    if (!template || !inherited || !this.#entries.has(topic)) return this.#entries.get(topic)
    return this.#store(topic, routeFromTemplate(inherited, template.queueCountMax), template)
  }

  #store(topic: string, data: TopicRouteData, template: TopicTemplate | undefined): TopicRoute {
    if (template === undefined) this.#gone.delete(topic)
    const text = textOf(data, template !== undefined)
    const known = this.#entries.get(topic)
    const isChanged = known?.text !== text
    const entry = isChanged ? entryOf(topic, data, text, template) : known
    // Last in the map, since the newest route counts where two disagree about an address.
    this.#entries.delete(topic)
    this.#entries.set(topic, entry)
    const lostBroker = known?.data.brokerDatas.some(
      ({ brokerName }) => !hasBroker(data, brokerName),
    )
    if (lostBroker === true) this.#collectGroups()
    for (const { brokerAddrs, brokerName } of data.brokerDatas) {
      this.#setGroup(brokerName, brokerAddrs)
    }
    if (isChanged) this.#options.onChange(topic)
    return entry
  }

  #setGroup(brokerName: string, addresses: ReadonlyMap<number, string>): void {
    const known = this.#groups.get(brokerName)
    this.#groups.set(brokerName, addresses)
    this.#addresses = undefined
    const address = addresses.get(MASTER_ID)
    if (addresses.size > 1 || address === undefined) this.#replicated.add(brokerName)
    if (address === undefined || address === known?.get(MASTER_ID)) return
    const previous = this.#masters.get(brokerName)
    this.#masters.set(brokerName, address)
    this.#options.onMaster?.({ brokerName, address, previous })
  }

  /** Removes the brokers that no route has any more. */
  #collectGroups(): void {
    const datas = [...this.#entries.values()].flatMap(({ data }) => data.brokerDatas)
    const names = new Set(datas.map(({ brokerName }) => brokerName))
    for (const name of this.#groups.keys()) if (!names.has(name)) this.#groups.delete(name)
    this.#addresses = undefined
  }

  #addressesOf(brokerName: string): readonly BrokerAddress[] {
    const group = this.#groups.get(brokerName) ?? []
    return [...group].map(([brokerId, address]) => ({ brokerName, brokerId, address }))
  }
}

function entryOf(
  topic: string,
  data: TopicRouteData,
  text: string,
  template: TopicTemplate | undefined,
): Entry {
  const isTemplate = template !== undefined
  const writeQueues = writeQueuesOf(topic, data)
  const readQueues = isTemplate ? [] : readQueuesOf(topic, data)
  return {
    data,
    template,
    text,
    writeQueues,
    readQueues,
    isTemplate,
    isListed: Boolean(data.orderTopicConf),
  }
}

function hasBroker({ brokerDatas }: TopicRouteData, name: string): boolean {
  return brokerDatas.some(({ brokerName }) => brokerName === name)
}

/** Text that is equal for equal routes, whatever the order of their brokers and queues. */
function textOf(data: TopicRouteData, isTemplate: boolean): string {
  const brokers = data.brokerDatas.flatMap(({ brokerName, brokerAddrs }) =>
    [...brokerAddrs].map((address) => JSON.stringify([brokerName, ...address])),
  )
  const queues = data.queueDatas.map((entry) => JSON.stringify(entry))
  const parts = [isTemplate, data.orderTopicConf ?? null, brokers.sort(), queues.sort()]
  return JSON.stringify(parts)
}

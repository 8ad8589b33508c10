/**
 * The other brokers of each topic with ordered messages, in `agena/topic-layouts.json`. Name
 * servers list only the brokers that run. This table applies the rules of `group-homes.ts`.
 */
import { join } from 'node:path'
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import type { BrokerQueues } from '../../grpc/operations.ts'
import { mayBeUnknownRequest } from '../../protocol/access-failure.ts'
import {
  type Findings,
  informed,
  isAlike,
  merged,
  NO_LAYOUT,
  revised,
  type Sighting,
  type WritableBroker,
  wayOut,
} from '../../protocol/group-homes.ts'
import { GetGrpcPortRequestHeader, GetGrpcPortResponseHeader } from '../../protocol/grpc-port.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetTopicConfigRequestHeader } from '../../protocol/topic-config.ts'
import { type LayoutReport, type Member, TopicLayout } from '../../protocol/topic-layout.ts'
import { formatAddress } from '../../remoting/address.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { objectFormat, SavedMap } from '../base/saved-map.ts'
import type { ReplicatedTable } from '../base/table.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { hasGroups, kindOf, type TopicKind } from './message-types.ts'
import { RollCalls } from './roll-calls.ts'

const TIMEOUT_MS = 500

export interface TopicBroker extends BrokerQueues, TopicKind {
  /** Only senders of the remoting protocol count it. */
  readonly lacksGrpc?: boolean
  /** A slave that acts for its master, which counts as down in a layout. */
  readonly isActing?: boolean
}

export interface FoundBroker {
  readonly queues: TopicBroker
  /** For the remoting protocol; undefined for this broker. */
  readonly address: string | undefined
  /** Whether it has said that gRPC is off. Otherwise it may only be starting or stopping. */
  readonly isOff?: boolean
  /** The members of its own layout. */
  readonly knows?: readonly string[]
}

export class TopicLayouts extends SavedMap<TopicLayout> implements ReplicatedTable {
  readonly kind = 'progress'
  readonly name = 'topic-layouts'
  readonly rollCalls: RollCalls
  readonly #parts: GatewayParts
  readonly #startedMs = systemClock()
  /** The members of all layouts, and perhaps some former ones. */
  readonly #names = new Set<string>()
  /** Topics whose groups may have been placed by a layout that this broker lacks. */
  readonly #inherited = new Set<string>()
  readonly #warnedNames = new Set<string>()
  /** Since when each broker has responded without a gRPC port, by `performance.now()`. */
  readonly #portlessSinceMs = new Map<string, number>()
  #isClosed = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: GatewayParts) {
    const path = join(parts.store.layout.work, 'topic-layouts.json')
    super({ path, format: objectFormat(TopicLayout), logger: parts.logger })
    this.#parts = parts
    this.rollCalls = new RollCalls(parts, () => this.#removeLeavers())
    for (const [topic, { brokers }] of this.byKey) {
      if (parts.topics.find(topic) !== undefined) this.#watch(brokers)
      else this.setEntry(topic, undefined)
    }
    for (const { name } of parts.topics.values()) {
      if (routesGroupsHere(parts, name) && !this.of(name).isComplete) this.#inherited.add(name)
    }
  }

  of(topic: string): TopicLayout {
    return this.byKey.get(topic) ?? NO_LAYOUT
  }

  /** A slave keeps what its master does not know. */
  override adopt(snapshot: Buffer): void {
    for (const [topic, layout] of this.decode(snapshot)) {
      this.#set(topic, merged(this.of(topic), layout))
    }
  }

  /** Adds what another broker knows. Its shards need not be this one's. */
  hear(topic: string, { layout, members }: LayoutReport): void {
    const brokers = new Map(
      [...layout.brokers].map(([name, one]) => [name, { ...one, isShard: this.#isOwn(name) }]),
    )
    const own = { name: this.#parts.config.brokerName, address: this.#address }
    this.#set(topic, informed(this.of(topic), { layout: { ...layout, brokers }, members }, own))
  }

  /**
   * Records the brokers that have a topic now.
   * @returns the other members of its layout
   */
  async update(topic: string, found: readonly FoundBroker[]): Promise<TopicBroker[]> {
    const sightings = found.flatMap((one) => this.#sightingOf(topic, one) ?? [])
    const isFound = (name: string) => sightings.some(({ member }) => member.queues.name === name)
    const others = () => [...this.of(topic).brokers].filter(([name]) => !isFound(name))
    const isUnknown = this.#inherited.delete(topic) && !this.of(topic).isComplete
    this.#revise(topic, sightings, ({ isShard, queues }) => isShard && !this.#isOwn(queues.name))
    if (isUnknown || others().some(([, { isShard }]) => !isShard)) await this.rollCalls.begin()
    if (isUnknown) this.#warnOfStrangers(topic)
    const isComplete = routesGroupsHere(this.#parts, topic)
    this.#set(topic, merged(this.of(topic), { ...NO_LAYOUT, isComplete }))
    const asked = others().map(async ([name, one]) => [name, await this.#ask(topic, one)] as const)
    const states = new Map(await Promise.all(asked))
    this.#revise(topic, [], ({ queues }) => states.get(queues.name) === 'left')
    return others()
      .map(([name, member]) => this.#brokerOf(member, states.get(name) !== 'running'))
      .filter(({ isAbsent, writeQueueCount }) => !isAbsent || writeQueueCount > 0)
  }

  /**
   * The saved members of a topic, if these explain which of them a sender's route lacks.
   * @returns undefined if that needs a look-up: one may have given up its queues, or be unknown
   */
  async savedBeside(
    topic: string,
    routed: readonly string[],
  ): Promise<WritableBroker[] | undefined> {
    const members = [...this.of(topic).brokers.values()].map(({ queues }) => queues)
    const writable = members.filter(({ writeQueueCount }) => writeQueueCount > 0)
    const lacking = writable.filter(({ name }) => !routed.includes(name))
    if (members.length > 0 && lacking.length === 0) return writable
    await this.rollCalls.begin()
    const { absences, missing } = this.rollCalls
    if (members.length === 0) return missing.length === 0 ? [] : undefined
    const isAwaited = ({ name }: WritableBroker) =>
      missing.includes(name) && !absences.hasLeft(name)
    return lacking.every(isAwaited) ? writable : undefined
  }

  /** Shards stay for as long as their command has them. */
  hasLeft(name: string): boolean {
    const isShard = this.#parts.shardPlaces !== undefined && this.#isOwn(name)
    if (!isShard) void this.rollCalls.begin()
    return !isShard && this.rollCalls.absences.hasLeft(name)
  }

  /** Whether a broker without a master has lost its place, although name servers may list it. */
  isGone(topic: string, name: string): boolean {
    return this.hasLeft(name) || this.of(topic).leftMs.has(name)
  }

  /** The members for which sends wait, since they have no master. Shards report each other. */
  awaitedNames(): string[] {
    const { masters } = this.rollCalls.absences
    const members = this.byKey.values().flatMap(({ brokers }) => brokers.values())
    const awaited = members.filter(({ isShard, queues }) => !isShard && queues.writeQueueCount > 0)
    const names = new Set(awaited.map(({ queues }) => queues.name))
    return [...names].filter((name) => !masters.has(name))
  }

  /** Saves the departure of a forgotten broker, which a name server loses at its restart. */
  async onForgotten(): Promise<void> {
    if (this.#names.size === 0) return
    await this.rollCalls.call()
    if (!this.#isClosed) await this.save()
  }

  onTopicChange(topic: string): void {
    if (!routesGroupsHere(this.#parts, topic)) this.#inherited.delete(topic)
    else if (!this.#parts.isLeading()) this.#inherited.add(topic)
    if (this.#parts.topics.find(topic) === undefined) this.#set(topic, NO_LAYOUT)
  }

  everySecond(): void {
    if (this.#names.size > 0) void this.rollCalls.begin()
    this.rollCalls.everySecond()
  }

  /** An update that is still in progress no longer writes to the store. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.save()
  }

  get #address(): string {
    return formatAddress(this.#parts.config.brokerIP1, this.#parts.config.listenPort)
  }

  #sightingOf(topic: string, found: FoundBroker): Sighting | undefined {
    const { address, isOff, knows = [], queues } = found
    const { name, lacksGrpc } = queues
    if (address === undefined || name === this.#parts.config.brokerName) return undefined
    if (!lacksGrpc) this.#portlessSinceMs.delete(name)
    const hasLostPort = lacksGrpc && !isOff && this.of(topic).brokers.get(name)?.queues.port
    if (hasLostPort && this.#mayGetPortBack(name)) return undefined
    const replicas = queues.replicas.map((one) => ({ ...one, advertised: [...one.advertised] }))
    const saved = { ...queues, advertised: [...queues.advertised], replicas }
    const member = { address, isShard: this.#isOwn(name), queues: saved, seenBy: this.#address }
    return { member, knows }
  }

  /** It may be starting, or RocketMQ may have taken over. Name servers list it in both cases. */
  #mayGetPortBack(name: string): boolean {
    const nowMs = performance.now()
    const sinceMs = this.#portlessSinceMs.getOrInsert(name, nowMs)
    return nowMs - sinceMs < this.#parts.config.grpcAbsentBrokerMs
  }

  #brokerOf(member: Member, isAbsent: boolean): TopicBroker {
    const broker = { ...member.queues, isAbsent, lacksGrpc: member.queues.port === 0 }
    if (this.#isOfCluster(member)) return broker
    const host = this.#parts.config.brokerIP1
    return { ...broker, host, port: 0, brokerPort: 0, advertised: [], replicas: [] }
  }

  /** A copy of a store may serve another cluster, and must not lead its clients to the original. */
  #isOfCluster({ queues, seenBy = this.#address }: Member): boolean {
    return seenBy === this.#address || this.rollCalls.names.has(queues.name)
  }

  /** A member that was not found may only be missing at a name server, or have lost the topic. */
  async #ask(topic: string, member: Member): Promise<'running' | 'absent' | 'left'> {
    const { name } = member.queues
    if (this.hasLeft(name)) return 'left'
    if (!this.#isOfCluster(member)) {
      this.#warnOnce(name, `no name server knows broker ${name} of topic ${topic}: ${wayOut(name)}`)
      return 'absent'
    }
    const { masters } = this.rollCalls.absences
    const address = masters.get(name) ?? member.address
    const isListed = member.isShard || masters.has(name)
    // Another broker may have got its address.
    if (!isListed && [this.#address, ...masters.values()].includes(address)) return 'absent'
    return this.#hasTopic(address, topic).then(
      (hasTopic) => {
        if (hasTopic === false && isListed) return 'left'
        return hasTopic === true && address === member.address ? 'running' : 'absent'
      },
      () => 'absent',
    )
  }

  /** @returns undefined if that broker cannot tell now */
  async #hasTopic(address: string, topic: string): Promise<boolean | undefined> {
    const ask = (code: number, extFields: Map<string, string>) =>
      this.#parts.client.invoke(address, createRequest(code, { extFields }), TIMEOUT_MS)
    const ofConfig = encodeHeaderFields(GetTopicConfigRequestHeader, { topic })
    const { code } = await ask(RequestCode.GET_TOPIC_CONFIG, ofConfig)
    if (code === ResponseCode.SUCCESS) return true
    if (code === ResponseCode.TOPIC_NOT_EXIST) return false
    if (code !== ResponseCode.NO_PERMISSION) return undefined
    // This needs no credentials. RocketMQ does not know it, so the name servers' route counts.
    const ofPort = encodeHeaderFields(GetGrpcPortRequestHeader, { topic, isEcho: true })
    const told = await ask(RequestCode.GET_GRPC_PORT, ofPort)
    if (told.code !== ResponseCode.SUCCESS)
      return mayBeUnknownRequest(told.code) ? false : undefined
    return decodeHeader(GetGrpcPortResponseHeader, told.extFields).type !== undefined
  }

  #removeLeavers(): void {
    for (const name of this.#names) {
      if (!this.hasLeft(name)) continue
      const topics = [...this.byKey.keys()].filter((topic) => this.of(topic).brokers.has(name))
      for (const topic of topics) this.#revise(topic, [], ({ queues }) => queues.name === name)
      this.#names.delete(name)
      if (topics.length === 0) continue
      const why = this.rollCalls.absences.isForgotten(name) ? 'forgotten' : 'grpcAbsentBrokerMs'
      this.#parts.logger.warn(
        `broker ${name} leaves the layouts of ${topics.length} topics (${why}): ` +
          'their ordered messages move to other brokers',
      )
    }
  }

  #warnOfStrangers(topic: string): void {
    for (const name of this.rollCalls.missing) {
      if (this.#isOwn(name) || this.of(topic).brokers.has(name)) continue
      this.#warnOnce(
        name,
        `broker ${name} is absent, and no running broker knows whether it has topics such as ` +
          `${topic}: their message groups use the running brokers, and may move at its return`,
      )
    }
  }

  #warnOnce(name: string, text: string): void {
    if (!this.#warnedNames.has(name)) this.#parts.logger.warn(text)
    this.#warnedNames.add(name)
  }

  #revise(topic: string, sightings: readonly Sighting[], hasLeft: Findings['hasLeft']): void {
    const times = { nowMs: systemClock(), startedMs: this.#startedMs }
    this.#set(topic, revised(this.of(topic), { sightings, hasLeft, ...times }))
  }

  #set(topic: string, layout: TopicLayout): void {
    if (this.#isClosed || layout === this.of(topic)) return
    // A start renews the times in all layouts. They wait for the periodic save.
    const isUrgent = !isAlike(layout, this.of(topic))
    // This broker also gives routes for topics that it lacks, and does not hear of their deletion.
    const isKept = layout.brokers.size > 0 || hasGroupsHere(this.#parts, topic)
    if (!isKept && !this.byKey.has(topic)) return
    this.#watch(layout.brokers)
    this.setEntry(topic, isKept ? layout : undefined)
    if (isUrgent) void this.save()
  }

  #watch(members: TopicLayout['brokers']): void {
    for (const name of members.keys()) if (!this.#isOwn(name)) this.#names.add(name)
  }

  /** Whether it is this broker, or a shard of the same command. */
  #isOwn(name: string): boolean {
    const { config, shardPlaces = [] } = this.#parts
    return [config, ...shardPlaces].some(({ brokerName }) => brokerName === name)
  }
}

/** Whether this broker has the topic, and it may have message groups. */
function hasGroupsHere({ topics }: Pick<GatewayParts, 'topics'>, name: string): boolean {
  const topic = topics.find(name)
  return topic !== undefined && hasGroups(kindOf(topic))
}

/** The same for groups whose queues the brokers choose. */
export function routesGroupsHere(parts: Pick<GatewayParts, 'topics'>, name: string): boolean {
  return kindOf(parts.topics.find(name)).routesGroups && hasGroupsHere(parts, name)
}

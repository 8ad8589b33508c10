/**
 * The other brokers of each topic with message groups, in `agena/topic-layouts.json`. A group is
 * hashed over the queues of all, so a shorter list would let new messages overtake older ones. Name
 * servers list only the brokers that run. Here, a broker leaves only when it no longer has the
 * topic, or after `grpcAbsentBrokerMs`.
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { BrokerQueues } from '../../grpc/operations.ts'
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { INCOMPLETE_GROUPS, IncompleteGroups } from '../../protocol/expected-brokers.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import {
  boolean,
  decodeBody,
  encodeBody,
  int32,
  list,
  object,
  optional,
  type ShapeOf,
  text,
  textMap,
} from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetTopicConfigRequestHeader } from '../../protocol/topic-config.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { ConfigFile } from '../base/config-file.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'
import type { LocalTable } from '../base/table.ts'
import type { GatewayParts } from './gateway-parts.ts'
import { hasGroups, kindOf, type TopicKind } from './message-types.ts'

const TIMEOUT_MS = 500
/** Stands for the missing brokers while nobody can name them. */
const NAME_SERVERS = 'the name servers'

const PLACE = { host: text, port: int32, brokerPort: int32, advertised: list(text) }
const SavedBroker = object({
  address: text,
  isShard: boolean,
  queues: object({
    name: text,
    ...PLACE,
    replicas: list(object(PLACE)),
    readQueueCount: int32,
    writeQueueCount: int32,
    type: optional(text),
    routesGroups: boolean,
  }),
})
type SavedBroker = ShapeOf<typeof SavedBroker>

const SavedLayout = object({
  /** Whether all brokers were there once, or the topic has begun without the others. */
  isComplete: boolean,
  brokers: textMap(SavedBroker),
})
type SavedLayout = ShapeOf<typeof SavedLayout>

export type TopicBroker = BrokerQueues & TopicKind

export interface FoundBroker {
  readonly queues: TopicBroker
  /** For the remoting protocol; undefined for this broker. */
  readonly address: string | undefined
}

/** What the name servers show of a topic at present. */
export interface Sighting {
  readonly found: readonly FoundBroker[]
  /** They are listed for it, and have not responded. */
  readonly unreached: readonly TopicBroker[]
}

export interface KeptBrokers {
  /** Those of the layout that were not found. */
  readonly kept: readonly TopicBroker[]
  /** The layout is unknown until these are back. */
  readonly awaited: readonly string[]
}

interface Absence {
  /** By `performance.now()`. It is not saved: a broker may return while this one is down. */
  readonly sinceMs: number
  /** The question whether it still has the topic, while that is open. */
  asking?: Promise<number | undefined> | undefined
}

export class TopicLayouts implements LocalTable {
  readonly kind = 'local'
  readonly #parts: GatewayParts
  readonly #file: ConfigFile<Map<string, SavedLayout>>
  readonly #layouts: Map<string, SavedLayout>
  readonly #encoded = new EncodedEntries((topic) => jsonOf(this.#layouts.get(topic)))
  /** Topics whose groups may have been routed before this broker's start, or by its master. */
  readonly #inherited = new Set<string>()
  /** By topic and broker name. */
  readonly #absences = new Map<string, Map<string, Absence>>()
  #isClosed = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(parts: GatewayParts) {
    this.#parts = parts
    this.#file = new ConfigFile({
      path: join(parts.store.layout.work, 'topic-layouts.json'),
      shape: textMap(SavedLayout),
      content: () => this.#encoded.pieces() ?? new Map(),
      isOptional: true,
      logger: parts.logger,
    })
    const saved = [...(this.#file.load() ?? [])]
    this.#layouts = new Map(saved.filter(([topic]) => hasGroupsHere(parts, topic)))
    for (const topic of this.#layouts.keys()) this.#encoded.note(topic)
    for (const { name } of parts.topics.values())
      if (routesGroupsHere(parts, name)) this.#inherited.add(name)
  }

  isComplete(topic: string): boolean {
    return this.#layouts.get(topic)?.isComplete === true
  }

  /** Adds the brokers that `look` finds to a topic's layout. Resolves when that is saved. */
  async update<Seen extends Sighting>(
    topic: string,
    look: () => Promise<Seen>,
  ): Promise<Seen & KeptBrokers> {
    const routesGroups = routesGroupsHere(this.#parts, topic)
    const isOpen = this.#inherited.has(topic) && !this.isComplete(topic)
    // In this order, a broker that registers meanwhile is in one of the two responses.
    const missing = isOpen ? await this.#missingBrokers() : []
    const seen = await look()
    const brokers = this.#merged(topic, seen.found)
    const isStranger = (name: string) => !brokers.has(name) && !this.#isOwn(name)
    const absent = [...brokers.values()].filter(({ queues }) => !isAmong(seen.found, queues.name))
    const strangers = missing.filter(isStranger)
    const absences = this.#noteAbsent(topic, [
      ...strangers,
      ...absent.map(({ queues }) => queues.name),
    ])
    const awaited = strangers.filter((name) => !this.#hasExpired(absences.get(name)!))
    const hasAll = awaited.length === 0 && !seen.unreached.some(({ name }) => isStranger(name))
    this.#set(topic, { isComplete: this.isComplete(topic) || (routesGroups && hasAll), brokers })
    const kept = await Promise.all(
      absent.map((one) => this.#check(topic, one, absences.get(one.queues.name)!)),
    )
    await this.save()
    return { ...seen, kept: kept.flat(), awaited }
  }

  onTopicChange(topic: string): void {
    if (!routesGroupsHere(this.#parts, topic)) this.#inherited.delete(topic)
    else if (!this.#parts.isLeading()) this.#inherited.add(topic)
    if (hasGroupsHere(this.#parts, topic)) return
    this.#absences.delete(topic)
    this.#set(topic, { isComplete: false, brokers: new Map() })
  }

  save(): Promise<boolean> {
    return this.#file.save()
  }

  /** An update that is still in progress no longer writes to the store. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.save()
  }

  /** Leaves out the former names of renamed brokers, and shards that this command no longer has. */
  #merged(topic: string, found: readonly FoundBroker[]): Map<string, SavedBroker> {
    const brokers = new Map(this.#layouts.get(topic)?.brokers)
    for (const [name, { address, isShard }] of brokers) {
      const isRenamed =
        !isAmong(found, name) &&
        found.some((one) => one.address === address && !brokers.has(one.queues.name))
      if (isRenamed || (isShard && !this.#isOwn(name))) brokers.delete(name)
    }
    for (const { address, queues } of found) {
      if (address === undefined) continue
      const replicas = queues.replicas.map((one) => ({ ...one, advertised: [...one.advertised] }))
      const saved = { ...queues, advertised: [...queues.advertised], replicas }
      brokers.set(queues.name, { address, isShard: this.#isOwn(queues.name), queues: saved })
    }
    brokers.delete(this.#parts.config.brokerName)
    return brokers
  }

  #set(topic: string, layout: SavedLayout): void {
    const saved = layout.isComplete || layout.brokers.size > 0 ? layout : undefined
    if (this.#isClosed || jsonOf(saved) === jsonOf(this.#layouts.get(topic))) return
    if (saved === undefined) this.#layouts.delete(topic)
    else this.#layouts.set(topic, saved)
    // This broker only gives routes for a topic that it lacks, and would not hear of its deletion.
    if (saved !== undefined && !hasGroupsHere(this.#parts, topic)) return
    this.#encoded.note(topic)
    this.#file.noteChange()
  }

  /** Whether it is this broker, or a shard of the same command. */
  #isOwn(name: string): boolean {
    const { config, shardPlaces = [] } = this.#parts
    return [config, ...shardPlaces].some(({ brokerName }) => brokerName === name)
  }

  /** Ends the absence of all others. */
  #noteAbsent(topic: string, names: readonly string[]): Map<string, Absence> {
    const earlier = this.#absences.get(topic)
    const sinceMs = performance.now()
    const absences = new Map(names.map((name) => [name, earlier?.get(name) ?? { sinceMs }]))
    if (absences.size === 0) this.#absences.delete(topic)
    else this.#absences.set(topic, absences)
    return absences
  }

  #hasExpired({ sinceMs }: Absence): boolean {
    return performance.now() - sinceMs >= this.#parts.config.grpcAbsentBrokerMs
  }

  /** @returns none when the broker has left the topic */
  async #check(
    topic: string,
    { address, queues }: SavedBroker,
    absence: Absence,
  ): Promise<TopicBroker[]> {
    if (this.#hasExpired(absence)) {
      this.#parts.logger.warn(
        `broker ${queues.name} leaves the gRPC route of topic ${topic} (grpcAbsentBrokerMs): ` +
          'message groups move to other brokers',
      )
    } else {
      absence.asking ??= this.#askForTopic(topic, address).finally(
        () => (absence.asking = undefined),
      )
      const code = await absence.asking
      // One that responds is only missing at the name server.
      const isAbsent = code !== ResponseCode.SUCCESS
      if (code !== ResponseCode.TOPIC_NOT_EXIST) return [{ ...queues, isAbsent }]
    }
    const brokers = new Map(this.#layouts.get(topic)?.brokers)
    brokers.delete(queues.name)
    this.#set(topic, { isComplete: this.isComplete(topic), brokers })
    return []
  }

  /** @returns the response code; undefined for a broker that is down */
  #askForTopic(topic: string, address: string): Promise<number | undefined> {
    const extFields = encodeHeaderFields(GetTopicConfigRequestHeader, { topic })
    const request = createRequest(RequestCode.GET_TOPIC_CONFIG, { extFields })
    return this.#parts.client.invoke(address, request, TIMEOUT_MS).then(
      ({ code }) => code,
      () => undefined,
    )
  }

  /** The expected brokers of this cluster that are not registered. Nobody knows their topics. */
  async #missingBrokers(): Promise<string[]> {
    const { config, logger, nameServers } = this.#parts
    if (nameServers.addresses.length + config.namesrvAddresses.length === 0) return []
    try {
      return await Promise.any(nameServers.addresses.map((one) => this.#askForMissing(one)))
    } catch (error) {
      logger.warn(`no name server lists the brokers: ${describeError(error)}`)
      return [NAME_SERVERS]
    }
  }

  /** RocketMQ's name servers expect none. */
  async #askForMissing(address: string): Promise<string[]> {
    const { client, config } = this.#parts
    const asked = new Map([[INCOMPLETE_GROUPS, 'true']])
    const request = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, { extFields: asked })
    const { code, body, extFields, remark } = await client.invoke(address, request, TIMEOUT_MS)
    if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `response code ${code}`)
    const { brokerAddrTable } = decodeBody(ClusterInfo, body)
    return decodeBody(IncompleteGroups, Buffer.from(extFields.get(INCOMPLETE_GROUPS) ?? '[]'))
      .filter(({ clusterName = config.clusterName }) => clusterName === config.clusterName)
      .map(({ brokerName }) => brokerName)
      .filter((name) => !brokerAddrTable.has(name))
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

function isAmong(found: readonly FoundBroker[], name: string): boolean {
  return found.some(({ queues }) => queues.name === name)
}

function jsonOf(layout: SavedLayout | undefined): string | undefined {
  return layout && encodeBody(SavedLayout, layout).toString()
}

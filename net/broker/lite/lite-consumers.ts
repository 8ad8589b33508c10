/**
 * The subscriptions to lite topics on a master, for both protocols. Clients repeat them every 30 s,
 * and the next master waits for that. Deliveries and offsets are those of orderly POP.
 *
 *     write, acknowledgement, timeout, reset ─▶ groups of the parent ─▶ ready sets ─▶ waiting pops
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { flawOfLiteTopic, lightNameOf, liteTopicOf } from '../../../engine/format/light-names.ts'
import type { LightQueues } from '../../../workers/store/store.ts'
import { PAUSE_MS } from '../../protocol/lite-rules.ts'
import {
  LITE_ACTIONS,
  type LiteArrival,
  type LiteSubscriptionChange,
  OFFSET_POLICY,
  type OffsetOption,
} from '../../protocol/lite-topic.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import { type ConsumerOffsets, OFFSET_UNKNOWN } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { PopRequest, ReadyQueues } from '../pop/pop-operations.ts'
import type { PopService } from '../pop/pop-service.ts'
import {
  boundTopicOf,
  isWildcardGroup,
  LITE_QUOTA_MAX,
  liteRulesOf,
} from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { Topic } from '../topics/topic.ts'
import { isLiteTopic } from '../topics/topic-attributes.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { Evictions } from './evictions.ts'
import { type ClientLink, type LiteClient, LiteGroup, type LiteGroupParts } from './lite-group.ts'

const CLIENT_ID_LENGTH_MAX = 256
const CLIENT_COUNT_MAX = 100_000

export interface LiteConsumersParts {
  readonly config: Pick<BrokerConfig, 'liteSubscriptionCountMax' | 'liteSubscriptionTimeoutMs'>
  readonly light: LightQueues
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly evictions: Evictions
  readonly durability: Pick<Durability, 'whenProgressCopied'>
  /** Set if a controller elects the master. */
  readonly member?: object | undefined
  readonly pops: PopService
  /** Whether other brokers have a parent topic too. */
  readonly isSpread: (parent: string) => boolean
}

export class LiteConsumers implements Capability {
  readonly totals: LiteGroupParts['totals'] = { clientCount: 0, subscriptionCount: 0 }
  readonly #parts: LiteConsumersParts
  readonly #groups = new Map<string, LiteGroup>()
  readonly #byParent = new Map<string, Set<LiteGroup>>()
  readonly #unlisten: readonly (() => void)[]
  /** By `performance.now()`. Undefined once the clients of earlier masters have had their time. */
  #openedMs: number | undefined = performance.now()
  /** When this broker was last seen running, by `performance.now()`. */
  #awakeMs = performance.now()
  /** The changes of the evictions whose save has begun. */
  #savedCount = 0

  constructor(parts: LiteConsumersParts) {
    const { groups, light, offsets, pops } = parts
    this.#parts = parts
    pops.onLightReadable = (name, group, isRead) => this.#announce(name, group, isRead)
    offsets.light.onMove = (group, name) => this.#announce(name, group, false)
    this.#unlisten = [
      groups.onChange((names) => this.#onGroupsChange(names)),
      light.listen({
        onReadable: (name, id) => {
          for (const group of this.groupsUnder(light.streams.topicOf(id))) {
            this.#claim(group, name, id)
            group.offer(name)
          }
        },
        onReset: () => {
          for (const group of this.#groups.values()) group.announceAll()
        },
      }),
    ]
  }

  /** Undefined for a group without clients. */
  group(name: string): LiteGroup | undefined {
    return this.#groups.get(name)
  }

  /** The groups of a parent topic that have clients. */
  groupsUnder(parent: string): Iterable<LiteGroup> {
    return this.#byParent.get(parent) ?? []
  }

  /** The groups in which a client subscribes to a name. */
  groupsOf(parent: string, name: string): string[] {
    const groups = [...this.groupsUnder(parent)]
    return groups.filter((group) => group.subscribersOf(name).length > 0).map((one) => one.name)
  }

  /** See `PopRequest.lite`. @throws {BrokerError} as {@link checkBinding} */
  readyFor({ attemptId, clientId = '', group: groupName, topic }: PopRequest): ReadyQueues {
    const nowMs = this.#now()
    const group = this.#open(checkBinding(this.#parts, groupName, topic), topic)
    const client = this.#clientIn(group, clientId)
    const { link } = client
    const mayBeRepeated = link.poppedMs === undefined && this.#openedMs !== undefined
    if (mayBeRepeated && attemptId !== undefined) group.resume(client, attemptId)
    link.poppedMs = nowMs
    return link.ready
  }

  /**
   * Changes the names of a client. A rejected change adds none.
   * @returns in an exclusive group, a version for the next add: see `versionOf`
   * @throws {BrokerError} as {@link checkBinding}; LITE_SUBSCRIPTION_QUOTA_EXCEEDED;
   *   ILLEGAL_OPERATION for a name in a wildcard group
   */
  async change(
    change: LiteSubscriptionChange,
    onEvicted: ClientLink['onEvicted'],
    arrival: LiteArrival = 'once',
  ): Promise<number | undefined> {
    const { durability, evictions, light, member } = this.#parts
    const { action, offsetOption } = change
    if (action === 'COMPLETE_REMOVE') {
      this.leave(change.group, change.clientId)
      return undefined
    }
    const { isExclusive, quota } = liteRulesOf(
      checkBinding(this.#parts, change.group, change.topic),
    )
    const names = namesOf(change)
    const offsets = new Map<string, number | undefined>()
    if (action === 'PARTIAL_ADD' && offsetOption !== undefined) {
      checkClientQuota(quota, 0, names.size)
      for (const name of names) offsets.set(name, await startOf(light, name, offsetOption))
    }
    while (!light.isReady) await light.streams.whenReady()
    const { count } = evictions.journal
    this.#apply(change, names, offsets, onEvicted, arrival)
    const version = isExclusive ? this.group(change.group)!.subscriptions.nextVersion() : undefined
    // The client repeats its names after a failover, but not their start, or whom it has evicted.
    const mayHaveEvicted = action === 'PARTIAL_ADD' && evictions.journal.count > count
    if (member !== undefined && (offsets.size > 0 || mayHaveEvicted)) {
      assertDurable(await durability.whenProgressCopied())
    }
    return version
  }

  leave(groupName: string, clientId: string): void {
    const group = this.#groups.get(groupName)
    const client = group?.clients.get(clientId)
    if (client !== undefined) group!.leave(client)
  }

  everySecond(): void {
    const nowMs = this.#now()
    const { config, evictions } = this.#parts
    const timeoutMs = config.liteSubscriptionTimeoutMs
    for (const group of this.#groups.values()) {
      group.expire(nowMs, timeoutMs)
      if (group.clients.size === 0) this.#drop(group)
    }
    if (nowMs - (this.#openedMs ?? nowMs) > timeoutMs) this.#forgetAbsentClients()
    if (evictions.journal.count > this.#savedCount) void evictions.save()
    this.#savedCount = evictions.journal.count
  }

  close(): void {
    for (const unlisten of this.#unlisten) unlisten()
  }

  /** Also notices a pause of this process, before anything is delivered or changed after it. */
  #now(): number {
    const nowMs = performance.now()
    if (nowMs - this.#awakeMs > PAUSE_MS) {
      for (const { parent, subscriptions } of this.#groups.values()) {
        if (this.#parts.isSpread(parent)) subscriptions.onPause(nowMs)
      }
    }
    this.#awakeMs = nowMs
    return nowMs
  }

  #apply(
    { action, clientId, group: groupName, topic, version }: LiteSubscriptionChange,
    names: ReadonlySet<string>,
    offsets: ReadonlyMap<string, number | undefined>,
    onEvicted: ClientLink['onEvicted'],
    arrival: LiteArrival,
  ): void {
    const nowMs = this.#now()
    const config = checkBinding(this.#parts, groupName, topic)
    const rules = liteRulesOf(config)
    const group = this.#open(config, topic)
    const client = this.#clientIn(group, clientId)
    const { subscriptions } = group
    client.link.syncedMs = nowMs
    client.link.onEvicted = onEvicted
    client.isRelayed = arrival !== 'once'
    if (group.wildcard !== undefined) {
      if (action !== 'PARTIAL_ADD') return
      const remark = `group ${groupName} consumes all lite topics (lite.sub.wildcard)`
      throw new BrokerError(ResponseCode.ILLEGAL_OPERATION, remark)
    }
    const isNew = (name: string) => !rules.isExclusive || group.subscribersOf(name).length === 0
    const admit = (added: readonly string[]): void => {
      checkClientQuota(rules.quota, client.names.size, added.length)
      this.#checkRoom(added.filter(isNew).length)
    }
    if (action === 'PARTIAL_REMOVE') {
      for (const name of names) subscriptions.remove(client, name, rules, nowMs)
    } else if (action === 'COMPLETE_ADD') {
      const added = subscriptions.keepOnly(client, names, rules, nowMs)
      admit(added)
      subscriptions.restore(client, added)
      for (const name of added) this.#claim(group, name)
    } else {
      const added = [...names].filter((name) => !client.names.has(name))
      admit(added)
      const claim = { offsets, version, isLate: arrival === 'late' }
      subscriptions.add(client, names, rules, claim, nowMs)
      for (const name of added) this.#claim(group, name)
    }
  }

  /**
   * Gives a subscribing group an offset before its first pop. Retention keeps and counts messages
   * by offsets, which outlast the subscriptions.
   */
  #claim(group: LiteGroup, name: string, id = this.#parts.light.idOf(name)): void {
    const { light, offsets } = this.#parts
    if (id < 0 || offsets.light.at(group.name, id) !== OFFSET_UNKNOWN) return
    if (group.subscribersOf(name).length === 0) return
    offsets.commit(group.name, name, 0, light.streams.minOffset(id), 'a subscription')
  }

  /** @param newCount the added names that no other client loses */
  #checkRoom(newCount: number): void {
    const countMax = this.#parts.config.liteSubscriptionCountMax
    if (newCount === 0 || this.totals.subscriptionCount + newCount <= countMax) return
    throw overQuota(`the broker takes ${countMax} lite subscriptions (maxLiteSubscriptionCount)`)
  }

  #clientIn(group: LiteGroup, clientId: string): LiteClient {
    const known = group.clients.get(clientId)
    if (known !== undefined) return known
    if (clientId === '' || clientId.length > CLIENT_ID_LENGTH_MAX) {
      throw invalid(`a lite consumer needs a client id of up to ${CLIENT_ID_LENGTH_MAX} characters`)
    }
    const isComplete = this.#openedMs === undefined
    if (this.totals.clientCount < CLIENT_COUNT_MAX) return group.enter(clientId, isComplete)
    throw overQuota(`the broker takes ${CLIENT_COUNT_MAX} lite consumers`)
  }

  #open(config: SubscriptionGroupConfig, parent: string): LiteGroup {
    const known = this.#groups.get(config.groupName)
    if (known !== undefined) return known
    const parts = { ...this.#parts, totals: this.totals }
    const group = new LiteGroup(parts, config.groupName, parent, isWildcardGroup(config))
    this.#groups.set(group.name, group)
    this.#byParent.set(parent, (this.#byParent.get(parent) ?? new Set()).add(group))
    return group
  }

  #forgetAbsentClients(): void {
    const { evictions } = this.#parts
    const clients = [...this.#groups.values()].flatMap((group) => [...group.clients.values()])
    const present = new Set(clients.map(({ key }) => key))
    for (const key of evictions.clientKeys) if (!present.has(key)) evictions.removeClient(key)
    this.#openedMs = undefined
  }

  #drop(group: LiteGroup): void {
    for (const client of group.clients.values()) group.leave(client)
    const siblings = this.#byParent.get(group.parent)!
    siblings.delete(group)
    if (siblings.size === 0) this.#byParent.delete(group.parent)
    this.#groups.delete(group.name)
  }

  #onGroupsChange(names: ReadonlySet<string>): void {
    for (const name of names) {
      const group = this.#groups.get(name)
      if (group === undefined) continue
      const config = this.#parts.groups.get(name)
      const isBound = config !== undefined && boundTopicOf(config) === group.parent
      if (!isBound || isWildcardGroup(config) !== (group.wildcard !== undefined)) this.#drop(group)
    }
  }

  #announce(name: string, groupName: string | undefined, wakesNow: boolean): void {
    const parent = liteTopicOf(name)?.parent ?? ''
    const groups = groupName === undefined ? this.groupsUnder(parent) : [this.group(groupName)]
    for (const group of groups) if (group?.parent === parent) group.announce(name, wakesNow)
  }
}

/**
 * Checks that a group consumes the lite topics of this parent.
 * @throws {BrokerError} TOPIC_NOT_EXIST, SUBSCRIPTION_GROUP_NOT_EXIST or INVALID_PARAMETER
 */
export function checkBinding(
  { groups, topics }: Pick<LiteConsumersParts, 'groups' | 'topics'>,
  group: string,
  parent: string,
): SubscriptionGroupConfig {
  checkParent(topics, parent)
  const config = knownGroup(groups, group)
  if (boundTopicOf(config) === parent) return config
  throw invalid(`group ${group} needs the attribute lite.bind.topic=${parent}`)
}

/** @throws {BrokerError} TOPIC_NOT_EXIST or INVALID_PARAMETER */
export function checkParent(topics: TopicConfigs, parent: string): Topic {
  const topic = topics.existing(parent)
  if (isLiteTopic(topic.config)) return topic
  throw invalid(`topic ${parent} has no lite topics: it needs the attribute message.type=LITE`)
}

/** Creates none: it would lack its binding. @throws {BrokerError} SUBSCRIPTION_GROUP_NOT_EXIST */
export function knownGroup(groups: SubscriptionGroups, group: string): SubscriptionGroupConfig {
  const config = groups.get(group)
  if (config !== undefined) return config
  throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, `group ${group} does not exist`)
}

export function liteDisabled(): BrokerError {
  const remark = 'lite topics need the broker setting enableLmq=true'
  return new BrokerError(ResponseCode.ILLEGAL_OPERATION, remark)
}

function checkClientQuota(quota: number, ownCount: number, addedCount: number): void {
  if (addedCount === 0 || ownCount + addedCount <= quota) return
  throw overQuota(`a client subscribes to at most ${quota} lite topics (lite.sub.client.quota)`)
}

function namesOf({ action, liteTopicSet, topic }: LiteSubscriptionChange): Set<string> {
  if (!LITE_ACTIONS.some((one) => one === action)) {
    throw invalid(`the action is none of ${LITE_ACTIONS.join(', ')}`)
  }
  if (liteTopicSet.length > LITE_QUOTA_MAX)
    throw overQuota(`a request has at most ${LITE_QUOTA_MAX} lite topics`)
  const names = new Set<string>()
  for (const liteTopic of liteTopicSet) {
    const flaw = flawOfLiteTopic(liteTopic)
    if (flaw !== undefined) throw invalid(flaw)
    names.add(lightNameOf(topic, liteTopic))
  }
  return names
}

/** @returns undefined for the group's offset. Others may lie outside the queue. */
async function startOf(
  light: LightQueues,
  name: string,
  { type, value }: OffsetOption,
): Promise<number | undefined> {
  if (value < 0) throw invalid(`the start of a subscription is negative: ${value}`)
  await light.streams.whenReady()
  const endOffset = light.streams.nextOffset(light.idOf(name))
  if (type === 'OFFSET') return value
  if (type === 'TAIL_N') return endOffset - value
  if (type === 'TIMESTAMP') return light.offsetAt(name, value)
  if (type === 'POLICY' && value === OFFSET_POLICY.LAST) return undefined
  if (type === 'POLICY' && value === OFFSET_POLICY.MIN) return 0
  if (type === 'POLICY' && value === OFFSET_POLICY.MAX) return endOffset
  throw invalid('the start of a subscription has an unknown type or policy')
}

function invalid(remark: string): BrokerError {
  return new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
}

function overQuota(remark: string): BrokerError {
  return new BrokerError(ResponseCode.LITE_SUBSCRIPTION_QUOTA_EXCEEDED, remark)
}

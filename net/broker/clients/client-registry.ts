/**
 * The connected producers and consumers by their groups (Java: ConsumerManager, ProducerManager).
 */
import type { ConsumerData, SubscriptionData } from '../../protocol/heartbeat.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { Capability } from '../base/capability.ts'
import type { ClientMember } from './client-member.ts'
import { ConsumerGroupInfo } from './consumer-group-info.ts'
import { textOf } from './member-subscriptions.ts'

/** Silent clients are noticed late by at most this part of the time that they have. */
const CHECKS_PER_EXPIRY = 12

/** Called when members or topics of a consumer group changed. The group may be empty. */
export type GroupChangeListener = (group: ConsumerGroupInfo) => void

/**
 * Called when a member sent its subscriptions or left the group. `changedTopics` are those of which
 * the group or that member now wants other messages.
 */
export type SubscriptionsListener = (
  group: ConsumerGroupInfo,
  changedTopics: readonly string[],
) => void

/** Called when one member has left topics or changed their filters, whatever its group wants. */
export type FiltersEndListener = (
  connection: Peer,
  group: string,
  topics: readonly string[],
) => void

export interface ClientRegistryParts {
  /** A client without a heartbeat for this time counts as gone (Java: channelExpiredTimeout). */
  readonly clientExpiryMs: number
  readonly onGroupChange: GroupChangeListener
  /** @default none */
  readonly onSubscriptions?: SubscriptionsListener | undefined
}

/** The groups of one connection. */
interface Memberships {
  readonly consumerGroups: Set<string>
  readonly producerGroups: Set<string>
}

export class ClientRegistry implements Capability {
  onFiltersEnd: FiltersEndListener | undefined
  readonly #subscribedListeners: ((group: ConsumerGroupInfo) => void)[] = []
  readonly #consumers = new Map<string, ConsumerGroupInfo>()
  readonly #producers = new Map<string, Map<Peer, ClientMember>>()
  /** By client id, the connection that came last. */
  readonly #producersById = new Map<string, ClientMember>()
  readonly #memberships = new Map<Peer, Memberships>()
  readonly #clientExpiryMs: number
  readonly #onGroupChange: GroupChangeListener
  readonly #onSubscriptions: SubscriptionsListener | undefined
  #version = 0
  /** When clients were last looked at, by `performance.now()`. */
  #checkedMs = 0

  constructor(parts: ClientRegistryParts) {
    this.#clientExpiryMs = parts.clientExpiryMs
    this.#onGroupChange = parts.onGroupChange
    this.#onSubscriptions = parts.onSubscriptions
  }

  /** Grows when a consumer group has other members or subscriptions, and when a producer leaves. */
  get version(): number {
    return this.#version
  }

  get consumerGroups(): Iterable<ConsumerGroupInfo> {
    return this.#consumers.values()
  }

  /** Names of all producer groups. */
  get producerGroups(): Iterable<string> {
    return this.#producers.keys()
  }

  /** Calls `listener` when the subscriptions of a group with consumers may have changed. */
  onSubscribed(listener: (group: ConsumerGroupInfo) => void): void {
    this.#subscribedListeners.push(listener)
  }

  /** Undefined when the group has no connected consumer. */
  consumerGroup(group: string): ConsumerGroupInfo | undefined {
    return this.#consumers.get(group)
  }

  subscriptionOf(group: string, topic: string): SubscriptionData | undefined {
    return this.#consumers.get(group)?.subscriptions.get(topic)
  }

  /** Names of the connected groups that subscribe to a topic. */
  groupsOf(topic: string): string[] {
    const groups = [...this.#consumers.values()]
    return groups.filter(({ subscriptions }) => subscriptions.has(topic)).map(({ name }) => name)
  }

  /** Undefined when the group has no connected producer. */
  producers(group: string): ClientMember[] | undefined {
    const members = this.#producers.get(group)
    return members === undefined ? undefined : [...members.values()]
  }

  /** A connected producer by its client id (ProducerManager.findChannel). */
  producerOf(clientId: string): ClientMember | undefined {
    return this.#producersById.get(clientId)
  }

  /**
   * Handles a consumer's heartbeat for one of its groups.
   * @param subscriptions undefined when the heartbeat leaves them out as unchanged
   * @returns true when the group's members or topics changed
   */
  registerConsumer(
    member: ClientMember,
    data: ConsumerData,
    subscriptions: readonly SubscriptionData[] | undefined,
  ): boolean {
    const group = this.#consumers.getOrInsertComputed(
      data.groupName,
      () => new ConsumerGroupInfo(data.groupName),
    )
    if (!group.consumesAs(data)) this.#version += 1
    const isNew = group.join(member, data)
    this.#membershipsOf(member.connection).consumerGroups.add(group.name)
    const isChanged = subscriptions !== undefined && this.#subscribe(group, member, subscriptions)
    if (isNew || isChanged) this.#groupChanged(group)
    return isNew || isChanged
  }

  registerProducer(group: string, member: ClientMember): void {
    const members = this.#producers.getOrInsertComputed(group, () => new Map())
    members.set(member.connection, member)
    // Replies are addressed by client id, so another user must not take over one that is in use.
    const owner = this.#producersById.get(member.clientId) ?? member
    const isSameUser = owner.signer === undefined || owner.signer.name === member.signer?.name
    if (isSameUser) this.#producersById.set(member.clientId, member)
    this.#membershipsOf(member.connection).producerGroups.add(group)
  }

  /** A member leaves by itself, and waits for the end of its pops. */
  leaveGroup(groupName: string, connection: Peer): void {
    const topics = this.#consumers.get(groupName)?.topicsOf(connection) ?? []
    this.onFiltersEnd?.(connection, groupName, topics)
    this.unregisterConsumer(groupName, connection)
  }

  unregisterConsumer(groupName: string, connection: Peer): void {
    const group = this.#consumers.get(groupName)
    if (group?.has(connection) !== true) return
    const before = group.subscriptions
    group.leave(connection)
    // Waiting pulls are checked again when they are told of the change.
    this.#version += 1
    if (group.isEmpty) this.#consumers.delete(groupName)
    else this.#noteSubscriptions(group, refilteredTopics(before, group.subscriptions))
    this.#memberships.get(connection)?.consumerGroups.delete(groupName)
    this.#groupChanged(group)
  }

  unregisterProducer(groupName: string, connection: Peer): void {
    const members = this.#producers.get(groupName)
    const member = members?.get(connection)
    if (members === undefined || member === undefined) return
    this.#version += 1
    members.delete(connection)
    if (members.size === 0) this.#producers.delete(groupName)
    const left = this.#memberships.get(connection)?.producerGroups
    left?.delete(groupName)
    const isLast = left === undefined || left.size === 0
    if (isLast && this.#producersById.get(member.clientId)?.connection === connection) {
      this.#producersById.delete(member.clientId)
    }
  }

  /** Makes all consumers allocate their queues anew: this broker has become the master. */
  renewGroups(): void {
    for (const group of this.#consumers.values()) this.#onGroupChange(group)
  }

  /** The clients of a connection and their groups, for the log; undefined when it has none. */
  nameOf(connection: Peer): string | undefined {
    const memberships = this.#memberships.get(connection)
    if (memberships === undefined) return undefined
    const { consumerGroups, producerGroups } = memberships
    const consumers = [...consumerGroups].map((name) => {
      const clientId = this.#consumers.get(name)?.memberOf(connection)?.clientId
      return `consumer ${clientId} of ${name}`
    })
    const producers = [...producerGroups].map((name) => {
      return `producer ${this.#producers.get(name)?.get(connection)?.clientId} of ${name}`
    })
    return [...consumers, ...producers].join(', ')
  }

  /** Removes a connection from all its groups. */
  onConnectionClosed(connection: Peer): void {
    const memberships = this.#memberships.get(connection)
    if (memberships === undefined) return
    for (const group of [...memberships.consumerGroups]) this.unregisterConsumer(group, connection)
    for (const group of [...memberships.producerGroups]) this.unregisterProducer(group, connection)
    this.#memberships.delete(connection)
  }

  /** Ends the connections of clients that sent no heartbeat for `clientExpiryMs`. */
  everySecond(nowMs: number): void {
    if (nowMs - this.#checkedMs < this.#clientExpiryMs / CHECKS_PER_EXPIRY) return
    this.#checkedMs = nowMs
    const beforeMs = nowMs - this.#clientExpiryMs
    const silent = new Set<Peer>()
    for (const group of this.#consumers.values()) {
      for (const { connection } of group.silentSince(beforeMs)) silent.add(connection)
    }
    for (const members of this.#producers.values()) {
      for (const { connection, seenMs } of members.values()) {
        if (seenMs < beforeMs) silent.add(connection)
      }
    }
    for (const connection of silent) {
      const message = `${connection.remoteAddress} sent no heartbeat for ${this.#clientExpiryMs} ms`
      this.onConnectionClosed(connection)
      void connection.destroy(new RemotingError('REMOTING_CONNECTION_IDLE', message))
    }
  }

  /** @returns true when the group's topics changed */
  #subscribe(
    group: ConsumerGroupInfo,
    member: ClientMember,
    subscriptions: readonly SubscriptionData[],
  ): boolean {
    const { connection } = member
    const [before, kindBefore] = [group.subscriptions, group.kindOf(connection)]
    group.subscribe(member, subscriptions)
    const [after, kind] = [group.subscriptions, group.kindOf(connection)!]
    const ownBefore = kindBefore?.subscriptions ?? kind.subscriptions
    const ownTopics = refilteredTopics(ownBefore, kind.subscriptions)
    const ended = [...ownBefore.keys()]
      .filter((one) => !kind.subscriptions.has(one))
      .concat(ownTopics)
    const changedTopics = [...new Set([...refilteredTopics(before, after), ...ownTopics])]
    if (kind !== kindBefore || changedTopics.length > 0) this.#version += 1
    this.#noteSubscriptions(group, changedTopics)
    if (ended.length > 0) this.onFiltersEnd?.(connection, group.name, ended)
    return before.size !== after.size || [...after.keys()].some((topic) => !before.has(topic))
  }

  #noteSubscriptions(group: ConsumerGroupInfo, changedTopics: string[]): void {
    this.#onSubscriptions?.(group, changedTopics)
    for (const listener of this.#subscribedListeners) listener(group)
  }

  #groupChanged(group: ConsumerGroupInfo): void {
    this.#version += 1
    this.#onGroupChange(group)
  }

  #membershipsOf(connection: Peer): Memberships {
    const known = this.#memberships.get(connection)
    if (known !== undefined) return known
    const memberships = { consumerGroups: new Set<string>(), producerGroups: new Set<string>() }
    this.#memberships.set(connection, memberships)
    return memberships
  }
}

type Subscriptions = ConsumerGroupInfo['subscriptions']

/** The topics that are in both, with different filters. */
function refilteredTopics(before: Subscriptions, after: Subscriptions): string[] {
  if (before === after) return []
  return [...after.keys()].filter((topic) => {
    const [old, now] = [before.get(topic), after.get(topic)!]
    return old !== undefined && old !== now && textOf(old) !== textOf(now)
  })
}

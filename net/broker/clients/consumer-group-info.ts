import type { ConsumerData, SubscriptionData } from '../../protocol/heartbeat.ts'
import { poppedTopicOf } from '../../protocol/pop/retry-topics.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { ClientMember } from './client-member.ts'
import { MemberSubscriptions, type Subscriber } from './member-subscriptions.ts'

/** `messageModel` of a group in which every consumer gets every message (Java: MessageModel). */
const BROADCASTING = 'BROADCASTING'

/** One consumer group with its connected members (Java: ConsumerGroupInfo). */
export class ConsumerGroupInfo {
  readonly name: string
  /** CONSUME_PASSIVELY, CONSUME_ACTIVELY or CONSUME_POP. */
  consumeType = ''
  /** CLUSTERING or BROADCASTING. */
  messageModel = ''
  consumeFromWhere = ''
  /** Hash of the subscriptions in the last full heartbeat of version 2; 0 for version 1. */
  fingerprint: number | undefined
  readonly #members = new Map<Peer, ClientMember>()
  readonly #subscriptions = new Map<string, SubscriptionData>()
  readonly #memberSubscriptions = new MemberSubscriptions()
  #clientIds: readonly string[] | undefined

  constructor(name: string) {
    this.name = name
  }

  get isBroadcasting(): boolean {
    return this.messageModel === BROADCASTING
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** Number of its connections. */
  get size(): number {
    return this.#members.size
  }

  get members(): Iterable<ClientMember> {
    return this.#members.values()
  }

  get connections(): Iterable<Peer> {
    return this.#members.keys()
  }

  /** By topic. */
  get subscriptions(): ReadonlyMap<string, SubscriptionData> {
    return this.#subscriptions
  }

  /**
   * The ids of the members. A client that reconnected before its old connection was closed counts
   * once, so that its queues are not allocated twice. The array stays until the members change.
   */
  get clientIds(): readonly string[] {
    this.#clientIds ??= [...new Set([...this.#members.values()].map(({ clientId }) => clientId))]
    return this.#clientIds
  }

  /** Whether no member consumes a topic. Pull consumers may declare no subscriptions. */
  hasLeftTopic(topic: string): boolean {
    if (this.#subscriptions.size === 0 || this.#subscriptions.has(topic)) return false
    const popped = poppedTopicOf(topic, this.name) ?? topic
    if (this.#subscriptions.has(popped)) return false
    // Those are of the last heartbeat, and members may differ.
    return !this.#memberSubscriptions.some(
      (own) => own.length === 0 || own.some((one) => one.topic === topic || one.topic === popped),
    )
  }

  memberOf(connection: Peer): ClientMember | undefined {
    return this.#members.get(connection)
  }

  has(connection: Peer): boolean {
    return this.#members.has(connection)
  }

  /** Whether the group consumes as this heartbeat says. */
  consumesAs({ consumeType, messageModel, consumeFromWhere }: ConsumerData): boolean {
    return (
      this.consumeType === consumeType &&
      this.messageModel === messageModel &&
      this.consumeFromWhere === consumeFromWhere
    )
  }

  /** Adds a member, or renews it. @returns true when it is new */
  join(member: ClientMember, data: ConsumerData): boolean {
    this.consumeType = data.consumeType
    this.messageModel = data.messageModel
    this.consumeFromWhere = data.consumeFromWhere
    const before = this.#members.get(member.connection)
    if (before?.clientId !== member.clientId) this.#clientIds = undefined
    this.#members.set(member.connection, member)
    return before === undefined
  }

  /** Two members that want different messages; undefined when all want the same. */
  get differingMembers(): readonly [Subscriber, Subscriber] | undefined {
    return this.#memberSubscriptions.differing()
  }

  /** The topics that one member subscribes to. */
  topicsOf(connection: Peer): string[] {
    return (this.#memberSubscriptions.of(connection)?.subscriptions ?? []).map(({ topic }) => topic)
  }

  /** @returns as {@link MemberSubscriptions.set} */
  noteSubscriptions(
    { connection, clientId }: ClientMember,
    subscriptions: readonly SubscriptionData[],
  ): string[] {
    return this.#memberSubscriptions.set(connection, { clientId, subscriptions })
  }

  /** @returns false when it was not a member */
  leave(connection: Peer): boolean {
    this.#memberSubscriptions.delete(connection)
    this.#clientIds = undefined
    return this.#members.delete(connection)
  }

  /**
   * Replaces the subscriptions of the whole group by those of a heartbeat. Only newer versions
   * replace known ones.
   * @param onRenewed called with topics whose filter changed
   * @returns true when a topic was added or removed
   */
  subscribe(
    subscriptions: readonly SubscriptionData[],
    onRenewed: (topic: string) => void,
  ): boolean {
    const known = this.#subscriptions
    const topics = new Set<string>()
    let isChanged = false
    for (const subscription of subscriptions) {
      const { topic } = subscription
      const old = known.get(topic)
      topics.add(topic)
      if (old === undefined) isChanged = true
      // Keep the object of an unchanged version, because caches refer to it.
      if (old !== undefined && subscription.subVersion <= old.subVersion) continue
      known.set(topic, subscription)
      if (old !== undefined && isOther(old, subscription)) onRenewed(topic)
    }
    for (const topic of known.keys()) {
      if (topics.has(topic)) continue
      known.delete(topic)
      isChanged = true
    }
    return isChanged
  }

  /** Members without a heartbeat since `beforeMs`. */
  silentSince(beforeMs: number): ClientMember[] {
    return [...this.#members.values()].filter((member) => member.seenMs < beforeMs)
  }
}

function isOther(old: SubscriptionData, now: SubscriptionData): boolean {
  return old.subString !== now.subString || old.expressionType !== now.expressionType
}

import type { ConsumerData, SubscriptionData } from '../../protocol/heartbeat.ts'
import { poppedTopicOf } from '../../protocol/pop/retry-topics.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { ClientMember } from './client-member.ts'
import { type MemberKind, MemberSubscriptions } from './member-subscriptions.ts'

/** `messageModel` of a group in which every consumer gets every message (Java: MessageModel). */
const BROADCASTING = 'BROADCASTING'
const CONSUME_POP = 'CONSUME_POP'

/** One consumer group with its connected members (Java: ConsumerGroupInfo). */
export class ConsumerGroupInfo {
  readonly name: string
  /** CONSUME_PASSIVELY, CONSUME_ACTIVELY or CONSUME_POP. */
  consumeType = ''
  /** CLUSTERING or BROADCASTING. */
  messageModel = ''
  consumeFromWhere = ''
  /** The last heartbeat with subscriptions. Their hash is 0 in heartbeats of version 1. */
  lastFull: { fingerprint: number; subscriptions: readonly SubscriptionData[] } | undefined
  readonly #members = new Map<Peer, ClientMember>()
  readonly #memberSubscriptions = new MemberSubscriptions()
  readonly #poppers = new Set<Peer>()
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

  /** By topic, the newest subscription of any connected member. */
  get subscriptions(): ReadonlyMap<string, SubscriptionData> {
    return this.#memberSubscriptions.newest
  }

  /** Usually one. */
  get kinds(): readonly MemberKind[] {
    return this.#memberSubscriptions.kinds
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
    const { subscriptions } = this
    if (subscriptions.size === 0 || subscriptions.has(topic)) return false
    if (subscriptions.has(poppedTopicOf(topic, this.name) ?? topic)) return false
    return this.kinds.every((kind) => kind.subscriptions.size > 0)
  }

  memberOf(connection: Peer): ClientMember | undefined {
    return this.#members.get(connection)
  }

  has(connection: Peer): boolean {
    return this.#members.has(connection)
  }

  /** Whether these members pop all queues of their topics, and so need no share of them. */
  popsAll({ clientIds }: MemberKind): boolean {
    return clientIds.keys().every((connection) => this.#poppers.has(connection))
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
    if (data.consumeType === CONSUME_POP) this.#poppers.add(member.connection)
    else this.#poppers.delete(member.connection)
    const before = this.#members.get(member.connection)
    if (before?.clientId !== member.clientId) this.#clientIds = undefined
    this.#members.set(member.connection, member)
    return before === undefined
  }

  /** What one member subscribes to; undefined until it has told. */
  kindOf(connection: Peer): MemberKind | undefined {
    return this.#memberSubscriptions.of(connection)
  }

  /** The topics that one member subscribes to. */
  topicsOf(connection: Peer): string[] {
    return [...(this.kindOf(connection)?.subscriptions.keys() ?? [])]
  }

  subscribe({ connection, clientId }: ClientMember, wanted: readonly SubscriptionData[]): void {
    this.#memberSubscriptions.set(connection, clientId, wanted)
  }

  leave(connection: Peer): void {
    this.#memberSubscriptions.delete(connection)
    this.#clientIds = undefined
    this.#members.delete(connection)
    this.#poppers.delete(connection)
  }

  /** Members without a heartbeat since `beforeMs`. */
  silentSince(beforeMs: number): ClientMember[] {
    return [...this.#members.values()].filter((member) => member.seenMs < beforeMs)
  }
}

import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import type { Peer } from '../../remoting/peer.ts'
import { filterKeyOf } from '../filter/filter-expression.ts'

/** The members of a group that have the same subscriptions. */
export interface MemberKind {
  /** By topic, see {@link filterKeyOf}. */
  readonly filterKeys: ReadonlyMap<string, string>
  /** By topic, in the newest version that any of these members has sent. */
  readonly subscriptions: ReadonlyMap<string, SubscriptionData>
  readonly clientIds: ReadonlyMap<Peer, string>
}

interface Kind extends MemberKind {
  readonly key: string
  readonly subscriptions: Map<string, SubscriptionData>
  readonly clientIds: Map<Peer, string>
}

/**
 * The subscriptions of a group's connected members. Usually all are of one kind, so the cost of a
 * heartbeat does not grow with the group. Nothing remains of a kind whose last member has left.
 */
export class MemberSubscriptions {
  readonly #kinds = new Map<string, Kind>()
  readonly #kindOf = new Map<Peer, Kind>()
  #newest: ReadonlyMap<string, SubscriptionData> | undefined

  get kinds(): readonly MemberKind[] {
    return [...this.#kinds.values()]
  }

  /** The newest subscription to each topic of any member. The map stays until that changes. */
  get newest(): ReadonlyMap<string, SubscriptionData> {
    if (this.#newest !== undefined) return this.#newest
    const newest = new Map<string, SubscriptionData>()
    for (const { subscriptions } of this.#kinds.values()) keepNewer(newest, subscriptions.values())
    this.#newest = newest
    return newest
  }

  of(connection: Peer): MemberKind | undefined {
    return this.#kindOf.get(connection)
  }

  set(connection: Peer, clientId: string, subscriptions: readonly SubscriptionData[]): void {
    const key = JSON.stringify(subscriptions.map(textOf).sort())
    if (this.#kindOf.get(connection)?.key !== key) this.delete(connection)
    const kind = this.#kinds.get(key) ?? {
      key,
      filterKeys: new Map(subscriptions.map((one) => [one.topic, filterKeyOf(one)])),
      subscriptions: new Map(),
      clientIds: new Map(),
    }
    this.#kinds.set(key, kind)
    this.#kindOf.set(connection, kind)
    kind.clientIds.set(connection, clientId)
    if (keepNewer(kind.subscriptions, subscriptions)) this.#newest = undefined
  }

  delete(connection: Peer): void {
    const kind = this.#kindOf.get(connection)
    if (kind === undefined) return
    this.#kindOf.delete(connection)
    kind.clientIds.delete(connection)
    if (kind.clientIds.size > 0) return
    this.#kinds.delete(kind.key)
    this.#newest = undefined
  }
}

/** Equal for subscriptions that differ only in their versions. */
export function textOf({ expressionType, subString, topic }: SubscriptionData): string {
  return `${topic} ${expressionType} ${subString}`
}

/**
 * Keeps the object of an unchanged version, because caches refer to it.
 * @returns whether `kept` has changed
 */
function keepNewer(
  kept: Map<string, SubscriptionData>,
  offered: Iterable<SubscriptionData>,
): boolean {
  let isChanged = false
  for (const subscription of offered) {
    const old = kept.get(subscription.topic)
    if (old !== undefined && subscription.subVersion <= old.subVersion) continue
    kept.set(subscription.topic, subscription)
    isChanged = true
  }
  return isChanged
}

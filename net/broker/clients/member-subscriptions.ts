import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import type { Peer } from '../../remoting/peer.ts'

/** The subscriptions of one member's last heartbeat that had any. */
export interface Subscriber {
  readonly clientId: string
  readonly subscriptions: readonly SubscriptionData[]
}

/** The members of a group, sorted by what they subscribe to. Usually all want the same. */
export class MemberSubscriptions {
  readonly #kinds = new Map<string, Map<Peer, Subscriber>>()
  readonly #kindOf = new Map<Peer, string>()

  of(connection: Peer): Subscriber | undefined {
    return this.#kinds.get(this.#kindOf.get(connection) ?? '')?.get(connection)
  }

  /** @returns the topics that the member has left, or of which it now wants other messages */
  set(connection: Peer, subscriber: Subscriber): string[] {
    const expressions = expressionsOf(subscriber)
    const kind = JSON.stringify([...expressions].map(String).sort())
    const replaced = this.#kindOf.get(connection) === kind ? undefined : this.of(connection)
    if (replaced !== undefined) this.delete(connection)
    this.#kindOf.set(connection, kind)
    const members = this.#kinds.get(kind) ?? new Map<Peer, Subscriber>()
    this.#kinds.set(kind, members.set(connection, subscriber))
    if (replaced === undefined) return []
    return [...expressionsOf(replaced)]
      .filter(([topic, expression]) => expressions.get(topic) !== expression)
      .map(([topic]) => topic)
  }

  delete(connection: Peer): void {
    const kind = this.#kindOf.get(connection)
    if (kind === undefined) return
    this.#kindOf.delete(connection)
    const members = this.#kinds.get(kind)
    if (members?.delete(connection) === true && members.size === 0) this.#kinds.delete(kind)
  }

  /** Whether the subscriptions of any member match. */
  some(matches: (subscriptions: readonly SubscriptionData[]) => boolean): boolean {
    return [...this.#kinds.values()].some(([first]) => first && matches(first[1].subscriptions))
  }

  /** Two members that want different messages; undefined when all want the same. */
  differing(): readonly [Subscriber, Subscriber] | undefined {
    if (this.#kinds.size < 2) return undefined
    let first: Subscriber | undefined
    for (const members of this.#kinds.values()) {
      if (first === undefined) {
        first = members.values().next().value
        continue
      }
      // The old and the new connection of one client may differ.
      for (const other of members.values()) {
        if (other.clientId !== first.clientId) return [first, other]
      }
    }
    return undefined
  }
}

/** By topic. */
export function expressionsOf({ subscriptions }: Subscriber): Map<string, string> {
  return new Map(
    subscriptions.map(({ topic, expressionType, subString }) => {
      return [topic, `${expressionType} "${subString}"`]
    }),
  )
}

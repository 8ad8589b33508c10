/**
 * The clients of one group, and the lite topics of each. Names are those of the light queues,
 * `%LMQ%$parent$name`.
 *
 *     request            in a shared group       in an exclusive group
 *     adds a name        subscribes              also evicts the other subscriber
 *     repeats its set    subscribes to each      except to those of others, and those that it lost
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { liteTopicOf } from '../../../engine/format/light-names.ts'
import type { LightQueues } from '../../../workers/streams/light-queues.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { PopService } from '../pop/pop-service.ts'
import type { LiteRules } from '../subscriptions/group-attributes.ts'
import { clientKeyOf, type Evictions } from './evictions.ts'
import { ReadySet, WildcardSet } from './ready-set.ts'

/**
 * A client changes its own set after the response. A repetition that it sends until then lacks the
 * change, and must not undo it.
 */
export const CROSSING_MS = 5_000
const NOBODY: readonly Subscriber[] = []

export interface LiteGroupParts {
  readonly light: LightQueues
  readonly offsets: ConsumerOffsets
  readonly evictions: Evictions
  readonly pops: Pick<PopService, 'isLightReady' | 'moveLight'>
  /** Of all groups. */
  readonly totals: { clientCount: number; subscriptionCount: number }
}

/** Times are by `performance.now()`. */
export interface Subscriber {
  readonly clientId: string
  /** In {@link Evictions}. */
  readonly key: string
  readonly ready: ReadySet
  readonly names: Set<string>
  /** When it has added or removed names within {@link CROSSING_MS}. The oldest comes first. */
  readonly changes: Map<string, number>
  syncedMs: number
  poppedMs: number | undefined
  onEvicted: ((liteTopic: string) => void) | undefined
}

export class LiteGroup {
  readonly name: string
  readonly parent: string
  /** The one set of all clients, in a wildcard group. */
  readonly wildcard: WildcardSet | undefined
  readonly clients: Map<string, Subscriber> = new Map()
  readonly #parts: LiteGroupParts
  readonly #byName = new Map<string, readonly Subscriber[]>()

  constructor(parts: LiteGroupParts, name: string, parent: string, isWildcard: boolean) {
    const { light, offsets } = parts
    const { streams } = light
    const isUnread = (id: number) =>
      Math.max(offsets.light.at(name, id), streams.minOffset(id)) < streams.nextOffset(id)
    this.#parts = parts
    this.name = name
    this.parent = parent
    this.wildcard = isWildcard ? new WildcardSet(light, parent, isUnread) : undefined
  }

  /** The names that have subscribers. */
  get names(): Iterable<string> {
    return this.#byName.keys()
  }

  subscribersOf(name: string): readonly Subscriber[] {
    return this.#byName.get(name) ?? NOBODY
  }

  enter(clientId: string): Subscriber {
    const client: Subscriber = {
      clientId,
      key: clientKeyOf(this.name, clientId),
      ready: this.wildcard ?? new ReadySet(this.#parts.light),
      names: new Set(),
      changes: new Map(),
      syncedMs: performance.now(),
      poppedMs: undefined,
      onEvicted: undefined,
    }
    this.clients.set(clientId, client)
    this.#parts.totals.clientCount += 1
    return client
  }

  /** Its waiting pops look again, and so move to its next set. */
  leave(client: Subscriber): void {
    for (const name of client.names) this.#unlink(client, name)
    this.clients.delete(client.clientId)
    this.#parts.evictions.removeClient(client.key)
    this.#parts.totals.clientCount -= 1
    client.ready.forgetClient(client.clientId)
    client.ready.wakeSoon()
  }

  /** A repetition changes nothing: behind several addresses, a request arrives more than once. */
  add(client: Subscriber, name: string, rules: LiteRules, offset: number | undefined): void {
    if (client.names.has(name)) return
    const evicted = rules.isExclusive ? this.subscribersOf(name) : NOBODY
    const start = offset ?? (evicted.length > 0 && rules.resetsAtEviction ? 0 : undefined)
    if (start !== undefined) this.#parts.pops.moveLight(this.name, name, start)
    for (const other of evicted) {
      this.#unlink(other, name)
      this.#parts.evictions.add(other.key, name, rules.quota)
      other.onEvicted?.(liteTopicOf(name)!.liteTopic)
    }
    noteChange(client, name)
    this.#link(client, name)
  }

  remove(client: Subscriber, name: string, rules: LiteRules): void {
    if (!client.names.has(name)) return
    if (rules.resetsAtRemoval) this.#parts.pops.moveLight(this.name, name, 0)
    noteChange(client, name)
    this.#unlink(client, name)
  }

  /** @returns the names that the client lacks and may have, for {@link restore} */
  keepOnly(client: Subscriber, names: ReadonlySet<string>, rules: LiteRules): string[] {
    const { evictions } = this.#parts
    const { changes, key } = client
    for (const name of client.names) {
      if (!names.has(name) && !changes.has(name)) this.#unlink(client, name)
    }
    if (!rules.isExclusive) evictions.removeClient(key)
    const lost = evictions.of(key)
    for (const name of lost) if (!names.has(name) && !changes.has(name)) evictions.remove(key, name)
    return [...names].filter((name) => {
      if (client.names.has(name) || changes.has(name) || lost.has(name)) return false
      return !rules.isExclusive || !this.#byName.has(name)
    })
  }

  restore(client: Subscriber, names: readonly string[]): void {
    for (const name of names) this.#link(client, name)
  }

  /** Puts a name into the sets of its subscribers. */
  offer(name: string): void {
    if (this.wildcard) return this.wildcard.add(name)
    const subscribers = this.subscribersOf(name)
    const { length } = subscribers
    // The first one that is woken gets the messages.
    const first = Math.floor(Math.random() * length)
    for (let at = 0; at < length; at += 1) subscribers[(first + at) % length]!.ready.add(name)
  }

  /** Offers a name if it is ready. */
  announce(name: string, wakesNow: boolean): void {
    if (this.#isReady(name)) this.offer(name)
    if (!wakesNow) return
    this.wildcard?.wake()
    for (const { ready } of this.subscribersOf(name)) ready.wake()
  }

  /** Lets the next pops look at all names. */
  announceAll(): void {
    this.wildcard?.rescan()
    for (const { names, ready } of this.clients.values()) for (const name of names) ready.add(name)
  }

  /** Ends the subscriptions that were not repeated in time, and forgets silent clients. */
  expire(nowMs: number, timeoutMs: number): void {
    for (const client of this.clients.values()) {
      for (const [name, changedMs] of client.changes) {
        if (nowMs - changedMs < CROSSING_MS) break
        client.changes.delete(name)
      }
      if (nowMs - client.syncedMs < timeoutMs) continue
      if (nowMs - (client.poppedMs ?? client.syncedMs) >= timeoutMs) this.leave(client)
      else for (const name of client.names) this.#unlink(client, name)
    }
  }

  /** After a rebuild of the streams, {@link announceAll} follows. */
  #isReady(name: string): boolean {
    const { light, pops } = this.#parts
    return light.isReady && pops.isLightReady(this.name, name)
  }

  #link(client: Subscriber, name: string): void {
    client.names.add(name)
    this.#parts.evictions.remove(client.key, name)
    this.#byName.set(name, this.subscribersOf(name).concat(client))
    this.#parts.totals.subscriptionCount += 1
    if (this.#isReady(name)) client.ready.add(name)
  }

  #unlink(client: Subscriber, name: string): void {
    const others = this.subscribersOf(name).filter((one) => one !== client)
    if (others.length === 0) this.#byName.delete(name)
    else this.#byName.set(name, others)
    client.names.delete(name)
    client.ready.delete(name)
    this.#parts.totals.subscriptionCount -= 1
  }
}

function noteChange({ changes }: Subscriber, name: string): void {
  changes.delete(name)
  changes.set(name, performance.now())
}

/**
 * The clients of one group, and the lite topics that are ready for each. `lite-rules.ts` decides
 * who has a name. Names are those of the light queues, `%LMQ%$parent$name`.
 */
import { performance } from '../../../engine/base/real-timers.ts'
import { liteTopicOf } from '../../../engine/format/light-names.ts'
import type { LightQueues } from '../../../workers/store/store.ts'
import { type Subscriber, Subscriptions } from '../../protocol/lite-rules.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { PopService } from '../pop/pop-service.ts'
import { clientKeyOf, type Evictions } from './evictions.ts'
import { ReadySet, WildcardSet } from './ready-set.ts'

export interface LiteGroupParts {
  readonly light: LightQueues
  readonly offsets: ConsumerOffsets
  readonly evictions: Evictions
  readonly pops: Pick<PopService, 'activeLightQueues' | 'isLightReady' | 'moveLight'>
  /** Of all groups. */
  readonly totals: { clientCount: number; subscriptionCount: number }
}

/** Times are by `performance.now()`. */
export interface ClientLink {
  readonly clientId: string
  readonly ready: ReadySet
  syncedMs: number
  poppedMs: number | undefined
  onEvicted: ((liteTopic: string) => void) | undefined
}

export type LiteClient = Subscriber<ClientLink>

export class LiteGroup {
  readonly name: string
  readonly parent: string
  /** The one set of all clients, in a wildcard group. */
  readonly wildcard: WildcardSet | undefined
  readonly clients: Map<string, LiteClient> = new Map()
  readonly subscriptions: Subscriptions<ClientLink>
  readonly #parts: LiteGroupParts

  constructor(parts: LiteGroupParts, name: string, parent: string, isWildcard: boolean) {
    const { evictions, light, offsets, pops, totals } = parts
    const { streams } = light
    const isUnread = (id: number) =>
      Math.max(offsets.light.at(name, id), streams.minOffset(id)) < streams.nextOffset(id)
    this.#parts = parts
    this.name = name
    this.parent = parent
    this.wildcard = isWildcard ? new WildcardSet(light, parent, isUnread) : undefined
    this.subscriptions = new Subscriptions<ClientLink>({
      evictions,
      totals,
      onCurrent: ({ ready }, queue) => {
        if (this.#isReady(queue)) ready.add(queue)
      },
      onOutdated: ({ ready }, queue) => ready.delete(queue),
      onEvicted: ({ onEvicted }, queue) => onEvicted?.(liteTopicOf(queue)!.liteTopic),
      onStart: (queue, offset) => pops.moveLight(name, queue, offset),
    })
  }

  subscribersOf(name: string): readonly LiteClient[] {
    return this.subscriptions.subscribersOf(name)
  }

  /** @param isComplete see {@link Subscriber.isComplete} */
  enter(clientId: string, isComplete: boolean): LiteClient {
    const nowMs = performance.now()
    const link = {
      clientId,
      ready: this.wildcard ?? new ReadySet(this.#parts.light),
      syncedMs: nowMs,
      poppedMs: undefined,
      onEvicted: undefined,
    }
    const key = clientKeyOf(this.name, clientId)
    const client = this.subscriptions.enter(key, link, isComplete, nowMs)
    this.clients.set(clientId, client)
    this.#parts.totals.clientCount += 1
    return client
  }

  /** Its waiting pops look again, and so move to its next set. */
  leave(client: LiteClient): void {
    const { clientId, ready } = client.link
    this.subscriptions.leave(client)
    this.clients.delete(clientId)
    this.#parts.totals.clientCount -= 1
    ready.forgetClient(clientId)
    ready.wakeSoon()
  }

  /** Lets a client have the response that an earlier master has made, and may not have sent. */
  resume({ link, names }: LiteClient, attemptId: string): void {
    const locked = this.#parts.pops
      .activeLightQueues(this.name)
      .filter((queue) => queue.isRepeat(attemptId))
      .map(({ topic }) => topic)
    const own = this.wildcard ? locked : locked.filter((name) => names.get(name)?.isCurrent)
    link.ready.noteResponse(link.clientId, attemptId, own)
  }

  /** Puts a name into the sets of its subscribers. */
  offer(name: string): void {
    if (this.wildcard) return this.wildcard.add(name)
    const subscribers = this.subscribersOf(name)
    const { length } = subscribers
    // The first one that is woken gets the messages.
    const first = Math.floor(Math.random() * length)
    for (let at = 0; at < length; at += 1) offerTo(subscribers[(first + at) % length]!, name)
  }

  /** Offers a name if it is ready. */
  announce(name: string, wakesNow: boolean): void {
    if (this.#isReady(name)) this.offer(name)
    if (!wakesNow) return
    this.wildcard?.wake()
    for (const { link } of this.subscribersOf(name)) link.ready.wake()
  }

  /** Lets the next pops look at all names. */
  announceAll(): void {
    this.wildcard?.rescan()
    for (const client of this.clients.values()) {
      for (const name of client.names.keys()) offerTo(client, name)
    }
  }

  /** Forgets silent clients. One that only pops stays: its repetitions may go to a dead address. */
  expire(nowMs: number, timeoutMs: number): void {
    this.subscriptions.tick(nowMs)
    for (const client of this.clients.values()) {
      if (nowMs - seenMsOf(client.link) >= timeoutMs) this.leave(client)
    }
  }

  /** After a rebuild of the streams, {@link announceAll} follows. */
  #isReady(name: string): boolean {
    const { light, pops } = this.#parts
    return light.isReady && pops.isLightReady(this.name, name)
  }
}

export function seenMsOf({ poppedMs, syncedMs }: ClientLink): number {
  return Math.max(syncedMs, poppedMs ?? syncedMs)
}

function offerTo({ link, names }: LiteClient, name: string): void {
  if (names.get(name)!.isCurrent) link.ready.add(name)
}

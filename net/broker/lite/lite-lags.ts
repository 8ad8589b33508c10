/**
 * The lag of groups in their lite topics. A name counts once the group has consumed from it or
 * subscribes to it, and always in a wildcard group. Only a request for it walks the names.
 */
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { liteTopicOf } from '../../../engine/format/light-names.ts'
import type { LightQueues, Store } from '../../../workers/store/store.ts'
import type { LiteLag } from '../../protocol/lite-topic.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { PopService } from '../pop/pop-service.ts'
import { boundTopicOf, isWildcardGroup } from '../subscriptions/group-attributes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { LiteConsumers } from './lite-consumers.ts'

/** Names between which other requests have their turn. */
const SLICE_COUNT = 4096
/** For each slice, a result is reused this long: 20 s for a million names. */
const REUSE_MS = 80
const RANKED_COUNT_MIN = 16
const RANKED_COUNT_MAX = 1000

export interface LiteLagsParts {
  readonly store: Store
  readonly light: LightQueues
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  /** Only a master has them. */
  readonly lite: () => LiteConsumers | undefined
  readonly pops: () => PopService | undefined
}

export interface GroupLag {
  /** Sums over the names that count. */
  readonly endOffset: number
  readonly lagCount: number
  readonly inFlightCount: number
  /** The names with the largest lag, and those with a lag whose last message is the oldest. */
  readonly ranked: readonly LiteLag[]
  /** The store time of their oldest unconsumed message; infinite without any. */
  readonly oldestMs: number
}

interface Candidate {
  readonly name: string
  readonly offset: number
  readonly lagCount: number
  readonly score: number
}

export class LiteLags {
  readonly #parts: LiteLagsParts
  readonly #recent = new Map<string, { state: string; untilMs: number; lag: Promise<GroupLag> }>()

  constructor(parts: LiteLagsParts) {
    this.#parts = parts
    parts.groups.onChange((groups) => {
      for (const group of groups) this.#recent.delete(group)
    })
  }

  /** Whether the group's progress in a topic is this lag, and not that of the topic's queues. */
  concerns(group: string, topic: string): boolean {
    return boundTopicOf(this.#parts.groups.get(group)) === topic
  }

  /** For callers that poll. An idle broker walks nothing. */
  recent(group: string): Promise<GroupLag> {
    const { light, lite, offsets, store } = this.#parts
    const { log, reads } = store
    const count = lite()?.totals.subscriptionCount
    const state = [reads.startOffset, log.writtenOffset, offsets.journal.version, count].join()
    const known = this.#recent.get(group)
    const nowMs = performance.now()
    if (known && (known.state === state || nowMs < known.untilMs)) return known.lag
    const lag = this.measure(group, 0).catch((error: unknown) => {
      this.#recent.delete(group)
      throw error
    })
    const untilMs = nowMs + Math.floor(light.streams.count / SLICE_COUNT) * REUSE_MS
    this.#recent.set(group, { state, untilMs, lag })
    return lag
  }

  /** @param group has to be bound to a parent. @throws {StoreError} as any read */
  async measure(group: string, rankedCount: number): Promise<GroupLag> {
    const { light, pops } = this.#parts
    const { streams } = light
    const count = Math.min(Math.max(rankedCount, RANKED_COUNT_MIN), RANKED_COUNT_MAX)
    const [largest, stalest] = [new Ranking(light, count), new Ranking(light, count)]
    const sums = { endOffset: 0, lagCount: 0 }
    await this.#walk(group, (id, committed) => {
      const offset = Math.max(committed, streams.minOffset(id))
      const lagCount = streams.nextOffset(id) - offset
      sums.endOffset += streams.nextOffset(id)
      if (lagCount <= 0) return
      sums.lagCount += lagCount
      largest.offer(id, offset, lagCount, lagCount)
      stalest.offer(id, offset, lagCount, -streams.lastStoredMs(id))
    })
    const active = pops()?.activeLightQueues(group) ?? []
    const inFlightCount = Math.min(
      sums.lagCount,
      active.reduce((sum, one) => sum + one.inFlightCount, 0),
    )
    const ranked: LiteLag[] = []
    let oldestMs = Number.POSITIVE_INFINITY
    const candidates = new Map([...largest.best(), ...stalest.best()].map((one) => [one.name, one]))
    for (const { lagCount, name, offset } of candidates.values()) {
      const storedMs = await light.storeTimeAt(name, offset)
      const { liteTopic } = liteTopicOf(name)!
      ranked.push({ liteTopic, lagCount, earliestUnconsumedTimestamp: storedMs })
      if (storedMs > 0) oldestMs = Math.min(oldestMs, storedMs)
    }
    return { ...sums, inFlightCount, ranked, oldestMs }
  }

  async #walk(group: string, visit: (id: number, committed: number) => void): Promise<void> {
    const { groups, light, lite, offsets } = this.#parts
    const { streams } = light
    const config = groups.get(group)!
    const isWildcard = isWildcardGroup(config)
    const subscribed = new Set<number>()
    const pause = () => nextTurn().then(() => streams.whenReady())
    let count = 0
    await streams.whenReady()
    for (const name of lite()?.group(group)?.subscriptions.names ?? []) {
      subscribed.add(light.idOf(name))
      if (++count % SLICE_COUNT === 0) await pause()
    }
    for (let fromId = 0; fromId < streams.count; fromId += SLICE_COUNT) {
      const toId = Math.min(streams.count, fromId + SLICE_COUNT)
      for (const id of streams.idsOf(boundTopicOf(config)!, fromId, toId)) {
        const committed = offsets.light.at(group, id)
        if (isWildcard || committed >= 0 || subscribed.has(id)) visit(id, committed)
      }
      await pause()
    }
  }
}

/** Keeps the names with the highest scores. */
class Ranking {
  readonly #light: LightQueues
  readonly #count: number
  readonly #candidates: Candidate[] = []
  #scoreMin = Number.NEGATIVE_INFINITY

  constructor(light: LightQueues, count: number) {
    this.#light = light
    this.#count = count
  }

  offer(id: number, offset: number, lagCount: number, score: number): void {
    if (score <= this.#scoreMin) return
    const length = this.#candidates.push({ name: this.#light.nameOf(id), offset, lagCount, score })
    if (length === 2 * this.#count) this.#scoreMin = this.best().at(-1)!.score
  }

  best(): readonly Candidate[] {
    this.#candidates.sort((one, other) => other.score - one.score).splice(this.#count)
    return this.#candidates
  }
}

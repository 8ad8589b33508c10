/** Applies the attribute `reserve.time` of topics to the store's reader, on masters and slaves. */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { OnExpiring, QueueKey, Store, TopicExpiry } from '../../../workers/store/store.ts'
import { lifetimeMsOf } from '../../protocol/reserve-time.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import { queueIdsOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { Backlog } from './backlogs.ts'

/** A topic is swept at most this many times in its lifetime, and at least once a minute. */
const SWEEP_COUNT_MAX = 1_000
const SWEEP_GAP_MS_MAX = 60_000

export interface TopicLifetimesParts {
  readonly store: Store
  readonly openExpiry: (onExpiring: OnExpiring) => TopicExpiry
  readonly topics: Pick<TopicConfigs, 'find' | 'values'>
  readonly groupTopics: Pick<GroupTopics, 'neededOffset' | 'groupsOf'>
  readonly logger: Logger
}

interface Schedule {
  readonly lifetimeMs: number
  /** Time of the next sweep. */
  dueMs: number
  /** When the oldest message expires, as of the last sweep. */
  expiresMs: number
}

export class TopicLifetimes {
  readonly #parts: TopicLifetimesParts
  readonly #expiry: TopicExpiry
  readonly #log: LimitedLogger
  /** Only the topics that have a lifetime. */
  readonly #schedules = new Map<string, Schedule>()
  #sweeping: Promise<void> | undefined
  #isClosed = false

  constructor(parts: TopicLifetimesParts, onExpiring: OnExpiring) {
    this.#parts = parts
    this.#expiry = parts.openExpiry(onExpiring)
    this.#log = new LimitedLogger(parts.logger)
    this.restart()
  }

  /** Starts from the beginning of each queue, so that all expired messages are reported again. */
  restart(): void {
    for (const topic of this.#schedules.keys()) this.#expiry.setLifetime(topic, 0)
    for (const { name } of this.#parts.topics.values()) this.update(name)
  }

  /** Call it when a topic was added, changed or deleted. */
  update(topic: string): void {
    const found = this.#parts.topics.find(topic)
    const lifetimeMs = found === undefined ? 0 : lifetimeMsOf(found.config)
    if (lifetimeMs > 0) this.#schedules.set(topic, { lifetimeMs, dueMs: 0, expiresMs: 0 })
    else if (!this.#schedules.delete(topic)) return
    this.#expiry.setLifetime(topic, lifetimeMs)
    this.#parts.store.reads.expiry = this.#expiry.isActive ? this.#expiry : undefined
    this.sweep()
  }

  /** See {@link TopicExpiry.hideBefore}. */
  hideBefore(queue: QueueKey, offset: number): void {
    this.#expiry.hideBefore(queue, offset)
    this.#parts.store.reads.expiry = this.#expiry.isActive ? this.#expiry : undefined
  }

  floorOf(queue: QueueKey): number {
    return this.#expiry.floorOf(queue)
  }

  /** Moves the minimum offsets of the topics in which messages have expired. */
  sweep(): void {
    if (this.#schedules.size === 0) return
    this.#sweeping ??= this.#sweepDue().finally(() => {
      this.#sweeping = undefined
    })
  }

  /**
   * The queues in which a group has not consumed messages that expire soon.
   * @param share the part of their lifetime that they have left, at most
   */
  async endangered(share: number): Promise<Backlog[]> {
    const { groupTopics, store, topics } = this.#parts
    const found: Backlog[] = []
    for (const [topic, { lifetimeMs, expiresMs }] of this.#schedules) {
      const nowMs = store.log.clock()
      if (expiresMs > nowMs + share * lifetimeMs) continue
      const groups = groupTopics.groupsOf(topic)
      for (const queueId of queueIdsOf(store, topics.find(topic))) {
        const maxOffset = store.maxQueueOffset(topic, queueId)
        const lagging = groups
          .map((group) => ({ group, offset: groupTopics.neededOffset(group, topic, queueId) }))
          .filter(({ offset }) => offset >= 0 && offset < maxOffset)
        if (lagging.length === 0) continue
        const slowest = lagging.reduce((least, { offset }) => Math.min(least, offset), maxOffset)
        const fromOffset = Math.max(slowest, await store.reads.readMinOffset(topic, queueId))
        if (fromOffset >= maxOffset) continue
        const untilMs = nowMs - (1 - share) * lifetimeMs
        const endOffset = await this.#expiry.firstFrom({ topic, queueId }, fromOffset, untilMs)
        if (endOffset <= fromOffset) continue
        for (const { group } of lagging) found.push({ group, topic, queueId, endOffset })
      }
    }
    return found
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#sweeping
  }

  async #sweepDue(): Promise<void> {
    // Further changes of this tick are swept too.
    await Promise.resolve()
    const nowMs = this.#parts.store.log.clock()
    for (const [topic, schedule] of this.#schedules) {
      // A longer wait shows that the clock was set back.
      const waitMs = schedule.dueMs - nowMs
      if ((waitMs > 0 && waitMs <= SWEEP_GAP_MS_MAX) || this.#isClosed) continue
      try {
        await this.#sweepTopic(topic, schedule)
      } catch (error) {
        this.#log.error(topic, `cannot find expired messages of ${topic}: ${describeError(error)}`)
      }
    }
  }

  async #sweepTopic(topic: string, schedule: Schedule): Promise<void> {
    const { store, topics } = this.#parts
    const nowMs = store.log.clock()
    let expiresMs = Number.POSITIVE_INFINITY
    for (const queueId of queueIdsOf(store, topics.find(topic))) {
      expiresMs = Math.min(expiresMs, await this.#expiry.sweep(topic, queueId))
    }
    const earliestMs = nowMs + schedule.lifetimeMs / SWEEP_COUNT_MAX
    schedule.expiresMs = expiresMs
    schedule.dueMs = Math.min(Math.max(expiresMs, earliestMs), nowMs + SWEEP_GAP_MS_MAX)
  }
}

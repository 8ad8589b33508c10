/**
 * RocketMQ's counters of POP. Agena stores neither checkpoints nor acknowledgements, and counts the
 * operations for which RocketMQ does.
 */
import type { StatsItem } from './stats-item.ts'
import { TrafficStats } from './traffic-stats.ts'

class PopCounts {
  readonly acks = new TrafficStats(false)
  readonly checkpoints = new TrafficStats(false)
}

export class PopStats {
  readonly #total = new PopCounts()
  /** By group, then by topic. */
  readonly #groups = new Map<string, Map<string, PopCounts>>()

  readonly #nameOf: (group: string) => string

  /** @param nameOf the name under which a group is counted */
  constructor(nameOf: (group: string) => string) {
    this.#nameOf = nameOf
  }

  // As in RocketMQ, totals count no operations, so their mean is always 0.

  countAck(group: string, topic: string): void {
    this.#countsOf(group, topic).acks.count(1, 0)
    this.#total.acks.count(1, 0, 0)
  }

  /** Counts the messages that one pop takes from one queue, or a change of an invisible time. */
  countCheckpoint(group: string, topic: string): void {
    this.#countsOf(group, topic).checkpoints.count(1, 0)
    this.#total.checkpoints.count(1, 0, 0)
  }

  /** See `BrokerStats.item`. */
  groupItem(statsName: string, group: string, topic: string): StatsItem | undefined {
    const counts = this.#groups.get(group)?.get(topic)
    return (statsName === 'GROUP_ACK_NUMS' ? counts?.acks : counts?.checkpoints)?.messages
  }

  brokerItem(statsName: string): StatsItem {
    return (statsName === 'BROKER_ACK_NUMS' ? this.#total.acks : this.#total.checkpoints).messages
  }

  forgetTopic(topic: string): void {
    for (const topics of this.#groups.values()) topics.delete(topic)
  }

  forgetGroup(group: string): void {
    this.#groups.delete(group)
  }

  *sampled(): Generator<TrafficStats> {
    yield* [this.#total.acks, this.#total.checkpoints]
    for (const topics of this.#groups.values()) {
      for (const { acks, checkpoints } of topics.values()) yield* [acks, checkpoints]
    }
  }

  #countsOf(group: string, topic: string): PopCounts {
    const known = this.#groups.get(group)?.get(topic)
    if (known !== undefined) return known
    const counted = this.#nameOf(group)
    if (counted !== group) return this.#countsOf(counted, topic)
    const counts = new PopCounts()
    const topics = this.#groups.get(group) ?? new Map<string, PopCounts>()
    this.#groups.set(group, topics.set(topic, counts))
    return counts
  }
}

/**
 * Counts stored and delivered messages by topic and by group (Java: BrokerStatsManager,
 * StoreStatsService, BrokerStats).
 */
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import type { Capability } from '../base/capability.ts'
import { BrokerTotal } from './broker-total.ts'
import { FailureCounts } from './failure-counts.ts'
import { GradualSampling } from './gradual-sampling.ts'
import { PopStats } from './pop-stats.ts'
import { PutTimes } from './put-times.ts'
import { RateRing } from './rate-ring.ts'
import { DAY_SAMPLE_MS, HOUR_SAMPLE_MS, MINUTE_SAMPLE_MS, type StatsItem } from './stats-item.ts'
import { PullStats, TopicSendStats, TrafficStats } from './traffic-stats.ts'

/** The distribution of append times covers this period, in milliseconds. */
const PUT_TIMES_PERIOD_MS = 60_000

const OFFSET_UNKNOWN = -1
/** Separates the parts of a counter's key (Java: BrokerStatsManager.buildStatsKey). */
const KEY_SEPARATOR = '@'

export interface BrokerStatsParts {
  /** The name under which the reads of a group or topic count. @default its own */
  readonly nameOf?: (name: string) => string
  /** The key of the counters for the whole broker. */
  readonly clusterName: string
  /** Whether the daily totals leave out a topic (Java: TopicValidator.isSystemTopic). */
  readonly isSystemTopic: (topic: string) => boolean
  /** Refused sends are counted by topic only for topics that exist. @default all exist */
  readonly hasTopic?: (topic: string) => boolean
  /** Refused pulls are counted by group only for groups that exist. @default all exist */
  readonly hasGroup?: (group: string) => boolean
  /** Time of the day, in ms of the epoch. @default Date.now */
  readonly now?: () => number
}

export class BrokerStats implements Capability {
  /** In ms of the epoch. */
  readonly bootTimeMs: number
  /** All stored messages. */
  readonly put = new BrokerTotal(() => this.#topics.values())
  /** All delivered messages. */
  readonly got = new BrokerTotal(() => this.#pulls())
  readonly putTimes = new PutTimes()
  /** Stored messages per second. */
  readonly putRate = new RateRing()
  /** Pulls with messages, per second. */
  readonly getFoundRate = new RateRing()
  /** Pulls without messages, per second. */
  readonly getMissRate = new RateRing()
  /** Delivered messages per second. */
  readonly getTransferredRate = new RateRing()
  /** Messages that were refused or not written, by topic. */
  readonly sendFailures: FailureCounts
  /** Refused pulls, by group. */
  readonly pullFailures: FailureCounts
  /** Sends of clients that were appended and have not failed since. A batch counts once. */
  storedSendCount = 0
  #getMissCount = 0
  #pops: PopStats | undefined

  readonly #clusterName: string
  readonly #nameOf: (name: string) => string
  readonly #isSystemTopic: (topic: string) => boolean
  readonly #topics = new Map<string, TopicSendStats>()
  /** By group, then by topic. */
  readonly #groups = new Map<string, Map<string, PullStats>>()
  /** What a group pulled from a topic; undefined when it did not. */
  pullsOf(group: string, topic: string): PullStats | undefined {
    return this.#groups.get(group)?.get(topic)
  }

  /** Messages that groups sent back, by `topic@group`. */
  readonly #sendBacks = new Map<string, TrafficStats>()
  readonly #now: () => number
  /** By `performance.now()`, like all samples. */
  readonly #startedMs = performance.now()
  #putTimesMs = this.#startedMs
  readonly #samplings = [
    this.#sampling(MINUTE_SAMPLE_MS, (one, nowMs) => one.sampleMinute(nowMs)),
    this.#sampling(HOUR_SAMPLE_MS, (one, nowMs) => one.sampleHour(nowMs)),
    this.#sampling(DAY_SAMPLE_MS, (one, nowMs) => one.sampleDay(nowMs)),
  ]
  #today: string

  constructor(parts: BrokerStatsParts) {
    const { now = systemClock, hasTopic = () => true, hasGroup = () => true } = parts
    this.#clusterName = parts.clusterName
    this.#isSystemTopic = parts.isSystemTopic
    this.sendFailures = new FailureCounts(hasTopic)
    this.pullFailures = new FailureCounts(hasGroup)
    this.#nameOf = parts.nameOf ?? ((name) => name)
    this.#now = now
    this.bootTimeMs = now()
    this.#today = localDay(this.bootTimeMs)
  }

  /** Time since the start, in ms. */
  get uptimeMs(): number {
    return performance.now() - this.#startedMs
  }

  /** The counters of POP, which exist from their first use on. */
  get pops(): PopStats {
    this.#pops ??= new PopStats(this.#nameOf)
    return this.#pops
  }

  /** Number of messages that were refused or not written. */
  get putFailedCount(): number {
    return this.sendFailures.total
  }

  /** Sends have failed after their messages were appended. Their topics are no longer known. */
  storedSendsFailed(responseCode: number, sendCount: number): void {
    this.storedSendCount -= sendCount
    this.sendFailures.count('', responseCode, sendCount)
  }

  /** The counters of sends to a topic. Keep them until the topic is deleted. */
  sendStats(topic: string): TopicSendStats {
    const known = this.#topics.get(topic)
    if (known !== undefined) return known
    const stats = new TopicSendStats(this.#isSystemTopic(topic))
    this.#topics.set(topic, stats)
    return stats
  }

  /** The counters of what a group pulls from a topic. Keep them until either is deleted. */
  pullStats(group: string, topic: string): PullStats {
    return this.pullsOf(group, topic) ?? this.#openPulls(this.#nameOf(group), this.#nameOf(topic))
  }

  #openPulls(group: string, topic: string): PullStats {
    let topics = this.#groups.get(group)
    if (topics === undefined) {
      topics = new Map()
      this.#groups.set(group, topics)
    }
    let stats = topics.get(topic)
    if (stats === undefined) {
      stats = new PullStats(this.#isSystemTopic(topic))
      topics.set(topic, stats)
    }
    return stats
  }

  /** The counters of all topics with messages. */
  get sends(): Iterable<readonly [topic: string, stats: TopicSendStats]> {
    return this.#topics
  }

  /** The counters of all groups that pulled, by topic. */
  get pulls(): Iterable<readonly [group: string, topics: ReadonlyMap<string, PullStats>]> {
    return this.#groups
  }

  /** Messages that groups sent back, by topic and group. */
  *sendBacks(): Generator<readonly [topic: string, group: string, count: number]> {
    for (const [key, { messageCount }] of this.#sendBacks) {
      const [topic = '', group = ''] = key.split(KEY_SEPARATOR)
      yield [topic, group, messageCount]
    }
  }

  /** Counts one pull with messages. */
  pulled(group: string, topic: string, messageCount: number, byteCount: number): void {
    this.pullStats(group, topic).count(messageCount, byteCount)
  }

  /** Counts one message of a topic that a group sent back for a retry or as a dead letter. */
  sentBack(group: string, topic: string, byteCount: number): void {
    const key = this.#nameOf(topic) + KEY_SEPARATOR + this.#nameOf(group)
    let stats = this.#sendBacks.get(key)
    if (stats === undefined) {
      stats = new TrafficStats(this.#isSystemTopic(topic))
      this.#sendBacks.set(key, stats)
    }
    stats.count(1, byteCount)
  }

  /** Notes the next offset of a group in a queue, after every pull. */
  pulledTo(group: string, topic: string, queueId: number, nextOffset: number): void {
    if (this.#nameOf(topic) !== topic) return
    this.pullStats(group, topic).pullOffsets[queueId] = nextOffset
  }

  /** The offset of the group's next pull of a queue, or -1. */
  pullOffset(group: string, topic: string, queueId: number): number {
    return this.#groups.get(group)?.get(topic)?.pullOffsets[queueId] ?? OFFSET_UNKNOWN
  }

  /** Counts one pull without messages. */
  missed(): void {
    this.#getMissCount += 1
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (isDeleted) this.forgetTopic(topic)
  }

  forgetTopic(topic: string): void {
    const sends = this.#topics.get(topic)
    if (sends !== undefined) this.put.retire(sends)
    this.#topics.delete(topic)
    this.sendFailures.forget(topic)
    this.#pops?.forgetTopic(topic)
    for (const topics of this.#groups.values()) {
      const pulls = topics.get(topic)
      if (pulls !== undefined) this.got.retire(pulls)
      topics.delete(topic)
    }
    this.#forgetSendBacks((itsTopic) => itsTopic === topic)
  }

  forgetGroup(group: string): void {
    for (const pulls of this.#groups.get(group)?.values() ?? []) this.got.retire(pulls)
    this.#groups.delete(group)
    this.pullFailures.forget(group)
    this.#pops?.forgetGroup(group)
    this.#forgetSendBacks((_topic, itsGroup) => itsGroup === group)
  }

  /** Messages per second that were sent to a topic in the last minute. */
  topicPutTps(topic: string): number {
    return this.#topics.get(topic)?.messages.minute.tps ?? 0
  }

  /** Messages per second that a group pulled from a topic in the last minute. */
  groupGetTps(group: string, topic: string): number {
    return this.#groups.get(group)?.get(topic)?.messages.minute.tps ?? 0
  }

  /**
   * Finds a counter by RocketMQ's name and key. The key is a topic, `topic@group`, `queueId@topic`,
   * or the cluster's name (Java: BrokerStatsManager).
   */
  item(statsName: string, statsKey: string): StatsItem | undefined {
    const [topic = '', group = ''] = statsKey.split(KEY_SEPARATOR)
    switch (statsName) {
      case 'TOPIC_PUT_NUMS':
        return this.#topics.get(statsKey)?.messages
      case 'TOPIC_PUT_SIZE':
        return this.#topics.get(statsKey)?.bytes
      case 'TOPIC_PUT_LATENCY':
        // This key begins with the queue id: `queueId@topic`.
        return this.#topics.get(group)?.latencyItem(Number(topic))
      case 'GROUP_GET_NUMS':
        return this.#groups.get(group)?.get(topic)?.messages
      case 'GROUP_GET_SIZE':
        return this.#groups.get(group)?.get(topic)?.bytes
      case 'GROUP_ACK_NUMS':
      case 'GROUP_CK_NUMS':
        return this.#pops?.groupItem(statsName, group, topic)
      case 'SNDBCK_PUT_NUMS':
        return this.#sendBacks.get(statsKey)?.messages
      default:
        return statsKey === this.#clusterName ? this.#brokerItem(statsName) : undefined
    }
  }

  /**
   * Takes the samples that are due.
   * @param nowMs by `performance.now()`
   */
  everySecond(nowMs: number): void {
    const got = this.got.sum
    this.putRate.sample(nowMs, this.put.sum.messageCount)
    this.getFoundRate.sample(nowMs, got.callCount)
    this.getTransferredRate.sample(nowMs, got.messageCount)
    this.getMissRate.sample(nowMs, this.#getMissCount)
    for (const sampling of this.#samplings) sampling.everySecond(nowMs)
    if (nowMs - this.#putTimesMs >= PUT_TIMES_PERIOD_MS) {
      this.#putTimesMs = nowMs
      this.putTimes.startMinute()
    }
    const day = localDay(this.#now())
    if (day === this.#today) return
    this.#today = day
    this.put.startDay()
    this.got.startDay()
  }

  #sampling(
    periodMs: number,
    sample: (one: TrafficStats | BrokerTotal, nowMs: number) => void,
  ): GradualSampling<TrafficStats | BrokerTotal> {
    return new GradualSampling(periodMs, () => this.#sampled(), sample)
  }

  #brokerItem(statsName: string): StatsItem | undefined {
    switch (statsName) {
      case 'BROKER_PUT_NUMS':
        return this.put.all
      case 'BROKER_GET_NUMS':
        return this.got.all
      case 'BROKER_PUT_NUMS_WITHOUT_SYSTEM_TOPIC':
        return this.put.withoutSystem
      case 'BROKER_GET_NUMS_WITHOUT_SYSTEM_TOPIC':
        return this.got.withoutSystem
      case 'BROKER_ACK_NUMS':
      case 'BROKER_CK_NUMS':
        return this.#pops?.brokerItem(statsName)
      default:
        return undefined
    }
  }

  #forgetSendBacks(isMeant: (topic: string, group: string) => boolean): void {
    for (const key of this.#sendBacks.keys()) {
      const [topic = '', group = ''] = key.split(KEY_SEPARATOR)
      if (isMeant(topic, group)) this.#sendBacks.delete(key)
    }
  }

  *#sampled(): Generator<TrafficStats | BrokerTotal> {
    yield this.put
    yield this.got
    yield* this.#topics.values()
    yield* this.#pulls()
    yield* this.#sendBacks.values()
    if (this.#pops !== undefined) yield* this.#pops.sampled()
  }

  *#pulls(): Generator<PullStats> {
    for (const topics of this.#groups.values()) yield* topics.values()
  }
}

/** The day in the broker's time zone. The daily totals end at its midnight. */
function localDay(timeMs: number): string {
  return new Date(timeMs).toDateString()
}

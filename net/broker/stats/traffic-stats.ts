import { SECOND_MS } from '../../../engine/base/units.ts'
import { StatsItem } from './stats-item.ts'

/** Plain numbers, which the hot path increases. */
export class TrafficCount {
  messageCount = 0
  byteCount = 0
  /** Number of sends or pulls. A batch counts once. */
  callCount = 0

  /** Counts one send or pull, or several. */
  count(messageCount: number, byteCount: number, callCount = 1): void {
    this.messageCount += messageCount
    this.byteCount += byteCount
    this.callCount += callCount
  }

  /** Adds the counts of `other`. */
  absorb(other: TrafficCount): void {
    this.messageCount += other.messageCount
    this.byteCount += other.byteCount
    this.callCount += other.callCount
  }
}

/**
 * Messages sent to one topic, or pulled from one topic by one group. The hot path keeps the object,
 * and a timer takes samples for the rates.
 */
export class TrafficStats extends TrafficCount {
  /** The topic is a system topic. */
  readonly isSystem: boolean
  readonly messages = new StatsItem()
  readonly bytes = new StatsItem()

  constructor(isSystem: boolean) {
    super()
    this.isSystem = isSystem
  }

  sampleMinute(nowMs: number): void {
    this.messages.sampleMinute(nowMs, this.messageCount, this.callCount)
    this.bytes.sampleMinute(nowMs, this.byteCount, this.callCount)
  }

  sampleHour(nowMs: number): void {
    this.messages.sampleHour(nowMs, this.messageCount, this.callCount)
    this.bytes.sampleHour(nowMs, this.byteCount, this.callCount)
  }

  sampleDay(nowMs: number): void {
    this.messages.sampleDay(nowMs, this.messageCount, this.callCount)
    this.bytes.sampleDay(nowMs, this.byteCount, this.callCount)
  }
}

/** Time from the requests to the answers of all sends to one queue. */
export class PutLatency {
  /** Samples of the sum, in whole milliseconds. */
  readonly item = new StatsItem()
  sumMs = 0
  sendCount = 0
  /** With fractions, for metrics. */
  exactMs = 0

  /** Counts sends that took the same time, of a message or a batch each. */
  count(elapsedMs: number, sendCount = 1): void {
    this.sumMs += Math.floor(elapsedMs) * sendCount
    this.exactMs += elapsedMs * sendCount
    this.sendCount += sendCount
  }
}

/** Messages sent to a topic. */
export class TopicSendStats extends TrafficStats {
  readonly #latencies: (PutLatency | undefined)[] = []

  latencyOf(queueId: number): PutLatency {
    let latency = this.#latencies[queueId]
    if (latency === undefined) {
      latency = new PutLatency()
      this.#latencies[queueId] = latency
    }
    return latency
  }

  /** Number and time of all answered sends to the topic. */
  get answered(): { readonly count: number; readonly seconds: number } {
    let count = 0
    let ms = 0
    for (const latency of this.#latencies) {
      count += latency?.sendCount ?? 0
      ms += latency?.exactMs ?? 0
    }
    return { count, seconds: ms / SECOND_MS }
  }

  /** Undefined before the first send to the queue. */
  latencyItem(queueId: number): StatsItem | undefined {
    return this.#latencies[queueId]?.item
  }

  override sampleMinute(nowMs: number): void {
    super.sampleMinute(nowMs)
    for (const one of this.#latencies) one?.item.sampleMinute(nowMs, one.sumMs, one.sendCount)
  }

  override sampleHour(nowMs: number): void {
    super.sampleHour(nowMs)
    for (const one of this.#latencies) one?.item.sampleHour(nowMs, one.sumMs, one.sendCount)
  }

  override sampleDay(nowMs: number): void {
    super.sampleDay(nowMs)
    for (const one of this.#latencies) one?.item.sampleDay(nowMs, one.sumMs, one.sendCount)
  }
}

/** Messages that a group pulled from a topic. */
export class PullStats extends TrafficStats {
  /** The next offset of each queue id (Java: ConsumerOffsetManager.pullOffsetTable). */
  readonly pullOffsets: number[] = []
}

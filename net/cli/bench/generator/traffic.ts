import { performance } from '../../../../engine/base/real-timers.ts'
import { whileFalling } from '../../load/catch-up.ts'
import { LoadError } from '../../load/errors.ts'
import type { FollowShape } from '../../load/follower.ts'
import { dealt, type LoadTarget, queueEnds } from '../../load/load-target.ts'
import type { MixShape } from '../../load/mix/message-mix.ts'
import { addTally, EMPTY_TALLY, type Tally } from '../../load/tally.ts'
import { TopicNames } from '../../load/topic-names.ts'
import type { Cleanup } from '../cleanup.ts'
import { sumOf } from '../statistics.ts'
import type { TopicPlan } from './generator.ts'
import { GeneratorProcess } from './generator-process.ts'

export interface TrafficPlan {
  readonly targets: readonly LoadTarget[]
  readonly topics: TopicPlan
  readonly mix: MixShape
  /** One consumer group for each subscription. Each receives every message. */
  readonly groups: readonly string[]
  /** Connections of each group to each broker, which divide its queues among themselves. */
  readonly consumerCount: number
  /** Processes that send, and at most as many that consume. */
  readonly generatorCount: number
}

/** The connections that send. */
export interface Connections {
  /** More than one are rounded up, so that each process has the same number to each broker. */
  readonly count: number
  /** Requests in flight on each. */
  readonly inFlight: number
}

/** As in the Java client. */
const MESSAGES_PER_PULL = 32
const POLL_MS = 5
/** Longer than a long poll, whose wake-up RocketMQ sometimes misses. */
const STALL_MS = 20_000
const QUIET_MS = 500
/** Consumers get this multiple of the time in which a backlog was sent, and a minute more. */
const DRAIN_FACTOR = 10
const DRAIN_MS_MIN = 60_000

/** The producers and consumers of a run, in processes of their own. */
export class Traffic implements AsyncDisposable {
  readonly producers: readonly GeneratorProcess[]
  readonly consumers: readonly GeneratorProcess[]
  readonly plan: TrafficPlan
  /** Messages that were acknowledged, and that every subscription received. */
  verifiedCount = 0
  /** The queues of the consumers, with the offsets at which they started. */
  readonly #shapes: readonly FollowShape[]
  readonly #openedMs = performance.now()
  #connected: readonly GeneratorProcess[] = []
  /** Since the last {@link verify}. */
  #rejectedCount = 0
  /**
   * Deliveries before a {@link replay}, and those of rejected messages: after a flush timeout, for
   * example, a message is stored.
   */
  #surplus = EMPTY_TALLY
  /** When the consumers last had no lag. */
  #verifiedMs = this.#openedMs

  private constructor(plan: TrafficPlan, shapes: readonly FollowShape[], cleanup: Cleanup) {
    const start = (length: number) => Array.from({ length }, () => new GeneratorProcess(cleanup))
    this.plan = plan
    this.#shapes = shapes
    this.producers = start(plan.generatorCount)
    this.consumers = start(Math.min(plan.generatorCount, shapes.length))
  }

  /** Starts the processes. The consumers wait at the ends of the queues. */
  static async open(plan: TrafficPlan, cleanup: Cleanup): Promise<Traffic> {
    const traffic = new Traffic(plan, await planConsumers(plan), cleanup)
    const { targets, topics, mix } = plan
    const brokers = targets.map(({ address, brokerName, queueCount }) => {
      return { address, brokerName, queueCount }
    })
    await Promise.all([
      ...traffic.producers.map((producer, index, { length }) => {
        const own = { ...mix, seed: mix.seed + index }
        return producer.call('prepareSends', brokers, topics, own, index / length)
      }),
      traffic.#follow(),
    ])
    return traffic
  }

  /** Replaces the connections of the producers. Returns their number. */
  async connect({ count, inFlight }: Connections): Promise<number> {
    const brokerCount = this.plan.targets.length
    const perBroker = Math.ceil(count / brokerCount / this.producers.length)
    const length = count === 1 ? 1 : perBroker * brokerCount
    this.#connected = count === 1 ? this.producers.slice(0, 1) : this.producers
    await Promise.all(this.#connected.map((one) => one.call('connect', length, inFlight)))
    return length * this.#connected.length
  }

  /**
   * Sends until the time is over or {@link stopSending}, and waits for the last ack.
   * @param ratePerSecond undefined for a closed loop
   * @returns the number of rejected requests
   */
  async send(ratePerSecond: number | undefined, durationMs: number): Promise<number> {
    const share = ratePerSecond && ratePerSecond / this.#connected.length
    const calls = this.#connected.map((producer) => producer.call('send', share, durationMs))
    const rejectedCount = sumOf(await Promise.all(calls))
    this.#rejectedCount += rejectedCount
    return rejectedCount
  }

  async stopSending(): Promise<void> {
    await Promise.all(this.#connected.map((producer) => producer.call('stopSending')))
  }

  async setConsumers(state: 'paused' | 'running'): Promise<void> {
    await Promise.all(this.consumers.map((one) => one.call('setPaused', state === 'paused')))
  }

  /**
   * Starts the consumers again at their first offsets, so that {@link verify} expects every message
   * once more. No message may be on its way to them.
   */
  async replay(): Promise<void> {
    this.#surplus = await tallyOf(this.consumers)
    this.#rejectedCount = await this.totalRejectedCount()
    this.#verifiedMs = this.#openedMs
    await this.#follow()
  }

  /** Messages that have reached the last stage: the consumers, or without any the broker. */
  async completedCount(): Promise<number> {
    const { length } = this.plan.groups
    if (length === 0) return (await tallyOf(this.producers)).count
    return (await tallyOf(this.consumers)).count / length
  }

  /** Requests that were rejected so far, also of a {@link send} that is in progress. */
  async totalRejectedCount(): Promise<number> {
    return sumOf(await Promise.all(this.producers.map((one) => one.call('rejectedCount'))))
  }

  /**
   * Waits, while the producers send, until the consumers have `count` deliveries left to receive.
   * @throws {LoadError} `LOAD_STALLED` if the lag comes no nearer, or takes too long to fall
   */
  async untilLag(change: 'rises' | 'falls', count: number, stallMs = STALL_MS): Promise<void> {
    const lag = change === 'falls' ? this.#timedLag() : async () => -(await this.#excess()).count
    const sign = change === 'falls' ? 1 : -1
    if ((await whileFalling(async () => sign * ((await lag()) - count), stallMs)) <= 0) return
    const message = `the backlog of ${await lag()} messages no longer ${change}`
    throw new LoadError('LOAD_STALLED', message)
  }

  /**
   * Waits until the consumers have no lag, and checks that they received the acknowledged messages
   * and no others. The producers must have stopped.
   * @throws {LoadError} `LOAD_DELIVERY_MISMATCH`, `LOAD_STALLED` if that takes too long
   */
  async verify(stallMs = STALL_MS): Promise<void> {
    const { length: groupCount } = this.plan.groups
    if (groupCount === 0) return
    const surplusMax = this.#rejectedCount * groupCount
    const lag = this.#timedLag()
    await whileFalling(lag, stallMs, POLL_MS)
    // After a rejection, some of the messages that arrive may be rejected ones. Only a pause shows
    // that the last acknowledged one has arrived, too.
    await whileFalling(async () => surplusMax + (await lag()), Math.min(stallMs, QUIET_MS), POLL_MS)
    const excess = await this.#excess()
    const problem = mismatchOf(excess, surplusMax)
    if (problem !== undefined) throw new LoadError('LOAD_DELIVERY_MISMATCH', problem)
    this.#surplus = addTally(this.#surplus, excess)
    this.#rejectedCount = 0
    this.#verifiedMs = performance.now()
    this.verifiedCount = (await tallyOf(this.producers)).count
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const one of [...this.producers, ...this.consumers]) await one[Symbol.asyncDispose]()
  }

  async #follow(): Promise<void> {
    const calls = this.consumers.map((consumer, index, { length }) => {
      return consumer.call('follow', dealt(this.#shapes, index, length))
    })
    await Promise.all(calls)
  }

  /** Reads the lag during a drain that begins now, and fails when that takes too long. */
  #timedLag(): () => Promise<number> {
    const startMs = performance.now()
    const limitMs = DRAIN_MS_MIN + DRAIN_FACTOR * (startMs - this.#verifiedMs)
    return async () => {
      const lag = -(await this.#excess()).count
      if (lag <= 0 || performance.now() - startMs < limitMs) return lag
      const message = `a backlog of ${lag} messages is left after ${Math.round(limitMs / 1000)} s`
      throw new LoadError('LOAD_STALLED', message)
    }
  }

  /** What was received, minus what should have been. */
  async #excess(): Promise<Tally> {
    const [sent, received] = await Promise.all([tallyOf(this.producers), tallyOf(this.consumers)])
    return addTally(addTally(received, sent, -this.plan.groups.length), this.#surplus, -1)
  }
}

function mismatchOf({ count, checksum }: Tally, surplusMax: number): string | undefined {
  if (count < 0) return `${-count} acknowledged messages were not received`
  if (count > surplusMax) return `${count - surplusMax} more messages were received than sent`
  if (count === 0 && checksum !== 0) return 'the received messages are not the acknowledged ones'
  return undefined
}

async function tallyOf(processes: readonly GeneratorProcess[]): Promise<Tally> {
  const tallies = await Promise.all(processes.map((one) => one.call('tally')))
  return tallies.reduce((sum, tally) => addTally(sum, tally), EMPTY_TALLY)
}

async function planConsumers(plan: TrafficPlan): Promise<FollowShape[]> {
  const shapes: FollowShape[] = []
  for (const target of plan.groups.length === 0 ? [] : plan.targets) {
    const ends = await queueEnds(target, new TopicNames(...plan.topics))
    const count = Math.min(plan.consumerCount, ends.length)
    for (const consumerGroup of plan.groups) {
      for (let index = 0; index < count; index++) {
        const queues = dealt(ends, index, count)
        shapes.push({ consumerGroup, queues, messageCountMax: MESSAGES_PER_PULL })
      }
    }
  }
  return shapes
}

import { describeError } from '../../engine/base/errors.ts'
import { performance, systemClock } from '../../engine/base/real-timers.ts'
import { CLOCK_SKEW_MS } from '../client/consumer/start-offset.ts'
import type { ConsumeFrom, LitePullConsumer, Logger, MessageQueue } from '../client/index.ts'
import { queueKey } from '../client/message/message-queue.ts'

const LOOK_MS = 2_000

/** Lets a consumer without a group read all queues of a topic, also those that appear later. */
export class TopicTail {
  readonly #consumer: LitePullConsumer
  readonly #topic: string
  readonly #logger: Logger
  /** Start in a later queue. That of a broker that was down may have days of older messages. */
  readonly #laterFrom: ConsumeFrom
  #routed: readonly MessageQueue[] = []
  #lookAtMs = performance.now() + LOOK_MS

  constructor(
    consumer: LitePullConsumer,
    { from, topic }: { readonly from: ConsumeFrom; readonly topic: string },
    logger: Logger,
  ) {
    this.#consumer = consumer
    this.#topic = topic
    this.#logger = logger
    this.#laterFrom = from === 'last' ? new Date(systemClock() - CLOCK_SKEW_MS) : from
  }

  /** Call it between two polls, so that none reads a new queue before its seek. */
  async follow(): Promise<void> {
    // Not awaited: messages may arrive while a name server does not answer.
    if (performance.now() >= this.#lookAtMs) void this.#look()
    const { assigned } = this.#consumer
    const known = new Set(assigned.map(queueKey))
    const added = this.#routed.filter((queue) => !known.has(queueKey(queue)))
    this.#routed = []
    for (const queues of Map.groupBy(added, ({ brokerName }) => brokerName).values()) {
      await this.#add(queues)
    }
  }

  async #add(queues: readonly MessageQueue[]): Promise<void> {
    const consumer = this.#consumer
    const { assigned } = consumer
    try {
      await consumer.assign([...assigned, ...queues])
      for (const queue of queues) await consumer.seek(queue, this.#laterFrom)
    } catch (error) {
      this.#logger.warn(`cannot read the new queues of ${this.#topic} yet: ${describeError(error)}`)
      await consumer.assign(assigned)
    }
  }

  async #look(): Promise<void> {
    this.#lookAtMs = Number.POSITIVE_INFINITY
    // The notice of the wait reports a missing server or topic.
    const [routed] = await Promise.allSettled([this.#consumer.fetchQueues(this.#topic)])
    if (routed.status === 'fulfilled') this.#routed = routed.value
    this.#lookAtMs = performance.now() + LOOK_MS
  }
}

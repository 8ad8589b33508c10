import { failureAt } from '../../engine/base/errors.ts'
import { performance, systemClock } from '../../engine/base/real-timers.ts'
import { AdminClient } from '../client/admin/index.ts'
import {
  ClientError,
  type LitePullConsumer,
  type MessageQueue,
  type ReceivedMessage,
} from '../client/index.ts'
import { inParallel } from '../client/instance/in-parallel.ts'
import { readQueuesOf } from '../client/instance/topic-queues.ts'
import { queueKey } from '../client/message/message-queue.ts'
import { clusterOptions } from './cluster-options.ts'
import { reportMissingMasters } from './missing-masters.ts'

/** The end that the topic has at the start, or the store time before which messages count. */
export type ConsumeUntil = 'end' | Date

interface Wanted {
  readonly namesrv: string
  readonly topic: string
  readonly group?: string
}

interface OpenQueue {
  readonly queue: MessageQueue
  /** The first position that was seen. */
  start?: number
}

/** A failover or a restart ends within this time. */
const OUTAGE_MS_MAX = 30_000

/**
 * Stops a consumer at an offset in each queue. A queue is finished by the consumer's position and
 * not by a message, since its last ones may be filtered or deleted.
 */
export class ConsumeEnd implements AsyncDisposable {
  readonly #admin: AdminClient
  readonly #wanted: Wanted
  readonly #until: ConsumeUntil
  /** By `queueKey`. */
  readonly #ends = new Map<string, number>()
  /** Undefined until the ends are known. */
  #open: Set<OpenQueue> | undefined
  #finishedCount = 0
  #failingSinceMs: number | undefined

  constructor(wanted: Wanted, until: ConsumeUntil) {
    this.#admin = new AdminClient(clusterOptions(wanted.namesrv))
    this.#wanted = wanted
    this.#until = until
  }

  /**
   * Asks for the ends, once their time has come. A missing master fails the command in the end.
   * @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request
   */
  async measure(): Promise<void> {
    const until = this.#until
    if (this.#open !== undefined || (until !== 'end' && until.getTime() > systemClock())) return
    const { topic } = this.#wanted
    const { offsets, topics } = this.#admin
    const queues = readQueuesOf(topic, await topics.route(topic))
    if (queues.length === 0) {
      throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `topic ${topic} has no queue to consume`)
    }
    await inParallel(queues, async (queue) => {
      const end = await (until === 'end'
        ? offsets.max(queue)
        : offsets.atTime(queue, until.getTime()))
      this.#ends.getOrInsert(queueKey(queue), end)
    })
    await reportMissingMasters(this.#admin, { topic })
    this.#open = new Set(queues.map((queue) => ({ queue })))
  }

  /** For `LitePullConsumer.stopAt`. Before the ends are known, the first late message sets one. */
  readonly isBeyond = ({ queue, queueOffset, storeTimestampMs }: ReceivedMessage): boolean => {
    const key = queueKey(queue)
    const end = this.#ends.get(key)
    if (end !== undefined) return queueOffset >= end
    const isLate = this.#until === 'end' || storeTimestampMs >= this.#until.getTime()
    if (isLate) this.#ends.set(key, queueOffset)
    return isLate
  }

  /**
   * @param isIdle whether the last poll has brought nothing, so that brokers are to be asked why
   * @throws {ClientError} when a broker with an unfinished queue stays away
   */
  async isReached(consumer: LitePullConsumer, isIdle: boolean): Promise<boolean> {
    await this.measure()
    if (this.#open === undefined) return false
    for (const open of this.#open) this.#advance(open, consumer.positionOf(open.queue))
    if (isIdle) await this.#askBrokers(consumer, [...this.#open])
    return this.#open.size === 0
  }

  /** The part of the offsets that is done, from 0 to 1; undefined until the ends are known. */
  shareDone(consumer: LitePullConsumer): number | undefined {
    if (this.#open === undefined) return undefined
    let [doneCount, allCount] = [this.#finishedCount, this.#finishedCount]
    for (const { queue, start } of this.#open) {
      if (start === undefined) continue
      const end = this.#ends.get(queueKey(queue))!
      doneCount += Math.min(consumer.positionOf(queue) ?? start, end) - start
      allCount += end - start
    }
    return allCount === 0 ? 0 : doneCount / allCount
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#admin.close()
  }

  #advance(open: OpenQueue, position: number | undefined): void {
    if (position === undefined) return
    const end = this.#ends.get(queueKey(open.queue))!
    open.start ??= position
    if (position >= end && this.#open!.delete(open))
      this.#finishedCount += Math.max(0, end - open.start)
  }

  async #askBrokers(consumer: LitePullConsumer, unfinished: readonly OpenQueue[]): Promise<void> {
    const askedMs = performance.now()
    const results = await Promise.allSettled(unfinished.map((open) => this.#ask(consumer, open)))
    const failure = results.find((result) => result.status === 'rejected')
    this.#failingSinceMs = failure && (this.#failingSinceMs ?? askedMs)
    if (performance.now() - (this.#failingSinceMs ?? Number.POSITIVE_INFINITY) < OUTAGE_MS_MAX)
      return
    throw failureAt(`the end of ${this.#wanted.topic} is not reached`, failure?.reason)
  }

  /**
   * Another member of the group may have the queue. A shorter one is that of a slave that lags, of
   * a master that has lost messages, or of a deleted topic.
   */
  async #ask(consumer: LitePullConsumer, open: OpenQueue): Promise<void> {
    const { queue } = open
    const end = this.#ends.get(queueKey(queue))!
    const max = await this.#admin.offsets.max(queue)
    if (max < end) {
      const name = `queue ${queue.queueId} of ${queue.brokerName}`
      const message = `${name} had ${end} messages, and now ends at ${max}: is its master down?`
      throw new ClientError('CLIENT_BROKER_NOT_FOUND', message)
    }
    if (this.#wanted.group === undefined || consumer.positionOf(queue) !== undefined) return
    const [committed = 0, min] = await Promise.all([
      consumer.committed(queue),
      this.#admin.offsets.min(queue),
    ])
    this.#advance(open, Math.max(committed, min))
  }
}

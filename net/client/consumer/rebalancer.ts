import { backoffMs } from '../../../engine/base/backoff.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { ConsumerList, GetConsumerListByGroupRequestHeader } from '../../protocol/consumer-list.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { type AllocateStrategy, shareOf } from '../allocation/strategy.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { inParallel } from '../instance/in-parallel.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { isRetryTopic } from '../message/resource-name.ts'

/** Options of a {@link Rebalancer}. */
export interface RebalancerOptions {
  readonly instance: ClientInstance
  readonly group: string
  readonly intervalMs: number
  readonly strategy: AllocateStrategy
  /** Whether the members share the queues of a topic; otherwise each of them has all queues. */
  readonly isShared: (topic: string) => boolean
  /** The topics with a subscription. */
  readonly topics: () => readonly string[]
  /** Assigns exactly these queues of a topic. Returns false when some of them are not free yet. */
  readonly assign: (topic: string, queues: readonly MessageQueue[]) => Promise<boolean>
}

/** The client ids of the group by the address of a broker, during one rebalance. */
type Members = Map<string, Promise<readonly string[]>>

/** First and longest pause before an incomplete rebalance is repeated, in milliseconds. Other
 *  members mostly revoke a queue soon. */
const INCOMPLETE_MS_MIN = 100
const INCOMPLETE_MS_MAX = 1_000

/** A consumer often starts just before its topic's first message, or before its broker. */
const MISSING_MS = 5_000
/** The start of the warning about a topic without a route. */
export const MISSING_TOPIC = 'no running broker has the topic'

/**
 * Computes at an interval which queues this member of a group consumes. RocketMQ: `RebalanceImpl`,
 * `RebalanceService`.
 */
export class Rebalancer {
  readonly #options: RebalancerOptions
  readonly #task: PeriodicTask
  /** Number of incomplete rebalances in a row. */
  #incompleteCount = 0
  /** By missing topic, the time of its report; infinite after that. */
  readonly #missing = new Map<string, number>()

  constructor(options: RebalancerOptions) {
    const { instance, intervalMs } = options
    this.#options = options
    this.#task = new PeriodicTask({
      name: 'rebalance',
      intervalMs,
      log: instance.log,
      run: () => this.#rebalance(),
    })
  }

  /** Rebalances ahead of time, because members, routes or subscriptions have changed. */
  trigger(): void {
    this.#task.trigger()
  }

  async stop(): Promise<void> {
    await this.#task.stop()
  }

  /** Resolves after a rebalance that began after this call. */
  async runNow(): Promise<void> {
    await this.#task.runNow()
  }

  /** Rebalances every topic and returns the milliseconds until the next time. */
  async #rebalance(): Promise<number> {
    const members: Members = new Map()
    const results = await inParallel(this.#options.topics(), (topic) =>
      this.#rebalanceTopic(topic, members).catch((error: unknown) => {
        this.#options.instance.log.failed('rebalance', `rebalance of ${topic} failed`, error)
        return false
      }),
    )
    const isComplete = results.every(Boolean)
    this.#incompleteCount = isComplete ? 0 : this.#incompleteCount + 1
    const { intervalMs } = this.#options
    if (isComplete) return intervalMs
    const pauseMs = backoffMs(this.#incompleteCount, INCOMPLETE_MS_MIN, INCOMPLETE_MS_MAX)
    return Math.min(pauseMs, intervalMs)
  }

  async #rebalanceTopic(topic: string, members: Members): Promise<boolean> {
    const { assign, group, instance, isShared, strategy } = this.#options
    const { routes } = instance
    const route = routes.get(topic) ?? (await routes.refresh(topic))
    if (route === undefined || route.isTemplate) {
      this.#reportMissing(topic)
      return false
    }
    this.#missing.delete(topic)
    if (!isShared(topic)) return assign(topic, route.readQueues)
    const clientIds = await this.#memberIds(topic, members)
    const { clientId } = instance
    const share = shareOf(strategy, { group, clientId, queues: route.readQueues, clientIds })
    return (await assign(topic, share)) && clientIds.includes(instance.clientId)
  }

  #reportMissing(topic: string): void {
    // Brokers create retry topics with the first heartbeat.
    if (isRetryTopic(topic)) return
    const nowMs = performance.now()
    if (nowMs < this.#missing.getOrInsert(topic, nowMs + MISSING_MS)) return
    this.#missing.set(topic, Number.POSITIVE_INFINITY)
    const { group, instance } = this.#options
    instance.config.logger.warn(`${MISSING_TOPIC} ${topic}: group ${group} waits until it exists`)
  }

  /** The client ids of the group, from any broker of the topic: each of them knows all members. */
  async #memberIds(topic: string, members: Members): Promise<readonly string[]> {
    let lastError: unknown = new Error(`no broker has topic ${topic}`)
    for (const { address } of this.#options.instance.routes.brokersOf(topic)) {
      if (!members.has(address)) members.set(address, this.#membersAt(address))
      try {
        return await members.get(address)!
      } catch (error) {
        lastError = error
      }
    }
    throw lastError
  }

  async #membersAt(address: string): Promise<readonly string[]> {
    const { group, instance } = this.#options
    const extFields = encodeHeaderFields(GetConsumerListByGroupRequestHeader, {
      consumerGroup: group,
    })
    const ask = async () => {
      const request = createRequest(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { extFields })
      const { body } = await instance.brokers.invokeChecked(address, request)
      return decodeBody(ConsumerList, body).consumerIdList
    }
    await instance.brokers.register(address)
    const clientIds = await ask()
    if (clientIds.includes(instance.clientId)) return clientIds
    const member = `${instance.clientId} in group ${group}`
    instance.log.warn('unknown member', `the brokers do not know ${member}`)
    await instance.heartbeat()
    return ask()
  }
}

import { ConsumerList, GetConsumerListByGroupRequestHeader } from '../../protocol/consumer-list.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { type AllocateStrategy, shareOf } from '../allocation/strategy.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import type { MessageQueue } from '../message/message-queue.ts'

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

/** First and longest pause before an incomplete rebalance is repeated, in milliseconds. Other
 *  members mostly revoke a queue soon. */
const INCOMPLETE_MS_MIN = 100
const INCOMPLETE_MS_MAX = 1_000

/**
 * Computes at an interval which queues this member of a group consumes. RocketMQ: `RebalanceImpl`,
 * `RebalanceService`.
 */
export class Rebalancer {
  readonly #options: RebalancerOptions
  readonly #task: PeriodicTask
  /** Number of incomplete rebalances in a row. */
  #incompleteCount = 0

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
    let isComplete = true
    for (const topic of this.#options.topics()) {
      try {
        isComplete = (await this.#rebalanceTopic(topic)) && isComplete
      } catch (error) {
        isComplete = false
        this.#options.instance.log.failed('rebalance', `rebalance of ${topic} failed`, error)
      }
    }
    this.#incompleteCount = isComplete ? 0 : this.#incompleteCount + 1
    const { intervalMs } = this.#options
    if (isComplete) return intervalMs
    const pauseMs = INCOMPLETE_MS_MIN * 2 ** (this.#incompleteCount - 1)
    return Math.min(pauseMs, INCOMPLETE_MS_MAX, intervalMs)
  }

  async #rebalanceTopic(topic: string): Promise<boolean> {
    const { assign, group, instance, isShared, strategy } = this.#options
    const { routes } = instance
    const route = routes.get(topic) ?? (await routes.refresh(topic))
    // The topic does not exist yet. Brokers create retry topics with the first heartbeat.
    if (route === undefined || route.isTemplate) return false
    if (!isShared(topic)) return assign(topic, route.readQueues)
    const clientIds = await this.#memberIds(topic)
    if (!clientIds.includes(instance.clientId)) {
      const member = `${instance.clientId} in group ${group}`
      instance.log.warn('unknown member', `the brokers do not know ${member}`)
      await instance.heartbeat()
    }
    const { clientId } = instance
    const share = shareOf(strategy, { group, clientId, queues: route.readQueues, clientIds })
    return (await assign(topic, share)) && clientIds.includes(instance.clientId)
  }

  /** The client ids of the group, from any broker of the topic: each of them knows all members. */
  async #memberIds(topic: string): Promise<readonly string[]> {
    const { group, instance } = this.#options
    const extFields = encodeHeaderFields(GetConsumerListByGroupRequestHeader, {
      consumerGroup: group,
    })
    let lastError: unknown = new Error(`no broker has topic ${topic}`)
    for (const { address } of instance.routes.brokersOf(topic)) {
      try {
        await instance.brokers.register(address)
        const request = createRequest(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { extFields })
        const { body } = await instance.brokers.invokeChecked(address, request)
        return decodeBody(ConsumerList, body).consumerIdList
      } catch (error) {
        lastError = error
      }
    }
    throw lastError
  }
}

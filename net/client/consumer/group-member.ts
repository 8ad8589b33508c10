import { AssertionFailure } from '../../../engine/base/assert.ts'
import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { performance, systemClock } from '../../../engine/base/real-timers.ts'
import { within } from '../../../engine/base/within.ts'
import {
  CheckClientRequestBody,
  type ConsumerData,
  EXPRESSION_TYPE_TAG,
  type SubscriptionData,
} from '../../protocol/heartbeat.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { checkedText } from '../instance/arguments.ts'
import { ClientInstance } from '../instance/client-instance.ts'
import { FilterHooks } from '../instance/hook-calls.ts'
import { PeriodicTask } from '../instance/periodic-task.ts'
import { QueueOffsets } from '../instance/queue-offsets.ts'
import { retryWhileAway } from '../instance/retry-while-away.ts'
import { ClientError } from '../message/client-error.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { unwrapMessage, unwrapQueue, wrapNamespace } from '../message/namespace.ts'
import { LiteSubscription } from '../pop/lite-subscription.ts'
import { AssignedQueues } from './assigned-queues.ts'
import { ConsumeStats } from './consume-stats.ts'
import type { ConsumerConfig } from './consumer-options.ts'
import {
  ConsumerRequests,
  type ConsumerRequestsOptions,
  type RequestedConsumer,
} from './consumer-requests.ts'
import { LocalOffsetStore } from './local-offset-store.ts'
import type { OffsetStore } from './offset-store.ts'
import type { LiteConfig } from './pop-options.ts'
import { PullClient, type PullOptions } from './pull-client.ts'
import type { PullCounts } from './pull-size.ts'
import type { QueueBuffer } from './queue-buffer.ts'
import { QueueLocks } from './queue-locks.ts'
import { Rebalancer } from './rebalancer.ts'
import { RemoteOffsetStore } from './remote-offset-store.ts'
import { consumeFromWhereOf, StartOffsets } from './start-offset.ts'
import { type Filter, hasSameFilter, subscriptionOf } from './subscription.ts'

/** Options of a {@link GroupMember}. */
export interface GroupMemberOptions extends ConsumerRequestsOptions {
  readonly producerGroups: readonly string[]
  readonly pull: Omit<PullOptions, 'group'>
  readonly pullCounts: PullCounts
  /** Whether pulls carry the offset to commit. */
  readonly commitsWithPull: boolean
  /** Makes the buffer for the messages of a queue. */
  readonly openSink: (queue: MessageQueue, startOffset: number) => QueueBuffer
  /** Given when queues are consumed in order, by one member at a time. */
  readonly order?: OrderOptions | undefined
  /** Given when topics are popped. The member pulls only the others. */
  readonly pop?: PopOptions | undefined
}

/** Options for popping. */
export interface PopOptions {
  readonly lite: LiteConfig
  readonly isPopped: (topic: string) => boolean
  /** Called with all brokers that have readable queues of a popped topic. */
  readonly assign: (topic: string, brokerNames: ReadonlySet<string>) => void
  /** Resolves when the last pops of a closing consumer have ended and released their messages. */
  readonly ended: () => Promise<void>
}

/** Options of a member that pops every topic. */
export const WITHOUT_PULLS = Object.freeze({
  commitsWithPull: false,
  pullCounts: { usual: 0, grown: 0 },
  pull: { isLite: false, messageBytesMax: 0, suspendMs: 0, timeoutMs: 0 },
  openSink: () => {
    throw new AssertionFailure('a member that pops every topic pulls no queue')
  },
}) satisfies Partial<GroupMemberOptions>

/** Options for consuming in order. */
export interface OrderOptions {
  /** Interval at which the locks of the queues are renewed, in milliseconds. */
  readonly lockIntervalMs: number
  /** Whether a message of the queue is being consumed. The queue then stays locked at a close. */
  readonly isBusy: (queue: MessageQueue) => boolean
}

/** Longest time that a close waits for queues that are being revoked, in milliseconds. */
const SETTLE_TIMEOUT_MS = 1_000
/** The same for pops. Agena's brokers end them when their member leaves; RocketMQ's keep them. */
const LAST_POPS_MS = 500

/**
 * Member of a consumer group: subscribes to topics, takes its share of their queues, pulls them,
 * and commits offsets. Its owner, a consumer, handles the messages, and pops where it does so.
 */
export class GroupMember extends Lifecycle implements RequestedConsumer {
  readonly instance: ClientInstance
  readonly store: OffsetStore
  readonly offsets: QueueOffsets
  readonly queues: AssignedQueues
  readonly stats = new ConsumeStats(() => performance.now())
  /** Undefined unless queues are consumed in order. */
  readonly locks: QueueLocks | undefined
  /** Undefined without a `parentTopic`. */
  readonly lite: LiteSubscription | undefined
  readonly #options: GroupMemberOptions
  readonly #starts: StartOffsets
  readonly #rebalancer: Rebalancer
  readonly #persistTask: PeriodicTask
  readonly #subscriptions = new Map<string, SubscriptionData>()
  /** The pops in progress. */
  readonly #pops = new Map<Promise<unknown>, SubscriptionData>()
  #lastVersion = 0

  constructor(options: GroupMemberOptions) {
    super()
    const { config } = options
    const { group } = config
    this.#options = options
    const requests = new ConsumerRequests(this, options)
    this.instance = this.attach(
      new ClientInstance(config, {
        producerGroups: options.producerGroups,
        isBackground: true,
        abandonsRequests: true,
        consumers: () => [this.#consumerData()],
        onRouteChange: (topic) => this.#routeChanged(topic),
        onMasterLost: (brokerName) => this.#doubt(brokerName),
        onNewMaster: (brokerName) => this.#continueAt(brokerName),
        onLeft: async () => {
          await within(LAST_POPS_MS, Promise.allSettled(options.pop ? [options.pop.ended()] : []))
        },
        handlerOf: (code) => requests.handlerOf(code),
      }),
    )
    this.store = openStore(this.instance, config, (queue) => this.locks?.isHeld(queue) ?? true)
    this.offsets = new QueueOffsets(this.instance)
    this.#starts = new StartOffsets(config.consumeFrom, this.store, this.offsets)
    this.locks = options.order === undefined ? undefined : this.#openLocks(options.order)
    this.lite = this.#openLite(options)
    const filters = new FilterHooks(config.filterHooks, config.logger)
    this.queues = new AssignedQueues({
      store: this.store,
      pullClient: new PullClient(this.instance, { group, ...options.pull }),
      pullCounts: options.pullCounts,
      pullIntervalMs: config.pullIntervalMs,
      locks: this.locks,
      log: this.instance.log,
      commitsWithPull: options.commitsWithPull,
      stats: this.stats,
      openSink: options.openSink,
      startOffsetOf: (queue) => this.#starts.of(queue),
      subscriptionTo: (topic) => this.subscriptionTo(topic),
      isWanted: filters.isEmpty
        ? undefined
        : (message) => filters.wants(unwrapMessage(config.namespace, message), group),
      onUnknownSubscription: () => this.instance.heartbeat(),
      onFree: () => this.rebalance(),
      announce: (event, queue) =>
        this.instance.events.emit(event, config[event], unwrapQueue(config.namespace, queue)),
    })
    this.#rebalancer = new Rebalancer({
      instance: this.instance,
      group,
      intervalMs: config.rebalanceIntervalMs,
      strategy: config.allocateStrategy,
      isShared: (topic) => config.messageModel === 'clustering' && !options.pop?.isPopped(topic),
      topics: () => [...this.#subscriptions.keys()],
      // The application may have unsubscribed since the rebalance began.
      assign: (topic, queues) => this.#assign(topic, this.#subscriptions.has(topic) ? queues : []),
    })
    this.#persistTask = new PeriodicTask({
      name: 'commit of offsets',
      intervalMs: config.persistIntervalMs,
      log: this.instance.log,
      run: () => this.store.persistAll(),
    })
    this.markOpen()
  }

  get subscriptions(): readonly SubscriptionData[] {
    return [...this.#subscriptions.values()]
  }

  /** The subscription to a topic; to all messages when its queues were assigned by `assign`. */
  subscriptionTo(topic: string): SubscriptionData {
    return this.#subscriptions.get(topic) ?? subscriptionOf(topic, '*', 0)
  }

  /** Runs a pop with the current subscription. A change of the filter waits for its end. */
  popWith<T>(topic: string, pop: (subscription: SubscriptionData) => Promise<T>): Promise<T> {
    const subscription = this.subscriptionTo(topic)
    const popping = pop(subscription)
    this.#pops.set(popping, subscription)
    return popping.finally(() => this.#pops.delete(popping))
  }

  /** Divides the queues again, at once. */
  rebalance(): void {
    this.#rebalancer.trigger()
  }

  /** @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID` without a `parentTopic` */
  requireLite(): LiteSubscription {
    if (this.lite !== undefined) return this.lite
    throw new ClientError('CLIENT_SUBSCRIPTION_INVALID', 'lite topics need the option parentTopic')
  }

  evicted(liteTopic: string, brokerName?: string): void {
    if (this.lite?.evict(liteTopic, brokerName) !== true) return
    this.instance.events.emit('onEvicted', this.#options.pop!.lite.onEvicted, liteTopic)
  }

  routesChanged(): void {
    this.instance.refreshRoutesSoon()
  }

  membersChanged(connection: Connection): void {
    // A new master says so too, since it has no locks yet.
    const address = this.instance.brokers.addressOf(connection)
    if (address !== undefined) this.instance.masterSearch.doubtSlave(address)
    this.rebalance()
  }

  /**
   * Subscribes to topics and takes a share of their queues. Waits for servers that are away.
   * @throws {ClientError} `CLIENT_SUBSCRIPTION_INVALID`, `CLIENT_NAME_SERVER_UNREACHABLE`, and
   *   `CLIENT_REQUEST_REFUSED` when a broker does not support a filter
   */
  async subscribe(filters: ReadonlyMap<string, Filter>): Promise<void> {
    const added = [...filters].map(([topic, filter]) =>
      subscriptionOf(topic, filter, this.#nextVersion()),
    )
    for (const subscription of added) this.#checkLite(subscription)
    await retryWhileAway(this.#options.config.startTimeoutMs, async () => {
      for (const subscription of added) {
        await this.instance.routes.refresh(subscription.topic)
        await this.#checkFilter(subscription)
      }
    })
    for (const subscription of added) {
      const { topic } = subscription
      const route = this.instance.routes.get(topic)
      this.#starts.begin(topic, route === undefined || route.isTemplate ? [] : route.readQueues)
      this.#subscriptions.set(topic, subscription)
    }
    // These skip messages for good. Agena's brokers end them at the heartbeat.
    const outdated = [...this.#pops].filter(([, asked]) => {
      return filters.has(asked.topic) && !hasSameFilter(asked, this.subscriptionTo(asked.topic))
    })
    await this.instance.heartbeat()
    await this.#rebalancer.runNow()
    await Promise.allSettled(outdated.map(([popping]) => popping))
  }

  /** Unsubscribes from a topic and revokes its queues. */
  async unsubscribe(topic: string): Promise<void> {
    this.#subscriptions.delete(checkedText('topic', topic))
    this.#starts.end(topic)
    await this.#assign(topic, [])
    this.stats.forget(topic)
    this.instance.routes.forget(topic)
    await this.instance.heartbeat()
  }

  /** Pulls no more messages. Those that were pulled can still be consumed. */
  async stopPulling(): Promise<void> {
    this.queues.stop()
    await Promise.all([this.#rebalancer.stop(), this.lite?.close()])
  }

  protected override async drain(): Promise<void> {
    await this.stopPulling()
    await Promise.all([this.#persistTask.stop(), this.locks?.stop()])
    await this.queues.settled(SETTLE_TIMEOUT_MS)
    await this.store.persistAll()
    await this.#unlockAll()
    this.queues.close()
  }

  protected override async abort(reason: Error): Promise<void> {
    this.queues.close()
    this.lite?.stop()
    await this.instance.destroy(reason)
    await Promise.all([this.#rebalancer.stop(), this.#persistTask.stop(), this.locks?.stop()])
  }

  #openLocks(order: OrderOptions): QueueLocks {
    return new QueueLocks({
      instance: this.instance,
      group: this.#options.config.group,
      intervalMs: order.lockIntervalMs,
      onLost: (queue) => {
        this.queues.drop(queue)
        this.rebalance()
      },
      onRegained: (queue) => this.queues.reacquire(queue),
    })
  }

  /** Unlocks all queues but those whose listener is still at work. Their locks expire. */
  async #unlockAll(): Promise<void> {
    const { order } = this.#options
    if (order === undefined) return
    await this.locks?.unlockAll(order.isBusy)
  }

  #consumerData(): ConsumerData {
    const { config, consumeType } = this.#options
    return {
      consumeFromWhere: consumeFromWhereOf(config.consumeFrom),
      consumeType,
      groupName: config.group,
      messageModel: config.messageModel === 'clustering' ? 'CLUSTERING' : 'BROADCASTING',
      subscriptionDataSet: [...this.subscriptions],
      unitMode: false,
    }
  }

  /** A time in milliseconds, and later than the last version. */
  #nextVersion(): number {
    this.#lastVersion = Math.max(systemClock(), this.#lastVersion + 1)
    return this.#lastVersion
  }

  /** Locks queues again, and commits: a new master has no locks, and perhaps older offsets. */
  #continueAt(brokerName: string): void {
    this.#doubt(brokerName)
    this.#persistTask.trigger()
  }

  /** A new master has no locks, and may lack lite subscriptions. */
  #doubt(brokerName: string): void {
    this.locks?.doubt(brokerName)
    this.lite?.doubt(brokerName)
  }

  #openLite({ config, pop }: GroupMemberOptions): LiteSubscription | undefined {
    const topic = wrapNamespace(config.namespace, pop?.lite.parentTopic ?? '')
    if (topic === '') return undefined
    return new LiteSubscription({ instance: this.instance, group: config.group, topic })
  }

  /** The pops of lite topics name no other topic, and no filter. */
  #checkLite({ subString, topic }: SubscriptionData): void {
    if (this.lite === undefined || !this.#options.pop!.isPopped(topic)) return
    if (topic === this.lite.topic && subString === '*') return
    const why = 'a consumer with a parentTopic takes no other topic or filter: use subscribeLite'
    throw new ClientError('CLIENT_SUBSCRIPTION_INVALID', why)
  }

  #routeChanged(topic: string): void {
    if (this.#subscriptions.has(topic)) this.rebalance()
  }

  /** Asks a broker whether it supports an SQL filter. Otherwise only pulls would fail. */
  async #checkFilter(subscriptionData: SubscriptionData): Promise<void> {
    if (subscriptionData.expressionType === EXPRESSION_TYPE_TAG) return
    const [broker] = this.instance.routes.brokersOf(subscriptionData.topic)
    if (broker === undefined) return
    const { clientId } = this.instance
    const { group } = this.#options.config
    const body = encodeBody(CheckClientRequestBody, {
      clientId,
      group,
      namespace: undefined,
      subscriptionData,
    })
    const request = createRequest(RequestCode.CHECK_CLIENT_CONFIG, { body })
    await this.instance.brokers.invokeChecked(broker.address, request)
  }

  /** Returns false when some of the queues are not free yet. */
  async #assign(topic: string, queues: readonly MessageQueue[]): Promise<boolean> {
    const { pop } = this.#options
    if (pop?.isPopped(topic) !== true) return this.queues.assignTopic(topic, queues)
    const brokerNames = new Set(queues.map(({ brokerName }) => brokerName))
    if (topic === this.lite?.topic) this.lite.assign(brokerNames)
    pop.assign(topic, brokerNames)
    return true
  }
}

function openStore(
  instance: ClientInstance,
  config: ConsumerConfig,
  isHeld: (queue: MessageQueue) => boolean,
): OffsetStore {
  const { group, messageModel, offsetFolder } = config
  if (messageModel === 'clustering') return new RemoteOffsetStore(instance, group, isHeld)
  const place = { folder: offsetFolder, clientId: instance.clientId, group }
  return new LocalOffsetStore(place, instance.log)
}

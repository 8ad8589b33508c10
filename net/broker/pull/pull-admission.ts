/** Checks pulls and finds their filters (PullMessageProcessor.processRequest). */
import { performance } from '../../../engine/base/real-timers.ts'
import type { MessageFilter } from '../../../workers/store/store.ts'
import type { SubscriptionData } from '../../protocol/heartbeat.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { ConsumerGroupInfo } from '../clients/consumer-group-info.ts'
import type { ConsumerFilters } from '../filter/consumer-filters.ts'
import { eitherFilter } from '../filter/either-filter.ts'
import { ExpressionFilters } from '../filter/expression-filters.ts'
import { checkEnabled, filterKeyOf, isTagType, tagFilterOf } from '../filter/filter-expression.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { BrokerSettings } from '../options/broker-settings.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { checkConsumable, checkNotForbidden } from './consumable.ts'
import { ForbiddenType, PullForbidden } from './pull-forbidden.ts'
import type { Pull } from './pull-request.ts'

/**
 * Pulls with a newer subscription than the last heartbeat are refused for this time, in ms, because
 * the heartbeat is usually on its way. Java's consumers come back after three seconds.
 */
const AHEAD_REFUSED_MS = 1000

/** Subscriptions by the heartbeats of consumers. */
export interface GroupSubscriptions {
  /** Grows whenever a group has other members or other subscriptions. */
  readonly version: number
  consumerGroup(
    group: string,
  ): Pick<ConsumerGroupInfo, 'isBroadcasting' | 'has' | 'kindOf'> | undefined
  subscriptionOf(group: string, topic: string): SubscriptionData | undefined
}

export interface PullAdmissionParts {
  readonly config: BrokerConfig
  readonly settings: Pick<BrokerSettings, 'version'>
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: Pick<ConsumerOffsets, 'queuesOf'>
  readonly clients: GroupSubscriptions
  readonly filters: ConsumerFilters
}

interface EitherFilter {
  readonly newest: SubscriptionData
  readonly isSame: boolean
  readonly filter: MessageFilter | undefined
}

export class PullAdmission {
  readonly #parts: PullAdmissionParts
  readonly #ownFilters = new ExpressionFilters()
  readonly #tagFilters = new WeakMap<
    SubscriptionData,
    { readonly filter: MessageFilter | undefined }
  >()
  /** By a member's own subscription, while its group has another. */
  readonly #eitherFilters = new WeakMap<SubscriptionData, EitherFilter>()
  /** When the first pull came with a newer version of a subscription, by `performance.now()`. */
  readonly #aheadSinceMs = new WeakMap<SubscriptionData, number>()

  constructor(parts: PullAdmissionParts) {
    this.#parts = parts
  }

  /**
   * Grows with every change that {@link admit} depends on. A waiting pull is admitted again when
   * this is no longer its `admittedVersion`.
   */
  get version(): number {
    const { clients, groups, settings, topics } = this.#parts
    const { counter } = settings.version
    return counter + groups.dataVersion.counter + topics.dataVersion.counter + clients.version
  }

  /**
   * Checks a pull, and sets its filter.
   * @throws {BrokerError} with the code on which consumers branch
   */
  admit(pull: Pull): void {
    checkConsumable(this.#parts, pull)
    const { expression, expressionType } = pull
    const filter =
      expression === undefined
        ? this.#groupFilter(pull)
        : this.#ownFilters.get(expressionType, expression, this.#parts.config.enablePropertyFilter)
    if (filter !== pull.filter) {
      // The new filter may match messages that the old one skipped.
      pull.offset = pull.askedOffset
      pull.filter = filter
    }
    pull.admittedVersion = this.version
  }

  #groupFilter(pull: Pull): MessageFilter | undefined {
    const { clients, groups } = this.#parts
    const { group, topic } = pull
    const members = clients.consumerGroup(group)
    const isMember = members?.has(pull.connection) === true
    if (pull.isMember && !isMember) {
      const remark = `the consumer has left the group ${group}`
      throw new BrokerError(ResponseCode.SUBSCRIPTION_NOT_EXIST, remark)
    }
    pull.isMember = isMember
    if (members?.isBroadcasting === true && groups.get(group)?.consumeBroadcastEnable === false) {
      const remark = `broadcasting is disabled for group ${group} (consumeBroadcastEnable)`
      throw new PullForbidden(remark, ForbiddenType.BROADCASTING)
    }
    checkNotForbidden(groups, group, topic)
    const newest = clients.subscriptionOf(group, topic)
    if (newest === undefined) {
      const returning = isMember ? undefined : this.#returningFilter(pull)
      if (returning !== undefined) return returning.filter
      const remark = `no heartbeat of group ${group} has a subscription to ${topic}`
      throw new BrokerError(ResponseCode.SUBSCRIPTION_NOT_EXIST, remark)
    }
    const told = members?.kindOf(pull.connection)?.subscriptions.get(topic)
    const isBroadcasting = members?.isBroadcasting === true
    if (isBroadcasting && told === undefined && pull.subVersion !== newest.subVersion) {
      // The known filter may be another member's. Consumers compare tags themselves.
      if (isTagType(pull.expressionType)) return undefined
      const remark = `no heartbeat of this consumer of ${group} has a subscription to ${topic}`
      throw new BrokerError(ResponseCode.SUBSCRIPTION_NOT_EXIST, remark)
    }
    const own = told ?? newest
    // A broadcasting member reads all queues, so the filters of the others do not concern it.
    const subscription = isBroadcasting ? own : newest
    if (subscription.subVersion < pull.subVersion) {
      if (this.#takesAll(pull, subscription)) return undefined
      const remark = `the subscription of group ${group} to ${topic} is newer than its heartbeat`
      throw new BrokerError(ResponseCode.SUBSCRIPTION_NOT_LATEST, remark)
    }
    const either = own === subscription ? undefined : this.#eitherFilter(own, subscription)
    if (either?.isSame === false) return either.filter
    const { expressionType, subString } = subscription
    if (!isTagType(expressionType)) {
      if (subscription === newest) return this.#propertyFilter(pull, subscription)
      return this.#ownFilters.get(
        expressionType,
        subString,
        this.#parts.config.enablePropertyFilter,
      )
    }
    let known = this.#tagFilters.get(subscription)
    if (known === undefined) {
      known = { filter: tagFilterOf(subscription) }
      this.#tagFilters.set(subscription, known)
    }
    return known.filter
  }

  /**
   * The filter for a consumer that continues in a queue before its first heartbeat on this
   * connection; undefined if it has to wait for that.
   *
   * Java's consumer sends one every 30 s. It sends none for a new connection to a host name, or
   * while another one is under way. As in {@link #takesAll}, it compares tags itself. A filter by
   * properties has to be known from an earlier heartbeat: a newer one may be another member's.
   */
  #returningFilter(pull: Pull): { readonly filter: MessageFilter | undefined } | undefined {
    const { config, filters, offsets } = this.#parts
    const { expressionType, group, queueId, subVersion, topic } = pull
    if (subVersion <= 0 || !offsets.queuesOf(group, topic).has(queueId)) return undefined
    if (isTagType(expressionType)) return { filter: undefined }
    const known = filters.get(topic, group)
    const isCurrent = known?.data.clientVersion === subVersion
    return isCurrent && config.enablePropertyFilter ? known : undefined
  }

  /**
   * A clustering member gets what it has subscribed to, whoever else joins. As in RocketMQ, it also
   * gets the messages of the group's newest subscription, so a wider filter applies from the start
   * of its rollout.
   */
  #eitherFilter(own: SubscriptionData, newest: SubscriptionData): EitherFilter {
    const isEnabled = this.#parts.config.enablePropertyFilter
    checkEnabled(own.expressionType, isEnabled)
    const known = this.#eitherFilters.get(own)
    if (known?.newest === newest) return known
    const isSame = filterKeyOf(own) === filterKeyOf(newest)
    const either = { newest, isSame, filter: isSame ? undefined : eitherFilter(own, newest) }
    this.#eitherFilters.set(own, either)
    return either
  }

  /**
   * Whether a pull with a newer subscription than the last heartbeat gets every message.
   *
   * Java's consumer raises the version when it rebalances, and sends no heartbeat while another one
   * is under way (RebalancePushImpl.messageQueueChanged). The next one comes after 30 s, and until
   * then RocketMQ refuses all its pulls. Messages with other tags do no harm, since consumers
   * compare the tags themselves. Filters by properties are applied by the broker alone.
   */
  #takesAll({ expressionType }: Pull, subscription: SubscriptionData): boolean {
    if (!isTagType(expressionType)) return false
    const nowMs = performance.now()
    const sinceMs = this.#aheadSinceMs.get(subscription) ?? nowMs
    this.#aheadSinceMs.set(subscription, sinceMs)
    return nowMs - sinceMs >= AHEAD_REFUSED_MS
  }

  #propertyFilter(
    { group, subVersion }: Pull,
    subscription: SubscriptionData,
  ): MessageFilter | undefined {
    const { filters, config } = this.#parts
    const { classFilterMode, expressionType, topic } = subscription
    const known = filters.get(topic, group)
    if (known === undefined) {
      const why = filters.flawOf(subscription) ?? 'check its expression'
      const remark = `group ${group} has no valid filter for ${topic}: ${why}`
      throw new BrokerError(ResponseCode.FILTER_DATA_NOT_EXIST, remark)
    }
    if (known.data.clientVersion < subVersion) {
      const remark = `the filter of group ${group} for ${topic} is newer than its heartbeat`
      throw new BrokerError(ResponseCode.FILTER_DATA_NOT_LATEST, remark)
    }
    checkEnabled(expressionType, config.enablePropertyFilter)
    return classFilterMode ? undefined : known.filter
  }
}

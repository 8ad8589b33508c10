/** Checks requests for messages, and finds the queues that they select (PopMessageProcessor). */

import type { MessageFilter, Store } from '../../../workers/store/store.ts'
import { ALL_QUEUES, POP_MESSAGE_COUNT_MAX } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SubscriptionGroupConfig } from '../../protocol/subscription-group.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'
import { DEPOSED } from '../base/durability.ts'
import { ExpressionFilters } from '../filter/expression-filters.ts'
import { type ConsumableParts, checkConsumable, checkNotForbidden } from '../pull/consumable.ts'
import { separatesRetries } from '../subscriptions/pop-retry-topic.ts'
import { hasOffset, isSharedRetryName } from '../subscriptions/retry-owners.ts'
import type { Topic } from '../topics/topic.ts'
import { isPriorityTopic, wantsWholeBatches } from '../topics/topic-attributes.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import type { Broadcasts } from './broadcast/broadcasts.ts'
import { OwnRetries } from './own-retries.ts'
import type { PopSelection } from './pop-operations.ts'
import type { QueueName } from './pop-queue.ts'
import type { PopQueues } from './pop-queues.ts'

/** RocketMQ's timer holds nothing longer. */
const INVISIBLE_MS_MAX = 3 * 24 * 60 * 60 * 1000
/** Clients use UUIDs. */
const ATTEMPT_ID_LENGTH_MAX = 256
const PERCENT = 100
const RETRY_KINDS = [RetryKind.V1, RetryKind.V2]

export interface PopAdmissionParts extends ConsumableParts {
  readonly store: Pick<Store, 'isLight' | 'maxQueueOffset'>
  readonly deletions: Pick<TopicDeletions, 'isPending'>
  /** The group, if a controller elects its master. */
  readonly member?: { readonly isTakingProgress: boolean } | undefined
}

/** A queue to read, and the messages in it that the request wants. */
export interface Source extends QueueName {
  readonly storedTopic: string
  readonly filter: MessageFilter | undefined
  /** Its messages must be delivered before those of the request's later queues. */
  readonly isRanked?: true
}

export class PopAdmission {
  readonly #parts: PopAdmissionParts
  readonly #broadcasts: Broadcasts
  readonly #queues: PopQueues
  readonly #filters = new ExpressionFilters()

  constructor(parts: PopAdmissionParts, broadcasts: Broadcasts, queues: PopQueues) {
    this.#parts = parts
    this.#broadcasts = broadcasts
    this.#queues = queues
  }

  /**
   * The queues of a request, in the order in which it reads them.
   * @throws {BrokerError} with the code on which consumers branch
   */
  admit(selection: PopSelection): Source[] {
    if (this.#isAwaited(selection)) {
      this.#broadcasts.enter(selection)
      return []
    }
    const { group, topic } = this.#check(selection)
    const filter = this.#filterOf(selection)
    const { store } = this.#parts
    if (store.isLight(selection.topic)) {
      // A name without messages gets no offset: clients can make up any number of them.
      const isUnused = store.maxQueueOffset(selection.topic, 0) === 0
      return isUnused ? [] : [lightSourceOf(selection.group, selection.topic, filter)]
    }
    const member = this.#broadcasts.enter(selection)
    const own = this.#sourcesOf(selection, RetryKind.NONE, topic, filter, member)
    const retries = (member === undefined ? RETRY_KINDS : []).flatMap((kind) => {
      const found = this.#retryTopic(selection, kind)
      return found
        ? this.#sourcesOf(selection, kind, found, new OwnRetries(selection.group, filter))
        : []
    })
    const isByPriority = selection.isOrderly !== true && readsByPriority(topic, group)
    if (isByPriority) return this.#byPriority(topic, own.map(ranked), retries.map(ranked))
    return joined(rotated(own), rotated(retries), this.#parts.config.popFromRetryProbability)
  }

  /** Like {@link admit}, for the lite topics of a parent. @returns the filter of all of them */
  admitLite(selection: PopSelection): MessageFilter | undefined {
    this.#check(selection)
    return this.#filterOf(selection)
  }

  /** False once the next master would miss a change. Clients repeat their request there. */
  get isLeading(): boolean {
    return this.#parts.member?.isTakingProgress !== false
  }

  /** @throws {BrokerError} SERVICE_NOT_AVAILABLE unless it {@link isLeading} */
  checkLeading(): void {
    if (!this.isLeading) throw new BrokerError(DEPOSED.code, DEPOSED.remark)
  }

  #filterOf({ filter }: PopSelection): MessageFilter | undefined {
    const { enablePropertyFilter } = this.#parts.config
    return filter && this.#filters.get(filter.type, filter.expression, enablePropertyFilter)
  }

  /** A request for one queue also reads all retry queues, which nobody is assigned to. */
  #sourcesOf(
    { group, topic, queueId: askedId }: PopSelection,
    retryKind: RetryKind,
    { name: storedTopic, config: { readQueueNums } }: Topic,
    filter: MessageFilter | undefined,
    member?: string,
  ): Source[] {
    const isOne = retryKind === RetryKind.NONE && askedId > ALL_QUEUES
    const ids = isOne
      ? [askedId]
      : this.#queues.undrainedIds({ group, member }, storedTopic, readQueueNums)
    // One drained queue stands for all: a request that finds nothing still uses the topic.
    if (ids.length === 0 && readQueueNums > 0) ids.push(0)
    return ids.map((queueId) => ({ group, member, topic, retryKind, queueId, storedTopic, filter }))
  }

  #byPriority(topic: Topic, own: Source[], retries: Source[]): Source[] {
    const { config } = this.#parts
    const direction = config.priorityOrderAsc ? -1 : 1
    const byRank = (one: Source, other: Source) => direction * (one.queueId - other.queueId)
    const percent = config.popFromRetryProbabilityForPriority
    if (percent < 0 && separatesRetries(config, topic)) return [...own, ...retries].sort(byRank)
    return joined(own.sort(byRank), retries.sort(byRank), percent)
  }

  #isAwaited({ awaitsTopic, topic }: PopSelection): boolean {
    if (awaitsTopic !== true || topic.startsWith(RETRY_PREFIX)) return false
    return this.#parts.topics.find(topic) === undefined && !this.#parts.store.isLight(topic)
  }

  #check(selection: PopSelection): { group: SubscriptionGroupConfig; topic: Topic } {
    const { deletions, groups } = this.#parts
    const { group, topic, queueId, attemptId = '' } = selection
    this.checkLeading()
    const found = checkConsumable(this.#parts, { group, topic, queueId: Math.max(0, queueId) })
    checkNotForbidden(groups, group, topic)
    if (deletions.isPending(topic)) {
      const remark = `topic[${topic}] is still being deleted, try again`
      throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
    }
    if (topic.startsWith(RETRY_PREFIX)) {
      throw invalid(`topic[${topic}] holds retries: pop the topic that they belong to`)
    }
    if (wantsWholeBatches(found.topic.config)) {
      throw invalid(`topic[${topic}] stores batches whole (queue.type=BatchCQ): pull it instead`)
    }
    if (attemptId.length > ATTEMPT_ID_LENGTH_MAX) {
      throw invalid(`the attempt id is longer than ${ATTEMPT_ID_LENGTH_MAX} characters`)
    }
    return found
  }

  #retryTopic({ group, topic }: PopSelection, kind: RetryKind): Topic | undefined {
    const { topics, deletions } = this.#parts
    const found = topics.find(storedTopicOf(topic, group, kind))
    if (found?.isReadable !== true || deletions.isPending(found.name)) return undefined
    if (kind === RetryKind.V2 || hasOffset(this.#parts, group, found.name)) return found
    // The broker has copied nothing there for this group. Popping it would make it the group's.
    const isGuarded = this.#parts.config.accessControl !== 'off'
    return isGuarded || isSharedRetryName(this.#parts, group, topic) ? undefined : found
  }
}

/** A light queue is a topic with one queue, and without retry topics. */
export function lightSourceOf(group: string, topic: string, filter?: MessageFilter): Source {
  const retryKind = RetryKind.NONE
  return { group, member: undefined, topic, retryKind, queueId: 0, storedTopic: topic, filter }
}

/** @throws {BrokerError} INVALID_PARAMETER */
export function checkMessageCount(count: number): void {
  if (Number.isInteger(count) && count >= 1 && count <= POP_MESSAGE_COUNT_MAX) return
  throw invalid(`a request takes 1 to ${POP_MESSAGE_COUNT_MAX} messages, not ${count}`)
}

/** @throws {BrokerError} INVALID_PARAMETER */
export function checkInvisibleTime(invisibleMs: number): void {
  if (Number.isInteger(invisibleMs) && invisibleMs >= 0 && invisibleMs <= INVISIBLE_MS_MAX) return
  throw invalid(`the invisible time is 0 to ${INVISIBLE_MS_MAX} ms, not ${invisibleMs}`)
}

function ranked(source: Source): Source {
  return { ...source, isRanked: true }
}

/** From a random queue on, so that none starves. */
function rotated(sources: Source[]): Source[] {
  if (sources.length < 2) return sources
  const start = Math.floor(Math.random() * sources.length)
  return [...sources.slice(start), ...sources.slice(0, start)]
}

function joined(own: Source[], retries: Source[], retriesFirstPercent: number): Source[] {
  if (retries.length === 0) return own
  // These two values ask for an order, not for a share.
  if (retriesFirstPercent === 0) return [...own.map(ranked), ...retries]
  if (retriesFirstPercent === PERCENT) return [...retries.map(ranked), ...own]
  return Math.random() * PERCENT < retriesFirstPercent ? [...retries, ...own] : [...own, ...retries]
}

/**
 * The group's `priority.factor` is the percentage of requests that start at the highest priority.
 */
function readsByPriority(topic: Topic, group: SubscriptionGroupConfig): boolean {
  if (!isPriorityTopic(topic.config)) return false
  return Math.random() * PERCENT < Number(group.attributes.get('priority.factor') ?? PERCENT)
}

function invalid(remark: string): BrokerError {
  return new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
}

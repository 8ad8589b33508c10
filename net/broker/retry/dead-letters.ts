/**
 * Dead letters: messages for which a group has used up its retries
 * (SendMessageProcessor.handleRetryAndDLQ).
 */
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { Log, Store } from '../../../workers/store/store.ts'
import { NO_RETRIES_PROPERTY, RESENT_FOR_PROPERTY } from '../../protocol/dead-letters.ts'
import { setQueue } from '../base/message-source.ts'
import { type PutHook, type PutMessage, type PutPlace, redirect } from '../base/put-hooks.ts'
import {
  DISPENSABLE_PROPERTIES,
  hasRoomToGrow,
  hasTooLongProperties,
  shrinkToFit,
} from '../base/stored-again.ts'
import type { QueueLocks } from '../lock/queue-locks.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'

/** Each group has one queue of dead letters (DLQ_NUMS_PER_GROUP). */
const QUEUE_ID = 0
/** `maxReconsumeTimes` of a consumer that leaves the limit to its group. */
const UNSET = -1
/** All that consumers and brokers add to a failed message, the least useful first. */
const ADDED_PROPERTIES = [
  PropertyName.CONSUME_START_TIMESTAMP,
  PropertyName.MIN_OFFSET,
  PropertyName.MAX_OFFSET,
  ...DISPENSABLE_PROPERTIES,
  RESENT_FOR_PROPERTY,
  NO_RETRIES_PROPERTY,
  PropertyName.DELAY_TIME_LEVEL,
  PropertyName.REAL_TOPIC,
  PropertyName.REAL_QUEUE_ID,
  PropertyName.RECONSUME_TIME,
  PropertyName.MAX_RECONSUME_TIMES,
  PropertyName.ORIGIN_MESSAGE_ID,
  PropertyName.RETRY_TOPIC,
]

export interface DeadLettersParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly stats: BrokerStats
  readonly logger: Logger
}

/** Stores them in the dead letter topic of their group. */
export class DeadLetters implements PutHook {
  readonly #parts: DeadLettersParts
  readonly #log: LimitedLogger

  constructor(parts: DeadLettersParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Takes dead letters. One that is too long loses added properties, but none of its own. */
  redirect({ source, deadLetterGroup, isTooLongToRetry }: PutMessage): PutPlace | undefined {
    if (deadLetterGroup === undefined) return undefined
    const { topics, store, stats } = this.#parts
    const { name, nameBytes } = topics.createDeadLetterTopic(deadLetterGroup)
    setQueue(source, nameBytes, QUEUE_ID)
    shrinkToFit(source, store.log, ADDED_PROPERTIES)
    const message = `a message of group ${deadLetterGroup} goes to the dead-letter queue ${name}`
    const why = isTooLongToRetry === true ? ': it is too long for the properties of a retry' : ''
    this.#log.warn(deadLetterGroup + why, message + why)
    return { tail: store.tail(name, QUEUE_ID), stats: stats.sendStats(name) }
  }
}

/**
 * Like {@link redirect}, for a message that a group has failed to consume. One that is too long for
 * a retry becomes a dead letter, because a rejection would block the group's offset.
 */
export function redirectFailed(
  hooks: readonly PutHook[],
  message: PutMessage,
  group: string,
  log: Log,
): PutPlace | undefined {
  if (message.deadLetterGroup !== undefined) return redirect(hooks, message)
  const { source } = message
  if (!hasTooLongProperties(source)) {
    const given = { ...source }
    const place = redirect(hooks, message)
    if (!hasTooLongProperties(source) && hasRoomToGrow(source, log)) return place
    Object.assign(source, given)
  }
  message.deadLetterGroup = group
  message.isTooLongToRetry = true
  return redirect(hooks, message)
}

/** The tables that {@link isDeadLetter} needs. */
export interface RetryRules {
  readonly groups: SubscriptionGroups
  readonly locks: QueueLocks
}

/**
 * Whether a message that a client sends to the retry topic of a group is a dead letter.
 *
 * Java's client counts the failed attempt before it sends, so only more than the maximum is too
 * often. A group that consumes in order, as its locks show, retries locally, and only sends
 * messages that have no retries left. Those name their attempts or their maximum, unlike a dead
 * letter that an operator resends.
 * @throws {BrokerError} SUBSCRIPTION_GROUP_NOT_EXIST
 */
export function isDeadLetter(
  { groups, locks }: RetryRules,
  group: string,
  reconsumeTimes: number,
  maxReconsumeTimes = UNSET,
): boolean {
  const { retryMaxTimes } = groups.existing(group)
  const retriesMax = maxReconsumeTimes === UNSET ? retryMaxTimes : maxReconsumeTimes
  if (reconsumeTimes > retriesMax) return true
  return isFromConsumer(reconsumeTimes, maxReconsumeTimes) && locks.isHeld(group, performance.now())
}

/** Whether a message for a retry topic has failed at its sender, and is not resent by a tool. */
export function isFromConsumer(reconsumeTimes: number, maxReconsumeTimes = UNSET): boolean {
  return reconsumeTimes > 0 || maxReconsumeTimes !== UNSET
}

/**
 * POP consumption, independent of the protocol: the remoting routes and gRPC both call these
 * operations. Only a master has them. The caller authorizes each call (`needsToConsume`).
 *
 * Failures are `BrokerError`s with RocketMQ's response codes.
 */
import type { RetryKind } from '../../protocol/pop/retry-topics.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { Line, Poll } from '../polling/poll.ts'

export interface PopOperations {
  /** False from a handover on. Changes of deliveries then fail with SERVICE_NOT_AVAILABLE. */
  readonly isLeading: boolean

  /**
   * Takes messages and makes them invisible to the group. Without any, it waits up to `waitMs` and
   * then resolves with none. It never throws: the receiver is rejected with TOPIC_NOT_EXIST,
   * SUBSCRIPTION_GROUP_NOT_EXIST, NO_PERMISSION (topic, group or broker is not readable),
   * SUBSCRIPTION_PARSE_FAILED, INVALID_PARAMETER, POLLING_FULL (too many wait), FLOW_CONTROL (too
   * many messages are in flight) or SERVICE_NOT_AVAILABLE (the broker stops or no longer leads).
   */
  pop(request: PopRequest, receiver: Receiver<PopResult>): Pick<Poll, 'cancel'>

  /**
   * Announces a consumer, with each heartbeat. In a broadcasting group, it gets the messages that
   * are stored from its first call on. Other groups ignore it.
   * @param isElsewhere it has registered at another broker, and counts here until it is silent
   */
  join(group: string, topics: readonly string[], clientId: string, isElsewhere?: boolean): void

  /**
   * Ends a delivery for good.
   * @returns false when the delivery has already ended: it was acknowledged, timed out or reset
   */
  ack(handle: PopHandle): boolean

  /** Whether the message of an ended delivery is known not to come again, as after its `ack`. */
  isSettled(handle: PopHandle): boolean

  /**
   * Makes a message visible `invisibleMs` from now. That renews a delivery, rejects it with a
   * back-off, or releases it (0). The handle stays valid until then.
   * @returns when it becomes visible, in ms since 1970; undefined when the delivery has ended
   * @throws {BrokerError} INVALID_PARAMETER for a negative time, or one beyond three days
   */
  changeInvisibleTime(handle: PopHandle, change: InvisibleTimeChange): number | undefined

  /**
   * Copies a message to the dead letters of its group, and ends the delivery when the copy is
   * durable.
   * @returns false when the delivery has already ended
   * @throws {BrokerError} SYSTEM_BUSY while an earlier copy is not durable yet
   */
  deadLetter(handle: PopHandle): Promise<boolean>

  /**
   * Resolves when a failover would keep the deliveries as they are now. Responses about orderly
   * ones wait for that. A new master that lacked a delivery would hand its messages out again while
   * they are being consumed. One that lacked an acknowledgement would keep the queue locked.
   * @returns undefined when there is nothing to wait for
   */
  whenReplicated(isOrderly: boolean): Promise<void> | undefined

  /** Whether {@link whenReplicated} concerns a delivery. Ask before that ends. */
  needsReplicas(handle: PopHandle): boolean

  /** The oldest deliveries in progress: the first of each queue, then the second, and so on. */
  oldestDeliveries(selection: PopSelection, countMax: number): PopHandle[]
}

/** Gets the one outcome of a request, possibly before the call that starts it has returned. */
export interface Receiver<T> {
  /** The request was authorized on it in this tick, and is rejected when that no longer holds. */
  readonly connection: Peer
  resolve(result: T): void
  reject(error: unknown): void
}

/** Selects the messages of a group. */
export interface PopSelection {
  readonly group: string
  readonly topic: string
  /** A broadcasting group rejects requests without it, and keeps a progress for each. */
  readonly clientId?: string | undefined
  /** -1 for all queues of this broker. The group's retries are read in either case. */
  readonly queueId: number
  /** Longest wait for a message, in ms. */
  readonly waitMs: number
  /**
   * Messages that do not match are skipped for the whole group. Tags are compared by their hash, so
   * the caller compares the tags themselves and acknowledges the others. @default all messages
   */
  readonly filter?: PopFilter | undefined
  /**
   * Locks each queue until its messages are acknowledged or visible again, and then continues at
   * the oldest one that is not acknowledged, without a limit on attempts. @default false
   */
  readonly isOrderly?: boolean | undefined
  /** An orderly request with the id of the one that locked a queue gets its messages again. */
  readonly attemptId?: string | undefined
  /** Waits for a topic that does not exist yet, instead of failing. @default false */
  readonly awaitsTopic?: boolean | undefined
  /** While it is true, a member of a broadcasting group waits, also if there are messages. */
  readonly isCongested?: (() => boolean) | undefined
}

export interface PopFilter {
  /** `TAG` or `SQL92`. */
  readonly type: string
  readonly expression: string
}

export interface PopRequest extends PopSelection {
  /** 1 to 32. */
  readonly messageCountMax: number
  /** Up to three days. */
  readonly invisibleMs: number
  /**
   * Where a group without an offset starts. As in RocketMQ, `last` is the newest message, or the
   * first one while none has expired. A group that knows the topic starts a new queue at its first.
   */
  readonly startAt: 'first' | 'last'
  /**
   * The id of a consumer that prefetches messages, and reports each outcome. When an invisible time
   * ends without one, that counts no attempt, unless the message was the cause (`attempts.ts`).
   */
  readonly prefetcher?: string | undefined
  /**
   * The caller dead-letters orderly messages after the group's retries. So a redelivery counts an
   * attempt only for the oldest message, on which the others had to wait. @default false
   */
  readonly limitsAttempts?: boolean | undefined
  /**
   * For a caller that expands records: the share of a response that one may fill. Records that
   * would exceed 1 in total stay in their queue, except for the first. @default 0 for all
   */
  readonly shareOf?: ((record: Buffer) => number) | undefined
  /** Makes an orderly request read its client's lite topics, instead of their parent's queues. */
  readonly lite?: { readyFor(request: PopRequest): ReadyQueues } | undefined
}

/** The lite topics that may have messages for a client. */
export interface ReadyQueues {
  /** Its requests wait under this queue id. No queue has it, so no write wakes them directly. */
  readonly lineId: number
  /** Where they have waited last. */
  line: Line | undefined
  /** Offers the names while the attempt has room. @returns whether others follow in a moment */
  offer(request: PopRequest, attempt: LightAttempt): boolean
}

export interface LightAttempt {
  readonly hasRoom: boolean
  popLight(name: string): LightOutcome
}

/**
 * After `popped` and `empty`, `PopService.onLightReadable` or a write announces the queue's next
 * messages. Otherwise it has some that wait for the disk, for the next response, or for a retry.
 */
export type LightOutcome = 'popped' | 'empty' | 'loading' | 'deferred' | 'failed'

export interface PopResult {
  /** In ms since 1970. The messages are invisible from then on. */
  readonly popTimeMs: number
  /** The messages of a queue are adjacent, and in its order. */
  readonly messages: readonly PoppedMessage[]
  /** Messages in the selected queues that the group has not popped yet. */
  readonly remainingCount: number
}

export interface PoppedMessage {
  readonly handle: PopHandle
  /**
   * A copy of the commit-log record (`decodeMessage`). A retry names its retry topic, not
   * `handle.topic`.
   */
  readonly record: Buffer
  /** Failed attempts of this group. The record's own count may be another group's, or too low. */
  readonly reconsumeTimes: number
}

/** Names one delivery of a message, and is valid as long as that lasts, also across restarts. */
export interface PopHandle {
  readonly group: string
  /** The client id, in a broadcasting group. */
  readonly member?: string | undefined
  /** The topic of the request, also for retries. For a lite topic, `%LMQ%$parent$name`. */
  readonly topic: string
  readonly retryKind: RetryKind
  /** Position in the topic or, for a retry, in its retry topic. */
  readonly queueId: number
  readonly queueOffset: number
  readonly popTimeMs: number
}

export interface InvisibleTimeChange {
  readonly invisibleMs: number
  /** This delivery does not count as a failed attempt. @default false */
  readonly isSuspended?: boolean | undefined
  /**
   * The broker changes the time for a push consumer, which has reported no outcome. @default false
   */
  readonly isOnBehalf?: boolean | undefined
}

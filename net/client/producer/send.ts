import { describeError } from '../../../engine/base/errors.ts'
import { performance, queueMicrotask } from '../../../engine/base/real-timers.ts'
import { accessFailureIn } from '../../protocol/access-failure.ts'
import { RATE_LIMITED, SEND_DELAY_MS_MAX } from '../../protocol/rate-limit.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import type { ClientCounters } from '../instance/client-stats.ts'
import { isServerAway, reachedNoBroker } from '../instance/remote-failure.ts'
import { retryPauseMs } from '../instance/retry-while-away.ts'
import { ClientError, notDurable, perhapsStored } from '../message/client-error.ts'
import type { SendResult } from '../message/message.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { type BodyCopies, needsCopy } from './body-copies.ts'
import type { OutgoingMessage } from './outgoing-message.ts'
import type { Outcome } from './producer-call.ts'
import { brokerPreferences, type QueueChoice, type RoundRobin } from './queue-choice.ts'
import {
  type AttemptListener,
  isQueueMissing,
  type SendAttempts,
  type SenderConfig,
} from './send-attempt.ts'

/** How a message is to be sent. */
export interface SendPlan {
  readonly timeoutMs: number
  /** Makes the send an ordered one, unless it is movable. @default any queue */
  readonly choice?: QueueChoice | undefined
  /** Whether the send ends, without a result, when its request is written. @default false */
  readonly isOneway?: boolean
  /** Whether a stored message resolves with any status. @default only with `SEND_OK` */
  readonly acceptsAnyStatus?: boolean
  /** The send keeps its place until this resolves, and fails if it rejects. */
  readonly after?: Promise<unknown> | undefined
}

/** The pipeline of a send. */
export interface SendOwner {
  readonly attempts: SendAttempts
  readonly config: SenderConfig
  readonly copies: BodyCopies
  readonly counters: ClientCounters
  /** Whether no later send has been passed on to the queue of an ordered one. */
  isLatest(send: Send): boolean
  /** Passes an ordered send on to its queue again. */
  repeat(send: Send): void
  /** Lets an ordered send choose again from a new route, or else rejects it with `error`. */
  reroute(send: Send, error: ClientError): void
  /** Lets the next movable sends begin at other brokers. */
  avoid(brokerName: string): void
  ended(send: Send): void
}

const NONE: readonly never[] = Object.freeze([])
/** Time that an attempt needs under a rate limit: its pause, the broker's delay, a round trip. A
 *  timeout would leave it open whether the message is stored. */
const LIMITED_ATTEMPT_MS = SEND_DELAY_MS_MAX + 600

/**
 * One send, from its call to its result, with the rules for its retries. It makes no promise: a
 * producer has thousands in flight, and the garbage collector moves every object that they hold.
 */
export class Send implements AttemptListener {
  readonly plan: SendPlan
  /** Size of the body before compression. */
  readonly bytes: number
  readonly scope: AsyncScope | undefined
  message: OutgoingMessage
  deadlineMs: number
  /** The pipeline's clock of compressions, as far as the deadline accounts for it. */
  compressionMs = 0
  /** Ends the current wait at the deadline. */
  timer: NodeJS.Timeout | undefined
  /** Queue of the current attempt. */
  queue: MessageQueue | undefined
  /** The queues that it has chosen from. */
  queues: readonly MessageQueue[] = NONE
  /** Rises with each ordered send that is passed on to a queue. */
  sequence = 0
  /** Whether it counts towards the limits. */
  isInFlight = false
  isPrepared = false
  isEnded = false
  readonly #owner: SendOwner
  readonly #outcome: Outcome<SendResult | undefined>
  readonly #startedMs = performance.now()
  #attemptCount = 0
  #copy: Buffer | undefined
  #roundRobin: RoundRobin | undefined
  /** Brokers of the failed attempts, in order. */
  #tried: readonly string[] = NONE
  /** Number of attempts after which the message may be stored, or that a broker refused. */
  #failureCount = 0
  #pauseCount = 0
  #mayBeStored = false
  #lastError: ClientError | undefined
  /** Result of an attempt that stored the message with another status than `SEND_OK`. */
  #unsafe: SendResult | undefined

  constructor(
    owner: SendOwner,
    message: OutgoingMessage,
    plan: SendPlan,
    outcome: Outcome<SendResult | undefined>,
  ) {
    this.#owner = owner
    this.#outcome = outcome
    this.message = message
    this.plan = plan
    this.bytes = message.body.length
    this.scope = owner.attempts.hasHooks ? new AsyncScope() : undefined
    this.deadlineMs = this.#startedMs + plan.timeoutMs
  }

  get leftMs(): number {
    return this.deadlineMs - performance.now()
  }

  /** With hooks, the time limit of an attempt begins after them. */
  get attemptDeadlineMs(): number | undefined {
    const isShared = this.scope === undefined && this.#owner.config.attemptTimeoutMs === 0
    return isShared && !this.#isMovable ? this.deadlineMs : undefined
  }

  get #isMovable(): boolean {
    const { choice } = this.plan
    return typeof choice === 'function' && choice.isMovable === true
  }

  get #isOrdered(): boolean {
    return this.plan.choice !== undefined && !this.#isMovable
  }

  /** Tries one of `queues` after the other. `leftMs` saves a reading of the clock. */
  tryAny(queues: readonly MessageQueue[], roundRobin: RoundRobin, leftMs?: number): void {
    this.queues = queues
    this.#roundRobin = roundRobin
    this.#tryNext(leftMs)
  }

  /** {@link tryAny} with a given queue for the first attempt. */
  tryFirst(first: MessageQueue, queues: readonly MessageQueue[], roundRobin: RoundRobin): void {
    this.queues = queues
    this.#roundRobin = roundRobin
    this.#tryNext(this.leftMs, first)
  }

  /** Makes one attempt, to `queue`. */
  attempt(timeoutMs = this.leftMs): void {
    const { attempts, copies, counters } = this.#owner
    this.#attemptCount += 1
    if (this.#attemptCount > 1) counters.retryCount += 1
    else if (needsCopy(this.message) && !this.plan.isOneway) {
      this.#copy = copies.copy(this.message.body)
      this.message = { ...this.message, body: this.#copy }
    }
    if (this.plan.isOneway) void attempts.startOneway(this.queue!, this.message, timeoutMs, this)
    else attempts.start(this.queue!, this.message, timeoutMs, this)
  }

  stored(receipt: SendResult | undefined): void {
    const mayRetry = this.#owner.config.retryWhenNotSafe && !this.#isOrdered
    if (!mayRetry || receipt === undefined || receipt.status === 'SEND_OK') {
      return this.#resolve(receipt)
    }
    this.#unsafe = receipt
    this.#failureCount += 1
    this.#tryElsewhere()
  }

  failed(error: Error, mayBeStored: boolean): void {
    this.#mayBeStored ||= mayBeStored
    if (!(error instanceof ClientError)) return this.reject(error)
    if (this.#owner.config.retryCountMax > 0 && isQueueMissing(error)) return this.#missed(error)
    if (this.#isOrdered) return this.#failedInOrder(error)
    if (!this.#isWorthRetrying(error)) return this.#giveUp(error)
    if (this.#isMovable) this.#owner.avoid(this.queue!.brokerName)
    this.#lastError = error
    if (isRateLimited(error) && this.#owner.config.retryCountMax > 0) {
      // Such attempts do not count: only the time limit ends them.
      if (this.leftMs <= LIMITED_ATTEMPT_MS) this.#failureCount = Number.POSITIVE_INFINITY
    } else if (!this.#isForLackOfMaster(error)) this.#failureCount += 1
    if (isAccessDenied(error)) {
      // Each broker has its own users and permissions, so another one may accept the send.
      this.queues = this.queues.filter(({ brokerName }) => brokerName !== this.queue!.brokerName)
      if (this.queues.length === 0) this.#failureCount = Number.POSITIVE_INFINITY
    }
    this.#tryElsewhere()
  }

  reject(error: Error): void {
    const isOpen = this.#mayBeStored && error instanceof ClientError
    this.#outcome.reject(isOpen ? perhapsStored(error) : error)
    this.#end(false)
  }

  #resolve(receipt: SendResult | undefined): void {
    // Only a response shows that its request is written.
    if (this.#copy !== undefined && this.#attemptCount === 1) this.#owner.copies.recycle(this.#copy)
    if (receipt !== undefined && receipt.status !== 'SEND_OK' && !this.plan.acceptsAnyStatus) {
      return this.reject(notDurable(receipt))
    }
    this.#outcome.resolve(receipt)
    this.#end(true)
  }

  #end(isSuccess: boolean): void {
    const ms = performance.now() - this.#startedMs
    this.#owner.counters.record(this.message.messageIds.length, isSuccess, ms)
    this.#owner.ended(this)
  }

  /** The route is old. Such attempts do not count: each rules out a queue. */
  #missed(error: ClientError): void {
    const { choice } = this.plan
    if (typeof choice === 'function' && this.#isOrdered) return this.#owner.reroute(this, error)
    const { brokerName, queueId } = this.queue!
    this.queues = this.queues.filter(
      (one) => one.brokerName !== brokerName || one.queueId < queueId,
    )
    if (this.queues.length === 0) return this.#giveUp(error)
    this.#lastError = error
    this.#tryNext()
  }

  /** Repeats a send only if it is certainly not stored, and would not follow a later one. */
  #failedInOrder(error: ClientError): void {
    const owner = this.#owner
    const mayRepeat = owner.config.retryCountMax > 0 && this.leftMs > LIMITED_ATTEMPT_MS
    if (!mayRepeat || !isRateLimited(error) || !owner.isLatest(this)) return this.reject(error)
    owner.attempts.pause(retryPauseMs(1), () => {
      if (owner.isLatest(this)) owner.repeat(this)
      else this.reject(error)
    })
  }

  /** Tries a new broker at once, and one that has failed before after a pause. */
  #tryElsewhere(): void {
    this.#tried = [...this.#tried, this.queue!.brokerName]
    const isSpent = this.#failureCount > this.#owner.config.retryCountMax
    const isNewLeft = this.queues.some(({ brokerName }) => !this.#tried.includes(brokerName))
    // An attempt can fail before it returns: a direct call could overflow the stack.
    if (isSpent || isNewLeft) return queueMicrotask(() => this.#tryNext())
    this.#pauseCount += 1
    const pauseMs = retryPauseMs(this.#pauseCount)
    if (pauseMs >= this.leftMs) return this.#giveUp()
    this.#owner.attempts.pause(pauseMs, (hasNewRoute) => {
      // A new master may need a few short pauses.
      if (hasNewRoute) this.#pauseCount = 0
      this.#tryNext()
    })
  }

  #tryNext(leftMs = this.leftMs, first?: MessageQueue): void {
    const { attempts, config } = this.#owner
    const { retryCountMax } = config
    if (this.#failureCount > retryCountMax || leftMs <= 0) return this.#giveUp()
    const preferences = brokerPreferences(this.#tried, attempts.faults)
    this.queue = first ?? this.#roundRobin!.next(attempts.withRoom(this.queues), preferences)
    const { renewId } = this.message
    if (renewId !== undefined && this.#tried.length > 0) {
      this.message = { ...this.message, ...renewId() }
    }
    const limitMs = this.#isMovable ? this.#shareOf(leftMs) : config.attemptTimeoutMs
    const hasAllTime = limitMs === 0 || this.#failureCount >= retryCountMax
    this.attempt(hasAllTime ? leftMs : Math.min(leftMs, limitMs))
  }

  /** Keeps time for an untried broker: a repeated command would begin at the hanging one again. */
  #shareOf(leftMs: number): number {
    const used = [...this.#tried, this.queue!.brokerName]
    return this.queues.some(({ brokerName }) => !used.includes(brokerName)) ? leftMs / 2 : leftMs
  }

  #giveUp(error = this.#allFailed()): void {
    if (this.#unsafe === undefined) this.reject(error)
    else this.#resolve(this.#unsafe)
  }

  #allFailed(): ClientError {
    const [cause, brokersTried] = [this.#lastError, this.#tried]
    const why = cause ? describeError(cause) : `no time left of ${this.plan.timeoutMs} ms`
    const message = `send to ${this.message.topic} failed ${brokersTried.length} times: ${why}`
    const facts = { responseCode: cause?.responseCode, brokersTried, cause }
    return new ClientError(cause?.code ?? 'CLIENT_TIMEOUT', message, facts)
  }

  /** Whether an attempt failed because a broker has no master that takes messages. Such attempts do
   *  not count: only the time limit ends them. */
  #isForLackOfMaster(error: ClientError): boolean {
    const { attempts, config } = this.#owner
    if (this.plan.isOneway) return true
    if (config.retryCountMax === 0) return false
    return reachedNoBroker(error) || attempts.wasRefusedWithoutMaster(this.queue!.brokerName, error)
  }

  /** Whether another broker may store a message after this failure. */
  #isWorthRetrying(error: ClientError): boolean {
    if (this.plan.isOneway) return isServerAway(error)
    if (error.code === 'CLIENT_SEND_FORBIDDEN' || reachedNoBroker(error)) return true
    return this.#owner.attempts.outcomeOf(error) !== 'answered'
  }
}

function isRateLimited({ message, responseCode }: ClientError): boolean {
  return responseCode === ResponseCode.SYSTEM_BUSY && message.includes(RATE_LIMITED)
}

function isAccessDenied({ message, responseCode }: ClientError): boolean {
  return responseCode === ResponseCode.NO_PERMISSION && accessFailureIn(message) !== undefined
}

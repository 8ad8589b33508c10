/** One pass of a request over its queues. It takes the messages that can be read right now. */

import { toError } from '../../../engine/base/realms.ts'
import { createRecordView, readRecord } from '../../../engine/format/record-decoder.ts'
import type { MessageFilter, Store } from '../../../workers/store/store.ts'
import { RetryKind } from '../../protocol/pop/retry-topics.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { LetterReads } from '../letters/letter-reads.ts'
import type { Allowance } from '../limits/allowance.ts'
import { offsetKeyOf } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { NewMessages } from '../polling/new-messages.ts'
import type { Retention } from '../retention/retention.ts'
import type { BrokerStats } from '../stats/broker-stats.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import {
  ABANDONED_COUNT_MAX,
  type History,
  historyAfter,
  historyOfRetry,
  NO_HISTORY,
  withoutAttempts,
} from './attempts.ts'
import type { Delivery } from './deliveries.ts'
import { withoutExpired } from './expired-retries.ts'
import type { PoisonMessageLimiter } from './poison-message-limiter.ts'
import { lightSourceOf, type Source } from './pop-admission.ts'
import type {
  LightAttempt,
  LightOutcome,
  PoppedMessage,
  PopRequest,
  PopResult,
  ReadyQueues,
} from './pop-operations.ts'
import type { PopQueue } from './pop-queue.ts'
import type { PopQueues } from './pop-queues.ts'
import type { QueueRead, QueueReader } from './queue-reader.ts'
import type { Redelivery } from './redelivery.ts'

/** Reads of one queue that find no matching message, before other requests get their turn. */
const SKIPPING_READS_MAX = 8
/** A queue with fewer messages in flight is served even when the broker is at its limit. */
const IN_FLIGHT_COUNT_GRANTED = 1_000
/** The same for the queue of a broadcasting member, of which there are many more. */
const MEMBER_COUNT_GRANTED = 32
/** Queues with messages in flight, beyond which a group with many light queues locks no more. */
const ACTIVE_QUEUES_MAX = 50_000
const STRUCTURE_ONLY = { checkCrc: false }
const NO_DELIVERIES: readonly Delivery[] = []
const DELIVERED_ONCE: History = { attempts: 1, abandonedCount: 0 }
const view = createRecordView()

export interface PopAttemptParts {
  readonly store: Store
  readonly config: Pick<BrokerConfig, 'popDeadLetterEnable' | 'popInFlightMessagesMax'>
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly groupTopics: Pick<GroupTopics, 'noteUse'>
  readonly stats: BrokerStats
  readonly retention: Pick<Retention, 'noteExpiredRetries' | 'noteHidden'>
  readonly letterReads: Pick<LetterReads, 'notePopped'>
  readonly queues: PopQueues
  readonly reader: QueueReader
  readonly poisonLimiter: PoisonMessageLimiter
  readonly redelivery: Pick<Redelivery, 'giveUp'>
}

interface LiteSources {
  readonly ready: ReadyQueues
  readonly filter: MessageFilter | undefined
}

export class PopAttempt implements PopResult, LightAttempt {
  /** Of a request for lite topics. */
  readonly ready: ReadyQueues | undefined
  readonly popTimeMs: number
  readonly messages: PoppedMessage[] = []
  remainingCount = 0
  /** Whether a queue has messages that can be read in a moment. */
  isReading = false
  /** Whether a queue has a message that only other consumers may get now. */
  isHeldBack = false
  readonly #parts: PopAttemptParts
  readonly #request: PopRequest
  /** Of the topic's own queues. */
  readonly #filter: MessageFilter | undefined
  readonly #messageCountMax: number
  #bytesLeft: number
  /** See `PopRequest.shareOf`. */
  #shareLeft = 1
  /** The response is full, has a message that must be its only one, or must not pass a queue. */
  #isClosed = false
  /** Kept from the first skip on: a waiting request may pass many messages. */
  #ownQueues: ReadonlyMap<number, PopQueue> | undefined
  #pullOffsets: number[] | undefined
  #failure: Error | undefined

  /** @throws the error of a queue, unless another queue had messages */
  constructor(
    parts: PopAttemptParts,
    request: PopRequest,
    sources: readonly Source[] | LiteSources,
    allowance: Allowance | undefined,
  ) {
    this.#parts = parts
    this.#request = request
    const isLite = 'ready' in sources
    this.#filter = (
      isLite ? sources : sources.find(({ retryKind }) => retryKind === RetryKind.NONE)
    )?.filter
    this.popTimeMs = parts.queues.clock()
    const { messageCountMax } = request
    const { bytesMax } = parts.store.reads.limits.inMemory
    const bytesAllowed = Math.min(bytesMax, allowance?.bytesMax ?? bytesMax)
    this.#messageCountMax = Math.min(messageCountMax, allowance?.messageCountMax ?? messageCountMax)
    this.#bytesLeft = bytesAllowed
    const isCongested =
      !isLite && sources[0]?.member !== undefined && request.isCongested?.() === true
    this.#isClosed = isCongested || allowance?.blocker !== undefined
    this.ready = isLite ? sources.ready : undefined
    if (isLite) {
      parts.groupTopics.noteUse(offsetKeyOf(request.topic, request.group))
      if (sources.ready.offer(request, this)) this.isReading = true
    } else {
      for (const source of request.isOrderly === true ? this.#repeatsFirst(sources) : sources) {
        if (parts.store.isLight(source.topic)) this.popLight(source.topic)
        else this.#popSource(source)
      }
    }
    if (this.messages.length > 0) {
      allowance?.charge(this.messages.length, bytesAllowed - this.#bytesLeft)
    } else if (this.#failure !== undefined) throw this.#failure
  }

  popLight(name: string): LightOutcome {
    const { queues, reader, store } = this.#parts
    const source = lightSourceOf(this.#request.group, name, this.#filter)
    const { length } = this.messages
    try {
      const queue = queues.openLight(source)
      if (queue === undefined) return 'empty'
      const endOffset = store.light!.maxOffsetOf(queue)
      if (this.hasRoom) this.#popQueue(queue, source, endOffset)
      this.remainingCount += endOffset - queue.nextOffset
      if (this.messages.length > length) return 'popped'
      if (reader.isLoading(queue)) return 'loading'
      const hasMore = queue.readOffset < endOffset && !queue.isLocked(undefined, this.popTimeMs)
      return hasMore && length > 0 ? 'deferred' : 'empty'
    } catch (error) {
      this.#failure ??= toError(error)
      return 'failed'
    }
  }

  /** After a pass without messages: moves the group past new ones that do not match. */
  skips(messages: NewMessages): boolean {
    if (this.#filter === undefined || this.isHeldBack) return false
    const { queues, reader, stats } = this.#parts
    const { group, topic, isOrderly = false } = this.#request
    const { queueId } = messages.tail
    this.#ownQueues ??= queues.byId({ group }, topic)
    const queue = this.#ownQueues?.get(queueId)
    if (queue?.isOrderly !== isOrderly || reader.isLoading(queue)) return false
    if (isOrderly && queue.inFlightCount > 0) return false
    const offset = messages.skip(queue.nextOffset, this.#filter)
    if (offset === undefined) return false
    if (offset > queue.nextOffset) queue.advance(offset, NO_DELIVERIES)
    this.#pullOffsets ??= stats.pullStats(group, topic).pullOffsets
    this.#pullOffsets[queueId] = offset
    return true
  }

  get hasRoom(): boolean {
    const { length } = this.messages
    if (this.#isClosed) return false
    return length === 0 || (length < this.#messageCountMax && this.#bytesLeft > 0)
  }

  #popSource(source: Source): void {
    const { groupTopics, queues, store } = this.#parts
    // Every queue is opened, so that a new group starts in all of them now.
    const startAt = source.retryKind === RetryKind.NONE ? this.#request.startAt : 'first'
    const queue = queues.open(source, startAt)
    const isShared = source.member === undefined
    groupTopics.noteUse(isShared ? queue.key : offsetKeyOf(source.topic, source.group))
    const tail = store.tail(source.storedTopic, source.queueId)
    try {
      if (this.hasRoom) {
        this.#popQueue(queue, source, tail.nextQueueOffset)
        if (source.isRanked) this.#keepRank(queue, tail.nextQueueOffset)
      }
    } catch (error) {
      this.#failure ??= toError(error)
    }
    this.remainingCount += tail.nextQueueOffset - queue.nextOffset
    if (queue.nextOffset === tail.nextQueueOffset) store.followQueue(tail.topic, tail.queueId)
  }

  /**
   * Keeps lower priorities from passing the messages that a queue has left, so that the order does
   * not depend on what is in memory. A queue that fails, or waits for replicas, holds up no other.
   */
  #keepRank(queue: PopQueue, endOffset: number): void {
    if (queue.nextOffset >= endOffset) return
    this.#isClosed ||= this.messages.length > 0 || this.#parts.reader.isLoading(queue)
  }

  /** A repeated request must not fill up with other messages than those that it lost. */
  #repeatsFirst(sources: readonly Source[]): readonly Source[] {
    const rankOf = (source: Source) =>
      this.#parts.queues.find(source)?.isRepeat(this.#request.attemptId) === true ? 0 : 1
    return sources.toSorted((one, other) => rankOf(one) - rankOf(other))
  }

  #popQueue(queue: PopQueue, source: Source, endOffset: number): void {
    const isOrderly = this.#request.isOrderly === true
    queue.isAwaited ||= isOrderly
    if (!queue.isCopiedWhenDue && !queue.isOrderly && !this.#popDue(queue)) return
    if (isOrderly && queue.isLocked(this.#request.attemptId, this.popTimeMs)) return
    queue.isOrderly = isOrderly
    for (let readCount = 0; queue.readOffset < endOffset; readCount += 1) {
      if (readCount === SKIPPING_READS_MAX) {
        this.isReading = true
        this.#parts.reader.continueSoon(queue)
        return
      }
      if (!this.#popNext(queue, source)) return
    }
  }

  /**
   * Delivers the due messages of a member or a light queue again. These have no retry topic.
   * @returns true when none is left, and the response has room for more
   */
  #popDue(queue: PopQueue): boolean {
    for (let due = queue.firstDue(this.popTimeMs); due; due = queue.firstDue(this.popTimeMs)) {
      if (queue.isLight && historyAfter(due).attempts > this.#retryCountMax) {
        this.#parts.redelivery.giveUp(queue, due)
        continue
      }
      const read = this.hasRoom ? this.#read(queue, due.queueOffset, 1) : undefined
      if (read === undefined) return false
      if (read.records.length === 0 || read.nextOffset !== due.queueOffset + 1) {
        // Retention has just deleted it.
        queue.end(due)
        continue
      }
      const popped: Delivery[] = []
      this.#deliverAll(queue, read, [due], popped)
      if (popped[0] === undefined) return false
      queue.redeliver(due, popped[0])
      this.#parts.stats.sentBack(queue.group, queue.countedTopic, read.totalBytes)
      this.#parts.stats.pulled(queue.group, queue.countedTopic, 1, read.totalBytes)
    }
    return this.hasRoom
  }

  /** @returns true when it only skipped messages that have expired or do not match */
  #popNext(queue: PopQueue, { filter }: Source): boolean {
    const { attemptId } = this.#request
    const before = queue.isOrderly ? queue.oldest(queue.inFlightCount) : NO_DELIVERIES
    if (before.length === 0) this.#checkInFlight(queue)
    const roomCount = this.#messageCountMax - this.messages.length
    // A repeated request needs its room for what it has lost in the other queues.
    const countMax = queue.isRepeat(attemptId) ? Math.min(roomCount, before.length) : roomCount
    const found = this.#read(queue, queue.readOffset, countMax, filter)
    if (found === undefined) return false
    const read = withoutExpired(this.#parts.store, queue, found)
    const popped: Delivery[] = []
    const bytesBefore = this.#bytesLeft
    const nextOffset = this.#deliverAll(queue, read, before, popped)
    if (popped.length === 0 && read.records.length > 0) return false
    if (before.length > 0) this.#replace(queue, before, popped, nextOffset)
    else queue.advance(nextOffset, popped, queue.isOrderly ? attemptId : undefined)
    const { retention, stats } = this.#parts
    if (read.hiddenCount > 0) retention.noteHidden(queue.group, queue.storedTopic, read.hiddenCount)
    if (read.expiredOffsets !== undefined) {
      const { group, storedTopic: topic, queueId } = queue
      const { length } = read.expiredOffsets.filter((offset) => offset < nextOffset)
      retention.noteExpiredRetries({ group, topic, queueId }, length)
    }
    if (!queue.isLight)
      stats.pulledTo(queue.group, queue.storedTopic, queue.queueId, queue.nextOffset)
    if (popped.length === 0) return true
    stats.pulled(queue.group, queue.countedTopic, popped.length, bytesBefore - this.#bytesLeft)
    if (!queue.isOrderly)
      stats.pops.countCheckpoint(queue.group, queue.isLight ? queue.countedTopic : queue.topic)
    return false
  }

  /** Undefined when the messages cannot be read yet, or do not fit into the response. */
  #read(
    queue: PopQueue,
    queueOffset: number,
    messageCountMax: number,
    filter?: MessageFilter,
  ): QueueRead | undefined {
    const request = { queueOffset, messageCountMax, filter, bytesMax: this.#bytesLeft }
    const read = this.#parts.reader.read(queue, request)
    if (read === undefined) this.isReading = true
    // A read returns its first record whatever its size.
    else if (this.messages.length === 0 || read.totalBytes <= this.#bytesLeft) return read
    // Thousands of other lite topics would be read in vain.
    else this.#isClosed ||= queue.isLight
    return undefined
  }

  /**
   * Adds records to the response and to `popped`, up to one that has to be kept apart.
   * @param before the deliveries that these replace, in a queue that redelivers in place
   * @returns the offset at which the queue continues
   */
  #deliverAll(
    queue: PopQueue,
    read: QueueRead,
    before: readonly Delivery[],
    popped: Delivery[],
  ): number {
    const { group, member, topic, retryKind, queueId } = queue
    const { popTimeMs } = this
    for (const record of read.records) {
      readRecord(record, 0, record.length, view, STRUCTURE_ONLY)
      const queueOffset = queue.isLight
        ? this.#lightOffsetOf(topic, read, popped.length)
        : view.queueOffset
      const share = this.#request.shareOf?.(record) ?? 0
      this.#isClosed = share > this.#shareLeft && this.messages.length > 0
      if (this.#isClosed) return queueOffset
      const history = this.#historyOf(queue, queueOffset, record, before)
      const delivery = this.#deliveryOf(queueOffset, history)
      // Outside of its retry topic, a record counts the attempts of others, as a dead letter does.
      const isForeign = retryKind === RetryKind.NONE && view.reconsumeTimes !== 0
      const reconsumeTimes = (isForeign ? 0 : view.reconsumeTimes) + delivery.attempts
      const isLast = this.#isLastAttempt(reconsumeTimes)
      const isRedelivery = retryKind !== RetryKind.NONE || (!queue.isOrderly && before.length > 0)
      const isAlone = isLast && (reconsumeTimes > 0 || isRedelivery)
      if (isAlone && this.messages.length > 0) return queueOffset
      if (!this.#admits(queue, delivery)) return queueOffset
      const handle = { group, member, topic, retryKind, queueId, queueOffset, popTimeMs }
      const own = isForeign ? withoutAttempts(record, view) : record
      // Without retries, the last attempt is in a batch. A message behind another may stay untried.
      const isBehind = this.messages.length > 0 && (!queue.isOrderly || popped.length === 0)
      this.messages.push({ handle, record: own, reconsumeTimes })
      popped.push(isLast && isBehind ? { ...delivery, isSuspended: true } : delivery)
      if (retryKind === RetryKind.NONE) this.#parts.letterReads.notePopped(queue, queueOffset)
      this.#bytesLeft -= record.length
      this.#shareLeft -= share
      this.#isClosed = isAlone
      // The next messages of other message groups would be consumed beside it.
      const isOnTrial = queue.isOrderly && delivery.abandonedCount === ABANDONED_COUNT_MAX
      if (isAlone || isOnTrial) return queueOffset + 1
    }
    return read.nextOffset
  }

  /** Of the record in `view`. Its properties are read only if the read has skipped messages. */
  #lightOffsetOf(
    name: string,
    { records, startOffset, nextOffset }: QueueRead,
    at: number,
  ): number {
    if (records.length === nextOffset - startOffset) return startOffset + at
    return this.#parts.store.light!.offsetIn(name, records[at]!, view)
  }

  /** The messages that a redelivery does not reach stay visible, and keep their history. */
  #replace(queue: PopQueue, before: readonly Delivery[], popped: Delivery[], end: number): void {
    const waiting = before
      .filter(({ queueOffset }) => queueOffset >= end)
      .map((last) => {
        const { attempts, abandonedCount } = this.#historyAfter(queue, last, last === before[0])
        return { ...last, attempts, abandonedCount, dueMs: this.popTimeMs, isSuspended: true }
      })
    const nextOffset = Math.max(end, queue.nextOffset)
    queue.advance(nextOffset, [...popped, ...waiting], this.#request.attemptId)
  }

  /** Of the record in `view`. */
  #historyOf(
    queue: PopQueue,
    offset: number,
    record: Buffer,
    before: readonly Delivery[],
  ): History {
    if (before.length === 0 || offset >= queue.nextOffset) {
      return queue.retryKind === RetryKind.NONE ? NO_HISTORY : historyOfRetry(record, view)
    }
    const last = before.find(({ queueOffset }) => queueOffset === offset)
    if (last !== undefined) return this.#historyAfter(queue, last, last === before[0])
    // It was acknowledged, but follows one that was not.
    return this.#request.limitsAttempts === true ? NO_HISTORY : DELIVERED_ONCE
  }

  #historyAfter(queue: PopQueue, last: Delivery, isOldest: boolean): History {
    if (queue.isRepeat(this.#request.attemptId)) return last
    const history = historyAfter(last)
    if (isOldest || this.#request.limitsAttempts !== true) return history
    return { attempts: last.attempts, abandonedCount: history.abandonedCount }
  }

  #deliveryOf(queueOffset: number, { attempts, abandonedCount }: History): Delivery {
    const { popTimeMs } = this
    const dueMs = popTimeMs + this.#request.invisibleMs
    const isPrefetched = this.#request.prefetcher !== undefined
    return {
      queueOffset,
      popTimeMs,
      dueMs,
      attempts,
      abandonedCount,
      isPrefetched,
      isPostponed: false,
      isSuspended: false,
    }
  }

  /**
   * A consumer that fails on one message may leave the rest of the response untried, and the broker
   * cannot tell them apart. So a message gets a response of its own before it becomes a dead
   * letter.
   */
  #isLastAttempt(reconsumeTimes: number): boolean {
    return this.#request.prefetcher === undefined && reconsumeTimes === this.#retryCountMax
  }

  get #retryCountMax(): number {
    const { group, isOrderly, limitsAttempts } = this.#request
    const isLimited = isOrderly === true ? limitsAttempts : this.#parts.config.popDeadLetterEnable
    const config = isLimited === true ? this.#parts.groups.get(group) : undefined
    return config?.retryMaxTimes ?? Number.POSITIVE_INFINITY
  }

  #admits(queue: PopQueue, delivery: Delivery): boolean {
    const { prefetcher } = this.#request
    if (prefetcher === undefined || this.#parts.poisonLimiter.admit(prefetcher, queue, delivery)) {
      return true
    }
    this.isHeldBack = true
    return false
  }

  #checkInFlight(queue: PopQueue): void {
    const { config, queues } = this.#parts
    const isCrowded = queue.isLight && queues.active.size >= ACTIVE_QUEUES_MAX
    if (isCrowded && queues.topicCountOf(queue.group) > IN_FLIGHT_COUNT_GRANTED) {
      const remark = `${ACTIVE_QUEUES_MAX} queues have messages in flight: acknowledge them`
      throw new BrokerError(ResponseCode.FLOW_CONTROL, remark)
    }
    const countMax = config.popInFlightMessagesMax
    if (queues.inFlightCount < countMax) return
    const grantedCount = queue.member === undefined ? IN_FLIGHT_COUNT_GRANTED : MEMBER_COUNT_GRANTED
    if (queue.inFlightCount < Math.min(grantedCount, countMax)) return
    const remark =
      `${countMax} messages are in flight (popInFlightMessagesMax), ` +
      `${queue.inFlightCount} of them of group ${queue.group} in one queue: acknowledge them`
    throw new BrokerError(ResponseCode.FLOW_CONTROL, remark)
  }
}

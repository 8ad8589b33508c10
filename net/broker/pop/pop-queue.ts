/**
 * One queue as a group pops it, or one member of a broadcasting group:
 *
 *     acknowledged or skipped │ in flight, with gaps │ not popped yet
 *                             ▲ committed offset     ▲ nextOffset
 */
import { countedNameOf } from '../../../engine/format/light-names.ts'
import type { KnownStream } from '../../../workers/store/store.ts'
import { type RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { offsetKeyOf } from '../offsets/consumer-offsets.ts'
import type { PopProgress } from '../offsets/pop-table.ts'
import { readerNameOf } from '../subscriptions/reader-name.ts'
import { type Deliveries, type Delivery, NO_ROW } from './deliveries.ts'
import { Outcomes } from './outcomes.ts'
import type { InvisibleTimeChange, PopHandle } from './pop-operations.ts'
import { encodeProgress, type QueueProgress } from './progress-format.ts'

const NEVER = Number.POSITIVE_INFINITY

export type QueueName = Pick<PopHandle, 'group' | 'member' | 'topic' | 'retryKind' | 'queueId'>
/** Names a delivery within its queue. */
export type DeliveryId = Pick<Delivery, 'queueOffset' | 'popTimeMs'>

export interface QueueOwner {
  /** @param addedCount by how many messages `inFlightCount` has changed */
  onChange(queue: PopQueue, addedCount: number): void
  onDiscard(queue: PopQueue): void
}

export class PopQueue implements PopProgress, QueueName, KnownStream {
  readonly group: string
  readonly member: string | undefined
  readonly topic: string
  readonly retryKind: RetryKind
  readonly queueId: number
  readonly storedTopic: string
  readonly key: string
  /** Whether it is a light queue, such as a lite topic. */
  readonly isLight: boolean
  /** The topic in statistics. There are too many light queues to count each. */
  readonly countedTopic: string
  readonly outcomes = new Outcomes()
  /** No message in flight needs attention before this time. */
  checkMs = 0
  /** An orderly request has waited for the messages that other requests have in flight. */
  isAwaited = false
  /** It has changed since `PopQueues.closeIdle` has looked at it. */
  isUsed = true
  streamId = -1
  tableVersion = 0
  readonly #owner: QueueOwner
  readonly #deliveries: Deliveries
  #nextOffset: number
  #isOrderly: boolean
  #attemptId: string | undefined
  /** The first and the last pop time of the requests with that id. They are not saved. */
  #attemptFirstMs = NEVER
  #attemptLastMs = 0
  #encoded: string | undefined

  constructor(name: QueueName, progress: QueueProgress, owner: QueueOwner, isLight = false) {
    this.group = name.group
    this.member = name.member
    this.topic = name.topic
    this.retryKind = name.retryKind
    this.queueId = name.queueId
    this.storedTopic = storedTopicOf(name.topic, name.group, name.retryKind)
    this.key = offsetKeyOf(this.storedTopic, readerNameOf(name))
    this.isLight = isLight
    this.countedTopic = isLight ? countedNameOf(name.topic) : this.storedTopic
    this.#owner = owner
    this.#deliveries = progress.deliveries
    this.#nextOffset = progress.nextOffset
    this.#isOrderly = progress.isOrderly
    this.#attemptId = progress.attemptId
  }

  get nextOffset(): number {
    return this.#nextOffset
  }

  get committedOffset(): number {
    return this.#deliveries.firstOffset ?? this.#nextOffset
  }

  /** Where the next pop reads. An orderly queue returns to its oldest message in flight. */
  get readOffset(): number {
    return this.#isOrderly ? this.committedOffset : this.#nextOffset
  }

  /** Whether requests may wait for the last delivery to end. */
  get isLocking(): boolean {
    return this.#isOrderly || this.isAwaited || this.isLight
  }

  get inFlightCount(): number {
    return this.#deliveries.count
  }

  get postponedCount(): number {
    return this.#deliveries.postponedCount
  }

  /** Whether due messages go to a retry topic. All other queues redeliver in place. */
  get isCopiedWhenDue(): boolean {
    return !this.#isOrderly && this.member === undefined && !this.isLight
  }

  /** Whether messages are delivered strictly in order. The latest request decides. */
  get isOrderly(): boolean {
    return this.#isOrderly
  }

  set isOrderly(isOrderly: boolean) {
    if (isOrderly === this.#isOrderly) return
    this.#isOrderly = isOrderly
    this.checkMs = 0
    this.#changed(0)
  }

  /**
   * Whether an orderly request has to leave the queue alone. Messages of other requests have to
   * end first: any number of acknowledged ones may follow them, which must not be read again.
   */
  isLocked(attemptId: string | undefined, nowMs: number): boolean {
    if (!this.#isOrderly) return this.inFlightCount > 0
    const hiddenUntilMs = this.#deliveries.hiddenUntilMs(nowMs)
    return hiddenUntilMs === NEVER || (hiddenUntilMs !== undefined && !this.isRepeat(attemptId))
  }

  /** Whether no request can get anything, while the queue ends at this offset. */
  isDrainedAt(endOffset: number): boolean {
    return this.#nextOffset === endOffset && (this.isCopiedWhenDue || this.inFlightCount === 0)
  }

  /** Whether a request repeats the one that has the messages in flight. */
  isRepeat(attemptId: string | undefined): boolean {
    return attemptId !== undefined && attemptId === this.#attemptId && this.inFlightCount > 0
  }

  /**
   * Puts the messages that were read from {@link readOffset} on in flight. In an orderly queue,
   * they replace all deliveries.
   */
  advance(nextOffset: number, popped: readonly Delivery[], attemptId?: string): void {
    const countBefore = this.inFlightCount
    if (!this.isRepeat(attemptId)) this.#attemptFirstMs = popped[0]?.popTimeMs ?? NEVER
    this.#attemptLastMs = popped[0]?.popTimeMs ?? 0
    if (this.#isOrderly) this.#deliveries.clear()
    for (const delivery of popped) this.#deliveries.add(delivery)
    if (popped.length > 0) this.outcomes.notePop(popped[0]!.popTimeMs)
    this.#nextOffset = nextOffset
    this.#attemptId = attemptId
    this.checkMs = Math.min(this.checkMs, popped[0]?.dueMs ?? NEVER)
    this.#changed(this.inFlightCount - countBefore)
  }

  /** The oldest messages in flight. */
  oldest(countMax: number): Delivery[] {
    const deliveries = this.#deliveries
    const oldest: Delivery[] = []
    for (let row = deliveries.next(); row !== NO_ROW && oldest.length < countMax;) {
      oldest.push(deliveries.at(row))
      row = deliveries.next(row + 1)
    }
    return oldest
  }

  /** Whether a push consumer still has a message. */
  isHeld(id: DeliveryId, nowMs: number): boolean {
    const row = this.#rowOf(id)
    if (row === NO_ROW) return false
    const { dueMs, isPrefetched } = this.#deliveries.at(row)
    return isPrefetched && dueMs > nowMs
  }

  has(id: DeliveryId): boolean {
    return this.#rowOf(id) !== NO_ROW
  }

  /** See `PopOperations.isSettled`. */
  isSettled(id: DeliveryId): boolean {
    if (id.queueOffset >= this.#nextOffset || this.has(id)) return false
    if (this.isCopiedWhenDue) return this.outcomes.wasAcknowledged(id)
    // The message stays in flight, with whichever delivery, until it is done.
    return !this.oldest(this.inFlightCount).some((one) => one.queueOffset === id.queueOffset)
  }

  /** Ends a delivery. @returns false when it has ended before */
  end(id: DeliveryId): boolean {
    const row = this.#rowOf(id)
    if (row === NO_ROW) return false
    this.#deliveries.remove(row)
    // The others may be visible already.
    if (this.#isOrderly) this.checkMs = 0
    this.#changed(-1)
    return true
  }

  /** Ends the deliveries before a queue offset. */
  dropBefore(queueOffset: number): void {
    const deliveries = this.#deliveries
    const countBefore = deliveries.count
    while ((deliveries.firstOffset ?? queueOffset) < queueOffset)
      deliveries.remove(deliveries.next())
    const count = countBefore - deliveries.count
    if (count === 0) return
    this.checkMs = 0
    this.#changed(-count)
  }

  /** @returns false when the delivery has ended, or is about to */
  hide(id: DeliveryId, dueMs: number, change: InvisibleTimeChange): boolean {
    const row = this.#rowOf(id)
    if (row === NO_ROW || this.#deliveries.isMoving(row)) return false
    const before = this.#deliveries.at(row)
    const isPrefetched = before.isPrefetched && change.isOnBehalf === true
    const isSuspended = change.isSuspended === true
    const isPostponed = before.isPostponed || (change.isOnBehalf !== true && !isSuspended)
    this.#replace(row, { ...before, dueMs, isPrefetched, isPostponed, isSuspended })
    return true
  }

  /** Keeps the remaining invisible times after the clock was set. */
  followStep(stepMs: number): void {
    this.#deliveries.shiftDue(() => stepMs)
    this.checkMs = 0
    this.#changed(0)
  }

  /** Reserves a message for a copy elsewhere. Follow it with {@link end} or {@link cancelMove}. */
  startMove(id: DeliveryId): Delivery | undefined {
    const row = this.#rowOf(id)
    if (row === NO_ROW || this.#deliveries.isMoving(row)) return undefined
    this.#deliveries.markMoving(row)
    return this.#deliveries.at(row)
  }

  /** Like {@link startMove}, for messages that are due. */
  startDueMoves(nowMs: number, countMax: number): Delivery[] {
    const due: Delivery[] = []
    this.checkMs = this.#deliveries.takeDue(nowMs, due, countMax)
    return due
  }

  cancelMove(delivery: Delivery, dueMs: number): void {
    const row = this.#rowOf(delivery)
    if (row !== NO_ROW) this.#replace(row, { ...delivery, dueMs })
  }

  /** The oldest message that is visible again. Sets the time of the next check. */
  firstDue(nowMs: number): Delivery | undefined {
    const [due] = this.startDueMoves(nowMs, 1)
    if (due === undefined) return undefined
    this.#deliveries.set(this.#rowOf(due), due)
    // The request that finds it, or that it wakes, looks for the others.
    this.checkMs = NEVER
    return due
  }

  /** Replaces a delivery by the next one of its message. */
  redeliver(before: DeliveryId, delivery: Delivery): void {
    this.#replace(this.#rowOf(before), delivery)
  }

  /** Whether an orderly queue is free for all requests. Sets the time of the next check. */
  checkLock(nowMs: number): boolean {
    const hiddenUntilMs = this.#deliveries.hiddenUntilMs(nowMs)
    this.checkMs = hiddenUntilMs ?? NEVER
    return hiddenUntilMs === undefined
  }

  encode(): string | undefined {
    if (this.inFlightCount === 0 && this.member === undefined) return undefined
    this.#encoded ??= encodeProgress({
      nextOffset: this.#nextOffset,
      isOrderly: this.#isOrderly,
      attemptId: this.#attemptId,
      deliveries: this.#deliveries,
    })
    return this.#encoded
  }

  discard(): void {
    this.#owner.onDiscard(this)
    this.#deliveries.clear()
  }

  /** A repeat can overtake its original, so the client may have the receipts of either. */
  #rowOf({ queueOffset, popTimeMs }: DeliveryId): number {
    const row = this.#deliveries.find(queueOffset, popTimeMs)
    if (row !== NO_ROW || popTimeMs < this.#attemptFirstMs || popTimeMs >= this.#attemptLastMs)
      return row
    return this.#deliveries.find(queueOffset, this.#attemptLastMs)
  }

  #replace(row: number, delivery: Delivery): void {
    this.#deliveries.set(row, delivery)
    this.checkMs = Math.min(this.checkMs, delivery.dueMs)
    this.#changed(0)
  }

  #changed(addedCount: number): void {
    this.#encoded = undefined
    this.#owner.onChange(this, addedCount)
  }
}

/** POP consumption on a master. `docs/pop.md` describes it for users. */
import { countedNameOf } from '../../../engine/format/light-names.ts'
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { LongPolls } from '../polling/long-polls.ts'
import type { Poll } from '../polling/poll.ts'
import type { StuckQueues } from '../polling/stuck-queues.ts'
import { readerNameOf } from '../subscriptions/reader-name.ts'
import { Broadcasts } from './broadcast/broadcasts.ts'
import type { Delivery } from './deliveries.ts'
import { OrderWarnings } from './order-warnings.ts'
import { hasMessages, type PeekResult, peek } from './peek.ts'
import { PoisonMessageLimiter } from './poison-message-limiter.ts'
import {
  checkInvisibleTime,
  checkMessageCount,
  lightSourceOf,
  PopAdmission,
  type PopAdmissionParts,
  type Source,
} from './pop-admission.ts'
import { PopAttempt, type PopAttemptParts } from './pop-attempt.ts'
import type {
  InvisibleTimeChange,
  PopHandle,
  PopOperations,
  PopRequest,
  PopResult,
  PopSelection,
  Receiver,
} from './pop-operations.ts'
import { PopPoll, type Search } from './pop-poll.ts'
import type { PopQueue, QueueName } from './pop-queue.ts'
import { PopQueues } from './pop-queues.ts'
import { QueueReader } from './queue-reader.ts'
import { Redelivery } from './redelivery.ts'
import { RetryCopier, type RetryCopierParts } from './retry-copier.ts'
import { ReviveLog } from './revive-log.ts'

/** As long as a renewal for a gRPC push consumer. */
const PROLONGED_MS = 60_000

export interface PopServiceParts extends PopAdmissionParts, Omit<RetryCopierParts, 'queues'> {
  readonly store: RetryCopierParts['store']
  readonly clients: ClientRegistry
  readonly config: BrokerConfig
  readonly durability: Durability
  readonly limits: RateLimits
  readonly offsets: ConsumerOffsets
  readonly polls: LongPolls
  readonly stuck: StuckQueues
  readonly retention: PopAttemptParts['retention']
  readonly letterReads: PopAttemptParts['letterReads']
  readonly groupTopics: GroupTopics
}

export class PopService implements PopOperations, Capability {
  /**
   * Called when a light queue may have messages for a group, or for any, without a write.
   * @param isRead a read has ended. Its failure reaches only the pops that look at once.
   */
  onLightReadable: ((name: string, group: string | undefined, isRead: boolean) => void) | undefined
  readonly #parts: PopAttemptParts
  readonly #admission: PopAdmission
  readonly #orderWarnings: OrderWarnings
  readonly #broadcasts: Broadcasts
  readonly #polls: LongPolls
  readonly #limits: RateLimits
  readonly #redelivery: Redelivery
  readonly #reviveLog: ReviveLog
  /** Undefined unless a replica can take over. */
  readonly #replicas: Pick<Durability, 'whenProgressCopied'> | undefined
  readonly #unlisten: () => void
  /** As of the last second. It changes when messages expire. */
  #expiredState = ''
  #isClosed = false
  readonly #popping: Search<PopRequest, PopAttempt> = {
    code: RequestCode.POP_MESSAGE,
    allowanceOf: (tenant) => {
      const isLight = this.#parts.store.isLight(tenant.topic)
      return this.#limits.toConsume(
        isLight ? { ...tenant, topic: countedNameOf(tenant.topic) } : tenant,
      )
    },
    look: (request, allowance) => {
      checkMessageCount(request.messageCountMax)
      checkInvisibleTime(request.invisibleMs)
      if (request.lite !== undefined) {
        if (this.#isClosed) throw closing()
        const filter = this.#admission.admitLite(request)
        const ready = request.lite.readyFor(request)
        return new PopAttempt(this.#parts, request, { ready, filter }, allowance)
      }
      const sources = this.#admit(request)
      if (request.isOrderly !== true) this.#orderWarnings.noteUnordered(request)
      return new PopAttempt(this.#parts, request, sources, allowance)
    },
    memberOf: (request) => this.#broadcasts.memberOf(request),
    readyOf: ({ ready }) => ready,
    isFound: ({ messages }) => messages.length > 0,
    isDrained: ({ isHeldBack }) => !isHeldBack,
    isReading: ({ isReading }) => isReading,
    skips: (attempt, messages) => attempt.skips(messages),
  }
  readonly #notifying: Search<PopSelection, boolean | undefined> = {
    code: RequestCode.NOTIFICATION,
    allowanceOf: () => undefined,
    look: (selection) => hasMessages(this.#parts, selection, this.#admit(selection)),
    memberOf: (selection) => this.#broadcasts.memberOf(selection),
    readyOf: () => undefined,
    isFound: (hasAny) => hasAny === true,
    isDrained: () => false,
    isReading: (hasAny) => hasAny === undefined,
    skips: () => false,
  }

  constructor(parts: PopServiceParts) {
    const { config, groups, groupTopics, polls, retention, store, stats } = parts
    const queues = new PopQueues({
      ...parts,
      clock: store.log.clock,
      onActive: () => this.#redelivery.start(),
      onUnlocked: (queue) => this.#wake(queue),
    })
    const reader = new QueueReader(store, parts.stuck, (storedTopic, name) => {
      polls.wakePops(storedTopic, name)
      if (store.isLight(storedTopic)) this.onLightReadable?.(storedTopic, name, true)
    })
    const copier = new RetryCopier({ ...parts, queues })
    const poisonLimiter = new PoisonMessageLimiter(queues.clock, (queue) => this.#wake(queue))
    this.#orderWarnings = new OrderWarnings(parts)
    this.#polls = polls
    this.#replicas = parts.member && parts.durability
    this.#limits = parts.limits
    this.#redelivery = new Redelivery({
      ...parts,
      queues,
      copier,
      clock: queues.clock,
      onUnlocked: (queue) => this.#wake(queue),
    })
    const shared = { config, groups, groupTopics, retention, store, stats }
    this.#parts = {
      letterReads: parts.letterReads,
      queues,
      reader,
      poisonLimiter,
      redelivery: this.#redelivery,
      ...shared,
    }
    this.#reviveLog = new ReviveLog({ ...parts, copier })
    queues.restore()
    this.#broadcasts = new Broadcasts({ ...parts, queues })
    this.#admission = new PopAdmission(parts, this.#broadcasts, queues)
    this.#unlisten = store.listen({ onReput: () => reader.onReput() })
  }

  pop(request: PopRequest, receiver: Receiver<PopResult>): Poll {
    return new PopPoll(this.#polls, this.#popping, request, receiver)
  }

  join(group: string, topics: readonly string[], clientId: string, isElsewhere?: boolean): void {
    this.#broadcasts.join(group, topics, clientId, isElsewhere)
  }

  get isLeading(): boolean {
    return this.#admission.isLeading
  }

  ack(handle: PopHandle): boolean {
    this.#admission.checkLeading()
    const queue = this.#parts.queues.find(handle)
    if (queue?.end(handle) !== true) return false
    queue.outcomes.noteAck(handle)
    if (queue.isOrderly) this.#prolongPrefetched(queue)
    this.#parts.stats.pops.countAck(queue.group, queue.countedTopic)
    this.#parts.poisonLimiter.noteOutcome(queue)
    if (queue.isLocking && queue.inFlightCount === 0 && this.#mayHaveMore(queue)) this.#wake(queue)
    // A pop that was woken may have taken the next messages.
    if (queue.inFlightCount === 0) this.#parts.queues.closeIfSpare(queue)
    return true
  }

  isSettled(handle: PopHandle): boolean {
    const { queues, store } = this.#parts
    const queue = queues.find(handle)
    if (queue !== undefined) return queue.isSettled(handle)
    return store.isLight(handle.topic) && handle.queueOffset < queues.nextOffsetOf(handle)
  }

  changeInvisibleTime(handle: PopHandle, change: InvisibleTimeChange): number | undefined {
    checkInvisibleTime(change.invisibleMs)
    this.#admission.checkLeading()
    const dueMs = this.#parts.queues.clock() + change.invisibleMs
    const queue = this.#parts.queues.find(handle)
    if (queue?.hide(handle, dueMs, change) !== true) return undefined
    this.#parts.poisonLimiter.noteOutcome(queue)
    this.#broadcasts.touch(handle)
    if (!queue.isOrderly) {
      // RocketMQ stores a new checkpoint, and acknowledges the old one.
      this.#parts.stats.pops.countCheckpoint(queue.group, queue.countedTopic)
      this.#parts.stats.pops.countAck(queue.group, queue.countedTopic)
    }
    return dueMs
  }

  async deadLetter(handle: PopHandle): Promise<boolean> {
    if (this.#isClosed) throw closing()
    this.#admission.checkLeading()
    const queue = this.#parts.queues.find(handle)
    return queue !== undefined && (await this.#redelivery.deadLetter(queue, handle))
  }

  whenReplicated(isOrderly: boolean): Promise<void> | undefined {
    return isOrderly ? this.#replicas?.whenProgressCopied().then(assertDurable) : undefined
  }

  needsReplicas(handle: PopHandle): boolean {
    if (this.#replicas === undefined) return false
    const { queues, store } = this.#parts
    return queues.find(handle)?.isOrderly ?? store.isLight(handle.topic)
  }

  oldestDeliveries(selection: PopSelection, countMax: number): PopHandle[] {
    const { group, topic } = selection
    const reader = { group, member: this.#broadcasts.memberOf(selection) }
    const queues = Object.values(RetryKind)
      .flatMap((kind) => [...this.#parts.queues.of(reader, storedTopicOf(topic, group, kind))])
      .filter(({ inFlightCount }) => inFlightCount > 0)
    const lite = this.activeLightQueues(group).filter(({ countedTopic }) => countedTopic === topic)
    queues.push(...lite.slice(0, countMax))
    const ranked = queues.flatMap((queue) => {
      const name = {
        ...reader,
        topic: queue.topic,
        retryKind: queue.retryKind,
        queueId: queue.queueId,
      }
      return queue
        .oldest(Math.ceil(countMax / queues.length))
        .map(({ queueOffset, popTimeMs }, rank) => ({ ...name, queueOffset, popTimeMs, rank }))
    })
    return ranked.sort((left, right) => left.rank - right.rank)
  }

  /** The state of a queue, if its group pops it. */
  queueOf(name: QueueName): PopQueue | undefined {
    return this.#parts.queues.find(name)
  }

  /** The light queues with messages in flight: those of one group, or all. */
  activeLightQueues(group?: string): PopQueue[] {
    const { active } = this.#parts.queues
    return [...active].filter((queue) => queue.isLight && queue.group === (group ?? queue.group))
  }

  /** Whether an orderly pop would find messages in a light queue, once they are confirmed. */
  isLightReady(group: string, name: string): boolean {
    const { queues, store } = this.#parts
    const endOffset = store.maxQueueOffset(name, 0)
    // A client may subscribe to thousands of names before their first message.
    if (endOffset === 0) return false
    const source = lightSourceOf(group, name)
    const queue = queues.find(source)
    if (queue !== undefined && queue.inFlightCount > 0) {
      return !queue.isOrderly || !queue.isLocked(undefined, queues.clock())
    }
    return (queue?.nextOffset ?? queues.nextOffsetOf(source)) < endOffset
  }

  /** Ends the deliveries of a group in a light queue, and moves it to the nearest offset. */
  moveLight(group: string, name: string, offset: number): void {
    const { queues, store } = this.#parts
    const endOffset = store.maxQueueOffset(name, 0)
    if (endOffset === 0) return
    const nearest = Math.max(store.reads.minOffsetSync(name, 0), Math.min(offset, endOffset))
    queues.moveGroup(lightSourceOf(group, name), nearest)
    this.onLightReadable?.(name, group, false)
  }

  /** Waits like {@link pop}, but only tells whether that may find messages. */
  awaitMessages(selection: PopSelection, receiver: Receiver<boolean>): Poll {
    return new PopPoll(this.#polls, this.#notifying, selection, {
      connection: receiver.connection,
      // In doubt, a pop is worth trying.
      resolve: (hasAny) => receiver.resolve(hasAny !== false),
      reject: (error) => receiver.reject(error),
    })
  }

  /** The messages that a pop would get. They stay visible. */
  peek(selection: PopSelection, messageCountMax: number): Promise<PeekResult> {
    checkMessageCount(messageCountMax)
    return peek(this.#parts, this.#admit(selection), messageCountMax)
  }

  /** Number of requests that wait with this group, topic and queue id. */
  waitingCount(selection: PopSelection): number {
    this.#admit(selection)
    const queueId = Math.max(ALL_QUEUES, selection.queueId)
    const lines = [...this.#polls.lines.reading(selection.topic, selection.group)]
    return lines.find((line) => line.queueId === queueId)?.polls.size ?? 0
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (isDeleted) this.#broadcasts.onTopicDeleted(topic)
  }

  everySecond(): void {
    const { queues, store, poisonLimiter } = this.#parts
    const { expiry, startOffset } = store.reads
    const state = `${startOffset} ${expiry?.version}`
    if (state !== this.#expiredState && queues.dropExpired()) this.#expiredState = state
    poisonLimiter.release()
    this.#broadcasts.everySecond()
    queues.closeIdle()
    queues.saveChanges()
    this.#reviveLog.check()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#unlisten()
    this.#broadcasts.close()
    await Promise.all([this.#redelivery.close(), this.#reviveLog.close()])
  }

  /**
   * The push consumer is still working through its batch. After a restart or a failover nothing
   * else renews that, and its messages would be consumed twice at the same time.
   */
  #prolongPrefetched(queue: PopQueue): void {
    const nowMs = this.#parts.queues.clock()
    // Suspended deliveries wait for the next receive: the consumer does not have them.
    const isWithConsumer = ({ isPrefetched, isSuspended }: Delivery) => isPrefetched && !isSuspended
    const [first] = queue.oldest(1)
    if (!first || !isWithConsumer(first) || first.dueMs - nowMs > PROLONGED_MS / 2) return
    const change = { invisibleMs: PROLONGED_MS, isOnBehalf: true }
    for (const delivery of queue.oldest(queue.inFlightCount)) {
      if (isWithConsumer(delivery)) queue.hide(delivery, nowMs + PROLONGED_MS, change)
    }
  }

  /** Most acknowledgements leave a light queue without messages. Its next write wakes the pops. */
  #mayHaveMore(queue: PopQueue): boolean {
    const { light } = this.#parts.store
    return !queue.isLight || !light!.isReady || queue.nextOffset < light!.maxOffsetOf(queue)
  }

  #wake(queue: PopQueue): void {
    this.#polls.wakePops(queue.topic, readerNameOf(queue))
    if (queue.isLight) this.onLightReadable?.(queue.topic, queue.group, false)
  }

  #admit(selection: PopSelection): Source[] {
    if (this.#isClosed) throw closing()
    return this.#admission.admit(selection)
  }
}

function closing(): BrokerError {
  return new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, 'the broker is shutting down')
}

/** POP consumption on a master. `docs/pop.md` describes it for users. */
import { ALL_QUEUES } from '../../protocol/pop/pop-headers.ts'
import { RetryKind, storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { Durability } from '../base/durability.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { GroupTopics } from '../offsets/group-topics.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { LongPolls } from '../polling/long-polls.ts'
import type { Poll } from '../polling/poll.ts'
import { readerNameOf } from '../subscriptions/reader-name.ts'
import { Broadcasts } from './broadcast/broadcasts.ts'
import type { Delivery } from './deliveries.ts'
import { OrderWarnings } from './order-warnings.ts'
import { hasMessages, type PeekResult, peek } from './peek.ts'
import {
  checkInvisibleTime,
  checkMessageCount,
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
import type { PopQueue } from './pop-queue.ts'
import { PopQueues } from './pop-queues.ts'
import { QueueReader } from './queue-reader.ts'
import { Redelivery } from './redelivery.ts'
import { RetryCopier, type RetryCopierParts } from './retry-copier.ts'
import { ReviveLog } from './revive-log.ts'
import { Suspects } from './suspects.ts'

/** As long as a renewal for a gRPC push consumer. */
const PROLONGED_MS = 60_000

export interface PopServiceParts extends PopAdmissionParts, Omit<RetryCopierParts, 'queues'> {
  readonly clients: ClientRegistry
  readonly config: BrokerConfig
  readonly durability: Durability
  readonly limits: RateLimits
  readonly offsets: ConsumerOffsets
  readonly polls: LongPolls
  readonly retention: PopAttemptParts['retention']
  readonly groupTopics: GroupTopics
}

export class PopService implements PopOperations, Capability {
  readonly #parts: PopAttemptParts
  readonly #admission: PopAdmission
  readonly #orderWarnings: OrderWarnings
  readonly #broadcasts: Broadcasts
  readonly #polls: LongPolls
  readonly #limits: RateLimits
  readonly #redelivery: Redelivery
  readonly #reviveLog: ReviveLog
  readonly #unlisten: () => void
  /** As of the last second. It changes when messages expire. */
  #expiredState = ''
  #isClosed = false
  readonly #popping: Search<PopRequest, PopAttempt> = {
    code: RequestCode.POP_MESSAGE,
    allowanceOf: (tenant) => this.#limits.toConsume(tenant),
    look: (request, allowance) => {
      checkMessageCount(request.messageCountMax)
      checkInvisibleTime(request.invisibleMs)
      const sources = this.#admit(request)
      if (request.isOrderly !== true) this.#orderWarnings.noteUnordered(request)
      return new PopAttempt(this.#parts, request, sources, allowance)
    },
    memberOf: (request) => this.#broadcasts.memberOf(request),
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
    })
    const reader = new QueueReader(store, (storedTopic, name) => polls.wakePops(storedTopic, name))
    const copier = new RetryCopier({ ...parts, queues })
    const suspects = new Suspects(queues.clock, (queue) => this.#wake(queue))
    this.#parts = { config, groups, groupTopics, retention, store, stats, queues, reader, suspects }
    this.#orderWarnings = new OrderWarnings(parts)
    this.#polls = polls
    this.#limits = parts.limits
    this.#redelivery = new Redelivery({
      ...parts,
      queues,
      copier,
      clock: queues.clock,
      onUnlocked: (queue) => this.#wake(queue),
    })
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

  ack(handle: PopHandle): boolean {
    const queue = this.#parts.queues.find(handle)
    if (queue?.end(handle) !== true) return false
    queue.outcomes.noteAck(handle)
    if (queue.isOrderly) this.#prolongPrefetched(queue)
    this.#parts.stats.pops.countAck(queue.group, queue.storedTopic)
    this.#parts.suspects.noteOutcome(queue)
    if (queue.isLocking && queue.inFlightCount === 0) this.#wake(queue)
    return true
  }

  isSettled(handle: PopHandle): boolean {
    return this.#parts.queues.find(handle)?.isSettled(handle) === true
  }

  changeInvisibleTime(handle: PopHandle, change: InvisibleTimeChange): number | undefined {
    checkInvisibleTime(change.invisibleMs)
    const dueMs = this.#parts.queues.clock() + change.invisibleMs
    const queue = this.#parts.queues.find(handle)
    if (queue?.hide(handle, dueMs, change) !== true) return undefined
    this.#parts.suspects.noteOutcome(queue)
    this.#broadcasts.touch(handle)
    if (!queue.isOrderly) {
      // RocketMQ stores a new checkpoint, and acknowledges the old one.
      this.#parts.stats.pops.countCheckpoint(queue.group, queue.storedTopic)
      this.#parts.stats.pops.countAck(queue.group, queue.storedTopic)
    }
    return dueMs
  }

  async deadLetter(handle: PopHandle): Promise<boolean> {
    if (this.#isClosed) throw closing()
    const queue = this.#parts.queues.find(handle)
    return queue !== undefined && (await this.#redelivery.deadLetter(queue, handle))
  }

  oldestDeliveries(selection: PopSelection, countMax: number): PopHandle[] {
    const { group, topic } = selection
    const reader = { group, member: this.#broadcasts.memberOf(selection) }
    const queues = Object.values(RetryKind)
      .flatMap((kind) => [...this.#parts.queues.of(reader, storedTopicOf(topic, group, kind))])
      .filter(({ inFlightCount }) => inFlightCount > 0)
    const ranked = queues.flatMap((queue) => {
      const name = { ...reader, topic, retryKind: queue.retryKind, queueId: queue.queueId }
      return queue
        .oldest(Math.ceil(countMax / queues.length))
        .map(({ queueOffset, popTimeMs }, rank) => ({ ...name, queueOffset, popTimeMs, rank }))
    })
    return ranked.sort((left, right) => left.rank - right.rank)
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
    const { queues, store, suspects } = this.#parts
    const { expiry, startOffset } = store.reads
    const state = `${startOffset} ${expiry?.version}`
    if (state !== this.#expiredState && queues.dropExpired()) this.#expiredState = state
    suspects.release()
    this.#broadcasts.everySecond()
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

  #wake(queue: PopQueue): void {
    this.#polls.wakePops(queue.topic, readerNameOf(queue))
  }

  #admit(selection: PopSelection): Source[] {
    if (this.#isClosed) throw closing()
    return this.#admission.admit(selection)
  }
}

function closing(): BrokerError {
  return new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, 'the broker is shutting down')
}

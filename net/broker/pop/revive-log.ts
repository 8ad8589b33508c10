/**
 * Redelivers messages that RocketMQ left in flight (PopReviveService). It stores a checkpoint for
 * each popped batch and a record for each acknowledgement, as scheduled messages for the end of the
 * invisible time. The timer delivers them to the revive topic, where this reader merges them.
 *
 * Agena writes nothing to that topic.
 */
import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import type { Store } from '../../../workers/store/store.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { decodeBody, type ShapeOf } from '../../protocol/json-shape.ts'
import { poppedTopicOf, RetryKind, retryKindOf } from '../../protocol/pop/retry-topics.ts'
import {
  CHECKPOINT_TAG,
  REVIVE_GROUP,
  ReviveAck,
  ReviveCheckpoint,
  unackedOffsetsOf,
} from '../../protocol/pop/revive-records.ts'
import { REVIVE_TOPIC_PREFIX } from '../../protocol/system-topics.ts'
import type { Durability } from '../base/durability.ts'
import type { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import { isQueueOf } from '../topics/queue-ids.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { NotBuiltError, type RetryCopier } from './retry-copier.ts'

/** The acknowledgements of a checkpoint arrive within this time. A later one means a duplicate. */
const ACK_WAIT_MS = 3_000
const READ_COUNT_MAX = 256

const EXPIRED = {
  dueMs: 0,
  attempts: 0,
  abandonedCount: 0,
  isPrefetched: false,
  isPostponed: false,
}

export interface ReviveLogParts {
  readonly store: Store
  readonly topics: TopicConfigs
  readonly groups: SubscriptionGroups
  readonly offsets: ConsumerOffsets
  readonly durability: Pick<Durability, 'whenSettled'>
  readonly copier: RetryCopier
  readonly logger: Logger
}

interface OpenCheckpoint {
  readonly checkpoint: ShapeOf<typeof ReviveCheckpoint>
  /** Its own offset in the revive queue. */
  readonly queueOffset: number
  readonly unacked: Set<number>
}

interface ReviveQueue {
  readonly topic: string
  readonly queueId: number
  /** In the order of the queue. */
  readonly open: Map<string, OpenCheckpoint>
  nextOffset: number
  /** The latest time for which a record that was read is scheduled. */
  readUntilMs: number
  /** When a record was read last. */
  readAtMs: number
}

export class ReviveLog {
  readonly #parts: ReviveLogParts
  readonly #log: LimitedLogger
  #queues: readonly ReviveQueue[] | undefined
  #running: Promise<void> | undefined
  #isClosed = false

  constructor(parts: ReviveLogParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Works off the records that have arrived. */
  check(): void {
    if (this.#running !== undefined || this.#isClosed) return
    this.#queues ??= this.#openQueues()
    const busy = this.#queues.filter((queue) => queue.open.size > 0 || !this.#isRead(queue))
    if (busy.length === 0) return
    this.#running = this.#run(busy).finally(() => (this.#running = undefined))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running
  }

  /** The topic has the cluster's name, which may have changed with the take-over. */
  #openQueues(): ReviveQueue[] {
    const { topics, offsets } = this.#parts
    const found = [...topics.values()].filter(({ name }) => name.startsWith(REVIVE_TOPIC_PREFIX))
    return found.flatMap(({ name: topic, queueCount }) =>
      Array.from({ length: queueCount }, (_, queueId) => {
        // This group commits the last record that is done, not the next one.
        const nextOffset = offsets.get(REVIVE_GROUP, topic, queueId) + 1
        return { topic, queueId, open: new Map(), nextOffset, readUntilMs: 0, readAtMs: 0 }
      }),
    )
  }

  #isRead({ topic, queueId, nextOffset }: ReviveQueue): boolean {
    return nextOffset >= this.#parts.store.maxQueueOffset(topic, queueId)
  }

  async #run(queues: readonly ReviveQueue[]): Promise<void> {
    for (const queue of queues) {
      try {
        while (!this.#isClosed && (await this.#read(queue))) await this.#reviveDue(queue)
        await this.#reviveDue(queue)
        await this.#commit(queue)
      } catch (error) {
        if (error instanceof NotBuiltError) continue
        const what = `redelivery from ${queue.topic} queue ${queue.queueId} failed`
        this.#log.error(what, `${what}, and is tried again: ${describeError(error)}`)
      }
    }
  }

  /** @returns false at the end of what can be read */
  async #read(queue: ReviveQueue): Promise<boolean> {
    await nextTurn()
    const read = await this.#readOrSkip(queue)
    if (read.nextBeginOffset <= queue.nextOffset) return false
    for (const message of messagesIn(read.records)) {
      try {
        merge(queue, message)
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error
        const what = `a record in ${queue.topic} is skipped`
        this.#log.warn(what, `${what}, at offset ${message.queueOffset}: ${error.message}`)
      }
    }
    queue.nextOffset = read.nextBeginOffset
    queue.readAtMs = this.#parts.store.log.clock()
    return true
  }

  async #readOrSkip({
    topic,
    queueId,
    nextOffset: queueOffset,
  }: ReviveQueue): Promise<{ nextBeginOffset: number; records: Buffer }> {
    const { store } = this.#parts
    try {
      return await store.read(topic, queueId, { queueOffset, messageCountMax: READ_COUNT_MAX })
    } catch (error) {
      if (systemErrorCode(error) !== 'STORE_RECORD_CORRUPT') throw error
      store.reads.corruptCount += 1
      this.#parts.logger.error(
        `record ${queueOffset} of ${topic} queue ${queueId} is skipped, so the messages that it ` +
          `names may not be delivered again: ${describeError(error)}`,
      )
      return { nextBeginOffset: queueOffset + 1, records: Buffer.alloc(0) }
    }
  }

  async #reviveDue(queue: ReviveQueue): Promise<void> {
    const nowMs = this.#parts.store.log.clock()
    const isQuiet = this.#isRead(queue) && nowMs - queue.readAtMs >= ACK_WAIT_MS
    const knownUntilMs = isQuiet ? nowMs : queue.readUntilMs
    for (const [key, open] of queue.open) {
      const { pt, it } = open.checkpoint
      if (this.#isClosed) return
      if (open.unacked.size > 0 && pt + it + ACK_WAIT_MS > knownUntilMs) continue
      await this.#revive(open)
      queue.open.delete(key)
    }
  }

  async #revive({ checkpoint, unacked }: OpenCheckpoint): Promise<void> {
    const { copier, groups, store, topics } = this.#parts
    const { c: group, t: storedTopic, q: queueId, pt: popTimeMs, sp: isSuspended } = checkpoint
    const popped = poppedTopicOf(storedTopic, group)
    const retryKind = popped === undefined ? RetryKind.NONE : retryKindOf(storedTopic)
    const queue = { group, topic: popped ?? storedTopic, retryKind, queueId }
    for (const queueOffset of unacked) {
      const isOpen = () =>
        groups.get(group) !== undefined &&
        topics.find(queue.topic) !== undefined &&
        isQueueOf(store, topics.find(storedTopic), queueId) &&
        queueOffset < store.maxQueueOffset(storedTopic, queueId)
      const delivery = { ...EXPIRED, queueOffset, popTimeMs, isSuspended }
      const copy = await copier.start({ queue, delivery, isDead: false, isOpen })
      await copy?.written
      unacked.delete(queueOffset)
    }
  }

  /** Commits up to the first open checkpoint, when the copies are safe. */
  async #commit({ topic, queueId, open, nextOffset }: ReviveQueue): Promise<void> {
    const { offsets, durability } = this.#parts
    const [first] = open.values()
    const doneOffset = (first?.queueOffset ?? nextOffset) - 1
    if (doneOffset <= offsets.get(REVIVE_GROUP, topic, queueId)) return
    if (await durability.whenSettled()) {
      offsets.commit(REVIVE_GROUP, topic, queueId, doneOffset, 'the broker')
    }
  }
}

/** @throws {ProtocolError} for a record that is neither a checkpoint nor an acknowledgement */
function merge(queue: ReviveQueue, { body, properties, queueOffset }: StoredMessage): void {
  const scheduledMs = Number(properties.get(PropertyName.TIMER_DELIVER_MS) ?? 0)
  if (scheduledMs > queue.readUntilMs) queue.readUntilMs = scheduledMs
  if (properties.get(PropertyName.TAGS) === CHECKPOINT_TAG) {
    const checkpoint = decodeBody(ReviveCheckpoint, body)
    const key = keyOf(checkpoint)
    const unacked = new Set(unackedOffsetsOf(checkpoint))
    if (!queue.open.has(key)) queue.open.set(key, { checkpoint, queueOffset, unacked })
    return
  }
  const ack = decodeBody(ReviveAck, body)
  const open = queue.open.get(keyOf(ack))
  for (const offset of ack.aol ?? [ack.ao]) open?.unacked.delete(offset)
}

function keyOf({ t, c, q, so, pt }: Omit<ShapeOf<typeof ReviveAck>, 'ao' | 'aol'>): string {
  return `${t}@${c}@${q}@${so}@${pt}`
}

import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { AsyncScope } from '../instance/async-scope.ts'
import { ClientError, notDurable } from '../message/client-error.ts'
import type { BatchSendResult, Message, SendOptions, SendResult } from '../message/message.ts'
import { type MessageQueue, queueKey } from '../message/message-queue.ts'
import { batchResultOf, sendPart, splitBatch } from './batch-split.ts'
import { type BatchEntry, featureOfSingles } from './outgoing-message.ts'
import type { Outcome } from './producer-call.ts'
import type { QueueChoice } from './queue-choice.ts'
import type { SendPipeline } from './send-pipeline.ts'

/** Messages that wait to be sent together. */
interface PendingBatch {
  readonly queue: MessageQueue | undefined
  /** Equal for messages that can share a batch (Java: `ProduceAccumulator.AggregateKey`). */
  readonly kind: string
  readonly outcomes: Map<BatchEntry, Outcome<SendResult>>
  /** The context of the first message. */
  readonly scope: AsyncScope
  readonly timer: NodeJS.Timeout
  bytes: number
}

export class AutoBatch {
  readonly #pipeline: SendPipeline
  /** By queue, so that a queue has one open batch and keeps its order; without one, by kind. */
  readonly #batches = new Map<string, PendingBatch>()
  /** Bytes of the messages that wait or are in flight. */
  #pendingBytes = 0

  constructor(pipeline: SendPipeline) {
    this.#pipeline = pipeline
  }

  /** Whether a batch does for a message all that a single send would. */
  accepts(message: Message, { selector, shardingKey, timeoutMs }: SendOptions): boolean {
    const { autoBatchTotalBytes, compressFromBytes } = this.#pipeline.config
    if (selector !== undefined || shardingKey !== undefined || timeoutMs !== undefined) return false
    if (featureOfSingles(message) !== undefined) return false
    return this.#pendingBytes < autoBatchTotalBytes && message.body.length < compressFromBytes
  }

  add(entry: BatchEntry, queue: MessageQueue | undefined, outcome: Outcome<SendResult>): void {
    const { tags = '', topic, waitForStore = true } = entry.message
    const kind = JSON.stringify([topic, waitForStore, tags])
    const key = queue === undefined ? kind : queueKey(queue)
    if (this.#batches.get(key)?.kind !== kind) this.#close(key)
    const batch = this.#batches.get(key) ?? this.#open(key, kind, queue)
    batch.outcomes.set(entry, outcome)
    batch.bytes += entry.bytes.length
    this.#pendingBytes += entry.bytes.length
    if (batch.bytes > this.#pipeline.config.autoBatchBytes) this.#close(key)
  }

  /** Sends all waiting messages at once. */
  flush(): void {
    for (const key of [...this.#batches.keys()]) this.#close(key)
  }

  /** Sends the messages that an ordered send to `topic` could overtake. */
  flushBefore(topic: string, choice: QueueChoice): void {
    if (typeof choice === 'object') return this.#close(queueKey(choice))
    for (const [key, { queue }] of this.#batches) if (queue?.topic === topic) this.#close(key)
  }

  #open(key: string, kind: string, queue: MessageQueue | undefined): PendingBatch {
    const timer = setTimeout(() => this.#close(key), this.#pipeline.config.autoBatchDelayMs)
    const batch = { queue, kind, outcomes: new Map(), scope: new AsyncScope(), timer, bytes: 0 }
    this.#batches.set(key, batch)
    return batch
  }

  #close(key: string): void {
    const batch = this.#batches.get(key)
    if (batch === undefined) return
    this.#batches.delete(key)
    clearTimeout(batch.timer)
    const parts = splitBatch([...batch.outcomes.keys()], this.#pipeline.config.messageBytesMax)
    for (const part of parts) void batch.scope.run(() => this.#send(batch, part))
  }

  /** Never rejects: the messages do. */
  async #send({ outcomes, queue }: PendingBatch, part: readonly BatchEntry[]): Promise<void> {
    try {
      const plan = { timeoutMs: this.#pipeline.config.sendTimeoutMs, choice: queue }
      const stored = await sendPart(part, plan, this.#pipeline)
      for (const [at, entry] of part.entries()) outcomes.get(entry)?.resolve(resultAt(stored, at))
    } catch (error) {
      const stored = error instanceof ClientError && error.result && batchResultOf(error.result)
      for (const [at, entry] of part.entries()) {
        outcomes.get(entry)?.reject(stored ? notDurable(resultAt(stored, at)) : (error as Error))
      }
    } finally {
      for (const entry of part) this.#pendingBytes -= entry.bytes.length
    }
  }
}

/** The result of the message at index `at`. Brokers that store a batch as one record return the
 *  same offset for all its messages. */
function resultAt(batch: BatchSendResult, at: number): SendResult {
  const { messageIds, offsetMessageIds, queueOffset, ...shared } = batch
  const isSpread = offsetMessageIds.length === messageIds.length
  return {
    ...shared,
    messageId: messageIds[at]!,
    offsetMessageId: offsetMessageIds[isSpread ? at : 0]!,
    queueOffset: queueOffset + (isSpread ? at : 0),
  }
}

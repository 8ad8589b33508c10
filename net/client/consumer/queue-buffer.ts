import type { MessageQueue } from '../message/message-queue.ts'
import { type PulledMessage, releaseDecoded } from '../message/pulled-messages.ts'
import type { ConsumeSource, MessageTarget } from './dispatcher.ts'
import { type CachedMessages, ProcessQueue, type QueueLimits } from './process-queue.ts'

/** Options of a {@link QueueBuffer}. */
export interface QueueBufferOptions {
  readonly queue: MessageQueue
  readonly startOffset: number
  readonly limits: () => QueueLimits
  readonly target: MessageTarget
  /** Called with each new {@link QueueBuffer.position}. */
  readonly onProgress?: (offset: number) => void
}

/** Accounts for the messages of one queue, from their pull until they are consumed or polled. */
export class QueueBuffer {
  readonly #options: QueueBufferOptions
  #source: ConsumeSource

  constructor(options: QueueBufferOptions) {
    this.#options = options
    this.#source = this.#sourceFrom(options.startOffset)
    // Commits the start offset, so that a consumer that stops before the first message starts there
    // again.
    options.onProgress?.(options.startOffset)
  }

  get limits(): QueueLimits {
    return this.#options.limits()
  }

  /** All messages before this offset are consumed or filtered out. */
  get position(): number {
    return this.#source.processQueue.committable
  }

  /** Resolves when there is room for `count` more messages, or when the buffer is closed. */
  room(count: number): Promise<void> {
    return this.#source.processQueue.room(count)
  }

  /** Adds the messages of one pull. The next pull starts at `nextOffset`. */
  accept(messages: readonly PulledMessage[], nextOffset: number): void {
    const { processQueue } = this.#source
    processQueue.put(messages, nextOffset)
    this.#options.onProgress?.(processQueue.committable)
    this.#options.target.add(this.#source, messages)
  }

  /** Goes back to `nextOffset`, because the queue has lost its end. */
  rewind(nextOffset: number): void {
    this.close()
    this.#source = this.#sourceFrom(nextOffset)
    this.#options.onProgress?.(nextOffset)
  }

  get cached(): CachedMessages {
    return this.#source.processQueue.cached
  }

  /** See {@link MessageTarget.finish}. */
  finish(): Promise<void> | undefined {
    return this.#options.target.finish(this.#source)
  }

  /** Drops the messages. Results of those in progress do not count. */
  close(): void {
    this.#source.processQueue.drop()
    void this.#options.target.finish(this.#source)
  }

  #sourceFrom(startOffset: number): ConsumeSource {
    const { limits, onProgress, queue } = this.#options
    const processQueue = new ProcessQueue(startOffset, limits)
    const complete = (messages: readonly PulledMessage[], nowMs?: number): void => {
      processQueue.remove(messages, nowMs)
      releaseDecoded(messages)
      onProgress?.(processQueue.committable)
    }
    return { queue, processQueue, complete }
  }
}

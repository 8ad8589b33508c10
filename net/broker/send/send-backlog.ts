/**
 * Limits how much of the log may wait for a sync flush, and how many sends wait for its answer. The
 * messages themselves are in the files of the log (Java: the capacity of the send queue).
 */

import type { Store } from '../../../workers/store/store.ts'
import type { Durability } from '../base/durability.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { SendAcks } from './send-acks.ts'

/** Largest share of the bytes for one connection, so that others are served beside it. */
const CONNECTION_SHARE = 0.25

export interface SendBacklogParts {
  readonly store: Pick<Store, 'config' | 'flushedOffset' | 'isFlushOverdue' | 'log'>
  readonly config: Pick<BrokerConfig, 'sendBytesWaitingMax' | 'sendThreadPoolQueueCapacity'>
  readonly acks: Pick<SendAcks, 'waiterCount' | 'waitMs'>
  readonly durability: Pick<Durability, 'isWaitedFor'>
}

export class SendBacklog {
  readonly #parts: SendBacklogParts
  #isFlushSync = false
  #isClosed = false
  /** The flushed offset when it was last read: it may have moved since. */
  #flushedSeen: number

  constructor(parts: SendBacklogParts) {
    this.#parts = parts
    this.#flushedSeen = parts.store.flushedOffset
    this.configured()
  }

  /** Reads the store's settings again. */
  configured(): void {
    this.#isFlushSync = this.#parts.store.config.flush === 'sync'
  }

  /** Bytes of the log that are not flushed. */
  get bytes(): number {
    return this.#parts.store.log.appendedOffset - this.#flushedSeen
  }

  /**
   * Whether the next send of a connection has to wait, of which `waitingBytes` are not safe.
   *
   * If sends only wait for the write, none does: then the page cache limits the unflushed bytes, as
   * in Java.
   * @param addedCount sends that are being appended, with `addedBytes`
   */
  isFull(waitingBytes: number, addedCount = 0, addedBytes = 0): boolean {
    const { store, config, acks, durability } = this.#parts
    if (!durability.isWaitedFor) return false
    if (acks.waiterCount + addedCount >= config.sendThreadPoolQueueCapacity) return true
    if (waitingBytes > config.sendBytesWaitingMax * CONNECTION_SHARE) return true
    // A send that is stored now would time out. A rejected one can go to another broker.
    if (this.#isFlushSync && store.isFlushOverdue) return true
    return this.isLogFull(addedBytes)
  }

  /** The part of {@link isFull} that also applies to a send that waits for no flush. */
  isLogFull(addedBytes = 0): boolean {
    const { store, config } = this.#parts
    const bytesMax = this.#isClosed ? Number.POSITIVE_INFINITY : config.sendBytesWaitingMax
    if (!this.#isFlushSync || this.bytes + addedBytes <= bytesMax) return false
    this.#flushedSeen = store.flushedOffset
    return this.bytes + addedBytes > bytesMax
  }

  /** Lifts the limit of bytes, since one-way sends that still wait would be lost. */
  close(): void {
    this.#isClosed = true
  }

  /** The reason for a SYSTEM_BUSY, with its numbers. */
  describe(nowMs: number): string {
    const { config, acks, store } = this.#parts
    if (store.isFlushOverdue) {
      const limit = `${store.config.syncFlushTimeoutMs} ms (syncFlushTimeout)`
      return `the disk stalls: a flush has exceeded ${limit}`
    }
    this.#flushedSeen = store.flushedOffset
    return (
      `the disk is slow to flush: ${this.bytes} bytes wait for it, ` +
      `limit ${config.sendBytesWaitingMax} (sendBytesWaitingMax); ` +
      `${acks.waiterCount} sends, limit ${config.sendThreadPoolQueueCapacity} ` +
      `(sendThreadPoolQueueCapacity); the oldest for ${acks.waitMs(nowMs)}ms`
    )
  }
}

import type { MessageQueue } from '../message/message-queue.ts'
import type { BroadcastRetries } from './broadcast-retries.ts'

/** All messages of `queue` before `offset` are consumed. */
export interface QueueOffset {
  readonly queue: MessageQueue
  readonly offset: number
}

/** Stores the offsets of a group, or of one broadcasting consumer. RocketMQ: `OffsetStore`. */
export interface OffsetStore {
  /** The offsets in memory. */
  readonly known: readonly QueueOffset[]
  /** Of a broadcasting consumer. */
  readonly retries?: BroadcastRetries
  /** Reads the offset file, if any. @throws {ClientError} `CLIENT_OFFSET_FILE_UNREADABLE` */
  load(): Promise<void>
  /** The offset of `queue` in memory. */
  get(queue: MessageQueue): number | undefined
  /** Changes the offset in memory. */
  set(queue: MessageQueue, offset: number): void
  /** Removes a queue from memory that is not assigned any more. */
  remove(queue: MessageQueue): void
  /**
   * The stored offset; undefined when there is none. With `zeroIfRecent`, a broker returns 0
   * instead for a queue so new that its first message is still in memory. A consumer that starts at
   * the end then gets the messages that were sent just before.
   * @throws {ClientError}
   */
  fetch(queue: MessageQueue, zeroIfRecent: boolean): Promise<number | undefined>
  /**
   * When an earlier run of this consumer last saved its offsets, in ms since 1970, if it read this
   * topic. Brokers know that themselves.
   */
  savedMsOf?(topic: string): number | undefined
  /** Stores all offsets in memory. Failures are logged, and the next call tries again. */
  persistAll(): Promise<void>
  /** Stores the offset of one queue. Returns false after a failure, which is logged. */
  persist(queue: MessageQueue): Promise<boolean>
  /** Stores all offsets in memory. @throws {ClientError} the first failure */
  commitAll(): Promise<void>
}

/**
 * Hooks that store a message elsewhere than it was sent to (Java: PutMessageHook): with the dead
 * letters, or in the schedule or timer topic until it is due. `broker-parts.ts` lists them in their
 * order, and the first one that takes the message decides. They see what clients send, and what
 * consumers send back.
 *
 * The fast path of sends applies the rules of each {@link FastHook} itself, and skips the others.
 * So the property that a new hook looks for also goes into `send/fast/fast-texts.ts`, as unusual.
 */
import type { RecordSource } from '../../../engine/format/record-encoder.ts'
import type { QueueTail } from '../../../workers/store/store.ts'

/** A message on its way into the log. */
export interface PutMessage {
  readonly source: RecordSource
  /**
   * The consumer group that has used up its retries of the message; undefined for all other
   * messages.
   */
  deadLetterGroup: string | undefined
  /** It is a dead letter because it has no room for the properties of a retry. @default false */
  isTooLongToRetry?: boolean
  /** The level by which the message is delayed (`DELAY`); 0 when it is not. */
  delayLevel: number
  /** The message is the first half of a transaction (`TRAN_MSG`). */
  isHalf: boolean
  /** The message may have a delivery time (`TIMER_DELIVER_MS` and the like). */
  isTimed: boolean
}

/** Counts the messages that are stored in one topic. */
export interface PutCounter {
  /** @param sendCount a batch is one. @default 1 */
  count(messageCount: number, byteCount: number, sendCount?: number): void
  latencyOf(queueId: number): LatencyCounter
}

/** Counts how long sends to one queue took. */
export interface LatencyCounter {
  /** @param sendCount sends that took the same time. @default 1 */
  count(elapsedMs: number, sendCount?: number): void
}

/** The queue that a message is stored in instead of its own. */
export interface PutPlace {
  readonly tail: QueueTail
  readonly stats: PutCounter
  /** Called after the append. `log.last…` tells the position of the message. @default none */
  readonly onAppended?: () => void
  /** With it the producer can recall the message. */
  readonly recallHandle?: string
}

export interface PutHook {
  /**
   * Sets topic, queue and properties of a message that it takes. The new bytes may be in a buffer
   * that the hook reuses for its next message.
   * @returns undefined for a message that it does not take
   */
  redirect(message: PutMessage): PutPlace | undefined
}

/** A message that the fast path has stored for a hook. One object serves all. */
export interface FastPut {
  queueId: number
  queueOffset: number
  physicalOffset: number
  storedMs: number
  /** The real topic of a scheduled message, or the producer group of a half message. */
  readonly bytes: Buffer
  nameStart: number
  nameEnd: number
  /** The delivery time of a scheduled message; the immunity of a half message, or -1. In ms. */
  timeMs: number
}

/** A hook whose usual messages the fast path stores, see `send/fast/assembly/hooks.ts`. */
export interface FastHook extends PutHook {
  /**
   * One of its queues, until a setting changes.
   * @returns undefined while its messages have to take the slow path
   */
  fastPlace(queueId: number): PutPlace | undefined
  onFastPut(put: FastPut): void
}

/**
 * Asks the hooks in their order. @returns undefined when the message is stored where it was sent to
 */
export function redirect(hooks: readonly PutHook[], message: PutMessage): PutPlace | undefined {
  for (const hook of hooks) {
    const place = hook.redirect(message)
    if (place !== undefined) return place
  }
  return undefined
}

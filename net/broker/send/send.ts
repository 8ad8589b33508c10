/** A send as {@link SendOperation} takes it, whatever protocol it came by. */
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import type { LateAnswer } from '../base/durability.ts'
import type { Allowance } from '../limits/allowance.ts'

/** What a send waits for: its new topic, a flush, the next segment, or a rebuild of streams. */
export type Obstacle = 'topic' | 'flush' | 'segment' | 'streams'

/** Mutable: reuse one for all. The fields after the source repeat what its properties say. */
export class Send {
  /**
   * The caller sets body, flags, born timestamp, reconsume times, and the properties with the
   * broker's stamp. The operation may change all fields.
   */
  readonly source = createRecordSource()
  /** A priority replaces it. */
  queueId = 0
  /** The body of a batch is a sequence of messages. A `whole` one is stored as one record. */
  form: 'single' | 'batch' | 'whole' = 'single'
  priority: number | undefined
  /** 0 when the message is not delayed, NaN when its level is no number. */
  delayLevel = 0
  /** Whether it has a delivery time. */
  isTimed = false
  /** Whether it is the first half of a transaction. */
  isHalf = false
  /** For a retry topic, instead of the limit of its group. */
  maxReconsumeTimes: number | undefined
  /** False for a sender that only waits for the write, whatever the settings say. */
  waitsForSafety = true
  /** Whether an acting master forwards it, and releases its own message on the response. */
  isEscaped = false
  /** Whether it was read in place, as metrics count it. */
  isScanned = false
  /** Who has signed its request; empty for nobody. */
  userName = ''
  /** The rate limits that it has passed, and that are charged for it. */
  allowance: Allowance | undefined
  /** Whether it has no response that a rate limit could delay. */
  isOneway = false

  /** Results of the append. The offsets are those of the first record. */
  queueOffset = 0
  physicalOffset = 0
  /** Of each record of a batch. */
  physicalOffsets: readonly number[] | undefined
  /** With it the producer can recall a scheduled message. */
  recallHandle: string | undefined
}

/** Gets the outcome of an appended send, by exactly one call. */
export interface SendWaiter {
  /** The messages are written, or safe if the sender waits for that. */
  onStored(): void
  /** They are written, but have not become safe in time. */
  onLate(answer: LateAnswer): void
  /** Their write has failed or was taken back. @param code a `ResponseCode` */
  onFailed(code: number, remark: string): void
}

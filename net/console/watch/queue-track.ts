import type { QueueProgress } from '../../client/admin/index.ts'
import { KEEPS_UP_MS } from '../text/duration.ts'

/** The age of the next message, as a broker answered it. */
interface Confirmation {
  readonly atMs: number
  readonly committed: number
  readonly delayMs: number
}

/** Time for which a broker's answer about the age of a message counts. */
const CONFIRMED_MS = 25_000

/** Follows the progress of a group in one queue over several looks. */
export class QueueTrack {
  progress: QueueProgress
  /** When a look first saw the present committed offset. */
  #movedAtMs: number
  /** The last look that found nothing waiting. */
  #caughtUpAtMs = 0
  #confirmation: Confirmation | undefined
  /** Messages before this offset have expired, so they are no lag. 0 while unknown. */
  firstOffset = 0
  /** Whether two looks have seen different committed offsets. */
  hasMoved = false

  constructor(progress: QueueProgress, atMs: number) {
    this.progress = progress
    this.#movedAtMs = atMs
    this.look(progress, atMs)
  }

  look(progress: QueueProgress, atMs: number): void {
    const hasMoved = progress.consumerOffset !== this.progress.consumerOffset
    if (hasMoved) this.#movedAtMs = atMs
    this.hasMoved ||= hasMoved
    // The topic may have been deleted and created again.
    if (hasMoved || progress.brokerOffset < this.progress.brokerOffset) this.firstOffset = 0
    // After a reset, older messages wait again.
    if (progress.consumerOffset < this.progress.consumerOffset) this.#caughtUpAtMs = 0
    if (progress.brokerOffset <= progress.consumerOffset) this.#caughtUpAtMs = atMs
    this.progress = progress
  }

  get waitingCount(): number {
    const { brokerOffset, consumerOffset } = this.progress
    return Math.max(0, brokerOffset - Math.max(consumerOffset, this.firstOffset))
  }

  /** Whether expiry, rather than the group, has shortened the lag. */
  get isOvertaken(): boolean {
    const { consumerOffset, loss } = this.progress
    // A consumer that is too slow moves past each loss at once.
    const isLosing = (loss?.lostAgoMs ?? KEEPS_UP_MS) < KEEPS_UP_MS
    return isLosing || loss?.isOvertaken === true || consumerOffset < this.firstOffset
  }

  /** How long the group has not moved in this queue, as far as it was watched. */
  unmovedMs(atMs: number): number {
    return atMs - this.#movedAtMs
  }

  /**
   * The greatest possible age of the oldest message that waits, 0 without one. The message before
   * it may be much older, when nobody sent any in between.
   */
  behindMsMax(atMs: number): number {
    if (this.waitingCount === 0) return 0
    const { consumerOffset, lastTimestampMs } = this.progress
    const confirmed = this.#confirmation
    const isSame = confirmed?.committed === consumerOffset
    const storedMs = isSame ? confirmed.atMs - confirmed.delayMs : 0
    return Math.max(0, atMs - Math.max(lastTimestampMs, this.#caughtUpAtMs, storedMs))
  }

  /** The lag in milliseconds; undefined when it may be long and no broker has confirmed it. */
  behindMs(atMs: number): number | undefined {
    const most = this.behindMsMax(atMs)
    return most < KEEPS_UP_MS ? most : this.confirmedBehindMs(atMs)
  }

  /** The broker's own answer to the age of the next message. */
  confirm(delayMs: number, atMs: number): void {
    this.#confirmation = { atMs, delayMs, committed: this.progress.consumerOffset }
  }

  /** The age of the oldest message that waits, if a broker confirmed it lately. */
  confirmedBehindMs(atMs: number): number | undefined {
    if (this.waitingCount === 0) return 0
    const confirmed = this.#confirmation
    if (confirmed === undefined) return undefined
    const isSame = confirmed.committed === this.progress.consumerOffset
    if (isSame) return confirmed.delayMs + (atMs - confirmed.atMs)
    if (atMs - confirmed.atMs > CONFIRMED_MS) return undefined
    return Math.min(confirmed.delayMs, this.behindMsMax(atMs))
  }
}

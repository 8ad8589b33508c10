import { assert } from '../../../engine/base/assert.ts'
import { performance, systemClock } from '../../../engine/base/real-timers.ts'

/** Totals of the messages of one queue that were pulled but not consumed. */
export interface CachedMessages {
  readonly count: number
  readonly bytes: number
  /** First and last offset; 0 when there are no messages. */
  readonly minOffset: number
  readonly maxOffset: number
  /** Time at which a message was last polled or consumed, in ms since 1970. */
  readonly lastConsumeAtMs: number
}

/** Limits for the waiting messages of one queue, which protect the memory from slow listeners. */
export interface QueueLimits {
  readonly countMax: number
  readonly bytesMax: number
  /** Largest distance between the first and the last waiting offset. */
  readonly spanMax: number
  /** Number of messages that the application can work on at once. @default 0 */
  readonly busyCountMax?: number
}

/** Offset and size of a waiting message. */
export interface WaitingMessage {
  readonly queueOffset: number
  readonly memoryBytes: number
}

export function memoryOf(messages: readonly WaitingMessage[]): number {
  return messages.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
}

/** Stands in place of the size when a message is consumed. */
const DONE = -1
/** So many times `countMax` messages can wait for a retry beside the others. */
const PAUSED_FACTOR = 20

/**
 * Offsets of the messages of one queue that were pulled and wait or are being consumed. The group
 * commits the offset of the first of them. RocketMQ: `ProcessQueue`.
 *
 *     consumed │ waiting   done   waiting   waiting │ not pulled yet
 *              └ committable                        └ nextOffset
 */
export class ProcessQueue {
  readonly #limits: () => QueueLimits
  /** Pulled offsets in order. Those before index `#first` are done. */
  #offsets: number[] = []
  /** Size of the message at the same index in `#offsets`, or `DONE`. */
  #sizes: number[] = []
  #first = 0
  #count = 0
  #pausedCount = 0
  #bytes = 0
  #nextOffset: number
  #isDropped = false
  #mayOverdraw = false
  /** By `performance.now`, which a listener's call has read anyway. */
  #lastConsumeMs = performance.now()
  #room: PromiseWithResolvers<void> | undefined
  /** Number of messages that `#room` waits for room for. */
  #roomCount = 1

  /** `limits` is called each time, because they can change. */
  constructor(startOffset: number, limits: () => QueueLimits) {
    this.#nextOffset = startOffset
    this.#limits = limits
  }

  get isDropped(): boolean {
    return this.#isDropped
  }

  /** Whether the next pull has to wait for room. */
  get isFull(): boolean {
    return !this.#isBelowLimits()
  }

  /** Number of messages that are not done. */
  get count(): number {
    return this.#count
  }

  get cached(): CachedMessages {
    const isEmpty = this.#count === 0
    return {
      count: this.#count,
      bytes: this.#bytes,
      minOffset: isEmpty ? 0 : this.#offsets[this.#first]!,
      maxOffset: isEmpty ? 0 : this.#offsets.at(-1)!,
      lastConsumeAtMs: systemClock() - Math.floor(performance.now() - this.#lastConsumeMs),
    }
  }

  /** All messages before this offset are consumed or filtered out. */
  get committable(): number {
    return this.#offsets[this.#first] ?? this.#nextOffset
  }

  /** The start of the next pull. */
  get nextOffset(): number {
    return this.#nextOffset
  }

  get waitingOffsets(): number[] {
    return this.#offsets.filter((_, index) => this.#sizes[index] !== DONE)
  }

  /** Messages that wait for their retry must not stop the others. */
  countPaused(change: number): void {
    this.#pausedCount += change
    if (this.#room !== undefined && this.#isBelowLimits()) this.#room.resolve()
  }

  has(message: WaitingMessage): boolean {
    return this.#indexOf(message.queueOffset) >= 0
  }

  /** Adds the messages of one pull, with rising offsets. The next pull starts at `nextOffset`. */
  put(messages: readonly WaitingMessage[], nextOffset: number): void {
    let last = this.#offsets.at(-1) ?? -1
    for (const { memoryBytes, queueOffset } of messages) {
      assert(queueOffset > last, 'offsets of a queue rise')
      last = queueOffset
      this.#offsets.push(queueOffset)
      this.#sizes.push(memoryBytes)
      this.#bytes += memoryBytes
    }
    this.#count += messages.length
    if (messages.length > 0) this.#mayOverdraw = false
    this.#nextOffset = Math.max(nextOffset, last + 1)
  }

  /** Marks messages as done. */
  remove(messages: readonly WaitingMessage[], nowMs = performance.now()): void {
    this.#lastConsumeMs = nowMs
    for (const { queueOffset } of messages) {
      const index = this.#indexOf(queueOffset)
      if (index < 0) continue
      this.#bytes -= this.#sizes[index]!
      this.#sizes[index] = DONE
      this.#count -= 1
    }
    this.#skipDone()
    if (this.#room !== undefined && this.#isBelowLimits()) this.#room.resolve()
  }

  /** Resolves when there is room for `count` more messages, or when the queue is dropped. */
  async room(count = 1): Promise<void> {
    this.#roomCount = count
    if (this.#isDropped || this.#isBelowLimits()) return
    this.#room = Promise.withResolvers()
    await this.#room.promise
    this.#room = undefined
  }

  /**
   * Allows one pull of any size, because the listener needs more messages to commit any.
   * @returns false if `countMax` forbids it
   */
  overdraw(): boolean {
    this.#mayOverdraw = true
    const hasRoom = this.#isBelowLimits()
    if (hasRoom) this.#room?.resolve()
    return hasRoom
  }

  /** Marks the queue as revoked: the results of its messages do not count any more. */
  drop(): void {
    this.#isDropped = true
    this.#room?.resolve()
  }

  #isBelowLimits(): boolean {
    const { bytesMax, countMax, spanMax } = this.#limits()
    if (this.#mayOverdraw) return this.#count < countMax
    const span = (this.#offsets.at(-1) ?? 0) - (this.#offsets[this.#first] ?? 0)
    // The limit may have fallen below the size of the pull.
    const count = this.#count - Math.min(this.#pausedCount, PAUSED_FACTOR * countMax)
    const isRoom = count + Math.min(this.#roomCount, countMax) <= countMax
    return isRoom && this.#bytes < bytesMax && span < spanMax
  }

  /** The index of a message that is not done; -1 when there is none with this offset. */
  #indexOf(queueOffset: number): number {
    const offsets = this.#offsets
    // Mostly no offset is missing, and the guess is right. Otherwise the index is lower.
    const guess = this.#first + queueOffset - (offsets[this.#first] ?? 0)
    const isThere = offsets[guess] === queueOffset
    let low = isThere ? guess : this.#first
    let high = isThere ? guess : Math.min(guess, offsets.length)
    while (low < high) {
      const middle = (low + high) >>> 1
      if (offsets[middle]! < queueOffset) low = middle + 1
      else high = middle
    }
    return offsets[low] === queueOffset && this.#sizes[low] !== DONE ? low : -1
  }

  #skipDone(): void {
    while (this.#first < this.#offsets.length) {
      if (this.#sizes[this.#first] !== DONE) break
      this.#first += 1
    }
    // Removes the done half at once, which costs less than a shift for each message.
    if (this.#first * 2 < this.#offsets.length) return
    this.#offsets = this.#offsets.slice(this.#first)
    this.#sizes = this.#sizes.slice(this.#first)
    this.#first = 0
  }
}

import type { PopHolder, Waiter } from './pop-holder.ts'
import type { Pending, PopSelection } from './pop-operations.ts'

/** A request that may not wait still waits this long for messages that exist and are being read. */
const READ_WAIT_MS = 1_000

/** The outcome of one look at the queues. */
export interface Look<T> {
  readonly value: T
  readonly isFound: boolean
  /** Whether a queue has messages that can be read in a moment. */
  readonly isReading: boolean
}

export interface LongPollParts<T> {
  readonly holder: PopHolder
  readonly selection: PopSelection
  /** See {@link Waiter.isTaker}. */
  readonly isTaker: boolean
  readonly look: () => Look<T>
}

/** A request that looks for messages until it finds some, or its time is over. */
export class LongPoll<T> implements Pending<T>, Waiter {
  readonly selection: PopSelection
  readonly isTaker: boolean
  readonly result: Promise<T>
  readonly #parts: LongPollParts<T>
  readonly #endMs: number
  #resolve!: (value: T) => void
  #reject!: (error: unknown) => void
  /** The latest look. A request waits only after one that did not fail. */
  #latest!: Look<T>

  constructor(parts: LongPollParts<T>) {
    const { waitMs } = parts.selection
    this.#parts = parts
    this.selection = parts.selection
    this.isTaker = parts.isTaker
    this.#endMs = performance.now() + waitMs
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    if (this.serve()) return
    try {
      parts.holder.park(this, Math.max(waitMs, this.#latest.isReading ? READ_WAIT_MS : 0))
    } catch (error) {
      this.fail(error)
    }
  }

  cancel(): void {
    if (this.#parts.holder.unpark(this)) this.expire()
  }

  serve(): boolean {
    try {
      this.#latest = this.#parts.look()
    } catch (error) {
      this.fail(error)
      return true
    }
    const { value, isFound, isReading } = this.#latest
    if (!isFound && (isReading || performance.now() < this.#endMs)) return false
    this.#resolve(value)
    return true
  }

  expire(): void {
    this.#resolve(this.#latest.value)
  }

  fail(error: unknown): void {
    this.#reject(error)
  }
}

import { assert } from './assert.ts'
import { clearInterval, setInterval } from './real-timers.ts'

/** The longest interval that a timer can have. */
const NEVER_MS = 0x7fff_ffff

/**
 * Keeps the process alive while the program waits for work in the background. The sockets, threads
 * and timers of that work are unreferenced, so they do not.
 */
export class ProcessHold {
  readonly #timer = setInterval(() => undefined, NEVER_MS).unref()
  #count = 0
  #isClosed = false

  begin(): void {
    this.#count += 1
    if (this.#count === 1 && !this.#isClosed) this.#timer.ref()
  }

  end(): void {
    this.#count -= 1
    assert(this.#count >= 0, 'a call begins before it ends')
    if (this.#count === 0 && !this.#isClosed) this.#timer.unref()
  }

  /** Releases the process for good. */
  close(): void {
    this.#isClosed = true
    clearInterval(this.#timer)
  }

  /** Keeps the process alive until `work` has ended. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.begin()
    try {
      return await work()
    } finally {
      this.end()
    }
  }
}

import type { ProcessHold } from '../../engine/base/process-hold.ts'

export interface WaitingCall {
  /** @returns false to be tried again later. What it throws goes to {@link fail}. */
  readonly attempt: () => boolean
  readonly fail: (error: Error) => void
}

/** Calls that run in order. The process stays alive while one waits. */
export class WaitingCalls {
  readonly #hold: ProcessHold
  /** The oldest call is the last of `#front`. `Array.shift` would make a burst quadratic. */
  #front: WaitingCall[] = []
  #back: WaitingCall[] = []
  #isRunning = false

  constructor(hold: ProcessHold) {
    this.#hold = hold
  }

  get isEmpty(): boolean {
    return this.#front.length === 0 && this.#back.length === 0
  }

  /** Attempts the call at once, unless others wait. */
  add(call: WaitingCall): void {
    const isFirst = this.isEmpty
    this.#back.push(call)
    this.#hold.begin()
    if (isFirst) this.retry()
  }

  /** Runs calls until one has to wait. */
  retry(): void {
    // A failed write reports the store as read-only, which leads here again.
    if (this.#isRunning) return
    this.#isRunning = true
    for (let call = this.#oldest(); call !== undefined && hasEnded(call); call = this.#oldest()) {
      this.#front.pop()
      this.#hold.end()
    }
    this.#isRunning = false
  }

  failAll(error: Error): void {
    for (const { fail } of [...this.#front.splice(0).reverse(), ...this.#back.splice(0)]) {
      fail(error)
      this.#hold.end()
    }
  }

  #oldest(): WaitingCall | undefined {
    if (this.#front.length === 0) {
      this.#front = this.#back.reverse()
      this.#back = []
    }
    return this.#front.at(-1)
  }
}

function hasEnded({ attempt, fail }: WaitingCall): boolean {
  try {
    return attempt()
  } catch (error) {
    fail(error as Error)
    return true
  }
}

/**
 * A clock that tests can move forward, for servers and clients in the process of the test. It
 * replaces `Date.now`, `performance.now` and the timers, also those of `node:timers/promises`. Real
 * time keeps running, because sockets, disks and threads need it: a timer that a skip misses only
 * makes the test slower. Other threads and the idle timeouts of sockets keep the real time.
 */
import { syncBuiltinESMExports } from 'node:module'
import timerPromises from 'node:timers/promises'
import { replaceTimers, sleep } from '../../engine/base/real-timers.ts'

/** The size of the skips of {@link TestClock.hurry}. */
const STEP_MS = 50

const real = {
  setTimeout,
  setInterval,
  clearTimeout,
  sleep: timerPromises.setTimeout,
  now: performance.now.bind(performance),
}

/** Monotonic time that no test changes, for the limits of waits. */
export const realNowMs = real.now

interface Timer {
  /** By the test's clock. */
  dueMs: number
  readonly fire: () => void
  /** Fires before the timer's own timeout, after a skip. */
  early?: NodeJS.Timeout
}

type Callback = (...values: unknown[]) => void

/** Create it before the servers and clients, and dispose of it after them. */
export class TestClock implements Disposable {
  readonly #timers = new Map<unknown, Timer>()
  readonly #restores: (() => void)[] = []
  #skippedMs = 0
  #setBackMs = 0

  constructor() {
    if (setTimeout !== real.setTimeout) throw new Error('the timers are replaced already')
    const dateNow = Date.now
    this.#replace(Date, { now: () => dateNow() + this.#skippedMs - this.#setBackMs })
    this.#replace(performance, { now: () => this.#nowMs })
    this.#replace(globalThis, {
      setTimeout: this.#start.bind(this, false),
      setInterval: this.#start.bind(this, true),
      clearTimeout: this.#clear.bind(this),
      clearInterval: this.#clear.bind(this),
    })
    this.#replace(timerPromises, { setTimeout: sleep })
    replaceTimers(globalThis)
    syncBuiltinESMExports()
  }

  /** Moves time as if the process had been suspended. Resolves when the due timers have fired. */
  async skip(ms: number): Promise<void> {
    this.#skippedMs += ms
    for (const timer of [...this.#timers.values()].toSorted((a, b) => a.dueMs - b.dueMs)) {
      real.clearTimeout(timer.early)
      const restMs = Math.max(1, Math.ceil(timer.dueMs - this.#nowMs))
      timer.early = real.setTimeout(timer.fire, restMs).unref()
    }
    await real.sleep(1)
  }

  /**
   * Makes small skips until `work` settles.
   * @param msMax the sum of the skips, which must not make a request in progress time out
   */
  async hurry<T>(work: PromiseLike<T>, msMax: number): Promise<T> {
    const settled = new AbortController()
    const result = Promise.resolve(work)
    const end = (): void => settled.abort()
    result.then(end, end)
    for (let ms = 0; ms < msMax && !settled.signal.aborted; ms += STEP_MS) await this.skip(STEP_MS)
    return result
  }

  /** Sets the time of day back, as an operator would. Timers and monotonic time do not notice. */
  setBack(ms: number): void {
    this.#setBackMs += ms
  }

  [Symbol.dispose](): void {
    for (const { early } of this.#timers.values()) real.clearTimeout(early)
    for (const restore of this.#restores.splice(0)) restore()
    replaceTimers()
    syncBuiltinESMExports()
  }

  get #nowMs(): number {
    return real.now() + this.#skippedMs
  }

  #start(repeats: boolean, callback: Callback, ms = 1, ...values: unknown[]): NodeJS.Timeout {
    const fire = (): void => {
      if (repeats) {
        real.clearTimeout(timer.early)
        timer.dueMs = this.#nowMs + ms
        timeout.refresh()
      } else this.#clear(timeout)
      callback(...values)
    }
    const timer: Timer = { dueMs: this.#nowMs + ms, fire }
    const timeout = repeats ? real.setInterval(fire, ms) : real.setTimeout(fire, ms)
    this.#timers.set(timeout, timer)
    return timeout
  }

  #clear(timeout: NodeJS.Timeout | undefined): void {
    real.clearTimeout(timeout)
    real.clearTimeout(this.#timers.get(timeout)?.early)
    this.#timers.delete(timeout)
  }

  #replace(target: object, functions: Readonly<Record<string, unknown>>): void {
    const before = Object.keys(functions).map((name) => [name, Reflect.get(target, name)])
    Object.assign(target, functions)
    this.#restores.push(() => Object.assign(target, Object.fromEntries(before)))
  }
}

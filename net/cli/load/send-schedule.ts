import { writeFileSync } from 'node:fs'
import { setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'

/** Closer to the next request than this, no timer is used: Node's are up to a millisecond late,
 *  which would count as latency. */
const SPIN_MS = 2
/** The longest nap: acks that arrive meanwhile are read late by it. */
const NAP_MS_MAX = 0.5
const TICK_MS = 0.1
/** Delay of a nap's end with {@link sharpenNaps}: the core has to wake up. */
const NAP_LATE_MS = 0.03
/** How late the kernel may end a sleep of this thread (proc(5)). */
const TIMER_SLACK_PATH = '/proc/self/timerslack_ns'
const TIMER_SLACK_NS = '1'

/**
 * How to wait for the next request. `spin` uses a whole core. `nap` sleeps until just before the
 * request is due, which at high rates is the same. `tick` sleeps for {@link TICK_MS} at any rate,
 * so the CPU time follows the load; sends and acks are late by at most that time.
 */
export type Waiting = 'spin' | 'nap' | 'tick'

/**
 * The times at which requests are due: the nth at n / rate after the start. Latency counts from
 * these times, even if a request leaves later, so that a broker which stalls cannot slow the
 * measurement down (no coordinated omission).
 */
export class SendSchedule {
  readonly #intervalMs: number
  readonly #startMs: number
  readonly #waiting: Waiting
  readonly #never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  #sentCount = 0

  constructor(requestsPerSecond: number, startMs: number, waiting: Waiting = 'spin') {
    this.#intervalMs = SECOND_MS / requestsPerSecond
    this.#startMs = startMs
    this.#waiting = waiting
    if (waiting !== 'spin') sharpenNaps()
  }

  /** Time of the next request. */
  get nextMs(): number {
    return this.#startMs + this.#sentCount * this.#intervalMs
  }

  /** Goes on to the request after the next. */
  advance(): void {
    this.#sentCount += 1
  }

  /** Calls `wake` when the next request is due, or earlier. */
  wait(nowMs: number, wake: () => void): void {
    const restMs = this.nextMs - nowMs
    if (restMs >= SPIN_MS) {
      setTimeout(wake, restMs - SPIN_MS)
      return
    }
    const napMs = this.#waiting === 'tick' ? TICK_MS : Math.min(restMs - NAP_LATE_MS, NAP_MS_MAX)
    if (this.#waiting !== 'spin' && napMs > 0) Atomics.wait(this.#never, 0, 0, napMs)
    setImmediate(wake)
  }
}

/**
 * Stops the kernel from ending sleeps up to 50 µs late: without this, naps of 50 µs took 124 µs.
 */
function sharpenNaps(): void {
  try {
    writeFileSync(TIMER_SLACK_PATH, TIMER_SLACK_NS)
  } catch {
    // Where that is not allowed, naps end later, which only adds to the latency.
  }
}

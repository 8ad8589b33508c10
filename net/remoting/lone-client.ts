import { usableCores } from '../../engine/base/host.ts'
import { performance, setImmediate } from '../../engine/base/real-timers.ts'

/** Longest time between two requests of a client that is waited for. 60 µs miss too many. */
const GAP_MS_MAX = 0.1
/** A quick request gives a point, a late one takes some. With enough, the loop stays awake. */
const POINTS_TO_POLL = 64
const POINTS_MAX = 128
const POINTS_FOR_LATE = 8

/** The parts of the event loop in use. Tests have their own. */
interface LoopParts {
  readonly now: () => number
  /** Calls a function in the next turn of the event loop, which then does not sleep. */
  readonly inNextTurn: (call: () => void) => void
  readonly coreCount: number
}

const LOOP: Omit<LoopParts, 'coreCount'> = {
  now: () => performance.now(),
  inNextTurn: (call) => void setImmediate(call),
}

/**
 * Keeps the event loop awake for a client that is alone and sends its next request as soon as it
 * has the answer. A core that sleeps needs longer to wake up than such a client needs to send, and
 * as much CPU time as looking for the request.
 *
 * With more than one busy client, others may need the core meanwhile.
 */
export class LoneClient {
  readonly #loop: LoopParts
  #connection: object | undefined
  #points = 0
  /** The next request is quick until then. */
  #untilMs = 0
  #isPolling = false
  readonly #poll = (): void => {
    this.#isPolling = this.#loop.now() < this.#untilMs
    if (this.#isPolling) this.#loop.inNextTurn(this.#poll)
  }

  constructor(loop: LoopParts = { ...LOOP, coreCount: usableCores() }) {
    this.#loop = loop
  }

  /** Notes that something was read from a connection. */
  onRead(connection: object): void {
    if (connection !== this.#connection) {
      this.#connection = connection
      this.#points = 0
      return
    }
    const nowMs = this.#loop.now()
    if (nowMs < this.#untilMs) this.#points = Math.min(this.#points + 1, POINTS_MAX)
    else this.#points = Math.max(this.#points - POINTS_FOR_LATE, 0)
    this.#untilMs = nowMs + GAP_MS_MAX
    const isExpected = this.#points >= POINTS_TO_POLL && this.#loop.coreCount > 1
    if (!isExpected || this.#isPolling) return
    this.#isPolling = true
    this.#loop.inNextTurn(this.#poll)
  }

  /** Forgets a closed connection. */
  forget(connection: object): void {
    if (connection === this.#connection) this.#connection = undefined
  }
}

import { clearInterval, setInterval } from '../../../engine/base/real-timers.ts'
import type { ReceivedCommand } from '../../remoting/command-reader.ts'
import type { ResponseWaiter } from '../../remoting/pending-requests.ts'

/** Numbers of the calls to one broker. */
interface Traffic {
  pendingCount: number
  answerCount: number
  /** The number of answers at the last check. */
  checkedCount: number
  /** Number of checks since the last answer. */
  silentCount: number
}

const CHECK_MS = 50
/** After so many checks without an answer a broker counts as silent: 250 to 300 ms. */
const SILENT_COUNT = 6
/** The checks end after so many without any call. */
const IDLE_COUNT = 20

/** A call that a broker answers within milliseconds, unless it hangs. */
export abstract class PromptCall implements ResponseWaiter {
  /** Undefined until the call is made. */
  traffic: Traffic | undefined
  /** Whether a connection has taken the request, so that it may reach the broker. */
  isWritten = false

  resolve(response: ReceivedCommand): void {
    const { traffic } = this
    if (traffic !== undefined) {
      traffic.pendingCount -= 1
      traffic.answerCount += 1
    }
    this.answered(response)
  }

  reject(error: Error): void {
    if (this.traffic !== undefined) this.traffic.pendingCount -= 1
    this.failed(error)
  }

  /** `response` is valid only during the call. Neither method may throw. */
  protected abstract answered(response: ReceivedCommand): void
  protected abstract failed(error: Error): void
}

/**
 * Notices brokers that hang: calls wait, the connection is open, but no answer comes. One timer
 * serves all calls; each of them costs only a few additions.
 */
export class SilenceWatch {
  readonly #onSilent: (address: string) => void
  readonly #traffics = new Map<string, Traffic>()
  #timer: NodeJS.Timeout | undefined
  #idleCount = 0

  /** `onSilent` is called at each check while the broker at `address` is silent. */
  constructor(onSilent: (address: string) => void) {
    this.#onSilent = onSilent
  }

  /** Notes that `call` is being made. */
  begin(address: string, call: PromptCall): void {
    let traffic = this.#traffics.get(address)
    if (traffic === undefined) {
      traffic = { pendingCount: 0, answerCount: 0, checkedCount: 0, silentCount: 0 }
      this.#traffics.set(address, traffic)
    }
    traffic.pendingCount += 1
    call.traffic = traffic
    this.#timer ??= setInterval(() => this.#check(), CHECK_MS).unref()
  }

  #check(): void {
    this.#idleCount += 1
    for (const [address, traffic] of this.#traffics) {
      const { answerCount, checkedCount, pendingCount } = traffic
      const isAnswering = answerCount !== checkedCount
      if (pendingCount > 0 || isAnswering) this.#idleCount = 0
      traffic.checkedCount = answerCount
      traffic.silentCount = pendingCount === 0 || isAnswering ? 0 : traffic.silentCount + 1
      if (traffic.silentCount >= SILENT_COUNT) this.#onSilent(address)
    }
    if (this.#idleCount < IDLE_COUNT) return
    clearInterval(this.#timer)
    this.#timer = undefined
    this.#idleCount = 0
    this.#traffics.clear()
  }
}

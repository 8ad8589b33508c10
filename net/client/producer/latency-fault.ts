/**
 * Finds out which brokers a producer should avoid for a while because they were slow or failed.
 * RocketMQ: `MQFaultStrategy`, `LatencyFaultToleranceImpl`.
 */
import { performance } from '../../../engine/base/real-timers.ts'

/** Options of {@link LatencyFaults}. */
export interface LatencyFaultOptions {
  /** When false, every broker counts as available. */
  readonly sendLatencyFaultEnable: boolean
  /** Whether the owner calls {@link LatencyFaults.detect} from time to time. */
  readonly startDetectorEnable: boolean
  readonly detectIntervalMs: number
  /** Ascending. */
  readonly latencyStepsMs: readonly number[]
  /** As many as there are steps. */
  readonly notAvailableMs: readonly number[]
  /** A clock that never goes back, in milliseconds. @default performance.now */
  readonly now?: () => number
}

/**
 * Result of a send, as far as it concerns the broker.
 * `answered`: the message is stored, or failed for a reason of its own;
 * `refused`: the broker cannot take messages now;
 * `lost`: there was no connection, or no answer in time.
 */
export type SendOutcome = 'answered' | 'refused' | 'lost'

interface Fault {
  readonly availableFromMs: number
  isReachable: boolean
  /** Time of the next request to find out whether the broker is back. */
  askFromMs: number
}

/** Latency that a failed send counts as, in milliseconds. */
const FAILED_LATENCY_MS = 10_000

export class LatencyFaults {
  readonly #options: LatencyFaultOptions
  readonly #now: () => number
  readonly #faults = new Map<string, Fault>()

  constructor(options: LatencyFaultOptions) {
    this.#options = options
    this.#now = options.now ?? (() => performance.now())
  }

  get isOn(): boolean {
    return this.#options.sendLatencyFaultEnable
  }

  /** Whether no broker was slow or failed lately. */
  get isEmpty(): boolean {
    return this.#faults.size === 0
  }

  /** Records the result of a send to `brokerName` that took `latencyMs`. */
  record(brokerName: string, latencyMs: number, outcome: SendOutcome): void {
    if (!this.isOn) return
    const isAnswered = outcome === 'answered'
    const pauseMs = this.#pauseMsFor(isAnswered ? latencyMs : FAILED_LATENCY_MS)
    if (isAnswered && pauseMs === 0 && this.isAvailable(brokerName)) {
      this.#faults.delete(brokerName)
      return
    }
    const known = this.#faults.get(brokerName)
    const pausedUntilMs = pauseMs > 0 ? this.#now() + pauseMs : 0
    this.#faults.set(brokerName, {
      availableFromMs: Math.max(known?.availableFromMs ?? 0, pausedUntilMs),
      isReachable: this.#staysReachable(outcome),
      askFromMs: known?.askFromMs ?? 0,
    })
  }

  /** Whether a broker need not be avoided, or not any more. */
  isAvailable(brokerName: string): boolean {
    const fault = this.#faults.get(brokerName)
    return fault === undefined || this.#now() >= fault.availableFromMs
  }

  /** Whether a broker, even a slow one, answered the last request. */
  isReachable(brokerName: string): boolean {
    return this.#faults.get(brokerName)?.isReachable ?? true
  }

  /**
   * Calls `isReachable` for the brokers that were slow or failed, one after the other and each at
   * most once in `detectIntervalMs`. It resolves with undefined for a broker that has no route any
   * more, which is then forgotten.
   */
  async detect(isReachable: (brokerName: string) => Promise<boolean | undefined>): Promise<void> {
    for (const [brokerName, fault] of this.#faults) {
      if (this.#now() < fault.askFromMs) continue
      fault.askFromMs = this.#now() + this.#options.detectIntervalMs
      const answer = await isReachable(brokerName)
      if (answer === undefined) this.#faults.delete(brokerName)
      else if (answer) fault.isReachable = true
    }
  }

  #pauseMsFor(latencyMs: number): number {
    const { latencyStepsMs, notAvailableMs } = this.#options
    const step = latencyStepsMs.findLastIndex((ms) => latencyMs >= ms)
    return notAvailableMs[step] ?? 0
  }

  /** Without a detector, a lost broker is avoided for a time only: nothing would find it again. */
  #staysReachable(outcome: SendOutcome): boolean {
    switch (outcome) {
      case 'answered':
        return true
      case 'refused':
        return false
      case 'lost':
        return !this.#options.startDetectorEnable
    }
  }
}

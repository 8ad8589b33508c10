/**
 * Paces the work that a small request can cause, such as a route with thousands of queues. One step
 * runs in each turn of the event loop, and connections take turns. A connection's jobs run one
 * after the other, and none begins while the connection holds much memory.
 */
import { setImmediate, setTimeout } from '../../../engine/base/real-timers.ts'
import type { Call, CallConnection } from './call.ts'

/** While all connections wait for their clients to read. */
const RETRY_MS = 10

interface Job {
  readonly call: Call
  readonly steps: Iterator<unknown>
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
  hasBegun: boolean
}

class Pacer {
  /** The connection whose turn is next comes first. */
  readonly #jobs = new Map<CallConnection, Job[]>()
  #isScheduled = false

  /** Resolves after the last step, or when the call has ended. Without steps, it takes one turn. */
  run(call: Call, steps: Iterator<unknown> = [].values()): Promise<void> {
    return new Promise((resolve, reject) => {
      const jobs = this.#jobs.get(call.connection) ?? []
      jobs.push({ call, steps, resolve, reject, hasBegun: false })
      this.#jobs.set(call.connection, jobs)
      if (!this.#isScheduled) setImmediate(() => this.#turn())
      this.#isScheduled = true
    })
  }

  #turn(): void {
    const hasWorked = this.#stepNext()
    this.#isScheduled = this.#jobs.size > 0
    if (!this.#isScheduled) return
    if (hasWorked) setImmediate(() => this.#turn())
    else setTimeout(() => this.#turn(), RETRY_MS)
  }

  #stepNext(): boolean {
    for (const [connection, jobs] of this.#jobs) {
      while (jobs[0]?.call.isOpen === false) jobs.shift()!.resolve()
      const [job] = jobs
      if (job?.hasBegun === false && !connection.account.mayRead) continue
      this.#jobs.delete(connection)
      if (job === undefined) continue
      if (step(job)) jobs.shift()
      if (jobs.length > 0) this.#jobs.set(connection, jobs)
      return true
    }
    return false
  }
}

/** One for the event loop, however many brokers share that. */
export const pacer = new Pacer()

/** @returns whether the job is done */
function step(job: Job): boolean {
  job.hasBegun = true
  try {
    if (job.steps.next().done !== true) return false
    job.resolve()
  } catch (error) {
    job.reject(error)
  }
  return true
}

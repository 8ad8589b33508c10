import { setTimeout as sleep } from 'node:timers/promises'
import type { KilledBroker } from '../crash/kills/killed-broker.ts'
import type { SeededRandom } from '../helpers/seeded-random.ts'
import type { Ledger } from './ledger.ts'

/** Broker and tools that all loads share. */
export interface SoakPlace {
  readonly broker: KilledBroker
  readonly random: SeededRandom
  /** Folder for files of clients. */
  readonly folder: string
  /** Of the mixed traffic, which takes most of the CPU time. The churn has its own pace. */
  readonly sendsPerSecond: number
}

/** Load on the broker. */
export interface SoakLoad {
  /** Messages of a load that sends some. */
  readonly ledger?: Ledger
  start(): Promise<void>
  /** @throws an error of the load */
  check(): void
  /** Stops sending. @throws an error of the load */
  stop(): Promise<void>
  /** Closes the clients. */
  close(): Promise<void>
}

/** Timeouts that are long enough on a busy machine. */
export const PATIENCE = { sendTimeoutMs: 60_000, requestTimeoutMs: 60_000 } as const

/** Runs a step again and again. */
export class Repeated {
  readonly #running: Promise<void>
  #isStopped = false
  #failure: Error | undefined

  /** @param pauseMs returns the time until the next step */
  constructor(step: () => Promise<void>, pauseMs: () => number) {
    this.#running = this.#run(step, pauseMs)
    this.#running.catch((error: unknown) => {
      this.#failure = new Error('a load has failed', { cause: error })
    })
  }

  /** @throws the error of a failed step */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Waits for the current step. @throws the error of a failed step */
  stop(): Promise<void> {
    this.#isStopped = true
    return this.#running
  }

  async #run(step: () => Promise<void>, pauseMs: () => number): Promise<void> {
    while (!this.#isStopped) {
      await step()
      await sleep(pauseMs())
    }
  }
}

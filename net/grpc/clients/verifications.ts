import { randomUUID } from 'node:crypto'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import type { Verification } from '../operations.ts'

/** As for remoting clients. */
const TIMEOUT_MS = 10_000

/** Messages that an administrator has sent to one consumer, until it reports their outcomes. */
export class Verifications {
  /** By nonce. */
  readonly #open = new Map<string, (outcome: Verification) => void>()

  /** @param send writes the command with this nonce */
  ask(send: (nonce: string) => void): Promise<Verification> {
    return new Promise((resolve) => {
      const nonce = randomUUID()
      send(nonce)
      const timer = setTimeout(() => this.end(nonce, 'silent'), TIMEOUT_MS).unref()
      this.#open.set(nonce, (outcome) => {
        clearTimeout(timer)
        resolve(outcome)
      })
    })
  }

  /** Ignores an unknown nonce, such as that of a late result. */
  end(nonce: string, outcome: Verification): void {
    this.#open.get(nonce)?.(outcome)
    this.#open.delete(nonce)
  }

  endAll(outcome: Verification): void {
    for (const nonce of this.#open.keys()) this.end(nonce, outcome)
  }
}

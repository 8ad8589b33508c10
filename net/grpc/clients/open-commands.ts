import { randomUUID } from 'node:crypto'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'

/** Commands of one kind that a client has got on its stream, until it reports their outcomes. */
export class OpenCommands<Outcome> {
  /** By nonce. */
  readonly #open = new Map<string, (outcome: Outcome) => void>()
  readonly #timeoutMs: number
  readonly #silent: Outcome

  /** @param silent the outcome after `timeoutMs` without a report */
  constructor(timeoutMs: number, silent: Outcome) {
    this.#timeoutMs = timeoutMs
    this.#silent = silent
  }

  /** @param send writes the command with this nonce */
  ask(send: (nonce: string) => void): Promise<Outcome> {
    return new Promise((resolve) => {
      const nonce = randomUUID()
      send(nonce)
      const timer = setTimeout(() => this.end(nonce, this.#silent), this.#timeoutMs).unref()
      this.#open.set(nonce, (outcome) => {
        clearTimeout(timer)
        resolve(outcome)
      })
    })
  }

  /** Ignores an unknown nonce, such as that of a late result. */
  end(nonce: string, outcome: Outcome): void {
    this.#open.get(nonce)?.(outcome)
    this.#open.delete(nonce)
  }

  endAll(outcome: Outcome): void {
    for (const nonce of this.#open.keys()) this.end(nonce, outcome)
  }
}

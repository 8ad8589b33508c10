import type { Durability, LateAnswer } from '../base/durability.ts'
import type { SendWaiter } from './send.ts'

/** Holds the response to the send of a copy until its sender may release the original. */
export class CopyWaiter implements SendWaiter {
  readonly #waiter: SendWaiter
  readonly #durability: Durability
  readonly #endOffset: number

  constructor(waiter: SendWaiter, durability: Durability, endOffset: number) {
    this.#waiter = waiter
    this.#durability = durability
    this.#endOffset = endOffset
  }

  onStored(): void {
    void this.#respond(undefined)
  }

  onLate(answer: LateAnswer): void {
    void this.#respond(answer)
  }

  onFailed(code: number, remark: string): void {
    this.#waiter.onFailed(code, remark)
  }

  async #respond(late: LateAnswer | undefined): Promise<void> {
    const failure = await this.#durability.whenCopySettled(this.#endOffset, 'send')
    if (failure !== undefined) this.onFailed(failure.code, failure.remark ?? '')
    else if (late !== undefined) this.#waiter.onLate(late)
    else this.#waiter.onStored()
  }
}

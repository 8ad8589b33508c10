import type { ProcessHold } from '../../../engine/base/process-hold.ts'

/** Counts the operations in progress, so that a close can wait for their end. */
export class WorkInProgress {
  readonly #hold: ProcessHold | undefined
  #count = 0
  #idle: PromiseWithResolvers<void> | undefined

  /** `hold` keeps the process alive while an operation is in progress. */
  constructor(hold?: ProcessHold) {
    this.#hold = hold
  }

  get count(): number {
    return this.#count
  }

  begin(): void {
    this.#count += 1
    if (this.#count === 1) this.#hold?.begin()
  }

  end(): void {
    this.#count -= 1
    if (this.#count > 0) return
    this.#hold?.end()
    this.#idle?.resolve()
  }

  /** Resolves when no operation is in progress. The caller must prevent new ones. */
  async ended(): Promise<void> {
    if (this.#count === 0) return
    this.#idle ??= Promise.withResolvers()
    await this.#idle.promise
  }
}

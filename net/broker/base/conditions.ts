import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'

/** Promises that wait for conditions, which are checked again after each event. */
export class Conditions {
  readonly #checks = new Set<() => void>()

  /**
   * Resolves with the first result of `check` that is not undefined; with undefined after the
   * timeout.
   */
  until<T>(check: () => T | undefined, timeoutMs: number): Promise<T | undefined> {
    const atOnce = check()
    if (atOnce !== undefined) return Promise.resolve(atOnce)
    return new Promise((resolve) => {
      const end = (result: T | undefined): void => {
        clearTimeout(timer)
        this.#checks.delete(checkAgain)
        resolve(result)
      }
      const checkAgain = (): void => {
        const result = check()
        if (result !== undefined) end(result)
      }
      const timer = setTimeout(() => end(check()), timeoutMs)
      this.#checks.add(checkAgain)
    })
  }

  /** Call it when a condition may have come true. */
  recheck(): void {
    for (const check of this.#checks) check()
  }
}

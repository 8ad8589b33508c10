/** Runs tasks in order of arrival, but only some at the same time. */
export class Semaphore {
  readonly #waiting: (() => void)[] = []
  #freeCount: number

  constructor(countMax: number) {
    this.#freeCount = countMax
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#freeCount > 0) this.#freeCount -= 1
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      return await task()
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#freeCount += 1
      else next()
    }
  }
}

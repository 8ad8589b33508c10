/** Runs tasks one after the other, in order. */
export class SerialTasks {
  #last: Promise<unknown> = Promise.resolve()

  /** Runs `task` after all earlier ones. If it fails, only its caller gets the error. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task)
    // The caller gets the error from `result`; the next task runs in any case.
    this.#last = result.catch(() => undefined)
    return result
  }

  /** Resolves when all tasks so far have ended. */
  async settled(): Promise<void> {
    await this.#last
  }
}

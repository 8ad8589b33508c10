import { AsyncResource } from 'node:async_hooks'

/** The `AsyncLocalStorage` context of its construction, for later calls of the application. */
export class AsyncScope {
  readonly #resource = new AsyncResource('agena')

  /** Calls `work` in a copy of the context: its `enterWith` reaches no other call. */
  run<T>(work: () => T): T {
    return this.#resource.runInAsyncScope(work)
  }
}

import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { nextTick } from '../../../engine/base/real-timers.ts'
import type { WorkInProgress } from '../instance/work-in-progress.ts'
import { ClientError } from '../message/client-error.ts'

/** Gets the result of an operation. Neither method throws. */
export interface Outcome<T> {
  resolve(value: T): void
  reject(error: Error): void
}

/**
 * A call of a producer's method, which a close waits for. A failure that the application does not
 * handle is logged, and does not end the process.
 */
export class ProducerCall<T> implements Outcome<T> {
  readonly promise: WatchedPromise<T>
  readonly #calls: WorkInProgress
  readonly #log: LimitedLogger
  #resolve!: (value: T) => void
  #reject!: (error: Error) => void

  constructor(calls: WorkInProgress, log: LimitedLogger) {
    this.#calls = calls
    this.#log = log
    this.promise = new WatchedPromise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    calls.begin()
  }

  resolve(value: T): void {
    this.#resolve(value)
    this.#calls.end()
  }

  reject(error: Error): void {
    this.promise.unlessHandled(() => {
      const kind = error instanceof ClientError ? `${error.code} ${error.responseCode}` : 'other'
      this.#log.error(kind, `unhandled failure of a producer's call: ${describeError(error)}`)
    })
    this.#reject(error)
    this.#calls.end()
  }
}

/**
 * A promise that knows whether it has a handler. By the language's specification, `await`, `then`
 * and `Promise.all` all read its `constructor`. They get `Promise`, and treat it as a plain one.
 */
class WatchedPromise<T> extends Promise<T> {
  #handlerCount = 0

  static {
    void Object.defineProperty(WatchedPromise.prototype, 'constructor', {
      get(this: object) {
        if (#handlerCount in this) this.#handlerCount += 1
        return Promise
      },
    })
  }

  /** Calls `report` after a rejection for which there is no other handler. */
  unlessHandled(report: () => void): void {
    if (this.#handlerCount > 0) return
    // A promise that an async function returns gets its handler a few microtasks later.
    this.catch(() => nextTick(() => this.#handlerCount === 0 && report()))
    this.#handlerCount = 0
  }
}

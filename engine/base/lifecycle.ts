import { assert } from './assert.ts'
import { toError } from './realms.ts'

/** State of an object that opens and closes. */
export type LifecycleStatus = 'opening' | 'open' | 'closing' | 'closed'

/** An object that closes together with its owner. */
export interface Closable {
  close(): Promise<void>
}

/**
 * The common rules for opening and closing. `close()` finishes the work in progress,
 * `destroy(reason)` does not; both may be called again. `closed` resolves with the reason
 * (undefined after `close()`) and never rejects. Children close after their owner has finished its
 * own work, the newest first.
 */
export abstract class Lifecycle implements Closable, AsyncDisposable {
  #status: LifecycleStatus = 'opening'
  #closing: Promise<void> | undefined
  #reason: Error | undefined
  readonly #children: Closable[] = []
  readonly #closed: Promise<Error | undefined>
  #resolveClosed!: (reason: Error | undefined) => void

  constructor() {
    this.#closed = new Promise((resolve) => {
      this.#resolveClosed = resolve
    })
  }

  get status(): LifecycleStatus {
    return this.#status
  }

  /** Resolves when all resources are released: with the reason of `destroy`, or undefined. */
  get closed(): Promise<Error | undefined> {
    return this.#closed
  }

  /** Finishes the work in progress, then releases all resources. Further calls join the first. */
  close(): Promise<void> {
    this.#closing ??= this.#shutDown(() => this.drain())
    return this.#closing
  }

  /** Stops at once. Pending work fails with `reason`, or with an error whose `cause` it is. */
  destroy(reason?: Error): Promise<void> {
    const error = toError(reason ?? 'destroyed')
    this.interrupt?.(error)
    this.#reason ??= error
    this.#closing ??= this.#shutDown(() => this.abort(error))
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal Destroys this by itself. {@link closed} has the reason, not a later error. */
  protected fail(reason: Error): void {
    void Promise.allSettled([this.destroy(reason)])
  }

  /** Closes `child` together with this. */
  protected attach<T extends Closable>(child: T): T {
    assert(this.#status === 'opening' || this.#status === 'open', 'attached to a closed owner')
    this.#children.push(child)
    return child
  }

  protected markOpen(): void {
    assert(this.#status === 'opening', `opened while ${this.#status}`)
    this.#status = 'open'
  }

  /** The work that `close()` has to finish. */
  protected abstract drain(): Promise<void>

  /** @internal Ends what a close in progress may wait for. Each `destroy()` calls it first. */
  protected interrupt?(reason: Error): void

  /** The work of `destroy()`, by default the same. */
  protected async abort(_reason: Error): Promise<void> {
    await this.drain()
  }

  async #shutDown(own: () => Promise<void>): Promise<void> {
    this.#status = 'closing'
    try {
      await own()
    } finally {
      await this.#closeChildren().finally(() => {
        this.#status = 'closed'
        this.#resolveClosed(this.#reason)
      })
    }
  }

  /** One that fails does not keep the others open. */
  async #closeChildren(): Promise<void> {
    const child = this.#children.pop()
    if (child === undefined) return
    try {
      await child.close()
    } finally {
      await this.#closeChildren()
    }
  }
}

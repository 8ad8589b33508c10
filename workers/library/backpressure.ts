import { MIB } from '../../engine/base/units.ts'

/**
 * With more pending bytes a writer should wait. It also bounds how long a loop of writes blocks.
 */
const PENDING_BYTES_MAX = MIB

/** Accounts for the messages of `write`, which has no promise to report their errors. */
export class Backpressure {
  #pendingBytes = 0
  /** The messages that share the newest promise. */
  #group: { readonly done: Promise<unknown>; bytes: number } | undefined
  readonly #pending = new Set<Promise<void>>()
  /** The first error that no call has reported yet. */
  #failure: Error | undefined

  /** False also after a failure, so that the writer asks for it. */
  get hasRoom(): boolean {
    return this.#pendingBytes < PENDING_BYTES_MAX && this.#failure === undefined
  }

  /** A later message would leave a gap. @throws {StoreError} why one was lost */
  assertNoLoss(): void {
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Appends a message that has waited. Its failure also fails those that wait behind it. */
  attempt(put: () => boolean): boolean {
    this.assertNoLoss()
    try {
      return put()
    } catch (error) {
      this.#failure = error as Error
      throw error
    }
  }

  /** Counts a message until `done` settles. */
  add(bytes: number, done: Promise<unknown>): void {
    this.#pendingBytes += bytes
    if (this.#group?.done === done) {
      this.#group.bytes += bytes
      return
    }
    const group = { done, bytes }
    const end = (): void => {
      this.#pendingBytes -= group.bytes
      this.#pending.delete(ended)
    }
    const ended = done.then(end, (error: Error) => {
      this.#failure ??= error
      end()
    })
    this.#group = group
    this.#pending.add(ended)
  }

  /** Resolves when all messages so far are done. @throws {StoreError} why one was lost */
  async drained(): Promise<void> {
    await Promise.all(this.#pending)
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
  }
}

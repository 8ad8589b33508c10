import { withStoreCode } from '../../engine/file/system-failure.ts'
import { closedError } from './scan-pages.ts'

/** Calls that return one result, which `close()` lets finish. A scan has no such end. */
export class PendingReads {
  readonly #reads = new Set<Promise<unknown>>()
  #isFinishing = false

  /** @throws {StoreError} `STORE_CLOSED` after {@link finish} */
  async run<T>(read: () => Promise<T>): Promise<T> {
    if (this.#isFinishing) throw closedError()
    const result = read()
    this.#reads.add(result)
    try {
      return await result
    } catch (error) {
      throw withStoreCode(error, 'read')
    } finally {
      this.#reads.delete(result)
    }
  }

  /** Resolves when the reads so far have ended. */
  settled(): Promise<unknown> {
    return Promise.allSettled(this.#reads)
  }

  /** Resolves when all reads have ended. Their callers get their errors. */
  async finish(): Promise<void> {
    this.#isFinishing = true
    await this.settled()
  }
}

/** Gives the failure of a synchronous read its code. */
export function readOrExplain<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw withStoreCode(error, 'read')
  }
}
